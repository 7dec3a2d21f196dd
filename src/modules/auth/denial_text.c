/* Puts a refusal into words (see denial_text.h). */

#include "src/modules/auth/denial_text.h"

#include "src/base/text.h"
#include "src/kv/kvstore.h"
#include "src/kv/prefix_rights.h"

#define KEY_SHOWN_MAX 128

/* An escaped byte takes four characters. We show up to two keys, and a name
 * twice. We also need some room for our own words. */
static_assert(4 * 2 * (KEY_SHOWN_MAX + ACCESS_NAME_MAX) + 512 <=
                  ACCESS_REFUSAL_MAX,
              "every refusal fits");

static void put_key(struct buf *b, const char *before, struct bytes key)
{
    buf_append_str(b, before);
    text_put_shown(b,
                   (struct bytes){key.data, min_size(key.len, KEY_SHOWN_MAX)});
    if (key.len > KEY_SHOWN_MAX) {
        buf_append_str(b, "...");
    }
}

static void put_keys(struct buf *b, struct bytes key, struct bytes end)
{
    AUTO_BUF prefix_end = {};

    if (end.len == 0) {
        put_key(b, "", key);
    } else if (key_is_open_end(end) && (key.len == 0 || key_is_open_end(key))) {
        buf_append_str(b, "all keys");
    } else if (bytes_equal(end, key_end_of_prefix(&prefix_end, key))) {
        put_key(b, "all keys that begin with ", key);
    } else if (key_is_open_end(end)) {
        put_key(b, "all keys from ", key);
    } else {
        put_key(b, "all keys from ", key);
        put_key(b, " up to ", end);
    }
}

void denial_put(struct buf *b, struct bytes name,
                const struct access_wish *wish)
{
    if (name.len > 0) {
        text_put_shown(b, name);
    } else {
        buf_append_str(b, "a client without credentials");
    }
    buf_append_str(b, " may not ");
    if (wish->action != nullptr) {
        buf_append_str(b, wish->action);
    } else if (wish->right >= ACCESS_MEMBERS) {
        buf_append_str(b, wish->right == ACCESS_MEMBERS
                              ? "change the members"
                              : "administer the cluster");
    } else {
        buf_append_str(b, wish->right == ACCESS_READ ? "read " : "write ");
        put_keys(b, wish->key, wish->end);
    }
}

/* Append the command that would grant the wish. Returns false if there is none,
 * or if it would be too long to show. */
static bool put_grant(struct buf *b, struct bytes name,
                      const struct access_wish *wish)
{
    const struct permission wanted = {
        wish->key, wish->end,
        wish->right == ACCESS_READ ? PERMISSION_READ : PERMISSION_BOTH};
    AUTO_BUF prefix = {};
    AUTO_BUF user = {};

    buf_append(&user, name.data, name.len);
    bool is_possible =
        wish->action == nullptr && wish->key.len <= KEY_SHOWN_MAX &&
        prefix_rights_can_type(name) && prefix_rights_nearest(&wanted, &prefix);

    if (is_possible) {
        buf_append_str(b, "ask an administrator to run raftexample user grant");
        text_put_shell_word(b, buf_cstr(&user));
        prefix_rights_put_flag(b, wanted.right, buf_cstr(&prefix));
    }
    return is_possible;
}

void denial_put_advice(struct buf *b, struct bytes name,
                       const struct access_wish *wish)
{
    if (wish->right == ACCESS_READ && wish->end.len > 0) {
        buf_append_str(b, "name a folder that you may read, or ");
    }
    if (wish->right >= ACCESS_MEMBERS) {
        buf_append_str(b, "log in as an administrator, who has the role root");
    } else if (!put_grant(b, name, wish)) {
        buf_append_str(b, "ask an administrator to give the user this right");
    }
}
