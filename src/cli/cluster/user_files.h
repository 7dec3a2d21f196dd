/* Writes the files of `raftexample user add`, in the current
 * directory: the login NAME.pem (src/client/login_file.h), ca.pem, and
 * browser-ca.pem.
 *
 * Each file is first written under a temporary name, before the cluster is
 * changed. So we never record a login that we cannot deliver, and nobody ever
 * sees half a file. */

#ifndef SRC_CLI_CLUSTER_USER_FILES_H
#define SRC_CLI_CLUSTER_USER_FILES_H

#include "src/base/buf.h"
#include "src/base/err.h"

struct pem_summary;
struct secret;

#define USER_FILE_CA         "ca.pem"
#define USER_FILE_BROWSER_CA "browser-ca.pem"

/* Initialize this with {0}, and release it with user_file_release. */
struct user_file {
    char *path;      /* owned */
    char *temporary; /* owned; NULL unless the file is ready to be installed */
    bool replaces;   /* an earlier version is at `path` */
    bool is_current; /* `path` is ca.pem, and already has the right CAs */
};

/* Return whether a file has the CA of some line of `s`. */
bool user_file_has_ca(const struct pem_summary *pem, const struct secret *s);

/* Prepare the file `path` with the content `text`. If the file exists, it must
 * be an earlier version: it has a CA of `s`, and the certificate of the same
 * user if any. Otherwise we return -EEXIST. Only we can read a file with a
 * key. */
MUST_CHECK int user_file_prepare(struct user_file *f, const char *path,
                                 struct bytes text, const struct secret *s,
                                 struct errmsg *em);

/* Give a prepared file its name. Does nothing if f->is_current is set. */
MUST_CHECK int user_file_install(struct user_file *f, struct errmsg *em);

/* Delete the file unless it was installed. */
void user_file_release(struct user_file *f);

#endif /* SRC_CLI_CLUSTER_USER_FILES_H */
