/* Reads, writes and deletes keys whose names a person has typed.
 *
 * A name means the key with exactly these bytes, as for etcdctl. If there is no
 * such key, it means the key that curl finds under this path, which may be
 * stored in another spelling (httpapi/spellings.h). A new key gets the typed
 * name.
 *
 * Most requests use etcd's API, because a path cannot name every key: it needs
 * a slash, GET /health is a page, and DELETE /3 removes a member.
 *
 * Errors are those of cluster_call. A write is sent only once. */

#ifndef SRC_CLIENT_KEY_CALLS_H
#define SRC_CLIENT_KEY_CALLS_H

#include "src/client/cluster_calls.h"

/* Append the name under which a PUT with curl creates the key `typed`. */
void key_put_name_for_curl(struct buf *b, struct bytes typed);

/* Read a key into (*out)->kvs[0]. *out is NULL if the key does not exist. Free
 * it with cluster_free. */
MUST_CHECK int key_get(const struct endpoint *to, struct bytes key,
                       Etcd__RangeResponse **out, struct errmsg *em);

struct key_write {
    struct bytes key;
    struct bytes value;
    bool is_deletion;
    uint64_t ttl_s; /* 0 if the key does not expire */
    /* Write only if the last write of the key has `if_revision`. Revision 0
     * means that the key must not exist. */
    bool has_condition;
    uint64_t if_revision;
};

struct key_change {
    uint64_t n_keys;   /* number of keys that were written or deleted */
    uint64_t revision; /* of the change; 0 if the cluster has no revisions */
};

/* Write or delete a key. Returns ERR_CHANGED if the condition is false; the
 * caller then sets the message. */
MUST_CHECK int key_write(const struct endpoint *to, const struct key_write *w,
                         struct key_change *out, struct errmsg *em);

/* Write a value like key_write, but with a PUT to the path w->key. */
MUST_CHECK int key_write_to_path(const struct endpoint *to,
                                 const struct key_write *w,
                                 struct key_change *out, struct errmsg *em);

MUST_CHECK int key_grant_lease(const struct endpoint *to, uint64_t ttl_s,
                               int64_t *id, struct errmsg *em);

/* Get the TTL with which a lease was granted, or 0 if it has ended. */
MUST_CHECK int key_lease_ttl(const struct endpoint *to, int64_t id,
                             uint64_t *ttl_s, struct errmsg *em);

struct key_count {
    uint64_t n_keys;
    uint64_t revision;  /* at which the keys were counted */
    unsigned spellings; /* a bit for each spelling that has keys */
};

/* Count the keys that begin with `prefix`, in any spelling. */
MUST_CHECK int key_count(const struct endpoint *to, struct bytes prefix,
                         struct key_count *out, struct errmsg *em);

/* Delete the keys of a count in one transaction. With `unless_changed`, returns
 * ERR_CHANGED if a key with this prefix was written after the count. Unlike a
 * DELETE with X-Recursive, this also works with members of releases up to
 * 0.5. */
MUST_CHECK int key_delete_counted(const struct endpoint *to,
                                  struct bytes prefix,
                                  const struct key_count *count,
                                  bool unless_changed, struct key_change *out,
                                  struct errmsg *em);

/* Append the header field X-Prefix, which can name any prefix or key. */
void key_put_prefix_field(struct buf *b, struct bytes prefix);

/* Send `call` for the keys that begin with `prefix`, in any spelling. The
 * target of `call` is ignored, and it must have fields. */
MUST_CHECK int key_call_prefix(const struct endpoint *to, struct bytes prefix,
                               struct http_call call, struct http_answer *a,
                               struct errmsg *em);

/* Get the current revision. The client needs the right to read the keys that
 * begin with `prefix`. */
MUST_CHECK int key_revision(const struct endpoint *to, struct bytes prefix,
                            uint64_t *revision, struct errmsg *em);

#endif /* SRC_CLIENT_KEY_CALLS_H */
