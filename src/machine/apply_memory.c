/* Applying a transaction can take far more memory than its log entry does. We
 * call the extra memory its apply memory (src/kv/apply_memory.c), and this file
 * limits it.
 *
 * Once an entry is in the log, every member has to apply it, and apply it again
 * after a restart. So we must act before that, and do so in two places:
 *
 * - The node that receives a transaction refuses it if its apply memory alone
 *   is too much for the smallest member.
 * - The leader holds back new entries while too much apply memory is in flight
 *   (src/node/policy/flow_control.h). That gives it time to compact the
 *   history.
 *
 * Neither check changes what an entry does, so all members get the same results
 * from the log, whatever their memory. */

#include "src/machine/state.h"

static uint64_t apply_memory_max(const struct kv_machine *m)
{
    return kv_apply_memory_max(quota_limit(m));
}

uint64_t machine_txn_elements_max(const struct raftnode *rn)
{
    return apply_memory_max(machine_of(rn)) / TXN_ELEMENT_BYTES;
}

static struct kv_apply_memory weigh_entry(const struct kv_machine *m,
                                          const struct raft_entry *e,
                                          uint64_t backlog)
{
    enum command_kind kind = command_kind_of(raft_entry_data(e));
    struct kv_apply_memory s = {};
    struct command c;

    if ((kind != COMMAND_TXN && kind != COMMAND_PART) ||
        command_decode(raft_entry_data(e), &c) < 0) {
        return s;
    }
    if (kind == COMMAND_TXN) {
        s = kvstore_apply_memory(m->store, &c.txn, backlog);
    } else if (c.part.is_last) {
        /* Further parts may be in the backlog. */
        s.bytes = kvstore_staged_weight(m->store, c.part.id) + backlog;
    }
    command_release(&c);
    return s;
}

int apply_memory_check(const struct kv_machine *m, const struct request *req)
{
    if (req->kind != REQUEST_WRITE || req->apply_memory == 0) {
        return 0;
    }
    struct kv_apply_memory s = weigh_entry(m, req->entry, 0);

    /* We leave out the largest value, because copying it costs no more than
     * writing it did. That way any key can be moved to another lease, however
     * large its value is. */
    return s.bytes - s.largest_value > apply_memory_max(m) ? ERR_TOO_LARGE : 0;
}

uint64_t apply_memory_of_entry(void *machine, const struct raft_entry *e,
                               uint64_t backlog)
{
    return weigh_entry(machine, e, backlog).bytes;
}

int apply_memory_run_txn(struct kv_machine *m, size_t *items)
{
    struct running_command *r = &m->running;
    int rc = kv_txn_go_on(r->txn, items);

    if (rc <= 0) {
        /* A transaction that needs a lot of memory should end the turn early,
         * because we only free old versions between turns. So we count each KiB
         * of that memory as one item. */
        *items -= (size_t)min_u64(*items, r->apply_memory / KiB);
        m->report->apply_memory += r->apply_memory;
    }
    return rc;
}
