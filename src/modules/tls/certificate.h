/* Creates X.509 certificates, both for --auto-tls (auto_tls.h) and for the
 * cluster's secret (secret.h). Private to src/modules/tls.
 *
 * None of these functions can fail, unless OpenSSL runs out of memory or random
 * numbers. We abort in that case. */

#ifndef SRC_MODULES_TLS_CERTIFICATE_H
#define SRC_MODULES_TLS_CERTIFICATE_H

#include "src/base/buf.h"

struct asn1_string_st; /* ASN1_TIME */
struct evp_pkey_st;    /* EVP_PKEY */
struct x509_st;        /* X509 */

/* The longest common name, in bytes [RFC 5280 A.1]. */
#define CERTIFICATE_NAME_MAX 64

enum certificate_use {
    CERTIFICATE_OF_CA,
    CERTIFICATE_OF_NODE, /* for accepting and for making connections */
    CERTIFICATE_OF_CLIENT,
};

struct certificate_spec {
    enum certificate_use use;
    const char *name; /* the common name, in UTF-8 */
    const char *unit; /* the organizational unit, or NULL */
    /* The names and addresses of a node, or the only ones for which a CA may
     * sign. Duplicates are allowed. */
    const char *const *hosts;
    size_t n_hosts;
    /* When the certificate is valid, in seconds since 1970. */
    uint64_t begin_s;
    uint64_t end_s;
};

/* Generate a key. It is on the curve P-256, because browsers do not accept
 * Ed25519. */
struct evp_pkey_st *certificate_new_key(void);

/* Create a certificate for `key`, which `issuer` signs with `issuer_key`. For a
 * self-signed certificate, pass NULL and `key` as these two. */
struct x509_st *certificate_new(const struct certificate_spec *spec,
                                struct evp_pkey_st *key, struct x509_st *issuer,
                                struct evp_pkey_st *issuer_key);

/* Append a certificate or a private key to `out`, in PEM form. */
void certificate_put(struct buf *out, const struct x509_st *cert);
void certificate_put_key(struct buf *out, const struct evp_pkey_st *key);

/* Return a time of a certificate or revocation list in seconds since 1970, or 0
 * if it is earlier. */
uint64_t certificate_time_s(const struct asn1_string_st *time);

#endif /* SRC_MODULES_TLS_CERTIFICATE_H */
