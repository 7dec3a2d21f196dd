/* What an operator can do about the errors that a node reports. */

#ifndef SRC_SERVER_ADVICE_H
#define SRC_SERVER_ADVICE_H

#include "src/base/advice.h"

struct options;

/* Return the callback that adds advice to the error messages of a node. `o` is
 * borrowed. */
struct advisor server_advisor(const struct options *o);

/* Return the command with which the operator replaces a member. */
const char *server_replace_command(const struct options *o);

#endif /* SRC_SERVER_ADVICE_H */
