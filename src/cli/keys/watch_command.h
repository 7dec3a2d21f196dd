/* `raftexample watch PREFIX -- COMMAND` keeps something in step with keys. */

#ifndef SRC_CLI_KEYS_WATCH_COMMAND_H
#define SRC_CLI_KEYS_WATCH_COMMAND_H

#include "src/cli/command_line.h"

/* Run c->program at the start, and again after changes under c->prefix. */
command_run watch_and_run;

#endif /* SRC_CLI_KEYS_WATCH_COMMAND_H */
