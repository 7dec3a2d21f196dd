/* Makes a node with --members ignore peers whose history differs from ours.
 *
 * After machines were cloned or rolled back, two nodes can have the same
 * cluster id, but different entries under the same term and index. Raft cannot
 * notice that, and would count the acknowledgements and votes of such a peer.
 * So we ignore a peer's messages until src/autopilot has compared the two
 * histories.
 *
 *   from        to          when
 *   any         UNCOMPARED  a hello comes from a new process, or claims that
 *                           our log used to be longer (disk_rollback.c)
 *   UNCOMPARED  ADMITTED    Raft can reconcile the histories (admission_decide)
 *   any         PARTED      Raft cannot reconcile them (admission_decide)
 *   any         ABSENT      the peer is disconnected and silent, so it may
 *                           follow another leader meanwhile
 *   ABSENT      UNCOMPARED  the peer sends something again
 *
 * Dropping messages does no harm, because Raft repeats them. We only hold on to
 * the last heartbeat, so that a node that has just started need not wait for
 * the next one to learn who leads. Peers that run without --members send no
 * reports that we could compare, so we always listen to them. */

#ifndef SRC_NODE_MEMBERS_HISTORY_ADMISSION_H
#define SRC_NODE_MEMBERS_HISTORY_ADMISSION_H

#include "proto/peer_hello.h"

struct raftnode;

enum admission_state {
    ADMISSION_UNCOMPARED,
    ADMISSION_ADMITTED,
    ADMISSION_PARTED,
    ADMISSION_ABSENT,
};

/* The commit indexes from a peer's last hello. disk_rollback.c uses them to
 * detect that a disk was rolled back. */
struct kept_indexes {
    uint64_t its;             /* highest committed index on the peer's disk */
    struct hello_peers peers; /* what it remembers of the other members */
};

/* A heartbeat that arrived before its sender was admitted. */
struct held_heartbeat {
    uint64_t term; /* 0 if there is none */
    uint64_t commit;
    uint64_t at; /* tick at which it arrived */
};

struct admission {
    uint64_t id;
    uint64_t process;
    enum admission_state state;
    uint64_t since;    /* tick at which the state last became UNCOMPARED */
    uint64_t heard_at; /* tick of the peer's last hello or message */
    uint64_t term;     /* our term when we last admitted the peer */
    bool is_doubted;   /* see admission_doubt */
    struct kept_indexes kept;
    /* See admission_set_first_call. We reset this to 0 whenever the state
     * becomes UNCOMPARED. */
    uint64_t first_call;
    struct held_heartbeat heartbeat;
};

/* Iterate over our records of peers. Returns record number `i`, or NULL if
 * there are no more. The pointer is valid until the next hello or tick. */
const struct admission *admission_at(const struct raftnode *rn, size_t i);

/* Return whether we listen to the messages of the member `id`. */
bool admission_is_granted(const struct raftnode *rn, uint64_t id);

/* The comparison needs a report that is newer than the peer's hello.
 * src/autopilot numbers its requests for reports, and records here the first
 * number that it uses after that hello. */
void admission_set_first_call(struct raftnode *rn, uint64_t id, uint64_t call);

/* Report the result of comparing our history with the peer `id`. Set
 * `is_on_one_line` if Raft can reconcile the two. Once the peer is admitted,
 * its hello may prove that our disk was rolled back. The node then fails with
 * SITUATION_ENTRIES_LOST. */
void admission_decide(struct raftnode *rn, uint64_t id, bool is_on_one_line);

/* Ignore the votes of the peer `id`, or count them again. */
void admission_doubt(struct raftnode *rn, uint64_t id, bool is_doubted);

/* Ignore requests for our vote from candidates whose log ends before `index`.
 * With 0, Raft alone decides. */
void admission_hold_votes(struct raftnode *rn, uint64_t index);

#endif /* SRC_NODE_MEMBERS_HISTORY_ADMISSION_H */
