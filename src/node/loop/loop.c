/* The Ready loop: how a write becomes durable on a majority and is applied.
 * raftnode.h has the contract, and state.h the state of a node. The loop calls
 * the policies, which decide when things happen, through policies.h.
 *
 * The path of a PUT on the leader, if nothing fails:
 *
 *   requests.c       raftnode_submit checks the request and queues it
 *   proposals.c      the next raftnode_process proposes all queued requests
 *                    together, as entries at the end of raft's log
 *   ready.c          raft's next Ready has the entries, and messages with them
 *   send.c           the messages go to the followers
 *   wal_write.c      meanwhile, the entries are written here. When they are
 *                    durable, the leader counts its own copy; a follower sends
 *                    its acknowledgement
 *   peer_messages.c  raftnode_step processes the followers' acknowledgements
 *   apply.c          a majority has the entry: a later Ready has it as
 *                    committed, and the state machine applies it
 *   requests.c       the client gets its response
 *
 * What a crash of the leader loses depends on how far the entry has come:
 *
 *   neither sent nor written   the PUT
 *   sent or written            perhaps the PUT. The next leader commits the
 *                              entry if it has the entry
 *   on disk on a majority      nothing. Every later leader has the entry
 *                              [Raft 5.4.3]
 *
 * The client of a crashed leader gets no response, and must check whether the
 * PUT has succeeded, or repeat it. Otherwise, it gets the response when a
 * majority and this node have the entry on disk, and this node has applied it.
 * If request.respond_async is set, it gets the response when the entry is
 * proposed.
 *
 * A crash of a follower loses only entries that it has not acknowledged. The
 * leader sends them again.
 *
 * A new member is added in the same way as a key. Then:
 *
 *   apply.c             the new member is in the configuration, usually as a
 *                       learner, and the leader sends it the log
 *   snapshot_send.c     if old entries were dropped from the log, the leader
 *                       first sends a snapshot
 *   snapshot_receive.c  the new member receives the snapshot
 *   join_guard.c        the new member can vote
 *   learners.c          the leader makes it a voter
 *
 * What can fail:
 *
 *   no leader           the request waits, then gets ERR_NO_LEADER
 *   raft refuses        the request gets ERR_PROPOSAL_DROPPED
 *   the leader is lost  failover.c elects the next leader. requests_repeat_lost
 *                       in requests.c proposes the request again if its entry
 *                       is certainly lost. If this is not certain, the request
 *                       gets ERR_OUTCOME_UNKNOWN
 *   the disk is full    the write waits until there is space (disk_budget.h)
 *   a write fails       the node stops, and sends nothing more
 *   a write hangs       hung_disk.c: another member leads
 *   entries get lost    stalled_leader.c: another member leads
 *   a crash             persist_open reads the disk, and cuts off a write that
 *                       was not finished (wal/repair.h). raftnode_new resumes
 *                       from a snapshot and the entries after it; committed
 *                       ones are applied again
 *   the disk is lost    the member returns with --join, and does not vote until
 *                       it has everything that it had acknowledged
 *                       (join_guard.c). If it returns without --join,
 *                       peer_messages.c and bootstrap.c detect this. If only
 *                       the log is lost, persist_open refuses to start */

#include "src/node/loop/apply.h"
#include "src/node/loop/peer_messages.h"
#include "src/node/loop/ready.h"
#include "src/node/loop/requests.h"
#include "src/node/loop/send.h"
#include "src/node/loop/snapshot_receive.h"
#include "src/node/loop/snapshot_take.h"
#include "src/node/loop/wal_write.h"
#include "src/node/members/hooks.h"
#include "src/node/policy/hung_disk.h"
#include "src/node/policy/policies.h"
#include "src/node/policy/startup.h"
#include "src/node/state.h"

/* --- the input of raft --- */

/* Copy the current leader, role and term from raft. If any of them changed, we
 * repeat the pending ReadIndex requests and tell the policies. */
static void update_leadership(struct raftnode *rn)
{
    struct core_state now = core_state(rn);
    bool leader_changed = now.soft.lead != rn->soft.lead;

    if (!leader_changed && now.soft.role == rn->soft.role &&
        now.hard.term == rn->term) {
        return;
    }
    rn->soft = now.soft;
    rn->term = now.hard.term;
    reads_restart(&rn->reads);
    reads_restart_uncommitted(&rn->reads, now.hard.commit);
    if (raftnode_is_leader(rn)) {
        followers_begin_term(rn);
    }
    policies_on_election(rn, leader_changed);
    if (leader_changed) {
        leader_log_change(rn);
    }
}

/* If we have just become the leader, tell the state machine. We keep calling
 * machine.lead() until it succeeds. */
static void begin_to_lead(struct raftnode *rn)
{
    if (raftnode_is_leader(rn) && rn->led_in != rn->term &&
        rn->machine.lead(rn->machine.ctx)) {
        rn->led_in = rn->term;
    }
}

/* Pass all waiting input to raft. Our own entries and reads go first. Then come
 * membership changes and snapshots from other members, and finally the requests
 * of clients. */
static void feed_raft(struct raftnode *rn)
{
    update_leadership(rn);
    policies_step(rn);
    begin_to_lead(rn);
    members_step(rn);

    if (rn->parked.n > 0) {
        peer_messages_step_parked(rn);
    }
    snapshot_receive_progress(rn);

    if (!rn->startup.is_over || rn->startup.n_held > 0) {
        startup_step(rn);
    }
    requests_finish_reads(rn);
    requests_flush(rn);
}

/* --- the loop --- */

/* Do one step of raftnode_process. Returns false if there is nothing left to do
 * for now.
 *
 * We return after each piece of slow work. That way, any messages that it
 * produced are sent before we start on the next piece. */
static bool make_progress(struct raftnode *rn)
{
    feed_raft(rn);

    /* Take raft's next Ready. We send its messages first, so that the followers
     * write while we do. Its entries are queued for the steps below. */
    bool has_ready =
        rawnode_has_ready(rn->raw) && !hung_disk_ends_leadership(rn);
    if (has_ready) {
        ready_process(rn);
    }
    send_delayed(rn);

    /* Write the log. Once a write is on disk, send the acknowledgements and
     * votes that were waiting for it. */
    if (write_progress(rn)) {
        return true;
    }

    /* Work on a snapshot. We do this before applying entries, because a busy
     * node always has more to apply and would never get here. */
    if (snapshot_take_progress(rn)) {
        return true;
    }

    /* Apply committed entries, and answer their requests. */
    if (apply_progress(rn)) {
        return true;
    }

    /* Applying entries may have made room for a write that a follower forwarded
     * to us. */
    return has_ready || peer_messages_step_write(rn);
}

bool raftnode_process(struct raftnode *rn)
{
    ASSERT(!rn->is_processing);
    rn->is_processing = true;
    rn->applying.items_left = rn->cfg.turn_items;
    rn->machine.turn(rn->machine.ctx);
    policies_turn(rn);
    while (rn->condition == RAFTNODE_RUNNING && make_progress(rn)) {
    }
    addresses_check(rn);
    rn->is_processing = false;
    return rn->condition == RAFTNODE_RUNNING &&
           (rn->applying.items_left == 0 ||
            rn->machine.has_work(rn->machine.ctx));
}

/* --- ticks --- */

/* Repeat ReadIndex requests that got no response within an election timeout. If
 * requests time out sooner than two election timeouts, we repeat them after
 * half the request timeout instead. */
static void repeat_lost_reads(struct raftnode *rn)
{
    uint64_t ticks = min_u64(rn->cfg.election_ticks,
                             max_u64(rn->cfg.request_timeout_ticks / 2, 1));

    if (rn->now > ticks) {
        reads_repeat(&rn->reads, rn->now - ticks);
    }
}

void raftnode_tick(struct raftnode *rn)
{
    rn->now++;
    policies_tick(rn); /* this also ticks the raft core */
    if (rn->applied >= core_state(rn).hard.commit) {
        rn->last.applied = rn->now;
    }
    if (rn->soft.lead != RAFT_NONE) {
        rn->last.led = rn->now;
        (void)requests_watch_leader(rn);
    }
    repeat_lost_reads(rn);
    requests_expire(rn);
    members_tick(rn);
    rn->machine.tick(rn->machine.ctx);
}
