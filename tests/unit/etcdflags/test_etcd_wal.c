/* Goal: the log of an etcd member shows which member it is and how far its data
 * goes, and a damaged log is refused. Method: logs as etcd writes them, in
 * memory. */

#include "src/modules/etcdflags/etcd_wal.h"

#include "tests/lib/etcd_wal.h"
#include "tests/lib/sim_vfs.h"
#include "tests/lib/test.h"

static struct {
    struct sim_vfs *v;
    struct etcd_wal w;
    struct etcd_log log;
} t;

static void setup(void **state)
{
    (void)state;
    t.v = sim_vfs_new();
    assert_int_equal(vfs_mkdir(sim_vfs_base(t.v), "wal"), 0);
    etcd_wal_begin(&t.w, 29, 500);
}

static void teardown(void **state)
{
    (void)state;
    etcd_log_release(&t.log);
    buf_release(&t.w.bytes);
    sim_vfs_free(t.v);
}

FIXTURE(setup, teardown);

static int read_log(void)
{
    struct errmsg em;

    sim_vfs_put(t.v, "wal/" ETCD_WAL_NAME, buf_bytes(&t.w.bytes));
    etcd_log_release(&t.log);
    return etcd_log_read(sim_vfs_base(t.v), "wal", 0, &t.log, &em);
}

static void expect_state(uint64_t applied, uint64_t index, bool has_more)
{
    assert_int_equal(etcd_log_state(&t.log, applied).index, index);
    assert_int_equal(etcd_log_has_more(&t.log, applied), has_more);
}

TEST(test_how_far_it_is)
{
    etcd_wal_add(&t.w, 2, 5, "a");
    etcd_wal_add(&t.w, 2, 6, "b");
    etcd_wal_add(&t.w, 3, 7, NULL);
    assert_int_equal(read_log(), 0);
    assert_int_equal(t.log.member, 29);
    assert_int_equal(t.log.cluster, 500);
    expect_state(7, 6, false);
    expect_state(6, 6, false); /* entry 7 is empty */
    expect_state(5, 5, true);
    expect_state(4, 0, true);
    assert_int_equal(etcd_log_state(&t.log, 7).term, 2);
}

/* The entries of a later leader replace earlier ones. */
TEST(test_entries_are_replaced)
{
    etcd_wal_add(&t.w, 2, 5, "a");
    etcd_wal_add(&t.w, 2, 6, "lost");
    etcd_wal_add_v2(&t.w, 7, "PUT", "/1/lost", "x");
    etcd_wal_add(&t.w, 3, 6, NULL);
    assert_int_equal(read_log(), 0);
    assert_int_equal(t.log.n, 2);
    expect_state(5, 5, false);
    etcd_wal_add(&t.w, 4, 100, "after a snapshot");
    assert_int_equal(read_log(), 0);
    assert_int_equal(t.log.n, 1);
    expect_state(100, 100, false);
    expect_state(99, 0, true);
}

TEST(test_writes_of_the_v2_api)
{
    etcd_wal_add_v2(&t.w, 5, "PUT", "/1/a", "x");
    etcd_wal_add_v2(&t.w, 6, "DELETE", "/1/a", "x");
    etcd_wal_add_v2(&t.w, 7, "PUT", "/0/members", "x");
    etcd_wal_add_v2(&t.w, 8, "QGET", "/1/a", "x");
    etcd_wal_add(&t.w, 2, 9, "\x08\x05\x12\x09PUT");
    assert_int_equal(read_log(), 0);
    assert_string_equal(t.log.entries[0].v2_path, "/1/a");
    assert_false(t.log.entries[0].deletes);
    assert_true(t.log.entries[1].deletes);
    for (size_t i = 2; i < 5; i++) {
        assert_null(t.log.entries[i].v2_path);
    }
}

TEST(test_no_log)
{
    struct errmsg em;

    assert_int_equal(etcd_log_read(sim_vfs_base(t.v), "wal", 0, &t.log, &em),
                     0);
    assert_int_equal(t.log.member, 0);
    assert_true(etcd_log_read(sim_vfs_base(t.v), "missing", 0, &t.log, &em) <
                0);
}

TEST(test_damage)
{
    size_t head = t.w.bytes.len;

    etcd_wal_add(&t.w, 2, 5, "entry");
    t.w.bytes.data[t.w.bytes.len - 12] ^= 1;
    assert_int_equal(read_log(), ERR_DAMAGED);
    t.w.bytes.len = head + 8; /* cut within the entry */
    assert_int_equal(read_log(), ERR_DAMAGED);
    t.w.bytes.len = head;
    assert_int_equal(read_log(), 0);
    t.w.bytes.data[head - 6] ^= 1; /* in an id */
    assert_int_equal(read_log(), ERR_DAMAGED);
}
