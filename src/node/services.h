/* What a node offers to its state machine, beyond raftnode.h. machine.h has the
 * calls in the other direction, and propose.h adds entries to the log.
 *
 * Pointers to parts of the node are valid until raftnode_free, unless a comment
 * says otherwise. */

#ifndef SRC_NODE_SERVICES_H
#define SRC_NODE_SERVICES_H

#include "src/base/log.h"
#include "src/base/member_name.h"
#include "src/node/raftnode.h"
#include "src/raft/rawnode.h"

/* --- the node and its surroundings --- */

/* Return the configuration, with the defaults filled in. */
const struct raftnode_config *raftnode_get_config(const struct raftnode *rn);

const struct logger *raftnode_logger(const struct raftnode *rn);

const struct machine *raftnode_machine(const struct raftnode *rn);

/* Return the report, which the state machine must keep up to date. */
struct machine_report *raftnode_machine_report(struct raftnode *rn);

/* Return the number of ticks since the start. */
uint64_t raftnode_now(const struct raftnode *rn);

/* --- members and leadership --- */

/* Return the voters, borrowed until the next entry or snapshot is applied. */
const struct id_list *raftnode_voters(const struct raftnode *rn);

/* Get what the member `id`, which may be this node, reports about itself.
 * Returns false if the member is not connected. */
bool raftnode_peer_hello(const struct raftnode *rn, uint64_t id,
                         struct hello *out);

/* Return whether the member `id` is this node, or is connected to it. */
bool raftnode_is_connected(const struct raftnode *rn, uint64_t id);

/* Return what messages call the member `id`, whether it runs or not. An id that
 * is no member has no name, so get the name before a removal. */
struct member_name raftnode_name(const struct raftnode *rn, uint64_t id);

/* Return the current term if this node leads, otherwise 0. */
uint64_t raftnode_leading_term(const struct raftnode *rn);

/* Return whether the node is shutting down, was removed or has failed. The
 * state machine must then propose no entries of its own. */
bool raftnode_is_ending(const struct raftnode *rn);

/* --- the log --- */

/* The last entry that was applied completely. */
struct applied_entry {
    uint64_t index;
    uint64_t term;
    uint64_t level; /* level of the cluster after the entry */
};

struct applied_entry raftnode_applied(const struct raftnode *rn);

uint64_t raftnode_commit_index(const struct raftnode *rn);

/* Return the last entry in the log, which may be uncommitted. */
struct entry_id raftnode_last_entry(const struct raftnode *rn);

/* Return whether the node is still applying entries that it had committed
 * before its start. */
bool raftnode_is_replaying(const struct raftnode *rn);

/* Return whether the entries that were applied since raftnode_applied_bytes
 * returned `since` fill more than half of the window of replication (flow.h).
 */
bool raftnode_has_applied_much(const struct raftnode *rn, uint64_t since);

/* Return whether the log has the entry of level 3. Followers can store it, and
 * send commands, before it is on the disk of their leader. */
bool raftnode_may_log_commands(const struct raftnode *rn);

/* Pass the entries that are not applied yet to scan_cb. Results are those of
 * rawnode_scan_log. */
MUST_CHECK int raftnode_scan_unapplied(const struct raftnode *rn, void *ctx,
                                       rawnode_entries_cb *scan_cb);

/* Report that the state machine applied the entry at `index` before a restart,
 * which proves that the entry is committed. */
void raftnode_report_committed(struct raftnode *rn, uint64_t index);

/* --- requests of clients --- */

/* Let writes and linearizable reads wait while the owner of the node checks
 * that no other node has a newer history. Raft continues meanwhile. */
void raftnode_hold_clients(struct raftnode *rn, bool holds);

/* Keep the node from standing for election, because its owner has not heard
 * from all nodes yet, or knows of writes that this log lacks. It still votes.
 */
void raftnode_hold_campaign(struct raftnode *rn, bool holds);

/* Return the id for the next request of this node, which is never 0.
 *
 * A node answers a request when it applies an entry with its id, so no other
 * process of any member may use that id. A member id has 64 bits itself, and
 * does not fit into it. Each process therefore counts up from its own random
 * number of 62 bits. After a billion requests each, two processes have an id in
 * common with a probability of 1 in 2 billion. A wrong answer also requires
 * that both use this id at the same moment. */
uint64_t raftnode_new_request_id(struct raftnode *rn);

/* Return this node's request whose entry has this id and term, or NULL. */
struct request *raftnode_find_request(const struct raftnode *rn, uint64_t id,
                                      uint64_t term);

/* Like raftnode_find_request, for an entry that has been applied. The caller
 * must pass the request to raftnode_finish. */
struct request *raftnode_take_request(struct raftnode *rn, uint64_t id,
                                      uint64_t term);

/* Remove the request from all lists, then call its callback. */
void raftnode_finish(struct raftnode *rn, struct request *req, int rc);

/* --- snapshots and the disk --- */

struct snapshot_activity {
    uint64_t newest_bytes; /* size of the content of the newest snapshot */
    bool is_saving;        /* a frozen state is being written */
    bool is_paused; /* the pause between periodic snapshots is not over */
};

struct snapshot_activity raftnode_snapshot_activity(const struct raftnode *rn);

/* Take a snapshot soon, even if the log is short. Unlike
 * raftnode_request_snapshot, this may be called while an entry is being
 * applied. */
void raftnode_schedule_snapshot(struct raftnode *rn);

/* Report that a backup begins (1) or ceases (-1) to read the newest snapshot.
 * On a small volume, the next snapshot is postponed meanwhile. */
void raftnode_count_readers(struct raftnode *rn, int change);

/* Drop the first entry from the log in memory, so that each new member begins
 * with a snapshot. */
void raftnode_drop_first_entry(struct raftnode *rn);

/* Return the budget for the disk, which is never NULL. */
const struct volume *raftnode_volume(const struct raftnode *rn);

/* Read or store the note `name`, a small file with one number (notes.h). 0
 * means that there is no file. Used only during the start. */
int raftnode_read_note(struct raftnode *rn, const char *name, uint64_t *value,
                       struct errmsg *em);
int raftnode_set_note(struct raftnode *rn, const char *name, uint64_t value,
                      struct errmsg *em);

/* Delete the note `name`, a small file (notes.h), with the next write of the
 * log. `name` must be static. */
void raftnode_end_note(struct raftnode *rn, const char *name);

/* --- log lines and failures --- */

/* Return the level at which to log the effect of an entry. It is debug for
 * entries of the past: those that we apply again after a restart, and with
 * --members those from before this node has joined. */
enum log_level log_level_of_change(const struct raftnode *rn);

#define log_change(rn, ...)                                                    \
    LOG_IF(raftnode_logger(rn), log_level_of_change(rn), __VA_ARGS__)

/* Stop the node, and keep the reason and a message for the operator. Later
 * calls have no effect, except for a failure after RAFTNODE_REMOVED. */
void raftnode_fail(struct raftnode *rn, enum raftnode_condition condition,
                   const char *fmt, ...) PRINTF_LIKE(3, 4);

/* Stop the node with RAFTNODE_FAILED, and add the advice for `s` to the
 * message. */
void raftnode_fail_with_advice(struct raftnode *rn, enum situation s,
                               const char *fmt, ...) PRINTF_LIKE(3, 4);

/* Return the message of RAFTNODE_FAILED, or NULL if the node has not failed. */
const char *raftnode_why_failed(const struct raftnode *rn);

#endif /* SRC_NODE_SERVICES_H */
