/* Goal: mistakes of an application are errors with a code of their own. Method:
 * nodes of the library, and applications that make the mistake. */

#include "src/lib/core/etcdraft.h"

#include "src/base/bounds.h"
#include "tests/lib/raft_fixture.h"

/* Start a node as programs do, through the library. */
static struct node *start(const struct node_spec *spec)
{
    struct node *n = node_prepare(spec);

    n->raw = raft_new_node(&n->cfg);
    n->r = &n->raw->raft;
    return n;
}
#define START(...) start(&(struct node_spec){__VA_ARGS__})

static int add(struct node *n, uint64_t id)
{
    struct conf_change cc = {.type = CONF_CHANGE_ADD_NODE, .node_id = id};

    return rawnode_propose_conf_change(n->raw, &cc);
}

/* --- proposals --- */

/* [raft-rules CC-21] */
TEST(test_second_change_at_once)
{
    struct node *n = START(.voters = IDS(1));
    struct conf_change_single one = {CONF_CHANGE_ADD_NODE, 3};
    struct conf_change_v2 joint = {.transition =
                                       CONF_CHANGE_TRANSITION_JOINT_EXPLICIT,
                                   .changes = &one,
                                   .n_changes = 1};
    struct conf_change_v2 leave = {0};

    assert_int_equal(add(n, 2), ERR_PROPOSAL_DROPPED); /* no leader yet */
    node_lead(n);
    assert_int_equal(add(n, 1), 0);
    assert_int_equal(add(n, 1), ERR_CHANGE_PENDING);
    node_drain(n);
    assert_int_equal(rawnode_propose_conf_change_v2(n->raw, &joint), 0);
    node_drain(n);
    /* The joint configuration must end first. */
    assert_int_equal(add(n, 1), ERR_CHANGE_PENDING);
    assert_int_equal(rawnode_propose_conf_change_v2(n->raw, &leave), 0);
}

/* A follower finds the earlier change in its log [raft-rules CC-21]. */
TEST(test_second_change_on_a_follower)
{
    struct conf_change cc = {.type = CONF_CHANGE_ADD_NODE, .node_id = 3};
    struct node *n = START(.voters = IDS(1, 2));
    struct raft_message m = with_conf_change(MSG(APP, 2, 1, .term = 1), &cc);

    m.entries.items[0]->term = 1;
    m.entries.items[0]->index = 1;
    node_receive(n, MSG(HEARTBEAT, 2, 1, .term = 1));
    assert_int_equal(add(n, 3), 0);
    node_receive(n, m);
    assert_int_equal(add(n, 4), ERR_CHANGE_PENDING);
    node_receive(n, MSG(HEARTBEAT, 2, 1, .term = 1, .commit = 1));
    node_drain(n);
    assert_int_equal(add(n, 4), 0);
}

/* The members in a snapshot are in effect before the snapshot is stored
 * [raft-rules CC-21]. */
TEST(test_change_before_a_snapshot_is_stored)
{
    struct node *n = START(.voters = IDS(1, 2));
    struct raft_snapshot *s = member_snapshot(5, 1, IDS(1, 2), NO_IDS);

    node_receive(n, with_snapshot(MSG(SNAP, 2, 1, .term = 1), s));
    assert_int_equal(add(n, 3), 0);
}

TEST(test_several_changes_in_one_proposal)
{
    struct node *n = START(.voters = IDS(1));
    struct conf_change cc = {.type = CONF_CHANGE_ADD_NODE, .node_id = 1};
    struct raft_message m = MSG(PROP, 1, 1);

    node_lead(n);
    for (size_t i = 0; i < 3; i++) {
        m = with_conf_change(m, &cc);
        (void)raft_entry_ref(m.entries.items[i]);
    }
    assert_int_equal(rawnode_propose_batch(n->raw, m.entries.items, 3),
                     ERR_CHANGE_PENDING);
    raft_message_release(&m);
}

TEST(test_second_change_without_validation)
{
    struct node *n =
        START(.voters = IDS(1), .disable_conf_change_validation = true);

    node_lead(n);
    assert_int_equal(add(n, 1), 0);
    assert_int_equal(add(n, 1), 0);
}

/* [raft-rules PR-20] */
TEST(test_too_large_entry)
{
    struct node *n = START(.voters = IDS(1));

    node_lead(n);
    assert_int_equal(
        rawnode_propose(
            n->raw, raft_entry_alloc(RAFT_ENTRY_NORMAL, ENTRY_SIZE_MAX + 1)),
        ERR_TOO_LARGE);
}

/* --- snapshots --- */

/* A snapshot before rawnode_advance could have entries beyond its index. */
TEST(test_snapshot_before_advance)
{
    struct node *n = START(.voters = IDS(1));
    const struct bytes content = {(const uint8_t *)"x", 1};
    struct raft_snapshot *snap;
    struct raft_ready rd;

    node_lead(n);
    assert_int_equal(node_offer(n, "x"), 0);
    for (int i = 0; i < 2; i++) {
        bool is_applied = i == 1;

        node_ready(n, &rd);
        assert_int_equal(rd.n_committed_entries, is_applied);
        assert_int_equal(rawnode_is_applying(n->raw), is_applied);
        snap = raft_take_snapshot(n->raw, &n->ms.base, content);
        assert_int_equal(snap == NULL, is_applied);
        raft_snapshot_unref(snap);
        rawnode_advance(n->raw);
    }
    assert_int_equal(memory_storage_create_snapshot(&n->ms, NULL), ERR_INVALID);
    snap = raft_take_snapshot(n->raw, &n->ms.base, content);
    assert_int_equal(snap->index, 2);
    raft_snapshot_unref(snap);
}

/* With asynchronous writes there is no rawnode_advance to wait for. */
TEST(test_asynchronous_node_is_never_applying)
{
    struct node *n = START(.voters = IDS(1), .log = TERMS(1),
                           .hs = {.term = 1, .commit = 1}, .async = true);
    struct raft_ready rd;

    rawnode_ready(n->raw, &rd);
    assert_int_equal(rd.n_committed_entries, 1);
    assert_false(rawnode_is_applying(n->raw));
}
