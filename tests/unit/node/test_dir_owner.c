/* Check that a node refuses directories of other members and clusters, and that
 * directories of earlier releases get an owner. */

#include "src/node/storage/dir_owner.h"

#include <errno.h>

#include "src/base/alloc.h"
#include "src/node/storage/persist.h"
#include "tests/lib/sim_vfs.h"
#include "tests/lib/test.h"

/* Directories and ids with which a member starts. */
struct place {
    const char *wal_dir;
    const char *snap_dir;
    uint64_t id;
    uint64_t cluster_id;
    uint64_t level;
};

static const struct place own = {"wal", "snap", 3, 0x2005, 0};

static struct errmsg em;

static int open_place(struct sim_vfs *disk, const struct place *p,
                      struct persist **st)
{
    struct persist_options o = {
        .fs = sim_vfs_base(disk),
        .wal_dir = p->wal_dir,
        .snap_dir = p->snap_dir,
        .id = p->id,
        .cluster_id = p->cluster_id,
        .level = p->level,
        .segment_bytes = 4096,
    };
    struct raftnode_recovered found;
    int rc;

    em = (struct errmsg){{0}};
    rc = persist_open(&o, st, &found, &em);
    if (rc == 0) {
        raftnode_recovered_release(&found);
    }
    return rc;
}

/* Start and stop at `p`. Returns the result of the start. */
static int start(struct sim_vfs *disk, const struct place *p)
{
    struct persist *st;
    int rc = open_place(disk, p, &st);

    if (rc == 0) {
        assert_int_equal(persist_close(st, NULL), 0);
    }
    return rc;
}

static void on_done(void *arg, int rc, bool fatal, const struct errmsg *why)
{
    (void)fatal;
    (void)why;
    *(int *)arg = rc;
}

static int write_content(void *ctx, int (*sink)(void *arg, struct bytes piece),
                         void *arg)
{
    (void)ctx;
    return sink(arg, (struct bytes){(const uint8_t *)"{}", 2});
}

/* Save a snapshot at `index`, of the cluster whose id consists of the byte `c`.
 * Returns 0 or an error. */
static int save(struct persist *st, uint64_t index, uint8_t c, uint64_t level)
{
    struct raftnode_storage seam = persist_seam(st);
    struct raft_snapshot *s = raft_snapshot_new();
    struct raftnode_write marker = {.marker = s, .must_sync = true};
    struct raftnode_write commit = {.hard_state = {1, 0, index},
                                    .must_sync = true};
    int rc;

    s->index = index;
    s->term = 1;
    s->identity.level = level;
    memset(s->identity.id, c, sizeof(s->identity.id));
    id_list_push(&s->conf_state.voters, 1);
    seam.save_snapshot(seam.ctx, s,
                       &(struct snapshot_content){NULL, write_content}, on_done,
                       &rc);
    if (rc == 0) {
        seam.submit(seam.ctx, &marker, on_done, &rc);
    }
    if (rc == 0) {
        seam.submit(seam.ctx, &commit, on_done, &rc);
    }
    raft_snapshot_unref(s);
    return rc;
}

/* Create the directories of a member with a snapshot. */
static void make(struct sim_vfs *disk, const struct place *p, uint8_t c,
                 uint64_t level)
{
    struct persist *st;

    assert_int_equal(open_place(disk, p, &st), 0);
    assert_int_equal(save(st, 5, c, level), 0);
    assert_int_equal(persist_close(st, NULL), 0);
}

static const struct place other_member = {"wal", "snap", 2, 0x2005, 0};
static const struct place other_cluster = {"wal", "snap", 3, 0x2007, 0};

TEST(test_directories_of_another_member)
{
    struct sim_vfs *disk = sim_vfs_new();

    make(disk, &own, 'a', 3);
    uint32_t before = sim_vfs_hash(disk, "");
    assert_int_equal(start(disk, &other_member), ERR_INVALID);
    assert_string_equal(em.text,
                        "wal has the data of member 3, but this is member 2");
    assert_int_equal(start(disk, &other_cluster), ERR_INVALID);
    assert_string_equal(em.text, "wal has the data of cluster 2005, but this "
                                 "member is of cluster 2007");
    assert_int_equal(sim_vfs_hash(disk, ""), before);
    assert_int_equal(start(disk, &own), 0);
    sim_vfs_free(disk);
}

/* A member may have voted before it has any entry. */
TEST(test_directories_without_entries)
{
    struct sim_vfs *disk = sim_vfs_new();

    assert_int_equal(start(disk, &own), 0);
    assert_int_equal(start(disk, &other_member), ERR_INVALID);
    assert_int_equal(start(disk, &own), 0);
    sim_vfs_free(disk);
}

/* An operator has moved the log away, and made an empty directory in its place.
 * A file in it would be in the way when the log is put back. */
TEST(test_snapshot_writes_no_owner_to_another_directory)
{
    struct sim_vfs *disk = sim_vfs_new();
    struct vfs *fs = sim_vfs_base(disk);
    struct persist *st;

    assert_int_equal(open_place(disk, &own, &st), 0);
    assert_int_equal(vfs_rename(fs, "wal", "wal.old"), 0);
    assert_int_equal(vfs_make_dirs(fs, "wal", &em), 0);
    owner_record_cluster(st, &(struct cluster_identity){.level = 3, .id = {7}});
    assert_true(sim_vfs_size(disk, "wal/member") < 0);
    assert_int_equal(persist_close(st, NULL), 0);
    sim_vfs_free(disk);
}

/* With --wal-dir, one of the directories can be wrong. */
TEST(test_one_directory_of_another_member_or_cluster)
{
    static const struct place here = {"a/wal", "a/snap", 1, 0, 0};
    static const struct place of_member_2 = {"b/wal", "b/snap", 2, 0, 0};
    static const struct place of_cluster_c = {"c/wal", "c/snap", 1, 0, 0};
    static const struct {
        struct place p;
        const char *why;
    } cases[] = {
        {{"b/wal", "a/snap", 1, 0, 0},
         "b/wal has the data of member 2, but this is member 1"},
        {{"a/wal", "b/snap", 1, 0, 0},
         "b/snap has the data of member 2, but this is member 1"},
        {{"c/wal", "a/snap", 1, 0, 0},
         "c/wal has the log of cluster 63636363636363636363636363636363, but "
         "a/snap has the snapshots of cluster "
         "61616161616161616161616161616161"},
        {{"a/wal", "c/snap", 1, 0, 0},
         "a/wal has the log of cluster 61616161616161616161616161616161, but "
         "c/snap has the snapshots of cluster "
         "63636363636363636363636363636363"},
        {{"a/wal", "new/snap", 1, 0, 0},
         "a/wal has the log of cluster 61616161616161616161616161616161, but "
         "its snapshots are missing in new/snap"},
    };
    struct sim_vfs *disk = sim_vfs_new();

    make(disk, &here, 'a', 3);
    make(disk, &of_member_2, 'a', 3);
    make(disk, &of_cluster_c, 'c', 3);
    for_each_row (i, cases) {
        assert_int_equal(start(disk, &cases[i].p), ERR_INVALID);
        assert_string_equal(em.text, cases[i].why);
    }
    assert_int_equal(start(disk, &here), 0);
    sim_vfs_free(disk);
}

TEST(test_one_error_does_not_hide_another_owner)
{
    static const struct place mixed = {"b/wal", "snap", 3, 0, 0};
    struct sim_vfs *disk = sim_vfs_new();
    uint64_t k = 0;

    make(disk, &own, 'a', 3);
    make(disk, &(struct place){"b/wal", "b/snap", 2, 0, 0}, 'a', 3);
    do {
        sim_vfs_fail_once(disk, ++k, -EIO);
        assert_true(start(disk, &mixed) < 0);
    } while (sim_vfs_has_failed(disk));
    sim_vfs_free(disk);
}

/* Releases 0.2 to 0.4 write only the first line, or an empty file, next to the
 * snapshots. */
TEST(test_directories_of_earlier_releases)
{
    static const char *const texts[] = {"", "3\n"};

    for_each_row (i, texts) {
        struct sim_vfs *disk = sim_vfs_new();

        make(disk, &own, 'a', 3);
        sim_vfs_remove(disk, "wal/member");
        sim_vfs_put(
            disk, "snap/member",
            (struct bytes){(const uint8_t *)texts[i], strlen(texts[i])});
        assert_int_equal(start(disk, &own), 0);
        assert_int_equal(start(disk, &other_member), ERR_INVALID);
        sim_vfs_free(disk);
    }
}

/* To restore a cluster below level 3, one member's directories are copied to
 * all members. */
TEST(test_copies_below_level_3)
{
    struct sim_vfs *disk = sim_vfs_new();

    make(disk, &own, 'a', 2);
    assert_int_equal(start(disk, &other_member), 0);
    assert_int_equal(start(disk, &own), 0);
    sim_vfs_free(disk);

    /* The first start was with --level 1, and there are no snapshots yet. */
    disk = sim_vfs_new();
    assert_int_equal(start(disk, &(struct place){"wal", "snap", 3, 0, 1}), 0);
    assert_int_equal(start(disk, &other_member), 0);
    sim_vfs_free(disk);
    /* Snapshots of level 1 may have no level. */
    disk = sim_vfs_new();
    make(disk, &own, 0, 0);
    assert_int_equal(start(disk, &other_member), 0);
    sim_vfs_free(disk);
}

/* A crash while a new cluster replaces the old one, or while the file is
 * written, does not keep the member from starting. */
TEST(test_power_cut_while_the_cluster_changes)
{
    bool struck = true;

    for (uint64_t k = 1; struck; k++) {
        struct sim_vfs *disk = sim_vfs_new();
        struct persist *st;

        make(disk, &own, 'a', 3);
        assert_int_equal(open_place(disk, &own, &st), 0);
        sim_vfs_fail_from(disk, k, -EIO);
        (void)save(st, 9, 'b', 3);
        struck = sim_vfs_has_failed(disk);
        sim_vfs_crash(disk, k % 2 == 0 ? SIM_CRASH_KEEP : SIM_CRASH_DROP, NULL);
        (void)persist_close(st, NULL);
        if (start(disk, &own) < 0) {
            fail_msg("call %d: %s", (int)k, em.text);
        }
        assert_int_equal(start(disk, &other_member), ERR_INVALID);
        sim_vfs_free(disk);
    }
}

/* Damage to the file is no reason to stop a member. */
TEST(test_damaged_file)
{
    static const uint8_t zeros[80];
    struct sim_vfs *disk = sim_vfs_new();

    make(disk, &own, 'a', 3);
    sim_vfs_put(disk, "wal/member", (struct bytes){zeros, sizeof(zeros)});
    sim_vfs_put(disk, "snap/member", (struct bytes){zeros, 17});
    assert_int_equal(start(disk, &own), 0);
    assert_int_equal(start(disk, &other_member), ERR_INVALID);
    sim_vfs_make_unreadable(disk, "wal/member");
    assert_int_equal(start(disk, &own), 0);
    assert_int_equal(start(disk, &other_member), ERR_INVALID);
    sim_vfs_free(disk);
}
