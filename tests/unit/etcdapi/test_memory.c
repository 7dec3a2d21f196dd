/* Goal: calls stay within the account of clients, whatever they ask for and
 * however slowly they read, and still get the right answers. Method: one node
 * (tests/lib/etcd_rig.h) with a small account, and clients that read one piece
 * at a time. */

#include "src/base/bounds.h"
#include "src/base/text.h"
#include "src/machine/state.h"
#include "src/node/state.h"
#include "tests/lib/etcd_rig.h"

#define LIMIT       (2 * MiB)
#define N_CLIENTS   12
#define LARGE_BYTES 1000000

static struct etcd_rig *rig;
static struct rig_call *calls[N_CLIENTS];
static char large[LARGE_BYTES + 1];

static void setup(void **state)
{
    rig = RIG(.n = 1);
    rig->account.limit = LIMIT;
    for (size_t i = 0; i < LARGE_BYTES; i++) {
        large[i] = (char)('a' + i % 23);
    }
}

FIXTURE(setup, NULL);

static struct kvstore *store(void)
{
    return machine_of(rig->c->nodes[1].node)->store;
}

/* Let the clients read until nothing more arrives. Each gets small pieces, and
 * all together stay far below the limit. */
static void read_slowly(void)
{
    for (bool has_more = true; has_more;) {
        rig_run(rig, 0);
        assert_true(rig->account.used - rig->account.orphaned < LIMIT / 4);
        has_more = false;
        for (size_t i = 0; i < N_CLIENTS; i++) {
            assert_true(calls[i]->out.len - calls[i]->read < 32 * KiB);
            has_more |= calls[i]->out.len > calls[i]->read;
            rig_read(calls[i]);
            calls[i]->is_slow = true;
        }
    }
}

static void call_all(const char *service, const char *method,
                     const ProtobufCMessage *request)
{
    for (size_t i = 0; i < N_CLIENTS; i++) {
        calls[i] = rig_call(rig, 1, service, method, NULL);
        calls[i]->is_slow = true;
        rig_send(calls[i], request);
    }
}

static void expect_large(const Etcd__KeyValue *kv)
{
    assert_int_equal(kv->value.len, LARGE_BYTES);
    assert_memory_equal(kv->value.data, large, LARGE_BYTES);
}

/* --- large values --- */

TEST(test_many_readers_of_a_large_value)
{
    Etcd__RangeRequest m = ETCD__RANGE_REQUEST__INIT;
    int64_t lease = rig_grant(rig, 1, 600);

    m.key = rig_bytes("k");
    (void)rig_put(rig, 1, "k", large, lease);
    call_all("KV", "Range", &m.base);
    rig_run(rig, 0);
    /* The readers keep the value that the store forgets. */
    (void)rig_put(rig, 1, "k", "short", 0);
    assert_int_equal(kvstore_compact(store(), kvstore_revision(store())), 0);
    read_slowly();
    for (size_t i = 0; i < N_CLIENTS; i++) {
        const Etcd__RangeResponse *r = rig_answer(calls[i]);

        expect_large(r->kvs[0]);
        assert_int_equal(r->kvs[0]->lease, lease);
    }
    assert_int_equal(rig->account.used, 0);
}

TEST(test_large_value_as_a_stream)
{
    Etcd__RangeRequest m = ETCD__RANGE_REQUEST__INIT;

    m.key = rig_bytes("k");
    (void)rig_put(rig, 1, "k", large, 0);
    call_all("KV", "RangeStream", &m.base);
    read_slowly();
    const Etcd__RangeStreamResponse *r = rig_answer(calls[0]);
    expect_large(r->range_response->kvs[0]);
}

TEST(test_large_previous_value)
{
    Etcd__PutRequest m = ETCD__PUT_REQUEST__INIT;

    m.key = rig_bytes("k");
    m.prev_kv = m.ignore_value = true;
    (void)rig_put(rig, 1, "k", large, 0);
    call_all("KV", "Put", &m.base);
    read_slowly();
    for (size_t i = 0; i < N_CLIENTS; i++) {
        expect_large(((Etcd__PutResponse *)rig_answer(calls[i]))->prev_kv);
    }
}

TEST(test_large_value_of_a_leader)
{
    Etcd__LeaderRequest m = ETCD__LEADER_REQUEST__INIT;

    m.name = rig_bytes("e");
    (void)rig_put(rig, 1, "e/1", large, 0);
    call_all("Election", "Leader", &m.base);
    read_slowly();
    expect_large(((Etcd__LeaderResponse *)rig_answer(calls[0]))->kv);
    call_all("Election", "Observe", &m.base);
    read_slowly();
    expect_large(((Etcd__LeaderResponse *)rig_next(calls[0]))->kv);
    (void)rig_put(rig, 1, "e/1", "short", 0);
    read_slowly();
    assert_int_equal(
        ((Etcd__LeaderResponse *)rig_next(calls[0]))->kv->value.len, 5);
}

/* --- watches --- */

static const ProtobufCMessage *watch_request(void)
{
    static Etcd__WatchCreateRequest create = ETCD__WATCH_CREATE_REQUEST__INIT;
    static Etcd__WatchRequest m = ETCD__WATCH_REQUEST__INIT;

    create.key = rig_bytes("k");
    create.range_end = rig_bytes("l");
    create.prev_kv = true;
    m.request_union_case = ETCD__WATCH_REQUEST__REQUEST_UNION_CREATE_REQUEST;
    m.create_request = &create;
    return &m.base;
}

static void watch_all(void)
{
    rig_run(rig, 1);
    call_all("Watch", "Watch", watch_request());
    read_slowly();
    for (size_t i = 0; i < N_CLIENTS; i++) {
        assert_true(((Etcd__WatchResponse *)rig_next(calls[i]))->created);
    }
}

static void cancel_watch(struct rig_call *call)
{
    Etcd__WatchCancelRequest cancel = ETCD__WATCH_CANCEL_REQUEST__INIT;
    Etcd__WatchRequest m = ETCD__WATCH_REQUEST__INIT;

    m.request_union_case = ETCD__WATCH_REQUEST__REQUEST_UNION_CANCEL_REQUEST;
    m.cancel_request = &cancel;
    rig_send(call, &m.base);
}

#define N_KEYS 3000

/* Delete a folder of 4 MB while the clients watch it. One value is lent. */
static void delete_watched_folder(void)
{
    Etcd__DeleteRangeRequest d = ETCD__DELETE_RANGE_REQUEST__INIT;
    char key[16];

    for (int i = 0; i < N_KEYS; i++) {
        (void)snprintf(key, sizeof(key), "k%04d", i);
        (void)kvstore_set(
            store(), text_bytes(key),
            (struct bytes){(uint8_t *)large, i == 2000 ? LARGE_BYTES : 1000});
    }
    watch_all();
    d.key = rig_bytes("k");
    d.range_end = rig_bytes("l");
    (void)rig_answer(rig_call(rig, 1, "KV", "DeleteRange", &d.base));
    rig_run(rig, 0);
}

TEST(test_revision_that_is_larger_than_the_account)
{
    delete_watched_folder();
    int64_t next = rig_put(rig, 1, "k", "next", 0);
    assert_int_equal(kvstore_compact(store(), (uint64_t)next), 0);
    cancel_watch(calls[0]); /* its response has begun, and must be completed */
    read_slowly();
    for (size_t i = 0; i < N_CLIENTS; i++) {
        const Etcd__WatchResponse *r = rig_next(calls[i]);

        assert_int_equal(r->header->revision, next - 1);
        assert_int_equal(r->n_events, N_KEYS);
        for (size_t k = 0; k < N_KEYS; k++) {
            assert_int_equal(r->events[k]->kv->key.data[4], '0' + k % 10);
            assert_true(r->events[k]->prev_kv->value.len >= 1000);
        }
        expect_large(r->events[2000]->prev_kv);
        r = rig_next(calls[i]);
        assert_int_equal(r->canceled, i == 0);
        assert_int_equal(r->n_events, i != 0);
        assert_null(rig_next(calls[i]));
    }
}

TEST(test_revision_that_is_freed_while_it_is_sent)
{
    delete_watched_folder();
    machine_watches(rig->c->nodes[1].node)->held_max = 0;
    int64_t next = rig_put(rig, 1, "other", "", 0);
    assert_int_equal(kvstore_compact(store(), (uint64_t)next), 0);
    read_slowly();
    assert_true(calls[0]->is_over);
    assert_int_equal(calls[0]->status, RPC_UNAVAILABLE);
    assert_true(calls[0]->left > 0);
    assert_int_equal(rig->account.used, 0);
}

TEST(test_watches_that_are_never_cancelled)
{
    struct rig_call *leaking = rig_call(rig, 1, "Watch", "Watch", NULL);
    const Etcd__WatchResponse *r;
    size_t n = 0;

    do {
        assert_true(n++ < LIMIT / 256);
        rig_send(leaking, watch_request());
        r = rig_next(leaking);
    } while (!r->canceled);
    assert_string_equal(r->cancel_reason, ACCOUNT_REFUSAL);
    assert_true(n > 1000 && rig->account.used <= LIMIT / 2 + KiB);

    /* Others are not affected, and the client can go on after a cancel. */
    r = rig_next(rig_call(rig, 1, "Watch", "Watch", watch_request()));
    assert_false(r->canceled);
    rig_cancel(leaking);
    assert_true(rig->account.used < 4 * KiB);
}

/* Call Txn with 30 inner transactions of `n` inner transactions each. The
 * innermost ones have 10 conditions. */
static struct rig_call *call_nested(size_t n)
{
    Etcd__Compare compare = ETCD__COMPARE__INIT;
    Etcd__TxnRequest txns[3];
    Etcd__RequestOp ops[2];
    Etcd__Compare *compares[10];
    Etcd__RequestOp *lists[2][64];

    compare.key = rig_bytes("k");
    for (size_t i = 0; i < ARRAY_LEN(compares); i++) {
        compares[i] = &compare;
    }
    for (size_t i = 0; i < ARRAY_LEN(txns); i++) {
        txns[i] = (Etcd__TxnRequest)ETCD__TXN_REQUEST__INIT;
    }
    for (size_t i = 0; i < ARRAY_LEN(ops); i++) {
        ops[i] = (Etcd__RequestOp)ETCD__REQUEST_OP__INIT;
        ops[i].request_case = ETCD__REQUEST_OP__REQUEST_REQUEST_TXN;
        ops[i].request_txn = &txns[i + 1];
        for (size_t k = 0; k < ARRAY_LEN(lists[i]); k++) {
            lists[i][k] = &ops[i];
        }
        txns[i].success = lists[i];
    }
    txns[0].n_success = 30;
    txns[1].n_success = n;
    txns[2].compare = compares;
    txns[2].n_compare = ARRAY_LEN(compares);
    return rig_call(rig, 1, "KV", "Txn", &txns[0].base);
}

/* Each list is within --max-txn-ops, but only 10,922 elements fit in all. */
TEST(test_inner_operations_are_limited_by_memory)
{
    rig = RIG(.n = 1, .max_data = {[1] = 64 * MiB});
    (void)rig_answer(call_nested(33));
    rig_expect_error(call_nested(34), RPC_INVALID_ARGUMENT,
                     "etcdserver: too many operations in txn request");
}

/* --- renewals of leases --- */

TEST(test_renewals_that_are_sent_at_once)
{
    Etcd__LeaseKeepAliveRequest m = ETCD__LEASE_KEEP_ALIVE_REQUEST__INIT;
    struct rig_call *call;

    m.id = rig_grant(rig, 1, 600);
    call = rig_call(rig, 1, "Lease", "LeaseKeepAlive", NULL);
    for (size_t i = 0; i < 100000 && !call->is_over; i++) {
        rig_send(call, &m.base);
        assert_true(rig->account.used < LIMIT);
    }
    assert_true(call->is_over);
    assert_int_equal(call->status, RPC_RESOURCE_EXHAUSTED);
    assert_int_equal(rig->account.used, 0);
}
