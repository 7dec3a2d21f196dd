/* A runner for one kind of script: quorum, confchange or interaction. main.c
 * chooses the runner by the commands in a file, opens one environment per file
 * and passes it the cases in order. */

#ifndef TESTS_UNIT_RAFT_DATADRIVEN_RUNNER_H
#define TESTS_UNIT_RAFT_DATADRIVEN_RUNNER_H

#include "src/base/buf.h"
#include "src/base/log.h"
#include "tests/unit/raft/datadriven/script.h"

struct runner {
    /* Commands that occur only in files for this runner. The last one is
     * NULL. */
    const char *const *commands;

    /* The expected output may contain lines of etcd's logger, which are not
     * compared. */
    bool drops_log_lines;

    void *(*open)(void);
    void (*run)(void *env, const struct script_case *c, struct buf *out);
    void (*close)(void *env);
};

extern const struct runner quorum_runner;
extern const struct runner confchange_runner;
extern const struct runner interaction_runner;

/* Report an invalid script, and stop running it. */
[[noreturn]] void runner_fail(const char *fmt, ...) PRINTF_LIKE(1, 2);

/* The logger for the code under test. A fatal line stops the script; other
 * lines are ignored. */
extern const struct logger runner_logger;

#endif /* TESTS_UNIT_RAFT_DATADRIVEN_RUNNER_H */
