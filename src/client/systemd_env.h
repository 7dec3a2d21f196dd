/* Reads a file of variables the way systemd reads an EnvironmentFile
 * [systemd.exec(5)]. A command that uses the settings of a service must get
 * the same values as the service, and systemd differs from a shell:
 *
 *   A=one # two    the value is "one # two": only whole lines are comments
 *   A=it's         quotes count only at the beginning of a value
 *   A=$HOME        nothing is expanded
 *   export A=1     the line is ignored, because "export A" is not a name
 *
 * As in a shell, quoted text can span lines, a backslash escapes the next
 * character, and a backslash at the end of a line continues the value.
 *
 * Counterpart: systemd src/basic/env-file.c. */

#ifndef SRC_CLIENT_SYSTEMD_ENV_H
#define SRC_CLIENT_SYSTEMD_ENV_H

#include "src/base/buf.h"
#include "src/base/err.h"

struct systemd_env {
    /* The names and values in the order of the file, each followed by a 0 byte.
     * If a name occurs twice, its last value counts. */
    struct buf pairs;
    /* One warning line for each assignment that systemd ignores, although it
     * was probably meant for us. We omit the values, because they can be
     * secret. */
    struct buf warnings;
};

/* Parse the content of a file. `path` is only used in messages.
 *
 * Returns ERR_INVALID if systemd would reject the file, or if different systemd
 * releases would read it differently. Even then, *out holds the assignments
 * that we found, so always release it. */
MUST_CHECK int systemd_env_parse(const char *path, struct bytes text,
                                 struct systemd_env *out, struct errmsg *em);
void systemd_env_release(struct systemd_env *e);

#endif /* SRC_CLIENT_SYSTEMD_ENV_H */
