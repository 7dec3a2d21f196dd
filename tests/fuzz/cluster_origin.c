/* Goal: a command takes a cluster for the heir of its own if the header
 * X-Cluster-Origin lists that one's id, and never if the id is not there.
 * Method: the input is an id and the header. We also write a header from the
 * numbers in the input, as a member does. */

#include <inttypes.h>

#include "src/base/text.h"
#include "src/client/cluster_calls.h"
#include "tests/fuzz/lib/fuzz.h"

/* Return whether a word after the first is `id`, perhaps with leading zeros. */
static bool has_parent(struct bytes field, uint64_t id)
{
    char room[20];
    struct bytes digits = text_digits(id, room);

    (void)text_cut(&field, ' ');
    while (field.len > 0) {
        struct bytes word = text_cut(&field, ' ');

        while (word.len > 1 && word.data[0] == '0') {
            word = (struct bytes){word.data + 1, word.len - 1};
        }
        if (fuzz_equal(word, digits)) {
            return true;
        }
    }
    return false;
}

static void check_any_header(struct bytes field, uint64_t parent)
{
    struct cluster_origin origin = cluster_origin_parse(field, parent);

    ASSERT(origin.name_hash <= UINT32_MAX);
    ASSERT(!origin.is_heir || has_parent(field, parent));
}

static void check_written_header(struct fuzz_input in, uint64_t parent)
{
    uint64_t hash = fuzz_number(&in, 4);
    struct buf field = {};
    bool is_listed = false;

    buf_printf(&field, "%" PRIu64, hash);
    while (in.left > 0) {
        uint64_t id = fuzz_number(&in, 8);

        buf_printf(&field, " %" PRIu64, id);
        is_listed |= id == parent;
    }
    struct cluster_origin origin =
        cluster_origin_parse(buf_bytes(&field), parent);

    ASSERT(origin.name_hash == hash);
    ASSERT(origin.is_heir == is_listed);
    buf_release(&field);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    struct fuzz_input in = {data, len};
    uint64_t parent = fuzz_number(&in, 8);

    check_any_header((struct bytes){in.p, in.left}, parent);
    check_written_header(in, parent);
    return 0;
}
