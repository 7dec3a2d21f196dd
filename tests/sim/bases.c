/* Checks the bases in an archive, which are its backups of all keys (I43).
 *
 * Members may be restored from different archives, and can only form a cluster
 * if they end up with exactly the same bytes. So it must not matter whether a
 * restore starts from a base or replays the files before it. We restore both
 * ways and compare. */

#include "src/archive/replayer.h"
#include "tests/lib/kv_whole.h"
#include "tests/sim/check.h"
#include "tests/sim/places.h"
#include "tests/sim/record.h"

#define SKIPPED 1000000000 /* revisions, as in src/backup/new_cluster.c */

/* The state that `restore` would write. */
struct restored {
    struct buf bytes;
    bool has_unknown_ttl;
    bool is_from_parent; /* the reading began in the files of the parent */
};

/* Returns false if the archive lacks the state at `to`, or a TTL in it. */
static bool read_state(const struct runs *all, const struct run *run,
                       struct point to, struct restored *out)
{
    struct replayer r = {
        .all = all, .run = run, .at.revision = to.revision, .stop = to};
    bool is_read = replayer_restore(&r) == REPLAY_DONE &&
                   point_equal(r.point, to) && !r.lacks_ttl;

    if (is_read) {
        out->has_unknown_ttl = record_sum_of(r.store).has_unknown_ttl;
        out->is_from_parent = r.base == NULL && run->origin != NULL;
        kvstore_go_on_at(r.store, to.revision + SKIPPED);
        int rc = kvstore_snapshot(r.store, &out->bytes);

        ASSERT(rc == 0);
    }
    replayer_release(&r);
    return is_read;
}

/* A cluster may have been restored with an invented TTL, while another file of
 * its parent has the true one. check_verification still compares the keys. */
static bool may_differ(const struct restored *with,
                       const struct restored *without)
{
    return without->is_from_parent &&
           (with->has_unknown_ttl || without->has_unknown_ttl);
}

/* Compare the states with and without `base`, which then stays unused. */
static void check_base(struct place *p, const struct runs *all,
                       const struct run *run, struct catalog_file *base)
{
    struct restored with;
    struct restored without;

    buf_init(&with.bytes, BUF_UNLIMITED);
    buf_init(&without.bytes, BUF_UNLIMITED);
    bool is_read = read_state(all, run, base->f.to, &with);

    base->is_bad = true;
    if (is_read && read_state(all, run, base->f.to, &without) &&
        !may_differ(&with, &without) &&
        !bytes_equal(buf_bytes(&with.bytes), buf_bytes(&without.bytes))) {
        checker_fail(p->checker, "I43",
                     "%s gives another state than the files before it",
                     base->f.name);
    }
    buf_release(&with.bytes);
    buf_release(&without.bytes);
}

/* Accidents damage files, but no memory. */
static void check_verification(struct place *p, const struct runs *all,
                               const struct run *run)
{
    struct buf problems = {0};

    run_verify(all, run);
    run_print_problems(run, &problems);
    if (strstr(buf_cstr(&problems), "damaged memory") != NULL) {
        checker_fail(p->checker, "I43", "%s", buf_cstr(&problems));
    }
    buf_release(&problems);
}

void place_check_bases(struct place *p)
{
    struct catalog catalog;
    struct runs all = {0};
    struct access a;

    access_init(&a, p);
    if (catalog_open(&a.fs, &a.s3, p->keys[0], place_location(p), &catalog,
                     NULL) == 0) {
        runs_find(&catalog, &all);
    }
    for (size_t k = 0; k < all.n; k++) {
        const struct run *run = &all.items[k];

        check_verification(p, &all, run);
        for (size_t i = run->files.n; i-- > 0;) {
            if (run->files.items[i].f.is_base) {
                check_base(p, &all, run, run->files.items[i].source);
            }
        }
    }
    runs_release(&all);
    catalog_release(&catalog);
}
