/* Computes a diff (see line_diff.h).
 *
 * We skip the lines that are equal at the start and end of both texts. For the
 * rest, we find the longest common subsequence as in Myers, "An O(ND)
 * Difference Algorithm and Its Variations", but working backwards from the end.
 * The web UI does the same (src/modules/pages/text_diff.js). */

#include "src/cli/common/line_diff.h"

#include <stdlib.h>

#include "src/base/alloc.h"
#include "src/base/text.h"

/* We give up the search after this many insertions and deletions, and then
 * report everything between the first and last difference as changed. Only
 * lines that occur in both texts count toward the limit, and a moved line
 * counts twice. */
#define EDITS_MAX 2000

struct text {
    struct bytes *lines;
    size_t n;
};

static struct text split_lines(struct bytes v)
{
    struct text t = {};
    size_t cap = 0;

    while (v.len > 0) {
        const uint8_t *end = text_find(v, '\n');
        size_t len = end == nullptr ? v.len : (size_t)(end + 1 - v.data);

        t.lines = xgrow(t.lines, &cap, t.n + 1, sizeof(*t.lines));
        t.lines[t.n++] = (struct bytes){v.data, len};
        v = (struct bytes){v.data + len, v.len - len};
    }
    return t;
}

static struct text part(const struct text *t, size_t from, size_t n)
{
    return n == 0 ? (struct text){nullptr, 0}
                  : (struct text){t->lines + from, n};
}

/* --- finding the changed lines, in order --- */

struct step {
    enum line_diff_kind kind;
    struct bytes line;
};

struct script {
    struct step *steps;
    size_t n;
};

static void add_step(struct script *s, enum line_diff_kind kind,
                     struct bytes line)
{
    s->steps[s->n++] = (struct step){kind, line};
}

static void add_steps(struct script *s, enum line_diff_kind kind,
                      const struct text *t)
{
    for (size_t i = 0; i < t->n; i++) {
        add_step(s, kind, t->lines[i]);
    }
}

/* --- lines that both texts have --- */

struct numbered_line {
    struct bytes line;
    /* The line's position, counting through the first text and then the
     * second. */
    size_t at;
};

static int by_content(const void *a, const void *b)
{
    struct bytes x = ((const struct numbered_line *)a)->line;
    struct bytes y = ((const struct numbered_line *)b)->line;

    return x.len != y.len ? (x.len < y.len ? -1 : 1)
                          : memcmp(x.data, y.data, x.len);
}

/* Give each line a number, so that equal lines get the same number. A line that
 * occurs in only one text gets 0. The returned array has the lines of `a`
 * first, and then the lines of `b`. */
static size_t *number_lines(const struct text *a, const struct text *b)
{
    size_t n = a->n + b->n;
    AUTO_FREE struct numbered_line *all = xcalloc(n, sizeof(*all));
    size_t *numbers = xcalloc(n, sizeof(*numbers));
    size_t end;

    for (size_t i = 0; i < n; i++) {
        all[i] = (struct numbered_line){
            i < a->n ? a->lines[i] : b->lines[i - a->n], i};
    }
    qsort(all, n, sizeof(*all), by_content);
    for (size_t from = 0; from < n; from = end) {
        bool in_a = false;
        bool in_b = false;

        for (end = from; end < n && by_content(&all[from], &all[end]) == 0;
             end++) {
            in_a |= all[end].at < a->n;
            in_b |= all[end].at >= a->n;
        }
        for (size_t i = from; in_a && in_b && i < end; i++) {
            numbers[all[i].at] = from + 1;
        }
    }
    return numbers;
}

/* The lines of one text that also occur in the other text. */
struct known {
    size_t *numbers;
    size_t *at; /* index in the text */
    ptrdiff_t n;
};

static struct known find_known(const size_t *numbers, size_t n)
{
    struct known k = {.numbers = xcalloc(n, sizeof(*k.numbers)),
                      .at = xcalloc(n, sizeof(*k.at))};

    for (size_t i = 0; i < n; i++) {
        if (numbers[i] != 0) {
            k.numbers[k.n] = numbers[i];
            k.at[k.n++] = i;
        }
    }
    return k;
}

static void release_known(struct known *k)
{
    xfree(k->numbers);
    xfree(k->at);
}

/* --- the longest common subsequence --- */

/* The state of the Myers search. Position (i, j) means line i of x and line j
 * of y, and lies on the diagonal i - j.
 *
 * For each diagonal, reached[n] holds the smallest i from which we can get to
 * the end with `n` edits. Only every second diagonal is reachable with a given
 * `n`, so we store only those. */
struct search {
    struct known x;
    struct known y;
    int32_t *reached[EDITS_MAX + 1];
    ptrdiff_t n; /* number of lines to remove or insert */
};

#define NOT_REACHED INT32_MAX

/* Return whether the diagonal lies within the bounds of the two texts. */
static bool has_lines(const struct search *s, ptrdiff_t diagonal)
{
    return -s->y.n <= diagonal && diagonal <= s->x.n;
}

static ptrdiff_t reached_at(const struct search *s, ptrdiff_t n,
                            ptrdiff_t diagonal)
{
    ptrdiff_t k = diagonal - (s->x.n - s->y.n) + n;

    return k < 0 || k > 2 * n || k % 2 != 0 || !has_lines(s, diagonal)
               ? NOT_REACHED
               : s->reached[n][k / 2];
}

static ptrdiff_t least(ptrdiff_t a, ptrdiff_t b)
{
    return a < b ? a : b;
}

static ptrdiff_t most(ptrdiff_t a, ptrdiff_t b)
{
    return a > b ? a : b;
}

/* Extend the search backwards by one edit, and store the result in
 * s->reached[n]. */
static void go_back(struct search *s, ptrdiff_t n)
{
    s->reached[n] = xcalloc((size_t)n + 1, sizeof(*s->reached[n]));
    for (ptrdiff_t k = 0; k <= n; k++) {
        ptrdiff_t diagonal = s->x.n - s->y.n - n + 2 * k;
        ptrdiff_t i = s->x.n;

        if (!has_lines(s, diagonal)) {
            continue;
        }
        if (n > 0) {
            i = least(i, reached_at(s, n - 1, diagonal + 1) - 1);
            i = least(i, reached_at(s, n - 1, diagonal - 1));
        }
        i = most(i, most(diagonal, 0));
        while (i > 0 && i > diagonal &&
               s->x.numbers[i - 1] == s->y.numbers[i - 1 - diagonal]) {
            i--;
        }
        s->reached[n][k] = (int32_t)i;
    }
}

/* Find how many lines must be removed or inserted. Returns false if there are
 * too many. */
static bool search_all(struct search *s)
{
    for (s->n = 0; s->n <= EDITS_MAX; s->n++) {
        go_back(s, s->n);
        if (reached_at(s, s->n, 0) == 0) {
            return true;
        }
    }
    return false;
}

struct position {
    size_t i; /* next line of the old text */
    size_t j; /* next line of the new text */
};

/* Advance `at` to old line `i` and new line `j`, and record the lines that we
 * pass as removed or added. */
static void add_changed(struct script *s, const struct text *a,
                        const struct text *b, struct position *at, size_t i,
                        size_t j)
{
    ASSERT(i <= a->n && j <= b->n);
    while (at->i < i) {
        add_step(s, LINE_OLD, a->lines[at->i++]);
    }
    while (at->j < j) {
        add_step(s, LINE_NEW, b->lines[at->j++]);
    }
}

/* Add the steps that change `a` to `b`. */
static void compare_middle(struct script *s, const struct text *a,
                           const struct text *b)
{
    size_t *numbers = number_lines(a, b);
    AUTO_FREE struct search *found = xcalloc(1, sizeof(*found));
    struct position at = {0, 0};
    ptrdiff_t i = 0;
    ptrdiff_t j = 0;

    found->x = find_known(numbers, a->n);
    found->y = find_known(numbers + a->n, b->n);
    xfree(numbers);
    if (search_all(found)) {
        while (i < found->x.n && j < found->y.n) {
            if (found->x.numbers[i] == found->y.numbers[j]) {
                add_changed(s, a, b, &at, found->x.at[i++], found->y.at[j++]);
                add_step(s, LINE_SAME, a->lines[at.i++]);
                at.j++;
            } else if (i + 1 >= reached_at(found, --found->n, i + 1 - j)) {
                i++;
            } else {
                j++;
            }
        }
    }
    add_changed(s, a, b, &at, a->n, b->n);
    for (size_t k = 0; k <= EDITS_MAX; k++) {
        xfree(found->reached[k]);
    }
    release_known(&found->x);
    release_known(&found->y);
}

static struct script make_script(const struct text *a, const struct text *b)
{
    struct script s = {xcalloc(a->n + b->n + 1, sizeof(*s.steps)), 0};
    size_t shorter = a->n < b->n ? a->n : b->n;
    struct text middle_a;
    struct text middle_b;
    struct text end;
    size_t first = 0;
    size_t last = 0;

    while (first < shorter && bytes_equal(a->lines[first], b->lines[first])) {
        first++;
    }
    while (last < shorter - first &&
           bytes_equal(a->lines[a->n - 1 - last], b->lines[b->n - 1 - last])) {
        last++;
    }
    middle_a = part(a, first, a->n - first - last);
    middle_b = part(b, first, b->n - first - last);
    end = part(a, a->n - last, last);
    add_steps(&s, LINE_SAME, &(struct text){a->lines, first});
    compare_middle(&s, &middle_a, &middle_b);
    add_steps(&s, LINE_SAME, &end);
    return s;
}

/* --- reporting the changed lines --- */

static void report_changes(const struct script *s, size_t context,
                           line_diff_cb *cb, void *arg)
{
    size_t shown = 0; /* index after the last reported step */

    for (size_t i = 0; i < s->n; i++) {
        size_t from = i > context ? i - context : 0;
        size_t to = i + 1;

        if (s->steps[i].kind == LINE_SAME) {
            continue;
        }
        for (size_t same = 0; to < s->n && same < context; to++, same++) {
            if (s->steps[to].kind != LINE_SAME) {
                break;
            }
        }
        if (from > shown && shown > 0) {
            cb(arg, LINE_GAP, (struct bytes){});
        }
        for (shown = shown > from ? shown : from; shown < to; shown++) {
            cb(arg, s->steps[shown].kind, s->steps[shown].line);
        }
    }
}

void line_diff(struct bytes before, struct bytes after, size_t context,
               line_diff_cb *cb, void *arg)
{
    struct text a = split_lines(before);
    struct text b = split_lines(after);
    struct script s = make_script(&a, &b);

    report_changes(&s, context, cb, arg);
    xfree(s.steps);
    xfree(a.lines);
    xfree(b.lines);
}
