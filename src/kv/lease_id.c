/* Prints, recognizes and derives the ids of leases. See lease_id.h. */

#include "src/kv/lease_id.h"

#include <inttypes.h>

#include "src/base/text.h"

static constexpr uint64_t SIGN = UINT64_C(1) << 63;

/* The distance between the private ids of one revision. */
static constexpr uint64_t PRIVATE_STEP = UINT64_C(1) << 40;

struct lease_id_text lease_id_text_of(int64_t id)
{
    uint64_t magnitude = id < 0 ? ~(uint64_t)id + 1 : (uint64_t)id;
    struct lease_id_text out;

    (void)snprintf(out.text, sizeof(out.text), "%s%" PRIx64, id < 0 ? "-" : "",
                   magnitude);
    return out;
}

/* Go prints a negative id with a minus sign, but C, Java and Rust print its 64
 * bits. We accept both, because overlooking a ticket would give the lock to two
 * clients. */
struct bytes lease_id_queue_of(struct bytes key, int64_t id)
{
    size_t len = key.len;
    char bits[sizeof("ffffffffffffffff")];

    while (len > 0 && key.data[len - 1] != '/') {
        len--;
    }
    if (id == 0 || len == 0) {
        return (struct bytes){};
    }
    struct bytes name = {key.data + len, key.len - len};

    (void)snprintf(bits, sizeof(bits), "%" PRIx64, (uint64_t)id);
    return text_is(name, bits) || text_is(name, lease_id_text_of(id).text)
               ? (struct bytes){key.data, len}
               : (struct bytes){};
}

int64_t lease_id_private(uint64_t revision, uint64_t n)
{
    return (int64_t)((revision + n * PRIVATE_STEP) ^ SIGN);
}

bool lease_id_is_private(int64_t id, uint64_t revision)
{
    return id < 0 &&
           ((uint64_t)id ^ SIGN) % PRIVATE_STEP == revision % PRIVATE_STEP;
}
