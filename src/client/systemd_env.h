/* Reads a file of variables the way systemd reads an EnvironmentFile
 * [systemd.exec(5)], because a command that uses the settings of a service must
 * get the same values as the service. As in a shell, quoted text can span
 * lines, a backslash escapes the next character, and a backslash at the end of
 * a line continues the value.
 *
 * People also give such files to shells, which read some lines in another way:
 *
 *   A=one # two    for systemd, only whole lines are comments
 *   A=it's         its quotes count only at the beginning of a value
 *   A=$HOME        it expands nothing
 *   A=1 B=2        it finds only one variable on each line
 *
 * We cannot know which meaning the author had in mind, so we report a doubt.
 *
 * Counterpart: systemd src/basic/env-file.c.
 * Differs: we accept "export" before a name, where systemd skips the line. */

#ifndef SRC_CLIENT_SYSTEMD_ENV_H
#define SRC_CLIENT_SYSTEMD_ENV_H

#include "src/base/buf.h"

/* Set `rest` to the file's text, which must have no 0 byte, and clear all other
 * fields. */
struct systemd_env {
    struct bytes rest;
    size_t n_breaks; /* line breaks that we have passed */

    /* These describe the assignment that systemd_env_next has found. */
    size_t line;
    struct buf name; /* empty if the line is no assignment */
    struct buf value;
    bool is_exported;
    /* What is wrong or ambiguous, and how to mend it, or nullptr. The text
     * follows the words "line 7", and never has the value, which can be a
     * password. */
    const char *doubt;
};

/* Read the next line that is neither empty nor a comment. Returns false at the
 * end of the text. */
bool systemd_env_next(struct systemd_env *e);

void systemd_env_release(struct systemd_env *e);

#endif /* SRC_CLIENT_SYSTEMD_ENV_H */
