/* The members of an etcd cluster, as etcd itself would list them.
 *
 * From 3.6 on, etcd takes them from its database. Before, it took them from its
 * newest snapshot file and the log after that, and the copy in the database is
 * often wrong. It keeps the members of the old cluster after a restore by 3.4
 * [etcd #20967]. Up to 3.5.19, it misses promotions, names and new URLs
 * [etcd #19557].
 *
 * Counterpart: etcd server/etcdserver/api/membership. */

#ifndef SRC_MODULES_ETCDFLAGS_ETCD_ROSTER_H
#define SRC_MODULES_ETCDFLAGS_ETCD_ROSTER_H

#include "src/base/buf.h"
#include "src/modules/etcdflags/etcd_v2.h"

struct etcd_peer {
    uint64_t id;
    char *name; /* empty if the member has never run; owned */
    char *urls; /* its peer URLs, as an array in JSON; owned */
    bool is_learner;
};

/* Begins as {0}. */
struct etcd_roster {
    struct etcd_peer *peers;
    size_t n;
    size_t cap;
    struct id_list removed; /* former members */
};

/* Add a member, or change the fields that `json` has, such as
 * {"peerURLs":["http://a:2380"],"name":"n1"}. Returns 0 or ERR_MALFORMED. */
int etcd_roster_put(struct etcd_roster *r, uint64_t id, struct bytes json);

/* Replace the members of the database, which are in `r`, with those of the
 * snapshot and the committed log. Returns false, and changes nothing, if
 * these do not tell the members. */
bool etcd_roster_correct(struct etcd_roster *r,
                         const struct etcd_v2_snapshot *snap,
                         const struct etcd_log *log);

/* Sort the members by name. One without a name is called by its first URL. */
void etcd_roster_sort(struct etcd_roster *r);

/* Sort the members like the database, whose keys are hexadecimal ids. */
void etcd_roster_sort_as_stored(struct etcd_roster *r);

void etcd_roster_release(struct etcd_roster *r);

/* Move the first URL of *urls, the rest of etcd_peer.urls, to *out. Returns
 * false if none is left. */
bool etcd_roster_take_url(struct bytes *urls, struct bytes *out);

#endif /* SRC_MODULES_ETCDFLAGS_ETCD_ROSTER_H */
