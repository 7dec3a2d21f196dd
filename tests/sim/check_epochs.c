/* Checks that all members agree on the number of writes in an epoch (I49). An
 * epoch begins with each new leader, recovery or restore. Nodes compare these
 * numbers to tell whether their histories differ. If a member counted one write
 * too many, it would seem to have a write that its peers lack.
 *
 * For each log index, we remember the epoch and the count from the first member
 * that we saw there, and compare all other members with that. */

#include "src/machine/state.h"
#include "tests/sim/check_internal.h"

/* Check that `e` is the epoch after the entry `index`. */
static void check_epoch_at(struct checker *k, const struct sim_node *n,
                           const struct epoch *e, uint64_t index)
{
    struct epoch *known = &check_position(k, index)->epoch;

    if (known->id == 0) {
        *known = *e;
    }
    if (known->id != e->id || known->n_writes != e->n_writes) {
        checker_fail(k, "I49",
                     "at index %" PRIu64 ", node %" PRIu64 " has %" PRIu64
                     " writes in epoch %" PRIx64
                     ", but another node has %" PRIu64 " in epoch %" PRIx64,
                     index, n->id, e->n_writes, e->id, known->n_writes,
                     known->id);
    }
}

void checker_epochs(struct checker *k, const struct sim_node *n)
{
    const struct lineage *l = machine_lineage(n->node);
    uint64_t end = n->node->applied;

    /* An epoch ends before the next one begins. We go back until the ledger
     * begins, so that we also check the epochs that came with a snapshot. */
    for (size_t i = l->n_epochs; i-- > 0 && end > k->skipped.index;) {
        check_epoch_at(k, n, &l->epochs[i], end);
        end = l->epochs[i].first_index - 1;
    }
}
