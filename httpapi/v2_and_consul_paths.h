/* Recognizes requests that were meant for etcd's v2 API or for Consul, so that
 * we can refuse the dangerous ones.
 *
 * Clients of these products put their options into the URL's query string. To
 * us, the query string is just part of the key. If we accepted such writes,
 * every client would think that it got the lock, and a key with ?ttl=10 would
 * never expire. */

#ifndef HTTPAPI_V2_AND_CONSUL_PATHS_H
#define HTTPAPI_V2_AND_CONSUL_PATHS_H

#include "src/base/common.h"

/* An option of etcd's v2 API or of Consul. */
struct foreign_option {
    const char *name;
    const char *advice; /* what the client should do instead */
};

/* Return the first such option in the query string of `target`, or NULL if it
 * has none. Below /v2/keys, we also look into the form in `body`. */
const struct foreign_option *foreign_api_find_option(struct bytes target,
                                                     struct bytes body);

/* Write an error message for a client that has sent the option `o`. Returns
 * `out`. */
#define FOREIGN_WHY_SIZE 320
const char *foreign_api_explain(const struct foreign_option *o,
                                char out[FOREIGN_WHY_SIZE]);

/* Return whether the path belongs to etcd's v2 API or to Consul. */
bool foreign_api_has_path(struct bytes target);

#endif /* HTTPAPI_V2_AND_CONSUL_PATHS_H */
