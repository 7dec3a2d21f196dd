/* Knows which rights each method of etcd's API needs. We only return verdicts,
 * and authorize.c acts on them. */

#ifndef SRC_MODULES_ETCDAPI_METHOD_RIGHTS_H
#define SRC_MODULES_ETCDAPI_METHOD_RIGHTS_H

#include "src/modules/etcdapi/internal.h"

/* The first thing that a request asks for in vain. Most requests are allowed,
 * so we only fill this in when we check a refused request once more. */
struct denial {
    struct access_wish wish; /* its `right` is 0 until we have found one */
    struct buf keys;         /* holds wish.key and wish.end */
};

/* Check the client's rights for the request `message`. If etcdapi.denial is
 * set, we also record there what the client may not do. */
enum access_verdict method_rights_check(const struct rpc_call *rpc,
                                        struct bytes message);

/* Check whether the client may watch a range of keys. */
enum access_verdict method_rights_check_watch(const struct rpc_call *rpc,
                                              struct bytes key,
                                              struct bytes end);

#endif /* SRC_MODULES_ETCDAPI_METHOD_RIGHTS_H */
