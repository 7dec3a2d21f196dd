/* Imagined machines, which write the files of an archive directly, and checks
 * of what is read from these files. */

#ifndef TESTS_UNIT_ARCHIVE_MACHINES_H
#define TESTS_UNIT_ARCHIVE_MACHINES_H

#include "proto/command.h"
#include "src/archive/timeline_choice.h"
#include "src/archive/restorable_ranges.h"
#include "src/archive/view_history.h"
#include "src/base/alloc.h"
#include "src/base/text.h"
#include "src/kv/users.h"
#include "tests/lib/archive_base.h"
#include "tests/lib/kv_whole.h"
#include "tests/lib/sim_vfs.h"
#include "tests/lib/test.h"

#define BEGIN INT64_C(1797948000) /* 2026-12-22T14:00:00Z */
#define SHOP  "5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a"
#define BANK  "b1b1b1b1b1b1b1b1b1b1b1b1b1b1b1b1"

/* A process that writes a folder. Times are seconds after BEGIN. */
struct process {
    struct kvstore *store;
    struct point at;
    struct file_head head;
    char *dir;
    struct archive_file file; /* the next file */
    struct buf lines;
    char *path; /* of the last file */
};

static struct sim_vfs *disk;
static struct process processes[8];
static size_t n_processes;
static struct archive_state got;
static struct timeline shown;
static struct catalog catalog;
static struct runs all;
static struct errmsg em;

static void release_shown(void)
{
    kvstore_free(shown.store);
    revision_times_release(&shown.origins);
    buf_release(&shown.notes);
    shown = (struct timeline){0};
}

static void set_up(void **state)
{
    disk = sim_vfs_new();
}

static void tear_down(void **state)
{
    while (n_processes > 0) {
        struct process *p = &processes[--n_processes];

        kvstore_free(p->store);
        buf_release(&p->lines);
        xfree(p->dir);
        xfree(p->path);
    }
    archive_state_release(&got);
    release_shown();
    runs_release(&all);
    catalog_release(&catalog);
    sim_vfs_free(disk);
}

FIXTURE(set_up, tear_down);

/* --- writing --- */

/* Start a process with the data of `from`, or that of a new cluster. */
static inline struct process *start(const char *cluster,
                                    const struct process *from)
{
    struct process *p = &processes[n_processes++];

    *p = (struct process){.store = kvstore_new(0), .at = POINT_OF_NOTHING};
    buf_init(&p->lines, BUF_UNLIMITED);
    kvstore_begin_revisions(p->store);
    if (from != NULL) {
        assert_int_equal(kvstore_snapshot(from->store, &p->lines), 0);
        assert_int_equal(kvstore_restore(p->store, buf_bytes(&p->lines), &em),
                         0);
        buf_reset(&p->lines);
        p->at = from->at;
        p->head = from->head;
        p->file.since = from->file.since;
    }
    memcpy(p->head.cluster, cluster, sizeof(p->head.cluster));
    p->dir = xasprintf("ar/%s/1-%zu", cluster, n_processes);
    p->file.from = p->at;
    return p;
}

static inline struct process *
restore(const char *cluster, const struct process *from, uint64_t revision)
{
    struct process *p = start(cluster, from);

    memcpy(p->head.parent.cluster, from->head.cluster, CLUSTER_ID_TEXT_SIZE);
    p->head.parent.point = from->at;
    p->file.from = p->at = point_of_restore(revision);
    p->file.since = 0;
    kvstore_go_on_at(p->store, revision);
    return p;
}

static inline void add_line(struct process *p, struct line l, int64_t second)
{
    l.second = BEGIN + second;
    l.revision = p->at.revision;
    p->file.since = p->file.since == 0 ? l.second : p->file.since;
    line_print(&p->lines, &l);
}

static inline void put(struct process *p, int64_t second, const char *value)
{
    struct line l = {.kind = LINE_PUT};

    p->at.revision = kvstore_set(p->store, text_bytes("/a"), text_bytes(value));
    assert_true(kvstore_get_pair(p->store, text_bytes("/a"), &l.pair));
    p->at.sum += change_sum(p->at.revision, false, &l.pair);
    add_line(p, l, second);
}

static inline void change_users(struct process *p, int64_t second,
                                struct auth_change c)
{
    struct buf users = {0};

    assert_int_equal(kvstore_change_users(p->store, &c), 0);
    kvstore_save_users(p->store, &users);
    p->at.sum = step_sum(p->at.sum, buf_bytes(&users));
    add_line(p,
             (struct line){.kind = LINE_USERS,
                           .users = buf_bytes(&users),
                           .sum = p->at.sum},
             second);
    buf_release(&users);
}

static inline void change_user(struct process *p, int64_t second, uint64_t kind)
{
    change_users(p, second,
                 (struct auth_change){.kind = kind,
                                      .name = text_bytes("anna"),
                                      .no_password = true});
}

/* Write the lines so far to a file, and keep them for another one. */
static inline void write_file(struct process *p, int64_t until)
{
    struct buf head = {0};

    p->file.number++;
    p->file.to = p->at;
    p->file.until = BEGIN + until;
    p->file.since = p->file.since == 0 ? p->file.until : p->file.since;
    xfree(p->path);
    p->path = archive_file_name(p->dir, &p->file);
    file_head_print(&head, &p->head);
    archive_stream_append(sim_vfs_base(disk), p->path, buf_bytes(&head));
    archive_stream_append(sim_vfs_base(disk), p->path, buf_bytes(&p->lines));
    buf_release(&head);
}

static inline void finish(struct process *p, int64_t until)
{
    write_file(p, until);
    buf_reset(&p->lines);
    p->file.from = p->at;
    p->file.since = p->file.until;
}

static inline void write_base(struct process *p, int64_t until)
{
    struct archive_file f = {.is_base = true,
                             .number = ++p->file.number,
                             .to = p->at,
                             .until = BEGIN + until};
    char *path = archive_file_name(p->dir, &f);

    archive_base_put(sim_vfs_base(disk), path, p->store);
    xfree(path);
}

static inline void delete_last(const struct process *p)
{
    assert_int_equal(vfs_unlink(sim_vfs_base(disk), p->path), 0);
}

/* A new cluster whose key has the value "1" from second 10 on. */
static inline struct process *found(void)
{
    struct process *p = start(SHOP, NULL);

    finish(p, 1);
    put(p, 10, "1");
    finish(p, 12);
    return p;
}

/* Write the lines so far as a member of an earlier release. */
static inline void write_old(const struct process *p, const char *dir)
{
    char *path = archive_old_path(dir, 1);

    archive_stream_append(
        sim_vfs_base(disk), path,
        text_bytes("{\"time\":\"2026-12-22T14:00:01Z\",\"revision\":1,"
                   "\"begins\":true}\n"));
    archive_stream_append(sim_vfs_base(disk), path, buf_bytes(&p->lines));
    xfree(path);
}

/* Start the new release with the data of `from`. Its first line is a step. */
static inline struct process *upgrade(const struct process *from,
                                      int64_t second)
{
    struct process *p = start(SHOP, from);

    p->file.from.sum = 0;
    p->file.since = 0;
    change_user(p, second, AUTH_USER_ADD);
    return p;
}

/* --- reading --- */

#define LAST 0 /* as a time */

static inline int read_query(struct archive_query q, int64_t second)
{
    q.fs = sim_vfs_base(disk);
    q.at.second = second == LAST ? 0 : BEGIN + second;
    archive_state_release(&got);
    return archive_read(&q, &got, &em);
}

static inline void expect_value(const char *value)
{
    struct bytes v = {0};

    assert_true(kvstore_get(got.store, text_bytes("/a"), &v));
    assert_true(text_is(v, value));
}

static inline void expect(const char *dir, int64_t second, const char *value)
{
    test_row("%s at %d is %s", dir, (int)second, value);
    if (read_query((struct archive_query){.dir = dir}, second) != 0) {
        fail_msg("%s", em.text);
    }
    expect_value(value);
}

static inline void refuse(const char *dir, int64_t second, size_t n_choices)
{
    test_row("%s at %d is refused", dir, (int)second);
    assert_int_equal(read_query((struct archive_query){.dir = dir}, second),
                     ERR_NOT_FOUND);
    assert_int_equal(got.n_choices, n_choices);
}

/* Check that the last state is refused, and that the state with `value` is
 * suggested in its place. That state is left in `got`. */
static inline void expect_damage(const char *dir, const char *value)
{
    refuse(dir, LAST, 1);
    assert_true(got.is_damaged);
    assert_null(got.store);
    char *path = xstrdup(got.choices[0].dir);
    struct archive_query q = {.dir = path, .at = got.choices[0].at};

    assert_int_not_equal(q.at.revision, 0);
    assert_int_equal(read_query(q, LAST), 0);
    expect_value(value);
    xfree(path);
}

/* Check that no choice of the last refusal leads to another one. */
static inline void follow_choices(void)
{
    struct archive_state refusal = got;

    got = (struct archive_state){0};
    for (size_t i = 0; i < refusal.n_choices; i++) {
        struct archive_query q = {.dir = refusal.choices[i].dir,
                                  .at = refusal.choices[i].at};

        test_row("%s", refusal.choices[i].text);
        assert_int_equal(
            read_query(q, q.at.second == 0 ? LAST : q.at.second - BEGIN), 0);
    }
    archive_state_release(&refusal);
}

/* Fill `catalog` and `all`. They stay empty if the archive is missing. */
static inline void find_runs(const char *dir)
{
    runs_release(&all);
    catalog_release(&catalog);
    if (catalog_open(sim_vfs_base(disk), NULL, NULL, dir, &catalog, &em) == 0) {
        runs_find(&catalog, &all);
    }
}

/* Check the spans of the runs that end in `dir`, given as their seconds. */
static inline void expect_spans(const char *dir, const char *want)
{
    struct buf text = {0};

    find_runs(dir);
    for (size_t i = 0; i < all.n; i++) {
        struct archive_span s;

        if (all.items[i].last->is_named && run_span(&all, &all.items[i], &s) &&
            s.from != 0) {
            buf_printf(&text, "%s%d-%d", text.len == 0 ? "" : " ",
                       (int)(s.from - BEGIN), (int)(s.to - BEGIN));
        }
    }
    assert_string_equal(buf_cstr(&text), want);
    buf_release(&text);
}

/* Load the history around the last result into `shown`, as `view` does. */
static inline void show(const char *dir)
{
    release_shown();
    timeline_read(&(struct timeline_query){.fs = sim_vfs_base(disk),
                                           .dir = dir,
                                           .history = got.dir,
                                           .revision = got.revision,
                                           .sum = got.sum,
                                           .bytes_max = UINT64_MAX},
                  &shown);
}

static inline bool has_anna(void)
{
    const struct users *u = kvstore_users(got.store);

    return u != NULL && users_find(u, text_bytes("anna")) != NULL;
}

#endif /* TESTS_UNIT_ARCHIVE_MACHINES_H */
