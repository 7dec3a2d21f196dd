/* See etcd_detection.h. Our nodes imitate etcd's /version and its API, so we
 * cannot tell them apart that way. Instead we fetch /debug/vars, where etcd
 * needs no login. Only etcd reports both Go's memory statistics and the raft
 * status there. */

#include "src/client/etcd_detection.h"

#include "src/base/json_field.h"
#include "src/client/cluster_calls.h"

bool real_etcd_is_at(const struct endpoint *to)
{
    const struct http_call c = {.method = "GET", .target = "/debug/vars"};
    struct endpoint anonymous = *to;
    AUTO(http_answer_release) struct http_answer a = {};
    struct errmsg ignored;

    anonymous.login = nullptr;
    return http_call(&anonymous, &c, &a, &ignored) == 0 && a.status == 200 &&
           json_field(buf_bytes(&a.body), "memstats").len > 0 &&
           json_field(buf_bytes(&a.body), "raft.status").len > 0;
}

bool real_etcd_has_refused(const struct endpoint *to, int rc)
{
    return rc < 0 && !cluster_may_answer_later(rc) &&
           !cluster_was_interrupted(rc) && real_etcd_is_at(to);
}
