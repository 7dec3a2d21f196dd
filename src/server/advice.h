/* When a node reports an error, we tell the operator what to do about it. The
 * advice names flags and commands, so it lives here in the server. Lower layers
 * only report a situation (src/base/advice.h). */

#ifndef SRC_SERVER_ADVICE_H
#define SRC_SERVER_ADVICE_H

#include "src/base/advice.h"

struct options;

/* Return the callback that adds advice to the error messages of a node. `o` is
 * borrowed. */
struct advisor server_advisor(const struct options *o);

#endif /* SRC_SERVER_ADVICE_H */
