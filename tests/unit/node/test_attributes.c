/* Check that every member lists the names and client URLs of all members,
 * including those that are down, and that the log grows only when one of these
 * has changed. Whole nodes run in one process (tests/lib/sim_cluster.h). They
 * may have another client URL after a restart. */

#include "proto/attributes.h"

#include "src/base/buf.h"
#include "src/base/text.h"
#include "src/node/state.h"
#include "tests/lib/sim_cluster.h"
#include "tests/lib/test.h"

/* Ticks after which a leader has written lost names again. */
#define LONG 150

static struct roster_member listed(const struct sim_cluster *c, uint64_t at,
                                   uint64_t id)
{
    const struct roster *roster = raftnode_roster(c->nodes[at].node);
    size_t i = 0;

    while (roster_at(roster, i).id != id) {
        i++;
    }
    return roster_at(roster, i);
}

/* Check that node `at` lists the name and the URL that the member has sent in
 * `said`. */
static void expect(const struct sim_cluster *c, uint64_t at,
                   const struct hello *said)
{
    struct roster_member m = listed(c, at, said->id);

    assert_string_equal(m.name, said->name);
    assert_string_equal(m.client_urls, said->client_url);
}

/* Member 1 restarts from its log, or from a snapshot. */
TEST(test_those_that_are_down_are_listed)
{
    for (int i = 0; i < 2; i++) {
        struct sim_cluster *c =
            CLUSTER(.n = 3, .level = 3, .snapshot_count = i == 0 ? 0 : 5);

        assert_int_not_equal(sim_elect(c), 0);
        sim_run(c, 20);
        struct hello said = sim_node_hello(&c->nodes[3]);
        sim_crash(c, 3, SIM_CRASH_DROP);
        for (int k = 0; k < 30; k++) {
            assert_int_equal(sim_put_now(c, 1, "/a", "1"), 0);
        }
        assert_int_equal(c->nodes[1].node->newest.index > 20, i);
        sim_stop(c, 1);
        sim_start_now(c, 1, false);
        assert_int_not_equal(sim_elect(c), 0);
        expect(c, 1, &said);
        expect(c, 2, &said);
    }
}

/* The id of a removed member is not used again, even after starts from
 * snapshots. */
TEST(test_removed_ids_are_kept)
{
    struct sim_cluster *c = CLUSTER(.n = 3, .level = 3, .snapshot_count = 5);

    assert_int_not_equal(sim_elect(c), 0);
    sim_run(c, 20);
    assert_int_equal(sim_member_now(c, 1, REQUEST_REMOVE_MEMBER, 3), 0);
    sim_stop(c, 3);
    for (int life = 0; life < 2; life++) {
        for (int k = 0; k < 30; k++) {
            assert_int_equal(sim_put_now(c, 1, "/a", "1"), 0);
        }
        sim_stop(c, 1);
        sim_start_now(c, 1, false);
        assert_int_not_equal(sim_elect(c), 0);
        assert_true(roster_was_removed(&c->nodes[1].node->roster, 3));
    }
}

TEST(test_only_changes_are_written)
{
    struct sim_cluster *c = CLUSTER(.n = 3, .level = 3);
    char before[64];
    uint64_t applied;

    assert_int_not_equal(sim_elect(c), 0);
    sim_run(c, 20);
    applied = c->nodes[1].node->applied;
    sim_run(c, 2 * LONG);
    assert_int_equal(c->nodes[1].node->applied, applied);
    (void)snprintf(before, sizeof(before), "%s", listed(c, 1, 2).client_urls);
    for (int i = 0; i < 2; i++) { /* the URL changes at least once */

        sim_stop(c, 2);
        sim_start_now(c, 2, false);
        assert_int_not_equal(sim_elect(c), 0);
        sim_run(c, 20);
        struct hello said = sim_node_hello(&c->nodes[2]);
        expect(c, 1, &said);
        expect(c, 3, &said);
        if (strcmp(said.client_url, before) != 0) {
            return;
        }
    }
    fail_msg("must not be reached");
}

/* Snapshots of earlier releases lack the names of members, which the leader
 * then writes again. */
TEST(test_lost_names_come_again)
{
    struct sim_cluster *c = CLUSTER(.n = 3, .level = 3);
    uint64_t leader = sim_elect(c);
    uint64_t other = sim_other(leader);
    struct hello said = sim_node_hello(&c->nodes[leader]);

    sim_run(c, 20);
    expect(c, other, &said);
    for (uint64_t id = 1; id <= 3; id++) {
        roster_set_attributes(&c->nodes[other].node->roster, id,
                              (struct bytes){0}, (struct bytes){0});
    }
    sim_run(c, 20);
    assert_string_equal(listed(c, other, leader).name, "");
    sim_run(c, LONG);
    expect(c, other, &said);
}

/* A member that sends its URL but no name keeps its former name. */
TEST(test_hello_without_a_name)
{
    struct sim_cluster *c = CLUSTER(.n = 3, .level = 3);
    uint64_t leader = sim_elect(c);
    uint64_t other = sim_other(leader);

    sim_run(c, 20);
    sim_stop(c, other);
    sim_start_now(c, other, false);
    c->nodes[other].name[0] = '\0';
    sim_run(c, 20);
    assert_string_equal(sim_node_hello(&c->nodes[other]).name, "");
    assert_string_equal(listed(c, leader, other).client_urls,
                        sim_node_hello(&c->nodes[other]).client_url);
    assert_int_equal(strlen(listed(c, leader, other).name), 2);
}

/* --- the encoding --- */

TEST(test_encoding)
{
    struct member_attributes m;
    struct buf b = {0};

    attributes_put(&b, &(struct member_attributes){
                           .id = 300,
                           .name = text_bytes("db1"),
                           .client_urls = text_bytes("http://a:1,b")});
    attributes_put(&b,
                   &(struct member_attributes){.id = 301,
                                               .name = text_bytes(""),
                                               .client_urls = text_bytes("u")});
    struct bytes in = buf_bytes(&b);
    assert_true(attributes_take(&in, &m));
    assert_int_equal(m.id, 300);
    assert_int_equal(m.name.len, 3);
    assert_int_equal(m.client_urls.len, 12);
    assert_true(attributes_take(&in, &m));
    assert_int_equal(m.id, 301);
    assert_int_equal(m.name.len, 0);
    assert_false(attributes_take(&in, &m));
    in = buf_bytes(&b);
    in.len--; /* damage only the second member */
    assert_true(attributes_take(&in, &m));
    assert_false(attributes_take(&in, &m));
    buf_release(&b);
}

TEST(test_what_is_no_text_is_refused)
{
    static const char *const cases[] = {
        "\x0a\x04\x08\x01\x12", "\x0a\x05\x08\x01\x12\x01\n", "\x08\x01",
        "\x12\x02\x08\x01", "\x0a\x02\x12\x07"};
    struct member_attributes m;

    for_each_row (i, cases) {
        struct bytes in = text_bytes(cases[i]);

        assert_false(attributes_take(&in, &m));
    }
}
