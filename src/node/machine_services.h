/* Functions that a state machine may call on its node, in addition to those in
 * raftnode.h. For calls in the other direction, see state_machine.h. To add
 * entries to the log, see propose.h.
 *
 * Returned pointers are valid until raftnode_free, unless a comment says
 * otherwise. */

#ifndef SRC_NODE_MACHINE_SERVICES_H
#define SRC_NODE_MACHINE_SERVICES_H

#include "src/base/log.h"
#include "src/base/member_name.h"
#include "src/node/raftnode.h"
#include "src/raft/rawnode.h"

/* --- the node and its surroundings --- */

/* Return the configuration, with the defaults filled in. */
const struct raftnode_config *raftnode_get_config(const struct raftnode *rn);

const struct logger *raftnode_logger(const struct raftnode *rn);

const struct machine *raftnode_machine(const struct raftnode *rn);

/* Return the struct through which the state machine reports to the node. The
 * state machine must keep it up to date. */
struct machine_report *raftnode_machine_report(struct raftnode *rn);

/* Return the number of ticks since the start. */
uint64_t raftnode_now(const struct raftnode *rn);

/* --- members and leadership --- */

/* Return the voters. The list is valid until we apply the next entry or
 * snapshot. */
const struct id_list *raftnode_voters(const struct raftnode *rn);

/* Get what the member `id`, which may be this node, reports about itself.
 * Returns false if the member is not connected. */
bool raftnode_peer_hello(const struct raftnode *rn, uint64_t id,
                         struct hello *out);

/* Return whether the member `id` is this node, or is connected to it. */
bool raftnode_is_connected(const struct raftnode *rn, uint64_t id);

/* Return whether we are connected to too few voters to elect a leader. We
 * cannot tell whether the others are down, or whether we are cut off. So the
 * words for this state blame nobody. */
bool raftnode_lacks_majority(const struct raftnode *rn);
#define NO_MAJORITY_CAUSE "this node reaches no majority of the voters"
#define NO_MAJORITY_REMEDY                                                     \
    "check its network, and start any members that are down"

/* Add a warning to `list` if our disk is full (src/base/warning.h). */
struct warning_list;
void raftnode_warn_of_full_disk(const struct raftnode *rn,
                                struct warning_list *list);

/* Return the name to use for member `id` in messages. The member need not be
 * running. We forget the name when a member is removed, so get it before
 * that. */
struct member_name raftnode_name(const struct raftnode *rn, uint64_t id);

/* Return the current term if this node leads, otherwise 0. */
uint64_t raftnode_leading_term(const struct raftnode *rn);

/* Return whether the node is shutting down, was removed or has failed. If so,
 * the state machine must not propose any more entries for itself. */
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

/* Return whether we are still replaying entries that were committed before the
 * node restarted. */
bool raftnode_is_replaying(const struct raftnode *rn);

/* Return whether we have applied a large amount of entries since
 * raftnode_applied_bytes returned `since`. Large means more than half of the
 * flow control window (flow_control.h). */
bool raftnode_has_applied_much(const struct raftnode *rn, uint64_t since);

/* Return whether our log has reached feature level 3, which allows commands. On
 * the leader this is true as soon as it has proposed the level. Followers may
 * store that entry and send commands before it is on the leader's disk. */
bool raftnode_may_log_commands(const struct raftnode *rn);

/* Pass all entries that are not applied yet to scan_cb. Returns the result of
 * rawnode_scan_log. */
MUST_CHECK int raftnode_scan_unapplied(const struct raftnode *rn, void *ctx,
                                       rawnode_entries_cb *scan_cb);

/* Report that the state machine applied the entry at `index` before a restart,
 * which proves that the entry is committed. */
void raftnode_report_committed(struct raftnode *rn, uint64_t index);

/* --- requests of clients --- */

/* Make writes and linearizable reads wait, or let them continue. The program
 * holds them while it checks that no other node has newer data. Raft keeps
 * running meanwhile. */
void raftnode_hold_clients(struct raftnode *rn, bool holds);

/* Forbid or allow this node to stand for election. It can still vote. The
 * program forbids it until it has heard from all nodes, or if it knows of
 * writes that our log lacks. */
void raftnode_hold_campaign(struct raftnode *rn, bool holds);

/* Return the id for our next request, which is never 0.
 *
 * We answer a request when we apply an entry with its id, so ids must be unique
 * across all processes of all members. We cannot include the member id, which
 * takes 64 bits by itself. Instead, each process counts up from a random 62-bit
 * number. If two processes each make a billion requests, the chance that they
 * share an id is 1 in 2 billion. Even then, a wrong answer is only possible if
 * both use that id at the same moment. */
uint64_t raftnode_new_request_id(struct raftnode *rn);

/* Find the request that proposed the entry with this id and term. Returns NULL
 * if the entry did not come from one of our requests. */
struct request *raftnode_find_request(const struct raftnode *rn, uint64_t id,
                                      uint64_t term);

/* Like raftnode_find_request, but also remove the request from its queue. Use
 * this when applying the entry, and then pass the request to
 * raftnode_finish. */
struct request *raftnode_take_request(struct raftnode *rn, uint64_t id,
                                      uint64_t term);

/* Remove the request from all lists, then call its callback. */
void raftnode_finish(struct raftnode *rn, struct request *req, int rc);

/* --- snapshots and the disk --- */

struct snapshot_activity {
    uint64_t newest_bytes; /* size of the newest snapshot's content */
    bool is_saving;        /* we are writing a snapshot file */
    bool is_paused;        /* it is too soon for the next periodic snapshot */
};

struct snapshot_activity raftnode_snapshot_activity(const struct raftnode *rn);

/* Take a snapshot soon, even if the log is short. Unlike
 * raftnode_request_snapshot, this may be called while an entry is being
 * applied. */
void raftnode_schedule_snapshot(struct raftnode *rn);

/* Call this with 1 when a backup starts to read the newest snapshot, and with
 * -1 when it stops. If disk space is short, we postpone the next snapshot while
 * it reads. */
void raftnode_count_readers(struct raftnode *rn, int change);

/* Drop the first entry from the log in memory. This forces every new member to
 * start from a snapshot. */
void raftnode_drop_first_entry(struct raftnode *rn);

/* Return how much disk space the node uses and may use. Never NULL. */
const struct volume *raftnode_volume(const struct raftnode *rn);

/* Read or write the number in the small file `name` (note_files.h). The value 0
 * stands for a missing file. Use these only during startup. */
int raftnode_read_note(struct raftnode *rn, const char *name, uint64_t *value,
                       struct errmsg *em);
int raftnode_set_note(struct raftnode *rn, const char *name, uint64_t value,
                      struct errmsg *em);

/* Delete the small file `name` (note_files.h) as part of the next log write.
 * `name` must be a static string. */
void raftnode_end_note(struct raftnode *rn, const char *name);

/* --- log lines and failures --- */

/* Return the log level for reporting what an entry did. Old entries are not
 * news, so they get LOG_DEBUG. That applies to entries that we replay after a
 * restart. With --members, it also applies to entries from before we joined. */
enum log_level log_level_of_change(const struct raftnode *rn);

#define log_change(rn, ...)                                                    \
    LOG_IF(raftnode_logger(rn), log_level_of_change(rn), __VA_ARGS__)

/* Stop the node with `condition`, and store a message for the operator. Only
 * the first call counts, except that RAFTNODE_FAILED overrides
 * RAFTNODE_REMOVED. */
void raftnode_fail(struct raftnode *rn, enum raftnode_condition condition,
                   const char *fmt, ...) PRINTF_LIKE(3, 4);

/* Stop the node with RAFTNODE_FAILED, and add the advice for `s` to the
 * message. */
void raftnode_fail_with_advice(struct raftnode *rn, enum situation s,
                               const char *fmt, ...) PRINTF_LIKE(3, 4);

/* If the node has failed, return the message that says why. Otherwise return
 * NULL. */
const char *raftnode_why_failed(const struct raftnode *rn);

#endif /* SRC_NODE_MACHINE_SERVICES_H */
