/* Speaks the JSON form of etcd's API, so that leases work on etcd too. */

#include "src/client/lease_calls.h"

#include <inttypes.h>

#include "src/base/json_field.h"
#include "src/client/error_text.h"

int lease_call_grant(const struct endpoint *to, uint64_t ttl_s,
                     struct granted_lease *out, struct errmsg *em)
{
    return lease_call_grant_id(to, 0, ttl_s, out, em);
}

int lease_call_grant_id(const struct endpoint *to, int64_t id, uint64_t ttl_s,
                        struct granted_lease *out, struct errmsg *em)
{
    Etcd__LeaseGrantResponse *r;
    char body[80];

    (void)snprintf(body, sizeof(body),
                   "{\"TTL\":\"%" PRIu64 "\",\"ID\":\"%" PRId64 "\"}", ttl_s,
                   id);
    int rc = cluster_post(to, "/v3/lease/grant", body,
                          &etcd__lease_grant_response__descriptor, &r, em);

    if (rc == ERR_LEASE_EXISTS) {
        *out = (struct granted_lease){.id = id, .ttl_s = ttl_s};
        return 0;
    }
    if (rc < 0) {
        return rc;
    }
    if (r->id == 0 || r->ttl <= 0) {
        rc = errmsg_text(em, ERR_MALFORMED, CLUSTER_NOT_A_MEMBER, to->url);
    } else {
        *out = (struct granted_lease){.id = r->id, .ttl_s = (uint64_t)r->ttl};
    }
    cluster_free(r);
    return rc;
}

static int post_id(const struct endpoint *to, const char *target, int64_t id,
                   struct http_answer *a, struct errmsg *em)
{
    char body[40];
    const struct http_call call = {
        .method = "POST", .target = target, .body = body};

    (void)snprintf(body, sizeof(body), "{\"ID\":\"%" PRId64 "\"}", id);
    return cluster_call(to, &call, a, em);
}

/* A renewal is a stream, so even a failure can come with the status 200. */
static int judge_renewal(const struct endpoint *to, struct bytes response,
                         struct errmsg *em)
{
    struct bytes result = json_field(response, "result");

    if (result.len == 0) {
        return errmsg_text(em, ERR_NO_LEADER, "%s cannot renew the lease: %s",
                           to->url,
                           error_text_quote(to->long_text, response).text);
    }
    if (json_field_u64(result, "TTL") == 0) {
        return errmsg_text(em, ERR_LEASE_NOT_FOUND, "its lease has ended");
    }
    return 0;
}

int lease_call_renew(const struct endpoint *to, int64_t id, struct errmsg *em)
{
    AUTO(http_answer_release) struct http_answer a = {};
    int rc = post_id(to, "/v3/lease/keepalive", id, &a, em);

    if (rc == 0) {
        rc = judge_renewal(to, buf_bytes(&a.body), em);
    }
    return rc;
}

int lease_call_revoke(const struct endpoint *to, int64_t id, struct errmsg *em)
{
    AUTO(http_answer_release) struct http_answer a = {};

    return post_id(to, "/v3/lease/revoke", id, &a, em);
}

int lease_call_times(const struct endpoint *to, int64_t id,
                     struct lease_times *out, struct errmsg *em)
{
    Etcd__LeaseTimeToLiveResponse *r;
    char body[40];

    (void)snprintf(body, sizeof(body), "{\"ID\":\"%" PRId64 "\"}", id);
    int rc =
        cluster_post(to, "/v3/lease/timetolive", body,
                     &etcd__lease_time_to_live_response__descriptor, &r, em);

    *out = (struct lease_times){};
    if (rc == 0 && r->ttl >= 0) {
        out->granted_s = (uint64_t)r->grantedttl;
        out->left_s = (uint64_t)r->ttl;
    }
    cluster_free(r);
    return rc;
}
