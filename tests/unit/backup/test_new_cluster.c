/* Goal: a new cluster continues the lineage of its old state with an epoch of
 * its own. Method: write the directories of a member to a disk in memory, and
 * read them again. tests/unit/autopilot/test_directory.c adds crashes. */

#include "src/backup/new_cluster.h"

#include "src/backup/offline_read.h"
#include "src/base/endian.h"
#include "src/base/progress_meter.h"
#include "src/kv/kvstore.h"
#include "src/node/storage/peer_positions.h"
#include "tests/lib/kv_requests.h"
#include "tests/lib/sim_vfs.h"
#include "tests/lib/test.h"

static const struct cluster_identity parent = {.id = {1, [7] = 2, [15] = 3}};
static struct epoch old_epoch = {7, EPOCH_LEADER, 2, 1, 1};
static const struct lineage old_lineage = {.epochs = &old_epoch, .n_epochs = 1};

static struct offline_state made;
static uint64_t disk_bytes = 1000 * MiB;

static void tear_down(void **state)
{
    offline_state_release(&made);
}

FIXTURE(NULL, tear_down);

/* Return the description of a store that has one key, at revision 2. */
static struct new_cluster with_one_key(void)
{
    static const struct kv_case put[] = {{"put a 1", "new put"}};
    struct new_cluster c = {.store = kv_new_store(), .parent.sum = 99};

    KV_CHECK(c.store, put);
    new_cluster_set_parent(&c, &parent);
    return c;
}

/* Make member `id` of a cluster of `n`, and read it into `made`. Frees the
 * store of `c`. */
static void make_member(struct new_cluster c, uint64_t id, size_t n)
{
    static uint64_t chance;
    struct raftnode_peer members[] = {{1, "http://a:1"}, {2, "http://b:1"}};
    struct sim_vfs *disk = sim_vfs_new();
    char log[] = "log";
    char snap[] = "snap";
    struct options o = {.id = id,
                        .cluster = members,
                        .n_cluster = n,
                        .wal_dir = log,
                        .snap_dir = snap};
    struct errmsg em;

    sim_vfs_set_capacity(disk, disk_bytes);
    c.index = 10;
    c.term = 3;
    c.fs = sim_vfs_base(disk);
    c.segment_bytes = 8192;
    c.now_us = 1;
    c.chance = ++chance;
    assert_int_equal(new_cluster_replace(&c, &o, NULL, &em), 0);
    offline_state_release(&made);
    assert_int_equal(offline_read(c.fs, NULL, log, snap, false, &made, &em), 0);
    kvstore_free(c.store);
    sim_vfs_free(disk);
}

static uint64_t new_epoch_id(void)
{
    return lineage_last(&made.lineage)->id;
}

TEST(test_restore_continues_the_lineage_of_the_backup)
{
    struct new_cluster c = with_one_key();

    c.lineage = &old_lineage;
    make_member(c, 1, 1);
    const struct lineage *l = &made.lineage;
    struct epoch expected = {new_epoch_id(), EPOCH_RESTORE, 3, 10, 0};

    assert_int_equal(l->n_epochs, 2);
    assert_memory_equal(&l->epochs[0], &old_epoch, sizeof(old_epoch));
    assert_memory_equal(&l->epochs[1], &expected, sizeof(expected));
    assert_false(l->has_earlier_writes);
    assert_int_equal(l->n_marks, 0);
}

/* The other members begin with new logs, which may be shorter. */
TEST(test_new_cluster_forgets_the_positions_of_the_old_members)
{
    const struct hello_peers old = {.ids = {2}, .kept = {500}};
    struct raftnode_peer self = {1, "http://a:1"};
    struct sim_vfs *disk = sim_vfs_new();
    struct new_cluster c = with_one_key();
    char log[] = "log";
    char snap[] = "snap";
    struct options o = {.id = 1,
                        .cluster = &self,
                        .n_cluster = 1,
                        .wal_dir = log,
                        .snap_dir = snap};
    struct errmsg em;

    c.fs = sim_vfs_base(disk);
    c.segment_bytes = 8192;
    c.index = c.term = c.now_us = 1;
    assert_int_equal(new_cluster_replace(&c, &o, NULL, &em), 0);
    assert_int_equal(positions_write(c.fs, snap, &old, &em), 0);
    c.index = c.term = c.now_us = 2;
    assert_int_equal(new_cluster_replace(&c, &o, NULL, &em), 0);
    assert_false(vfs_exists(c.fs, "snap/" POSITIONS_NAME));
    kvstore_free(c.store);
    sim_vfs_free(disk);
}

/* The new cluster skips revisions. That must not look like writes. */
TEST(test_state_without_a_lineage_has_earlier_writes_only_with_data)
{
    make_member(with_one_key(), 1, 1);
    assert_int_equal(made.lineage.n_epochs, 1);
    assert_true(made.lineage.has_earlier_writes);
    make_member((struct new_cluster){.store = kv_new_store()}, 1, 1);
    assert_false(made.lineage.has_earlier_writes);
    assert_int_equal(made.lineage.n_parents, 0);
}

TEST(test_parent_has_the_revision_of_the_old_state)
{
    make_member(with_one_key(), 1, 1);
    const struct lineage_parent *p = made.lineage.parents;

    assert_int_equal(made.lineage.n_parents, 1);
    assert_int_equal(p->cluster, get_be(parent.id, 8));
    assert_int_equal(p->revision, 2);
    assert_int_equal(p->sum, 99);
    assert_false(p->is_recovered);
}

TEST(test_members_of_one_restore_have_the_same_epoch)
{
    make_member(with_one_key(), 1, 2);
    uint64_t of_first = new_epoch_id();

    make_member(with_one_key(), 2, 2);
    assert_int_equal(new_epoch_id(), of_first);
}

TEST(test_two_restores_of_a_single_node_have_different_epochs)
{
    make_member(with_one_key(), 1, 1);
    uint64_t of_first = new_epoch_id();

    make_member(with_one_key(), 1, 1);
    assert_int_not_equal(new_epoch_id(), of_first);
}

TEST(test_marks_belong_to_the_epoch_of_the_recovery)
{
    struct mark seen[] = {{.epoch = 7, .n_writes = 4},
                          {.cluster = 5, .revision = 6}};
    struct new_cluster c = with_one_key();

    c.lineage = &old_lineage;
    c.is_recovery = true;
    c.marks = seen;
    c.n_marks = ARRAY_LEN(seen);
    make_member(c, 1, 1);
    assert_int_equal(lineage_last(&made.lineage)->kind, EPOCH_RECOVERY);
    assert_true(made.lineage.parents[0].is_recovered);
    seen[0].recovery = seen[1].recovery = new_epoch_id();
    assert_int_equal(made.lineage.n_marks, ARRAY_LEN(seen));
    assert_memory_equal(made.lineage.marks, seen, sizeof(seen));
}

static unsigned n_encodings;

/* Count how often the progress passes from the first MiB to the second. */
static void count_encodings(const char *what, uint64_t done, uint64_t total,
                            const char *unit)
{
    static uint64_t last;

    (void)what;
    (void)total;
    (void)unit;
    n_encodings += last == 0 && done > 0;
    last = done;
}

/* If space is short, we measure the snapshot first, so that it cannot fill the
 * disk and then fail. */
TEST(test_large_store_is_encoded_once_if_the_disk_has_room)
{
    static const struct meter meter = {count_encodings};
    static const struct {
        uint64_t disk_bytes;
        unsigned n_encodings;
    } cases[] = {{10 * MiB, 2}, {1000 * MiB, 1}};
    static const uint8_t value[100 * KiB];

    for_each_row (i, cases) {
        struct new_cluster c = {.store = kv_new_store(), .meter = &meter};

        for (uint8_t key = 1; key <= 50; key++) {
            struct kv_change put = {
                .revision = 2,
                .pair = {.key = {&key, 1},
                         .value = {value, sizeof(value)},
                         .numbers = {.created = 2, .mod = 2, .version = 1}}};

            kvstore_load(c.store, &put);
        }
        disk_bytes = cases[i].disk_bytes;
        n_encodings = 0;
        make_member(c, 1, 1);
        assert_int_equal(n_encodings, cases[i].n_encodings);
        assert_int_equal(kvstore_len(made.store), 50);
    }
}
