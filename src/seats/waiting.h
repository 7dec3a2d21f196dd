/* The life of a process that runs with --members. This folder decides when a
 * node runs, under which id, and what it waits for. It does no I/O of its own,
 * so the server and the simulator drive the same object:
 *
 *   1. Pass it ticks, the requests to /raft/seat, and the outcomes of calls.
 *   2. After each of these, compare waiting_status.order with what runs, and
 *      open or close the node.
 *
 * docs/guarantees.md explains why the decisions are safe. */

#ifndef SRC_SEATS_WAITING_H
#define SRC_SEATS_WAITING_H

#include "src/base/warning.h"
#include "src/seats/report.h"

struct logger;
struct raftnode;
struct raftnode_config;
struct seat_dir;
struct waiting; /* opaque */

enum if_empty {
    IF_EMPTY_FOUND,
    IF_EMPTY_RESTORE,
    IF_EMPTY_WAIT
};

/* All pointers are borrowed, and must outlive the object. */
struct waiting_config {
    const struct seat_list *list; /* --members */
    const char *url;              /* this node's seat, which may be unlisted */
    uint64_t process;             /* as hello.process; not 0 */
    uint64_t cluster_name;        /* as persist_options.cluster_id */
    bool is_copy;
    enum if_empty if_empty;
    const char *restart_hint; /* --restart-hint, or NULL */
    uint64_t election_ticks;
    uint64_t tick_ms;
    const char *archive;                 /* --archive, or NULL */
    const struct age_keys *archive_keys; /* --archive-key, or NULL */
    struct seat_dir *dir; /* open; has the id and the paths of the node */
    const char *path;     /* absolute path of `dir`, or NULL if it is unknown */
    struct seat_seam seam;
    /* Call `work` on another thread. If this is NULL, the archive is read at
     * once. Otherwise, waiting_free may not be called. */
    void (*run_aside)(void (*work)(void *arg), void *arg);
    const struct logger *lg;
};

enum waiting_order {
    WAITING_CLOSE, /* close the node if it runs, and call waiting_ended */
    WAITING_OPEN,  /* open the node unless it runs; call waiting_started */
    WAITING_EXIT,  /* print `reason`, and exit with status 1 */
};

struct waiting_status {
    enum waiting_order order;
    /* What the process waits for, or "": left, holder, members, lists, founder,
     * archive, permission, leader, recover, seat, vote, cluster, disk or data.
     */
    const char *word;
    /* The same as a line for the operator, or "". It may be long, because it
     * can contain commands. Valid until the next call on the object. */
    const char *reason;
    bool lists_differ; /* a node has answered with another --members */
    /* Nobody reports a leader, and a seat after this one is silent. That is
     * enough for /readyz?ordered. */
    bool awaits_later;
    bool is_leaderless; /* all nodes were asked, and none reports a leader */
};

/* Look at the data directory. The first order may already be to open it. */
struct waiting *waiting_new(const struct waiting_config *cfg);
void waiting_free(struct waiting *w);

/* The result is valid as long as `w`. */
const struct waiting_status *waiting_status(const struct waiting *w);
void waiting_tick(struct waiting *w);

/* Return how many listed seats have no member now, or 0 if no node runs. */
size_t waiting_vacant(const struct waiting *w);

/* Add a warning for each listed node that our running node ignores, and that
 * may not notice this itself. */
void waiting_add_warnings(const struct waiting *w, struct warning_list *list);

/* Return seat_leader_replacements, or 0 if no node runs. */
uint64_t waiting_replacements(const struct waiting *w, const char *url);

/* Pass the outcome of seat_seam.call: the body of a response with status 200,
 * or else why there is none, such as "its name does not resolve". */
void waiting_answer(struct waiting *w, uint64_t call, struct bytes body,
                    const char *failure);

/* Record that the node at `from` has sent a GET, or a request of raft while no
 * node runs here. `from` may be empty. */
void waiting_called(struct waiting *w, struct bytes from, bool is_raft);

/* Append the response to a GET. */
void waiting_get(struct waiting *w, struct buf *out);

/* Append the response to a POST, or return ERR_MALFORMED. `may_be_guest` is
 * whether the sender may add a member. */
int waiting_post(struct waiting *w, struct bytes body, bool may_be_guest,
                 struct buf *out);

/* Set the id, the members and the way of starting in *cfg. The members are
 * borrowed until the next call on `w`. */
void waiting_configure(struct waiting *w, struct raftnode_config *cfg);

/* `rn` is borrowed until waiting_ended. */
void waiting_started(struct waiting *w, struct raftnode *rn);

/* Call this after raftnode_stop and before raftnode_free, with 0 and NULL, or
 * with the error of persist_open or raftnode_new. The files must be closed
 * before the next tick. */
void waiting_ended(struct waiting *w, int rc, const char *why);

#endif /* SRC_SEATS_WAITING_H */
