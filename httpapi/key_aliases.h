/* Decides which stored key a request refers to. A URL path can be
 * percent-encoded in several ways, which we call spellings (url_spellings.h),
 * and each spelling may exist as a separate key. We call such keys aliases. A
 * request uses the first alias that exists.
 *
 * We choose the alias by looking at our own copy of the keys, which may be out
 * of date. So we send a write as a transaction whose conditions verify our
 * choice. If they fail, nothing is written, and we choose again. This way, only
 * one key is created even if several clients create it at the same time under
 * different spellings.
 *
 * A new key gets the name that an etcdctl user would type, such as "/my
 * keys/ß". But if that folder is empty and /my%20keys/ already has keys, we
 * store the new key there too. Clients of etcd's API then find all the keys in
 * one folder.
 *
 * A list or watch of /straße also includes the keys that begin with
 * /stra%C3%9Fe, and vice versa. */

#ifndef HTTPAPI_KEY_ALIASES_H
#define HTTPAPI_KEY_ALIASES_H

#include "httpapi/url_spellings.h"

struct kvstore;
struct raft_entry;
struct txn_compare;

struct aliases {
    struct spellings all;

    /* Index in all.items of the key that the request reads or writes. This
     * field and the ones below are only used in requests for a single key. */
    size_t chosen;
    bool has_others;  /* true if the key also exists under another spelling */
    unsigned n_tries; /* how often we have had to retry the write */
    /* The log entry from our last attempt to write. We keep it because a retry
     * needs the value in it. Owned. */
    struct raft_entry *entry;
};

/* Work out all spellings of the path `target`. Returns NULL if there is only
 * one. */
struct aliases *aliases_new(struct bytes target);
void aliases_free(struct aliases *a); /* `a` may be NULL */

/* --- aliases of one key --- */

/* Choose the key to read, which is the first spelling in a->all that exists in
 * the store. Returns false if none of them exists. */
bool aliases_find(struct aliases *a, const struct kvstore *store);

/* Choose the key to write. We prefer an existing key, like aliases_find, and
 * otherwise pick a name for a new key.
 *
 * Call this again if the write's conditions fail. It returns true if the choice
 * has changed, in which case the caller should retry the write. */
bool aliases_choose(struct aliases *a, const struct kvstore *store);

static inline struct bytes aliases_chosen(const struct aliases *a)
{
    return a->all.items[a->chosen];
}

/* Fill `out` with transaction conditions that keep us from writing to the wrong
 * key. They fail if another client has created or deleted an alias since we
 * called aliases_choose. Returns the number of conditions, at most
 * SPELLINGS_MAX. */
size_t aliases_prove(const struct aliases *a, struct txn_compare *out);

/* Move a->chosen on to the next spelling, for example from /straße to
 * /stra%C3%9Fe. Returns false if it was already the last one. */
bool aliases_next(struct aliases *a);

/* --- lists and watches --- */

/* Return the longest prefix that all the spellings share. For /straße and
 * /stra%C3%9Fe, this is /stra. */
struct bytes aliases_common(const struct aliases *a);

/* If `key` begins with one of the spellings, return that spelling. Otherwise
 * return an empty string. */
struct bytes aliases_prefix_of(const struct aliases *a, struct bytes key);

/* Given a `key` that begins with `name`, return whether it is neither that key
 * nor in the folder of that name. For /tea, this is true of /teapot, but not of
 * /tea or /tea/green. */
static inline bool aliases_is_longer_name(struct bytes name, struct bytes key)
{
    return name.len > 0 && key.len > name.len &&
           name.data[name.len - 1] != '/' && key.data[name.len] != '/';
}

/* Return the spelling that comes next after `key` in sort order, or an empty
 * string if none does. */
struct bytes aliases_after(const struct aliases *a, struct bytes key);

#endif /* HTTPAPI_KEY_ALIASES_H */
