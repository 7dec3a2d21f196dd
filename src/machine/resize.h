/* Changes the memory limits of a state machine while it is running. */

#ifndef SRC_MACHINE_RESIZE_H
#define SRC_MACHINE_RESIZE_H

#include "src/machine/machine.h"

/* Apply the size limits from `cfg`: history_bytes, day_bytes, max_data,
 * store_bytes and room. The other members learn the new limits from our next
 * hello. */
void machine_resize(struct raftnode *rn, const struct machine_config *cfg);

/* Set the memory limit of the store. A store that exceeds it frees what it can,
 * and then refuses writes that add data. */
void machine_limit_store(struct raftnode *rn, uint64_t bytes);

#endif /* SRC_MACHINE_RESIZE_H */
