/* Replays the end of etcd's log on a copy of its data (see etcd_wal_tail.h). We
 * do not check permissions or alarms. A write that etcd refused may therefore
 * look like a change to us, which errs on the safe side. */

#include "src/modules/etcdflags/etcd_wal_tail.h"

#include "proto/command.h"
#include "proto/pb_wire.h"
#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/kv/kvstore.h"

/* Fields of etcd's InternalRaftRequest. */
enum {
    ETCD_ID = 1,
    ETCD_V2 = 2, /* a bare v2 request has its method in this field */
    ETCD_PUT = 4,
    ETCD_DELETE = 5,
    ETCD_TXN = 6,
    ETCD_COMPACT = 7,
    ETCD_GRANT = 8,
    ETCD_REVOKE = 9,
    ETCD_ALARM = 10,
    ETCD_LEASE_TIME = 11,
    ETCD_HEADER = 100,
    ETCD_LOGIN = 1012,
    ETCD_USER_GET = 1102,
    ETCD_USER_LIST = 1106,
    ETCD_ROLE_LIST = 1107,
    ETCD_ROLE_GET = 1202,
};

struct trial {
    struct kvstore *store;
    /* The leases that the replay has created or removed. If it first creates a
     * lease and then removes it again, the lease leaves this list. */
    struct id_list differing;
};

/* Each try_ function applies one request to t->store. It returns false if we
 * cannot tell what etcd would have done. */

static bool try_txn(struct trial *t, struct txn *txn)
{
    size_t n = SIZE_MAX;

    if (txn_check(txn, TXN_OPS_LIMIT) < 0) {
        return false;
    }
    struct kv_txn *x = kv_txn_begin(t->store, txn, nullptr);
    int rc = kv_txn_go_on(x, &n);

    kv_txn_free(x);
    return rc == 0 || rc == ERR_LEASE_NOT_FOUND || rc == ERR_KEY_NOT_FOUND;
}

static bool try_write(struct trial *t, const struct pb_field *request)
{
    struct txn_op op;
    struct txn txn = {.success = {&op, 1}};

    if (request->number != ETCD_TXN) {
        return txn_op_decode(request->number == ETCD_PUT ? TXN_OP_PUT
                                                         : TXN_OP_DELETE,
                             request->bytes, &op) == 0 &&
               try_txn(t, &txn);
    }
    if (txn_decode(request->bytes, &txn) < 0) {
        return false;
    }
    bool is_known = try_txn(t, &txn);

    txn_release(&txn);
    return is_known;
}

static void toggle(struct id_list *l, uint64_t id)
{
    for (size_t i = 0; i < l->n; i++) {
        if (l->ids[i] == id) {
            l->ids[i] = l->ids[--l->n];
            return;
        }
    }
    id_list_push(l, id);
}

/* Grant or revoke a lease. Its id is field 2 of a LeaseGrantRequest, but field
 * 1 of a LeaseRevokeRequest. */
static bool try_lease(struct trial *t, const struct pb_field *request)
{
    bool grants = request->number == ETCD_GRANT;
    struct pb_reader r = pb_reader_of(request->bytes);
    struct pb_field f;
    uint64_t id = 0;
    int rc;

    while ((rc = pb_next(&r, &f)) > 0) {
        id = f.number == (grants ? 2U : 1U) ? f.value : id;
    }
    if ((grants ? kvstore_grant(t->store, (int64_t)id, 1)
                : kvstore_revoke(t->store, (int64_t)id)) == 0) {
        toggle(&t->differing, id);
    }
    return rc == 0;
}

static bool try_request(struct trial *t, struct bytes data)
{
    struct pb_reader r = pb_reader_of(data);
    struct pb_field f;

    do {
        if (pb_next(&r, &f) <= 0) {
            return data.len == 0;
        }
    } while (f.number == ETCD_ID || f.number == ETCD_HEADER);

    switch (f.number) {
    case ETCD_PUT:
    case ETCD_DELETE:
    case ETCD_TXN:
        return try_write(t, &f);
    case ETCD_GRANT:
    case ETCD_REVOKE:
        return try_lease(t, &f);
    case ETCD_V2: /* none of these affects the data that we take over */
    case ETCD_COMPACT:
    case ETCD_ALARM:
    case ETCD_LEASE_TIME:
    case ETCD_LOGIN:
    case ETCD_USER_GET:
    case ETCD_USER_LIST:
    case ETCD_ROLE_LIST:
    case ETCD_ROLE_GET:
        return true;
    default:
        return false;
    }
}

bool etcd_wal_tail_changes_nothing(const struct etcd_log *log,
                                   struct kvstore *copy)
{
    struct trial t = {.store = copy};
    uint64_t revision = kvstore_revision(copy);
    bool is_same = log->first <= log->applied + 1;

    for (size_t i = 0; is_same && i < log->n; i++) {
        const struct raft_entry *e = log->entries[i].whole;

        if (e != nullptr && e->index > log->applied &&
            e->index <= log->commit && e->type == RAFT_ENTRY_NORMAL) {
            is_same = try_request(&t, raft_entry_data(e)) &&
                      kvstore_revision(copy) == revision;
        }
    }
    xfree(t.differing.ids);
    return is_same && t.differing.n == 0;
}
