/* Goal: any bytes are safe as a key file and as a file of age, and nothing can
 * be inserted into a valid header. */

#include "src/objstore/age_header.h"
#include "tests/fuzz/lib/fuzz.h"
#include "tests/lib/test_keys.h"

static void try_as_stanzas(const struct age_keys *keys, struct bytes text)
{
    const size_t first = strlen(AGE_VERSION_LINE);
    uint8_t file_key[AGE_FILE_KEY_BYTES] = {0};
    struct buf valid = {0};
    struct buf changed = {0};

    age_header_put(&valid, keys, file_key);
    buf_append(&changed, valid.data, first);
    buf_append(&changed, text.data, text.len);
    buf_append(&changed, valid.data + first, valid.len - first);
    struct bytes in = buf_bytes(&changed);
    int rc = age_header_take(&in, keys, file_key);

    ASSERT((rc == 0 && in.len == 0) == (text.len == 0));
    buf_release(&valid);
    buf_release(&changed);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    static struct age_keys *keys;
    static struct rng rng;
    const struct bytes input = {data, len};
    struct age_keys *parsed;
    struct buf content = {0};

    rng_seed(&rng, 1);
    if (keys == NULL) {
        keys = test_keys_new(KEY_A, &rng);
    }
    if (age_keys_parse_for_writing("key", input, &parsed, NULL) == 0) {
        ASSERT(parsed->n > 0);
        age_keys_free(parsed);
    }
    int rc = test_keys_decrypt(keys, input, &content);

    ASSERT(rc == 0 || rc == ERR_DAMAGED || rc == ERR_ARCHIVE_KEY);
    buf_release(&content);
    try_as_stanzas(keys, input);
    return 0;
}
