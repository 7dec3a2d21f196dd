/* Checks that an archive can deliver what it offers (I46). An archive lists the
 * spans of revisions and times that it covers, going only by its file names.
 * When it refuses a read, it also suggests other requests. We try both, and
 * check that they work. */

#include "tests/sim/places.h"

#include <inttypes.h>

#include "src/archive/timeline_choice.h"
#include "src/archive/restorable_ranges.h"
#include "src/base/alloc.h"

bool place_is_offered(struct place *p, const struct archive_moment *at,
                      const struct archive_state *refusal)
{
    bool is = false;

    for (size_t i = 0; i < refusal->n_choices && !is; i++) {
        struct archive_state got;

        is = place_read_choice(p, &refusal->choices[i], at, &got) == 0 ||
             got.is_uncertain;
        archive_state_release(&got);
    }
    return is;
}

/* Names do not show uncertain times. A restore may also ask which
 * of several histories is meant. */
static void check_listed(struct place *p, char *dir, struct archive_moment at)
{
    struct archive_state got;
    int rc =
        place_read_choice(p, &(struct archive_choice){.dir = dir}, &at, &got);

    if (rc < 0 && !got.is_uncertain && !place_is_offered(p, &at, &got)) {
        checker_fail(p->checker, "I46",
                     "%s lists second %" PRIi64 ", revision %" PRIu64
                     ", but refuses it",
                     dir, at.second, at.revision);
    }
    archive_state_release(&got);
}

static void check_span(struct place *p, char *dir, const struct archive_span *s)
{
    const int64_t steps = 4;

    check_listed(p, dir, (struct archive_moment){.revision = s->first});
    check_listed(p, dir, (struct archive_moment){.revision = s->last});
    for (int64_t i = 0; s->from != 0 && i <= steps; i++) {
        int64_t second = s->from + (s->to - s->from) * i / steps;

        check_listed(p, dir, (struct archive_moment){.second = second});
    }
}

/* A file that a fault has shortened still has its name. */
static bool has_damaged_file(struct place *p)
{
    struct buf content = {0};
    bool has = false;

    for (size_t i = 0; i < p->v.n && !has; i++) {
        has = p->v.files[i].fate == FATE_DESTROYED &&
              place_get(p, p->v.files[i].name, &content);
    }
    buf_release(&content);
    return has;
}

void place_check_spans(struct place *p)
{
    struct catalog catalog;
    struct runs all = {0};
    struct access a;

    if (p->is_failing || has_damaged_file(p)) {
        return;
    }
    access_init(&a, p);
    if (catalog_open(&a.fs, &a.s3, p->keys[0], place_location(p), &catalog,
                     NULL) == 0) {
        runs_find(&catalog, &all);
    }
    for (size_t i = 0; i < all.n; i++) {
        char *dir = run_history_path(&all, run_history_end(&all.items[i]));
        struct archive_span span;

        if (run_span(&all, &all.items[i], &span)) {
            check_span(p, dir, &span);
        }
        xfree(dir);
    }
    runs_release(&all);
    catalog_release(&catalog);
}

/* Do what a person does after a refusal, and run the commands that it prints.
 * One that meets a damaged file prints further ones, which we follow `depth`
 * more times. Returns whether any of them gives a state. */
static bool leads_to_state(struct place *p, const struct archive_state *refusal,
                           int depth)
{
    bool does = false;

    for (size_t i = 0; i < refusal->n_choices && !does; i++) {
        const struct archive_choice *c = &refusal->choices[i];
        struct archive_state got;

        does = place_read_choice(p, c, &c->at, &got) == 0 ||
               (depth > 0 && leads_to_state(p, &got, depth - 1));
        archive_state_release(&got);
    }
    return does;
}

void place_check_way_out(struct place *p, const char *folder,
                         const struct archive_state *refusal)
{
    struct archive_state last = {0};
    bool has_way = leads_to_state(p, refusal, 2);

    if (!has_way && place_read(p, &(struct archive_query){.dir = folder}, &last,
                               NULL) == 0) {
        checker_fail(p->checker, "I46",
                     "a refusal suggests nothing that works, although %s has "
                     "revision %" PRIu64,
                     last.dir, last.revision);
    }
    archive_state_release(&last);
}
