/* Compares the checksums of the members. See checksum_exchange.h for how they
 * are exchanged. */

#include "src/node/checksum_exchange.h"

#include "proto/peer_hello.h"
#include "src/base/buf.h"
#include "src/node/propose.h"
#include "src/node/state.h"

void checksums_propose(struct raftnode *rn)
{
    struct buf entry;
    int rc;

    ASSERT(may_propose_change(rn));
    propose_begin_noop(rn, &entry);
    rc = conf_change_add_check(&entry);
    ASSERT(rc == 0);
    (void)propose_end(rn, &entry);
}

bool checksums_get(const struct raftnode *rn, uint64_t id, uint64_t *sum)
{
    struct hello h = {};

    if (rn->report.checked == 0 || !raftnode_peer_hello(rn, id, &h)) {
        return false;
    }
    *sum = h.sum;
    return h.checked == rn->report.checked;
}

static size_t count_voters_with(const struct raftnode *rn, uint64_t sum)
{
    const struct id_list *voters = &rn->conf_state.voters;
    size_t n = 0;

    for (size_t i = 0; i < voters->n; i++) {
        uint64_t other;

        n += checksums_get(rn, voters->ids[i], &other) && other == sum;
    }
    return n;
}

enum checksums_verdict checksums_compare(const struct raftnode *rn,
                                         uint64_t *sum)
{
    const struct id_list *voters = &rn->conf_state.voters;
    enum checksums_verdict verdict = CHECKSUMS_SPLIT;

    for (size_t i = 0; i < voters->n; i++) {
        if (!checksums_get(rn, voters->ids[i], sum)) {
            verdict = CHECKSUMS_MISSING;
        } else if (2 * count_voters_with(rn, *sum) > voters->n) {
            return CHECKSUMS_MAJORITY;
        }
    }
    return verdict;
}
