/* Lists the environment variables that commands read, and parses --env-file,
 * which can supply them from a file. There are two kinds of such files. In
 * both, we expand nothing, and the last line for a variable wins.
 *
 * A client's file is written for our commands:
 *
 *   # comment
 *   RAFTEXAMPLE_USER=root:secret
 *   export RAFTEXAMPLE_CACERT='/etc/my ca.pem'
 *   AWS_REGION="eu-west-1" # comment
 *
 * People also give this file to shells and to Docker, which read some lines in
 * different ways. We refuse such a line if it may affect our commands, and skip
 * it otherwise.
 *
 * A node's settings, such as /etc/default/raftexample, are written for systemd.
 * We must get the same values as the service, so we read every line as systemd
 * does (systemd_env.h). */

#ifndef SRC_CLIENT_ENV_FILE_H
#define SRC_CLIENT_ENV_FILE_H

#include "src/base/buf.h"
#include "src/base/err.h"

enum client_variable {
    CLIENT_URL,
    CLIENT_TOKEN,
    CLIENT_USER,
    CLIENT_PASSWORD,
    CLIENT_LOGIN,
    CLIENT_SECRET,
    CLIENT_CACERT,
    CLIENT_CERT,
    CLIENT_KEY,
    CLIENT_ARCHIVE_KEY,
    CLIENT_N_VARIABLES
};

/* Names of the variables, such as "RAFTEXAMPLE_TOKEN". */
extern const char *const client_variables[CLIENT_N_VARIABLES];

/* Our packaged systemd unit runs the service in this directory. It is also the
 * default data directory there. */
#define ENV_FILE_SERVICE_DIR "/var/lib/raftexample"

#define ENV_FILE_DATA_DIR "RAFTEXAMPLE_DATA_DIR"
#define ENV_FILE_WAL_DIR  "RAFTEXAMPLE_WAL_DIR"

enum env_file_kind {
    /* We treat the file as a client's, unless it says where a node runs, as
     * RAFTEXAMPLE_MEMBERS does. So we refuse a file that has only a mistaken
     * variable of nodes, such as RAFTEXAMPLE_CERT. */
    ENV_FILE_OF_CLIENT,
    ENV_FILE_OF_NODE,
    /* Like ENV_FILE_OF_NODE, but the file may be empty. */
    ENV_FILE_OF_RUNNING_NODE,
    /* Decide by the content. If the file sets a variable that only nodes read,
     * we treat it as a node's settings. */
    ENV_FILE_OF_EITHER,
};

struct env_file {
    bool is_of_node;
    struct buf text;
    /* The variables for env_file_export, as names and values that each end with
     * a 0 byte. For a client's file, this excludes the variables in
     * `values`. */
    struct buf others;
    /* The value of each client variable, or NULL if it is not set. The strings
     * point into `text` or `others`. */
    const char *values[CLIENT_N_VARIABLES];
    struct buf warnings; /* warnings to print, one per line */
};

/* Read the file at `path`, which may be a pipe. Release *out even after an
 * error. We refuse an empty file, and a client's file that has only comments.
 *
 * A client's file can contain a password, so other users must not have access
 * to it. We make an exception for read-only files, such as mounted secrets. A
 * node's settings may have any mode, because our package makes them
 * group-readable. */
MUST_CHECK int env_file_read(const char *path, enum env_file_kind kind,
                             struct env_file *out, struct errmsg *em);

/* Return the value of a variable in f->others, or NULL. */
const char *env_file_get(const struct env_file *f, const char *name);

/* Parse f->text as a client's file. Every line must end with '\n'. `path` is
 * only used in error messages. */
MUST_CHECK int env_file_parse(struct env_file *f, const char *path,
                              struct errmsg *em);

/* Put the variables in f->others, such as TZ and AWS_REGION, into our
 * environment. Call this before starting any threads. Returns 0 or -errno. */
MUST_CHECK int env_file_export(const struct env_file *f, struct errmsg *em);

void env_file_release(struct env_file *f);

#endif /* SRC_CLIENT_ENV_FILE_H */
