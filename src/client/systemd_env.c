/* Parses an EnvironmentFile as systemd does (see systemd_env.h).
 *
 * A value starts with any number of quoted parts, and continues with unquoted
 * text up to the end of the line. Backslashes work differently in single
 * quotes, in double quotes and in unquoted text. */

#include "src/client/systemd_env.h"

#include "src/base/text.h"

/* A carriage return ends a line, too, so CRLF needs no special treatment. */
#define LINE_ENDS "\r\n"
#define BLANKS    " \t"
#define DIGITS    "0123456789"
#define NAME_CHARACTERS                                                        \
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz_" DIGITS

#define EXPANSION                                                              \
    "has a $, ` or ~ that only a shell would expand: write the value itself, " \
    "in single quotes"
#define COMMENT                                                                \
    "has a comment behind its value, which systemd would take as a part of "   \
    "it: move the comment to a line of its own"
#define QUOTES                                                                 \
    "has quotes that systemd and shells read differently: put the whole "      \
    "value into one pair of quotes"
#define SECOND_VARIABLE                                                        \
    "may go on with another variable: write one on each line, or put the "     \
    "value in single quotes"

/* --- characters --- */

static bool is_one_of(uint8_t c, const char *set)
{
    return c != '\0' && strchr(set, c) != nullptr;
}

static bool is_at(const struct systemd_env *e, const char *set)
{
    return e->rest.len > 0 && is_one_of(e->rest.data[0], set);
}

static bool is_at_line_end(const struct systemd_env *e)
{
    return e->rest.len == 0 || is_at(e, LINE_ENDS);
}

static uint8_t take(struct systemd_env *e)
{
    ASSERT(e->rest.len > 0);
    uint8_t c = e->rest.data[0];

    e->rest.data++;
    e->rest.len--;
    e->n_breaks += c == '\n';
    return c;
}

/* Returns whether there was anything to skip. */
static bool skip(struct systemd_env *e, const char *set)
{
    size_t len = e->rest.len;

    while (is_at(e, set)) {
        (void)take(e);
    }
    return e->rest.len < len;
}

/* We keep only the first doubt, because later ones often follow from it. */
static void doubt_if(struct systemd_env *e, bool condition, const char *why)
{
    if (condition && e->doubt == nullptr) {
        e->doubt = why;
    }
}

/* --- values --- */

/* Read the text after an opening quote. If the closing quote is missing,
 * systemd takes the rest of the file. */
static void read_quoted(struct systemd_env *e, uint8_t quote)
{
    while (e->rest.len > 0) {
        uint8_t c = take(e);

        if (c == quote) {
            return;
        }
        doubt_if(e, quote == '"' && is_one_of(c, "$`"), EXPANSION);
        if (c != '\\' || quote == '\'') {
            buf_append_byte(&e->value, c);
        } else if (is_at(e, "\"\\`$")) {
            buf_append_byte(&e->value, take(e));
        } else if (is_at(e, "\n")) {
            (void)take(e);
        } else if (e->rest.len > 0) {
            buf_append_byte(&e->value, '\\');
        }
    }
    doubt_if(e, true, QUOTES);
}

/* Read unquoted text up to the end of the line. We drop trailing blanks, unless
 * they are escaped or followed by a backslash.
 *
 * A shell would end the value at a blank, and run the rest as a command. Nobody
 * means that, so we only doubt a further word that has an equals sign. Even
 * that is fine after a comma, as in a list of named members. */
static void read_unquoted(struct systemd_env *e)
{
    size_t kept = e->value.len;
    bool is_second_word = false;

    while (!is_at_line_end(e)) {
        uint8_t c = take(e);

        doubt_if(e, is_one_of(c, "$`"), EXPANSION);
        doubt_if(e, is_one_of(c, "'\""), QUOTES);
        doubt_if(e, c == ';' || (c == '=' && is_second_word), SECOND_VARIABLE);
        if (c != '\\') {
            buf_append_byte(&e->value, c);
        } else if (is_at(e, LINE_ENDS)) {
            (void)take(e);
        } else if (e->rest.len > 0) {
            buf_append_byte(&e->value, take(e));
        }
        if (is_one_of(c, BLANKS)) {
            doubt_if(e, is_at(e, "#"), COMMENT);
            is_second_word |= kept > 0 && e->value.data[kept - 1] != ',';
        } else {
            kept = e->value.len;
        }
    }
    e->value.len = kept;
}

static void read_value(struct systemd_env *e)
{
    doubt_if(e, skip(e, BLANKS) && is_at(e, "#"), COMMENT);
    doubt_if(e, is_at(e, "~"), EXPANSION);
    while (is_at(e, "'\"")) {
        read_quoted(e, take(e));
        if (skip(e, BLANKS) && !is_at_line_end(e)) {
            doubt_if(e, true, is_at(e, "#") ? COMMENT : QUOTES);
        }
    }
    read_unquoted(e);
    doubt_if(e, !text_is_utf8(buf_bytes(&e->value)),
             "is not in UTF-8, so systemd rejects the file: save it in UTF-8");
}

/* --- lines --- */

/* Skip empty lines and comments. Returns whether we stop right behind a comment
 * that ends with a backslash. */
static bool skip_comments(struct systemd_env *e)
{
    size_t continued = SIZE_MAX; /* such a comment, in terms of n_breaks */

    (void)skip(e, BLANKS LINE_ENDS);
    while (is_at(e, "#;")) {
        bool is_escaped = false;

        while (!is_at_line_end(e)) {
            is_escaped = take(e) == '\\' && !is_escaped;
        }
        continued = is_escaped ? e->n_breaks + 1 : SIZE_MAX;
        (void)skip(e, BLANKS LINE_ENDS);
    }
    return continued == e->n_breaks;
}

/* Read a name, and the blanks behind it. */
static void read_name(struct systemd_env *e)
{
    buf_reset(&e->name);
    while (is_at(e, NAME_CHARACTERS) &&
           (e->name.len > 0 || !is_at(e, DIGITS))) {
        buf_append_byte(&e->name, take(e));
    }
    (void)skip(e, BLANKS);
}

bool systemd_env_next(struct systemd_env *e)
{
    e->doubt = nullptr;
    doubt_if(e, skip_comments(e),
             "follows a comment that ends with a backslash, so systemd before "
             "release 254 ignores it: remove the backslash, or put a # before "
             "this line");
    if (e->rest.len == 0) {
        return false;
    }
    e->line = e->n_breaks + 1;
    read_name(e);
    e->is_exported = text_is(buf_bytes(&e->name), "export") && !is_at(e, "=");
    if (e->is_exported) {
        read_name(e);
    }
    bool is_assignment = e->name.len > 0 && is_at(e, "=");

    if (!is_assignment) {
        doubt_if(e, true, "is not of the form NAME=VALUE");
        buf_reset(&e->name);
    }
    /* Even after an invalid name, a value can continue on the next line. */
    while (!is_at_line_end(e) && !is_at(e, "=")) {
        (void)take(e);
    }
    buf_reset(&e->value);
    if (is_at(e, "=")) {
        (void)take(e);
        read_value(e);
    }
    return true;
}

void systemd_env_release(struct systemd_env *e)
{
    buf_release(&e->name);
    buf_release(&e->value);
}
