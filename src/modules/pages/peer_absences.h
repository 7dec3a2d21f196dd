/* The field `absences` of the brief status page, with which the members tell
 * each other about recent outages (outages.h):
 *
 *    "absences":{"1":{"began":31200,"ended":400},"3":{"began":30100,"ended":0}}
 *
 * For another member's id, it is the last period without a connection to that
 * member. For the node's own id, it is the last period in which the node was
 * not part of a majority. The numbers are ages in milliseconds, because the
 * clocks of members may differ. */

#ifndef SRC_MODULES_PAGES_PEER_ABSENCES_H
#define SRC_MODULES_PAGES_PEER_ABSENCES_H

#include "src/base/buf.h"

/* Both times are on our monotonic clock. They are negative if they are before
 * the machine has started. */
struct period {
    int64_t begin_ms;
    int64_t end_ms; /* the present, while the period lasts */
};

/* Append one member of the object, without a comma. */
void absence_put(struct buf *b, uint64_t id, struct period p, int64_t now_ms);

/* Find the absence of member `id` in the status page `page`, which is from
 * `now_ms`. Returns false if there is none, or if it is malformed. */
bool absence_find(struct bytes page, uint64_t id, int64_t now_ms,
                  struct period *out);

#endif /* SRC_MODULES_PAGES_PEER_ABSENCES_H */
