/* Check that a member reads a snapshot while it arrives, and reads the file
 * only if that was impossible. A member that was cut off gets the leader's
 * snapshot in pieces. */

#include "src/base/alloc.h"
#include "src/base/buf.h"
#include "src/node/state.h"
#include "src/node/storage/persist.h"
#include "tests/lib/sim_cluster.h"
#include "tests/lib/sim_transfer.h"
#include "tests/lib/snap_memory.h"
#include "tests/lib/test.h"

#define PIECE_BYTES 100

static struct sim_cluster *c;
static struct sim_node *member;
static struct raft_message m;

static void begin_with(uint64_t level)
{
    c = CLUSTER(.n = 3, .level = level, .snapshot_count = 20);
    uint64_t leader = sim_elect(c);
    struct raft_snapshot *in_file;

    member = &c->nodes[sim_other(leader)];
    sim_run(c, 5);
    sim_isolate(c, member->id, true);
    for (int i = 0; i < 30; i++) {
        assert_int_equal(sim_put_now(c, leader, "/a", "1"), 0);
    }
    m = (struct raft_message){.type = RAFT_MSG_SNAP,
                              .from = leader,
                              .to = member->id,
                              .term = c->nodes[leader].node->term};
    assert_int_equal(
        raftnode_open_snapshot(c->nodes[leader].node, 1, &in_file, NULL), 0);
    assert_int_equal(snap_memory_copy(in_file, &m.snapshot, NULL), 0);
    raft_snapshot_unref(in_file);
}

static void end(void **state)
{
    raft_message_release(&m);
}

FIXTURE(NULL, end);

/* Pass the received snapshot to the member. Returns how often it reads the
 * disk. */
static uint64_t step_and_count_reads(void)
{
    uint64_t before = sim_vfs_calls(member->disk, SIM_CALL_READ);
    uint64_t index = m.snapshot->index;

    assert_int_equal(raftnode_step(member->node, &m), 0);
    raft_message_release(&m);
    sim_settle(c);
    assert_int_equal(member->node->applied, index);
    return sim_vfs_calls(member->disk, SIM_CALL_READ) - before;
}

TEST(test_file_is_not_read_again)
{
    begin_with(3);
    assert_int_equal(sim_transfer_receive(member, &m, PIECE_BYTES, SIZE_MAX),
                     0);
    assert_int_equal(step_and_count_reads(), 0);
}

TEST(test_reading_continues_after_a_cut)
{
    begin_with(3);
    uint64_t applied = member->node->applied;

    assert_int_equal(sim_transfer_receive(member, &m, 7, m.snapshot->len / 2),
                     ERR_PENDING);
    sim_settle(c);
    assert_int_equal(member->node->applied, applied);
    assert_int_equal(sim_transfer_receive(member, &m, PIECE_BYTES, SIZE_MAX),
                     0);
    assert_int_equal(step_and_count_reads(), 0);
}

/* With pieces of 7 bytes, the head of the content arrives in two of them. The
 * machine does not know this preface, and so does not read it either. */
TEST(test_a_preface_is_skipped)
{
    static const uint8_t preface[] = {0x0a, 4, RAFT_PREFACE_MARK, 1, 2, 3};
    struct buf all = {0};
    size_t len;

    begin_with(3);
    uint8_t *rest = raft_snapshot_marshal(m.snapshot, &len);

    buf_append(&all, preface, sizeof(preface));
    buf_append(&all, rest, len);
    struct raft_file *file = persist_new_file(member->storage, all.len);

    raftnode_tap_snapshot(member->node, file, all.len);
    for (size_t at = 0; at < all.len; at += 7) {
        assert_int_equal(file->ops->append(file, all.data + at,
                                           min_size(all.len - at, 7), NULL),
                         0);
    }
    raft_snapshot_unref(m.snapshot);
    assert_int_equal(
        raft_snapshot_decode_file(&file, 0, all.len, &m.snapshot, NULL), 0);
    assert_int_equal(m.snapshot->preface_len, 4);
    assert_int_equal(step_and_count_reads(), 0);
    buf_release(&all);
    xfree(rest);
}

TEST(test_json_is_read_from_the_file)
{
    begin_with(1);
    assert_int_equal(sim_transfer_receive(member, &m, PIECE_BYTES, SIZE_MAX),
                     0);
    assert_true(step_and_count_reads() > 0);
}

TEST(test_damaged_content_is_refused_with_its_reason)
{
    begin_with(3);
    m.snapshot->data[m.snapshot->len / 2] ^= 1;
    assert_int_equal(sim_transfer_receive(member, &m, PIECE_BYTES, SIZE_MAX),
                     0);
    assert_int_equal(raftnode_step(member->node, &m), ERR_REFUSED);
    assert_contains(member->last_error, "a wrong checksum");
}
