/* Goal: the members are those that etcd 3.4 and 3.5 would list, whatever their
 * database says. Method: logs and snapshots in memory, beside a database with
 * the outdated members 1, 2 and 3, and the removed member 4. */

#include "src/modules/etcdflags/etcd_membership.h"

#include "src/base/alloc.h"
#include "src/base/text.h"
#include "tests/lib/etcd_wal.h"
#include "tests/lib/sim_vfs.h"
#include "tests/lib/test.h"

#define AT(url)   "{\"peerURLs\":[\"" url "\"]}"
#define LEARNER   "{\"peerURLs\":[\"b\"],\"isLearner\":true}"
#define PROMOTION "{\"peerURLs\":null,\"isPromote\":true}"
#define SNAPSHOT  "snap/0000000000000002-0000000000000001.snap"

static struct {
    struct sim_vfs *v;
    struct etcd_wal w;
    uint64_t last;
} t;

static void change(enum conf_change_type type, uint64_t id, const char *json)
{
    etcd_wal_add_change(&t.w, ++t.last, type, id, json);
    etcd_wal_commit(&t.w, t.last);
}

static void setup(void **state)
{
    (void)state;
    t.v = sim_vfs_new();
    assert_int_equal(vfs_mkdir(sim_vfs_base(t.v), "snap"), 0);
    t.last = 0;
    etcd_wal_begin(&t.w, 1, 500);
    change(CONF_CHANGE_ADD_NODE, 1, AT("a"));
}

static void teardown(void **state)
{
    (void)state;
    buf_release(&t.w.bytes);
    sim_vfs_free(t.v);
}

FIXTURE(setup, teardown);

/* `members` has " ID:NAME=URL" for each member, and a "?" after a learner. */
static void expect(bool is_corrected, const char *members)
{
    struct vfs *fs = sim_vfs_base(t.v);
    struct etcd_membership r = {0};
    struct etcd_v2_snapshot snap;
    struct etcd_log log;
    struct buf b = {0};

    for (uint64_t id = 1; id <= 3; id++) {
        assert_int_equal(etcd_membership_put(&r, id, text_bytes(AT("old"))), 0);
    }
    id_list_push(&r.removed, 4);
    sim_vfs_put(t.v, "wal/" ETCD_WAL_NAME, buf_bytes(&t.w.bytes));
    assert_int_equal(etcd_log_read(fs, "wal", t.last, &log, NULL), 0);
    assert_int_equal(etcd_v2_read(fs, "snap", &snap, NULL), 0);
    assert_int_equal(etcd_membership_correct(&r, &snap, &log), is_corrected);
    xfree(snap.data);
    for (size_t i = 0; i < r.n; i++) {
        struct bytes urls = text_bytes(r.peers[i].urls);
        struct bytes url;

        assert_true(etcd_membership_take_url(&urls, &url));
        buf_printf(&b, " %d:%s=%.*s%s", (int)r.peers[i].id, r.peers[i].name,
                   (int)url.len, (const char *)url.data,
                   r.peers[i].is_learner ? "?" : "");
    }
    assert_string_equal(buf_cstr(&b), members);
    buf_release(&b);
    etcd_log_release(&log);
    etcd_membership_release(&r);
}

TEST(test_life_of_a_member)
{
    change(CONF_CHANGE_ADD_LEARNER_NODE, 2, LEARNER);
    expect(true, " 1:=a 2:=b?");
    etcd_wal_add_v2(&t.w, ++t.last, "PUT", "/0/members/2/attributes",
                    "{\"name\":\"n\"}");
    change(CONF_CHANGE_ADD_NODE, 2, PROMOTION);
    expect(true, " 1:=a 2:n=b");
    change(CONF_CHANGE_UPDATE_NODE, 2, AT("c"));
    expect(true, " 1:=a 2:n=c");
    change(CONF_CHANGE_REMOVE_NODE, 1, "");
    expect(true, " 2:n=c");
}

TEST(test_changes_that_etcd_has_refused)
{
    change(CONF_CHANGE_ADD_NODE, 4, AT("d"));
    change(CONF_CHANGE_UPDATE_NODE, 1, AT("d"));
    change(CONF_CHANGE_REMOVE_NODE, 4, "");
    etcd_wal_add_v2(&t.w, ++t.last, "PUT", "/0/members/4/attributes", "{}");
    change(CONF_CHANGE_ADD_NODE, 4, AT("d"));
    change(CONF_CHANGE_ADD_NODE, 1, AT("e"));
    change(CONF_CHANGE_ADD_NODE, 2, AT("a"));
    change(CONF_CHANGE_ADD_NODE, 2, PROMOTION);
    change(CONF_CHANGE_UPDATE_NODE, 3, AT("c"));
    change(CONF_CHANGE_REMOVE_NODE, 3, "");
    change(CONF_CHANGE_ADD_LEARNER_NODE, 5, LEARNER);
    expect(true, " 1:=a");
}

TEST(test_change_that_is_not_committed)
{
    etcd_wal_add_change(&t.w, 2, CONF_CHANGE_UPDATE_NODE, 1, AT("b"));
    expect(true, " 1:=a");
}

TEST(test_snapshot_replaces_earlier_entries)
{
    sim_vfs_put(
        t.v, SNAPSHOT,
        text_bytes("{\"Root\":{\"Path\":\"/0/members/a/raftAttributes\","
                   "\"Value\":\"{\\\"peerURLs\\\":[\\\"s\\\"]}\","
                   "\"Children\":null}}"));
    change(CONF_CHANGE_ADD_NODE, 2, AT("b"));
    expect(true, " 10:=s 2:=b");
}

TEST(test_snapshot_without_members)
{
    sim_vfs_put(t.v, SNAPSHOT, text_bytes("x"));
    change(CONF_CHANGE_ADD_NODE, 2, AT("b"));
    expect(false, " 1:=old 2:=old 3:=old");
}

TEST(test_log_with_a_gap)
{
    t.last = 10;
    change(CONF_CHANGE_ADD_NODE, 2, AT("b"));
    expect(false, " 1:=old 2:=old 3:=old");
}
