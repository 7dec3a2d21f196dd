/* Keeps a node with --members from listening to a peer with another history.
 *
 * After machines were cloned or set back, two nodes can have the same cluster
 * id, but different entries under the same term and index. Raft cannot notice
 * that, and would count the acknowledgements and votes of such a peer. So we
 * ignore a peer's messages until src/seats has compared the two histories.
 *
 *   from        to          when
 *   any         UNCOMPARED  a hello comes from a new process, or claims that
 *                           our log was longer (old_image.c)
 *   UNCOMPARED  ADMITTED    the histories are on one line (admission_decide)
 *   any         PARTED      they are not (admission_decide)
 *   any         ABSENT      the peer is disconnected and silent, so it may
 *                           follow another leader meanwhile
 *   ABSENT      UNCOMPARED  it sends something again
 *
 * Raft repeats the messages that we drop. Peers without --members send no
 * reports to compare, so we have no record of them, and listen to them. */

#ifndef SRC_NODE_MEMBERS_ADMISSION_H
#define SRC_NODE_MEMBERS_ADMISSION_H

#include "src/base/common.h"

struct raftnode;

enum admission_state {
    ADMISSION_UNCOMPARED,
    ADMISSION_ADMITTED,
    ADMISSION_PARTED,
    ADMISSION_ABSENT,
};

/* What the last hello of a peer says about committed entries (old_image.c). */
struct kept_indexes {
    uint64_t its;  /* on its own disk */
    uint64_t ours; /* on our disk, as far as it has seen */
};

struct admission {
    uint64_t id;
    uint64_t process;
    enum admission_state state;
    uint64_t since;    /* tick at which it last became UNCOMPARED */
    uint64_t heard_at; /* tick of its last hello or message */
    struct kept_indexes kept;
};

/* Return the record at position `i`, or NULL after the last one. It is valid
 * until the node gets a hello or a tick. */
const struct admission *admission_at(const struct raftnode *rn, size_t i);

/* Return whether we listen to the messages of the member `id`. */
bool admission_is_granted(const struct raftnode *rn, uint64_t id);

/* Pass the result of a comparison with the peer `id`. The node may then find
 * that its own disk was set back, and fail with SITUATION_ENTRIES_LOST. */
void admission_decide(struct raftnode *rn, uint64_t id, bool is_on_one_line);

#endif /* SRC_NODE_MEMBERS_ADMISSION_H */
