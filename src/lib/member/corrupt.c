/* Checks that all members have the same state (see program.h).
 *
 * Applying the same log only gives equal states if the members start out equal,
 * and if they all apply commands in the same way. To check this, each member
 * reports these values in its hello (proto/peer_hello.h):
 *
 *   first   a checksum of the state that it had when it founded the group
 *   sum     the program's checksum at a later entry
 *           (src/node/checksum_exchange.h)
 *   behind  whether it is slow to receive or apply commands */

#include "proto/peer_hello.h"
#include "src/lib/member/entry.h"
#include "src/lib/member/program.h"
#include "src/node/checksum_exchange.h"
#include "src/node/policy/catch_up.h"
#include "src/node/propose.h"
#include "src/node/machine_services.h"
#include "src/node/storage/note_files.h"
#include "src/node/storage/persist.h"

#define NOTE_FIRST "first-state"

/* All three are in election timeouts. We compare checksums every CHECK, or
 * every CHECK_QUIET if there were no new commands. A member counts as behind if
 * it takes longer than BEHIND to apply a committed entry. */
#define CHECK       10
#define CHECK_QUIET 600
#define BEHIND      2

/* Reduce a checksum to a nonzero number that fits into a hello. */
static uint64_t announced(uint64_t sum)
{
    return 1 + sum % UINT64_C(999999999999999999);
}

static uint64_t call_checksum(struct program *p)
{
    member_set_caller(p->rn);
    uint64_t sum = p->o.checksum(p->o.ctx);

    member_set_caller(nullptr);
    return sum;
}

/* --- the first state --- */

/* Return a checksum of the current state, or 0 if the state cannot be saved. We
 * use the program's checksum() if it has one, and otherwise hash what save()
 * writes. The two kinds cannot be compared, so we set the lowest bit for the
 * first kind. */
static uint64_t first_sum(struct program *p)
{
    bool has_own = p->o.checksum != nullptr;
    uint64_t sum = has_own ? call_checksum(p) : saved_sum(p);

    return sum == 0 && !has_own ? 0 : (announced(sum) / 4 + 1) * 2 + has_own;
}

static bool differ(uint64_t a, uint64_t b)
{
    return a != 0 && b != 0 && a % 2 == b % 2 && a != b;
}

static bool has_commands(const struct raft_entries *log)
{
    for (size_t i = 0; i < log->len; i++) {
        if (log->items[i]->type == RAFT_ENTRY_NORMAL &&
            entry_mark_of(raft_entry_data(log->items[i])) != ENTRY_UNKNOWN) {
            return true;
        }
    }
    return false;
}

/* If we are founding the group, write down a checksum of the program's initial
 * state. If we have done so before, check that the program starts with the same
 * state again. */
static int check_first(struct program *p,
                       const struct raftnode_recovered *found,
                       struct errmsg *em)
{
    struct raftnode *rn = p->rn;
    uint64_t *first = &p->report->first_sum;
    bool is_unused = p->o.applied == 0 && !has_commands(&found->entries);

    p->is_founding = is_unused && !p->cfg->join;
    if (found->snapshot != nullptr || p->o.applied != 0) {
        return 0;
    }
    if (p->is_founding) {
        *first = first_sum(p);
        return raftnode_set_note(rn, NOTE_FIRST, *first, em);
    }
    /* There is no snapshot yet, so we will replay the log on top of the
     * program's current state. That must be the state that it first had. */
    return is_unused || *first == 0 || !differ(*first, first_sum(p))
               ? 0
               : errmsg_text(em, ERR_INVALID,
                             "the program has another state than at its first "
                             "start, and the library has not saved that one "
                             "yet: start with the same state");
}

int corrupt_start(struct program *p, const struct raftnode_recovered *found,
                  struct errmsg *em)
{
    const struct persist_options *d = p->recovers;
    struct raftnode *rn = p->rn;
    uint64_t *first = &p->report->first_sum;
    int rc;

    /* In a recovery the node has no disk, so we access the notes directly. */
    if (d != nullptr) {
        rc = note_read(d->fs, d->snap_dir, NOTE_FIRST, first, em);
        rc = rc < 0 ? rc : check_first(p, found, em);
        /* The replay will also apply uncommitted commands, and a program with
         * its state on disk keeps them. Write a note so that this member cannot
         * return to its old group. */
        return rc < 0 ? rc
                      : note_write(d->fs, d->snap_dir, NOTE_RECOVERING, 1, em);
    }
    rc = raftnode_read_note(rn, NOTE_FIRST, first, em);
    return rc < 0 ? rc : check_first(p, found, em);
}

/* Fail this member if another founder started with a different state. We stop
 * checking once we have applied a command, or once there is a leader and a
 * majority has our state. If a founder with a different state starts after
 * that, only that founder fails. */
static void compare_founders(struct program *p)
{
    struct raftnode *rn = p->rn;
    uint64_t own = p->report->first_sum;
    uint64_t other = RAFT_NONE;
    size_t n_equal = 1;
    struct hello h;

    for (size_t i = 0; i < p->cfg->n_cluster; i++) {
        uint64_t id = p->cfg->cluster[i].id;

        if (id != raftnode_id(rn) && raftnode_peer_hello(rn, id, &h)) {
            n_equal += h.first_sum == own;
            other = differ(own, h.first_sum) ? id : other;
        }
    }
    if (own == 0 || p->last != 0 ||
        (raftnode_leader(rn) != RAFT_NONE && n_equal > p->cfg->n_cluster / 2)) {
        p->is_founding = false;
    } else if (other != RAFT_NONE) {
        raftnode_fail(rn, RAFTNODE_FAILED,
                      "this member and member %" PRI_MEMBER
                      " begin with different states: start with empty "
                      "directories, list only the member with the right "
                      "state, and add the others. If the states are only "
                      "saved differently, set checksum",
                      other);
    }
}

void corrupt_turn(struct program *p)
{
    struct raftnode *rn = p->rn;

    /* Drop the first log entry, so that new members get a snapshot. Otherwise
     * they would replay the log on top of whatever state they have. We wait for
     * an entry from a leader, because the node needs the first one until then
     * (src/node/policy/bootstrap.c). */
    if (raftnode_last_entry(rn).term > 1) {
        raftnode_drop_first_entry(rn);
    }
    if (p->is_founding) {
        compare_founders(p);
    }
}

/* --- later states --- */

void corrupt_compare(void *program, uint64_t index)
{
    struct program *p = program;
    struct raftnode *rn = p->rn;

    /* While we replay the log, a state on disk may be ahead of `index`, so its
     * checksum would not match. */
    if (p->o.checksum == nullptr || index < p->o.applied ||
        raftnode_is_replaying(rn)) {
        return;
    }
    member_end_batch(rn);
    p->report->checked = index;
    p->report->sum = announced(call_checksum(p));
    p->checked_last = p->last;
}

static void maybe_propose_check(struct program *p)
{
    struct raftnode *rn = p->rn;
    bool is_quiet = p->report->checked != 0 && p->last == p->checked_last;
    uint64_t pause = (is_quiet ? CHECK_QUIET : CHECK) * p->cfg->election_ticks;
    bool is_due = raftnode_now(rn) >= p->check_at + pause;

    if (is_due && roster_size(raftnode_roster(rn)) > 1 &&
        may_propose_change(rn)) {
        p->check_at = raftnode_now(rn);
        checksums_propose(rn);
    }
}

/* Fail this member if a majority agrees on a different checksum. */
static void compare_with_voters(struct program *p)
{
    struct raftnode *rn = p->rn;
    uint64_t right;
    enum checksums_verdict verdict = checksums_compare(rn, &right);

    if (verdict == CHECKSUMS_MAJORITY) {
        p->is_split = false;
        if (p->report->sum != right) {
            raftnode_fail_with_advice(
                rn, SITUATION_ENTRIES_DIFFER,
                "after entry %" PRIu64
                ", the state of this member differs from that of a majority",
                p->report->checked);
        }
    } else if (verdict == CHECKSUMS_SPLIT && !p->is_split) {
        p->is_split = true;
        log_error(raftnode_logger(rn), "after entry %" PRIu64 ", %s",
                  p->report->checked, member_problem(rn));
    }
}

/* Check whether we keep up with the group. We note the commit index in p->aim,
 * and report that we are behind if it takes us too long to apply it. */
static void measure_lag(struct program *p)
{
    struct raftnode *rn = p->rn;
    uint64_t now = raftnode_now(rn);
    bool has_caught_up =
        raftnode_applied(rn).index >= p->aim && catch_up_is_good(rn);

    if (has_caught_up || raftnode_leader(rn) == RAFT_NONE) {
        p->aim = raftnode_commit_index(rn);
        p->aim_at = now;
    }
    p->report->is_behind = now > p->aim_at + BEHIND * p->cfg->election_ticks;
}

void corrupt_tick(struct program *p)
{
    const char *why;

    measure_lag(p);
    if (p->o.checksum != nullptr &&
        raftnode_get_condition(p->rn, &why) == RAFTNODE_RUNNING) {
        maybe_propose_check(p);
        if (p->report->checked != 0) {
            compare_with_voters(p);
        }
    }
}
