/* Splits a history into spans at its gaps, and describes it. */

#include "src/archive/spans.h"

#include <inttypes.h>

#include "src/archive/chain.h"
#include "src/base/alloc.h"
#include "src/base/text.h"

#define SHOWN_BYTES ((size_t)60) /* longer values are cut when printed */

/* --- spans of time --- */

void spans_release(struct archive_spans *s)
{
    xfree(s->items);
    *s = (struct archive_spans){0};
}

/* Add the span from a state that is known at `second`, unless it leads to
 * `end`, where the previous span ends. Returns where it ends. */
static struct point add_span(struct histories *all, size_t history,
                             struct point from, int64_t second,
                             struct point end, struct archive_spans *out)
{
    struct chain c;

    chain_open(&c, all, history, from);
    int64_t until = chain_skip_all(&c);

    if (out->n == 0 || !point_equal(c.at, end)) {
        out->items =
            xgrow(out->items, &out->cap, out->n + 1, sizeof(*out->items));
        out->items[out->n++] = (struct archive_span){
            .first = max_u64(from.revision, 1),
            .last = c.at.revision,
            .sum = c.at.sum,
            .from = second != 0 && second < until ? second + 1 : 0,
            .to = until};
    }
    end = c.at;
    chain_close(&c);
    return end;
}

/* Return whether the state at the first point of `h` is known without a base of
 * its own. */
static bool has_first_state(struct histories *all,
                            const struct archive_history *h)
{
    struct archive_spans s = {0};
    struct point p = h->shared;
    bool has = history_begins_empty(h);

    if (history_joins_parent(h, true) &&
        (p.sum == 0 || histories_have_point(all, h->parent, p))) {
        spans_find(all, h->parent, 0, &s);
    }
    for (size_t i = 0; i < s.n; i++) {
        const struct archive_span *in = &s.items[i];

        /* The point may be after a gap, at the last revision before it. */
        has |= in->first <= p.revision &&
               (p.revision < in->last ||
                (p.revision == in->last && (p.sum == 0 || p.sum == in->sum)));
    }
    spans_release(&s);
    return has;
}

void spans_find(struct histories *all, size_t history, uint64_t stuck,
                struct archive_spans *out)
{
    const struct archive_history *h = &all->items[history];
    struct point end = {0};

    *out = (struct archive_spans){0};
    for (size_t i = 0; stuck != 0 && i < h->n_files; i++) {
        const struct archive_file *f = &h->files[i].f;

        h->files[i].is_bad |=
            !f->is_base && f->from.revision <= stuck && stuck <= f->to.revision;
    }
    if (has_first_state(all, h)) {
        end = add_span(all, history, h->first->f.from, h->began, end, out);
    }
    for (size_t i = 0; i < h->n_files; i++) {
        const struct archive_file *f = &h->files[i].f;

        if (f->is_base && !h->files[i].is_bad &&
            f->to.revision >= end.revision) {
            end = add_span(all, history, f->to, f->until, end, out);
        }
    }
}

void spans_print(const struct archive_spans *s, struct time_zone zone,
                 struct buf *b)
{
    for (size_t i = 0; i < s->n; i++) {
        char from[TIME_TEXT_ZONE_SIZE];
        char to[TIME_TEXT_ZONE_SIZE];

        if (s->items[i].from != 0) {
            (void)buf_printf(b, "%s%s to %s", b->len == 0 ? "" : ", ",
                             time_text_print_in(s->items[i].from, zone, from),
                             time_text_print_in(s->items[i].to, zone, to));
        }
    }
}

/* --- descriptions of histories --- */

const struct file_head *histories_next_member(const struct histories *all,
                                              size_t history, uint64_t id)
{
    const struct archive_history *h = &all->items[history];
    const struct file_head *next = NULL;

    for (size_t i = h->n_files; i-- > 0;) {
        const struct file_head *head = &all->folders[h->files[i].folder].head;

        if (head->urls != NULL && head->member > id &&
            (next == NULL || head->member < next->member)) {
            next = head;
        }
    }
    return next;
}

void histories_print_members(const struct histories *all, size_t history,
                             struct buf *b)
{
    const struct file_head *m = histories_next_member(all, history, 0);

    for (const char *before = " "; m != NULL; before = ",") {
        (void)buf_printf(b, "%s%" PRIu64 "=%s", before, m->member, m->urls);
        m = histories_next_member(all, history, m->member);
    }
}

static void print_last(struct histories *all, const struct archive_history *h,
                       struct buf *b)
{
    size_t start = b->len;

    for (size_t i = h->n_files; b->len == start && i-- > 0;) {
        const struct archive_file *f = &h->files[i].f;
        struct file_lines lines;
        struct line l;

        if (f->from.revision == f->to.revision ||
            f->to.revision < h->last->f.to.revision) {
            continue;
        }
        file_lines_open(&lines, all->depot, f);
        while (file_lines_next(&lines, &l)) {
            if (line_is_change(&l) && l.revision == f->to.revision) {
                b->len = start;
                (void)buf_append_str(b, ", last change: ");
                text_put_quoted(b, l.pair.key);
                (void)buf_append_byte(b, ' ');
                l.pair.value.len = min_size(l.pair.value.len, SHOWN_BYTES);
                text_put_quoted(b, l.pair.value);
            }
        }
        histories_close_file(all, &lines);
    }
}

void histories_print(struct histories *all, size_t history,
                     struct time_zone zone, struct buf *b)
{
    const struct archive_history *h = &all->items[history];
    char from[TIME_TEXT_ZONE_SIZE];
    char to[TIME_TEXT_ZONE_SIZE];

    (void)buf_append_str(b, h->name == NULL ? "cluster" : h->name);
    histories_print_members(all, history, b);
    (void)buf_printf(b, " from %s to %s, revision %" PRIu64,
                     time_text_print_in(h->left_second, zone, from),
                     time_text_print_in(h->seen, zone, to),
                     h->last->f.to.revision);
    /* Only their changes tell the histories of one cluster apart. */
    for (size_t i = 0; i < all->n; i++) {
        if (i != history && strcmp(all->items[i].cluster, h->cluster) == 0) {
            print_last(all, h, b);
            break;
        }
    }
}
