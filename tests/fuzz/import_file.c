/* Goal: the input of an import is either refused with the number of a line, or
 * has keys that an export would write in the same way. Method: read the input,
 * print each key as `raftexample export` does, and read that line again. */

#include "src/cli/transfer/import_file.h"

#include "httpapi/pair_json.h"
#include "src/base/text.h"
#include "tests/fuzz/lib/fuzz.h"

static int compare_key(void *pair, struct change_line *l, struct errmsg *em)
{
    struct kv_pair *p = pair;

    (void)em;
    ASSERT(bytes_equal(p->key, buf_bytes(&l->key)));
    ASSERT(bytes_equal(p->value, buf_bytes(&l->value)));
    p->numbers.version++;
    return 0;
}

static int check_key(void *ctx, struct change_line *l, struct errmsg *em)
{
    struct kv_pair p = {.key = buf_bytes(&l->key),
                        .value = buf_bytes(&l->value)};
    struct import_notes notes;
    struct buf b = {0};
    int rc;

    (void)ctx;
    ASSERT(l->key.len > 0 && l->has_value);
    pair_json_put(&b, &p, true);
    rc = import_file_read(buf_bytes(&b), compare_key, &p, &notes, em);
    ASSERT(rc == 0 && p.numbers.version == 1);
    buf_release(&b);
    return 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    struct import_notes notes;
    struct errmsg em = {{0}};
    int rc = import_file_read((struct bytes){data, len}, check_key, NULL,
                              &notes, &em);

    ASSERT(rc == 0 || rc == ERR_MALFORMED);
    ASSERT(rc == 0 || text_starts_with(text_bytes(em.text), "line "));
    for (const char *p = em.text; *p != '\0'; p++) {
        ASSERT((uint8_t)*p >= ' ');
    }
    return 0;
}
