/* Tests of what a rawnode does when it is told about slow or failing links.
 * Each test calls one function, and checks the state and the next messages. */

#include "tests/lib/raft_fixture.h"

TEST(test_last_entry_id)
{
    struct node *n = NODE(.voters = IDS(1, 2, 3), .log = TERMS(1, 2, 2));
    struct entry_id last = rawnode_last_entry_id(n->raw);

    assert_int_equal(last.term, 2);
    assert_int_equal(last.index, 3);
}

TEST(test_limit_inflight_affects_one_member)
{
    struct node *n = settled_leader();

    rawnode_limit_inflight(n->raw, 2, 1);
    rawnode_limit_inflight(n->raw, 9, 1);
    node_propose(n, "a");
    assert_int_equal(drop_messages_of(n, RAFT_MSG_APP), 2);
    node_propose(n, "b");
    const struct message_queue *q = read_messages(n);

    assert_int_equal(q->len, 1);
    assert_int_equal(q->items[0].to, 3);
}

TEST(test_step_down_keeps_the_term)
{
    struct node *n = settled_leader();

    rawnode_step_down(n->raw);
    assert_int_equal(n->r->role, RAFT_FOLLOWER);
    assert_int_equal(n->r->lead, RAFT_NONE);
    assert_int_equal(n->r->term, 1);
}

TEST(test_arriving_bytes_keep_a_leader)
{
    for (uint64_t from = 2; from <= 9; from += 7) { /* 9 is not a member */
        struct node *n = LEADER(.voters = IDS(1, 2, 3), .check_quorum = true);

        for (int tick = 0; tick < 30; tick++) {
            rawnode_report_active(n->raw, from);
            node_tick(n, 1);
        }
        assert_int_equal(n->r->role == RAFT_LEADER, from == 2);
    }
}

TEST(test_arriving_bytes_replace_an_overdue_heartbeat)
{
    struct node *n = NODE(.voters = IDS(1, 2, 3));

    node_step(n, MSG(HEARTBEAT, 2, 1, .term = 1));
    (void)drop_messages(n);
    node_tick(n, 1);
    rawnode_report_active(n->raw, 2);
    assert_int_equal(drop_messages(n), 0);
    node_tick(n, 1);
    rawnode_report_active(n->raw, 3);
    assert_int_equal(n->r->election_elapsed, 2);
    rawnode_report_active(n->raw, 2);
    assert_int_equal(n->r->election_elapsed, 0);
    assert_sent(n, "1->2 MsgHeartbeatResp Term:1 Log:0/0");
}

TEST(test_leader_greets_with_a_heartbeat)
{
    struct node *n = settled_leader();

    rawnode_greet(n->raw, 1);
    rawnode_greet(n->raw, 9);
    assert_int_equal(drop_messages(n), 0);
    rawnode_greet(n->raw, 2);
    assert_int_equal(drop_messages(n), 1);
}

TEST(test_follower_greets_only_its_leader)
{
    struct node *n = NODE(.voters = IDS(1, 2, 3));

    rawnode_greet(n->raw, RAFT_NONE);
    assert_int_equal(drop_messages(n), 0);
    node_step(n, MSG(HEARTBEAT, 2, 1, .term = 1));
    (void)drop_messages(n);
    rawnode_greet(n->raw, 3);
    rawnode_greet(n->raw, 2);
    assert_sent(n, "1->2 MsgHeartbeatResp Term:1 Log:0/0");
}

/* Only a probe is repeated without entries [raft-rules PR-10]. */
TEST(test_probe_once_does_not_pause_replication)
{
    struct node *n = settled_leader();
    struct progress *pr = tracker_progress(&n->r->trk, 2);

    rawnode_probe_once(n->raw);
    pr->msg_app_flow_paused = true;
    node_step(n, MSG(HEARTBEAT_RESP, 2, 1, .term = 1));
    assert_false(pr->msg_app_flow_paused);
}

TEST(test_commit_index_follows_a_repeated_probe)
{
    struct node *n = LEADER(.voters = IDS(1, 2, 3));

    rawnode_probe_once(n->raw);
    raft_bcast_append(n->r);
    (void)drop_messages(n);
    node_step(n, MSG(APP_RESP, 3, 1, .term = 1, .index = 1));
    assert_int_equal(n->r->log.committed, 1);
    node_step(n, MSG(HEARTBEAT_RESP, 2, 1, .term = 1));
    (void)drop_messages(n);
    node_step(n, MSG(APP_RESP, 2, 1, .term = 1, .index = 1));
    assert_int_equal(drop_messages_of(n, RAFT_MSG_APP), 1);
}

TEST(test_progress_of_one_member)
{
    struct node *n = settled_leader();

    assert_int_equal(rawnode_progress_of(n->raw, 2).id, 2);
    assert_int_equal(rawnode_progress_of(n->raw, 1).match,
                     raft_log_last_index(&n->r->log));
    assert_int_equal(rawnode_progress_of(n->raw, 9).id, 0);
}

TEST(test_aborted_transfer)
{
    struct node *n = settled_leader();

    rawnode_transfer_leader(n->raw, 2);
    assert_true(rawnode_transfer_pending(n->raw));
    rawnode_abort_transfer(n->raw);
    assert_false(rawnode_transfer_pending(n->raw));
}

static struct raft_entry *first_entry_if_set(void *is_set, uint64_t term)
{
    struct bytes data = {(const uint8_t *)"first", 5};

    return *(bool *)is_set ? raft_entry_new(RAFT_ENTRY_NORMAL, data) : NULL;
}

static int note_length(void *len, struct raft_entry *const *entries, size_t n)
{
    *(size_t *)len = entries[n - 1]->len;
    return 0;
}

TEST(test_application_supplies_the_first_entry)
{
    for (int i = 0; i < 2; i++) {
        struct node *n = NODE(.voters = IDS(1, 2, 3));
        bool is_set = i == 1;
        size_t len = SIZE_MAX;

        rawnode_set_first_entry(n->raw, &is_set, first_entry_if_set);
        raft_become_candidate(n->r);
        raft_become_leader(n->r);
        assert_int_equal(rawnode_scan_log(n->raw, 0, &len, note_length), 0);
        assert_int_equal(len, is_set ? 5 : 0);
    }
}
