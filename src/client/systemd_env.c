/* Parses an EnvironmentFile as systemd does (see systemd_env.h).
 *
 * A value starts with any number of quoted parts, and continues with unquoted
 * text up to the end of the line. Backslashes work differently in single
 * quotes, in double quotes and in unquoted text. */

#include "src/client/systemd_env.h"

#include "src/base/text.h"

/* A carriage return ends a line, too, so CRLF needs no special treatment. */
#define LINE_ENDS     "\r\n"
#define BLANKS        " \t"
#define COMMENT_MARKS "#;"
#define UTF8_BOM      "\xef\xbb\xbf"
#define DIGITS        "0123456789"
#define NAME_CHARACTERS                                                        \
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz_" DIGITS

struct reader {
    const char *path;
    struct bytes rest;
    size_t line; /* the line number that we are at */
    struct systemd_env *out;
    int rc; /* the first error; we keep parsing after it */
    struct errmsg *em;
};

/* --- characters --- */

static bool is_one_of(uint8_t c, const char *set)
{
    return c != '\0' && strchr(set, c) != NULL;
}

static bool is_at(const struct reader *r, const char *set)
{
    return r->rest.len > 0 && is_one_of(r->rest.data[0], set);
}

static bool is_at_line_end(const struct reader *r)
{
    return r->rest.len == 0 || is_at(r, LINE_ENDS);
}

static uint8_t take(struct reader *r)
{
    ASSERT(r->rest.len > 0);
    uint8_t c = r->rest.data[0];

    r->rest.data++;
    r->rest.len--;
    r->line += c == '\n';
    return c;
}

static void skip(struct reader *r, const char *set)
{
    while (is_at(r, set)) {
        (void)take(r);
    }
}

static void refuse(struct reader *r, size_t line, const char *why)
{
    if (r->rc == 0) {
        r->rc = errmsg_text(r->em, ERR_INVALID, "%s: line %zu %s", r->path,
                            line, why);
    }
}

/* --- values --- */

/* Read the text after an opening quote. If the closing quote is missing,
 * systemd takes the rest of the file. */
static void read_quoted(struct reader *r, uint8_t quote, struct buf *value)
{
    while (r->rest.len > 0) {
        uint8_t c = take(r);

        if (c == quote) {
            return;
        }
        if (c != '\\' || quote == '\'') {
            buf_append_byte(value, c);
        } else if (is_at(r, "\"\\`$")) {
            buf_append_byte(value, take(r));
        } else if (is_at(r, "\n")) {
            (void)take(r);
        } else if (r->rest.len > 0) {
            buf_append_byte(value, '\\');
        }
    }
}

/* Read unquoted text up to the end of the line. We drop trailing blanks, unless
 * they are escaped or followed by a backslash. */
static void read_unquoted(struct reader *r, struct buf *value)
{
    size_t kept = value->len;

    while (!is_at_line_end(r)) {
        uint8_t c = take(r);

        if (c != '\\') {
            buf_append_byte(value, c);
        } else if (is_at(r, LINE_ENDS)) {
            (void)take(r);
        } else if (r->rest.len > 0) {
            buf_append_byte(value, take(r));
        }
        if (!is_one_of(c, BLANKS)) {
            kept = value->len;
        }
    }
    value->len = kept;
}

static void read_value(struct reader *r, struct buf *value)
{
    skip(r, BLANKS);
    while (is_at(r, "'\"")) {
        read_quoted(r, take(r), value);
        skip(r, BLANKS);
    }
    read_unquoted(r, value);
}

/* --- lines --- */

/* Peek at the next line, including its continuation lines, and return whether
 * it would set a variable. */
static bool is_before_assignment(struct reader r)
{
    (void)take(&r);
    skip(&r, BLANKS);
    if (is_at(&r, COMMENT_MARKS)) {
        return false;
    }
    while (!is_at_line_end(&r) && !is_at(&r, "=")) {
        if (take(&r) == '\\' && is_at(&r, LINE_ENDS)) {
            (void)take(&r);
        }
    }
    return is_at(&r, "=");
}

/* Skip a comment line. If it ends with a backslash, systemd 253 and earlier
 * treat the next line as a comment, too. We do not know which release runs the
 * service, so we refuse the file if that line would set a variable. */
static void skip_comment(struct reader *r)
{
    bool is_escaped = false;

    while (!is_at_line_end(r)) {
        is_escaped = take(r) == '\\' && !is_escaped;
    }
    if (is_escaped && r->rest.len > 0 && is_before_assignment(*r)) {
        refuse(r, r->line,
               "is a comment that ends with a backslash, so systemd before "
               "release 254 ignores the next line: remove the backslash, or "
               "put a # before the next line");
    }
}

static bool is_name(const char *text)
{
    return text[0] != '\0' && !is_one_of((uint8_t)text[0], DIGITS) &&
           text[strspn(text, NAME_CHARACTERS)] == '\0';
}

/* systemd skips a line that starts with `export` or with a byte order mark. We
 * skip it too, but we warn if it was meant to set one of our variables. */
static void warn_of_bad_name(struct reader *r, size_t line, const char *name)
{
    bool has_mark = text_starts_with(text_bytes(name), UTF8_BOM);

    if (has_mark && is_one_of((uint8_t)name[strlen(UTF8_BOM)], COMMENT_MARKS)) {
        return;
    }
    if (strstr(name, "RAFTEXAMPLE_") != NULL || strstr(name, "AWS_") != NULL) {
        buf_printf(&r->out->warnings,
                   "%s: line %zu is ignored, as it is by systemd: %s\n",
                   r->path, line,
                   has_mark ? "save the file without a byte order mark"
                            : "write NAME=VALUE, without \"export\"");
    }
}

static void add_pair(struct reader *r, size_t line, struct buf *name,
                     struct buf *value)
{
    if (!text_is_utf8(buf_bytes(name)) || !text_is_utf8(buf_bytes(value))) {
        refuse(r, line,
               "is not in UTF-8, so systemd rejects the file: save it in "
               "UTF-8");
    } else if (!is_name(buf_cstr(name))) {
        warn_of_bad_name(r, line, buf_cstr(name));
    } else {
        buf_append(&r->out->pairs, buf_cstr(name), name->len + 1);
        buf_append(&r->out->pairs, buf_cstr(value), value->len + 1);
    }
}

/* Parse a NAME=VALUE line. We ignore a line without an equals sign. */
static void read_assignment(struct reader *r)
{
    size_t line = r->line;
    struct buf name = {0};
    struct buf value = {0};

    do {
        buf_append_byte(&name, take(r));
    } while (!is_at_line_end(r) && !is_at(r, "="));
    if (is_at(r, "=")) {
        (void)take(r);
        while (is_one_of(name.data[name.len - 1], BLANKS)) {
            name.len--;
        }
        read_value(r, &value);
        add_pair(r, line, &name, &value);
    }
    buf_release(&name);
    buf_release(&value);
}

int systemd_env_parse(const char *path, struct bytes text,
                      struct systemd_env *out, struct errmsg *em)
{
    struct reader r = {
        .path = path, .rest = text, .line = 1, .out = out, .em = em};

    *out = (struct systemd_env){0};
    if (text_find(text, '\0') != NULL) {
        return errmsg_text(em, ERR_INVALID,
                           "%s has a byte that is 0, so systemd rejects the "
                           "file: save it in UTF-8",
                           path);
    }
    skip(&r, BLANKS LINE_ENDS);
    while (r.rest.len > 0) {
        if (is_at(&r, COMMENT_MARKS)) {
            skip_comment(&r);
        } else {
            read_assignment(&r);
        }
        skip(&r, BLANKS LINE_ENDS);
    }
    return r.rc;
}

void systemd_env_release(struct systemd_env *e)
{
    buf_release(&e->pairs);
    buf_release(&e->warnings);
}
