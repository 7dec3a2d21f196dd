/* Finds out from the settings of the node on this machine how to reach that
 * node. A command on a member then needs no URL.
 *
 * `backup --node-settings` is for the service that makes the daily backups. It
 * must keep working when the operator changes the node's port, turns on TLS, or
 * encrypts the archive. So it has no copy of these settings, but looks them up
 * each time. Unlike with --env-file, we take neither a token nor bucket
 * credentials from that file, because they would get mixed up with the
 * service's own. */

#ifndef SRC_CLI_LOCAL_NODE_H
#define SRC_CLI_LOCAL_NODE_H

#include "src/client/env_file.h"
#include "src/client/http_call.h"
#include "src/server/options.h"

struct local_node {
    const char *path;         /* --node-settings, or NULL; set by the caller */
    struct env_file settings; /* the content of that file */
    /* Returns a setting of the node. NULL if we know of no node. */
    options_getenv *env;
    void *env_ctx;
    char url[ADDR_URL_MAX]; /* client URL; set by local_node_locate */
};

/* Read the settings from the file n->path. If the node has a secret and *tls
 * has no files yet, we use that secret. Release *n even after an error. */
MUST_CHECK int local_node_read(struct local_node *n, struct tls_files *tls,
                               struct errmsg *em);

/* Use the settings in `file`, which is borrowed. */
void local_node_use_file(struct local_node *n, struct env_file *file);

/* Use the environment if it lists the members of a cluster, as it does in the
 * container of a member. Other variables do not count, because the image sets
 * them for clients, too. */
void local_node_use_environment(struct local_node *n, options_getenv *env,
                                void *ctx);

/* Return the path of --archive-key in the file n->path, or NULL. */
const char *local_node_archive_key(const struct local_node *n);

/* Set n->url to the node's client URL. If that uses TLS, also fill in any
 * missing files in *tls, with paths borrowed from *n. Fails if the settings are
 * invalid, or if their --members does not include this machine. */
MUST_CHECK int local_node_locate(struct local_node *n, struct tls_files *tls,
                                 struct errmsg *em);

void local_node_release(struct local_node *n);

#endif /* SRC_CLI_LOCAL_NODE_H */
