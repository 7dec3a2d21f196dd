/* Check that adding a member never costs the majority, and that the new member
 * votes once it is connected and has caught up. Whole nodes run in one process
 * (tests/lib/sim_cluster.h). Some are down when the member is added. */

#include "src/base/buf.h"
#include "src/base/text.h"
#include "src/node/members/state.h"
#include "src/node/propose.h"
#include "src/node/state.h"
#include "tests/lib/sim_cluster.h"
#include "tests/lib/test.h"

static struct sim_cluster cluster;

/* Start `n` members at `level`, and stop all but the first `n_up`. */
static struct sim_cluster *begin(unsigned n, unsigned n_up, uint64_t level)
{
    sim_cluster_init(&cluster,
                     &(struct sim_options){.n = n, .seed = 7, .level = level});
    sim_start_all(&cluster);
    sim_run(&cluster, 50);
    assert_int_equal(members_identity(cluster.nodes[1].node)->level, level);
    for (uint64_t id = n; id > n_up; id--) {
        sim_stop(&cluster, id);
    }
    assert_int_not_equal(sim_elect(&cluster), 0);
    return &cluster;
}

static bool votes(const struct sim_cluster *c, uint64_t id)
{
    const struct conf_state *cs = &c->nodes[1].node->conf_state;

    assert_int_equal(id_list_contains(&cs->learners, id),
                     !id_list_contains(&cs->voters, id));
    return id_list_contains(&cs->voters, id);
}

TEST(test_how_a_member_begins)
{
    static const struct {
        const char *name;
        unsigned n, n_up;
        uint64_t level;
        bool votes;
    } cases[] = {
        {"the second of a sole member", 1, 1, 2, false},
        {"the fourth of three", 3, 3, 2, false},
        {"in the place of a dead one of three", 3, 2, 2, false},
        {"at level 1", 1, 1, 1, true},
    };

    for_each_row (i, cases) {
        struct sim_cluster *c =
            begin(cases[i].n, cases[i].n_up, cases[i].level);

        assert_int_equal(sim_member_now(c, 1, REQUEST_ADD_MEMBER, 6), 0);
        assert_int_equal(votes(c, 6), cases[i].votes);
        sim_cluster_release(c);
    }
}

/* The leader refuses a new voter that an outdated member has proposed. */
TEST(test_asked_by_a_member_that_is_behind)
{
    struct sim_cluster *c = begin(2, 2, 2);
    uint64_t leader = sim_elect(c);

    c->nodes[sim_other(leader)].node->membership.identity.level = 1;
    struct sim_op *op = sim_member(c, sim_other(leader), REQUEST_ADD_MEMBER, 6,
                                   "http://10.0.0.6:2380");
    sim_run(c, 100);
    assert_true(op->done);
    assert_int_equal(op->rc, ERR_OUTCOME_UNKNOWN);
    for (uint64_t id = 1; id <= 2; id++) {
        assert_int_equal(c->nodes[id].node->conf_state.voters.n, 2);
    }
    sim_cluster_release(c);
}

/* The new member is never started. The others can still write, and can remove
 * it. */
TEST(test_never_started)
{
    struct sim_cluster *c = begin(3, 2, 2);

    assert_int_equal(sim_member_now(c, 2, REQUEST_ADD_MEMBER, 4), 0);
    sim_run(c, 100);
    assert_false(votes(c, 4));
    assert_int_equal(sim_put_now(c, 1, "/a", "1"), 0);
    assert_int_equal(sim_member_now(c, 1, REQUEST_REMOVE_MEMBER, 4), 0);
    sim_cluster_release(c);
}

/* The removal of the member that is replaced is requested right after the
 * addition. */
TEST(test_removal_waits_for_the_learner)
{
    struct sim_cluster *c = begin(3, 2, 2);

    assert_int_equal(sim_member_now(c, 1, REQUEST_ADD_MEMBER, 4), 0);
    assert_int_equal(sim_member_now(c, 1, REQUEST_REMOVE_MEMBER, 2),
                     ERR_MEMBER_NEEDED); /* node 4 is not running */
    struct sim_op *removal = sim_member(c, 1, REQUEST_REMOVE_MEMBER, 2, NULL);
    sim_run(c, 10);
    assert_false(removal->done);
    assert_int_equal(sim_put_now(c, 1, "/a", "1"), 0);
    sim_start_now(c, 4, true);
    sim_run(c, 35);
    assert_true(removal->done);
    assert_int_equal(removal->rc, 0);
    assert_true(votes(c, 4));
    assert_int_equal(sim_put_now(c, 4, "/a", "2"), 0);
    sim_op_free(c, removal);
    /* The dead member is not needed, so it can be removed at once. */
    assert_int_equal(sim_member_now(c, 1, REQUEST_ADD_MEMBER, 5), 0);
    assert_false(votes(c, 5));
    assert_int_equal(sim_member_now(c, 1, REQUEST_REMOVE_MEMBER, 3), 0);
    sim_cluster_release(c);
}

/* The only member adds its successor, and is then removed. */
TEST(test_sole_member_is_replaced)
{
    struct sim_cluster *c = begin(1, 1, 2);

    assert_int_equal(sim_put_now(c, 1, "/a", "1"), 0);
    assert_int_equal(sim_member_now(c, 1, REQUEST_REMOVE_MEMBER, 1),
                     ERR_LAST_VOTER);
    assert_int_equal(sim_member_now(c, 1, REQUEST_ADD_MEMBER, 2), 0);
    sim_start_now(c, 2, true);
    assert_int_equal(sim_member_now(c, 1, REQUEST_REMOVE_MEMBER, 1), 0);
    sim_run(c, 50);
    sim_expect(c, 2, "/a", "1");
    assert_int_equal(c->nodes[2].node->conf_state.voters.n, 1);
    sim_cluster_release(c);
}

/* A connected learner gets no vote before it has caught up, here after 30
 * ticks. */
TEST(test_votes_once_it_has_the_log)
{
    struct sim_cluster *c = begin(1, 1, 2);
    struct raftnode *leader = c->nodes[1].node;

    sim_run(c, 10);
    assert_int_equal(sim_member_now(c, 1, REQUEST_ADD_MEMBER, 2), 0);
    sim_start_now(c, 2, true);
    leader->members->learners =
        (struct learners){UINT64_MAX, 0, leader->now + 30};
    sim_run(c, 29);
    assert_false(votes(c, 2));
    sim_run(c, 15);
    assert_true(votes(c, 2));
    assert_int_equal(sim_put_now(c, 2, "/a", "1"), 0);
    sim_expect_equal_maps(c);
    sim_cluster_release(c);
}

/* A learner without entries gets no vote. */
TEST(test_no_vote_for_having_nothing)
{
    struct sim_cluster *c = begin(1, 1, 2);
    struct raftnode *leader = c->nodes[1].node;

    c->o.late_writes = true;
    leader->members->learners = (struct learners){0, 0, UINT64_MAX};
    assert_int_equal(sim_member_now(c, 1, REQUEST_ADD_MEMBER, 2), 0);
    sim_start_now(c, 2, true);
    for (int i = 0; i < 100 && !votes(c, 2); i++) {
        (void)sim_round(c);
        raftnode_tick(leader);
    }
    assert_true(votes(c, 2));
    assert_true(c->nodes[2].node->applied > 0);
    sim_cluster_release(c);
}

/* A new member soon votes, whenever it starts in relation to the election
 * timeouts of the leader. */
TEST(test_votes_soon_whenever_it_comes)
{
    for (unsigned ticks = 0; ticks < 12; ticks++) {
        struct sim_cluster *c = begin(1, 1, 2);

        sim_run(c, ticks);
        assert_int_equal(sim_member_now(c, 1, REQUEST_ADD_MEMBER, 2), 0);
        sim_start_now(c, 2, true);
        sim_run(c, 15);
        assert_true(votes(c, 2));
        sim_cluster_release(c);
    }
}

/* The leader that added the member has ended. The next leader makes the member
 * a voter. */
TEST(test_promoted_by_the_next_leader)
{
    struct sim_cluster *c = begin(3, 3, 2);
    uint64_t leader = sim_elect(c);

    assert_int_equal(sim_member_now(c, leader, REQUEST_ADD_MEMBER, 4), 0);
    assert_false(votes(c, 4));
    sim_stop(c, leader);
    sim_start_now(c, 4, true);
    assert_int_not_equal(sim_elect(c), 0);
    sim_run(c, 100);
    for (uint64_t id = 1; id <= 4; id++) {
        if (c->nodes[id].node != NULL) {
            assert_true(
                id_list_contains(&c->nodes[id].node->conf_state.voters, 4));
        }
    }
    sim_cluster_release(c);
}

/* The new member would not vote yet, because its proposals are lost
 * (join_guard.c). If it became a voter, the cluster would have no majority. */
TEST(test_no_vote_for_one_that_would_not_use_it)
{
    struct sim_cluster *c = begin(1, 1, 2);

    assert_int_equal(sim_member_now(c, 1, REQUEST_ADD_MEMBER, 2), 0);
    c->lost = RAFT_MSG_PROP;
    sim_start_now(c, 2, true);
    sim_run(c, 40);
    assert_false(votes(c, 2));
    assert_true(c->nodes[2].node->membership.is_joining);
    sim_crash(c, 1, SIM_CRASH_DROP);
    sim_start_now(c, 1, false);
    assert_int_equal(sim_put_now(c, 1, "/a", "1"), 0);
    c->lost = 0;
    sim_run(c, 150);
    assert_true(votes(c, 2));
    sim_expect(c, 2, "/a", "1");
    sim_cluster_release(c);
}

/* --- members that stay without a vote --- */

/* Change the vote of a member, with a request to member `at`. Returns the
 * result. */
static int wish_now(struct sim_cluster *c, uint64_t at, uint64_t id,
                    enum learner_wish wish)
{
    struct sim_op *op =
        sim_member(c, at, REQUEST_ADD_MEMBER, id, c->nodes[id].url);
    int rc;

    op->req.base.learner = wish;
    sim_run(c, 40);
    assert_true(op->done);
    rc = op->rc;
    sim_op_free(c, op);
    return rc;
}

/* Create a cluster with one voter and a permanent learner (a copy). */
static struct sim_cluster *begin_copy(void)
{
    struct sim_cluster *c = begin(1, 1, 3);

    assert_int_equal(wish_now(c, 1, 2, LEARNER_STAYS), 0);
    sim_start_now(c, 2, true);
    sim_run(c, 100);
    assert_false(votes(c, 2));
    return c;
}

/* A permanent learner serves clients, but no write waits for it. */
TEST(test_copy)
{
    struct sim_cluster *c = begin_copy();

    assert_int_equal(sim_put_now(c, 2, "/a", "1"), 0);
    sim_expect(c, 2, "/a", "1");
    sim_stop(c, 2);
    assert_int_equal(sim_put_now(c, 1, "/a", "2"), 0);
    sim_start_now(c, 2, false);
    sim_run(c, 100);
    sim_expect(c, 2, "/a", "2");
    assert_false(votes(c, 2));
    sim_cluster_release(c);
}

/* A second voter that learns of its vote from a snapshot would never finish
 * joining, because no entry can be committed without it. */
TEST(test_an_old_copy_gives_no_early_vote)
{
    struct sim_cluster *c = begin(1, 1, 2);

    assert_int_equal(wish_now(c, 1, 2, LEARNER_STAYS), 0);
    c->o.level = 0;
    sim_start_now(c, 2, true);
    c->o.level = 2;
    sim_run(c, 50);
    assert_int_equal(sim_member_now(c, 1, REQUEST_ADD_MEMBER, 3), 0);
    assert_false(votes(c, 3));
    sim_start_now(c, 3, true);
    sim_run(c, 50);
    assert_true(votes(c, 3));
    sim_cluster_release(c);
}

/* Promoting a voter changes nothing. */
TEST(test_copy_is_promoted)
{
    struct sim_cluster *c = begin_copy();

    assert_int_equal(wish_now(c, 2, 2, LEARNER_ENDS), 0);
    assert_true(votes(c, 2));
    uint64_t applied = c->nodes[1].node->applied;
    assert_int_equal(wish_now(c, 1, 2, LEARNER_ENDS), 0);
    assert_int_equal(c->nodes[1].node->applied, applied);
    sim_cluster_release(c);
}

/* One follower removes a member while another takes its vote. The second change
 * must not add the removed member again, as a copy. */
TEST(test_removed_member_does_not_return_as_a_copy)
{
    struct sim_cluster *c = CLUSTER(.n = 5, .level = 3);
    uint64_t leader = sim_elect(c);
    uint64_t first = leader % 5 + 1;
    uint64_t second = first % 5 + 1;
    uint64_t gone = second % 5 + 1;

    sim_run(c, 20);
    struct sim_op *removal =
        sim_member(c, first, REQUEST_REMOVE_MEMBER, gone, NULL);
    sim_member(c, second, REQUEST_ADD_MEMBER, gone, c->nodes[gone].url)
        ->req.base.learner = LEARNER_STAYS;
    sim_run(c, 60);
    assert_true(removal->done);
    assert_int_equal(removal->rc, 0);
    assert_true(raftnode_was_removed(c->nodes[leader].node, gone));
}

/* The leader first transfers its leadership, whichever member gets the
 * request. */
TEST(test_vote_moves)
{
    for (uint64_t at = 1; at <= 2; at++) {
        struct sim_cluster *c = begin_copy();

        assert_int_equal(wish_now(c, at, 2, LEARNER_ENDS), 0);
        assert_int_equal(wish_now(c, at, 1, LEARNER_STAYS), 0);
        assert_int_equal(sim_elect(c), 2);
        assert_false(votes(c, 1));
        sim_stop(c, 1);
        assert_int_equal(sim_put_now(c, 2, "/a", "1"), 0);
        sim_start_now(c, 1, false);
        sim_run(c, 100);
        sim_expect(c, 1, "/a", "1");
        assert_false(votes(c, 1));
        sim_cluster_release(c);
    }
}

/* The leader keeps its vote until the learner has got one. */
TEST(test_demotion_waits_for_the_learner)
{
    struct sim_cluster *c = begin_copy();

    c->lost = RAFT_MSG_HEARTBEAT_RESP;
    assert_int_equal(wish_now(c, 1, 2, LEARNER_ENDS), 0);
    assert_false(votes(c, 2));
    struct sim_op *op =
        sim_member(c, 1, REQUEST_ADD_MEMBER, 1, c->nodes[1].url);
    op->req.base.learner = LEARNER_STAYS;
    sim_run(c, 10);
    assert_false(op->done);
    c->lost = 0;
    sim_run(c, 40);
    assert_true(op->done);
    assert_int_equal(op->rc, 0);
    assert_true(votes(c, 2));
    assert_false(votes(c, 1));
    sim_cluster_release(c);
}

TEST(test_votes_that_cannot_change)
{
    struct sim_cluster *c = begin_copy();
    struct sim_op *op;

    assert_int_equal(wish_now(c, 1, 1, LEARNER_STAYS), ERR_LAST_VOTER);
    op = sim_member(c, 1, REQUEST_ADD_MEMBER, 2, "http://10.0.0.9:2380");
    op->req.base.learner = LEARNER_ENDS;
    sim_run(c, 10);
    assert_int_equal(op->rc, ERR_MEMBER_URL_DIFFERS);
    op = sim_member(c, 1, REQUEST_ADD_MEMBER, 3, NULL); /* etcd sends no URL */
    op->req.base.learner = LEARNER_ENDS;
    sim_run(c, 10);
    assert_int_equal(op->rc, ERR_NO_MEMBER);
    assert_false(votes(c, 2));
    sim_cluster_release(c);
}

/* A leader that has lost its vote transfers its leadership. An UpdateNode of
 * the leader must not restore its vote. */
TEST(test_leader_without_a_vote)
{
    struct sim_cluster *c = begin_copy();
    struct raftnode *rn = c->nodes[1].node;
    struct conf_change cc = {.type = CONF_CHANGE_ADD_LEARNER_NODE,
                             .node_id = 1,
                             .context = text_bytes(c->nodes[1].url)};
    struct buf b = {0};

    assert_int_equal(wish_now(c, 1, 2, LEARNER_ENDS), 0);
    assert_int_equal(sim_elect(c), 1);
    assert_int_equal(conf_change_encode(&cc, &b), 0);
    assert_int_equal(conf_change_add_stays_learner(&b), 0);
    propose_end(rn, &b);
    sim_settle(c);
    assert_true(raftnode_is_leader(rn));
    assert_true(raftnode_is_copy(rn, 1));
    uint64_t applied = rn->applied;
    propose_begin_noop(rn, &b);
    propose_end(rn, &b);
    sim_settle(c);
    assert_true(raftnode_is_leader(rn));
    assert_int_equal(rn->applied, applied + 1);
    assert_true(raftnode_is_copy(rn, 1));
    sim_run(c, 100);
    assert_int_equal(sim_elect(c), 2);
    assert_false(votes(c, 1));
    sim_cluster_release(c);
}

/* A member may propose an UpdateNode before it learns that it has lost its
 * vote. The entry must not restore the vote. */
TEST(test_entry_of_a_copy_that_is_behind)
{
    struct sim_cluster *c = begin(3, 3, 3);
    uint64_t leader = sim_elect(c);
    uint64_t id = sim_other(leader);
    struct raftnode *copy = c->nodes[id].node;
    struct buf b;

    assert_int_equal(wish_now(c, leader, id, LEARNER_STAYS), 0);
    roster_set_stays_learner(&copy->roster, id, false);
    propose_begin_noop(copy, &b);
    propose_end(copy, &b);
    sim_run(c, 100);
    assert_true(raftnode_is_copy(c->nodes[leader].node, id));
    assert_int_equal(wish_now(c, sim_other(id), id, LEARNER_ENDS), 0);
    assert_false(raftnode_is_learner(c->nodes[leader].node, id));
    sim_cluster_release(c);
}

/* A learner that has lost all voters reports this in /health, and logs it
 * once. */
TEST(test_copy_without_voters)
{
    struct sim_cluster *c = begin_copy();
    struct sim_node *copy = &c->nodes[2];
    const char *why = "";

    sim_stop(c, 1);
    sim_run(c, 100);
    assert_non_null(strstr(copy->last_error, "a non-voter"));
    assert_false(raftnode_healthy(copy->node, &why));
    assert_non_null(strstr(why, "a non-voter"));
    copy->last_error[0] = '\0';
    sim_run(c, 100);
    assert_string_equal(copy->last_error, "");
    sim_start_now(c, 1, false);
    sim_run(c, 100);
    assert_true(raftnode_healthy(copy->node, &why));
    sim_cluster_release(c);
}

/* Both requests pass their check before either is applied. If the id must be
 * new, only one of them may succeed. */
TEST(test_two_requests_add_the_same_member)
{
    for (int is_new = 0; is_new <= 1; is_new++) {
        struct sim_cluster *c = CLUSTER(.n = 3, .level = 3);
        uint64_t leader = sim_elect(c);
        struct sim_op *ops[2];
        size_t n = 0;

        sim_run(c, 3 * SIM_ELECTION_TICKS);
        for (uint64_t id = 1; id <= 3; id++) {
            if (id != leader) {
                ops[n] = sim_member(c, id, REQUEST_ADD_MEMBER, 4, c->urls[4]);
                ops[n++]->req.base.is_new = is_new;
            }
        }
        sim_run(c, SIM_ELECTION_TICKS);
        assert_true(ops[0]->done && ops[1]->done);
        assert_int_equal(ops[0]->rc + ops[1]->rc,
                         is_new ? ERR_MEMBER_URL_DIFFERS : 0);
    }
}
