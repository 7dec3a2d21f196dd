/* `backup --node-settings` reads the settings file of the node on this machine,
 * to find out how to reach that node.
 *
 * The service that makes the daily backups must keep working when the operator
 * changes the node's port, turns on TLS, or encrypts the archive. So it has no
 * copy of these settings, but looks them up each time.
 *
 * We never take a login or bucket credentials from the node's settings. The
 * node has them for other purposes, and they would get mixed up with the
 * command's own. */

#ifndef SRC_CLI_LOCAL_NODE_H
#define SRC_CLI_LOCAL_NODE_H

#include "src/client/env_file.h"
#include "src/client/http_call.h"
#include "src/server/options.h"

struct local_node {
    const char *path;         /* settings file, or NULL; set by the caller */
    struct env_file settings; /* read by local_node_read */
    char url[ADDR_URL_MAX];   /* client URL; set by local_node_locate */
};

/* Read the file n->path. Release *n even after an error. */
MUST_CHECK int local_node_read(struct local_node *n, struct errmsg *em);

/* Return the path in the node's --archive-key, or NULL if it has none. */
const char *local_node_archive_key(const struct local_node *n);

/* Set n->url to the node's client URL. If that uses TLS, also fill in any
 * missing files in *tls, with paths borrowed from *n. Fails if the settings are
 * invalid, or if their --members does not include this machine. */
MUST_CHECK int local_node_locate(struct local_node *n, struct tls_files *tls,
                                 struct errmsg *em);

void local_node_release(struct local_node *n);

#endif /* SRC_CLI_LOCAL_NODE_H */
