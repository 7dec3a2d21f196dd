/* We read only the keys that begin with a slash and a digit, in batches. After
 * each batch, we skip the keys that cannot be numbers for the same reason as
 * the last one. So a folder such as /2027/ costs one batch, whatever its size.
 * See number_keys.h. */

#include "src/machine/number_keys.h"

#include "src/base/buf.h"
#include "src/kv/kvstore.h"

#define BATCH_KEYS  64
#define BATCHES_MAX 2000

/* Return the length of the slash and the digits at the start of `key`. */
static size_t number_len(struct bytes key)
{
    size_t len = 1;

    while (len < key.len && key.data[len] >= '0' && key.data[len] <= '9') {
        len++;
    }
    return len;
}

static bool look_at_key(void *arg, const struct kv_pair *pair)
{
    bool *is_found = arg;

    *is_found = number_len(pair->key) == pair->key.len;
    return !*is_found;
}

/* Return the key after which the search goes on, given that it has reached
 * `last`. For /2027/a, this is the end of the folder /2027/. The result may
 * point into `b`. */
static struct bytes skip_from(struct buf *b, struct bytes last)
{
    size_t len = number_len(last);
    struct buf end = {0};

    if (len >= last.len) {
        return last; /* a number that has been deleted */
    }
    buf_append(&end, last.data, len + 1);
    buf_append_byte(&end, 0xff);
    if (key_compare(buf_bytes(&end), last) <= 0) {
        buf_release(&end);
        return last;
    }
    buf_release(b); /* only now, since `last` may point into it */
    *b = end;
    return buf_bytes(b);
}

bool number_keys_may_exist(const struct kvstore *store)
{
    uint8_t prefix[] = {'/', '0'};
    struct bytes after = {0};
    struct buf skipped = {0};
    bool is_found = false;

    for (size_t i = 0; i < BATCHES_MAX && prefix[1] <= '9' && !is_found; i++) {
        if (kvstore_list(store, (struct bytes){prefix, sizeof(prefix)}, &after,
                         kvstore_revision(store), BATCH_KEYS, look_at_key,
                         &is_found)) {
            after = skip_from(&skipped, after);
        } else {
            prefix[1]++;
            after = (struct bytes){0};
        }
    }
    buf_release(&skipped);
    return is_found || prefix[1] <= '9';
}
