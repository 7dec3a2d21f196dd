/* See service_registration.h. Each attempt starts from what the cluster says
 * now: we renew the lease, read the key, and write it only if it is still as we
 * have read it. So a lost response or a deletion needs no code of its own. */

#include "src/client/service_registration.h"

#include "src/client/key_calls.h"
#include "src/client/lease_calls.h"
#include "src/client/txn_call.h"
#include "src/os/platform.h"

/* While our watch is open, we read the key only this often. That is for a watch
 * that has failed without a sign, for example in a proxy that hangs. */
#define LOOK_MS 60000

void registration_release(struct registration *r)
{
    buf_release(&r->stored);
}

static void forget_lease(struct registration *r)
{
    r->lease = 0;
    r->has_used_lease = false;
}

/* A restored cluster may still have our key. We then take it over, as if it
 * were our predecessor's. */
static int repeat(struct registration *r, uint64_t until_ms,
                  retrier_attempt *attempt, struct errmsg *em)
{
    int rc;

    while ((rc = retrier_repeat(r->cluster, until_ms, attempt, r, em)) ==
           ERR_NEW_CLUSTER) {
        retrier_accept_new_cluster(r->cluster);
        forget_lease(r);
        if (r->state == REGISTRATION_OURS) {
            r->loss = "the cluster had been restored or replaced";
        }
        r->state = REGISTRATION_FREE;
    }
    return rc;
}

/* --- reading the key --- */

static bool has_our_value(const struct registration *r,
                          const Etcd__KeyValue *kv)
{
    return bytes_equal(etcd_value(kv), r->value);
}

/* `kv` is NULL if the key does not exist. */
static enum registration_state state_of(const struct registration *r,
                                        const Etcd__KeyValue *kv)
{
    if (kv == nullptr) {
        return REGISTRATION_FREE;
    }
    if (kv->lease == 0) {
        return REGISTRATION_DATA;
    }
    if (kv->lease != r->lease) {
        return REGISTRATION_TAKEN;
    }
    return has_our_value(r, kv) ? REGISTRATION_OURS : REGISTRATION_FREE;
}

static void set_state(struct registration *r, enum registration_state state)
{
    if (r->state == REGISTRATION_OURS && state != REGISTRATION_OURS) {
        r->loss = r->lease == 0 ? "its lease had ended"
                                : "it had been deleted or overwritten";
    }
    r->has_used_lease |= state == REGISTRATION_OURS;
    r->state = state;
}

/* Read the key like key_get, and update r->state. */
static int look(struct registration *r, Etcd__RangeResponse **found,
                struct errmsg *em)
{
    int rc = key_get(&r->cluster->to, r->key, found, em);

    if (rc < 0) {
        return rc;
    }
    const Etcd__KeyValue *kv = *found == nullptr ? nullptr : (*found)->kvs[0];
    struct bytes name = kv == nullptr ? r->key : etcd_key(kv);

    set_state(r, state_of(r, kv));
    r->looked_ms = platform_uptime_ms();
    buf_reset(&r->stored);
    buf_append(&r->stored, name.data, name.len);
    if (kv != nullptr) {
        r->revision = (uint64_t)(*found)->header->revision;
    }
    return 0;
}

static int try_look(void *ctx, struct errmsg *em)
{
    Etcd__RangeResponse *found;
    int rc = look(ctx, &found, em);

    cluster_free(found);
    return rc;
}

int registration_look(struct registration *r, uint64_t until_ms,
                      struct errmsg *em)
{
    return repeat(r, until_ms, try_look, em);
}

/* --- the lease --- */

/* Renew our lease if we have one, and forget it if it has ended. */
static int renew(struct registration *r, struct errmsg *em)
{
    int rc =
        r->lease == 0 ? 0 : lease_call_renew(&r->cluster->to, r->lease, em);

    if (rc == ERR_LEASE_NOT_FOUND) {
        forget_lease(r);
        return 0;
    }
    return rc;
}

static int need_lease(struct registration *r, struct errmsg *em)
{
    struct granted_lease granted = {.id = r->lease};
    int rc = r->lease != 0
                 ? 0
                 : lease_call_grant(&r->cluster->to, r->ttl_s, &granted, em);

    if (rc == 0) {
        r->lease = granted.id;
    }
    return rc;
}

/* --- writing the key --- */

/* Decide whether we may replace a key that has another lease. Returns 1, 0 or
 * an error.
 *
 * A living owner renews its lease long before only a third of it is left. A key
 * with a long TTL may also be data, such as a session, so we wait for the last
 * third of our own TTL as well. */
static int may_take_over(const struct registration *r, const Etcd__KeyValue *kv,
                         struct errmsg *em)
{
    struct lease_times t;

    ASSERT(kv != nullptr);
    if (has_our_value(r, kv) && !r->has_used_lease) {
        return 1;
    }
    int rc = lease_call_times(&r->cluster->to, kv->lease, &t, em);

    /* left_s is rounded down. */
    return rc < 0 ? rc : t.left_s + 1 <= min_u64(t.granted_s, r->ttl_s) / 3;
}

/* Write the key, unless it has changed since we read it as `kv`. */
static int write_key(struct registration *r, const Etcd__KeyValue *kv,
                     struct errmsg *em)
{
    struct key_change change;
    int rc = need_lease(r, em);

    if (rc < 0) {
        return rc;
    }
    if (platform_uptime_ms() > r->checked_ms + r->ttl_s * 1000) {
        return errmsg_text(em, ERR_STOPPED, "the last check is too old");
    }
    const struct key_write w = {
        .key = r->key,
        .value = r->value,
        .lease = r->lease,
        .has_condition = true,
        .if_revision = kv == nullptr ? 0 : (uint64_t)kv->mod_revision};

    r->has_taken_over = r->state == REGISTRATION_TAKEN;
    rc = key_write(&r->cluster->to, &w, &change, em);
    if (rc == 0) {
        set_state(r, REGISTRATION_OURS);
        r->revision = change.revision;
    }
    return rc == ERR_CHANGED ? try_look(r, em) : rc;
}

static int write_if_allowed(struct registration *r, const Etcd__KeyValue *kv,
                            struct errmsg *em)
{
    int is_allowed = r->state == REGISTRATION_TAKEN
                         ? may_take_over(r, kv, em)
                         : r->state == REGISTRATION_FREE;

    return is_allowed > 0 ? write_key(r, kv, em) : is_allowed;
}

/* Return whether the key is ours, and our watch would tell us of a change. A
 * round then costs the cluster only the renewal. */
static bool is_surely_ours(const struct registration *r)
{
    return r->state == REGISTRATION_OURS && r->lease != 0 &&
           r->watch != nullptr && follow_is_open(r->watch) &&
           platform_uptime_ms() < r->looked_ms + LOOK_MS;
}

static int try_keep(void *ctx, struct errmsg *em)
{
    struct registration *r = ctx;
    Etcd__RangeResponse *found = nullptr;
    int rc = renew(r, em);

    if (rc < 0 || is_surely_ours(r)) {
        return rc;
    }
    rc = look(r, &found, em);
    if (rc == 0) {
        rc =
            write_if_allowed(r, found == nullptr ? nullptr : found->kvs[0], em);
    }
    cluster_free(found);
    return rc;
}

int registration_keep(struct registration *r, uint64_t checked_ms,
                      uint64_t until_ms, struct errmsg *em)
{
    r->checked_ms = checked_ms;
    return repeat(r, until_ms, try_keep, em);
}

/* --- removing the key --- */

static int try_revoke(void *ctx, struct errmsg *em)
{
    struct registration *r = ctx;
    int rc =
        r->lease == 0 ? 0 : lease_call_revoke(&r->cluster->to, r->lease, em);

    return rc == ERR_LEASE_NOT_FOUND ? 0 : rc;
}

int registration_withdraw(struct registration *r, uint64_t until_ms,
                          struct errmsg *em)
{
    int rc = r->lease == 0 ? 0 : repeat(r, until_ms, try_revoke, em);

    if (rc == 0) {
        forget_lease(r);
        r->state = REGISTRATION_FREE;
        r->loss = nullptr;
    }
    return rc;
}

/* --- waiting for a change --- */

int registration_follow(struct registration *r, struct follow f,
                        struct errmsg *em)
{
    AUTO_BUF name = {}; /* the appointment may change r->stored */

    ASSERT(r->state != REGISTRATION_FREE);
    buf_append(&name, r->stored.data, r->stored.len);
    const struct bytes key = buf_bytes(&name);

    f.cluster = r->cluster;
    f.source = follow_keys;
    f.keys = &key;
    f.n_keys = 1;
    f.revision = r->revision;
    r->watch = &f;
    int rc = follow_run(&f, em);

    r->watch = nullptr;
    return rc;
}
