/* Data of a node about the members of its cluster, and the functions that the
 * files of this folder share, grouped by file. src/node/members/hooks.h has the
 * functions that the node calls. */

#ifndef SRC_NODE_MEMBERS_STATE_H
#define SRC_NODE_MEMBERS_STATE_H

#include "proto/hello.h"
#include "src/node/members/admission.h"
#include "src/node/members/hooks.h"
#include "src/node/members/members.h"
#include "src/node/state.h"

/* Progress of a node that was started with --moved, and announces its new URL
 * to the cluster (addresses.c). */
enum moved_state {
    MOVED_NOT,         /* nothing to announce */
    MOVED_TO_ANNOUNCE, /* will announce the new URL when there is a leader */
    MOVED_ANNOUNCING,  /* `request` is in progress */
};

struct moved {
    struct raftnode *node;
    enum moved_state state;
    struct request request;
    uint64_t retry_at; /* tick at which to announce the URL again */
    /* The node first reads which URLs the cluster has recorded. At this tick,
     * it proposes its new URL even if the read has not ended. */
    uint64_t propose_at;
    struct id_list ids;   /* members to dial at their URLs in --cluster */
    bool tries_recorded;  /* for now, dial `ids` at their recorded URLs */
    uint64_t dialed_at;   /* last tick with a leader, or with other URLs */
    bool has_moved;       /* the recorded URL of this node is outdated */
    bool own_is_recorded; /* an entry records the URL of this node */
    bool checked;         /* --cluster was compared with recorded URLs */
};

/* The member that keeps the cluster from using the next level
 * (proto/cluster_identity.h). */
struct level_wait {
    uint64_t member; /* member that cannot use the next level; 0: none */
    const char *why; /* why `member` cannot use the next level; static text */
    uint64_t since;  /* first tick at which `why` applied to `member` */
    bool is_logged;  /* the reason was logged */
};

/* State of a node that was started with --join and an empty directory
 * (joining.c). */
struct joining {
    uint64_t id; /* id of the entry after which this node may vote; 0: now */
    uint64_t proposed_in; /* term in which the entry `id` was last proposed */
    uint64_t retry_at;    /* tick at which to propose the entry `id` again */
    uint64_t delay;       /* half the ticks to wait after the next proposal */
    uint64_t began_in;    /* term of the leader that sent the first entries */
    bool is_logged;       /* the reason for not voting was logged */
};

/* Earlier commit indexes, by which the leader decides whether a learner has
 * caught up (learners.c). */
struct learners {
    uint64_t reached; /* log index at which a learner has caught up */
    uint64_t next;    /* next value of `reached` */
    uint64_t next_at; /* tick at which `next` replaces `reached` */
};

/* Result of levels_summarize about the other members. */
struct announced_levels {
    uint64_t member;   /* member that cannot use the level; 0: none */
    const char *why;   /* why `member` cannot use the level; static text */
    bool one_lacks_it; /* a member does not have the cluster id */
    /* Id and level of the cluster, from another member. */
    struct cluster_identity known;
    size_t n_others;
};

/* Size of the text that explains a refused membership change, with the
 * terminating NUL (majority.c). */
#define REFUSAL_SIZE 400

struct members {
    struct admission *admissions; /* see admission.h; owned */
    size_t n_admissions;
    struct hello_peers peers; /* see old_image.c */
    bool was_set_back;        /* old_image.c has logged its warning */
    struct hello_upload upload;
    struct hello_archive archive;
    struct hello_protection protection;
    struct joining joining;
    struct learners learners;
    bool was_cut_off; /* result of raftnode_is_cut_off at the last tick */
    struct moved moved;
    struct id_list removal_reporters; /* peers that have removed this node */
    uint64_t followed_at; /* last tick at which this node did not lead */
    /* Last tick at which no warning about two voters was due. */
    uint64_t two_voters_since;
    bool two_voters_logged;     /* the warning about two voters was logged */
    char refusal[REFUSAL_SIZE]; /* why the last change was refused */
    /* Id of the only member that the cluster has ever had. 0 if there were
     * others, or if this is unknown. */
    uint64_t sole_member;

    /* The following fields are for identity.c and levels.c. `origin` is the
     * level that was the default when the data directory was created. */
    uint64_t origin;
    bool lacks_first_entries; /* the first entries are only in a snapshot */
    uint64_t identity_index;  /* index of the entry with the cluster id */
    /* Index of the last entry that has changed membership.logged, or 0. If a
     * leader replaces the entry, `logged_before` is restored. */
    uint64_t logged_index;
    struct cluster_identity logged_before;
    struct level_wait level_wait;
    /* Founding members that have not confirmed the cluster id yet, according to
     * the applied entries. */
    struct id_list awaited;
    uint64_t there_term; /* term in which this node last confirmed the id */
    /* The following fields are ticks. */
    /* When to propose again that the cluster uses level 3. */
    uint64_t level_retry_at;
    /* When to report to the cluster again that this node has stored the cluster
     * id. The first report may have been lost. */
    uint64_t there_retry_at;
    uint64_t identity_missed_since; /* a member has lacked the id since then */
    uint64_t names_missed_since;    /* a member has lacked names since then */

    struct member_name last_removed; /* for the log */
};

/* --- membership.c: adding and removing members --- */

static inline bool change_adds_member(const struct conf_change *cc)
{
    return cc->type == CONF_CHANGE_ADD_NODE ||
           cc->type == CONF_CHANGE_ADD_LEARNER_NODE;
}

/* Replace the members by those in `snap`, or save them in `snap`. */
void membership_restore(struct raftnode *rn, const struct raft_snapshot *snap);
void membership_save(const struct raftnode *rn, struct raft_snapshot *snap);

/* Apply a committed ConfChange or ConfChangeV2. membership_apply stores the id
 * of the request in *id, and returns the outcome of the request. */
int membership_apply(struct raftnode *rn, const struct raft_entry *e,
                     uint64_t *id);
void membership_apply_v2(struct raftnode *rn, const struct raft_entry *e);

/* --- joining.c: a node that may have lost its disk does not vote --- */

/* Return whether this node was joining when it stopped, according to the file
 * NOTE_JOINING. Call this only during the start. */
bool joining_is_noted(struct raftnode *rn);

/* Determine whether this node is joining, and store that in a note (notes.h).
 * Call this before anything else is written to disk. */
MUST_CHECK int joining_init(struct raftnode *rn,
                            const struct raftnode_recovered *found,
                            struct errmsg *em);

/* If this node is joining, propose the log entry that ends joining. Waits
 * before it proposes the entry again. */
void joining_step(struct raftnode *rn);

/* End joining if the applied ConfChange `e` allows this node to vote. */
void joining_applied(struct raftnode *rn, const struct raft_entry *e);

/* --- learners.c: new members that do not vote yet --- */

/* Return whether new members must be added as learners. */
bool learners_needed(const struct raftnode *rn);

/* Return whether the cluster has a learner that the leader will promote. */
bool learners_will_vote(const struct raftnode *rn);

/* Return whether the change must wait until a learner has become a voter.
 * Without this learner, too few voters would remain for a majority. */
bool learners_hold(const struct raftnode *rn, const struct request *req);

/* Check a client's request that gives a vote to a member, or takes it away.
 * Returns whether to propose the change. */
bool learners_check(const struct raftnode *rn, struct request *req);

/* Keep the change `e` from promoting a permanent learner by accident. Returns
 * `e` or a corrected copy to propose. Takes ownership of the reference to
 * `e`. */
struct raft_entry *learners_keep(const struct raftnode *rn,
                                 struct raft_entry *e);
void learners_tick(struct raftnode *rn);

/* --- majority.c: no change may stop all writes --- */

/* Log a warning if there are only two voters. */
void majority_tick(struct raftnode *rn);

/* Return whether the member is connected and, if this node leads, has responded
 * within the last election timeout. */
bool majority_has_contact(const struct raftnode *rn,
                          const struct roster_member *m);

/* Return whether this leader refuses the change, because it would stop all
 * writes. Call this immediately before the change is proposed. */
bool majority_refuses(struct raftnode *rn, const struct request *req);

/* Return whether the change must wait while a new leader detects which voters
 * run. */
bool majority_holds(const struct raftnode *rn, const struct request *req);

/* Return the entry to propose for a change that another member has forwarded:
 * `e`, or only an error message if the change would stop all writes. */
struct raft_entry *majority_filter_change(struct raftnode *rn,
                                          struct raft_entry *e);

/* Return whether `cc` changes nothing, and only contains an error message from
 * majority_filter_change. If so, store the message for the client. */
bool majority_store_refusal(struct raftnode *rn, const struct conf_change *cc);

/* --- readiness.c: which members have caught up --- */

void readiness_tick(struct raftnode *rn);

/* --- leaving.c: a node that was removed --- */

void leaving_begin(struct raftnode *rn);

/* Stop the node if a majority of the others has reported its removal. */
void leaving_tick(struct raftnode *rn);

/* --- identity.c: what distinguishes this cluster from others --- */

/* Determine the id and the level of the cluster from the recovered data, before
 * peers are added. `founds` is set on a node that founds a cluster.
 * `adds_level` is the result of levels_found. */
void identity_recover(struct raftnode *rn,
                      const struct raftnode_recovered *found, bool founds,
                      bool adds_level);

/* Update the id and the level of the cluster. Call identity_apply when a
 * ConfChange of the member `node_id` is applied, and identity_restore when a
 * snapshot replaces the state. */
void identity_apply(struct raftnode *rn, const struct raft_entry *e,
                    uint64_t node_id);
void identity_restore(struct raftnode *rn, const struct raft_snapshot *snap);

/* Confirm a new cluster id. A leader also proposes the id, or the next
 * level. */
void identity_tick(struct raftnode *rn);

/* Call identity_tick at once if a new cluster has no id yet. The id must exist
 * before a client adds a second member. */
void identity_step(struct raftnode *rn);

/* --- levels.c: beginning level 3 --- */

/* Propose to use level 3, if this node leads and all members support it. */
void levels_tick(struct raftnode *rn);

/* Return the log entry with which a new cluster begins to use level 3. The
 * caller owns one reference. */
struct raft_entry *levels_founding_entry(void);

/* Return whether the log of a new cluster must begin with
 * levels_founding_entry. Removes this entry from `found` if this node no longer
 * accepts level 3. */
bool levels_found(const struct raftnode *rn, struct raftnode_recovered *found);

/* Return whether the other members support `level`. If one does not, or is not
 * connected, the result names it. */
struct announced_levels levels_summarize(const struct raftnode *rn,
                                         uint64_t level);

/* Log which member does not support `level`, if the cluster has waited for this
 * member for long. */
void levels_log_waiting(struct raftnode *rn,
                        const struct announced_levels *announced,
                        uint64_t level);

/* --- attributes.c: names, client URLs and abilities of members --- */

/* If this node leads, write changed attributes of members to the log. */
void attributes_tick(struct raftnode *rn);

/* Append the changed attributes of members to an entry that the leader is
 * going to propose. */
void attributes_add(struct raftnode *rn, struct buf *entry);

/* attributes_apply reads the attributes of members from an entry or a
 * snapshot. attributes_save writes them to a snapshot. */
void attributes_apply(struct raftnode *rn, struct bytes in);
void attributes_save(const struct raftnode *rn, struct raft_snapshot *snap);

/* Return the number of members with a recorded name or client URL. */
uint64_t attributes_known(const struct raftnode *rn);

/* Return the number of members with a recorded release. */
uint64_t attributes_recorded(const struct raftnode *rn);

/* --- addresses.c: where members are dialed, and how they move --- */

void addresses_init(struct raftnode *rn);
void addresses_release(struct raftnode *rn);

/* Tell the transport where to dial member `id`, which it may already know. */
void addresses_dial(struct raftnode *rn, uint64_t id);

/* Make the current members the peers of the transport. */
void addresses_reset_peers(struct raftnode *rn);

/* Process a new URL of the member `id` from the entry at `index`, or from a
 * snapshot if `index` is 0. */
void addresses_recorded(struct raftnode *rn, uint64_t id, uint64_t index);

/* addresses_is_announcement returns whether `req` announces the new URL of this
 * node. addresses_check_announcement returns whether to propose the URL. */
bool addresses_is_announcement(const struct raftnode *rn,
                               const struct request *req);
bool addresses_check_announcement(struct raftnode *rn, int *rc);
void addresses_tick(struct raftnode *rn);

/* --- directory_check.c: whether the data belongs to this cluster --- */

/* Return whether `id` is the only member, and was the only one since the
 * beginning of the log. */
bool directory_is_of_one(const struct raftnode_recovered *found, uint64_t id);

/* Return ERR_INVALID if the data cannot belong to the cluster in --cluster.
 * `em` is then the complete message for the operator. */
MUST_CHECK int directory_check(const struct raftnode_config *cfg,
                               const struct raftnode_recovered *found,
                               struct errmsg *em);

/* --- admission.c --- */

/* Notice peers that have fallen silent. */
void admission_tick(struct raftnode *rn);

/* --- old_image.c --- */

struct kept_indexes old_image_read_hello(const struct raftnode *rn,
                                         const struct hello *h);

/* Return whether the peer has seen committed entries here that we now lack. */
bool old_image_is_short(const struct raftnode *rn, struct kept_indexes kept);

/* Remember the index of the peer `id`. If our own log is short, a node with
 * --members fails, and any other node warns. */
void old_image_check(struct raftnode *rn, uint64_t id,
                     struct kept_indexes kept);

#endif /* SRC_NODE_MEMBERS_STATE_H */
