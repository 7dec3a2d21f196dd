/* Check that no membership change leaves a cluster that cannot write, unless an
 * operator forces it, and that a harmless change is never refused. Whole nodes
 * run in one process (tests/lib/sim_cluster.h). Some are away. */

#include "proto/peer_hello.h"
#include "src/node/members/state.h"
#include "src/node/state.h"
#include "src/raft/confchange.h"
#include "tests/lib/sim_corruption.h"
#include "tests/lib/test.h"

/* Start `n` members, of which member 1 leads, and stop the `n_away` members
 * with the highest ids. */
static struct sim_cluster *begin(unsigned n, unsigned n_away, uint64_t level)
{
    struct sim_cluster *c = CLUSTER(.n = n, .level = level);

    while (sim_elect(c) != 1) {
        assert_true(raftnode_hand_over_to(c->nodes[sim_elect(c)].node, 1));
        sim_run(c, 5);
    }
    sim_run(c, 50);
    for (uint64_t id = n; id > n - n_away; id--) {
        sim_stop(c, id);
    }
    sim_run(c, SIM_ELECTION_TICKS + 1);
    assert_int_equal(sim_elect(c), 1);
    return c;
}

/* Return the result of a write at member 1, or at member 2 if member 1 was
 * removed. */
static int write_now(struct sim_cluster *c)
{
    sim_run(c, 30);
    return sim_put_now(c, c->nodes[1].node->membership.is_leaving ? 2 : 1, "/a",
                       "1");
}

static int force(struct sim_cluster *c, enum request_kind kind, uint64_t member)
{
    struct sim_op *op = sim_member(c, 1, kind, member, c->nodes[member].url);

    op->req.base.is_forced = true;
    sim_run(c, 10);
    assert_true(op->done);
    return op->rc;
}

/* A removed node stays until it learns that a majority has applied its removal.
 * A supervisor must not restart it meanwhile if it waits for a seat. */
TEST(test_probes_of_a_removed_node)
{
    struct raftnode *rn = begin(3, 0, 3)->nodes[3].node;
    const char *why = "";

    rn->membership.is_leaving = true;
    assert_false(raftnode_alive(rn, &why));
    rn->cfg.seat.list = 1;
    assert_true(raftnode_alive(rn, &why));
    assert_false(raftnode_healthy(rn, &why));
    assert_contains(why, "removed");
}

/* Corrupt voters would still be a majority, but refuse all writes. */
TEST(test_last_sound_voter_is_removed_only_by_force)
{
    struct sim_cluster *c = begin(3, 0, 3);

    sim_set_corrupt(c, 3, true);
    assert_int_equal(sim_member_now(c, 1, REQUEST_REMOVE_MEMBER, 2), 0);
    for (uint64_t at = 1; at <= 3; at += 2) {
        assert_int_equal(sim_member_now(c, at, REQUEST_REMOVE_MEMBER, 1),
                         ERR_UNHEALTHY);
        assert_contains(members_explain_refusal(c->nodes[at].node), "CORRUPT");
    }
    assert_int_equal(write_now(c), 0);
    assert_int_equal(force(c, REQUEST_REMOVE_MEMBER, 1), 0);
}

TEST(test_corrupt_voters_can_be_removed)
{
    struct sim_cluster *c = begin(3, 0, 3);

    for (uint64_t id = 3; id > 0; id--) {
        sim_set_corrupt(c, id, true);
    }
    assert_int_equal(sim_member_now(c, 1, REQUEST_REMOVE_MEMBER, 3), 0);
    sim_set_corrupt(c, 1, false);
    assert_int_equal(sim_member_now(c, 1, REQUEST_REMOVE_MEMBER, 2), 0);
}

TEST(test_removal)
{
    static const struct {
        const char *name;
        unsigned n, n_away;
        uint64_t removed;
        int outcome;
    } cases[] = {
        {"all are there", 3, 0, 2, 0},
        {"a healthy one of three, and one is away", 3, 1, 2, ERR_UNHEALTHY},
        {"the leader, and one is away", 3, 1, 1, ERR_UNHEALTHY},
        {"the one that is away", 3, 1, 3, 0},
        {"one of four leaves three, with two there", 4, 1, 2, 0},
        {"a healthy one of five, and two are away", 5, 2, 2, ERR_UNHEALTHY},
        {"one of the two that are away", 5, 2, 4, 0},
        {"the second of two", 2, 0, 2, 0},
    };

    for_each_row (i, cases) {
        for (uint64_t level = 1; level <= 3; level++) {
            for (uint64_t at = 1; at <= 2; at++) { /* member 1 leads */
                struct sim_cluster *c =
                    begin(cases[i].n, cases[i].n_away, level);

                test_row("%s, level %u, asked at %u", cases[i].name,
                         (unsigned)level, (unsigned)at);
                assert_int_equal(sim_member_now(c, at, REQUEST_REMOVE_MEMBER,
                                                cases[i].removed),
                                 cases[i].outcome);
                assert_int_equal(write_now(c), 0);
                if (cases[i].outcome == ERR_UNHEALTHY) {
                    assert_non_null(
                        strstr(members_explain_refusal(c->nodes[at].node),
                               cases[i].n == 3 ? "away: 3" : "away: 4"));
                }
            }
        }
    }
}

TEST(test_forced)
{
    struct sim_cluster *c = begin(3, 1, 2);

    assert_int_equal(force(c, REQUEST_REMOVE_MEMBER, 2), 0);
    assert_int_equal(c->nodes[1].node->conf_state.voters.n, 2);
    /* With member 3 the two are a majority. */
    sim_start_now(c, 3, false);
    assert_int_equal(write_now(c), 0);
}

/* The process of the member hangs, but its connections still exist. */
static bool is_always_connected(void *ctx, uint64_t id, struct hello *out)
{
    (void)ctx;
    *out = (struct hello){.id = id, .takes = 2};
    return true;
}

TEST(test_voter_that_does_not_answer)
{
    struct sim_cluster *c = begin(3, 0, 2);

    c->nodes[1].node->peers.hello = is_always_connected;
    sim_isolate(c, 3, true);
    sim_run(c, 3);
    sim_run(c, SIM_ELECTION_TICKS);
    assert_int_equal(sim_member_now(c, 1, REQUEST_REMOVE_MEMBER, 2),
                     ERR_UNHEALTHY);
    assert_int_equal(write_now(c), 0);
    assert_int_equal(sim_member_now(c, 1, REQUEST_REMOVE_MEMBER, 3), 0);
}

/* Member 1 leads less than an election timeout after its start. Member 3 has
 * never responded to it, so it must not count as running. */
TEST(test_voter_that_has_never_answered)
{
    struct sim_cluster *c = begin(3, 0, 2);

    assert_true(raftnode_hand_over_to(c->nodes[1].node, 2));
    sim_run(c, SIM_ELECTION_TICKS);
    sim_stop(c, 1);
    sim_isolate(c, 3, true);
    sim_start_now(c, 1, false);
    sim_run(c, 2);
    assert_true(raftnode_hand_over_to(c->nodes[2].node, 1));
    sim_run(c, 1);
    assert_true(raftnode_is_leader(c->nodes[1].node));
    c->nodes[1].node->peers.hello = is_always_connected;
    assert_int_equal(sim_member_now(c, 1, REQUEST_REMOVE_MEMBER, 2),
                     ERR_UNHEALTHY);
    assert_int_equal(write_now(c), 0);
}

/* Each of the removals is harmless alone. The third one is decided when the
 * others are applied, whichever member got the request. */
TEST(test_several_at_once)
{
    struct sim_cluster *c = begin(7, 2, 2);
    struct sim_op *ops[] = {
        sim_member(c, 1, REQUEST_REMOVE_MEMBER, 2, NULL),
        sim_member(c, 3, REQUEST_REMOVE_MEMBER, 4, NULL),
        sim_member(c, 1, REQUEST_REMOVE_MEMBER, 5, NULL),
    };
    unsigned n_refused = 0;

    sim_run(c, 30);
    for (size_t i = 0; i < ARRAY_LEN(ops); i++) {
        assert_true(ops[i]->done);
        n_refused += ops[i]->rc == ERR_UNHEALTHY;
        assert_true(ops[i]->rc == 0 || ops[i]->rc == ERR_UNHEALTHY);
    }
    assert_int_equal(n_refused, 1);
    assert_int_equal(write_now(c), 0);
}

/* At level 1, a new member is a voter at once, before it runs. */
TEST(test_added_voter)
{
    static const struct {
        unsigned n, n_away;
        int outcome;
    } cases[] = {{1, 0, 0}, {2, 0, 0}, {3, 0, 0}, {3, 1, ERR_UNHEALTHY}};

    for_each_row (i, cases) {
        struct sim_cluster *c = begin(cases[i].n, cases[i].n_away, 1);

        test_row("%u members, %u away", cases[i].n, cases[i].n_away);
        assert_int_equal(sim_member_now(c, 1, REQUEST_ADD_MEMBER, 6),
                         cases[i].outcome);
        if (cases[i].n > 1) {
            assert_int_equal(write_now(c), 0);
        }
    }
}

/* From level 2 on, a member can be added while another one is away. */
TEST(test_added_learner)
{
    struct sim_cluster *c = begin(3, 1, 2);

    assert_int_equal(sim_member_now(c, 1, REQUEST_ADD_MEMBER, 4), 0);
    assert_int_equal(write_now(c), 0);
    sim_start_now(c, 4, true);
    sim_run(c, 60);
    assert_true(id_list_contains(&c->nodes[1].node->conf_state.voters, 4));
    assert_int_equal(sim_member_now(c, 1, REQUEST_REMOVE_MEMBER, 2), 0);
    assert_int_equal(write_now(c), 0);
}

/* Other programs may propose several changes in one entry, or make a voter a
 * learner. */
TEST(test_changes_of_other_programs)
{
    struct conf_change_single both[] = {{CONF_CHANGE_REMOVE_NODE, 2},
                                        {CONF_CHANGE_REMOVE_NODE, 3}};
    struct conf_change_single demoted[] = {{CONF_CHANGE_ADD_LEARNER_NODE, 2}};
    struct conf_change_single dead[] = {{CONF_CHANGE_REMOVE_NODE, 4},
                                        {CONF_CHANGE_REMOVE_NODE, 5}};
    const struct {
        const char *name;
        unsigned n, n_away;
        struct conf_change_v2 cc;
        bool is_refused;
    } cases[] = {
        {"two healthy ones", 5, 2, {.changes = both, .n_changes = 2}, true},
        {"a vote taken", 3, 1, {.changes = demoted, .n_changes = 1}, true},
        {"and all are there",
         3,
         0,
         {.changes = demoted, .n_changes = 1},
         false},
        {"two that are away", 5, 2, {.changes = dead, .n_changes = 2}, false},
    };

    for_each_row (i, cases) {
        struct sim_cluster *c = begin(cases[i].n, cases[i].n_away, 2);

        test_row("%s", cases[i].name);
        assert_int_equal(
            rawnode_propose_conf_change_v2(c->nodes[2].node->raw, &cases[i].cc),
            0);
        sim_run(c, 10);
        assert_int_equal(members_explain_refusal(c->nodes[1].node)[0] != '\0',
                         cases[i].is_refused);
        assert_int_equal(write_now(c), 0);
    }
}

/* Member 2 is needed for the majority, although its recorded URL is wrong. */
TEST(test_removal_of_a_voter_that_cannot_be_dialed)
{
    struct sim_cluster *c = begin(3, 1, 3);

    c->is_undialed[2] = true;
    assert_int_equal(write_now(c), 0);
    assert_int_equal(sim_member_now(c, 1, REQUEST_REMOVE_MEMBER, 2),
                     ERR_UNHEALTHY);
    assert_int_equal(write_now(c), 0);
}

/* Member 3 has lost its disk, and does not count as healthy until it votes
 * again. */
TEST(test_voter_without_its_data)
{
    struct sim_cluster *c = begin(3, 0, 2);

    sim_crash(c, 3, SIM_CRASH_DROP);
    sim_vfs_free(c->nodes[3].disk);
    c->nodes[3].disk = sim_vfs_new();
    /* Another member must lead, because the former leader still counts what
     * member 3 had acknowledged. */
    assert_true(raftnode_hand_over_to(c->nodes[1].node, 2));
    sim_run(c, 5);
    assert_int_equal(sim_elect(c), 2);
    c->lost = RAFT_MSG_PROP;
    sim_start_now(c, 3, true);
    sim_run(c, 20);
    assert_true(c->nodes[3].node->membership.is_joining);
    assert_int_equal(sim_member_now(c, 2, REQUEST_REMOVE_MEMBER, 1),
                     ERR_UNHEALTHY);
    c->lost = 0;
    sim_run(c, 100);
    assert_false(c->nodes[3].node->membership.is_joining);
    assert_int_equal(sim_member_now(c, 2, REQUEST_REMOVE_MEMBER, 1), 0);
    assert_int_equal(sim_put_now(c, 2, "/a", "1"), 0);
}

/* A cluster with two voters logs one warning, but none while a third member is
 * being added. */
TEST(test_warning_of_two_voters)
{
    struct sim_cluster *c = begin(2, 0, 2);
    struct sim_node *n = &c->nodes[1];
    struct errmsg em;

    assert_true(members_warning(n->node, &em));
    assert_contains(em.text, "add a third member");
    n->last_error[0] = '\0';
    sim_run(c, 30 * SIM_ELECTION_TICKS);
    assert_string_equal(n->last_error, "");
    sim_run(c, 40 * SIM_ELECTION_TICKS);
    assert_non_null(strstr(n->last_error, "two voters"));
    n->last_error[0] = '\0';
    sim_run(c, 100 * SIM_ELECTION_TICKS);
    assert_string_equal(n->last_error, "");

    assert_int_equal(sim_member_now(c, 1, REQUEST_ADD_MEMBER, 3), 0);
    assert_false(members_warning(n->node, &em));
    sim_start_now(c, 3, true);
    sim_run(c, 100 * SIM_ELECTION_TICKS);
    assert_string_equal(n->last_error, "");
    assert_int_equal(sim_member_now(c, 1, REQUEST_REMOVE_MEMBER, 2), 0);
    sim_run(c, 100 * SIM_ELECTION_TICKS);
    assert_non_null(strstr(n->last_error, "two voters"));
}

/* Even with --strict-reconfig-check=false, a member that is replaced by a
 * script is not removed too early. */
TEST(test_forced_removal_waits_for_the_learner)
{
    struct sim_cluster *c = begin(3, 1, 2);

    assert_int_equal(sim_member_now(c, 1, REQUEST_ADD_MEMBER, 4), 0);
    struct sim_op *removal = sim_member(c, 1, REQUEST_REMOVE_MEMBER, 2, NULL);
    removal->req.base.is_forced = true;
    sim_run(c, 5);
    assert_false(removal->done);
    sim_start_now(c, 4, true);
    sim_run(c, 40);
    assert_true(removal->done);
    assert_int_equal(removal->rc, 0);
    assert_int_equal(write_now(c), 0);
}
