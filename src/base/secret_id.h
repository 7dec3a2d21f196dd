/* Each secret of a cluster has a CA with a name such as "raftexample 1f0c52ab"
 * (src/modules/tls/secret.h). Hellos and the store refer to a secret by an id
 * that is made from this name. Neither reveals anything about the secret. No
 * secret has the id 0. */

#ifndef SRC_BASE_SECRET_ID_H
#define SRC_BASE_SECRET_ID_H

#include "src/base/common.h"

/* The file of a secret has two lines while the secret is being replaced. */
#define SECRET_LINES_MAX 2

/* The end of the year 9999, which a certificate has if it does not expire
 * [RFC 5280 4.1.2.5]. */
#define SECRET_END_S UINT64_C(253402300799)

#define SECRET_CA_NAME_SIZE sizeof("raftexample 1f0c52ab")

struct secret_name {
    char text[SECRET_CA_NAME_SIZE];
};

/* Return the id of the secret whose public key begins with these bytes. */
uint64_t secret_id_of_key(const uint8_t start[4]);

/* Return the id for the name of a CA, or 0 if no secret has such a name. */
uint64_t secret_id_of_name(struct bytes name);

struct secret_name secret_name_of(uint64_t id);

/* A set of secrets. Initialize it with {}. Its members may be at different
 * steps of a replacement, so a cluster can trust more than one file holds. */
#define SECRET_SET_MAX 4
struct secret_set {
    uint64_t ids[SECRET_SET_MAX];
    size_t n;
};

bool secret_set_has(const struct secret_set *s, uint64_t id);

/* Add `id` unless it is 0 or already there. Returns false if `s` is full. */
bool secret_set_add(struct secret_set *s, uint64_t id);

bool secret_set_equal(const struct secret_set *a, const struct secret_set *b);

#endif /* SRC_BASE_SECRET_ID_H */
