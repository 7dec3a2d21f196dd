/* Internal state of a process that was started with --members. Each URL in that
 * list is called a seat. These files share the state:
 *
 *   supervisor.c           opens and closes the node
 *   wait_reasons.c         records and logs what the process is waiting for
 *   report_exchange.c      handles the requests and responses of other nodes
 *   between_ticks.c        acts between ticks, so that a start does not wait
 *                          for them
 *   own_report.c           fills in our own report
 *   split_brain_guard.c    stops the node if another node has a conflicting
 *                          history
 *   history_check.c        decides which peers raft listens to, and when it
 *                          campaigns
 *   rollback_hold.c        decides when a voter that was rolled back may vote
 *                          again
 *   split_brain_message.c  explains a conflict between two histories to the
 *                          operator
 *   recover_in_place.c     handles `raftexample recover --in-place`
 *   leaderless.c           decides what to do while the node has no leader
 *   url_change.c           switches to new URLs if the members have moved
 *   init_permission.c      keeps the permission from `raftexample init`
 *   bootstrap.c            creates or restores the cluster if all nodes are
 *                          empty */

#ifndef SRC_AUTOPILOT_SUPERVISOR_INTERNAL_H
#define SRC_AUTOPILOT_SUPERVISOR_INTERNAL_H

#include "src/archive/survivor_lag.h"
#include "src/autopilot/directory.h"
#include "src/autopilot/archive_search.h"
#include "src/autopilot/report_census.h"
#include "src/autopilot/supervisor.h"

/* A list of members and their URLs, sorted by id. */
struct peer_set {
    struct raftnode_peer *items; /* the array is owned, the URLs are borrowed */
    size_t n;
};

/* Before an in-place recovery, we look up in --archive how far our cluster had
 * got. This is the state of that lookup, which may run on another thread. */
struct archive_look {
    const struct supervisor_config *cfg;
    struct cluster_identity cluster;
    bool is_running;         /* shared between threads; use atomics */
    struct archived_end end; /* result of survivor_find_archived */
};

/* The states of the process. The top of supervisor.c has a table of the
 * transitions. */
enum phase {
    /* In these phases, no raft node is running. */
    PHASE_EMPTY,    /* this process has never seen data */
    PHASE_UNUSABLE, /* our data is damaged, outdated or another node's */
    /* Our data was written under a URL that is not in --members. The member may
     * have moved here from that URL. */
    PHASE_AWAY,
    PHASE_STOPPED,    /* another node has a conflicting history */
    PHASE_RECOVERING, /* the next tick turns our data into a new cluster */
    PHASE_REOPENING,  /* the next tick inspects our files again */
    PHASE_OPENING,    /* we have told the server to open the node */

    /* In these phases, the node is running. Clients have to wait until
     * PHASE_SERVING. */
    PHASE_LOADING,   /* the node is replaying its log */
    PHASE_COMPARING, /* we wait for the others' reports and a leader */
    PHASE_SERVING,

    PHASE_FAILED, /* we have told the server to exit */
};

/* State for the file `histories`, which split_brain_guard.c reads and writes.
 */
struct guard_note {
    /* We got our member id while the cluster was being created. The log cannot
     * tell us that, because a member that joins later replays the same
     * entries. */
    bool saw_founding;
    /* Tick at which to write the file, or 0 if it is up to date. */
    uint64_t save_at;
};

/* An empty node searches its archive for an earlier cluster. This is the state
 * of that search (bootstrap.c). */
struct bootstrap {
    struct archive_search search; /* the latest search, and its result */
    bool is_looking;              /* that search is still running */
    uint64_t look_at;             /* tick at which to search again */
    /* The node that was last chosen to restore its archive, or NULL. */
    const struct seat *restorer;
};

/* State of a pending `recover --in-place` (recover_in_place.c). */
struct recovery {
    uint64_t requested_at; /* tick when we saw the request, or 0 */
    struct archive_look look;
    /* We fill these in when we accept the request. `marks` records how far each
     * of the other nodes had come, and `answer` is the text for the operator.
     * Both are owned. */
    struct mark *marks;
    size_t n_marks;
    struct buf answer;
    bool is_starting; /* we hold the answer until the new cluster serves */
};

#define LOGGED_REASONS 4

struct supervisor {
    struct supervisor_config cfg;
    enum phase phase;
    struct supervisor_status st;
    uint64_t waits_since;        /* last tick at which we were not waiting */
    uint64_t log_at;             /* tick at which to log the reason again */
    enum log_level logged_level; /* level at which we last logged it */
    /* Checksums of the last reasons that we have logged. */
    uint32_t logged[LOGGED_REASONS];
    size_t n_logged;       /* how many we have added to that ring */
    struct errmsg problem; /* why our node is not running */

    /* Something has happened that supervisor_step has to look at. */
    bool has_news;
    /* The current step has given the node or the server something to do. */
    bool has_acted;

    struct contacts all;
    struct seat_report *self; /* our own report; points to all.self->r */
    /* The last tick at which we could not rule out that some node has data. We
     * wait for a while after it before we create a new cluster. */
    uint64_t doubted_at;
    uint64_t doubted_call; /* number of our last request before that moment */
    uint64_t called_at;    /* last tick at which a node with data called us */
    /* The permission from `raftexample init` ends at this tick. */
    uint64_t permitted_until;

    /* These fields describe the running node. `leader` exists whenever `rn`
     * does, even if another node leads. */
    struct raftnode *rn; /* NULL while the node is closed */
    struct seat_leader *leader;
    uint64_t started_at; /* tick at which the node was started */
    /* We poll all peers after each election. This is the last term for which we
     * have done so. */
    uint64_t vetted_term;
    /* These two detect a leader that cannot commit: the last commit index that
     * we saw, and the last tick at which the node was not stuck. */
    uint64_t commit;
    uint64_t commit_at;
    bool is_guest_logged;
    bool holds_campaign; /* what history_check.c has last told the node */
    /* What the voters had shown when rollback_hold.c last started our node. */
    struct shown_logs shown;

    /* These fields track our request for a member id. */
    uint64_t post;            /* call number of the pending POST, or 0 */
    bool may_post;            /* it is time to repeat the request */
    struct seat_report reply; /* the leader's last response */
    /* Id of the member that had our URL when we first asked, or 0. Only used
     * for a log message. */
    uint64_t replaced;

    /* If the members have moved, this has their new URLs for the next start of
     * the node. Otherwise it is empty. The URLs are borrowed from the
     * contacts. */
    struct peer_set moved;
    /* If we have no members on record, we start the node with a list of just
     * ourselves. This is that list. */
    struct raftnode_peer alone;

    uint64_t reread_at; /* tick at which to retry after a disk read error */
    /* How many times in a row the node failed to start with an error that looks
     * like a bad sector. */
    int n_io_errors;

    struct guard_note note;
    struct bootstrap founding;
    struct recovery recovery;
};

static inline uint64_t supervisor_timeouts(const struct supervisor *w,
                                           uint64_t n)
{
    return n * w->cfg.election_ticks;
}

/* Note that we cannot rule out, at this moment, that some node has data. */
static inline void supervisor_doubt(struct supervisor *w)
{
    w->doubted_at = w->all.now;
    w->doubted_call = w->all.n_calls;
}

/* --- functions in supervisor.c --- */

/* Return whether we would accept a new member id from a leader in this
 * phase. */
bool phase_wants_seat(enum phase phase);

/* Switch to a new phase. This also updates our order to the server, and the
 * state in our report. */
void supervisor_enter(struct supervisor *w, enum phase phase);

/* Treat an error as fatal: if `rc` is negative, order the process to exit with
 * the message `em`, and return false. Otherwise return true. */
bool supervisor_check(struct supervisor *w, int rc, const struct errmsg *em);

/* Order the node to close, and mark our data as unusable in our report. `why`
 * and `detail` are joined to form the log message. */
void supervisor_give_up(struct supervisor *w, const char *why,
                        const char *detail);

/* Decide what to do with the data directory after it has been inspected or
 * rewritten. If the data is usable and was written under our URL, order the
 * node to open. */
void supervisor_use_directory(struct supervisor *w);

/* Return whether the server has carried out our last order to open or close the
 * node. */
bool supervisor_is_order_done(const struct supervisor *w);

/* Look at the data directory again, and decide what to do without a node. We
 * must be in a phase in which we would accept a new member id. */
void supervisor_decide_closed(struct supervisor *w, enum seat_recover request);

void peer_set_add(struct peer_set *set, uint64_t id, const char *url);

/* --- functions in wait_reasons.c --- */

/* Record what the process is waiting for, without logging it. */
void supervisor_set_reason(struct supervisor *w, enum waiting_cause cause,
                           const char *text);

/* Record what the process is waiting for. `fmt` is the message for the
 * operator. We log it when it is new or becomes a warning, and otherwise once
 * a minute. */
PRINTF_LIKE(3, 4)
void supervisor_say(struct supervisor *w, enum waiting_cause cause,
                    const char *fmt, ...);

/* Record that our running node reaches no majority. We do not log that, because
 * the node does so itself, also without --members. */
void supervisor_lack_majority(struct supervisor *w);

/* Update the status of a running node that is not cut off. */
void supervisor_report_progress(struct supervisor *w);

/* --- functions in own_report.c --- */

/* Return whether `rn` is the only voter of its cluster. */
bool votes_alone(const struct raftnode *rn);

/* Refresh our report from the running node. Does nothing if the node is
 * closed. */
void describe_node(struct supervisor *w);

/* Refresh our report one last time, from a node that is about to be freed. We
 * keep sending that report until we open the files again. */
void describe_ended_node(struct supervisor *w);

/* Fill in our report by reading the data directory. The node must be closed.
 * This is expensive, because it loads the whole store. */
void describe_files(struct supervisor *w);

/* List in our report the nodes whose writes a recovery would give up here. */
void describe_losers(struct supervisor *w);

/* Clear what our report shows about the log, the store and the members. */
void describe_nothing(struct supervisor *w);

/* --- functions in split_brain_guard.c --- */

/* Load the file `histories`, which has the reports that were blocking our node
 * when we last ran. If damage may have cost us one of them, mark the data as
 * unusable. After an error, the process has to exit. */
MUST_CHECK int guard_load(struct supervisor *w, struct errmsg *em);

/* Start a fresh `histories` file, after `leader` has given us a new member
 * id. */
void guard_begin_note(struct supervisor *w, const struct seat_report *leader);

/* Call this when the node has just started. We forget the reports that we
 * fetched earlier, and make clients wait until guard_tick has compared our
 * history with the other nodes. */
void guard_begin(struct supervisor *w);

/* Compare our history with the latest reports from the other nodes. We close
 * our node if it must not serve, and open it again when the conflict is
 * gone. */
void guard_tick(struct supervisor *w);

/* Our cluster may be about to grow, or our data may be from before it grew. We
 * cannot tell while most listed nodes are neither members nor answer, so the
 * startup check waits without a time limit. Returns one of those nodes in that
 * case, and otherwise NULL. */
const struct contact *guard_find_unmet(const struct supervisor *w);

/* Do the part of guard_tick for which clients or peers may be waiting. The node
 * must be running. */
void guard_step(struct supervisor *w);

/* --- functions in history_check.c --- */

/* Decide which peers the running node may listen to, and whether it may
 * campaign or vote. */
void history_check_step(struct supervisor *w);

/* Return whether a peer is waiting to be admitted, and history_check_step has
 * not seen that yet. */
bool history_check_has_newcomer(const struct supervisor *w);

/* Return whether we have heard from all listed nodes and members since our node
 * started. Each must have finished loading its data, or failed to answer. After
 * `n_timeouts` election timeouts, we stop waiting and return true. */
bool history_check_has_heard_all(const struct supervisor *w,
                                 uint64_t n_timeouts);

/* --- functions in rollback_hold.c --- */

/* Call this while no node leads. If the election depends on voters that were
 * rolled back, start our node or say what it waits for, and return true. */
bool rollback_hold_decide(struct supervisor *w, const struct census *s);

/* --- functions in split_brain_message.c --- */

/* Append a message about the conflict between `own` and `other`. For each of
 * the two histories, it says how to keep it and which writes that would lose.
 * The choice that disturbs least comes first. */
void conflict_explain(const struct contacts *all, const struct contact *own,
                      const struct contact *other, struct buf *out);

/* Pass the message from conflict_explain to supervisor_say. */
void conflict_say(struct supervisor *w, const struct contact *own,
                  const struct contact *other);

/* Call this before advising a recovery on `c`. That node may know of writes
 * that we cannot see, and its recovery would be refused, or would give them up.
 * If so, append a referral to its own advice, and return true. */
bool conflict_put_referral(const struct contacts *all, const struct contact *c,
                           struct buf *out);

/* Append which writes would be lost if we recovered the cluster from this node,
 * such as "60 writes on a, b, c". Appends nothing if none would be lost. */
void conflict_put_losses(const struct contacts *all, struct buf *out);

/* --- functions in recover_in_place.c --- */

/* Check whether the operator has requested a recovery, and return the request.
 * If we can refuse it without asking the other nodes, we do so and return
 * SEAT_RECOVER_NONE. */
enum seat_recover in_place_poll(struct supervisor *w);

/* Accept or refuse a request to recover. If we accept it, we order the node to
 * close so that in_place_run can do the work. Every node must have been polled
 * since the request arrived. */
void in_place_decide(struct supervisor *w, enum seat_recover request);

/* Turn our data into a new cluster. The operator's command gets its answer
 * once that serves. If this returns an error, the process has to exit. */
MUST_CHECK int in_place_run(struct supervisor *w, struct errmsg *em);

/* Append "raftexample recover" with the data directory of the node that sent
 * `r`, quoted for a shell. */
void in_place_put_recover(const struct seat_report *r, struct buf *out);

/* Append the shell command that recovers the cluster on the node that sent
 * `r`. */
void in_place_put_command(const struct seat_report *r, struct buf *out);

/* --- functions in leaderless.c --- */

/* Poll the other nodes, and use their latest reports to decide what to do:
 * recover, switch to new member URLs, ask for a member id, create a cluster, or
 * keep waiting. */
void leaderless_decide(struct supervisor *w, enum seat_recover request);

/* Poll the other nodes, and restart our node if the members have moved to new
 * URLs. This is for a leader that cannot commit, as it may be dialing old
 * URLs. */
void leaderless_follow_move(struct supervisor *w);

/* --- functions in url_change.c --- */

/* If the members have moved, restart our node with their new URLs and return
 * true. `leader` is the node that currently leads, or NULL. */
bool url_change_try(struct supervisor *w, const struct contact *leader);

/* Our data may be a copy taken from a node outside --members. Return whether
 * that node's report `r` shows that the copy is out of date. If the original
 * still has a leader, it can accept a write at any moment, so we return true
 * then too. */
bool url_change_has_outrun(const struct seat_report *r,
                           const struct seat_report *own);

/* Find a node at an old URL that may have writes which we would lose by moving.
 * Returns NULL if there is none. */
const struct contact *url_change_find_original(const struct supervisor *w);

/* --- functions in init_permission.c --- */

/* End the permission if a node turns out to have data, and show in our report
 * whether we still have it. */
void permission_update(struct supervisor *w);

/* --- functions in bootstrap.c --- */

/* If the search of the archive has finished, pick up its result. */
void bootstrap_poll_archive(struct supervisor *w);

/* Start searching --archive for an earlier cluster with our members, unless a
 * search is already running. Every node does this, because the node that would
 * create the cluster may not see the same archive. With `needs_state`, we load
 * the data for a restore. */
void bootstrap_look_at_archive(struct supervisor *w, bool needs_state);

/* Call this when the process starts without data. With --archive, our report
 * then objects to a new cluster, at least until we have searched the
 * archive. */
void bootstrap_begin(struct supervisor *w);

/* Call this when no node has data worth keeping. It picks the node that will
 * create or restore the cluster, and goes ahead if that is us.
 *
 * Reports arrive at different times, so one round does not prove that all nodes
 * were empty at the same moment. We therefore wait until the same processes
 * have answered again, to requests from after supervisor_doubt. */
void bootstrap_decide(struct supervisor *w, const struct census *s);

#endif /* SRC_AUTOPILOT_SUPERVISOR_INTERNAL_H */
