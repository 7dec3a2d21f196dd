/* Reads a history of client operations from a file, and feeds it to the
 * linearizability checker (linear.h).
 *
 * We accept three formats, and recognize the format of each line separately.
 * Blank lines and lines that begin with # are ignored.
 *
 * Our own format has one event per line:
 *
 *     PROCESS invoke put KEY VALUE
 *     PROCESS invoke get KEY
 *     PROCESS ok put
 *     PROCESS ok get VALUE            nil: the key was absent
 *     PROCESS info                    unknown: it may happen later, or never
 *     PROCESS fail                    it did not happen and will not, or a read
 *                                     had no response
 *
 * PROCESS is a number that identifies a client. A client has one operation at a
 * time, and may begin its next operation after `info`. VALUE is any word except
 * nil, and equal words stand for equal bytes.
 *
 * We also read Jepsen's logs of a single register, and the key-value histories
 * from porcupine's tests. The latter write an absent key as "". Here is a line
 * of each:
 *
 *     INFO  jepsen.util - 2 :invoke :cas [3 0]
 *     {:process 0, :type :invoke, :f :append, :key "0", :value "x 0 0 y"} */

#ifndef TESTS_LIB_HISTORY_FILE_H
#define TESTS_LIB_HISTORY_FILE_H

#include "src/base/err.h"
#include "tests/lib/linear.h"

/* Numbers of the lines that begin and end an operation, from 1. */
struct history_op {
    size_t call_line;
    size_t return_line; /* 0: no return yet, or the outcome is unknown */
    int call;           /* enum event_call of history_file.c */
};

struct history_file {
    struct linear *linear;  /* owned */
    struct history_op *ops; /* indexed by operation number */
    size_t n_ops;
    size_t ops_cap;
    size_t *open; /* indexed by process: operation number + 1, or 0 if idle */
    size_t n_open;
    size_t line; /* number of the last line */
};

void history_file_init(struct history_file *h);
void history_file_release(struct history_file *h);

/* Read one line, without its newline. Returns ERR_MALFORMED if the line is not
 * an event, or is impossible after the earlier lines. */
MUST_CHECK int history_file_add_line(struct history_file *h, const char *line,
                                     struct errmsg *em);

/* Read a file. Returns -errno if it cannot be read. Other errors are those of
 * history_file_add_line; `em` then has the path and the line. */
MUST_CHECK int history_file_load(struct history_file *h, const char *path,
                                 struct errmsg *em);

#endif /* TESTS_LIB_HISTORY_FILE_H */
