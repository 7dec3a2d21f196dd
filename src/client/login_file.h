/* A login file has everything that a command needs to reach a cluster as one
 * user. `raftexample user add` writes it:
 *
 *   # a comment
 *   cluster: 2ee3a1b07c4d5f68      its id; files of release 0.9 lack this line
 *   url: https://db1:12380
 *   url: https://db2:12380
 *   -----BEGIN PRIVATE KEY-----    the user's key
 *   -----BEGIN CERTIFICATE-----    its certificate
 *   -----BEGIN CERTIFICATE-----    each CA that may have signed the nodes'
 *
 * Readers of PEM skip the text before the first block. So the same file serves
 * as the certificate and the key for OpenSSL, curl and etcdctl. */

#ifndef SRC_CLIENT_LOGIN_FILE_H
#define SRC_CLIENT_LOGIN_FILE_H

#include "src/base/err.h"
#include "src/modules/tls/pem_text.h"

#define LOGIN_FILE_CLUSTER "cluster:"
#define LOGIN_FILE_URL     "url:"

/* A certificate begins this long before it is issued, as clocks may be behind.
 */
#define LOGIN_FILE_MARGIN_S (UINT64_C(24) * 60 * 60)

struct login_file {
    const char *path;    /* borrowed */
    struct buf urls;     /* a C string, with commas between the URLs */
    uint64_t cluster_id; /* 0 if the file does not say */
    struct pem_summary pem;
};

/* Read the file at `path`. Returns -errno, or ERR_INVALID if it is not a login
 * file. Release *out even after an error. */
MUST_CHECK int login_file_read(const char *path, struct login_file *out,
                               struct errmsg *em);

/* Like login_file_read, for the content of the file. */
MUST_CHECK int login_file_parse(const char *path, struct bytes text,
                                struct login_file *out, struct errmsg *em);

void login_file_release(struct login_file *f);

/* Return the Unix time at which the last third of the login's life begins. */
uint64_t login_file_last_third_s(const struct login_file *f);

/* Append the flag of `user add` for a file with this lifetime, such as
 * " --for 7d". Appends nothing for 0, which means that the file has no end. All
 * advice to replace a file needs this, or a guest would get access for ever. */
void login_file_put_lifetime(struct buf *b, uint64_t lifetime_s);

/* Put into `em` that the login will expire, and what to do. */
void login_file_explain_end(const struct login_file *f, struct errmsg *em);

/* A connection to `url` has failed with `rc`. If the login is to blame, replace
 * the message in `em` with one that says so. */
void login_file_explain_failure(const struct login_file *f, const char *url,
                                int rc, struct errmsg *em);

/* Explain why the member at `url` has answered 401. Returns ERR_AUTH_FAILED. */
int login_file_explain_refusal(const struct login_file *f, const char *url,
                               struct errmsg *em);

#endif /* SRC_CLIENT_LOGIN_FILE_H */
