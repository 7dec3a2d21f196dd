/* Finds the node of this machine by its settings, for backup --node-settings.
 *
 * The service that makes the daily backups must keep working when the operator
 * changes the node's port, turns on TLS, or encrypts the archive. So it has no
 * copy of these settings, but looks them up each time.
 *
 * We never take a login or the credentials of a bucket from the node. The node
 * has them for other purposes, and they would mix with those of the command. */

#ifndef SRC_CLI_LOCAL_NODE_H
#define SRC_CLI_LOCAL_NODE_H

#include "src/client/env_file.h"
#include "src/client/http_call.h"
#include "src/server/options.h"

struct local_node {
    const char *path;         /* of the settings, or NULL; set by the caller */
    struct env_file settings; /* read by local_node_read */
    char url[ADDR_URL_MAX];   /* for clients; set by local_node_locate */
};

/* Read the file n->path. Release *n even after an error. */
MUST_CHECK int local_node_read(struct local_node *n, struct errmsg *em);

/* Return the file of the node's --archive-key, or NULL. */
const char *local_node_archive_key(const struct local_node *n);

/* Set n->url. If that URL uses TLS, also add the files that *tls still lacks
 * for it. Their names are borrowed from *n. Fails if the settings are invalid,
 * or if this machine is not in their --members. */
MUST_CHECK int local_node_locate(struct local_node *n, struct tls_files *tls,
                                 struct errmsg *em);

void local_node_release(struct local_node *n);

#endif /* SRC_CLI_LOCAL_NODE_H */
