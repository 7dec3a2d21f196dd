/* Manages the members of the cluster, their votes and URLs, and the cluster id.
 *
 * src/node/members/hooks.h has the functions that the node itself calls. */

#ifndef SRC_NODE_MEMBERS_MEMBERS_H
#define SRC_NODE_MEMBERS_MEMBERS_H

#include "proto/features.h"
#include "src/node/raftnode.h"

/* Name of a small file that exists while this node joins a cluster and must not
 * vote yet (joining.c). */
#define NOTE_JOINING "joining"

/* Record that the peer `from` has removed this node. The node stops with
 * RAFTNODE_REMOVED when a majority of the other voters has reported this. */
void members_report_removed(struct raftnode *rn, uint64_t from);

/* Record that the peer `from` does not know this node. The report only confirms
 * an earlier removal. A peer that is behind also sends it to new members. */
void members_report_unknown(struct raftnode *rn, uint64_t from);

/* Process the hello of a peer that hello_check has accepted. Call this before
 * any message that follows the hello. A node with --members fails with
 * SITUATION_ENTRIES_LOST if the hello shows that its disk was set back. */
void members_report_hello(struct raftnode *rn, const struct hello *h);

/* Return the URL at which the other members dial this node, or NULL if it is
 * not known. Borrowed until the next call that changes the node. */
const char *members_own_url(const struct raftnode *rn);

/* Return the cluster id and the level that this node sends to its peers.
 * Borrowed. */
const struct cluster_identity *members_identity(const struct raftnode *rn);

/* Return whether the founding member `id` has not confirmed the cluster id yet
 * (identity.c). */
bool members_awaits(const struct raftnode *rn, uint64_t id);

/* Fill in the description of this node that it sends to other members when it
 * connects (proto/hello.h). The caller adds the process number, the name and
 * the URLs for clients. */
void members_hello(const struct raftnode *rn, struct hello *out);

/* Modules tell the other members about themselves in the hello. Each of these
 * functions sets one part of it, for all later hellos of this node. */
struct hello_archive;
struct hello_protection;
struct hello_upload;
void members_announce_upload(struct raftnode *rn, const struct hello_upload *u);
void members_announce_archive(struct raftnode *rn,
                              const struct hello_archive *a);
void members_announce_protection(struct raftnode *rn,
                                 const struct hello_protection *p);

/* Return the highest level (proto/cluster_identity.h) that this node accepts
 * for its cluster. */
uint64_t members_highest_level(const struct raftnode *rn);

/* Return whether all members have the feature `f`, including those that are
 * down. If not, and `why` is not NULL, store an explanation for clients there.
 * It takes up to LEVEL_TEXT_MAX bytes. */
bool members_can(const struct raftnode *rn, enum feature f, char *why);

/* Get the release and the limits of the member `id`. Returns true if they come
 * from the member's present hello. Otherwise they come from the log, and are
 * all 0 if it has no record of the member. */
bool members_get_abilities(const struct raftnode *rn, uint64_t id,
                           struct abilities *out);

/* What a member still needs before it can help to form a majority of voters. */
enum member_lack {
    MEMBER_LACKS_NOTHING,
    MEMBER_LACKS_CONNECTION,
    MEMBER_LACKS_SNAPSHOT,
    MEMBER_LACKS_ENTRIES,
    MEMBER_LACKS_VOTE, /* has caught up, but does not vote yet */
};

struct member_state {
    uint64_t id;
    enum member_lack lacks;
    uint64_t entries; /* number of log entries that the member lacks */
    uint64_t seconds; /* estimated time to catch up; 0 if unknown */
    bool may_restart; /* writes continue while the member restarts */
};

/* State of all members, in ascending order of their ids. */
struct members_state {
    struct member_state *items;
    size_t n;
    int spare; /* number of voters that may fail; < 0: no majority */
    /* Set if this node leads. Only a leader can determine which members have
     * caught up. On other nodes, `spare` may be too high, and `may_restart` is
     * reliable only if it is false. */
    bool is_known;
};
void members_get_state(const struct raftnode *rn, struct members_state *out);
void members_state_release(struct members_state *st);

/* Return whether the cluster has only two voters, and no learner that will
 * become the third. If so, `em` gets a warning for the operator. */
bool members_warning(const struct raftnode *rn, struct errmsg *em);

/* Return a line for clients that explains why the last membership change was
 * refused with ERR_UNHEALTHY. Borrowed until the next refusal. */
const char *members_explain_refusal(const struct raftnode *rn);

/* Explain to clients, in one line, why the cluster is not at level 3 yet
 * (proto/cluster_identity.h). */
void members_explain_level(const struct raftnode *rn, char out[LEVEL_TEXT_MAX]);

/* --- for a leader that changes the members by itself (src/seats) --- */

/* Return the URL at which the member `id` is dialed, or NULL. */
const char *addresses_dialed(const struct raftnode *rn, uint64_t id);

/* Return a member other than `except` at this URL. Its id is 0 if none is.
 * Prefers a connected one, because one can move to the URL of a lost one. */
struct roster_member addresses_holder(const struct raftnode *rn,
                                      const char *url, uint64_t except);

/* Return whether writes would stop if member `id` were removed. */
bool majority_needs(const struct raftnode *rn, uint64_t id);

/* Return the state of one member. An unknown id lacks a connection. */
struct member_state readiness_of(const struct raftnode *rn, uint64_t id);

/* Return the term in which raft leads now, or 0. Unlike raftnode_leading_term,
 * this takes into account the messages since the last raftnode_process. */
uint64_t members_leading_term(const struct raftnode *rn);

/* Return whether a change that is proposed now is appended to this node's log,
 * and follows the applied ones directly. */
bool members_may_change(const struct raftnode *rn);

/* Return whether the cluster was founded with --members. */
bool members_began_with_seats(const struct raftnode *rn);

#endif /* SRC_NODE_MEMBERS_MEMBERS_H */
