/* Members that are restored from different archives form a cluster only if
 * their states have the same bytes. So each base must give the state that the
 * files before it give (I43). */

#include "src/archive/replay.h"
#include "tests/lib/kv_whole.h"
#include "tests/sim/check.h"
#include "tests/sim/places.h"

#define SKIPPED 1000000000 /* revisions, as in src/backup/new_cluster.c */

/* Append the state that `restore` would write for the point `to`. Returns false
 * if the archive lacks that state, or a TTL in it. */
static bool read_state(const struct reading *r, struct point to,
                       struct buf *out)
{
    struct archive_moment at = {.revision = to.revision};
    struct archive_state got;
    bool is_read = reading_restore(r, r->history, &at, to, &got) &&
                   got.sum == to.sum && !got.lacks_ttl;

    if (is_read) {
        kvstore_go_on_at(got.store, to.revision + SKIPPED);
        int rc = kvstore_snapshot(got.store, out);

        ASSERT(rc == 0);
    }
    archive_state_release(&got);
    return is_read;
}

/* Compare the states with and without `base`, which then stays unused. */
static void check_base(struct place *p, const struct reading *r,
                       struct history_file *base)
{
    struct buf with;
    struct buf without;

    buf_init(&with, BUF_UNLIMITED);
    buf_init(&without, BUF_UNLIMITED);
    bool is_read = read_state(r, base->f.to, &with);

    base->is_bad = true;
    if (is_read && read_state(r, base->f.to, &without) &&
        !bytes_equal(buf_bytes(&with), buf_bytes(&without))) {
        checker_fail(p->checker, "I43",
                     "%s gives another state than the files before it",
                     base->f.name);
    }
    buf_release(&with);
    buf_release(&without);
}

/* Accidents damage files, but no memory. */
static void check_verification(struct place *p, const struct reading *r)
{
    struct buf problems;

    buf_init(&problems, BUF_UNLIMITED);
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
    int rc = histories_open(&a.fs, &a.s3, q.dir, &all, NULL);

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
