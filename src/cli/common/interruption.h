/* Lets a command finish a write after SIGINT or SIGTERM, so that it can tell
 * the user what it has written. A second signal ends the process at once. */

#ifndef SRC_CLI_COMMON_INTERRUPTION_H
#define SRC_CLI_COMMON_INTERRUPTION_H

#include "src/base/common.h"

/* From now on, only take note of these signals. */
void interruption_defer(void);

/* Return whether a signal has arrived since interruption_defer. */
bool interruption_is_pending(void);

/* Stop deferring the signals. If one has arrived, we raise it again when the
 * process exits. */
void interruption_allow(void);

#endif /* SRC_CLI_COMMON_INTERRUPTION_H */
