/* Lists the environment variables that commands read, and reads --env-file,
 * which can supply them from a file:
 *
 *   # comment
 *   RAFTEXAMPLE_USER=root:secret
 *   export RAFTEXAMPLE_CACERT='/etc/my ca.pem'
 *
 * Every file has the syntax of systemd, and we refuse a line that may have been
 * meant otherwise (systemd_env.h). The last line for a variable wins.
 *
 * The file is either a client's, or it has the settings of a node, as
 * /etc/default/raftexample does. Those also tell a command how to reach that
 * node, and where its directories are. */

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
    /* Like ENV_FILE_OF_NODE, but the file may be empty, and we refuse no line.
     * The service has already taken it as systemd does, and its daily backups
     * must go on. */
    ENV_FILE_OF_RUNNING_NODE,
    /* Decide by the content. If the file sets a variable that only nodes read,
     * we treat it as a node's settings. */
    ENV_FILE_OF_EITHER,
};

struct env_file {
    bool is_of_node;
    /* All variables, as names and values that each end with a 0 byte. */
    struct buf pairs;
    /* The value of each client variable, or NULL if it is not set. The strings
     * point into `pairs`. */
    const char *values[CLIENT_N_VARIABLES];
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

/* Return the value of a variable, or NULL. */
const char *env_file_get(const struct env_file *f, const char *name);

/* Put the variables, such as TZ and AWS_REGION, into our environment. A
 * client's credentials stay out of it. Call this before starting any threads.
 * Returns 0 or -errno. */
MUST_CHECK int env_file_export(const struct env_file *f, struct errmsg *em);

void env_file_release(struct env_file *f);

#endif /* SRC_CLIENT_ENV_FILE_H */
