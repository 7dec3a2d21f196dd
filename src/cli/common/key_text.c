/* Escapes text for a terminal (see key_text.h). We quote a key if it has
 * special characters, or if it could be mistaken for a flag or a URL. */

#include "src/cli/common/key_text.h"

#include <errno.h>

#include "src/base/text.h"
#include "src/cli/positional_args.h"
#include "src/server/options.h"

/* Return whether the argument parser would mistake `word` for something other
 * than a key. */
static bool is_mistaken(const char *word)
{
    return word[0] == '-' || strncmp(word, "$'", 2) == 0 ||
           options_typographic(word) != nullptr || words_may_be_url(word);
}

void key_text_put(struct buf *b, struct bytes key)
{
    size_t from = b->len;

    text_put_shown(b, key);
    if (b->len - from == key.len && !is_mistaken(buf_cstr(b) + from)) {
        return;
    }
    b->len = from;
    buf_append_str(b, "$'");
    for (size_t i = 0; i < key.len; i++) {
        uint8_t c = key.data[i];
        bool is_plain = c >= ' ' && c < 0x7f && strchr("\\':", c) == nullptr;

        buf_printf(b, is_plain ? "%c" : "\\x%02x", c);
    }
    buf_append_byte(b, '\'');
}

void key_text_get(struct buf *b, const char *word)
{
    size_t len = strlen(word);
    bool is_quoted =
        len > 2 && strncmp(word, "$'", 2) == 0 && word[len - 1] == '\'';

    for (size_t i = is_quoted ? 2 : 0; i < len - is_quoted; i++) {
        const uint8_t *at = (const uint8_t *)word + i;
        uint64_t c = *at;

        if (is_quoted && len - i > 4 && memcmp(at, "\\x", 2) == 0 &&
            text_get_hex((struct bytes){at + 2, 2}, &c)) {
            i += 3;
        }
        buf_append_byte(b, (uint8_t)c);
    }
}

void key_text_put_value(struct buf *b, struct bytes value)
{
    size_t from = 0;

    for (size_t i = 0; i < value.len; i++) {
        bool is_kept = value.data[i] == '\n' || value.data[i] == '\t';

        if (is_kept || i + 1 == value.len) {
            text_put_shown(
                b, (struct bytes){value.data + from, i + !is_kept - from});
            buf_append(b, value.data + i, is_kept);
            from = i + 1;
        }
    }
}

void key_text_put_json(struct buf *b, struct bytes json)
{
    size_t done = 0; /* bytes of `json` that we have appended */

    for (size_t i = 0; i < json.len; i++) {
        const uint8_t *at = json.data + i;
        bool is_c1 = at[0] == 0xc2 && i + 1 < json.len && at[1] < 0xa0;

        if (is_c1 || at[0] == 0x7f) {
            buf_append(b, json.data + done, i - done);
            buf_printf(b, "\\u%04x", at[is_c1]);
            i += is_c1;
            done = i + 1;
        }
    }
    if (done < json.len) {
        buf_append(b, json.data + done, json.len - done);
    }
    buf_append_byte(b, '\n');
}

int key_text_print(struct buf *b, struct errmsg *em)
{
    bool ok = b->len == 0 || (fwrite(b->data, 1, b->len, stdout) == b->len &&
                              fflush(stdout) == 0);

    buf_reset(b);
    return ok ? 0 : errmsg_set(em, -errno, "stdout");
}
