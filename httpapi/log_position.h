/* A position in the log, with which a client proves that the cluster still has
 * the history that it has seen (docs/http-api.md).
 *
 * A revision cannot do that. If all machines are rolled back, they use the same
 * revisions again for other writes. But each leader begins an epoch with a
 * random id (proto/lineage.h), and writes each index only once. So two nodes
 * that have the same index in the same epoch have the same history up to it. */

#ifndef HTTPAPI_LOG_POSITION_H
#define HTTPAPI_LOG_POSITION_H

#include "src/base/common.h"

struct lineage;

#define LOG_POSITION_FIELD "X-Position"

/* All histories contain the position that has only zeros. */
struct log_position {
    uint64_t epoch;
    uint64_t index;
};

/* The text is EPOCH-INDEX, with decimal numbers. */
struct log_position_text {
    char text[42];
};

struct log_position_text log_position_print(struct log_position p);

/* Returns false, and leaves *out alone, if `text` is malformed. */
bool log_position_parse(struct bytes text, struct log_position *out);

/* Return whether `p` is in the history of a store that has the lineage `l`, and
 * has applied the log up to `applied`. */
bool log_position_is_in(struct log_position p, const struct lineage *l,
                        uint64_t applied);

#endif /* HTTPAPI_LOG_POSITION_H */
