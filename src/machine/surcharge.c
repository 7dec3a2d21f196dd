/* Bounds the memory that applying a transaction takes beyond its log entry
 * (src/kv/surcharge.c).
 *
 * Once an entry is in the log, every member has to apply it, and has to do so
 * again after a restart. So we act before that, in two places:
 *
 *   - The node that receives a transaction refuses it if its surcharge alone is
 *     too much for the smallest member.
 *   - The leader lets entries wait while the surcharges in flight fill a window
 *     (src/node/policy/flow.h). It can then compact the history in time.
 *
 * Neither changes what an entry does, so members of earlier releases get the
 * same results from the log. */

#include "src/machine/state.h"

/* One transaction may take 1/SURCHARGE_SHARE of the limit for all data, but at
 * least SURCHARGE_MIN. */
#define SURCHARGE_SHARE 16
#define SURCHARGE_MIN   (4 * MiB)

static uint64_t surcharge_max(const struct kv_machine *m)
{
    uint64_t max_data = space_limit(m);

    return max_data == 0 ? UINT64_MAX
                         : max_u64(max_data / SURCHARGE_SHARE, SURCHARGE_MIN);
}

uint64_t machine_txn_elements_max(const struct raftnode *rn)
{
    return surcharge_max(machine_of(rn)) / TXN_ELEMENT_BYTES;
}

static struct kv_surcharge weigh_entry(const struct kv_machine *m,
                                       const struct raft_entry *e,
                                       uint64_t backlog)
{
    struct kv_surcharge s = {0};
    struct command c;

    if (command_kind_of(raft_entry_data(e)) == COMMAND_TXN &&
        command_decode(raft_entry_data(e), &c) == 0) {
        s = kvstore_surcharge(m->store, &c.txn, backlog);
        command_release(&c);
    }
    return s;
}

int surcharge_check(const struct kv_machine *m, const struct request *req)
{
    if (req->kind != REQUEST_WRITE || req->surcharge == 0) {
        return 0;
    }
    struct kv_surcharge s = weigh_entry(m, req->entry, 0);

    /* Copying one value costs no more than writing it has, so every key can be
     * moved to another lease, however large its value is. */
    return s.bytes - s.largest_value > surcharge_max(m) ? ERR_TOO_LARGE : 0;
}

uint64_t surcharge_of_entry(void *machine, const struct raft_entry *e,
                            uint64_t backlog)
{
    return weigh_entry(machine, e, backlog).bytes;
}
