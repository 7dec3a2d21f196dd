/* The environment variables that commands read, and the file of --env-file,
 * which can replace them:
 *
 *   # comment
 *   RAFTEXAMPLE_USER=root:secret
 *   export RAFTEXAMPLE_CACERT='/etc/my ca.pem'
 *   AWS_REGION="eu-west-1" # comment
 *
 * Such files are written for shells, systemd and Docker. Nothing in a value is
 * expanded, and the last line for a variable wins. */

#ifndef SRC_CLIENT_ENV_FILE_H
#define SRC_CLIENT_ENV_FILE_H

#include "src/base/buf.h"
#include "src/base/err.h"

enum client_variable {
    CLIENT_URL,
    CLIENT_TOKEN,
    CLIENT_USER,
    CLIENT_PASSWORD,
    CLIENT_CACERT,
    CLIENT_CERT,
    CLIENT_KEY,
    CLIENT_ARCHIVE_KEY,
    CLIENT_N_VARIABLES
};

/* Names of the variables, such as "RAFTEXAMPLE_TOKEN". */
extern const char *const client_variables[CLIENT_N_VARIABLES];

struct env_file {
    struct buf text;
    const char *values[CLIENT_N_VARIABLES]; /* point into `text`, or NULL */
    struct buf others; /* all other names and values, each with a 0 byte */
};

/* Read the file at `path`. Refuses a line whose meaning is not certain. Because
 * of passwords, also refuses a file that other users can open, unless it is
 * read-only like a mounted secret. Release *out even after an error. */
MUST_CHECK int env_file_read(const char *path, struct env_file *out,
                             struct errmsg *em);

/* Parse the lines in f->text, each of which ends with '\n'. `path` is only for
 * error messages. */
MUST_CHECK int env_file_parse(struct env_file *f, const char *path,
                              struct errmsg *em);

/* Copy f->others, such as TZ and AWS_REGION, to the environment of the process,
 * which must not have other threads yet. Returns 0 or -errno. */
MUST_CHECK int env_file_export(const struct env_file *f, struct errmsg *em);

void env_file_release(struct env_file *f);

#endif /* SRC_CLIENT_ENV_FILE_H */
