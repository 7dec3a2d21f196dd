/* See prefix_rights.h. */

#include "src/kv/prefix_rights.h"

#include "src/base/text.h"
#include "src/kv/kvstore.h"

/* A permission cannot have an empty key, so that for all keys begins here. */
static const struct bytes LOWEST = {(const uint8_t *)"", 1};

/* --- from prefixes to permissions --- */

static void add_all_below(struct users *u, struct role *role,
                          struct bytes prefix, enum permission_right right)
{
    AUTO_BUF end = {};

    users_widen_role(u, role,
                     &(struct permission){prefix.len == 0 ? LOWEST : prefix,
                                          key_end_of_prefix(&end, prefix),
                                          right});
}

void prefix_rights_add(struct users *u, struct role *role, const char *prefix,
                       enum permission_right right)
{
    struct bytes key = text_bytes(prefix);
    AUTO_BUF folder = {};

    if (text_ends_in(prefix, "*")) {
        add_all_below(u, role, (struct bytes){key.data, key.len - 1}, right);
    } else if (text_ends_in(prefix, "/")) {
        add_all_below(u, role, key, right);
    } else {
        users_widen_role(u, role,
                         &(struct permission){key, text_bytes(""), right});
        buf_printf(&folder, "%s/", prefix);
        add_all_below(u, role, buf_bytes(&folder), right);
    }
}

/* --- from permissions to prefixes --- */

bool prefix_rights_can_type(struct bytes word)
{
    struct buf shown = {};

    text_put_shown(&shown, word);
    bool is_plain = bytes_equal(buf_bytes(&shown), word);

    buf_release(&shown);
    return is_plain && word.len > 0 && word.data[0] != '-' &&
           text_find(word, '*') == nullptr;
}

static bool is_for_all_keys(const struct permission *p)
{
    return key_is_open_end(p->end) && key_compare(p->key, LOWEST) <= 0;
}

static bool is_range_of_prefix(const struct permission *p)
{
    AUTO_BUF end = {};

    return bytes_equal(key_end_of_prefix(&end, p->key), p->end);
}

static bool ends_in_slash(struct bytes key)
{
    return key.len > 0 && key.data[key.len - 1] == '/';
}

bool prefix_rights_nearest(const struct permission *p, struct buf *out)
{
    if (is_for_all_keys(p)) {
        buf_append_byte(out, '*');
        return true;
    }
    /* Commands refuse a slash alone, so we add a star to the folder "/". The
     * key "/" has no prefix that would not open all other keys, too. */
    bool is_slash = text_is(p->key, "/");

    if (!prefix_rights_can_type(p->key) ||
        (p->end.len > 0 ? !is_range_of_prefix(p) : is_slash)) {
        return false;
    }
    buf_append(out, p->key.data, p->key.len);
    if (p->end.len > 0 && (is_slash || !ends_in_slash(p->key))) {
        buf_append_byte(out, '*');
    }
    return true;
}

/* Return the permission of `role` for exactly this range, or NULL. */
static const struct permission *
permission_for(const struct role *role, struct bytes key, struct bytes end)
{
    bool is_there;
    size_t pos = role_find_permission(
        role, &(struct permission){.key = key, .end = end}, &is_there);

    return is_there ? &role->permissions[pos] : nullptr;
}

/* Return whether `p`, which is for one key, is the first half of a prefix such
 * as /web. After --read /web --write /web/, the folder has the wider right. */
static bool is_first_half(const struct role *role, const struct permission *p)
{
    struct buf folder = {};
    struct buf end = {};

    buf_append(&folder, p->key.data, p->key.len);
    buf_append_byte(&folder, '/');
    const struct permission *second = permission_for(
        role, buf_bytes(&folder), key_end_of_prefix(&end, buf_bytes(&folder)));

    buf_release(&folder);
    buf_release(&end);
    return prefix_rights_can_type(p->key) && !ends_in_slash(p->key) &&
           second != nullptr &&
           (second->right == p->right || second->right == PERMISSION_BOTH);
}

const struct permission *prefix_rights_key_of(const struct role *role,
                                              const struct permission *folder)
{
    if (!ends_in_slash(folder->key) || !is_range_of_prefix(folder)) {
        return nullptr;
    }
    struct bytes key = {folder->key.data, folder->key.len - 1};

    return prefix_rights_can_type(key) && !ends_in_slash(key)
               ? permission_for(role, key, text_bytes(""))
               : nullptr;
}

/* Return whether `p` is the half for the folder of a prefix such as /web. */
static bool is_second_half(const struct role *role, const struct permission *p)
{
    const struct permission *first = prefix_rights_key_of(role, p);

    return first != nullptr && first->right == p->right;
}

void prefix_rights_each(const struct role *role, prefix_right_cb *cb, void *arg)
{
    AUTO_BUF prefix = {};

    for (size_t i = 0; i < role->n; i++) {
        const struct permission *p = &role->permissions[i];

        buf_reset(&prefix);
        if (p->right == PERMISSION_WRITE ||
            (p->end.len == 0 && !is_first_half(role, p)) ||
            !prefix_rights_nearest(p, &prefix)) {
            cb(arg, p, nullptr);
        } else if (!is_second_half(role, p)) {
            cb(arg, p, buf_cstr(&prefix));
        }
    }
}

void prefix_rights_put_flag(struct buf *b, uint64_t right, const char *prefix)
{
    text_put_shell_word(b, right == PERMISSION_READ ? "--read" : "--write");
    text_put_shell_word(b, prefix);
}
