/* Formats changes as text (see change_text.h).
 *
 * put_values chooses how to show a change. For binary values we print only the
 * sizes, and for multi-line values we print a diff. Otherwise we print both
 * values, or just the changed part if they are long. */

#include "src/cli/common/change_text.h"

#include <inttypes.h>
#include <time.h>

#include "src/base/size_text.h"
#include "src/base/text.h"
#include "src/cli/common/change_line.h"
#include "src/cli/common/line_diff.h"

#define SHORT_VALUE 60 /* longest value that is shown in one line */
#define LONG_LINE   200
#define DIFF_LINES  60 /* maximum number of lines per change */
#define CONTEXT     ((size_t)2)

#define RED   "\033[31m"
#define GREEN "\033[32m"
#define PLAIN "\033[m"

/* --- time and author of a change --- */

static void print_local(int64_t second, char out[CHANGE_TIME_SIZE])
{
    time_t t = (time_t)second;
    bool is_repeated = time_text_twin(second) != second;
    struct tm tm;

    if (localtime_r(&t, &tm) == nullptr ||
        strftime(out, CHANGE_TIME_SIZE, is_repeated ? "%F %T%z" : "%F %T",
                 &tm) == 0) {
        out[0] = '\0';
    }
}

void change_text_put_time(struct buf *b, int64_t second)
{
    char text[CHANGE_TIME_SIZE];

    print_local(second, text);
    buf_append_str(b, text);
}

static void put_time(struct buf *b, const struct change_line *l,
                     struct change_time *last)
{
    struct bytes utc = buf_bytes(&l->time);
    int64_t second;

    if (utc.len > 0 && text_is(utc, last->utc)) {
        buf_append_str(b, last->local);
    } else if (time_text_parse(utc, 0, &second)) {
        time_text_print(second, last->utc);
        print_local(second, last->local);
        buf_append_str(b, last->local);
    } else {
        buf_printf(b, "revision %-10" PRIu64, l->revision);
    }
}

static void put_author(struct buf *b, const struct change_line *l)
{
    size_t from = b->len;

    if (l->by.len == 0) {
        buf_append_byte(b, '-');
    }
    text_put_shown(b, buf_bytes(&l->by));
    while (b->len < from + 6) {
        buf_append_byte(b, ' ');
    }
}

void change_text_add_name(char *list, size_t size, struct bytes name)
{
    size_t len = strlen(list);
    AUTO_BUF b = {};

    text_put_quoted(&b, name);
    if (len + 2 + b.len < size && strstr(list, buf_cstr(&b)) == nullptr) {
        (void)snprintf(list + len, size - len, "%s%s", len > 0 ? ", " : "",
                       buf_cstr(&b));
    }
}

/* --- values before and after a change --- */

static bool is_one_line(struct bytes v)
{
    return text_find(v, '\n') == nullptr;
}

static void put_cut(struct buf *b, struct bytes line, bool is_whole)
{
    size_t len = line.len;

    if (len > LONG_LINE && !is_whole) {
        for (len = LONG_LINE; (line.data[len] & 0xc0) == 0x80; len--) {
        }
    }
    text_put_shown(b, (struct bytes){line.data, len});
    if (len < line.len) {
        buf_printf(b, "... (%s)", size_text_of(line.len).text);
    }
}

/* Like put_cut, but if the line ends with a blank, we escape that blank. It
 * could be all that has changed. */
static void put_to_end(struct buf *b, struct bytes line, bool is_whole)
{
    put_cut(b, line, is_whole);
    if (line.len > 0 && b->data[b->len - 1] == ' ') {
        b->len--;
        buf_append_str(b, "\\x20");
    }
}

static bool ends_line(struct bytes v)
{
    return v.len > 0 && v.data[v.len - 1] == '\n';
}

struct diff {
    struct buf *out;
    size_t n;
    bool is_whole;
    bool has_both; /* neither value is empty */
};

static void put_line(void *arg, enum line_diff_kind kind, struct bytes line)
{
    struct diff *d = arg;
    bool has_end = ends_line(line);

    if (!d->is_whole && d->n++ >= DIFF_LINES) {
        return;
    }
    if (kind == LINE_GAP) {
        buf_append_str(d->out, "    ...\n");
        return;
    }
    buf_printf(d->out, "    %c ", (char)kind);
    line.len -= has_end;
    if (kind == LINE_SAME) {
        put_cut(d->out, line, d->is_whole);
    } else {
        put_to_end(d->out, line, d->is_whole);
    }
    buf_append_byte(d->out, '\n');
    if (!has_end && d->has_both) {
        buf_append_str(d->out, "    \\ no line feed at the end\n");
    }
}

static struct bytes with_line_feed(struct buf *b, struct bytes v)
{
    buf_append(b, v.data, v.len);
    buf_append_byte(b, '\n');
    return buf_bytes(b);
}

static void put_diff(struct buf *b, struct bytes before, struct bytes after,
                     bool is_whole)
{
    struct diff d = {.out = b,
                     .is_whole = is_whole,
                     .has_both = before.len > 0 && after.len > 0};
    struct buf copies[2] = {{0}};

    /* A missing last line feed is only worth a remark if it has changed. */
    if (d.has_both && !ends_line(before) && !ends_line(after)) {
        before = with_line_feed(&copies[0], before);
        after = with_line_feed(&copies[1], after);
    }
    line_diff(before, after, CONTEXT, put_line, &d);
    buf_release(&copies[0]);
    buf_release(&copies[1]);
    if (d.n > DIFF_LINES) {
        buf_printf(b, "    ... %zu more lines; --json has all\n",
                   d.n - DIFF_LINES);
    }
}

/* Append the changed part of the long line `v`, with a little context. The
 * first `first` bytes and the last `last` bytes are unchanged. */
static void put_difference(struct buf *b, struct bytes v, size_t first,
                           size_t last, bool is_whole)
{
    size_t from = first > CONTEXT * 10 ? first - CONTEXT * 10 : 0;
    size_t to = v.len - last + CONTEXT * 10;

    to = to > v.len ? v.len : to;
    while (from > 0 && (v.data[from] & 0xc0) == 0x80) {
        from--;
    }
    while (to < v.len && (v.data[to] & 0xc0) == 0x80) {
        to++;
    }
    buf_append_str(b, from > 0 ? "..." : "");
    struct bytes part = {v.data + from, to - from};

    if (to < v.len) {
        put_cut(b, part, is_whole);
        buf_append_str(b, "...");
    } else {
        put_to_end(b, part, is_whole);
    }
}

static void put_long_lines(struct buf *b, struct bytes before,
                           struct bytes after, bool is_whole)
{
    size_t least = before.len < after.len ? before.len : after.len;
    size_t first = 0;
    size_t last = 0;

    while (first < least && before.data[first] == after.data[first]) {
        first++;
    }
    while (last < least - first && before.data[before.len - 1 - last] ==
                                       after.data[after.len - 1 - last]) {
        last++;
    }
    buf_append_str(b, "\n    - ");
    put_difference(b, before, first, last, is_whole);
    buf_append_str(b, "\n    + ");
    put_difference(b, after, first, last, is_whole);
    buf_append_byte(b, '\n');
}

/* Append a value that has no line break. */
static void put_short(struct buf *b, struct bytes v, bool is_whole)
{
    if (v.len == 0) {
        buf_append_str(b, "(empty)");
    }
    put_to_end(b, v, is_whole);
}

static void put_bytes_changed(struct buf *b, const struct change_line *l)
{
    if (!l->has_before) {
        buf_printf(b, "  new: %zu B\n", l->value.len);
    } else if (!l->has_value) {
        buf_printf(b, "  %s: %zu B\n", l->is_expiry ? "expired" : "deleted",
                   l->before.len);
    } else {
        buf_printf(b, "  %zu B -> %zu B\n", l->before.len, l->value.len);
    }
}

static void put_values(struct buf *b, const struct change_line *l,
                       bool is_whole)
{
    struct bytes before =
        l->has_before ? buf_bytes(&l->before) : (struct bytes){};
    struct bytes after = l->has_value ? buf_bytes(&l->value) : (struct bytes){};
    bool is_line = is_one_line(before) && is_one_line(after);
    const char *what = !l->has_before  ? "  new:"
                       : l->is_expiry  ? "  expired:"
                       : !l->has_value ? "  deleted:"
                                       : "";

    if (!l->has_before && !l->has_value) { /* the earlier value is unknown */
        buf_append_str(b, "  deleted\n");
    } else if (*what == '\0' && bytes_equal(before, after)) {
        buf_append_str(b, "  the same value\n");
    } else if (!text_is_utf8(before) || !text_is_utf8(after)) {
        put_bytes_changed(b, l);
    } else if (!is_line) {
        buf_printf(b, "%s\n", what);
        put_diff(b, before, after, is_whole);
    } else if (*what != '\0') {
        buf_append_str(b, what);
        buf_append_byte(b, ' ');
        put_short(b, l->has_value ? after : before, is_whole);
        buf_append_byte(b, '\n');
    } else if (before.len > SHORT_VALUE || after.len > SHORT_VALUE) {
        put_long_lines(b, before, after, is_whole);
    } else {
        buf_append_str(b, "  ");
        put_short(b, before, is_whole);
        buf_append_str(b, " -> ");
        put_short(b, after, is_whole);
        buf_append_byte(b, '\n');
    }
}

void change_text_put_key(struct buf *b, const struct change_line *l)
{
    text_put_shown(b, buf_bytes(&l->key));
    put_values(b, l, false);
}

void change_text_put_whole(struct buf *b, const struct change_line *l)
{
    text_put_shown(b, buf_bytes(&l->key));
    put_values(b, l, true);
}

void change_text_put_kept(struct buf *b, const struct change_line *l)
{
    buf_append_str(b, "kept: ");
    text_put_shown(b, buf_bytes(&l->key));
    if (l->is_leased) {
        buf_append_str(b, l->has_value ? " stays as it is" : " stays deleted");
        buf_append_str(b, ", because it has or had a TTL or a lease\n");
        return;
    }
    buf_append_str(b, l->has_value ? " was written by " : " was deleted by ");
    text_put_shown(b, l->by.len == 0 ? text_bytes("-") : buf_bytes(&l->by));
    buf_append_str(b, " at ");
    if (l->time.len > 0) {
        put_time(b, l, &(struct change_time){});
    } else {
        buf_printf(b, "revision %" PRIu64, l->revision);
    }
    buf_append_byte(b, '\n');
}

static void put_origin(struct buf *b, const struct change_line *l,
                       struct change_time *last)
{
    put_time(b, l, last);
    buf_append_str(b, "  ");
    put_author(b, l);
    buf_append_str(b, "  ");
}

void change_text_put(struct buf *b, const struct change_line *l,
                     struct change_time *last)
{
    put_origin(b, l, last);
    change_text_put_key(b, l);
}

void change_text_put_without_values(struct buf *b, const struct change_line *l,
                                    struct change_time *last)
{
    put_origin(b, l, last);
    text_put_shown(b, buf_bytes(&l->key));
    buf_append_str(b, !l->has_value    ? "  deleted\n"
                      : !l->has_before ? "  new\n"
                                       : "  changed\n");
}

void change_text_put_colored(struct buf *b, const struct change_line *l,
                             struct change_time *last)
{
    const char *color = !l->has_value ? RED : !l->has_before ? GREEN : "";
    AUTO_BUF plain = {};

    change_text_put(&plain, l, last);
    for (struct bytes rest = buf_bytes(&plain); rest.len > 0;) {
        struct bytes line = text_cut(&rest, '\n');

        buf_printf(b, "%s%.*s%s\n", color, (int)line.len,
                   (const char *)line.data, *color == '\0' ? "" : PLAIN);
        color = text_starts_with(rest, "    - ")   ? RED
                : text_starts_with(rest, "    + ") ? GREEN
                                                   : "";
    }
}
