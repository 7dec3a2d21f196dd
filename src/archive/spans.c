/* Splits a history into spans at its gaps, and describes it. */

#include "src/archive/spans.h"

#include <inttypes.h>

#include "src/base/alloc.h"
#include "src/base/text.h"

#define SHOWN_BYTES ((size_t)60) /* longer values are cut when printed */

/* --- spans of time --- */

void spans_release(struct archive_spans *s)
{
    xfree(s->items);
    *s = (struct archive_spans){0};
}

/* Add the span of the files from the i-th on, up to the next gap. Returns the
 * index of the file after the gap. */
static size_t add_span(const struct archive_history *h, size_t i,
                       struct archive_moment stuck, struct archive_spans *out)
{
    struct archive_span span = {.last = h->files[i].f.from.revision};

    /* Only the first state is known without a base. */
    if (i == 0 && (history_begins_empty(h) || history_joins_parent(h, true))) {
        span = (struct archive_span){max_u64(span.last, 1), span.last, h->began,
                                     0};
    }
    for (; i < h->n_files && h->files[i].f.from.revision <= span.last; i++) {
        const struct archive_file *f = &h->files[i].f;

        if (f->is_base && span.first == 0) {
            span.first = f->to.revision;
            span.from = f->until;
        } else if (!f->is_base) {
            struct archive_moment end = {f->until, f->to.revision};

            if (stuck.revision != 0 && f->from.revision <= stuck.revision &&
                stuck.revision < end.revision) {
                end = stuck;
            }
            /* A copy may have stayed at an earlier revision for longer. */
            if (end.revision == span.last
                    ? end.second > span.to
                    : end.revision > span.last && end.second != 0) {
                span.to = end.second;
            }
            span.last = max_u64(span.last, end.revision);
        }
    }
    if (span.first != 0) {
        span.from = span.from != 0 && span.from < span.to ? span.from + 1 : 0;
        out->items =
            xgrow(out->items, &out->cap, out->n + 1, sizeof(*out->items));
        out->items[out->n++] = span;
    }
    return i;
}

void spans_find(const struct histories *all, size_t history,
                struct archive_moment stuck, struct archive_spans *out)
{
    const struct archive_history *h = &all->items[history];

    *out = (struct archive_spans){0};
    for (size_t i = 0; i < h->n_files;) {
        i = add_span(h, i, stuck, out);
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
