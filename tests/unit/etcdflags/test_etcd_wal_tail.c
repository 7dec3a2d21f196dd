/* Goal: entries count as applied only if the database has all their effects.
 * Method: requests as etcd logs them, and a store with the key x and lease 1.
 */

#include "src/modules/etcdflags/etcd_wal_tail.h"

#include "src/kv/kvstore.h"
#include "src/base/text.h"
#include "tests/lib/etcd_wal.h"
#include "tests/lib/sim_vfs.h"
#include "tests/lib/test.h"

#define HEADER      "\xa2\x06\x02\x08\x01"
#define PUT(key)    "\x22\x03\x0a\x01" key HEADER
#define LEASED(id)  "\x22\x05\x0a\x01y\x18" id HEADER
#define DELETE(key) "\x2a\x03\x0a\x01" key HEADER
#define GRANT(id)   "\x42\x04\x08\x09\x10" id HEADER
#define REVOKE(id)  "\x4a\x02\x08" id HEADER
/* Writes y if x has this version. */
#define TXN(version)                                                           \
    "\x32\x0e\x0a\x05\x1a\x01x\x20" version "\x12\x05\x12\x03\x0a\x01y" HEADER

/* The requests get the indexes from 5 on. */
static bool changes_nothing(const char *const *requests, uint64_t applied,
                            uint64_t commit)
{
    const struct kv_change x = {
        .revision = 2,
        .pair = {.key = text_bytes("x"),
                 .numbers = {.created = 2, .mod = 2, .version = 1}}};
    struct kvstore *s = kvstore_new(0);
    struct sim_vfs *v = sim_vfs_new();
    struct etcd_log log;
    struct etcd_wal w;

    kvstore_begin_revisions(s);
    assert_int_equal(kvstore_grant(s, 1, 9), 0);
    kvstore_load(s, &x);
    etcd_wal_begin(&w, 1, 500);
    for (size_t i = 0; requests[i] != NULL; i++) {
        etcd_wal_add(&w, 2, 5 + i, requests[i]);
    }
    etcd_wal_commit(&w, commit);
    sim_vfs_put(v, "wal/" ETCD_WAL_NAME, buf_bytes(&w.bytes));
    assert_int_equal(etcd_log_read(sim_vfs_base(v), "wal", applied, &log, NULL),
                     0);
    bool is_same = etcd_wal_tail_changes_nothing(&log, s);

    etcd_log_release(&log);
    buf_release(&w.bytes);
    sim_vfs_free(v);
    kvstore_free(s);
    return is_same;
}

TEST(test_requests)
{
    static const struct {
        const char *name;
        bool is_same;
        const char *requests[4];
    } cases[] = {
        {"new leader", true, {""}},
        {"start of a member", true, {"\x08\x05\x12\x03PUT"}},
        {"login", true, {HEADER "\xa2\x3f\x03\x0a\x01u"}},
        {"new user", false, {HEADER "\xe2\x44\x03\x0a\x01u"}},
        {"put", false, {PUT("x")}},
        {"put, then deletion", false, {PUT("y"), DELETE("y")}},
        {"put with a missing lease", true, {LEASED("\x02")}},
        {"deletion", false, {DELETE("x")}},
        {"deletion of nothing", true, {DELETE("y")}},
        {"transaction", false, {TXN("\x01")}},
        {"failed transaction", true, {TXN("\x02")}},
        {"applied grant", true, {GRANT("\x01")}},
        {"missing grant", false, {GRANT("\x02")}},
        {"applied revocation", true, {GRANT("\x02"), REVOKE("\x02")}},
        {"missing revocation", false, {GRANT("\x01"), REVOKE("\x01")}},
        {"other lease", false, {GRANT("\x02"), REVOKE("\x01")}},
        {"short lock", false, {GRANT("\x02"), LEASED("\x02"), REVOKE("\x02")}},
        {"malformed", false, {"\x32\x01\x0a"}},
        {"cut off", false, {"\x32\x7f"}},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        if (changes_nothing(cases[i].requests, 4, 7) != cases[i].is_same) {
            fail_msg("%s", cases[i].name);
        }
    }
}

TEST(test_ends_of_the_tail)
{
    static const char *const requests[] = {PUT("x"), "", PUT("x"), NULL};

    assert_true(changes_nothing(requests, 5, 6));
    assert_false(changes_nothing(requests, 4, 6));
    assert_false(changes_nothing(requests, 5, 7));
    assert_false(changes_nothing(requests + 1, 3, 5)); /* entry 4 is missing */
}
