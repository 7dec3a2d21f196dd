/* Runs a node that serves read-only data from memory. It has no data directory
 * and no port for members, and writes no files. It is the only member of a
 * cluster with a new random id. */

#ifndef SRC_SERVER_SERVER_FIXED_H
#define SRC_SERVER_SERVER_FIXED_H

#include "src/machine/fixed.h"
#include "src/server/options.h"

struct server;

struct server_fixed {
    struct fixed_data data;
    /* Called when clients can connect to `url`, which is borrowed. */
    void (*on_open)(struct server_fixed *f, const char *url);
    /* Read the data again, with more revisions, while the node already serves
     * clients. Called once, on another thread. Returns false if there is no
     * more data. NULL if `data` is complete. */
    bool (*read_more)(struct server_fixed *f, struct fixed_data *out);
    void (*on_more)(struct server_fixed *f); /* called when it was read */

    /* Private to server_fixed.c. */
    struct server *s;
    struct fixed_data more;
    bool has_more;
};

/* Set *o to the options of a node that serves clients at this host and port.
 * Call options_release for *o even after an error. */
MUST_CHECK int server_fixed_options(const char *host, const char *port,
                                    struct options *o, struct errmsg *em);

/* Serve the data until a signal arrives. Returns the exit status. `f` must be
 * static, because a thread may still use it when the process exits. */
int server_fixed_run(struct server_fixed *f, struct options *o,
                     const struct logger *lg);

/* --- functions for server.c --- */

/* Set *out to the state of a member that has just received a snapshot. */
void server_fixed_recover(const struct options *o,
                          struct raftnode_recovered *out);

/* Report that the port is open, and begin to read more data. */
void server_fixed_begin(struct server *s);

#endif /* SRC_SERVER_SERVER_FIXED_H */
