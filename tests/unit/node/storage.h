/* Opens and writes the storage of a node, on a disk in memory. */

#ifndef TESTS_UNIT_NODE_STORAGE_H
#define TESTS_UNIT_NODE_STORAGE_H

#include "src/node/storage/persist.h"

#include <errno.h>
#include <inttypes.h>

#include "src/base/alloc.h"
#include "tests/lib/sim_vfs.h"
#include "tests/lib/test.h"

static inline void add_advice(void *ctx, enum situation s, int rc,
                              struct errmsg *em)
{
    (void)ctx;
    if (rc < 0) {
        (void)errmsg_text(em, rc, "%s [advice %d, %d]", em->text, (int)s, rc);
    }
}

static inline int open_as(struct sim_vfs *disk, uint64_t id,
                          struct persist **st, struct raftnode_recovered *found,
                          struct errmsg *em)
{
    struct persist_options o = {
        .id = id,
        .fs = sim_vfs_base(disk),
        .advisor = {NULL, add_advice},
        .wal_dir = "wal",
        .snap_dir = "snap",
        .segment_bytes = 4096,
    };

    *em = (struct errmsg){{0}};
    return persist_open(&o, st, found, em);
}

static inline int open_at(struct sim_vfs *disk, struct persist **st,
                          struct raftnode_recovered *found, struct errmsg *em)
{
    return open_as(disk, 0, st, found, em);
}

static inline void must_open(struct sim_vfs *disk, struct persist **st,
                             struct raftnode_recovered *found)
{
    struct errmsg em;

    if (open_at(disk, st, found, &em) < 0) {
        fail_msg("%s", em.text);
    }
}

struct result {
    int rc;
    bool fatal;
    bool called;
    struct errmsg em;
};

static inline void on_done(void *arg, int rc, bool fatal,
                           const struct errmsg *em)
{
    struct result *r = arg;

    assert_false(r->called);
    *r = (struct result){rc, fatal, true, *em};
}

static inline struct raft_entry *make_entry(uint64_t term, uint64_t index)
{
    struct raft_entry *e = raft_entry_new(
        RAFT_ENTRY_NORMAL, (struct bytes){(const uint8_t *)"data", 4});

    e->term = term;
    e->index = index;
    return e;
}

/* Write the entries `lo` to `hi` of term 1, with a HardState that commits
 * them. */
static inline struct result write_entries(struct persist *st, uint64_t lo,
                                          uint64_t hi)
{
    struct raftnode_storage seam = persist_seam(st);
    struct raft_entries entries = {0};
    struct raftnode_write w = {.hard_state = {1, 1, hi}, .must_sync = true};
    struct result r = {0};

    for (uint64_t i = lo; i <= hi; i++) {
        raft_entries_take(&entries, make_entry(1, i));
    }
    w.entries = entries.items;
    w.n_entries = entries.len;
    seam.submit(seam.ctx, &w, on_done, &r);
    raft_entries_release(&entries);
    assert_true(r.called);
    return r;
}

static inline struct raft_snapshot *make_snapshot(uint64_t index)
{
    struct raft_snapshot *s = raft_snapshot_new();

    s->index = index;
    s->term = 1;
    id_list_push(&s->conf_state.voters, 1);
    return s;
}

static inline int
write_content(void *ctx, int (*sink)(void *arg, struct bytes piece), void *arg)
{
    (void)ctx;
    return sink(arg, (struct bytes){(const uint8_t *)"{}", 2});
}

static const struct snapshot_content content = {NULL, write_content};

/* Save a snapshot file, and then its record in the log. */
static inline struct result save_snapshot(struct persist *st, uint64_t index)
{
    struct raftnode_storage seam = persist_seam(st);
    struct raft_snapshot *s = make_snapshot(index);
    struct result r = {0};

    seam.save_snapshot(seam.ctx, s, &content, on_done, &r);
    assert_true(r.called);
    if (r.rc == 0) {
        r = (struct result){0};
        seam.submit(seam.ctx, &(struct raftnode_write){.marker = s}, on_done,
                    &r);
        assert_true(r.called);
    }
    raft_snapshot_unref(s);
    return r;
}

static inline int compact(struct persist *st)
{
    struct raftnode_storage seam = persist_seam(st);
    struct result r = {0};

    seam.compact(seam.ctx, on_done, &r);
    assert_true(r.called);
    return r.rc;
}

static inline void close_storage(struct persist *st,
                                 struct raftnode_recovered *found)
{
    raftnode_recovered_release(found);
    assert_int_equal(persist_close(st, NULL), 0);
}

#endif /* TESTS_UNIT_NODE_STORAGE_H */
