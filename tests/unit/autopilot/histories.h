/* Reports for tests, which are built by telling what has happened to a node.
 *
 * A machine is a letter, and a list of machines is a word: "abc". The member on
 * machine a has the id 1, and so on. All reports live until the test ends. */

#ifndef TESTS_UNIT_AUTOPILOT_HISTORIES_H
#define TESTS_UNIT_AUTOPILOT_HISTORIES_H

#include "src/base/alloc.h"
#include "src/base/endian.h"
#include "src/autopilot/arbitration.h"
#include "tests/lib/test.h"

static struct seat_report reports[32];
static size_t n_reports;
static uint64_t last_id; /* of an epoch or a cluster */

static inline void forget_reports(void **state)
{
    while (n_reports > 0) {
        seat_report_release(&reports[--n_reports]);
    }
}

static inline struct seat_report *blank_report(void)
{
    assert_true(n_reports < ARRAY_LEN(reports));
    return &reports[n_reports++];
}

/* --- machines and lists --- */

static inline uint64_t id_on(char machine)
{
    return (uint64_t)machine - 'a' + 1;
}

static inline void fill_list(struct seat_list *l, const char *machines)
{
    seat_list_release(l);
    for (const char *m = machines; *m != '\0'; m++) {
        char *url = xasprintf("http://%c:1", *m);
        struct seat *s = seat_list_add(l, url, "");

        s->id = id_on(*m);
        s->is_voter = true;
        xfree(url);
    }
}

/* Make `machines` both the --members of `r` and the voters of its cluster. */
static inline void set_cluster(struct seat_report *r, const char *machines)
{
    fill_list(&r->list, machines);
    fill_list(&r->members, machines);
}

/* Return a copy of the files of `r` on another machine. It keeps their id. */
static inline struct seat_report *clone_on(char machine,
                                           const struct seat_report *r)
{
    struct seat_report *copy = blank_report();

    seat_report_copy(copy, r);
    xfree(copy->url);
    copy->url = xasprintf("http://%c:1", machine);
    return copy;
}

/* Return another member of the cluster of `r`, which has come just as far. */
static inline struct seat_report *member_on(char machine,
                                            const struct seat_report *r)
{
    struct seat_report *copy = clone_on(machine, r);

    copy->id = id_on(machine);
    return copy;
}

/* --- what happens to a node --- */

static inline void commit_entries(struct seat_report *r, uint64_t n)
{
    r->last_term = r->term;
    r->last_index = r->commit += n;
}

static inline void begin_epoch(struct seat_report *r, enum epoch_kind kind)
{
    r->term++;
    commit_entries(r, 1);
    lineage_begin(&r->lineage,
                  (struct epoch){.id = ++last_id,
                                 .kind = kind,
                                 .term = r->term,
                                 .first_index = r->commit},
                  r->revision > 1);
}

static inline void elect(struct seat_report *r)
{
    begin_epoch(r, EPOCH_LEADER);
}

/* Let a lease expire. That changes the store, but is no write. */
static inline void expire(struct seat_report *r)
{
    commit_entries(r, 1);
    r->revision++;
}

static inline void put_keys(struct seat_report *r, uint64_t n)
{
    commit_entries(r, n);
    r->revision += n;
    if (r->lineage.n_epochs > 0) {
        lineage_last(&r->lineage)->n_writes += n;
    }
}

/* Return a member of a new cluster of `machines`, which has had no write. */
static inline struct seat_report *found_on(char machine, const char *machines)
{
    struct seat_report *r = blank_report();

    *r = (struct seat_report){.state = SEAT_RUNNING,
                              .url = xasprintf("http://%c:1", machine),
                              .id = id_on(machine),
                              .revision = 1,
                              .counts_writes = true,
                              .is_loaded = true};
    put_be(r->cluster.id, ++last_id, 8);
    set_cluster(r, machines);
    elect(r);
    return r;
}

/* Make the files of `r` those of a new cluster of `machines`. */
static inline void begin_cluster(struct seat_report *r, enum epoch_kind kind,
                                 const char *machines)
{
    uint64_t parent = get_be(r->cluster.id, 8);
    bool is_recovered = kind == EPOCH_RECOVERY;

    lineage_add_parent(&r->lineage, (struct lineage_parent){
                                        .cluster = parent,
                                        .revision = r->revision,
                                        .is_recovered = is_recovered,
                                    });
    put_be(r->cluster.id, ++last_id, 8);
    put_be(r->cluster.id + 8, is_recovered ? parent : 0, 8);
    set_cluster(r, machines);
    begin_epoch(r, kind);
    r->revision += 1000000000;
}

/* Recover `r`. The recovery sees its own files, and `seen` unless it is NULL.
 */
static inline void recover(struct seat_report *r, const char *machines,
                           const struct seat_report *seen)
{
    struct mark marks[] = {report_mark(r), report_mark(seen ? seen : r)};

    begin_cluster(r, EPOCH_RECOVERY, machines);
    for (size_t i = 0; i < ARRAY_LEN(marks); i++) {
        marks[i].recovery = lineage_last(&r->lineage)->id;
        lineage_add_mark(&r->lineage, marks[i]);
    }
}

/* Return a cluster of `machines` that is restored from a backup of `r`. */
static inline struct seat_report *
restore_on(char machine, const struct seat_report *r, const char *machines)
{
    struct seat_report *restored = member_on(machine, r);

    begin_cluster(restored, EPOCH_RESTORE, machines);
    return restored;
}

/* Likewise from an archive, which has no epochs. */
static inline struct seat_report *
restore_archive_on(char machine, const struct seat_report *r,
                   const char *machines)
{
    struct seat_report *restored = member_on(machine, r);

    lineage_release(&restored->lineage);
    begin_cluster(restored, EPOCH_RESTORE, machines);
    return restored;
}

/* --- data of earlier releases --- */

/* Remove what the data of release 0.7 does not record. */
static inline void use_data_of_0_7(struct seat_report *r)
{
    lineage_forget_epochs(&r->lineage);
    for (size_t i = 0; i < r->lineage.n_parents; i++) {
        r->lineage.parents[i].is_recovered = false;
    }
}

/* Replace `r` by what we load if release 0.7 has stored it in `histories`. */
static inline void store_by_0_7(struct seat_report *r)
{
    struct buf file = {0};

    use_data_of_0_7(r);
    r->counts_writes = r->is_loaded = false;
    r->n_present = 0;
    seat_report_store(r, &file);
    seat_report_release(r);
    struct bytes rest = buf_bytes(&file);

    assert_true(seat_report_load(&rest, r));
    buf_release(&file);
}

#endif /* TESTS_UNIT_AUTOPILOT_HISTORIES_H */
