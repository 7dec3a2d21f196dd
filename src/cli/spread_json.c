/* See spread_json.h. */

#include "src/cli/spread_json.h"

#include "src/base/json.h"
#include "src/base/text.h"

static bool is_json_line(struct bytes text)
{
    struct json_reader r;
    struct errmsg em;
    bool ok;

    if (text.len == 0 || (text.data[0] != '{' && text.data[0] != '[') ||
        text_find(text, '\n') != NULL) {
        return false;
    }
    json_init(&r, text, &em);
    r.is_strict = true;
    ok = json_skip_value(&r, NULL) == 0 && json_take_end(&r) == 0;
    json_release(&r);
    return ok;
}

static bool is_space(uint8_t c)
{
    return c == ' ' || c == '\t' || c == '\r' || c == '\n';
}

static void put_line(struct buf *b, size_t depth)
{
    (void)buf_printf(b, "\n%*s", (int)(2 * depth), "");
}

/* Return the length of the string or of the empty object or array at the
 * beginning of `rest`, or 0 if there is none. */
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

void spread_json(struct buf *b, struct bytes text)
{
    struct bytes line = text;
    size_t depth = 0;

    while (line.len > 0 && is_space(line.data[line.len - 1])) {
        line.len--;
    }
    if (!is_json_line(line)) {
        (void)buf_append(b, text.data, text.len);
        return;
    }
    for (size_t i = 0; i < line.len; i++) {
        uint8_t c = line.data[i];
        size_t len = whole_len((struct bytes){line.data + i, line.len - i});

        if (len > 0) {
            (void)buf_append(b, line.data + i, len);
            i += len - 1;
        } else if (c == '}' || c == ']') {
            put_line(b, --depth);
            (void)buf_append_byte(b, c);
        } else if (!is_space(c)) {
            (void)buf_append_byte(b, c);
            depth += c == '{' || c == '[';
            if (c == '{' || c == '[' || c == ',') {
                put_line(b, depth);
            } else if (c == ':') {
                (void)buf_append_byte(b, ' ');
            }
        }
    }
}
