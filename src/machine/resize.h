/* Changes the memory of a running state machine. */

#ifndef SRC_MACHINE_RESIZE_H
#define SRC_MACHINE_RESIZE_H

#include "src/machine/machine.h"

/* Adopt history_bytes, day_bytes, max_data, store_bytes and room of `cfg`. The
 * other members receive the new limits with the next hello. */
void machine_resize(struct raftnode *rn, const struct machine_config *cfg);

/* Set the memory limit of the store. A store that exceeds it frees what it can,
 * and then refuses writes that add data. */
void machine_limit_store(struct raftnode *rn, uint64_t bytes);

#endif /* SRC_MACHINE_RESIZE_H */
