/* Builds undo commands (see undo_advice.h). We quote every word, so that it is
 * safe to paste into a shell. */

#include "src/cli/common/undo_advice.h"

#include "src/base/text.h"
#include "src/cli/command_line.h"
#include "src/cli/common/key_prefix.h"
#include "src/cli/common/key_text.h"

static void put_member(struct buf *b, const char *url)
{
    buf_append(b, url, strlen(url) - strlen(endpoint_path(url)));
}

void undo_advice_begin(struct buf *b, const struct command_line *c)
{
    struct buf urls = {};

    /* An undo is for emergencies, so it must not depend on one member. */
    put_member(&urls, c->to.url);
    for (size_t i = 0; i < c->n_urls; i++) {
        if (strcmp(c->urls[i], c->to.url) != 0) {
            buf_append_byte(&urls, ',');
            put_member(&urls, c->urls[i]);
        }
    }
    text_put_shell_word(b, c->argv[0]);
    text_put_shell_word(b, "undo");
    text_put_shell_word(b, buf_cstr(&urls));
    buf_release(&urls);
    buf_append(b, c->typed_connection.data, c->typed_connection.len);
}

void undo_advice_put_name(struct buf *b, struct bytes name)
{
    AUTO_BUF shown = {};

    key_text_put(&shown, name);
    if (text_starts_with(name, "-")) {
        text_put_shell_word(b, "--");
    }
    if (bytes_equal(name, buf_bytes(&shown))) {
        text_put_shell_word(b, buf_cstr(&shown));
    } else {
        buf_printf(b, " %s", buf_cstr(&shown)); /* already quoted */
    }
}

void undo_advice_put_key(struct buf *b, struct bytes key)
{
    text_put_shell_word(b, "--exact");
    undo_advice_put_name(b, key);
}

void undo_advice_put_prefix(struct buf *b, struct bytes prefix)
{
    if (prefix.len == 0 || text_is(prefix, "/")) {
        text_put_shell_word(b, KEY_PREFIX_ALL);
        return;
    }
    if (prefix.data[prefix.len - 1] != '/') {
        text_put_shell_word(b, "--prefix");
    }
    undo_advice_put_name(b, prefix);
}

struct bytes undo_advice_prefix_for(struct bytes key)
{
    const uint8_t *mark = text_find(key, '?');

    if (mark != nullptr) {
        key.len = (size_t)(mark - key.data) + 1;
    }
    return key;
}
