/* Lists the names and addresses under which others can reach this node. They go
 * into the certificates that it issues to itself, with --secret or
 * --auto-tls. */

#ifndef SRC_MODULES_TLS_SUBJECT_ALT_NAMES_H
#define SRC_MODULES_TLS_SUBJECT_ALT_NAMES_H

#include "src/base/common.h"

struct options;

struct own_hosts {
    const char **names; /* owned, like each name; may have duplicates */
    size_t n;
    size_t n_for_peers; /* the peer port may have a further one */
};

/* Collect the hosts of our URLs and listeners, those in --hosts, and loopback.
 * We add the machine's host name if we listen for clients on all addresses. */
void own_hosts_init(struct own_hosts *h, const struct options *o);
void own_hosts_release(struct own_hosts *h);

#endif /* SRC_MODULES_TLS_SUBJECT_ALT_NAMES_H */
