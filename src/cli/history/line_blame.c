/* We follow each line back through the diffs until we reach the version that
 * added it. See line_blame.h. */

#include "src/cli/history/line_blame.h"

#include "src/base/alloc.h"
#include "src/base/json.h"
#include "src/base/text.h"
#include "src/cli/common/line_diff.h"

/* Copy a text, adding a final newline if it has none, so that a missing newline
 * does not count as a change. */
static void copy_text(struct buf *b, struct bytes text)
{
    *b = (struct buf){};
    buf_append(b, text.data, text.len);
    if (text.len > 0 && text.data[text.len - 1] != '\n') {
        buf_append_byte(b, '\n');
    }
}

static size_t count_lines(struct bytes text)
{
    size_t n = 0;

    for (size_t i = 0; i < text.len; i++) {
        n += text.data[i] == '\n';
    }
    return n;
}

void line_blame_init(struct line_blame *b, struct bytes text)
{
    copy_text(&b->version, text);
    b->n = b->n_open = count_lines(buf_bytes(&b->version));
    b->writers = xcalloc(b->n + 1, sizeof(*b->writers));
    b->places = xcalloc(b->n + 1, sizeof(*b->places));
    for (size_t i = 0; i < b->n; i++) {
        b->places[i] = i;
    }
}

void line_blame_release(struct line_blame *b)
{
    buf_release(&b->version);
    xfree(b->writers);
    xfree(b->places);
}

struct comparison {
    struct line_blame *b;
    size_t writer;
    size_t *places; /* the new b->places */
    size_t i;       /* next line of the earlier version */
    size_t j;       /* next line of the later version */
};

static void take_line(void *arg, enum line_diff_kind kind, struct bytes line)
{
    struct comparison *c = arg;

    (void)line;
    ASSERT(kind != LINE_GAP);
    if (kind == LINE_OLD) {
        c->places[c->i++] = SIZE_MAX;
        return;
    }
    size_t place = c->b->places[c->j++];
    if (kind == LINE_SAME) {
        c->places[c->i++] = place;
    } else if (place != SIZE_MAX) {
        c->b->writers[place] = c->writer;
        c->b->n_open--;
    }
}

void line_blame_compare(struct line_blame *b, struct bytes before,
                        size_t writer)
{
    struct comparison c = {.b = b, .writer = writer};
    struct buf version;

    copy_text(&version, before);
    if (version.len == b->version.len &&
        (version.len == 0 ||
         memcmp(version.data, b->version.data, version.len) == 0)) {
        buf_release(&version);
        return;
    }
    c.places = xcalloc(count_lines(buf_bytes(&version)) + 1, sizeof(*c.places));
    line_diff(buf_bytes(&version), buf_bytes(&b->version), SIZE_MAX, take_line,
              &c);
    buf_release(&b->version);
    xfree(b->places);
    b->version = version;
    b->places = c.places;
}

/* --- spreading JSON over several lines --- */

static bool is_json_line(struct bytes text)
{
    struct json_reader r;
    struct errmsg em;
    bool ok;

    if (text.len == 0 || (text.data[0] != '{' && text.data[0] != '[') ||
        text_find(text, '\n') != nullptr) {
        return false;
    }
    json_init(&r, text, &em);
    r.is_strict = true;
    ok = json_skip_value(&r, nullptr) == 0 && json_take_end(&r) == 0;
    json_release(&r);
    return ok;
}

static bool is_space(uint8_t c)
{
    return c == ' ' || c == '\t' || c == '\r' || c == '\n';
}

static void put_line(struct buf *b, size_t depth)
{
    buf_printf(b, "\n%*s", (int)(2 * depth), "");
}

/* If `rest` starts with a string or with an empty object or array, return the
 * length of that token. Otherwise return 0. */
static size_t whole_len(struct bytes rest)
{
    size_t i = 1;

    if (rest.data[0] == '"') {
        while (rest.data[i] != '"') {
            i += rest.data[i] == '\\' ? 2 : 1;
        }
        return i + 1;
    }
    if (rest.data[0] != '{' && rest.data[0] != '[') {
        return 0;
    }
    while (is_space(rest.data[i])) {
        i++;
    }
    return rest.data[i] == '}' || rest.data[i] == ']' ? i + 1 : 0;
}

void line_blame_spread_json(struct buf *b, struct bytes text)
{
    struct bytes line = text;
    size_t depth = 0;

    while (line.len > 0 && is_space(line.data[line.len - 1])) {
        line.len--;
    }
    if (!is_json_line(line)) {
        buf_append(b, text.data, text.len);
        return;
    }
    for (size_t i = 0; i < line.len; i++) {
        uint8_t c = line.data[i];
        size_t len = whole_len((struct bytes){line.data + i, line.len - i});

        if (len > 0) {
            buf_append(b, line.data + i, len);
            i += len - 1;
        } else if (c == '}' || c == ']') {
            put_line(b, --depth);
            buf_append_byte(b, c);
        } else if (!is_space(c)) {
            buf_append_byte(b, c);
            depth += c == '{' || c == '[';
            if (c == '{' || c == '[' || c == ',') {
                put_line(b, depth);
            } else if (c == ':') {
                buf_append_byte(b, ' ');
            }
        }
    }
}
