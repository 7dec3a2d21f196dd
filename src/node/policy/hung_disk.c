/* Reacts to a disk that does not finish a write to the log. Cloud disks can
 * hang for seconds or minutes, and then continue as if nothing had happened.
 *
 * If a write takes longer than half an election timeout, raftnode_healthy
 * returns false, and new writes from clients have to wait. If we are the
 * leader, we hand over to a member that has already stored the entries in this
 * write.
 *
 * If the write takes longer than a whole election timeout, we do not campaign.
 * As the leader, we stop sending, so that the others elect a new leader. After
 * that we refuse requests, because clients can use another member. If that
 * lasts, the APIs also end their watches (raftnode_is_left_behind).
 *
 * When the disk responds again, we continue where we left off.
 *
 * An idle leader does not write to its log, so it would not notice a hung disk,
 * even if a member is waiting for its snapshot. In that situation we append
 * empty entries, to tell a hung disk from a snapshot that is just large.
 *
 * A large entry can exceed these limits even on a healthy disk, so we extend
 * them in proportion to the size of the write.
 *
 * If the log was deleted or moved, we react as if the disk were hanging, but
 * refuse clients at once. We also treat a disk as hanging while it has no space
 * for the next write. */

#include "src/node/policy/hung_disk.h"

#include "src/base/bounds.h"
#include "src/base/size_text.h"
#include "src/base/warning.h"
#include "src/node/propose.h"
#include "src/node/machine_services.h"
#include "src/node/state.h"

/* A disk that writes fewer bytes per second counts as hanging. */
#define SLOWEST_DISK_BYTES (16 * MiB)

void hung_disk_begin_write(struct raftnode *rn)
{
    const struct raft_entries *v = &rn->writer.entries;
    uint64_t bytes = 0;

    for (size_t i = 0; i < v->len; i++) {
        bytes += v->items[i]->len;
    }
    rn->writer.began_at = rn->now;
    rn->writer.size_ticks = bytes * 1000 / SLOWEST_DISK_BYTES / rn->cfg.tick_ms;
}

/* Return how long the current write has been running, minus the time that we
 * allow for its size. */
static uint64_t writing_ticks(const struct raftnode *rn)
{
    uint64_t ticks = rn->now - rn->writer.began_at;

    return rn->writer.phase == PHASE_WRITING && ticks > rn->writer.size_ticks
               ? ticks - rn->writer.size_ticks
               : 0;
}

static bool is_slow(const struct raftnode *rn)
{
    return writing_ticks(rn) > rn->cfg.election_ticks / 2;
}

bool hung_disk_blocks_writes(const struct raftnode *rn)
{
    return rn->writer.is_gone || rn->writer.lacks_space || is_slow(rn);
}

bool hung_disk_stops_ticks(const struct raftnode *rn)
{
    return writing_ticks(rn) > rn->cfg.election_ticks;
}

/* Return whether another member could lead. */
static bool has_other_voters(const struct raftnode *rn)
{
    return rn->conf_state.voters.n + rn->conf_state.voters_outgoing.n > 1;
}

bool hung_disk_ends_leadership(const struct raftnode *rn)
{
    return hung_disk_stops_ticks(rn) && raftnode_is_leader(rn) &&
           has_other_voters(rn);
}

bool hung_disk_redirects_clients(const struct raftnode *rn)
{
    return rn->writer.is_gone ||
           ((hung_disk_stops_ticks(rn) || rn->writer.lacks_space) &&
            rn->soft.lead != RAFT_NONE && rn->soft.lead != rn->id);
}

uint64_t hung_disk_awaited_index(const struct raftnode *rn)
{
    const struct raft_entries *v = &rn->writer.entries;

    return v->len > 0 ? v->items[v->len - 1]->index
                      : memory_storage_last_index(&rn->log);
}

/* Return whether to test the disk by writing an empty entry. If a member has
 * been waiting for our snapshot, we cannot otherwise tell whether the snapshot
 * is just large or the disk hangs. */
static bool must_probe(const struct raftnode *rn)
{
    bool could_hand_over = raftnode_is_leader(rn) && has_other_voters(rn);
    bool delays_member = raftnode_needs_snapshot(rn) &&
                         rn->take.state != TAKE_NONE && !rn->take.is_done;
    bool is_log_idle = rn->writer.phase == PHASE_IDLE &&
                       rn->now - rn->writer.began_at > rn->cfg.election_ticks;

    return could_hand_over && delays_member && is_log_idle;
}

static void log_hung_disk(struct raftnode *rn, bool is_hung)
{
    struct errmsg em;

    if (is_hung) {
        (void)errmsg_text(
            &em, 0,
            "the disk does not answer: a write of the log has taken more "
            "than %" PRIu64 " ms",
            rn->cfg.election_ticks / 2 * rn->cfg.tick_ms);
        (void)advise(&rn->cfg.advisor, SITUATION_DISK_HANGS, 0, &em);
        log_warn(rn->lg, "%s", em.text);
    } else {
        log_info(rn->lg, "the disk answers again, after about %" PRIu64 " ms",
                 (rn->now - rn->writer.hung_since) * rn->cfg.tick_ms);
    }
}

void raftnode_warn_of_full_disk(const struct raftnode *rn,
                                struct warning_list *list)
{
    const struct volume *v = rn->disk.volume;

    if (v->plan.is_full) {
        warning_add(list, WARNING_DISK_FULL,
                    "no room: the disk is full on member %s (its log takes "
                    "%s, and its snapshots %s)",
                    raftnode_name(rn, rn->id).text,
                    size_text_of(v->use.log).text,
                    size_text_of(v->use.snapshots).text);
    }
}

void hung_disk_tick(struct raftnode *rn)
{
    bool is_hung;

    if (rn->disk.is_in_place != nullptr) {
        rn->writer.is_gone = !rn->disk.is_in_place(rn->disk.ctx);
    }
    is_hung = is_slow(rn) && !rn->writer.is_gone;
    if (is_hung != rn->writer.is_hung) {
        rn->writer.is_hung = is_hung;
        log_hung_disk(rn, is_hung);
    }
    if (is_hung) {
        rn->writer.hung_since = rn->writer.began_at;
    }
    if (!hung_disk_redirects_clients(rn)) {
        rn->last.disk_served = rn->now;
    }
    if (must_probe(rn)) {
        propose_empty(rn);
    }
}
