/* Works out which members an etcd cluster has, in the same way as etcd itself.
 *
 * From 3.6 on, etcd reads the members from its database. Older releases read
 * them from the newest snapshot file and the log, and the list in their
 * database is often wrong. After a restore by 3.4, it still has the members of
 * the old cluster [etcd #20967]. Up to 3.5.19, it misses promotions, names and
 * new URLs [etcd #19557].
 *
 * Counterpart: etcd server/etcdserver/api/membership. */

#ifndef SRC_MODULES_ETCDFLAGS_ETCD_MEMBERSHIP_H
#define SRC_MODULES_ETCDFLAGS_ETCD_MEMBERSHIP_H

#include "src/base/buf.h"
#include "src/modules/etcdflags/etcd_v2.h"

struct etcd_peer {
    uint64_t id;
    char *name; /* empty if the member has never run; owned */
    char *urls; /* the peer URLs as a JSON array; owned */
    bool is_learner;
};

/* A list of members. Initialize it with {}. */
struct etcd_membership {
    struct etcd_peer *peers;
    size_t n;
    size_t cap;
    struct id_list removed; /* former members */
};

/* Add the member `id`, or update it if it exists. We only set the fields that
 * appear in `json`, which looks like
 * {"peerURLs":["http://a:2380"],"name":"n1"}. Returns 0 or ERR_MALFORMED. */
int etcd_membership_put(struct etcd_membership *r, uint64_t id,
                        struct bytes json);

/* On entry, `r` holds the members from etcd's database. Replace them with the
 * members that we find in the snapshot and the committed log. If those two do
 * not give a complete list, we return false and leave `r` unchanged. */
bool etcd_membership_correct(struct etcd_membership *r,
                             const struct etcd_v2_snapshot *snap,
                             const struct etcd_log *log);

/* Sort the members by name. A member without a name gets its first URL as its
 * name. */
void etcd_membership_sort(struct etcd_membership *r);

void etcd_membership_release(struct etcd_membership *r);

/* Iterate over a member's URLs. Start with *urls set to etcd_peer.urls. Each
 * call moves the next URL to *out, or returns false at the end. */
bool etcd_membership_take_url(struct bytes *urls, struct bytes *out);

#endif /* SRC_MODULES_ETCDFLAGS_ETCD_MEMBERSHIP_H */
