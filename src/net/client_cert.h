/* Describes the certificate that a client has presented in the TLS handshake.
 * The TLS module fills this in after it has verified the certificate, and
 * access control decides from it who the client is. */

#ifndef SRC_NET_CLIENT_CERT_H
#define SRC_NET_CLIENT_CERT_H

#include "src/base/common.h"

/* Who has issued a certificate, and for what. All kinds but the first are
 * signed with the cluster's secret (src/modules/tls/secret.h). */
enum certified_kind {
    CERTIFIED_BY_OWN_CA, /* by a CA that the operator has configured */
    CERTIFIED_NODE,      /* a node has issued it to itself */
    CERTIFIED_USER,      /* `raftexample user add` has issued it */
    CERTIFIED_ROOT,      /* a command with the secret has issued it to itself */
};

#define CERTIFIED_FINGERPRINT 32

struct certified {
    enum certified_kind kind;
    uint64_t secret; /* that has signed it, or 0 (src/base/secret_id.h) */
    /* SHA-256 of the certificate in DER form. */
    uint8_t fingerprint[CERTIFIED_FINGERPRINT];
    char name[]; /* the common name, which is never empty */
};

/* Allocate a description with a zeroed fingerprint. Free it with xfree. */
struct certified *certified_new(enum certified_kind kind, struct bytes name);

/* Return a copy of `c`, or NULL if `c` is NULL. Free it with xfree. */
struct certified *certified_copy(const struct certified *c);

#endif /* SRC_NET_CLIENT_CERT_H */
