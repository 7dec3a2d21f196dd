/* Finds the member that runs in the same container as this command, to use its
 * flags and environment variables. */

#ifndef SRC_CLI_MEMBER_PROCESS_H
#define SRC_CLI_MEMBER_PROCESS_H

#include "src/base/common.h"

/* Maximum size of a command line or environment that is read. */
#define MEMBER_PROCESS_TEXT 65536

/* Write the command line of the member to `text`, which has space for
 * MEMBER_PROCESS_TEXT + 1 bytes, and return its length. Each argument ends with
 * a 0 byte. Then set the variables of the member in the environment of this
 * process.
 *
 * The member is process 1, or was started by a shell or an init program that is
 * process 1. If there is no member, the command line is that of process 1. */
size_t member_process_read(char *text);

#endif /* SRC_CLI_MEMBER_PROCESS_H */
