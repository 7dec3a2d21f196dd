/* The cluster's secret (--secret), from which all certificates are derived.
 *
 * A secret is a line of random hex digits. Its HMAC is the private key of a CA,
 * so every process that has the secret can build that CA in memory. The copies
 * have the same name and key, which is all that a verifier compares. A node
 * issues its own certificate with it, and so does a command. There is no
 * enrolment and nothing on disk, so a node with an empty disk can still join.
 *
 * While the secret is being replaced, its file has two lines. The first one
 * signs, and both are trusted.
 *
 * A certificate says in its organizational unit whether it is a node's, a
 * user's or root's (src/net/client_cert.h). Its name never decides that,
 * because people choose names. */

#ifndef SRC_MODULES_TLS_SECRET_H
#define SRC_MODULES_TLS_SECRET_H

#include "src/base/buf.h"
#include "src/base/err.h"
#include "src/base/secret_id.h"
#include "src/net/client_cert.h"

struct secret;     /* opaque */
struct ssl_ctx_st; /* SSL_CTX */
struct x509_st;    /* X509 */

/* A secret has this many random bytes. Anybody who sees a certificate can test
 * guesses against it, so we refuse shorter ones. We also refuse longer ones,
 * which are probably two secrets that have lost their line break. */
#define SECRET_BYTES 32

/* Ends the error of a client whose certificate is from another secret than the
 * node's. If it has a login file, the client appends the command's arguments.
 */
#define SECRET_NEW_LOGIN_ADVICE "get a new one from raftexample user add"

/* Append a new random secret to `out`, as one line. */
void secret_generate(struct buf *out);

/* Read the file at `path`, which may be a pipe. Free *out with secret_free.
 * Returns -errno, or ERR_INVALID if the file does not hold a secret or is open
 * to all users. The message never quotes the file's content. */
MUST_CHECK int secret_load(const char *path, struct secret **out,
                           struct errmsg *em);

/* Like secret_load. But for each line that `known` has, too, we share its CA
 * instead of deriving it again. `known` may be NULL, and may be freed first. */
MUST_CHECK int secret_load_sharing(const char *path, const struct secret *known,
                                   struct secret **out, struct errmsg *em);

/* Like secret_load_sharing, for the lines that text_file_read has returned.
 * `path` is only used in error messages. */
MUST_CHECK int secret_parse(const char *path, struct bytes text,
                            const struct secret *known, struct secret **out,
                            struct errmsg *em);

void secret_free(struct secret *s); /* does nothing if `s` is NULL */

/* Return the name of the CA of a line, such as "raftexample 1f0c52ab", or NULL
 * if there is no such line. Line 0 signs. A name reveals nothing about the
 * secret, and every certificate has it as its issuer. */
const char *secret_ca_name(const struct secret *s, size_t line);

/* Like secret_ca_name, but return the id, or 0. `s` may be NULL. */
uint64_t secret_line_id(const struct secret *s, size_t line);

/* Return the id that the 64 hex `digits` would have as a secret. */
uint64_t secret_id_of(struct bytes digits);

/* Append the CA certificate of each line to `out`, in PEM form. */
void secret_put_cas(const struct secret *s, struct buf *out);

/* Like secret_put_cas, for a file in which the CAs follow a certificate. Java
 * refuses such a file unless each certificate is the issuer of the one before
 * it. So if there is a second line, it signs the CA of the first. That gives
 * the first line no power, because no CA may have another below it. */
void secret_put_chain(const struct secret *s, struct buf *out);

/* Like secret_put_cas, but these copies are valid only for servers at `hosts`,
 * which may consist of letters, digits and ".-_:". A verifier refuses a node
 * whose certificate has any other host. It puts no limit on names or on
 * addresses unless `hosts` has at least one of that kind. */
void secret_put_limited_cas(const struct secret *s, const char *const *hosts,
                            size_t n_hosts, struct buf *out);

/* What a new certificate is for. */
struct secret_holder {
    enum certified_kind kind; /* any but CERTIFIED_BY_OWN_CA */
    const char *name;         /* UTF-8, of 1 to SECRET_NAME_MAX bytes */
    const char *const *hosts; /* names and addresses of a node */
    size_t n_hosts;
    /* When the certificate is valid, in seconds since 1970. */
    uint64_t begin_s;
    uint64_t end_s;
};

#define SECRET_NAME_MAX 64

/* Generate a key, and a certificate for it that the first line signs. Append
 * both to `out` in PEM form, and set `fingerprint` as in struct certified. */
void secret_issue(const struct secret *s, const struct secret_holder *h,
                  struct buf *out, uint8_t fingerprint[CERTIFIED_FINGERPRINT]);

/* --- functions for the other files of src/modules/tls --- */

/* Like secret_issue, but make the result the certificate of `n` contexts. */
void secret_issue_to(const struct secret *s, const struct secret_holder *h,
                     struct ssl_ctx_st *const *contexts, size_t n);

/* Make `ctx` trust the CA of each line. */
void secret_trust(const struct secret *s, struct ssl_ctx_st *ctx);

/* Make the server context `ctx` name these CAs when it asks for a certificate.
 * A browser would otherwise offer its user all certificates that it has. */
void secret_request(const struct secret *s, struct ssl_ctx_st *ctx);

/* Return the id of the secret that `cert` names as its issuer, or 0. We do not
 * check the signature. */
uint64_t secret_issuer_of(const struct x509_st *cert);

/* Return whether a node or a command has issued `cert` to itself. The caller
 * must verify the chain of `cert`. */
bool secret_is_self_issued(const struct x509_st *cert);

/* Return what `cert` was issued for. Returns CERTIFIED_BY_OWN_CA if it does not
 * come from a secret, or if `s` is NULL.
 *
 * If the caller has just verified that `signer` has signed `cert`, we need not
 * check that signature again. Otherwise it must pass NULL. */
enum certified_kind secret_kind_of(const struct secret *s, struct x509_st *cert,
                                   const struct x509_st *signer);

#endif /* SRC_MODULES_TLS_SECRET_H */
