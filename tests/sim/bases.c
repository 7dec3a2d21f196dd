/* Members that are restored from different archives form a cluster only if
 * their states have the same bytes. So each base must give the state that the
 * files before it give (I43). */

#include "src/archive/replay.h"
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
static bool read_state(const struct reading *r, struct point to,
                       struct restored *out)
{
    struct archive_moment at = {.revision = to.revision};
    struct archive_state got;
    bool is_read = reading_restore(r, r->history, &at, to, &got) &&
                   got.sum == to.sum && !got.lacks_ttl;

    if (is_read) {
        out->has_unknown_ttl = record_sum_of(got.store).has_unknown_ttl;
        out->is_from_parent =
            got.base == NULL && reading_history(r)->parent != NO_HISTORY;
        kvstore_go_on_at(got.store, to.revision + SKIPPED);
        int rc = kvstore_snapshot(got.store, &out->bytes);

        ASSERT(rc == 0);
    }
    archive_state_release(&got);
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
static void check_base(struct place *p, const struct reading *r,
                       struct history_file *base)
{
    struct restored with;
    struct restored without;

    buf_init(&with.bytes, BUF_UNLIMITED);
    buf_init(&without.bytes, BUF_UNLIMITED);
    bool is_read = read_state(r, base->f.to, &with);

    base->is_bad = true;
    if (is_read && read_state(r, base->f.to, &without) &&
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
static void check_verification(struct place *p, const struct reading *r)
{
    struct buf problems = {0};

    histories_verify(r->all, r->history, &problems);
    if (strstr(buf_cstr(&problems), "damaged memory") != NULL) {
        checker_fail(p->checker, "I43", "%s", buf_cstr(&problems));
    }
    buf_release(&problems);
}

void place_check_bases(struct place *p)
{
    struct archive_query q = {.dir = place_location(p)};
    struct histories all;
    struct reading r = {.q = &q, .all = &all};
    struct access a;

    access_init(&a, p);
    int rc = histories_open(&a.fs, &a.s3, p->keys[0], q.dir, &all, NULL);

    for (; rc == 0 && r.history < all.n; r.history++) {
        const struct archive_history *h = reading_history(&r);

        check_verification(p, &r);
        for (size_t i = h->n_files; i-- > 0;) {
            if (h->files[i].f.is_base) {
                check_base(p, &r, &h->files[i]);
            }
        }
    }
    histories_release(&all);
}
