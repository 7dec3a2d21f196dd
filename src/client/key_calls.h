/* Reads, writes and deletes keys whose names a person has typed.
 *
 * Like etcdctl, we first look for a key with exactly the typed bytes. If there
 * is none, we look for the key that curl would find under this path. That key
 * may be stored in another "spelling", such as /stra%C3%9Fe for /straße
 * (httpapi/url_spellings.h). A new key gets the typed name.
 *
 * Most requests use etcd's API, because not every key can be named by a path. A
 * path must begin with a slash, GET /health returns a page, and DELETE /3
 * removes a member.
 *
 * These functions fail like cluster_call. We never send a write twice. */

#ifndef SRC_CLIENT_KEY_CALLS_H
#define SRC_CLIENT_KEY_CALLS_H

#include "src/client/cluster_calls.h"

/* Append the name that a new key would get if someone used curl to PUT to the
 * path `typed`. */
void key_put_name_for_curl(struct buf *b, struct bytes typed);

/* Read a key into (*out)->kvs[0]. *out is NULL if the key does not exist. Free
 * it with cluster_free. */
MUST_CHECK int key_get(const struct endpoint *to, struct bytes key,
                       Etcd__RangeResponse **out, struct errmsg *em);

struct key_write {
    struct bytes key;
    struct bytes value;
    bool is_deletion;
    /* If not NULL, a deletion also takes the key whose name is longer by this
     * suffix, provided that we may read both. */
    const char *mark_suffix;
    uint64_t ttl_s; /* 0 if the key does not expire */
    int64_t lease;  /* in place of ttl_s, an existing lease for the key, or 0 */
    /* If has_condition is set, we write only if the key was last changed at
     * `if_revision`. A revision of 0 means that the key must not exist. */
    bool has_condition;
    uint64_t if_revision;
    bool if_no_lease; /* write only if the key has no lease, or is missing */
};

enum key_lease {
    KEY_FREE,    /* the key is missing, or has no lease */
    KEY_EXPIRES, /* it was written with a TTL, which only a write renews */
    KEY_HELD,    /* it has a lease that some client may be renewing */
};

struct key_change {
    uint64_t n_keys; /* number of keys that were written or deleted */
    /* Revision of the change, or 0 if the cluster does not use revisions. */
    uint64_t revision;
    enum key_lease obstacle; /* KEY_FREE, unless key_put has refused */
};

/* Write or delete a key. If the condition is false, we return ERR_CHANGED and
 * leave it to the caller to set an error message. */
MUST_CHECK int key_write(const struct endpoint *to, const struct key_write *w,
                         struct key_change *out, struct errmsg *em);

/* Write a key like key_write, but never take it from the holder of a lease, and
 * never make it permanent. In these cases we set out->obstacle and return
 * ERR_REFUSED, and leave it to the caller to set an error message. */
MUST_CHECK int key_put(const struct endpoint *to, const struct key_write *w,
                       struct key_change *out, struct errmsg *em);

struct key_count {
    uint64_t n_keys;
    uint64_t revision;  /* revision at which we counted */
    unsigned spellings; /* bit i is set if spelling i matched any keys */
};

/* Count the keys that begin with `prefix`, in any spelling. */
MUST_CHECK int key_count(const struct endpoint *to, struct bytes prefix,
                         struct key_count *out, struct errmsg *em);

/* Delete the keys that key_count has counted, in one transaction. If
 * `unless_changed` is set and a key with this prefix was written since the
 * count, we return ERR_CHANGED instead.
 *
 * Unlike a DELETE with X-Recursive, this also works with a real etcd. */
MUST_CHECK int key_delete_counted(const struct endpoint *to,
                                  struct bytes prefix,
                                  const struct key_count *count,
                                  bool unless_changed, struct key_change *out,
                                  struct errmsg *em);

/* Append an X-Prefix header. Unlike a URL path, it can express any prefix or
 * key. */
void key_put_prefix_field(struct buf *b, struct bytes prefix);

/* Send `call` for the keys that begin with `prefix`, in any spelling. We set
 * call.target ourselves. call.fields must not be NULL. */
MUST_CHECK int key_call_prefix(const struct endpoint *to, struct bytes prefix,
                               struct http_call call, struct http_answer *a,
                               struct errmsg *em);

/* Get the current revision. The client needs the right to read the keys that
 * begin with `prefix`. */
MUST_CHECK int key_revision(const struct endpoint *to, struct bytes prefix,
                            uint64_t *revision, struct errmsg *em);

#endif /* SRC_CLIENT_KEY_CALLS_H */
