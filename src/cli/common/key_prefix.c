/* Matches key prefixes (see key_prefix.h). We use the server's own
 * httpapi/key_aliases.c, so that commands and members always match the same
 * keys. */

#include "src/cli/common/key_prefix.h"

#include "httpapi/key_aliases.h"
#include "src/base/text.h"
#include "src/kv/kvstore.h"

const char *key_put_path(struct buf *b, struct bytes key)
{
    for (size_t i = 0; i < key.len; i++) {
        uint8_t c = key.data[i];

        buf_printf(b, c <= ' ' || c == 0x7f ? "%%%02X" : "%c", c);
    }
    return buf_cstr(b);
}

void key_prefix_init(struct key_prefix *p, const char *text)
{
    struct buf path = {};

    *p = (struct key_prefix){.text = text_bytes(text)};
    if (text[0] == '/') {
        p->aliases = aliases_new(text_bytes(key_put_path(&path, p->text)));
        buf_release(&path);
    }
}

void key_prefix_release(struct key_prefix *p)
{
    aliases_free(p->aliases);
}

struct bytes key_prefix_of(const struct key_prefix *p, struct bytes key)
{
    return p->aliases != nullptr           ? aliases_prefix_of(p->aliases, key)
           : key_begins_with(key, p->text) ? p->text
                                           : (struct bytes){nullptr, 0};
}

struct bytes key_prefix_common(const struct key_prefix *p)
{
    return p->aliases != nullptr ? aliases_common(p->aliases) : p->text;
}
