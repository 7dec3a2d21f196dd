/* Check that a node connects to the current URL of each member, after one or
 * all members have moved, and after a URL was changed. Two members cannot have
 * the same URL. The clusters run in one process. A message arrives only if one
 * side has the URL of the other. */

#include "src/kv/kvstore.h"
#include "src/node/state.h"
#include "tests/lib/sim_feed.h"
#include "tests/lib/test.h"

static struct sim_cluster *begin(uint64_t snapshot_count)
{
    struct sim_cluster *c = CLUSTER(.n = 3, .snapshot_count = snapshot_count);

    assert_int_not_equal(sim_elect(c), 0);
    for (int i = 0; i < 30; i++) {
        assert_int_equal(sim_put_now(c, 1, "/k", "v"), 0);
    }
    return c;
}

static void stop_all(struct sim_cluster *c)
{
    for (uint64_t id = 1; id <= 3; id++) {
        sim_stop(c, id);
    }
}

static void expect_urls(struct sim_cluster *c)
{
    for (uint64_t at = 1; at <= 3; at++) {
        for (uint64_t id = 1; id <= 3; id++) {
            assert_string_equal(sim_member_url(c, at, id), c->nodes[id].url);
        }
    }
}

/* Start with --moved. The new URLs are written to the log when there is a
 * leader. */
static void start_moved(struct sim_cluster *c)
{
    c->moved = true;
    sim_start_all(c);
    assert_int_not_equal(sim_elect(c), 0);
    sim_run(c, 40);
    expect_urls(c);
    c->moved = false;
}

TEST(test_all_members_move)
{
    static const struct {
        const char *name;
        uint64_t snapshot_count;
        const char *urls[3];
    } cases[] = {
        {"before a snapshot",
         1000,
         {"http://10.1.0.1:1", "http://10.1.0.2:1", "http://10.1.0.3:1"}},
        {"after a snapshot",
         10,
         {"http://10.1.0.1:1", "http://10.1.0.2:1", "http://10.1.0.3:1"}},
        {"into each other's places",
         10,
         {"http://10.0.0.2:2380", "http://10.0.0.3:2380",
          "http://10.0.0.1:2380"}},
    };

    for_each_row (i, cases) {
        struct sim_cluster *c = begin(cases[i].snapshot_count);

        test_row("%s", cases[i].name);
        stop_all(c);
        for (uint64_t id = 1; id <= 3; id++) {
            sim_move(c, id, cases[i].urls[id - 1]);
        }
        start_moved(c);
        /* The URLs remain without the flag. */
        stop_all(c);
        sim_start_all(c);
        assert_int_not_equal(sim_elect(c), 0);
        sim_expect(c, 2, "/k", "v");
        expect_urls(c);
    }
}

TEST(test_list_without_a_known_url_is_refused)
{
    struct sim_cluster *c = begin(10);
    const char *why;

    stop_all(c);
    sim_move(c, 1, "http://10.1.0.1:1");
    sim_move(c, 2, "http://10.1.0.2:1");
    sim_start_all(c);
    sim_settle(c);
    assert_string_equal(sim_member_url(c, 1, 2), "http://10.0.0.2:2380");
    sim_expect_running(c, 1); /* the URL of member 3 is known */
    assert_contains(c->nodes[1].last_error, "is recorded at");
    stop_all(c);
    sim_move(c, 3, "http://10.1.0.3:1");
    sim_start_all(c);
    sim_settle(c);
    assert_int_equal(raftnode_get_condition(c->nodes[1].node, &why),
                     RAFTNODE_FAILED);
    assert_contains(why, "has none of these URLs");
    assert_contains(why, "2=http://10.0.0.2:2380");
    assert_contains(why, "2=http://10.1.0.2:1");
}

/* With etcd's flags, a node that has data ignores --initial-cluster. */
TEST(test_member_that_moved_goes_by_its_data)
{
    struct sim_cluster *c = begin(10);

    stop_all(c);
    for (uint64_t id = 1; id <= 3; id++) {
        (void)snprintf(c->urls[id], sizeof(c->urls[id]), "http://10.1.0.%d:1",
                       (int)id);
    }
    c->goes_by_data = true;
    sim_start_all(c);
    assert_int_not_equal(sim_elect(c), 0);
    sim_expect(c, 2, "/k", "v");
    assert_string_equal(c->nodes[1].dialed[2], "http://10.0.0.2:2380");
}

/* The entries of founders have no URLs, so a node that was stopped in the first
 * moments of its cluster depends on its list. */
TEST(test_member_without_any_url_is_named)
{
    struct sim_cluster *c = begin(1000);

    sim_stop(c, 1);
    c->o.n = 2;
    c->goes_by_data = true;
    sim_start_now(c, 1, false);
    sim_settle(c);
    assert_contains(c->nodes[1].last_error, "no URL of member 3");
    assert_contains(c->nodes[1].last_error, "first start");
}

TEST(test_single_node_refuses_the_data_of_a_young_cluster)
{
    struct sim_cluster *c = begin(1000);
    const char *why;

    stop_all(c);
    c->o.n = 1;
    sim_move(c, 1, "http://10.1.0.1:1");
    sim_start_now(c, 1, false);
    sim_settle(c);
    assert_int_equal(raftnode_get_condition(c->nodes[1].node, &why),
                     RAFTNODE_FAILED);
    assert_contains(why, "belongs to a cluster of 3 members");
}

/* A start script may still contain --moved with outdated URLs. */
TEST(test_flag_that_is_left_behind_does_no_harm)
{
    struct sim_cluster *c = begin(10);
    uint64_t applied;

    sim_stop(c, 2);
    sim_move(c, 2, "http://10.1.0.2:1");
    c->moved = true;
    assert_int_equal(sim_start(c, 2, false, NULL), 0);
    sim_run(c, 40);
    expect_urls(c);
    applied = c->nodes[1].node->applied;
    sim_stop(c, 1);
    (void)snprintf(c->urls[2], sizeof(c->urls[2]), "http://10.0.0.2:2380");
    assert_int_equal(sim_start(c, 1, false, NULL), 0);
    assert_int_not_equal(sim_elect(c), 0);
    sim_run(c, 40);
    assert_string_equal(c->nodes[1].dialed[2], "http://10.1.0.2:1");
    /* There may be one entry of a new leader, and one with the node's own
     * URL. */
    assert_true(c->nodes[1].node->applied <= applied + 2);
}

/* Start with --moved, and a list that has wrong URLs of the others. */
static void start_with_wrong_list(struct sim_cluster *c, uint64_t id,
                                  enum list_age age)
{
    for (int i = 1; i <= 3; i++) {
        (void)snprintf(c->urls[i], sizeof(c->urls[i]), "http://10.9.0.%d:1", i);
    }
    memcpy(c->urls[id], c->nodes[id].url, sizeof(c->urls[id]));
    c->moved = true;
    c->o.list_age = age;
    sim_start_now(c, id, false);
}

TEST(test_members_with_old_lists_find_each_other)
{
    struct sim_cluster *c = begin(10);

    stop_all(c);
    for (uint64_t id = 1; id <= 3; id++) {
        start_with_wrong_list(c, id, LIST_MAY_BE_OLD);
    }
    sim_run(c, 10 * SIM_ELECTION_TICKS);
    assert_int_equal(sim_put_now(c, 1, "/k", "w"), 0);

    sim_stop(c, 3);
    sim_move(c, 3, "http://10.1.0.3:1");
    start_with_wrong_list(c, 3, LIST_IS_OLD);
    sim_run(c, 10 * SIM_ELECTION_TICKS);
    expect_urls(c);
    assert_string_equal(c->nodes[3].dialed[1], c->nodes[1].url);
}

/* The data may be a copy, whose original still runs at the recorded URLs. */
TEST(test_list_that_is_all_new_is_not_doubted)
{
    struct sim_cluster *c = begin(10);

    sim_stop(c, 3);
    sim_move(c, 3, "http://10.9.0.3:1");
    start_with_wrong_list(c, 3, LIST_MAY_BE_OLD);
    for (int i = 0; i < 10 * SIM_ELECTION_TICKS; i++) {
        sim_run(c, 1);
        assert_string_equal(c->nodes[3].dialed[1], "http://10.9.0.1:1");
    }
}

static int post(struct sim_cluster *c, uint64_t at, uint64_t id,
                const char *url)
{
    struct sim_op *op = sim_member(c, at, REQUEST_ADD_MEMBER, id, url);
    int rc;

    sim_run(c, 10);
    assert_true(op->done);
    rc = op->rc;
    return rc;
}

TEST(test_new_member_is_dialed_where_it_was_added)
{
    struct sim_cluster *c = begin(1000);
    struct raftnode *rn = c->nodes[1].node;

    rn->peers.update(rn->peers.ctx, 4,
                     "http://10.9.0.4:1"); /* as from a list */
    assert_int_equal(post(c, 1, 4, "http://10.1.0.4:1"), 0);
    assert_string_equal(c->nodes[1].dialed[4], "http://10.1.0.4:1");
}

TEST(test_listed_node_that_is_no_member_is_not_dialed_for_ever)
{
    struct sim_cluster *c = begin(10);

    sim_stop(c, 1);
    c->o.n = 4;
    c->moved = true;
    sim_start_now(c, 1, false);
    assert_true(c->nodes[1].peers[4]);
    sim_run(c, 10 * SIM_ELECTION_TICKS);
    assert_false(c->nodes[1].peers[4]);
}

TEST(test_member_gets_another_url)
{
    struct sim_cluster *c = begin(1000);
    uint64_t applied = c->nodes[1].node->applied;

    sim_stop(c, 3);
    sim_move(c, 3, "http://10.1.0.3:1");
    assert_int_equal(post(c, 1, 3, "http://10.1.0.3:1"), 0);
    assert_int_equal(post(c, 2, 3, "http://10.1.0.3:1"), 0);
    assert_int_equal(c->nodes[1].node->applied, applied + 1);
    assert_string_equal(c->nodes[1].dialed[3], "http://10.1.0.3:1");
    assert_int_equal(sim_start(c, 3, false, NULL), 0);
    sim_run(c, 10);
    expect_urls(c);
    assert_int_equal(c->nodes[1].node->conf_state.voters.n, 3);
}

TEST(test_url_of_another_member_is_refused)
{
    struct sim_cluster *c = begin(1000);
    struct sim_op *ops[2];

    assert_int_equal(post(c, 1, 4, c->nodes[2].url), ERR_MEMBER_URL_TAKEN);
    assert_int_equal(post(c, 1, 3, c->nodes[2].url), ERR_MEMBER_URL_TAKEN);
    /* Of two simultaneous requests with the same URL, one fails. */
    for (uint64_t other = 1; other <= 2; other++) {
        const char *url =
            other == 1 ? "http://10.1.0.4:1" : "http://10.1.0.5:1";
        uint64_t id = 2 * other + 2;

        ops[0] = sim_member(c, 1, REQUEST_ADD_MEMBER, id, url);
        ops[1] = sim_member(c, other, REQUEST_ADD_MEMBER, id + 1, url);
        sim_run(c, 60);
        assert_true(ops[0]->done && ops[1]->done);
        assert_true((ops[0]->rc == 0) != (ops[1]->rc == 0));
        assert_true(roster_has(&c->nodes[1].node->roster, id) !=
                    roster_has(&c->nodes[1].node->roster, id + 1));
    }
}
