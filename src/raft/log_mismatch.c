/* Detects when the logs of two nodes contradict each other.
 *
 * Raft assumes that a node never loses an entry that it has acknowledged. That
 * fails if a disk loses data, or if a node really belongs to another group.
 * Such a node could reject the same append forever, and could help elect a
 * leader that lacks committed entries.
 *
 * A follower notices the problem in rawnode_check_log, which compares the
 * leader's messages with the local log. A leader notices it when a member
 * acknowledges entries that do not exist, or rejects an entry that it
 * acknowledged earlier (step_leader.c).
 *
 * Counterpart: none; etcd panics, or keeps trying forever. */

#include "src/raft/raft_internal.h"
#include "src/raft/rawnode.h"

/* We stop voting after this many messages have contradicted our log. One
 * message is not enough, because it may come from a wrong sender. A real leader
 * will repeat its messages. */
#define MISMATCHES_MAX 3

/* The leader has the entry `theirs`. Fail if we have committed a different
 * entry at that index. This cannot happen in a healthy group, because a leader
 * has all committed entries [Raft 5.4.3]. */
static int check_entry(const struct raft_log *l, struct entry_id theirs,
                       struct errmsg *em)
{
    uint64_t own = 0;

    if (theirs.index > l->committed ||
        raft_log_term(l, theirs.index, &own) != 0 || own == theirs.term) {
        return 0;
    }
    return errmsg_text(em, ERR_LOG_MISMATCH,
                       "committed entry %" PRIu64 " has term %" PRIu64
                       " on this node, but term %" PRIu64 " on the leader",
                       theirs.index, own, theirs.term);
}

static int check_append(const struct raft_log *l, const struct raft_message *m,
                        struct errmsg *em)
{
    struct entry_id theirs = {m->log_term, m->index};
    int rc = check_entry(l, theirs, em);

    for (size_t i = 0;
         rc == 0 && i < m->entries.len && theirs.index < l->committed; i++) {
        theirs = entry_id_of(m->entries.items[i]);
        rc = check_entry(l, theirs, em);
    }
    return rc;
}

/* A snapshot lists where its most recent terms begin. Check the first and the
 * last entry of each term against our log. We skip this if our log ends in term
 * 1: it then holds only the bootstrap entries, which are safe to replace. */
static int check_terms(const struct raft_log *l, const struct raft_snapshot *s,
                       struct errmsg *em)
{
    int rc = 0;

    if (s == nullptr || raft_log_last_entry_id(l).term <= 1) {
        return 0;
    }
    for (size_t i = 0; rc == 0 && i < s->n_terms; i++) {
        struct entry_id first = s->terms[i];
        uint64_t end =
            i + 1 < s->n_terms ? s->terms[i + 1].index - 1 : s->index;
        struct entry_id last = {first.term, min_u64(end, l->committed)};

        if (first.index <= last.index) {
            rc = check_entry(l, first, em);
            rc = rc < 0 ? rc : check_entry(l, last, em);
        }
    }
    return rc;
}

/* A heartbeat never carries a commit index beyond what we have acknowledged. So
 * if that index is past the end of our log, we have lost entries [raft-rules
 * HB-2]. */
static int check_heartbeat(const struct raft_log *l,
                           const struct raft_message *m, struct errmsg *em)
{
    uint64_t last = raft_log_last_index(l);

    if (m->commit <= last) {
        return 0;
    }
    return errmsg_text(em, ERR_LOG_MISMATCH,
                       "the log ends at index %" PRIu64
                       ", but this node has acknowledged index %" PRIu64,
                       last, m->commit);
}

int rawnode_check_log(const struct rawnode *raw, const struct raft_message *m,
                      struct errmsg *em)
{
    const struct raft *r = &raw->raft;

    if (m->term < r->term) {
        return 0; /* the sender is no longer the leader */
    }
    switch (m->type) {
    case RAFT_MSG_APP:
        return check_append(&r->log, m, em);
    case RAFT_MSG_SNAP:
        return check_terms(&r->log, m->snapshot, em);
    case RAFT_MSG_HEARTBEAT:
        return check_heartbeat(&r->log, m, em);
    }
    return 0;
}

void raft_count_mismatch(struct raft *r, uint64_t from)
{
    if (r->n_mismatches < MISMATCHES_MAX &&
        tracker_progress(&r->trk, from) != nullptr) {
        r->n_mismatches++;
    }
}

bool raft_has_lost_data(const struct raft *r)
{
    return r->n_mismatches == MISMATCHES_MAX;
}
