/* Check that nodes whose logs do not fit together report it, instead of
 * aborting or exchanging messages forever, and that a node without data that it
 * had acknowledged does not vote. */

#include "src/base/alloc.h"
#include "tests/lib/raft_fixture.h"

static struct raft_message vote_request(void)
{
    return MSG(PRE_VOTE, 3, 1, .term = 9, .index = 9, .log_term = 8);
}

static void assert_votes(struct node *n, bool want)
{
    const struct message_queue *q;

    node_receive(n, vote_request());
    q = read_messages(n);
    assert_int_equal(q->len, 1);
    assert_int_equal(q->items[0].reject, !want);
}

static int beat(struct node *n, uint64_t from, uint64_t commit)
{
    return node_receive_rc(
        n, MSG(HEARTBEAT, from, 1, .term = 2, .commit = commit));
}

/* The leader has counted entries that are no longer on this node's disk
 * [raft-rules HB-3]. */
TEST(test_lost_entries)
{
    struct node *n = NODE(.voters = IDS(1, 2, 3), .log = TERMS(1, 2),
                          .hs = {.term = 2, .commit = 1});

    /* The message may come from a wrong sender, so one has no effect. */
    assert_int_equal(beat(n, 2, 3), ERR_LOG_MISMATCH);
    assert_int_equal(n->r->lead, RAFT_NONE);
    assert_votes(n, true);
    assert_int_equal(beat(n, 2, 3), ERR_LOG_MISMATCH);
    for (int i = 0; i < 2; i++) {
        assert_int_equal(beat(n, 2, 3), ERR_LOG_MISMATCH);
        assert_votes(n, false);
    }
    node_time_out(n);
    assert_role(n, RAFT_FOLLOWER, 2);
    /* A heartbeat without a commit index does not show that the log fits. */
    assert_int_equal(beat(n, 2, 0), 0);
    drop_messages(n);
    n->r->lead = RAFT_NONE;
    assert_votes(n, false);
    assert_int_equal(beat(n, 2, 2), 0);
    drop_messages(n);
    assert_votes(n, true);
}

TEST(test_strangers_do_not_take_the_vote)
{
    struct node *n = NODE(.voters = IDS(1, 2, 3), .hs = {.term = 2});

    for (int i = 0; i < 10; i++) {
        assert_int_equal(beat(n, 7, 100), ERR_LOG_MISMATCH);
    }
    assert_votes(n, true);
}

/* With asynchronous writes, only responses of the storage are not checked. */
TEST(test_heartbeat_from_a_storage_thread)
{
    struct node *n = NODE(.voters = IDS(1), .async = true);

    assert_int_equal(beat(n, RAFT_LOCAL_APPEND_THREAD, 100), ERR_LOG_MISMATCH);
    assert_int_equal(beat(n, RAFT_LOCAL_APPLY_THREAD, 100), ERR_LOG_MISMATCH);
}

TEST(test_response_of_the_storage_from_a_peer)
{
    struct node *n = NODE(.voters = IDS(1, 2), .async = true);

    assert_int_equal(node_receive_rc(n, MSG(STORAGE_APPEND_RESP, 2, 1)),
                     ERR_STEP_LOCAL_MSG);
    assert_int_equal(node_receive_rc(n, MSG(STORAGE_APPLY_RESP, 2, 1)),
                     ERR_STEP_LOCAL_MSG);
}

/* A leader has all committed entries [Raft 5.4.3, raft-rules FIT-1]. */
TEST(test_other_committed_entries)
{
    const struct {
        uint64_t term; /* of the message */
        uint64_t index;
        uint64_t log_term;
        struct at entries[AT_MAX];
        int rc;
    } cases[] = {
        {3, 2, 2, {{0}}, 0},
        {3, 2, 1, {{0}}, ERR_LOG_MISMATCH},
        {3, 1, 1, {{2, 2}, {3, 3}}, 0}, /* entry 3 is not committed */
        {3, 1, 1, {{2, 3}}, ERR_LOG_MISMATCH},
        {3, 0, 0, {{1, 1}, {2, 3}}, ERR_LOG_MISMATCH},
        {1, 2, 1, {{0}}, 0}, /* the sender leads no longer */
    };

    for_each_row (i, cases) {
        struct node *n = NODE(.voters = IDS(1, 2, 3), .log = TERMS(1, 2, 2),
                              .hs = {.term = 2, .commit = 2});
        struct raft_message m =
            MSG(APP, 2, 1, .term = cases[i].term, .index = cases[i].index,
                .log_term = cases[i].log_term);

        if (cases[i].entries[0].index != 0) {
            m = with_entries(m, cases[i].entries);
        }
        assert_int_equal(node_receive_rc(n, m), cases[i].rc);
        assert_int_equal(n->r->term,
                         cases[i].rc == 0 ? max_u64(cases[i].term, 2) : 2);
    }
}

/* The snapshot ends at index 9, in term 6 [raft-rules FIT-1]. */
TEST(test_snapshot_of_another_history)
{
    const struct {
        size_t n_terms;
        struct entry_id terms[3];
        int rc;
    } cases[] = {
        {0, {{0}}, 0}, /* from an earlier release */
        {3, {{2, 2}, {4, 4}, {6, 7}}, 0},
        {3, {{2, 2}, {4, 4}, {6, 6}}, 0}, /* entry 6 is not committed */
        {2, {{4, 5}, {6, 6}}, 0},         /* earlier entries are unknown */
        {1, {{6, 6}}, 0},
        {1, {{6, 5}}, ERR_LOG_MISMATCH},
        {2, {{2, 2}, {6, 7}}, ERR_LOG_MISMATCH},
        {3, {{2, 2}, {4, 3}, {6, 7}}, ERR_LOG_MISMATCH},
        {3, {{2, 2}, {4, 5}, {6, 7}}, ERR_LOG_MISMATCH},
    };

    for_each_row (i, cases) {
        struct node *n =
            NODE(.voters = IDS(1, 2, 3), .log = TERMS(1, 2, 2, 4, 4, 4),
                 .hs = {.term = 4, .commit = 5});
        struct raft_snapshot *s =
            member_snapshot(9, 6, IDS(1, 2, 3), (struct id_list){0});

        s->terms = xmemdup(cases[i].terms, sizeof(cases[i].terms));
        s->n_terms = cases[i].n_terms;
        assert_int_equal(
            node_receive_rc(n, with_snapshot(MSG(SNAP, 2, 1, .term = 6), s)),
            cases[i].rc);
        assert_int_equal(n->r->log.committed, cases[i].rc == 0 ? 9 : 5);
    }
}

/* A node checks a message before it knows that the message is complete. */
TEST(test_missing_snapshot_contradicts_nothing)
{
    struct node *n = NODE(.voters = IDS(1, 2, 3), .log = TERMS(1, 2),
                          .hs = {.term = 2, .commit = 2});
    struct raft_message m = MSG(SNAP, 2, 1, .term = 2);
    struct errmsg em;

    assert_int_equal(rawnode_check_log(n->raw, &m, &em), 0);
}

/* Return the number of rejections of entry 1 after which the leader reports
 * them, and sends nothing more. */
static int rejections(struct node *n)
{
    for (int i = 1; i < 100; i++) {
        int rc = node_receive_rc(
            n, MSG(APP_RESP, 2, 1, .term = 1, .index = 1, .reject = true));

        assert_int_equal(drop_messages(n), rc == 0 ? 1 : 0);
        if (rc < 0) {
            assert_int_equal(rc, ERR_LOG_MISMATCH);
            return i;
        }
    }
    return 0;
}

/* A member that has lost an entry rejects it again and again. The first
 * rejections may be older than its acknowledgement [raft-rules FIT-2]. */
TEST(test_rejection_of_an_acknowledged_entry)
{
    struct node *n = settled_leader();

    rawnode_report_unreachable(n->raw, 2);
    assert_int_equal(rejections(n), 10);
    assert_int_equal(rejections(n), 1);
    node_propose(n, "x");
    drop_messages(n);
    node_step(n, MSG(APP_RESP, 2, 1, .term = 1, .index = 2));
    drop_messages(n);
    assert_int_equal(pr_of(n, 2)->match, 2);
    assert_int_equal(pr_of(n, 2)->n_denials, 0);
}

TEST(test_acknowledgement_beyond_the_log)
{
    struct node *n = settled_leader();

    assert_int_equal(
        node_receive_rc(n, MSG(APP_RESP, 2, 1, .term = 1, .index = 77)),
        ERR_LOG_MISMATCH);
}

static size_t entries_of_next_probe(struct node *n)
{
    const struct message_queue *q;

    node_receive(n, MSG(HEARTBEAT_RESP, 2, 1, .term = n->r->term));
    q = read_messages(n);
    assert_int_equal(q->len, 1);
    return q->items[0].entries.len;
}

/* Only entries show a member that it has committed other ones, so a probe that
 * has not arrived is repeated with them [raft-rules PR-10, FIT-1]. */
TEST(test_lost_probe_is_repeated_with_its_entries)
{
    struct node *n = LEADER(.voters = IDS(1, 2, 3));

    rawnode_probe_once(n->raw);
    (void)entries_of_next_probe(n); /* the first probe */
    assert_int_equal(entries_of_next_probe(n), 0);
    rawnode_report_unreachable(n->raw, 2);
    assert_int_equal(entries_of_next_probe(n), 1);
    assert_int_equal(entries_of_next_probe(n), 0);
    assert_int_equal(
        node_receive_rc(n, MSG(APP_RESP, 2, 1, .term = 1, .index = 77)),
        ERR_LOG_MISMATCH);
    assert_int_equal(entries_of_next_probe(n), 1);
}

/* The member may have founding entries of another group after ours. So the
 * repetition of a probe keeps the entry that would show this, until the member
 * has acknowledged something [raft-rules PR-10]. */
TEST(test_probe_after_the_founding_entries_keeps_one_entry)
{
    for (uint64_t term = 1; term <= 2; term++) {
        struct node *n = LEADER(.voters = IDS(1, 2, 3), .log = TERMS(1, term),
                                .hs = {.term = 2});

        rawnode_probe_once(n->raw);
        node_propose(n, "a");
        rawnode_report_unreachable(n->raw, 2);
        (void)drop_messages(n);
        assert_int_equal(entries_of_next_probe(n), 2);
        assert_int_equal(entries_of_next_probe(n), term == 1 ? 1 : 0);
        tracker_progress(&n->r->trk, 2)->match = 1;
        assert_int_equal(entries_of_next_probe(n), 0);
    }
}

/* A restored group may begin with the time in milliseconds as its term. Neither
 * a new member nor one that was in the old group may ignore it. */
TEST(test_terms_of_restored_groups_are_accepted)
{
    const uint64_t year_2026 = UINT64_C(1798022549683);

    for (uint64_t term = 0; term <= 2; term++) {
        struct node *n = NODE(.voters = IDS(1, 2, 3), .hs = {.term = term});

        (void)node_receive_rc(n, MSG(HEARTBEAT, 2, 1, .term = UINT64_MAX));
        assert_int_equal(n->r->term, term);
        (void)node_receive_rc(n, MSG(HEARTBEAT, 2, 1, .term = year_2026));
        assert_int_equal(n->r->term, year_2026);
    }
}
