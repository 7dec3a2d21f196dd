/* Finds the id of a member that was started with etcd's flags.
 *
 * etcd's flags contain no ids, so we derive them in a way that gives the same
 * result on all members. The first row that applies decides:
 *
 *   data of etcd          position of the member's name among the sorted names
 *                         in this data
 *   "auto"                none: the node runs with --members, and finds its id
 *   data of this program  id in the name of the directory
 *   no data, "new"        position of the member's name among the sorted names
 *                         in --initial-cluster
 *   no data, "existing"   id that the running members have for the member's URL
 *
 * "auto", "new" and "existing" are values of --initial-cluster-state. */

#ifndef SRC_MODULES_ETCDFLAGS_ETCD_MEMBER_ID_H
#define SRC_MODULES_ETCDFLAGS_ETCD_MEMBER_ID_H

#include "src/base/alloc.h"
#include "src/modules/etcdflags/etcd_directory.h"
#include "src/modules/etcdflags/etcd_flags.h"

struct logger;

struct etcd_member {
    uint64_t id;
    /* The value for --cluster, or NULL if the node runs with --members;
     * owned. */
    char *cluster;
    bool joins; /* value of --join */
    /* The directory holds etcd's data, so the caller must run
     * etcd_directory_take before it starts the node. */
    bool takes_over;
    struct etcd_directory from;
};

/* Find this member's id and the list of its peers.
 *
 * With --initial-cluster-state=existing, a new member waits until another
 * member responds. We also refuse a first start while another member still runs
 * etcd. If `lg` is NULL, we skip both the wait and this check.
 *
 * Returns 0, ERR_INVALID or a file system error. Release *out even after an
 * error. */
MUST_CHECK int etcd_member_find(const struct etcd_flags *f,
                                const struct tls_files *tls,
                                const struct logger *lg,
                                struct etcd_member *out, struct errmsg *em);

static inline void etcd_member_release(struct etcd_member *m)
{
    xfree(m->cluster);
    etcd_directory_release(&m->from);
    *m = (struct etcd_member){};
}

#endif /* SRC_MODULES_ETCDFLAGS_ETCD_MEMBER_ID_H */
