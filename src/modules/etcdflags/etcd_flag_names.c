/* Rewrites the flags in a message (see etcd_flag_names.h). We scan the text for
 * words that begin with "--", and look up each of them in etcd_table. */

#include "src/modules/etcdflags/etcd_flag_names.h"

#include <ctype.h>

#include "src/base/buf.h"
#include "src/base/text.h"
#include "src/modules/etcdflags/etcd_flag_table.h"
#include "src/server/flag.h"

static size_t flag_len(const char *text)
{
    size_t len = 2;

    while (islower((unsigned char)text[len]) ||
           (text[len] == '-' && islower((unsigned char)text[len + 1]))) {
        len++;
    }
    return len;
}

static bool text_has_flag(const char *text, struct bytes flag)
{
    while (text != nullptr && (text = strstr(text, "--")) != nullptr) {
        size_t len = flag_len(text);

        if (len == flag.len && memcmp(text, flag.data, len) == 0) {
            return true;
        }
        text += len;
    }
    return false;
}

/* Find etcd's name for one of our flags, or return NULL. If etcd has a flag
 * with the same name, we prefer that one. */
static const char *find_translation(struct bytes flag)
{
    const char *found = nullptr;

    /* For these two flags, etcd_table does not show what the operator would
     * type, so we answer directly. */
    if (text_is(flag, "--join")) {
        return "initial-cluster-state=existing";
    }
    if (text_is(flag, "--id")) {
        return "name";
    }

    for (const struct etcd_flag *f = etcd_table; f->name != nullptr; f++) {
        if (text_is((struct bytes){flag.data + 2, flag.len - 2}, f->name)) {
            return f->name;
        }
        if (found == nullptr && f->fate < IDLE &&
            text_has_flag(f->text, flag)) {
            found = f->name;
        }
    }
    return found;
}

/* `text` begins with one of our flags. Append etcd's equivalent to `out`, or a
 * variable such as RAFTEXAMPLE_LEVEL if etcd has none. Returns how many bytes
 * of `text` we consumed. */
static size_t put_flag(const char *text, struct buf *out)
{
    size_t len = flag_len(text);
    struct bytes flag = {(const uint8_t *)text, len};
    struct bytes own = {flag.data + 2, len - 2}; /* without "--" */
    const char *name = find_translation(flag);
    char variable[OPTIONS_VARIABLE_MAX];

    if (name != nullptr) {
        buf_printf(out, "--%s", name);
    } else if (flag_named(own) == nullptr) {
        buf_append(out, text, len);
    } else {
        options_variable(own, variable);
        buf_append_str(out, variable);
        if (text[len] == ' ' && isdigit((unsigned char)text[len + 1])) {
            buf_append_str(out, "=");
            len++;
        }
    }
    return len;
}

/* Return whether a flag begins at text[i]. */
static bool is_flag_at(const char *text, size_t i)
{
    bool is_in_word =
        i > 0 && (isalnum((unsigned char)text[i - 1]) || text[i - 1] == '-');

    return !is_in_word && strncmp(text + i, "--", 2) == 0 &&
           islower((unsigned char)text[i + 2]);
}

char *etcd_words_rename_flags(const char *text)
{
    struct buf out = {};
    size_t i = 0;

    while (text[i] != '\0') {
        if (is_flag_at(text, i)) {
            i += put_flag(text + i, &out);
        } else {
            buf_append_byte(&out, (uint8_t)text[i++]);
        }
    }
    buf_append_byte(&out, '\0');
    return (char *)buf_detach(&out, &(size_t){});
}
