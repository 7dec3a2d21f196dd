/* The gate is the interface for access control on HTTP requests. All ports of
 * the server share one gate.
 *
 * Two modules fill in its callbacks. `browser` decides which web sites may send
 * requests from their pages, and `auth` decides what a client may do with keys
 * and members. If a module is not in use, its checks are skipped. */

#ifndef SRC_NET_ACCESS_GATE_H
#define SRC_NET_ACCESS_GATE_H

#include "src/base/common.h"
#include "src/net/client_cert.h"

struct access; /* opaque; defined by the module `auth` */
struct buf;
struct sites;
struct http_exchange;
struct http_head;

enum access_right {
    ACCESS_READ = 1,
    ACCESS_WRITE = 2,
    ACCESS_MEMBERS = 4, /* change members, transfer leadership */
    ACCESS_ROOT = 8,    /* change users and roles */
    ACCESS_BACKUP = 16, /* take a backup, which includes password hashes */
};

/* The client that sent a request. */
struct access_client {
    bool has_token; /* the request has the header Authorization */
    /* The request has arrived at an address that only this machine can reach.
     * `identify` leaves this false, so its caller has to set it. */
    bool is_at_loopback;
    /* True if the client's login is its certificate, which the cluster's secret
     * has signed for root or for a user. */
    bool is_of_secret;
    bool is_viewer; /* it has sent the token of `raftexample view` */
    uint64_t user;  /* user id; 0 if not logged in as a user */
    /* The user whose pass it has sent (src/modules/auth/logins.h), or 0. A pass
     * is no login, so `user` is 0, and the checks of the gate refuse it. */
    uint64_t user_of_pass;
    /* The time in the user's token, or 0 if its login is not a simple token
     * (src/modules/auth/logins.h). */
    uint64_t token_s;
    /* secret_record.dropped_at when we checked its password or token. */
    uint64_t secret_dropped_at;
    /* `peer` is the client's address, such as "127.0.0.1:4711". `certified`
     * describes its TLS certificate, or is NULL. Both are borrowed from the
     * connection. */
    const char *peer;
    const struct certified *certified;
};

/* Return whether the client has logged in with the cluster's secret itself. It
 * then has all rights, and `user` is 0. */
static inline bool access_client_has_secret(const struct access_client *c)
{
    return c->is_of_secret && c->certified->kind == CERTIFIED_ROOT;
}

enum access_verdict {
    ACCESS_GRANTED,
    ACCESS_NO_VIEWER, /* the token of `raftexample view` is missing or wrong */
    ACCESS_DENIED,
    ACCESS_SUSPENDED, /* we lack rules that we need, so we refuse everybody */
    ACCESS_NO_LOGINS, /* a login is required, but the cluster has no users */
    ACCESS_STRANGER,  /* the node has a secret, and the client has no login */
    ACCESS_ENDED,     /* the cluster has no record of the user's certificate */
    /* The remaining results only occur if clients must log in as users. */
    ACCESS_NO_USER,      /* a token or a password is required */
    ACCESS_WRONG_USER,   /* the token or the password is not valid */
    ACCESS_NO_SUCH_USER, /* the name in the certificate is not a user */
    ACCESS_OUTDATED,     /* users have changed since the token was issued */
    ACCESS_PENDING,      /* `login` must check the password first */
    ACCESS_NOT_YET,      /* we have not loaded the users yet */
};

/* Both APIs explain these two verdicts in the same words. */
#define ACCESS_STRANGER_TEXT                                                   \
    "a login is needed: use your login file as the client certificate, or "    \
    "send a user and a password"
#define ACCESS_ENDED_TEXT                                                      \
    "this login has been removed or has expired: ask an administrator for a "  \
    "new one"

/* What a client was refused. */
struct access_wish {
    enum access_right right;
    struct bytes key; /* `key` and `end` are as in http_gate.check */
    struct bytes end;
    /* Words to use in place of the right and the keys, such as "use this
     * lease", or NULL. */
    const char *action;
};

/* The explanation of a refusal is shorter than this many bytes. */
#define ACCESS_REFUSAL_MAX 2048

/* A stamp lets a caller cache the results of access checks. Two checks with the
 * same stamp give the same result for the same keys, as long as users and roles
 * stay the same.
 *
 * The struct has no padding, so it can be compared with memcmp. */
struct access_stamp {
    uint64_t right;
    uint64_t user;
};

/* Return the client's stamp for ACCESS_READ or ACCESS_WRITE. Holders of the
 * secret have no id, so they get a number that no other client has. */
static inline struct access_stamp access_stamp_of(const struct access_client *c,
                                                  enum access_right right)
{
    return (struct access_stamp){
        right, access_client_has_secret(c) ? UINT64_MAX / 2 : c->user};
}

/* A password check in progress. The caller embeds this in its own struct. */
struct access_login {
    void (*cb)(struct access_login *l); /* may be called inside `login` */
    int rc;                             /* 0 or ERR_OVERLOADED */
    uint64_t user;    /* user id, or 0 if the password is wrong */
    const char *peer; /* address of the client, for the log; borrowed */
    void *job;        /* private data of the password check */
};

/* Media types of the listing that shows who has which rights (see
 * src/modules/auth/rights_list.h). */
#define ACCESS_LIST_TYPE      "application/vnd.raftexample.rights"
#define ACCESS_LIST_JSON_TYPE ACCESS_LIST_TYPE "+json"

/* Callback that receives a key range [from, end). If `end` is a single 0 byte,
 * the range has no upper limit. */
typedef void access_range_cb(void *arg, struct bytes from, struct bytes end);

struct http_gate {
    /* Rules about which websites may send requests
     * (src/modules/browser/cors_sites.h). */
    struct sites *sites;
    /* Return whether the request is admitted. If not, `admit` has already sent
     * a response. */
    bool (*admit)(struct sites *s, struct http_exchange *x,
                  const struct http_head *h);
    /* Header lines to add to every response, or NULL. `admit` may override them
     * for a single response. */
    const char *fields;

    /* State of the `auth` module (src/modules/auth/access.c). If `is_open`
     * returns true, we call none of the callbacks after it, except `name`. */
    struct access *access;
    bool (*is_open)(const struct access *a);
    /* Identify the client that sent a request. `authorization` is the value of
     * the Authorization header, or {NULL, 0}. `peer` is the client's address,
     * such as "127.0.0.1:4711". `certified` describes the client's
     * certificate, or is NULL. */
    struct access_client (*identify)(const struct access *a,
                                     struct bytes authorization,
                                     const char *peer,
                                     const struct certified *certified);
    /* Check whether the client has `right` for the keys in [key, end). An empty
     * `end` means just `key`, and a single 0 byte means all keys from `key` on.
     * The keys only matter for ACCESS_READ and ACCESS_WRITE. */
    enum access_verdict (*check)(const struct access *a,
                                 const struct access_client *c,
                                 enum access_right right, struct bytes key,
                                 struct bytes end);
    /* Check only that the client has a login, if it needs one at the address
     * that it has called. This is for requests that need no particular
     * right. */
    enum access_verdict (*check_login)(const struct access *a,
                                       const struct access_client *c);
    /* If `check` has returned ACCESS_PENDING, call `login` to verify the
     * password. It reports the result through l->cb. `forget` cancels the
     * check. */
    void (*login)(const struct access *a, struct access_login *l,
                  struct bytes authorization);
    void (*forget)(const struct access *a, struct access_login *l);
    /* Call `cb` for each key range that the client may read. Do not use this
     * for a client that may read all keys. The callback's `from` stays valid
     * until the next turn, but `end` is only valid during the call. */
    void (*each_range)(const struct access *a, const struct access_client *c,
                       access_range_cb *cb, void *arg);
    /* Call `cb` for each permission that grants `right` to the
     * client. Unlike each_range, this does not merge ranges, and `end` is empty
     * for a single key. */
    void (*each_grant)(const struct access *a, const struct access_client *c,
                       enum access_right right, access_range_cb *cb, void *arg);
    /* Log that we refuse a request with the verdict `v`. For ACCESS_DENIED and
     * ACCESS_SUSPENDED, also append a line of text for the client to `why`,
     * which says who may not do what, and gives advice. */
    void (*refuse)(const struct access *a, const struct access_client *c,
                   enum access_verdict v, const struct access_wish *wish,
                   struct buf *why);
    /* Return the name of a client; see http_gate_name. */
    struct bytes (*name)(const struct access *a, const struct access_client *c);
};

/* Return whether all clients may do everything. `g` may be NULL. */
static inline bool http_gate_is_open(const struct http_gate *g)
{
    return g == nullptr || g->is_open == nullptr || g->is_open(g->access);
}

/* Return the name that we record as the author of a client's changes. It comes
 * from the client's user or certificate, and may be empty. It has at
 * most ACCESS_NAME_MAX bytes, and is valid until the next turn. `g` may be
 * NULL. */
#define ACCESS_NAME_MAX 64
static inline struct bytes http_gate_name(const struct http_gate *g,
                                          const struct access_client *c)
{
    return g == nullptr || g->name == nullptr ? (struct bytes){nullptr, 0}
                                              : g->name(g->access, c);
}

/* Identify the client of `x`. `authorization` is the value of its Authorization
 * header, or {NULL, 0}. `g` may be NULL. */
struct access_client http_gate_identify(const struct http_gate *g,
                                        const struct http_exchange *x,
                                        struct bytes authorization);

/* Call g->check_login, if there is any access control. `g` may be NULL. */
static inline enum access_verdict
http_gate_check_login(const struct http_gate *g, const struct access_client *c)
{
    return http_gate_is_open(g) || g->check_login == nullptr
               ? ACCESS_GRANTED
               : g->check_login(g->access, c);
}

/* Like http_gate_check_login, but a pass will do, too. This is only for the
 * state of the cluster. */
static inline enum access_verdict
http_gate_check_login_or_pass(const struct http_gate *g,
                              const struct access_client *c)
{
    return c->user_of_pass != 0 ? ACCESS_GRANTED : http_gate_check_login(g, c);
}

/* Access control for a request that a module answers by itself. */
struct http_guard {
    const struct http_gate *gate;
    enum access_verdict (*check)(const struct http_gate *g,
                                 const struct access_client *c);
    /* Send the response. `v` is never ACCESS_PENDING. */
    void (*answer)(void *ctx, struct http_exchange *x,
                   const struct access_client *c, enum access_verdict v);
    void *ctx;
};

/* Check a request without a body, and call g->answer. If the client has sent a
 * password, that call may come later, or never. `g` is copied. */
void http_guard_request(const struct http_guard *g, struct http_exchange *x,
                        const struct http_head *h);

#endif /* SRC_NET_ACCESS_GATE_H */
