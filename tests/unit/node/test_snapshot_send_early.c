/* Check that a leader sends a snapshot before its file is saved, and gives up
 * one that is useless. Whole nodes run in one process, and the test decides
 * when the leader's disk saves a file. */

#include <errno.h>

#include "src/base/buf.h"
#include "src/base/crc32c.h"
#include "src/machine/state.h"
#include "src/node/state.h"
#include "tests/lib/sim_cluster.h"
#include "tests/lib/sim_transfer.h"
#include "tests/lib/test.h"

static struct sim_cluster *c;
static struct sim_node *leader;
static struct sim_file saving; /* `done` is NULL unless a file is being saved */
static unsigned n_begun;

static void hold_saving(void *ctx, const struct raft_snapshot *snap,
                        const struct snapshot_content *content,
                        raftnode_written_cb *done, void *arg)
{
    (void)ctx;
    saving = (struct sim_file){snap, *content, done, arg};
    n_begun++;
}

/* Let the disk save the file. Returns the result. */
static int save(void)
{
    leader->held_file = saving;
    saving = (struct sim_file){0};
    assert_true(sim_node_file(leader));
    int rc = leader->filed.rc;

    sim_node_tell_filed(leader);
    sim_settle(c);
    return rc;
}

/* Write values that fill several records of a snapshot. */
static void write_keys(int n)
{
    char value[5000] = {0};
    char key[16];

    memset(value, 'v', sizeof(value) - 1);
    for (int i = 0; i < n; i++) {
        (void)snprintf(key, sizeof(key), "/%d", i);
        assert_int_equal(sim_put_now(c, leader->id, key, value), 0);
    }
}

static void begin(void **state)
{
    c = CLUSTER(.n = 3, .level = 3, .snapshot_count = 20, .catchup_entries = 1);
    leader = &c->nodes[sim_elect(c)];
    sim_run(c, 5);
    write_keys(60);
    leader->hooks.keeps_snapshots = true;
    leader->node->disk.save_snapshot = hold_saving;
    saving = (struct sim_file){0};
    n_begun = 0;
}

FIXTURE(begin, NULL);

static void add_member(uint64_t id)
{
    assert_int_equal(sim_member_now(c, leader->id, REQUEST_ADD_MEMBER, id), 0);
    sim_start_now(c, id, true);
    sim_run(c, SIM_ELECTION_TICKS);
}

static bool has_data(uint64_t id)
{
    return c->nodes[id].node->applied == leader->node->applied;
}

/* Return the encoded snapshot that member 4 was sent, from `offset` on. */
static struct buf read_sent(size_t offset, int want_rc)
{
    const struct raft_snapshot *sent = leader->outgoing[4];
    size_t len = (size_t)sent->whole_len - offset;
    struct buf b = {0};

    assert_int_equal(sent->file->ops->read(sent->file, buf_reserve(&b, len),
                                           len, offset, NULL),
                     want_rc);
    buf_commit(&b, len);
    return b;
}

static void expect_same_from(const struct buf *whole, size_t offset)
{
    struct buf rest = read_sent(offset, 0);

    assert_memory_equal(rest.data, whole->data + offset, rest.len);
    buf_release(&rest);
}

TEST(test_member_gets_the_data_before_the_file_is_saved)
{
    add_member(4);
    assert_non_null(saving.done);
    assert_true(has_data(4));
    sim_expect_equal_maps(c);
    assert_int_equal(save(), 0);
}

static void expect_to_resume_anywhere(void)
{
    struct buf whole = read_sent(0, 0);

    assert_int_equal(crc32c(0, whole.data, whole.len),
                     leader->outgoing[4]->file->crc);
    write_keys(5);
    for (size_t offset = whole.len; offset > 0; offset /= 2) {
        expect_same_from(&whole, offset - 1);
    }
    assert_int_equal(save(), 0);
    assert_null(leader->node->take.image);
    expect_same_from(&whole, whole.len / 2);
    expect_same_from(&whole, 0);
    buf_release(&whole);
}

TEST(test_transfer_resumes_anywhere_and_continues_from_the_file)
{
    add_member(4);
    expect_to_resume_anywhere();
}

/* With so many leases, the snapshot has a preface. */
TEST(test_transfer_with_a_preface)
{
    for (int64_t id = 1; id <= 16000; id++) {
        assert_int_equal(
            kvstore_grant(machine_of(leader->node)->store, id, 600), 0);
    }
    add_member(4);
    assert_true(leader->outgoing[4]->preface_len > 0);
    assert_int_equal(kvstore_n_leases(machine_store(c->nodes[4].node)), 16000);
    expect_to_resume_anywhere();
}

TEST(test_transfer_fails_if_the_file_is_not_saved)
{
    add_member(4);
    sim_vfs_fail(leader->disk,
                 (struct sim_fault){.ops = SIM_CALL_WRITE, .rc = -EIO});
    assert_int_equal(save(), -EIO);
    assert_null(leader->node->take.image);
    struct buf b = read_sent(0, ERR_NO_SNAPSHOT);

    buf_release(&b);
}

TEST(test_snapshot_without_the_member_is_given_up)
{
    write_keys(25);
    assert_int_equal(n_begun, 1);
    add_member(4);
    assert_false(has_data(4));
    assert_int_equal(save(), ERR_STOPPED);
    assert_int_equal(n_begun, 2);
    assert_true(has_data(4));
    assert_int_equal(leader->node->take.n_failed, 0);
    assert_int_equal(save(), 0);
}

/* Otherwise, changes of members could prevent all snapshots. */
TEST(test_two_snapshots_in_a_row_are_not_given_up)
{
    write_keys(25);
    add_member(4);
    assert_int_equal(save(), ERR_STOPPED);
    sim_transfer_keep(leader, 4, NULL);
    add_member(5);
    assert_int_equal(save(), 0);
    assert_true(has_data(5));
    assert_int_equal(save(), 0);
}

TEST(test_snapshot_in_transit_is_not_given_up)
{
    add_member(4);
    add_member(5);
    assert_int_equal(save(), 0);
    assert_true(has_data(5));
    assert_int_equal(save(), 0);
}
