/* Goal: the history of an archive in one store has the state of each recorded
 * second, or does not include it. Method: a node in the simulator writes an
 * archive, with random restarts and crashes. */

#include "src/archive/view_history.h"

#include <errno.h>

#include "src/archive/point_in_time.h"
#include "src/base/alloc.h"
#include "tests/lib/archive_rig.h"
#include "tests/lib/test.h"

#define SECONDS      60
#define MANY_SECONDS 300

static void tear_down(void **state)
{
    archive_rig_end();
}

FIXTURE(NULL, tear_down);

static void release_timeline(struct timeline *t)
{
    kvstore_free(t->store);
    revision_times_release(&t->origins);
    buf_release(&t->notes);
    *t = (struct timeline){.store = NULL};
}

/* Read the history around a revision. */
static void read_around(struct archive_rig *r, uint64_t revision,
                        uint64_t bytes_max, struct timeline *out)
{
    struct archive_query q = {.fs = sim_vfs_base(r->disk), .dir = "archive"};
    struct archive_state last;
    struct errmsg em;

    assert_int_equal(archive_read(&q, &last, &em), 0);
    timeline_read(&(struct timeline_query){.fs = q.fs,
                                           .dir = q.dir,
                                           .history = last.dir,
                                           .revision = revision,
                                           .bytes_max = bytes_max},
                  out);
    archive_state_release(&last);
}

/* Return whether the history has this recorded second. If so, check its state,
 * and that its time leads to the same revision. */
static bool has_second(const struct archive_rig *r, const struct timeline *t,
                       size_t i)
{
    uint64_t revision = r->revisions[i];
    struct revision_times_moment at;
    char *got;

    if (t->store == NULL || revision > kvstore_revision(t->store) ||
        revision < kvstore_compacted(t->store)) {
        return false;
    }
    got = archive_rig_text_at(t->store, revision);
    assert_string_equal(got, r->states[i]);
    xfree(got);
    at = revision_times_at(&t->origins, (uint64_t)r->seconds[i]);
    if (at.first != NULL && at.first != &t->origins.rows[t->origins.first]) {
        assert_ptr_equal(at.first, at.last);
        assert_int_equal(at.first->revision - 1, revision);
    }
    return true;
}

static size_t count_seconds(const struct archive_rig *r,
                            const struct timeline *t)
{
    size_t n = 0;

    for (size_t i = 0; i < r->n; i++) {
        n += has_second(r, t, i);
    }
    return n;
}

TEST(test_all_seconds)
{
    for (uint64_t seed = 1; seed <= 20; seed++) {
        struct archive_rig *r = archive_rig_begin(seed, 0);
        struct timeline t;

        for (size_t i = 0; i < SECONDS; i++) {
            archive_rig_second(r, rng_below(&r->rng, 4));
            if (rng_below(&r->rng, 20) == 0) {
                archive_rig_restart(r, rng_below(&r->rng, 2) == 0);
            }
        }
        for (size_t i = 0; i < 5; i++) {
            archive_rig_second(r, 0);
        }
        read_around(r, r->revisions[SECONDS / 2], UINT64_MAX, &t);
        assert_true(count_seconds(r, &t) >= SECONDS - 2);
        release_timeline(&t);
    }
}

/* The disk of the archive fails for longer than the node keeps old versions,
 * and the node restarts meanwhile. The history then ends where changes are
 * missing, or begins again after them. */
TEST(test_gaps)
{
    size_t n_cut = 0;

    for (uint64_t seed = 1; seed <= 20; seed++) {
        struct archive_rig *r = archive_rig_begin(seed, 50);
        size_t wanted;
        struct timeline t;

        for (size_t i = 0; i < 2 * SECONDS; i++) {
            if (i % 40 == 20) {
                sim_vfs_fail_from(r->disk, 1, -EROFS);
            } else if (i % 40 == 30) {
                archive_rig_restart(r, false);
            } else if (i % 40 == 39) {
                sim_vfs_heal(r->disk);
            }
            archive_rig_second(r, rng_below(&r->rng, 4));
        }
        for (size_t i = 0; i < 70; i++) {
            archive_rig_second(r, 0);
        }
        wanted = rng_below(&r->rng, r->n);
        read_around(r, r->revisions[wanted], UINT64_MAX, &t);
        n_cut += count_seconds(r, &t) < r->n;
        /* A state that can be restored can also be shown. */
        if (archive_rig_has(
                r, (struct archive_moment){.revision = r->revisions[wanted]},
                r->states[wanted])) {
            assert_true(has_second(r, &t, wanted));
        }
        release_timeline(&t);
    }
    assert_true(n_cut > 5);
}

/* With little memory, the history is only known around the requested
 * revision. */
TEST(test_little_memory)
{
    struct archive_rig *r = archive_rig_begin(1, 0);
    struct timeline t;
    size_t n;

    for (size_t i = 0; i < MANY_SECONDS; i++) {
        archive_rig_second(r, 100);
    }
    read_around(r, r->revisions[MANY_SECONDS / 2], 1, &t);
    n = count_seconds(r, &t);
    assert_true(n > 0 && n < MANY_SECONDS);
    assert_true(has_second(r, &t, MANY_SECONDS / 2));
    assert_contains(buf_cstr(&t.notes), "need too much memory");
    release_timeline(&t);
}
