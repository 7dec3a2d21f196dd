/* Finding what can be restored. See spans.h. */

#include "src/archive/spans.h"

#include <stdlib.h>

#include "src/archive/tail.h"
#include "src/base/alloc.h"
#include "src/os/time_text.h"

void spans_release(struct spans *s)
{
    xfree(s->items);
    *s = (struct spans){0};
}

/* Add the time span of the files [first, end). No changes are missing from one
 * file to the next. */
static void add_run(struct spans *s, const struct folder *f, size_t first,
                    size_t end)
{
    struct span span = {.first = f->changes.items[first].revision,
                        .from = folder_first_line(f, first).second};

    for (size_t i = end; span.last == 0 && i-- > first;) {
        struct tail tail;

        tail_read(f, i, &tail);
        span.last = tail.revision;
        span.to = tail.second;
    }
    if (span.last > 0) {
        s->items = xgrow(s->items, &s->cap, s->n + 1, sizeof(*s->items));
        s->items[s->n++] = span;
    }
}

static void add_folder(struct spans *s, const struct folder *f)
{
    size_t first = 0;

    for (size_t i = 1; i <= f->changes.n; i++) {
        if (i == f->changes.n || folder_first_line(f, i).kind == LINE_BEGIN) {
            add_run(s, f, first, i);
            first = i;
        }
    }
}

static int compare_spans(const void *a, const void *b)
{
    const struct span *x = a;
    const struct span *y = b;

    return x->first != y->first ? (x->first < y->first ? -1 : 1)
           : x->last != y->last ? (x->last < y->last ? -1 : 1)
                                : 0;
}

/* Join the spans that overlap. */
static void join(struct spans *s)
{
    size_t n = 0;

    if (s->n > 0) {
        qsort(s->items, s->n, sizeof(*s->items), compare_spans);
    }
    for (size_t i = 0; i < s->n; i++) {
        struct span *last = n == 0 ? NULL : &s->items[n - 1];
        const struct span *next = &s->items[i];

        if (last == NULL || next->first > last->last) {
            s->items[n++] = *next;
        } else if (next->last >= last->last) {
            last->to = next->last > last->last || next->to > last->to
                           ? next->to
                           : last->to;
            last->last = next->last;
        }
    }
    s->n = n;
}

static const struct folder_file *find_base(const struct histories *all,
                                           size_t history, uint64_t first,
                                           uint64_t last)
{
    const struct folder_file *best = NULL;

    for (size_t i = 0; i < all->n_folders; i++) {
        const struct folder_files *bases = &all->folders[i].files.bases;

        for (size_t j = 0; all->folders[i].history == history && j < bases->n;
             j++) {
            const struct folder_file *b = &bases->items[j];

            if (b->revision >= first && b->revision <= last &&
                (best == NULL || b->revision < best->revision ||
                 (b->revision == best->revision && b->second < best->second))) {
                best = b;
            }
        }
    }
    return best;
}

/* Let each time span begin at its first base, because a restore needs one. Only
 * the changes of a new, empty cluster need no base. */
static void begin_with_bases(struct spans *s, const struct histories *all,
                             size_t history)
{
    size_t n = 0;

    for (size_t i = 0; i < s->n; i++) {
        struct span span = s->items[i];
        const struct folder_file *base =
            find_base(all, history, span.first, span.last);

        if (span.first > REVISION_OF_NOTHING || span.from == 0) {
            if (base == NULL) {
                continue;
            }
            span.first = base->revision;
            span.from = base->second;
        }
        span.from = span.from < span.to ? span.from + 1 : 0;
        s->items[n++] = span;
    }
    s->n = n;
}

void spans_find(const struct histories *all, size_t history, struct spans *out)
{
    *out = (struct spans){0};
    for (size_t i = 0; i < all->n_folders; i++) {
        if (all->folders[i].history == history) {
            add_folder(out, &all->folders[i].files);
        }
    }
    join(out);
    begin_with_bases(out, all, history);
}

void spans_print(const struct spans *s, struct buf *b)
{
    for (size_t i = 0; i < s->n; i++) {
        char from[TIME_TEXT_SIZE];
        char to[TIME_TEXT_SIZE];
        char range[2 * TIME_TEXT_SIZE + 4];

        if (s->items[i].from == 0) {
            continue;
        }
        time_text_print(s->items[i].from, from);
        time_text_print(s->items[i].to, to);
        (void)snprintf(range, sizeof(range), "%s to %s", from, to);
        if (strstr(buf_cstr(b), range) == NULL) {
            (void)buf_printf(b, "%s%s", b->len == 0 ? "" : ", ", range);
        }
    }
}
