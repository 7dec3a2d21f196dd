/* Check that a node reports what became of a proposal whose leader was
 * replaced. */

#include "tests/lib/raft_fixture.h"

static struct raft_proposal offer(struct node *n)
{
    struct raft_proposal p;

    assert_int_equal(node_offer(n, "x"), 0);
    rawnode_last_proposal(n->raw, &p);
    return p;
}

/* Replace the log from entry 2 on by entries of the leader of term 2. */
static void replace(struct node *n, size_t n_entries, uint64_t commit)
{
    struct raft_message m =
        MSG(APP, 2, 1, .term = 2, .index = 1, .log_term = 1, .commit = commit);

    m = with_entries(m, n_entries == 1 ? ATS({2, 2}) : ATS({2, 2}, {3, 2}));
    node_receive(n, m);
}

TEST(test_committed_proposal)
{
    struct node *n = settled_leader();
    struct raft_proposal p = offer(n);

    assert_int_equal(p.term, 1);
    assert_int_equal(p.index, 2);
    assert_int_equal(rawnode_outcome(n->raw, &p), 0);
    node_step(n, MSG(APP_RESP, 2, 1, .term = 1, .index = 2));
    advance_messages_after_append(n);
    assert_int_equal(rawnode_outcome(n->raw, &p), 1);
}

/* The proposal is lost as soon as an entry of a later term is committed, even
 * if the log is still shorter than before. */
TEST(test_proposal_lost_with_its_leader)
{
    struct node *n = settled_leader();
    struct raft_proposal first = offer(n);
    struct raft_proposal second = offer(n);

    replace(n, 1, 1);
    assert_int_equal(rawnode_outcome(n->raw, &first), 0);
    replace(n, 1, 2);
    assert_int_equal(rawnode_outcome(n->raw, &first), ERR_PROPOSAL_LOST);
    assert_int_equal(rawnode_outcome(n->raw, &second), ERR_PROPOSAL_LOST);
    replace(n, 2, 3);
    assert_int_equal(rawnode_outcome(n->raw, &second), ERR_PROPOSAL_LOST);
}

TEST(test_forwarded_proposal)
{
    struct node *n = NODE(.voters = IDS(1, 2));

    node_follow(n, 2);
    struct raft_proposal p = offer(n);

    assert_int_equal(p.index, 0);
    assert_int_equal(rawnode_outcome(n->raw, &p), 0);
    node_receive(n, MSG(HEARTBEAT, 2, 1, .term = 2));
    assert_int_equal(rawnode_outcome(n->raw, &p), ERR_OUTCOME_UNKNOWN);
}

/* This node was away until a snapshot had replaced the entry. */
TEST(test_proposal_under_a_snapshot)
{
    struct node *n = NODE(.voters = IDS(1), .log_first = 6, .log_term0 = 2,
                          .hs = {.term = 2, .commit = 5});
    const struct raft_proposal p = {.term = 1, .index = 3};

    assert_int_equal(rawnode_outcome(n->raw, &p), ERR_OUTCOME_UNKNOWN);
}
