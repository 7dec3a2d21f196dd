/* Tests of commits at a follower: what a leader announces, what a follower then
 * commits, and how reads cover it. Each test steps messages into one node. */

#include "tests/lib/raft_fixture.h"

/* --- the leader --- */

/* Return a leader of term 1 whose entry 1 is on all members and applied. It has
 * sent entry 2, and has not stored it yet. */
static struct node *leader_of(const struct node_spec *spec)
{
    struct node *n = node_new_leader(spec);

    rawnode_commit_with_leader(n->raw);
    rawnode_confirm_by_read(n->raw);
    for (uint64_t id = 2; id <= spec->voters.n + spec->learners.n; id++) {
        node_step(n, MSG(APP_RESP, id, 1, .term = 1, .index = 1));
    }
    (void)drop_messages(n);
    (void)next_ents(n);
    node_propose(n, "a");
    message_queue_reset(&n->r->msgs);
    return n;
}
#define LEADER_OF(...) leader_of(&(struct node_spec){__VA_ARGS__})

/* Store the log, and return the entry that is then announced to `id`, or 0. */
static uint64_t announce(struct node *n, uint64_t id)
{
    (void)drop_messages(n);
    rawnode_announce_stored(n->raw, id);
    const struct message_queue *q = read_messages(n);

    if (q->len == 0) {
        return 0;
    }
    assert_int_equal(q->len, 1);
    assert_int_equal(q->items[0].type, RAFT_MSG_HEARTBEAT);
    assert_int_equal(q->items[0].to, id);
    return q->items[0].index;
}

/* [raft-rules FC-1] */
TEST(test_leader_announces_only_stored_entries)
{
    struct node *n = LEADER_OF(.voters = IDS(1, 2, 3));

    rawnode_announce_stored(n->raw, 2);
    assert_int_equal(n->r->msgs.len, 0);
    assert_int_equal(announce(n, 2), 2);
    node_step(n, MSG(APP_RESP, 3, 1, .term = 1, .index = 2));
    assert_int_equal(announce(n, 2), 0); /* it is committed */
}

/* [raft-rules FC-2] */
TEST(test_leader_does_not_commit_by_its_own_announcement)
{
    struct node *n = LEADER_OF(.voters = IDS(1, 2, 3));

    assert_int_equal(announce(n, 2), 2);
    node_propose(n, "b");
    node_drain(n);
    assert_int_equal(n->r->log.committed, 1);
}

/* [raft-rules FC-1] */
TEST(test_leader_announces_only_to_a_quorum)
{
    struct node *n = LEADER_OF(.voters = IDS(1, 2, 3), .learners = IDS(4));

    assert_int_equal(announce(n, 4), 0);
    assert_int_equal(announce(n, 1), 0);
    assert_int_equal(announce(n, 9), 0);
    assert_int_equal(announce(LEADER_OF(.voters = IDS(1, 2)), 2), 2);
    assert_int_equal(announce(LEADER_OF(.voters = IDS(1, 2, 3, 4)), 2), 0);

    n = LEADER_OF(.voters = IDS(1, 2, 3), .voters_outgoing = IDS(1, 2));
    assert_int_equal(announce(n, 2), 2);
    assert_int_equal(announce(n, 3), 0);
}

/* [raft-rules FC-1] */
TEST(test_no_announcement_during_a_change_or_a_probe)
{
    struct conf_change cc = {.type = CONF_CHANGE_ADD_NODE, .node_id = 4};
    struct node *n = LEADER_OF(.voters = IDS(1, 2, 3));

    rawnode_report_unreachable(n->raw, 3);
    assert_int_equal(announce(n, 3), 0);
    node_step(n, with_conf_change(MSG(PROP, 1, 1), &cc));
    assert_int_equal(announce(n, 2), 0);
}

/* [raft-rules FC-1] */
TEST(test_no_announcement_by_a_former_or_removed_leader)
{
    struct node *n = LEADER_OF(.voters = IDS(1, 2, 3));

    rawnode_step_down(n->raw);
    assert_int_equal(announce(n, 2), 0);

    n = LEADER_OF(.voters = IDS(1, 2, 3));
    (void)drop_messages(n);
    node_apply(n, CONF_CHANGE_REMOVE_NODE, 1);
    assert_int_equal(n->r->role, RAFT_LEADER);
    assert_int_equal(announce(n, 2), 0);
}

/* [raft-rules FC-1] */
TEST(test_it_is_off_by_default)
{
    struct node *n = LEADER_OF(.voters = IDS(1, 2, 3));

    n->r->commit_with_leader = false;
    assert_int_equal(announce(n, 2), 0);

    n = NODE(.voters = IDS(1, 2, 3), .log = TERMS(2), .hs = {.term = 2});
    node_step(n, MSG(HEARTBEAT, 2, 1, .term = 2, .index = 1));
    assert_int_equal(n->r->log.committed, 0);
    assert_int_equal(drop_messages_of(n, RAFT_MSG_HEARTBEAT_RESP), 1);
}

/* --- reads --- */

/* [raft-rules FC-3, FC-4] */
TEST(test_read_at_the_leader_waits_for_an_announced_entry)
{
    struct node *n = LEADER_OF(.voters = IDS(1, 2, 3));

    assert_int_equal(announce(n, 2), 2);
    node_step(n, with_data(MSG(READ_INDEX, 1, 1), "r"));
    node_step(n, with_position(MSG(HEARTBEAT_RESP, 3, 1, .term = 1), 1));
    assert_int_equal(n->r->n_read_states, 0);
    node_step(n, MSG(APP_RESP, 2, 1, .term = 1, .index = 2));
    assert_int_equal(n->r->n_read_states, 1);
    assert_int_equal(n->r->read_states[0].index, 2);
}

/* [raft-rules FC-3, FC-4] */
TEST(test_read_lease_does_not_skip_an_announced_entry)
{
    struct node *n = LEADER_OF(.voters = IDS(1, 2, 3), .check_quorum = true,
                               .read_only_option = READ_ONLY_LEASE_BASED);

    node_step(n, with_data(MSG(READ_INDEX, 1, 1), "begins the lease"));
    node_step(n, with_position(MSG(HEARTBEAT_RESP, 3, 1, .term = 1), 1));
    node_step(n, with_data(MSG(READ_INDEX, 1, 1), "uses the lease"));
    assert_int_equal(n->r->n_read_states, 2);
    assert_int_equal(announce(n, 2), 2);
    node_step(n, with_data(MSG(READ_INDEX, 1, 1), "waits"));
    assert_int_equal(n->r->n_read_states, 2);
}

/* [raft-rules FC-3, FC-4] */
TEST(test_response_to_a_read_announces_its_index)
{
    struct node *n = LEADER_OF(.voters = IDS(1, 2, 3));

    assert_int_equal(announce(n, 2), 2);
    node_step(n, with_data(MSG(READ_INDEX, 3, 1, .reject_hint = 1), "r"));
    const struct message_queue *q = read_messages(n);
    assert_int_equal(q->len, 1);
    assert_int_equal(q->items[0].type, RAFT_MSG_READ_INDEX_RESP);
    assert_int_equal(q->items[0].index, 2);
    assert_int_equal(q->items[0].commit, 2);
}

/* Members of earlier releases, and learners, get only committed indexes.
 * [raft-rules FC-4] */
TEST(test_other_readers_wait_for_the_commit)
{
    struct node *n = LEADER_OF(.voters = IDS(1, 2, 3), .learners = IDS(4));

    assert_int_equal(announce(n, 2), 2);
    node_step(n, with_data(MSG(READ_INDEX, 3, 1), "earlier release"));
    node_step(n, with_data(MSG(READ_INDEX, 4, 1, .reject_hint = 1), "learner"));
    node_step(n, with_position(MSG(HEARTBEAT_RESP, 3, 1, .term = 1), 2));
    assert_int_equal(drop_messages_of(n, RAFT_MSG_READ_INDEX_RESP), 0);
    node_step(n, MSG(APP_RESP, 2, 1, .term = 1, .index = 2));
    assert_int_equal(drop_messages_of(n, RAFT_MSG_READ_INDEX_RESP), 2);
}

/* --- the follower --- */

/* Return a follower in term 2 that has stored entries of the terms 1 2 2. */
static struct node *follower(void)
{
    struct node *n =
        NODE(.voters = IDS(1, 2, 3), .log = TERMS(1, 2, 2), .hs = {.term = 2});

    rawnode_commit_with_leader(n->raw);
    return n;
}

static void receive_entry_4(struct node *n, uint64_t term)
{
    node_step(
        n, with_entries(MSG(APP, 2, 1, .term = term, .log_term = 2, .index = 3),
                        ATS({.index = 4, .term = term})));
}

/* [raft-rules FC-2] */
TEST(test_follower_commits_what_both_have_stored)
{
    struct node *n = follower();

    node_step(n, MSG(HEARTBEAT, 2, 1, .term = 2, .index = 2));
    assert_int_equal(n->r->log.committed, 2);
    assert_int_equal(drop_messages(n), 0);

    receive_entry_4(n, 2);
    node_step(n, MSG(HEARTBEAT, 2, 1, .term = 2, .index = 9));
    assert_int_equal(n->r->log.committed, 3);
    node_drain(n);
    assert_int_equal(n->r->log.committed, 4);
}

/* [raft-rules FC-2] */
TEST(test_follower_commits_only_by_entries_of_the_term)
{
    struct node *n = follower();

    node_step(n, MSG(HEARTBEAT, 2, 1, .term = 3, .index = 3));
    assert_int_equal(n->r->log.committed, 0);
}

/* [raft-rules FC-2] */
TEST(test_announcement_ends_with_its_term)
{
    struct node *n = follower();

    node_step(n, MSG(HEARTBEAT, 3, 1, .term = 2, .index = 4));
    receive_entry_4(n, 3);
    node_drain(n);
    assert_int_equal(n->r->log.committed, 3);
}

/* [raft-rules FC-2] */
TEST(test_follower_does_not_commit_before_its_snapshot_is_stored)
{
    struct node *n = follower();

    node_step(n, with_snapshot(MSG(SNAP, 2, 1, .term = 2),
                               member_snapshot(8, 2, IDS(1, 2, 3), NO_IDS)));
    node_step(n,
              with_entries(MSG(APP, 2, 1, .term = 2, .log_term = 2, .index = 8),
                           ATS({.index = 9, .term = 2})));
    node_step(n, MSG(HEARTBEAT, 2, 1, .term = 2, .index = 9));
    assert_int_equal(n->r->log.committed, 8);
    node_drain(n);
    assert_int_equal(n->r->log.committed, 9);
}

/* [raft-rules FC-4] */
TEST(test_follower_commits_by_the_response_to_its_read)
{
    struct node *n = follower();

    node_step(
        n, with_data(MSG(READ_INDEX_RESP, 2, 1, .term = 2, .index = 3), "a"));
    assert_int_equal(n->r->log.committed, 0);
    node_step(n, with_data(MSG(READ_INDEX_RESP, 2, 1, .term = 2, .index = 3,
                               .commit = 3),
                           "b"));
    assert_int_equal(n->r->log.committed, 3);
}
