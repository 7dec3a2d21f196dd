/* Goal: any log of an etcd member is read or refused, and so is any snapshot of
 * its v2 store. Method: use the input as a log file, and also as a snapshot. If
 * its first byte is odd, it describes log records, whose checksums are added
 * here, and ends with the snapshot. */

#include "src/modules/etcdflags/etcd_wal.h"

#include "src/base/alloc.h"
#include "src/kv/kvstore.h"
#include "src/modules/etcdflags/etcd_membership.h"
#include "src/modules/etcdflags/etcd_wal_tail.h"
#include "src/modules/etcdflags/etcd_v2.h"
#include "tests/fuzz/lib/fuzz.h"
#include "tests/lib/etcd_wal.h"
#include "tests/lib/sim_vfs.h"

#define RECORDS_MAX 32

/* Append any request, or a change of one of four members. */
static void put_committed(struct fuzz_input *in, struct etcd_wal *w,
                          uint64_t index, uint8_t kind)
{
    struct bytes data = fuzz_take(in, fuzz_byte(in));
    char *json = xasprintf("%.*s", (int)data.len,
                           data.len == 0 ? "" : (const char *)data.data);

    if (kind >= 0xe0) {
        etcd_wal_add_request(w, index, data);
    } else {
        etcd_wal_add_change(w, index, kind % 4, 1 + kind / 4 % 4, json);
    }
    etcd_wal_commit(w, index);
    xfree(json);
}

static void check_members(const struct etcd_v2_snapshot *snap,
                          const struct etcd_log *log)
{
    struct etcd_membership r = {0};

    for (uint64_t id = 1; id <= 3; id++) {
        (void)etcd_membership_put(&r, id,
                                  (struct bytes){(const uint8_t *)"{}", 2});
    }
    bool is_corrected =
        etcd_membership_correct(&r, &(struct etcd_v2_snapshot){0}, log) ||
        etcd_membership_correct(&r, snap, log);

    ASSERT(is_corrected ? r.n > 0 : r.n == 3);
    etcd_membership_sort(&r);
    etcd_membership_release(&r);
}

static void check_tail(const struct etcd_log *log)
{
    struct kvstore *s = kvstore_new(0);

    kvstore_begin_revisions(s);
    if (etcd_wal_tail_changes_nothing(log, s)) {
        ASSERT(kvstore_len(s) == 0);
        ASSERT(kvstore_n_leases(s) == 0);
    }
    kvstore_free(s);
}

static void put_records(struct fuzz_input *in, struct buf *out)
{
    static const enum walpb_record_type types[] = {WALPB_METADATA, WALPB_ENTRY,
                                                   WALPB_STATE, WALPB_SNAPSHOT};
    struct etcd_wal w;

    etcd_wal_begin(&w, 1 + fuzz_byte(in), 2);
    for (int i = 0; i < RECORDS_MAX && in->left > 0; i++) {
        uint8_t kind = fuzz_byte(in);

        if (kind >= 0xc0) {
            put_committed(in, &w, (uint64_t)i + 1, kind);
        } else if (kind % 4 == 0) {
            record_append(&w.bytes, types[kind / 4 % ARRAY_LEN(types)],
                          fuzz_take(in, fuzz_byte(in)), &w.chain);
        } else if (kind % 4 == 1) {
            etcd_wal_add_v2(&w, kind / 4, "PUT", "/1/a", "x");
        } else {
            etcd_wal_add(&w, 2, kind / 4, kind % 4 == 2 ? NULL : "x");
        }
    }
    buf_append(out, w.bytes.data, w.bytes.len);
    buf_release(&w.bytes);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    struct fuzz_input in = {data, len};
    struct sim_vfs *v = sim_vfs_new();
    struct vfs *fs = sim_vfs_base(v);
    struct etcd_v2_snapshot snap;
    struct etcd_log log;
    struct errmsg em;
    struct buf segment = {0};

    if (len > 0 && data[0] % 2 == 1) {
        put_records(&in, &segment);
    } else {
        buf_append(&segment, data, len);
    }
    sim_vfs_put(v, "wal/" ETCD_WAL_NAME, buf_bytes(&segment));
    sim_vfs_put(v, "snap/0000000000000002-0000000000000003.snap",
                (struct bytes){in.p, in.left});
    int rc = etcd_v2_read(fs, "snap", &snap, &em);

    ASSERT(rc == 0);
    if (etcd_log_read(fs, "wal", 0, &log, &em) == 0) {
        struct entry_id at = etcd_log_state(&log, 10);

        ASSERT(at.index <= 10);
        check_members(&snap, &log);
        check_tail(&log);
    }
    ASSERT(etcd_v2_count(&snap, &log) <= len + RECORDS_MAX);
    xfree(snap.data);
    etcd_log_release(&log);
    buf_release(&segment);
    sim_vfs_free(v);
    return 0;
}
