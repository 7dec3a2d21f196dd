/* Describes runs for the user (see restorable_ranges.h). */

#include "src/archive/restorable_ranges.h"

#include <inttypes.h>

#include "src/base/text.h"

/* --- spans of time --- */

static bool is_good_base(const struct run_file *file)
{
    return file->f.is_base && !file->source->is_bad;
}

/* Return whether we can rebuild the run's first state without a base from the
 * run itself. We can if it starts empty, or if its parent has the state that
 * was restored. */
static bool has_first_state(const struct runs *all, const struct run *run)
{
    if (run_begins_empty(run)) {
        return true;
    }
    if (!run_begins_at_origin(run, true)) {
        return false;
    }
    const struct run *parent = run_parent(all, run);

    if (parent == nullptr || !run_is_parent(all, parent, run)) {
        return false;
    }
    struct point origin = run->origin->point;

    for (size_t i = 0; i < parent->files.n; i++) {
        const struct run_file *file = &parent->files.items[i];
        bool is_before = file->f.to.revision < origin.revision ||
                         point_equal(file->f.to, origin) ||
                         point_equal(file->f.to, parent->first) ||
                         point_equal(origin, parent->tip);

        if (is_good_base(file) && is_before) {
            return true;
        }
    }
    return has_first_state(all, parent);
}

/* Extend the span backwards to include `revision`. The cluster had reached that
 * revision by the time `second`, which is 0 if unknown. */
static void extend(struct archive_span *s, uint64_t revision, int64_t second)
{
    s->first = min_u64(s->first, max_u64(revision, REVISION_OF_NOTHING));
    if (second != 0 && second < s->to && (s->from == 0 || second < s->from)) {
        s->from = second + 1;
    }
}

bool run_span(const struct runs *all, const struct run *run,
              struct archive_span *out)
{
    *out = (struct archive_span){
        .first = UINT64_MAX, .last = run->tip.revision, .to = run->until};
    if (has_first_state(all, run)) {
        extend(out, run->first.revision, run->began);
    }
    for (size_t i = 0; i < run->files.n; i++) {
        const struct run_file *file = &run->files.items[i];

        if (is_good_base(file)) {
            extend(out, file->f.to.revision, file->f.until);
        }
    }
    return out->first != UINT64_MAX;
}

void runs_print_spans(const struct runs *all, const struct run_set *runs,
                      struct time_zone zone, struct buf *b)
{
    for (size_t i = 0; i < runs->n; i++) {
        char from[TIME_TEXT_ZONE_SIZE];
        char to[TIME_TEXT_ZONE_SIZE];
        struct archive_span s;

        if (run_span(all, runs->items[i], &s) && s.from != 0) {
            buf_printf(b, "%s%s to %s", b->len == 0 ? "" : ", ",
                       time_text_print_in(s.from, zone, from),
                       time_text_print_in(s.to, zone, to));
        }
    }
}

/* --- descriptions of runs --- */

const struct file_head *run_next_member(const struct run *run, uint64_t id)
{
    const struct file_head *next = nullptr;

    for (size_t i = run->files.n; i-- > 0;) {
        const struct file_head *head =
            &run->files.items[i].source->folder->head;

        if (head->urls != nullptr && head->member > id &&
            (next == nullptr || head->member < next->member)) {
            next = head;
        }
    }
    return next;
}

void run_print_members(const struct run *run, struct buf *b)
{
    const struct file_head *m = run_next_member(run, 0);

    for (const char *before = " "; m != nullptr; before = ",") {
        buf_printf(b, "%s%" PRIu64 "=%s", before, m->member, m->urls);
        m = run_next_member(run, m->member);
    }
}

/* Append the key and the time of the run's last change. We never print the
 * value. It may be a secret, and this text goes to stderr and so into logs. */
static void print_last_change(struct catalog *c, const struct run *run,
                              struct time_zone zone, struct buf *b)
{
    char time[TIME_TEXT_ZONE_SIZE];
    size_t start = b->len;

    for (size_t i = run->files.n; b->len == start && i-- > 0;) {
        const struct archive_file *f = &run->files.items[i].f;
        struct file_lines lines;
        struct line l;

        if (f->from.revision == f->to.revision ||
            f->to.revision < run->tip.revision) {
            continue;
        }
        file_lines_open(&lines, c->objstore, f);
        while (file_lines_next(&lines, &l)) {
            if (line_is_change(&l) && l.revision == f->to.revision) {
                b->len = start;
                buf_append_str(b, ", last change: ");
                text_put_quoted(b, l.pair.key);
                if (l.second != 0) {
                    buf_printf(b, " at %s",
                               time_text_print_in(l.second, zone, time));
                }
            }
        }
        catalog_close_file(c, run->files.items[i].source, &lines);
    }
}

void run_print(const struct runs *all, const struct run *run,
               struct time_zone zone, struct buf *b)
{
    int64_t end = run->until != 0 ? run->until : run->began;
    char from[TIME_TEXT_ZONE_SIZE];
    char to[TIME_TEXT_ZONE_SIZE];

    buf_append_str(b, run->name == nullptr ? "cluster" : run->name);
    run_print_members(run, b);
    buf_printf(b, " from %s to %s, revision %" PRIu64,
               time_text_print_in(run->began, zone, from),
               time_text_print_in(end, zone, to), run->tip.revision);
    if (run->may_be_trial) {
        buf_append_str(b, ", restored from an earlier state, without writes "
                          "in the archive since then");
    }
    /* Forks of a cluster have the same name and members. So if the cluster has
     * other runs, we print the last change to tell them apart. */
    for (const struct run *r = all->items; r < all->items + all->n; r++) {
        if (r != run && r->cluster_index == run->cluster_index) {
            print_last_change(all->catalog, run, zone, b);
            break;
        }
    }
}

uint64_t run_bytes(const struct run *run)
{
    uint64_t bytes = 0;

    for (size_t i = 0; i < run->files.n; i++) {
        const struct archive_file *f = &run->files.items[i].f;

        if (f->size > 0 && !f->is_cut) {
            bytes += (uint64_t)f->size;
        }
    }
    return bytes;
}
