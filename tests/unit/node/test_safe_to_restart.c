/* Check that no member is reported as safe to restart while writes would stop
 * without it. Whole nodes run in one process. Some are away, and one responds
 * to heartbeats but gets no entries or no snapshot. */

#include "src/node/members/state.h"
#include "tests/lib/sim_cluster.h"
#include "tests/lib/test.h"

static struct members_state st;

static void teardown(void **state)
{
    members_state_release(&st);
    st = (struct members_state){0};
}

FIXTURE(NULL, teardown);

/* Start `n` members, of which member 1 leads. */
static struct sim_cluster *begin(unsigned n)
{
    struct sim_cluster *c =
        CLUSTER(.n = n, .level = 3, .snapshot_count = 10, .catchup_entries = 5);

    while (sim_elect(c) != 1) {
        assert_true(raftnode_hand_over_to(c->nodes[sim_elect(c)].node, 1));
        sim_run(c, 5);
    }
    sim_run(c, 3 * SIM_ELECTION_TICKS);
    return c;
}

static void write_some(struct sim_cluster *c, unsigned n)
{
    for (unsigned i = 0; i < n; i++) {
        assert_int_equal(sim_put_now(c, 1, "/a", "1"), 0);
    }
}

/* Check what node `at` reports. `want` has one letter for each member, which
 * shows what the member lacks. It is a capital letter if the member may be
 * restarted. */
static void expect(struct sim_cluster *c, uint64_t at, int spare,
                   const char *want)
{
    static const char letters[] = {
        [MEMBER_LACKS_NOTHING] = 'o',  [MEMBER_LACKS_CONNECTION] = 'c',
        [MEMBER_LACKS_SNAPSHOT] = 's', [MEMBER_LACKS_ENTRIES] = 'e',
        [MEMBER_LACKS_VOTE] = 'v',
    };
    char got[8] = "";

    members_state_release(&st);
    members_get_state(c->nodes[at].node, &st);
    for (size_t i = 0; i < st.n; i++) {
        char letter = letters[st.items[i].lacks];

        got[i] = (char)(st.items[i].may_restart ? letter - 'a' + 'A' : letter);
    }
    assert_string_equal(got, want);
    assert_int_equal(st.spare, spare);
    assert_int_equal(st.is_known, at == 1);
}

TEST(test_all_are_there)
{
    expect(begin(1), 1, 0, "o");
    expect(begin(2), 1, 0, "oo");
    expect(begin(3), 1, 1, "OOO");
    expect(begin(5), 1, 2, "OOOOO");
}

TEST(test_one_is_away)
{
    struct sim_cluster *c = begin(3);

    sim_stop(c, 3);
    sim_run(c, SIM_ELECTION_TICKS + 1);
    expect(c, 1, 0, "ooC");
    expect(c, 2, 0, "ooC");
}

/* The member is connected again, but has nothing of what was written
 * meanwhile. */
TEST(test_one_has_to_catch_up)
{
    static const struct {
        unsigned n_writes;
        enum raft_message_type lost;
        const char *want;
    } cases[] = {
        {3, RAFT_MSG_APP, "ooE"},
        {40, RAFT_MSG_SNAP, "ooS"},
    };

    for_each_row (i, cases) {
        struct sim_cluster *c = begin(3);

        sim_stop(c, 3);
        write_some(c, cases[i].n_writes);
        sim_run(c, 3 * SIM_ELECTION_TICKS);
        c->lost = cases[i].lost;
        sim_start_now(c, 3, false);
        sim_run(c, 2 * SIM_ELECTION_TICKS);
        expect(c, 1, 0, cases[i].want);
        assert_true(st.items[2].entries >= cases[i].n_writes);
        assert_int_equal(st.items[2].seconds, 0); /* unknown without progress */
        /* A follower cannot see that member 3 is behind. */
        expect(c, 2, 1, "OOO");
        c->lost = 0;
        sim_run(c, 3 * SIM_ELECTION_TICKS);
        expect(c, 1, 1, "OOO");
    }
}

/* The member was away for less than an election timeout, or even a tick. It is
 * connected again, but was not sent the entries yet. */
TEST(test_one_has_just_returned)
{
    for (unsigned ticks = 0; ticks < 3; ticks++) {
        struct sim_cluster *c = begin(3);

        sim_stop(c, 3);
        write_some(c, 3);
        sim_run(c, ticks);
        c->lost = RAFT_MSG_APP;
        sim_start_now(c, 3, false);
        sim_settle(c);
        expect(c, 1, 0, "ooE");
        sim_run(c, 3);
        expect(c, 1, 0, "ooE");
        c->lost = 0;
        sim_run(c, 3 * SIM_ELECTION_TICKS);
        expect(c, 1, 1, "OOO");
    }
}

/* Number of seconds that the member needs if it continues at the same pace. */
TEST(test_time_to_catch_up)
{
    struct sim_cluster *c = begin(3);
    struct progress_sample *then;
    uint64_t commit;

    write_some(c, 30);
    commit = core_state(c->nodes[1].node).hard.commit;
    sim_stop(c, 3);
    write_some(c, 4);
    sim_run(c, 3 * SIM_ELECTION_TICKS);
    c->lost = RAFT_MSG_APP;
    sim_start_now(c, 3, false);
    sim_run(c, 2 * SIM_ELECTION_TICKS);
    then = &roster_follower(&c->nodes[1].node->roster, 3)->samples[0];
    assert_int_equal(then->match, commit);
    then->match -= 2;
    then->at = c->nodes[1].node->now - 20;
    expect(c, 1, 0, "ooE");
    assert_int_equal(st.items[2].entries, 4);
    assert_int_equal(st.items[2].seconds, 5); /* 4 entries at 1/s, plus 1 s */
}

TEST(test_learner)
{
    struct sim_cluster *c = begin(3);

    assert_int_equal(sim_member_now(c, 1, REQUEST_ADD_MEMBER, 4), 0);
    expect(c, 1, 1, "OOOC");
}

/* Only the leader learns when a member votes again. A former leader must
 * therefore not report that member as joining. */
TEST(test_former_leader_forgets_who_was_joining)
{
    struct sim_cluster *c = begin(3);

    sim_stop(c, 3);
    sim_vfs_free(c->nodes[3].disk);
    c->nodes[3].disk = sim_vfs_new();
    assert_true(raftnode_hand_over_to(c->nodes[1].node, 2));
    sim_run(c, SIM_ELECTION_TICKS);
    c->lost = RAFT_MSG_PROP; /* so that member 3 does not finish joining */
    sim_start_now(c, 3, true);
    sim_run(c, 3 * SIM_ELECTION_TICKS);
    assert_true(follower_is_joining(c->nodes[2].node, 3));
    assert_true(raftnode_hand_over_to(c->nodes[2].node, 1));
    c->lost = 0;
    sim_run(c, 5 * SIM_ELECTION_TICKS);
    assert_false(c->nodes[3].node->membership.is_joining);
    expect(c, 1, 1, "OOO");
    expect(c, 2, 1, "OOO");
}
