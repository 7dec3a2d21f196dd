/* See log_position.h. */

#include "httpapi/log_position.h"

#include <inttypes.h>

#include "proto/lineage.h"
#include "src/base/text.h"

struct log_position_text log_position_print(struct log_position p)
{
    struct log_position_text out;

    (void)snprintf(out.text, sizeof(out.text), "%" PRIu64 "-%" PRIu64, p.epoch,
                   p.index);
    return out;
}

bool log_position_parse(struct bytes text, struct log_position *out)
{
    struct bytes epoch = text_cut(&text, '-');
    struct log_position p;

    if (!text_get_u64(epoch, UINT64_MAX, &p.epoch) ||
        !text_get_u64(text, UINT64_MAX, &p.index)) {
        return false;
    }
    *out = p;
    return true;
}

bool log_position_is_in(struct log_position p, const struct lineage *l,
                        uint64_t applied)
{
    uint64_t end = applied + 1; /* the first index after the epoch `i` */

    for (size_t i = l->n_epochs; i-- > 0;) {
        if (l->epochs[i].id == p.epoch) {
            return p.index < end;
        }
        end = l->epochs[i].first_index;
    }
    return p.epoch == 0;
}
