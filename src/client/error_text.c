/* Extracts and quotes the error texts of servers (see error_text.h). */

#include "src/client/error_text.h"

#include <stdio.h>

#include "src/base/alloc.h"
#include "src/base/json_field.h"
#include "src/base/text.h"

/* A waiting node can send a longer explanation than a struct errmsg holds. We
 * must not truncate it, because it may end with a command to run. So if a text
 * exceeds QUOTED_MAX, we save it in the caller's buffer and quote LONG_TEXT
 * instead. error_text_print swaps it back.
 *
 * QUOTED_MAX leaves room in the message for the URL, the advice, and any
 * context that callers add. */
#define QUOTED_MAX 255
#define LONG_TEXT  "(a long message, which is in the log of that node)"

char *error_text_of(struct bytes body)
{
    /* In a streamed response, the message is nested in an "error" object. */
    struct bytes inner = json_field(body, "error");
    char *text =
        json_field_text(text_starts_with(inner, "{") ? inner : body, "message");

    if (*text != '\0') {
        return text;
    }
    struct bytes line = text_cut(&body, '\n');
    AUTO_BUF shown = {};

    /* A proxy may send a whole web page in one line. */
    if (text_starts_with(line, "<")) {
        line.len = min_size(line.len, QUOTED_MAX);
    }
    text_put_shown(&shown, line);
    xfree(text);
    text = xstrdup(buf_cstr(&shown));
    return text;
}

struct errmsg error_text_quote(struct buf *long_text, struct bytes body)
{
    AUTO_FREE char *text = json_field_text(body, "refusal");

    if (*text == '\0') {
        xfree(text);
        text = error_text_of(body);
    }
    bool is_long = strlen(text) > QUOTED_MAX;
    struct errmsg quote;

    if (is_long && long_text != nullptr) {
        buf_reset(long_text);
        buf_append_str(long_text, text);
    }
    (void)errmsg_text(&quote, 0, "%s", is_long ? LONG_TEXT : text);
    return quote;
}

void error_text_print(struct buf *long_text, const char *title,
                      const char *message)
{
    const char *at = strstr(message, LONG_TEXT);

    if (at == nullptr || long_text == nullptr || long_text->len == 0) {
        (void)fprintf(stderr, "%s: %s\n", title, message);
        return;
    }
    (void)fprintf(stderr, "%s: %.*s%s%s\n", title, (int)(at - message), message,
                  buf_cstr(long_text), at + strlen(LONG_TEXT));
}
