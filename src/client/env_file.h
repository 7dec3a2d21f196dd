/* The environment variables that commands read, and the file of --env-file,
 * which can replace them. There are two kinds of such files. In both, nothing
 * is expanded, and the last line for a variable wins.
 *
 * A client's file is written for commands:
 *
 *   # comment
 *   RAFTEXAMPLE_USER=root:secret
 *   export RAFTEXAMPLE_CACERT='/etc/my ca.pem'
 *   AWS_REGION="eu-west-1" # comment
 *
 * People also give it to shells and to Docker, so we refuse a line that these
 * would read in different ways.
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
    CLIENT_CACERT,
    CLIENT_CERT,
    CLIENT_KEY,
    CLIENT_ARCHIVE_KEY,
    CLIENT_N_VARIABLES
};

/* Names of the variables, such as "RAFTEXAMPLE_TOKEN". */
extern const char *const client_variables[CLIENT_N_VARIABLES];

/* The package's unit makes this the working directory of the service, and also
 * its data directory, unless the settings name another. */
#define ENV_FILE_SERVICE_DIR "/var/lib/raftexample"

#define ENV_FILE_DATA_DIR "RAFTEXAMPLE_DATA_DIR"
#define ENV_FILE_WAL_DIR  "RAFTEXAMPLE_WAL_DIR"

enum env_file_kind {
    ENV_FILE_OF_CLIENT,
    ENV_FILE_OF_NODE,
    /* A node's settings that may be empty, as a running node's can be. */
    ENV_FILE_OF_RUNNING_NODE,
    /* The file is a node's if it has a variable that only nodes read. */
    ENV_FILE_OF_EITHER,
};

struct env_file {
    bool is_of_node;
    struct buf text;
    /* Names and values for the environment, each followed by a 0 byte. Of a
     * client's file, those in `values` are left out. */
    struct buf others;
    /* These point into `text` or `others`, or are NULL. */
    const char *values[CLIENT_N_VARIABLES];
    struct buf warnings; /* lines for the user */
};

/* Read the file at `path`, which may be a pipe. Release *out even after an
 * error. We refuse an empty file, and a client's file that has only comments.
 *
 * A client's file can have a password, so we refuse it if other users can open
 * it, unless it is read-only like a mounted secret. A node's settings may have
 * any mode, because the package lets a group read them. */
MUST_CHECK int env_file_read(const char *path, enum env_file_kind kind,
                             struct env_file *out, struct errmsg *em);

/* Return the value of a variable in f->others, or NULL. */
const char *env_file_get(const struct env_file *f, const char *name);

/* Parse the lines of a client's file in f->text, each of which ends with '\n'.
 * `path` is only for error messages. */
MUST_CHECK int env_file_parse(struct env_file *f, const char *path,
                              struct errmsg *em);

/* Copy f->others, such as TZ and AWS_REGION, to the environment of the process,
 * which must not have other threads yet. Returns 0 or -errno. */
MUST_CHECK int env_file_export(const struct env_file *f, struct errmsg *em);

void env_file_release(struct env_file *f);

#endif /* SRC_CLIENT_ENV_FILE_H */
