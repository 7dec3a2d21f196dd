/* Controls a process that runs with --members. Such a process outlives its raft
 * node, because it may have to wait for a member id, or start over with a new
 * one. `struct supervisor` decides when the node runs and under which id, and
 * says what we are waiting for in between.
 *
 * All its I/O goes through callbacks and struct vfs, so the server and the
 * simulator can drive the same object:
 *
 *   1. Pass it ticks, incoming requests to /raft/seat, and the responses to the
 *      requests that it has sent.
 *   2. Call supervisor_step in each turn of the event loop.
 *   3. After each of these, check supervisor_status.order, and open or close
 *      the node as it says.
 *
 * docs/dev/healing.md explains why the decisions are safe. */

#ifndef SRC_AUTOPILOT_SUPERVISOR_H
#define SRC_AUTOPILOT_SUPERVISOR_H

#include "src/base/bounds.h"
#include "src/base/warning.h"
#include "src/autopilot/node_report.h"

struct logger;
struct raftnode;
struct raftnode_config;
struct seat_dir;
struct supervisor; /* opaque */

/* All pointers are borrowed, and must outlive the object. */
struct supervisor_config {
    const struct seat_list *list; /* --members */
    const char *url;              /* our peer URL; may be missing from `list` */
    uint64_t process;             /* random id of this process; not 0 */
    uint64_t cluster_name;        /* hash of --cluster-name */
    bool is_copy;
    bool may_restore;         /* --if-empty restore */
    bool awaits_init;         /* an empty cluster needs `raftexample init` */
    const char *restart_hint; /* --restart-hint, or NULL */
    uint64_t election_ticks;
    uint64_t tick_ms;
    const char *archive;                 /* --archive, or NULL */
    const struct age_keys *archive_keys; /* --archive-key, or NULL */
    struct seat_dir *dir;                /* the data directory, already open */
    const char *path; /* absolute path of `dir`, or NULL if it is unknown */
    /* What we announce, for the ids of our secrets. It may be NULL. */
    const struct hello_rules *rules;
    struct seat_seam seam;
    /* Runs `work` on another thread. If this is NULL, we read the archive on
     * the calling thread. If it is set, you must not call supervisor_free. */
    void (*run_aside)(void (*work)(void *arg), void *arg);
    const struct logger *lg;
};

enum supervisor_order {
    SUPERVISOR_CLOSE, /* close the node if it is open; call supervisor_ended */
    SUPERVISOR_OPEN,  /* open it if it is closed; call supervisor_started */
    SUPERVISOR_EXIT,  /* print `reason`, and exit with status 1 */
};

/* Why the process is waiting. */
enum waiting_cause {
    CAUSE_NONE, /* it is not waiting */

    /* These usually pass by themselves. */
    CAUSE_MEMBERS, /* no data was found, but not all nodes have answered */
    CAUSE_FOUNDER, /* all nodes are empty, and one is creating the cluster */
    CAUSE_LEADER,  /* there is no leader, or it does not reach us */
    CAUSE_ABSENT,  /* we cannot serve until a certain node shows its data */
    CAUSE_SEAT,    /* we are asking the leader for a member id */
    CAUSE_DATA,    /* our data is being loaded, restored or recovered */
    CAUSE_VOTE,    /* new members are catching up */

    CAUSE_LEFT, /* we have left the cluster, and can be switched off */

    /* These need the operator. */
    CAUSE_LISTS,      /* the nodes' settings do not allow a new cluster */
    CAUSE_ARCHIVE,    /* a node objects to a new cluster, or cannot restore */
    CAUSE_PERMISSION, /* a new cluster needs `raftexample init` */
    CAUSE_HOLDER,     /* another process runs at our URL */
    CAUSE_RECOVER,    /* no leader can be elected without a recovery */
    CAUSE_CONFLICT,   /* two nodes have different histories */
    CAUSE_DISK,       /* the files are unusable, or the disk fails */
};

/* Return the label of `cause` in the metric raftexample_waiting. It is "" for
 * CAUSE_NONE. */
const char *waiting_cause_word(enum waiting_cause cause);

struct supervisor_status {
    enum supervisor_order order;
    enum waiting_cause cause;
    /* A message that tells the operator what we are waiting for, or "". It can
     * contain commands, so it may be long. Valid until the next call on the
     * object. */
    const char *reason;
    bool lists_differ; /* some node has a different --members */
    /* We cannot serve while a node that comes after us in --members does not
     * answer. /readyz?ordered then succeeds, so that Kubernetes starts the next
     * pod. */
    bool awaits_later;
    bool is_leaderless; /* we have asked all nodes, and none has a leader */
};

/* Create the object. If the data directory is usable, the status says
 * SUPERVISOR_OPEN right away. */
struct supervisor *supervisor_new(const struct supervisor_config *cfg);
void supervisor_free(struct supervisor *w);

/* The returned pointer stays valid until `w` is freed. */
const struct supervisor_status *supervisor_status(const struct supervisor *w);
void supervisor_tick(struct supervisor *w);

/* Take the steps that have become possible since the last tick, so that a start
 * goes as fast as the other nodes answer. This is cheap if there are none. Call
 * it after raftnode_process, if the node is running. Returns true if you should
 * do another turn without waiting for input. */
bool supervisor_step(struct supervisor *w);

/* Return how many URLs in --members currently have no member. Returns 0 if our
 * node is not running. */
size_t supervisor_vacant(const struct supervisor *w);

/* Add a warning for each node in --members that we ignore because it belongs to
 * another cluster. That node may not notice the problem itself. */
void supervisor_add_warnings(const struct supervisor *w,
                             struct warning_list *list);

/* Return the latest report of the listed node at `url`, for a status page. It
 * is valid until the next call on `w`. Returns NULL if that node does not
 * answer, is this one, or is a connected member, whose status the page has
 * anyway.
 *
 * If the report is not fresh, we ask for a new one. We set *is_asking while
 * that is worth waiting for, and otherwise leave it alone. */
const struct seat_report *
supervisor_report_of(struct supervisor *w, const char *url, bool *is_asking);

/* Like seat_leader_arriving. Returns 0 if our node is not running. */
size_t supervisor_arriving(const struct supervisor *w,
                           const char *urls[MEMBERS_MAX]);

/* Return how many times our node has replaced the member at `url` as leader.
 * Returns 0 if the node is not running. */
uint64_t supervisor_replacements(const struct supervisor *w, const char *url);

/* Deliver the result of a request that was sent through seat_seam.call. If the
 * status was 200, pass the body and a NULL `failure`. Otherwise `failure` says
 * what went wrong, such as "its name does not resolve". */
void supervisor_answer(struct supervisor *w, uint64_t call, struct bytes body,
                       const char *failure);

/* Tell us that the node at the URL `from` has contacted us. `from` may be
 * empty. Set `is_raft` if it sent a raft request while our node was not
 * running, and clear it for a GET of /raft/seat. */
void supervisor_called(struct supervisor *w, struct bytes from, bool is_raft);

/* Append our response to GET /raft/seat to `out`. */
void supervisor_get(struct supervisor *w, struct buf *out);

/* Handle POST /raft/seat, and append our response to `out`. `may_be_guest` says
 * whether the sender is authorized to add a member. Returns ERR_MALFORMED if
 * the body is invalid. */
int supervisor_post(struct supervisor *w, struct bytes body, bool may_be_guest,
                    struct buf *out);

/* Return whether `raftexample init` applies to this process. That is so if we
 * know of no node with data, or if the command has just created our cluster. */
bool supervisor_may_be_new(const struct supervisor *w);

/* Permit a new cluster for the next few seconds (proto/init.h).
 * supervisor_may_be_new must be true. */
void supervisor_permit(struct supervisor *w);

/* Prepare *cfg for opening the node: set its id, its members, and whether it
 * joins a cluster. The members are borrowed until the next call on `w`. */
void supervisor_configure(struct supervisor *w, struct raftnode_config *cfg);

/* Call this when the node has been opened. `rn` is borrowed until
 * supervisor_ended. */
void supervisor_started(struct supervisor *w, struct raftnode *rn);

/* Call this when the node has stopped or failed to open. If it has stopped,
 * pass 0 and NULL, between raftnode_stop and raftnode_free. Otherwise pass the
 * error from persist_open or raftnode_new. The node's files must be closed
 * before the next tick. */
void supervisor_ended(struct supervisor *w, int rc, const char *why);

#endif /* SRC_AUTOPILOT_SUPERVISOR_H */
