/* Applies the parts of a large transaction (src/kv/txn_staging.h), and runs it
 * when the last one arrives.
 *
 * A client can die between two parts. So the leader cancels a transaction that
 * has not grown for a while. Its client, if it lives, then finds that its next
 * part does not succeed. */

#include "src/kv/users.h"
#include "src/machine/state.h"
#include "src/node/members/members.h"
#include "src/node/propose.h"

#define STALLED_MS 60000

uint64_t machine_staged_weight_max(const struct raftnode *rn)
{
    return members_run_release(rn, COMMAND_PART_RELEASE, nullptr)
               ? staging_weight_max(quota_limit(machine_of(rn)))
               : 0;
}

/* We check the leases only now, because they can have gained keys since their
 * part was staged. */
static int begin_txn(struct kv_machine *m)
{
    struct running_command *r = &m->running;
    const struct command whole = {
        .kind = COMMAND_TXN, .user = r->c.user, .txn = r->joined.txn};
    int rc = kvstore_check_leases(m->store, &whole);

    if (rc == 0) {
        r->txn = kv_txn_begin(m->store, &r->joined.txn, nullptr);
    }
    return rc;
}

static int run_joined(struct kv_machine *m, size_t *items)
{
    struct running_command *r = &m->running;

    if (!joined_txn_go_on(&r->joined, items)) {
        return 1;
    }
    int rc = r->txn == nullptr ? begin_txn(m) : 0;

    rc = rc < 0 ? rc : apply_memory_run_txn(m, items);
    if (rc == 1) {
        joined_txn_drop_done(&r->joined, kv_txn_n_done(r->txn));
    }
    r->result.succeeded = rc == 0 && r->joined.txn.succeeded;
    return rc;
}

int staged_txn_apply(struct kv_machine *m, size_t *items)
{
    struct running_command *r = &m->running;
    const struct command_part *part = &r->c.part;

    if (r->joined.staging.n > 0) {
        return run_joined(m, items);
    }
    int rc = kvstore_stage(m->store, &r->c);

    /* A client that repeats its last part cannot tell lost parts from a
     * transaction that has run. Either way, it has to look at the keys, just as
     * after a false condition. So we give the same answer. */
    r->result.succeeded = rc == 0;
    if (rc < 0 || !part->is_last || part->cancels) {
        return rc == ERR_NOT_FOUND ? 0 : rc;
    }
    r->apply_memory = kvstore_staged_weight(m->store, part->id);
    kvstore_unstage(m->store, part->id, &r->joined);
    return run_joined(m, items);
}

void staged_txn_tick(struct kv_machine *m)
{
    if (!raftnode_is_leader(m->rn) || raftnode_is_ending(m->rn)) {
        return;
    }
    struct command cancel = {
        .kind = COMMAND_PART,
        .part = {.id = kvstore_find_stalled(m->store, clocks_steady_ms(m),
                                            STALLED_MS),
                 .cancels = true},
    };

    if (cancel.part.id != 0) {
        (void)propose_command(m->rn, &cancel);
    }
}
