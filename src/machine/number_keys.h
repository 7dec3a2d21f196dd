/* DELETE /3 removes member 3. A program whose keys are numbers would send the
 * same request to delete a key, so we look for such keys first. */

#ifndef SRC_MACHINE_NUMBER_KEYS_H
#define SRC_MACHINE_NUMBER_KEYS_H

#include "src/base/common.h"

struct kvstore;

/* Return whether some key consists of a slash and decimal digits. The search
 * blocks the event loop, so it is limited. If more than about 100,000 keys or
 * folders begin with different numbers, we stop and return true. */
bool number_keys_may_exist(const struct kvstore *store);

#endif /* SRC_MACHINE_NUMBER_KEYS_H */
