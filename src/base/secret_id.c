/* See secret_id.h. An id is the number in the name, plus 1. */

#include "src/base/secret_id.h"

#include <inttypes.h>
#include <stdio.h>

#include "src/base/endian.h"
#include "src/base/text.h"

#define PREFIX "raftexample "

uint64_t secret_id_of_key(const uint8_t start[4])
{
    return get_be(start, 4) + 1;
}

uint64_t secret_id_of_name(struct bytes name)
{
    uint64_t number;

    if (name.len != SECRET_CA_NAME_SIZE - 1) {
        return 0;
    }
    struct bytes digits = {name.data + strlen(PREFIX),
                           name.len - strlen(PREFIX)};

    return text_get_hex(digits, &number) &&
                   text_is(name, secret_name_of(number + 1).text)
               ? number + 1
               : 0;
}

struct secret_name secret_name_of(uint64_t id)
{
    struct secret_name name;

    (void)snprintf(name.text, sizeof(name.text), PREFIX "%08" PRIx32,
                   (uint32_t)(id - 1));
    return name;
}

bool secret_set_has(const struct secret_set *s, uint64_t id)
{
    for (size_t i = 0; i < s->n; i++) {
        if (s->ids[i] == id) {
            return true;
        }
    }
    return false;
}

bool secret_set_add(struct secret_set *s, uint64_t id)
{
    if (id == 0 || secret_set_has(s, id)) {
        return true;
    }
    if (s->n == SECRET_SET_MAX) {
        return false;
    }
    s->ids[s->n++] = id;
    return true;
}

bool secret_set_equal(const struct secret_set *a, const struct secret_set *b)
{
    bool is_equal = a->n == b->n;

    for (size_t i = 0; i < a->n; i++) {
        is_equal &= secret_set_has(b, a->ids[i]);
    }
    return is_equal;
}
