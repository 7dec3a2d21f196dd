/* etcd's --initial-cluster identifies members by name, but our nodes need
 * numeric ids. These functions parse such a list and derive the ids, for
 * etcd_member_id.c. They do no I/O. */

#ifndef SRC_MODULES_ETCDFLAGS_ETCD_INITIAL_CLUSTER_H
#define SRC_MODULES_ETCDFLAGS_ETCD_INITIAL_CLUSTER_H

#include "src/modules/etcdflags/etcd_directory.h"
#include "src/modules/etcdflags/etcd_flags.h"

/* One "NAME=URL" item of the list. */
struct named {
    /* Name of the member, or its URL if it has no name. */
    char name[ADDR_URL_MAX];
    struct addr addr;
};

struct named_list {
    struct named *items; /* sorted by name, without duplicates; owned */
    size_t n;
    size_t own; /* our own position in `items` */
};

/* Parse the list `given`, which has the form of --initial-cluster. If it is
 * NULL, we are the only member. We also check that --name and
 * --initial-advertise-peer-urls agree with the list. Returns 0 or ERR_INVALID.
 * Release *out even after an error. */
MUST_CHECK int etcd_names_read(const struct etcd_flags *f, const char *given,
                               struct named_list *out, struct errmsg *em);

/* Like etcd_names_read, but take the list from etcd's data. If the data also
 * says which member we are, we ignore the name and the URLs in the flags. */
MUST_CHECK int etcd_names_read_data(const struct etcd_flags *f,
                                    const struct etcd_directory *from,
                                    struct named_list *out, struct errmsg *em);
void etcd_names_release(struct named_list *l);

/* Build the value of --cluster for a new cluster. We number the members from 1,
 * in the order of the list. The caller frees the result. */
char *etcd_names_found(const struct named_list *l);

/* Convert `page`, a response to GET /members, to the form of --cluster, and
 * append it to `cluster`. Returns the id of the member at `own_url`, or 0 if
 * there is none. */
uint64_t etcd_names_find(const char *page, const char *own_url,
                         struct buf *cluster);

#endif /* SRC_MODULES_ETCDFLAGS_ETCD_INITIAL_CLUSTER_H */
