/* How commands react to the signals that end programs.
 *
 * Most commands simply die by them. But the kernel spares process 1 of a
 * container all signals that it does not handle, so there we must exit by
 * ourselves. A command that handles a signal must end with interruption_end_by,
 * and never rely on SIG_DFL.
 *
 * A command can also finish a write after SIGHUP, SIGINT or SIGTERM, so that it
 * can tell the user what it has written. A further SIGINT or SIGTERM then ends
 * it at once. */

#ifndef SRC_CLI_COMMON_SIGNALS_H
#define SRC_CLI_COMMON_SIGNALS_H

#include "src/base/common.h"

/* Make sure that SIGHUP, SIGINT, SIGQUIT and SIGTERM end this process, unless
 * they were ignored at its start. The frame calls this for every command. */
void interruption_init(void);

/* End this process by a signal, so that a shell or a service manager sees why
 * it has ended. Process 1 exits with 128 + `number` instead. A signal handler
 * may call this. */
[[noreturn]] void interruption_end_by(int number);

/* From now on, only take note of SIGHUP, SIGINT and SIGTERM. */
void interruption_defer(void);

/* Return whether a signal has arrived since interruption_defer. */
bool interruption_is_pending(void);

/* Stop deferring the signals. If one has arrived, we end by it when the process
 * exits. */
void interruption_allow(void);

#endif /* SRC_CLI_COMMON_SIGNALS_H */
