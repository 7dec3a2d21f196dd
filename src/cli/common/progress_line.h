/* Shows the progress of a long command in one line on stderr.
 *
 * The line appears only if stderr is a terminal, and only once the command has
 * worked for half a second. It must be cleared before anything else is printed.
 * Warnings, questions and the command's final error do that by themselves
 * (src/cli/terminal.h), and so does the end of the command.
 *
 * A process has only one such line, and only its main thread may use it. */

#ifndef SRC_CLI_COMMON_PROGRESS_LINE_H
#define SRC_CLI_COMMON_PROGRESS_LINE_H

#include "src/base/progress_meter.h"

/* Draws the line. It is cheap enough to be called for every key. */
extern const struct meter progress_line;

/* Remove the line, so that the command can print something. A later report
 * draws it again. */
void progress_line_clear(void);

/* Call this before a command prints results while it is still working. From
 * then on, the line only appears if stdout is a file. Results that go to a pipe
 * may reach the same terminal at any time. */
void progress_line_yield_to_output(void);

#endif /* SRC_CLI_COMMON_PROGRESS_LINE_H */
