/* Declares the private state of src/node/members, and the functions that its
 * files share, grouped by file. The node calls into the folder through
 * hooks.h. */

#ifndef SRC_NODE_MEMBERS_STATE_H
#define SRC_NODE_MEMBERS_STATE_H

#include "proto/peer_hello.h"
#include "src/node/members/history_admission.h"
#include "src/node/members/hooks.h"
#include "src/node/members/members.h"
#include "src/node/state.h"

/* A node that was started with --moved has to announce its new URL to the
 * cluster. This is how far it has got (peer_addresses.c). */
enum moved_state {
    MOVED_NOT,         /* nothing to announce */
    MOVED_TO_ANNOUNCE, /* will announce the new URL when there is a leader */
    MOVED_ANNOUNCING,  /* `request` is in progress */
};

struct moved {
    struct raftnode *node;
    enum moved_state state;
    struct request request;
    uint64_t retry_at; /* after a failure, try again at this tick */
    /* We do a linearizable read before we propose our new URL. If the read has
     * not finished by this tick, we propose the URL anyway. */
    uint64_t propose_at;
    struct id_list ids; /* members to dial at their URLs in --cluster */
    /* If the URLs in --cluster lead to no leader, we set this to try the
     * recorded URLs for a while. */
    bool tries_recorded;
    /* The last tick at which we had a leader or switched URLs. */
    uint64_t dialed_at;
    bool has_moved;       /* the cluster has recorded an old URL for us */
    bool own_is_recorded; /* we have applied an entry with our URL */
    bool checked;         /* addresses_check has nothing left to do */
};

/* Remembers which member keeps the cluster from moving to the next feature
 * level, so that we log it only once (feature_levels.c). */
struct level_wait {
    uint64_t member; /* the member that we are waiting for, or 0 */
    const char *why; /* what is wrong with it; a static string */
    uint64_t since;  /* tick at which we first saw this reason */
    bool is_logged;  /* the reason was logged */
};

/* State of a node that was started with --join and an empty directory
 * (join_guard.c). */
struct joining {
    /* Request id of the no-op entry that we must apply before we may vote. It
     * is 0 if we are not joining. */
    uint64_t id;
    uint64_t proposed_in; /* term in which we last proposed the no-op entry */
    uint64_t retry_at;    /* tick at which to propose it again */
    uint64_t delay;       /* ticks between retries; doubles each time */
    uint64_t began_in;    /* term in which a leader first sent us data */
    bool is_logged;       /* we have logged why we do not vote */
};

/* A learner has caught up when it reaches a commit index that is one to two
 * election timeouts old. We keep those old indexes here (learners.c). */
struct learners {
    uint64_t reached; /* log index at which a learner has caught up */
    uint64_t next;    /* next value of `reached` */
    uint64_t next_at; /* tick at which `next` replaces `reached` */
};

/* What the other members' hellos say about a feature level. levels_summarize
 * returns this. */
struct announced_levels {
    uint64_t member;   /* a member that cannot use the level, or 0 */
    const char *why;   /* why it cannot; a static string */
    bool one_lacks_it; /* some member is missing the cluster id */
    /* The cluster id and level, if another member has told us. */
    struct cluster_identity known;
    size_t n_others;
};

/* Buffer size for the message that explains why we refused a membership change,
 * including the NUL (reconfig_check.c). */
#define REFUSAL_SIZE 400

struct members {
    struct admission *admissions; /* see history_admission.h; owned */
    size_t n_admissions;
    uint64_t vote_index_min; /* see admission_hold_votes */
    /* The commit indexes that our peers have reported (disk_rollback.c). */
    struct hello_peers peers;
    uint64_t lost_index; /* see rollback_lost_index */
    /* The first entry after the last restore or recovery. Its index is 0 if we
     * know of none, and its term is 0 until we have seen it committed. */
    struct entry_id after_restore;
    struct hello_upload upload;
    struct hello_archive archive;
    struct hello_protection protection;
    struct joining joining;
    struct learners learners;
    struct id_list
        to_greet; /* members for the next early_heartbeat_step; owned */
    struct id_list greeted; /* members greeted since the last tick; owned */
    bool was_cut_off;       /* result of raftnode_is_cut_off at the last tick */
    struct moved moved;
    /* Peers that have told us that we were removed. */
    struct id_list removal_reporters;
    uint64_t followed_at; /* last tick at which we were not the leader */
    /* The tick since which the cluster has had only two voters. */
    uint64_t two_voters_since;
    bool two_voters_logged;     /* we have warned about having two voters */
    char refusal[REFUSAL_SIZE]; /* why the last change was refused */
    /* If the cluster has only ever had one member, this is its id. It is 0 if
     * there were others, or if we do not know. */
    uint64_t sole_member;

    /* The remaining fields are mostly for cluster_id.c and feature_levels.c.
     * `origin` is the feature level that was the default when our data
     * directory was created. */
    uint64_t origin;
    bool lacks_first_entries; /* a snapshot has replaced the start of our log */
    uint64_t identity_index;  /* index of the entry with the cluster id */
    /* Index of the last entry that changed membership.logged, or 0. If a leader
     * overwrites that entry, we go back to `logged_before`. */
    uint64_t logged_index;
    struct cluster_identity logged_before;
    struct level_wait level_wait;
    /* Founding members that have not yet confirmed that they stored the cluster
     * id. Only applied confirmations count. */
    struct id_list awaited;
    uint64_t there_term; /* term in which we last confirmed the cluster id */
    /* The tick before which we do not propose level 3 again. */
    uint64_t level_retry_at;
    /* The tick at which we confirm the cluster id again, in case our last
     * confirmation was lost. */
    uint64_t there_retry_at;
    /* The tick since which some member has been missing the cluster id. */
    uint64_t identity_missed_since;
    /* The tick since which some member has been missing attributes. */
    uint64_t names_missed_since;

    /* Name of the member that was removed last, for log_replacement. */
    struct member_name last_removed;
};

/* --- membership.c: adding and removing members --- */

static inline bool change_adds_member(const struct conf_change *cc)
{
    return cc->type == CONF_CHANGE_ADD_NODE ||
           cc->type == CONF_CHANGE_ADD_LEARNER_NODE;
}

/* Load the list of members from a snapshot, or store it in one. */
void membership_restore(struct raftnode *rn, const struct raft_snapshot *snap);
void membership_save(const struct raftnode *rn, struct raft_snapshot *snap);

/* Apply a committed ConfChange or ConfChangeV2. membership_apply sets *id to
 * the id of the request that proposed the change, and returns the result for
 * that request. */
int membership_apply(struct raftnode *rn, const struct raft_entry *e,
                     uint64_t *id);
void membership_apply_v2(struct raftnode *rn, const struct raft_entry *e);

/* --- join_guard.c: a node that may have lost its disk does not vote --- */

/* Return whether the file NOTE_JOINING says that we were still joining when we
 * last stopped. Call this only during startup. */
bool join_guard_is_noted(struct raftnode *rn);

/* Find out whether we are joining, and record that in the file NOTE_JOINING.
 * Call this before anything else is written to disk. */
MUST_CHECK int join_guard_init(struct raftnode *rn,
                               const struct raftnode_recovered *found,
                               struct errmsg *em);

/* If we are joining, propose the no-op entry that ends joining, and retry from
 * time to time. */
void join_guard_step(struct raftnode *rn);

/* End joining if the applied ConfChange `e` allows this node to vote. */
void join_guard_applied(struct raftnode *rn, const struct raft_entry *e);

/* --- learners.c: new members that do not vote yet --- */

/* Return whether new members must be added as learners. */
bool learners_needed(const struct raftnode *rn);

/* Return whether the cluster has a learner that the leader will promote. */
bool learners_will_vote(const struct raftnode *rn);

/* Return whether a request to remove or demote a voter has to wait until a
 * learner is promoted, because we would otherwise lose the majority. */
bool learners_hold(const struct raftnode *rn, const struct request *req);

/* Check a client's request to promote or demote a member, and choose the type
 * of entry for it. Returns false if the member is already in the requested
 * state. */
bool learners_check(const struct raftnode *rn, struct request *req);

/* Keep the change `e` from promoting a permanent learner by accident. Takes
 * over the caller's reference to `e`, and returns either `e` or a corrected
 * copy. */
struct raft_entry *learners_keep(const struct raftnode *rn,
                                 struct raft_entry *e);
void learners_tick(struct raftnode *rn);

/* --- early_heartbeat.c: heartbeats that do not wait for a tick --- */

/* Greet the member `id` in the next early_heartbeat_step. */
void early_heartbeat_plan(struct raftnode *rn, uint64_t id);
void early_heartbeat_on_hello(struct raftnode *rn, const struct hello *h);

/* Call this after applying a membership change. */
void early_heartbeat_on_change(struct raftnode *rn);
void early_heartbeat_step(struct raftnode *rn);
void early_heartbeat_tick(struct raftnode *rn);

/* --- reconfig_check.c: no change may stop all writes --- */

/* Log a warning if there are only two voters. */
void majority_tick(struct raftnode *rn);

/* Return whether the member is connected. If we are the leader, it must also
 * have responded within the last election timeout. */
bool majority_has_contact(const struct raftnode *rn,
                          const struct roster_member *m);

/* Return whether this leader refuses the change, because it would stop all
 * writes. Call this immediately before the change is proposed. */
bool majority_refuses(struct raftnode *rn, const struct request *req);

/* Return whether the change has to wait, because we have just become leader and
 * do not know yet which voters are running. */
bool majority_holds(const struct raftnode *rn, const struct request *req);

/* Check a change that another member has forwarded. If it would stop all
 * writes, return an entry that only carries the refusal back. Otherwise return
 * a new reference to `e`. */
struct raft_entry *majority_filter_change(struct raftnode *rn,
                                          struct raft_entry *e);

/* Return whether `cc` is a refusal from majority_filter_change, not a real
 * change. If so, store its message for the client. */
bool majority_store_refusal(struct raftnode *rn, const struct conf_change *cc);

/* --- safe_to_restart.c: which members have caught up --- */

void readiness_tick(struct raftnode *rn);

/* Return whether we lead, and `m` is connected but has not caught up. */
bool readiness_is_behind(const struct raftnode *rn,
                         const struct roster_member *m);

/* Return whether member `id` lacks entries that we, as the leader, had already
 * committed an election timeout ago. */
bool readiness_stays_behind(const struct raftnode *rn, uint64_t id);

/* --- self_removal.c: a node that was removed --- */

void self_removal_begin(struct raftnode *rn);

/* If we were removed and a majority of the other voters has confirmed that,
 * stop the node. */
void self_removal_tick(struct raftnode *rn);

/* --- cluster_id.c: what distinguishes this cluster from others --- */

/* Find the cluster id and level in the data that we read from disk. Call this
 * before adding peers. Set `founds` if we are founding a new cluster, and pass
 * the result of levels_found as `adds_level`. */
void identity_recover(struct raftnode *rn,
                      const struct raftnode_recovered *found, bool founds,
                      bool adds_level);

/* Update the cluster id and level. Call identity_apply after applying a
 * ConfChange for the member `node_id`, and identity_restore when a snapshot
 * replaces our state. */
void identity_apply(struct raftnode *rn, const struct raft_entry *e,
                    uint64_t node_id);
void identity_restore(struct raftnode *rn, const struct raft_snapshot *snap);

/* Confirm that we have stored a new cluster's id, if that is still awaited. As
 * the leader, also propose the id or the next level when it is due. */
void identity_tick(struct raftnode *rn);

/* If a new cluster has no id yet, run identity_tick without waiting for the
 * next tick. The id must exist before a client adds a second member. */
void identity_step(struct raftnode *rn);

/* --- feature_levels.c: beginning level 3 --- */

/* Propose to use level 3, if this node leads and all members support it. */
void levels_tick(struct raftnode *rn);

/* Return the log entry with which a new cluster begins to use level 3. The
 * caller owns one reference. */
struct raft_entry *levels_founding_entry(void);

/* Return whether the caller must add levels_founding_entry to the log of a new
 * cluster. If `found` has that entry uncommitted, and we no longer accept level
 * 3, we remove it. */
bool levels_found(const struct raftnode *rn, struct raftnode_recovered *found);

/* Check whether all other members support `level`. If one does not, or is not
 * connected, the result names it and gives the reason. */
struct announced_levels levels_summarize(const struct raftnode *rn,
                                         uint64_t level);

/* If a member has kept the cluster from using `level` for a long time, log its
 * name and the reason. */
void levels_log_waiting(struct raftnode *rn,
                        const struct announced_levels *announced,
                        uint64_t level);

/* --- attributes.c: names, client URLs and abilities of members --- */

/* If this node leads, write changed attributes of members to the log. */
void attributes_tick(struct raftnode *rn);

/* If any member's attributes have changed, attach them to `entry`, which the
 * leader is about to propose. */
void attributes_add(struct raftnode *rn, struct buf *entry);

/* attributes_apply reads the attributes of members from an entry or a
 * snapshot. attributes_save writes them to a snapshot. */
void attributes_apply(struct raftnode *rn, struct bytes in);
void attributes_save(const struct raftnode *rn, struct raft_snapshot *snap);

/* Return the number of members with a recorded name or client URL. */
uint64_t attributes_known(const struct raftnode *rn);

/* Return the number of members with a recorded release. */
uint64_t attributes_recorded(const struct raftnode *rn);

/* --- peer_addresses.c: where members are dialed, and how they move --- */

void addresses_init(struct raftnode *rn);
void addresses_release(struct raftnode *rn);

/* Tell the transport at which URL to dial the member `id`. It is fine if the
 * transport already knows the member. */
void addresses_dial(struct raftnode *rn, uint64_t id);

/* Bring the transport's list of peers in line with the current members. */
void addresses_reset_peers(struct raftnode *rn);

/* Call this when the log entry at `index` has recorded a URL for the member
 * `id`. Pass 0 as `index` if the URL comes from a snapshot. */
void addresses_recorded(struct raftnode *rn, uint64_t id, uint64_t index);

/* addresses_is_announcement returns whether `req` is our internal request to
 * announce our new URL. addresses_check_announcement returns whether we still
 * have to propose that URL. */
bool addresses_is_announcement(const struct raftnode *rn,
                               const struct request *req);
bool addresses_check_announcement(struct raftnode *rn, int *rc);
void addresses_tick(struct raftnode *rn);

/* --- cluster_flag_check.c: whether the data belongs to this cluster --- */

/* Return whether `id` is the only member in the snapshot and throughout the log
 * that we read from disk. */
bool directory_is_of_one(const struct raftnode_recovered *found, uint64_t id);

/* Return ERR_INVALID if our data cannot belong to the cluster given in
 * --cluster. `em` then has the complete message for the operator. */
MUST_CHECK int cluster_flag_check(const struct raftnode_config *cfg,
                                  const struct raftnode_recovered *found,
                                  struct errmsg *em);

/* --- history_admission.c --- */

/* Notice peers that have fallen silent. */
void admission_tick(struct raftnode *rn);

/* --- disk_rollback.c --- */

/* Load what we know of our peers' logs. Returns ERR_INVALID if an earlier run
 * has found that our own log lacks entries. With --members, the node starts,
 * but has failed with SITUATION_ENTRIES_LOST unless raftnode_seat.shown has
 * these entries. */
MUST_CHECK int rollback_init(struct raftnode *rn,
                             const struct raftnode_recovered *found,
                             struct errmsg *em);

/* Notice that we have caught up after our disk was rolled back. */
void rollback_tick(struct raftnode *rn);

/* Find the last restore or recovery in the snapshot that replaces our state. */
void rollback_restore(struct raftnode *rn, const struct raft_snapshot *snap);

/* Notice that we have applied the first entry after that restore. */
void rollback_step(struct raftnode *rn);

/* Return the indexes in `h`, or none if they may refer to other logs than those
 * of our cluster. */
struct kept_indexes rollback_read_hello(const struct raftnode *rn,
                                        const struct hello *h);

/* Return whether a peer remembers a commit index from us that is beyond the end
 * of our log. */
bool rollback_has_happened(const struct raftnode *rn,
                           const struct kept_indexes *kept);

/* Remember the commit indexes that the peer `id` has reported, and check
 * whether our disk was rolled back. If it was, the node fails, unless it has a
 * fixed id and is still joining. */
void rollback_check(struct raftnode *rn, uint64_t id,
                    const struct kept_indexes *kept);

#endif /* SRC_NODE_MEMBERS_STATE_H */
