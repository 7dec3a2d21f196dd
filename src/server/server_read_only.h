/* Runs a node that serves read-only data from memory, as `raftexample view`
 * does. The node has no data directory or peer port, and writes no files. It is
 * the only member of a cluster with a new random id. */

#ifndef SRC_SERVER_SERVER_READ_ONLY_H
#define SRC_SERVER_SERVER_READ_ONLY_H

#include "src/machine/read_only.h"
#include "src/server/options.h"

struct server;

struct server_read_only {
    struct read_only_data data;
    const char *token; /* clients must send this token; borrowed */
    /* Called when clients can connect to `url`, which is borrowed. */
    void (*on_open)(struct server_read_only *f, const char *url);
    /* If this is not NULL, we call it once on a worker thread, while the node
     * already serves clients. It should load the data again with more
     * revisions, or return false if there are no more. */
    bool (*read_more)(struct server_read_only *f, struct read_only_data *out);
    void (*on_more)(struct server_read_only *f); /* called after read_more */

    /* Private to server_read_only.c. */
    struct server *s;
    struct read_only_data more;
    bool has_more;
};

/* Fill in *o for a read-only node that serves clients at this host and port.
 * Call options_release on *o even after an error. */
MUST_CHECK int server_read_only_options(const char *host, const char *port,
                                        struct options *o, struct errmsg *em);

/* Serve the data until a signal arrives. Returns the exit status. `f` must be
 * static, because a thread may still use it when the process exits. */
int server_read_only_run(struct server_read_only *f, struct options *o,
                         const struct logger *lg);

/* --- functions for server.c --- */

/* Make up the state that would normally come from disk. It consists of one
 * snapshot, in which we are the only member. */
void server_read_only_recover(const struct options *o,
                              struct raftnode_recovered *out);

/* Call on_open now that the port is open, and start read_more in the
 * background. */
void server_read_only_begin(struct server *s);

#endif /* SRC_SERVER_SERVER_READ_ONLY_H */
