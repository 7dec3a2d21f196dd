/* Speaks etcd's API, so that locks work on etcd too. */

#include "src/client/lock_calls.h"

#include <inttypes.h>
#include <unistd.h>

#include "src/base/json_field.h"
#include "src/base/text.h"
#include "src/client/key_calls.h"
#include "src/client/txn_call.h"
#include "src/kv/kvstore.h"
#include "src/kv/lease_id.h"

#define QUEUE_MAX  10000 /* we read at most this many keys under NAME/ */
#define HOLDER_MAX 100   /* we truncate the holder's name to this length */

/* Our keys have the value "HOST, process PID". That of a reservation ends with
 * RESERVED. */
#define PROCESS  " process "
#define RESERVED " (--at-least)"

/* --- our keys and values --- */

/* The value leaves out our command, because its arguments may be secret. */
void lock_keys_init(struct lock_keys *k, struct bytes name)
{
    char host[256] = "";

    *k = (struct lock_keys){};
    key_put_name_for_curl(&k->name, name);
    buf_append(&k->queue, name.data, name.len);
    buf_append_byte(&k->queue, '/');
    (void)gethostname(host, sizeof(host) - 1);
    buf_printf(&k->owner, "%s," PROCESS "%ld", host, (long)getpid());
    buf_printf(&k->reserver, "%s" RESERVED, buf_cstr(&k->owner));
}

void lock_keys_release(struct lock_keys *k)
{
    buf_release(&k->name);
    buf_release(&k->queue);
    buf_release(&k->ticket);
    buf_release(&k->owner);
    buf_release(&k->reserver);
}

static void set_ticket(struct buf *ticket, const struct lock_keys *k,
                       int64_t lease)
{
    buf_reset(ticket);
    buf_append(ticket, k->queue.data, k->queue.len);
    buf_append_str(ticket, lease_id_text_of(lease).text);
}

void lock_keys_set_lease(struct lock_keys *k, int64_t lease)
{
    k->lease = lease;
    set_ticket(&k->ticket, k, lease);
}

enum writer {
    WRITER_OTHER, /* not the command `lock`, so the value may be a secret */
    WRITER_LOCK,
    WRITER_RESERVATION,
};

/* Tell from its value who has written a key. */
static enum writer writer_of(const Etcd__KeyValue *kv)
{
    struct bytes rest = etcd_value(kv);
    uint64_t pid;

    (void)text_cut(&rest, ',');
    if (kv->lease == 0 || !text_starts_with(rest, PROCESS)) {
        return WRITER_OTHER;
    }
    rest.data += strlen(PROCESS);
    rest.len -= strlen(PROCESS);
    if (!text_take_u64(&rest, INT64_MAX, &pid)) {
        return WRITER_OTHER;
    }
    if (text_is(rest, RESERVED)) {
        return WRITER_RESERVATION;
    }
    return rest.len == 0 ? WRITER_LOCK : WRITER_OTHER;
}

/* Set `out` to a description of the client that has written `kv`. */
static void describe_writer(struct buf *out, const Etcd__KeyValue *kv)
{
    struct bytes value = {kv->value.data, min_size(kv->value.len, HOLDER_MAX)};

    buf_reset(out);
    if (writer_of(kv) != WRITER_OTHER) {
        text_put_shown(out, value);
    } else if (kv->lease != 0 &&
               !lease_id_is_private(kv->lease, (uint64_t)kv->mod_revision)) {
        buf_printf(out, "the client with the lease %s",
                   lease_id_text_of(kv->lease).text);
    } else {
        buf_append_str(out, "a client that has written this key with a TTL");
    }
}

/* --- the transaction that looks at a lock --- */

/* Each branch of the transaction ends with these reads. */
enum {
    READ_NAME,
    READ_TICKET,
    READ_QUEUE,
    N_READS
};

/* Return the condition that `key` exists, or that it does not. */
static struct txn_compare if_exists(const struct buf *key, bool exists)
{
    return (struct txn_compare){.key = buf_bytes(key),
                                .target = TXN_CREATE,
                                .result = exists ? TXN_GREATER : TXN_EQUAL};
}

static int write_and_read(const struct endpoint *to, const struct lock_keys *k,
                          enum lock_write write, Etcd__TxnResponse **out,
                          struct errmsg *em)
{
    const struct buf *key = write == LOCK_WRITE_NAME ? &k->name : &k->ticket;
    struct txn_compare conditions[2];
    struct txn_op ops[2 + N_READS];
    struct txn t = {.compares = conditions};
    size_t n_writes = 0;
    AUTO_BUF reserved = {};
    AUTO_BUF end = {};

    if (write != LOCK_WRITE_NOTHING) {
        conditions[t.n_compares++] = if_exists(key, false);
        ops[n_writes++] =
            txn_op_put(buf_bytes(key), buf_bytes(&k->owner), k->lease);
    }
    if (write == LOCK_WRITE_NAME) {
        conditions[t.n_compares++] = if_exists(&k->ticket, true);
    }
    if (write == LOCK_WRITE_NAME && k->reservation != 0) {
        set_ticket(&reserved, k, k->reservation);
        ops[n_writes++] = txn_op_put(buf_bytes(&reserved),
                                     buf_bytes(&k->reserver), k->reservation);
    }
    struct txn_op *reads = ops + n_writes;

    reads[READ_NAME] =
        txn_op_get((struct txn_range){.key = buf_bytes(&k->name)});
    reads[READ_TICKET] =
        txn_op_get((struct txn_range){.key = buf_bytes(&k->ticket)});
    reads[READ_QUEUE] = txn_op_get((struct txn_range){
        .key = buf_bytes(&k->queue),
        .range_end = key_end_of_prefix(&end, buf_bytes(&k->queue)),
        .limit = QUEUE_MAX});
    t.success = (struct txn_ops){ops, n_writes + N_READS};
    t.failure = (struct txn_ops){reads, n_writes > 0 ? N_READS : 0};
    return txn_call(to, &t, out, em);
}

/* --- understanding what we have read --- */

/* Return whether a key below the name is somebody's ticket, which is named
 * after its lease. Other keys there are data, or belong to other locks. */
static bool is_ticket(const struct lock_keys *k, const Etcd__KeyValue *kv)
{
    return bytes_equal(lease_id_queue_of(etcd_key(kv), kv->lease),
                       buf_bytes(&k->queue));
}

static void set_obstacle(struct lock_view *view, const Etcd__KeyValue *kv)
{
    buf_reset(&view->obstacle);
    buf_append(&view->obstacle, kv->key.data, kv->key.len);
}

/* Return whether a key in the queue comes before our ticket `ours`. Somebody
 * else's reservation does, even if we were waiting before it was written. */
static bool is_ahead(const struct lock_keys *k, const Etcd__KeyValue *kv,
                     const Etcd__KeyValue *ours)
{
    return is_ticket(k, kv) && kv->lease != k->reservation &&
           (kv->create_revision < ours->create_revision ||
            writer_of(kv) == WRITER_RESERVATION);
}

/* Look at the tickets that are ahead of ours. The oldest one has the lock, or
 * is about to get it. We wait for the newest one, so that a release wakes only
 * the next client in line. */
static void read_queue(const struct lock_keys *k,
                       const Etcd__RangeResponse *queue,
                       const Etcd__KeyValue *ours, struct lock_view *view)
{
    const Etcd__KeyValue *oldest = nullptr;
    const Etcd__KeyValue *newest = nullptr;

    for (size_t i = 0; i < queue->n_kvs; i++) {
        const Etcd__KeyValue *kv = queue->kvs[i];

        if (!is_ahead(k, kv, ours)) {
            continue;
        }
        if (oldest == nullptr ||
            kv->create_revision < oldest->create_revision) {
            oldest = kv;
        }
        if (newest == nullptr ||
            kv->create_revision > newest->create_revision) {
            newest = kv;
        }
    }
    if (newest != nullptr) {
        describe_writer(&view->holder, oldest);
        set_obstacle(view, newest);
    }
}

static void read_name(const struct lock_keys *k, const Etcd__KeyValue *name,
                      struct lock_view *view)
{
    if (name->lease == k->lease) {
        view->fence = (uint64_t)name->create_revision;
        return;
    }
    view->is_data = name->lease == 0;
    describe_writer(&view->holder, name);
    if (view->obstacle.len == 0) {
        set_obstacle(view, name);
    }
}

/* Fill *view. Returns false if `r` does not match our transaction. */
static bool read_view(const struct lock_keys *k, const Etcd__TxnResponse *r,
                      struct lock_view *view)
{
    const Etcd__RangeResponse *reads[N_READS];

    if (r->n_responses < N_READS) {
        return false;
    }
    for (size_t i = 0; i < N_READS; i++) {
        reads[i] = txn_range_at(r, r->n_responses - N_READS + i);
        if (reads[i] == nullptr) {
            return false;
        }
    }
    view->revision = (uint64_t)r->header->revision;
    view->has_ticket = reads[READ_TICKET]->n_kvs > 0;
    view->is_incomplete = reads[READ_QUEUE]->more;
    view->is_data = false;
    view->fence = 0;
    buf_reset(&view->obstacle);
    buf_reset(&view->holder);
    if (view->has_ticket) {
        read_queue(k, reads[READ_QUEUE], reads[READ_TICKET]->kvs[0], view);
    }
    if (reads[READ_NAME]->n_kvs > 0) {
        read_name(k, reads[READ_NAME]->kvs[0], view);
    }
    return true;
}

int lock_call_look(const struct endpoint *to, const struct lock_keys *k,
                   enum lock_write write, struct lock_view *view,
                   struct errmsg *em)
{
    Etcd__TxnResponse *r;
    int rc = write_and_read(to, k, write, &r, em);

    if (rc == 0 && !read_view(k, r, view)) {
        rc = errmsg_text(em, ERR_MALFORMED, CLUSTER_NOT_A_MEMBER, to->url);
    }
    cluster_free(r);
    return rc;
}

int lock_call_hand_to_reservation(const struct endpoint *to,
                                  const struct lock_keys *k, struct errmsg *em)
{
    Etcd__TxnResponse *r;
    AUTO_BUF ticket = {};

    set_ticket(&ticket, k, k->reservation);
    struct txn_compare conditions[] = {
        {.key = buf_bytes(&k->name), .target = TXN_LEASE, .number = k->lease},
        if_exists(&ticket, true),
    };
    struct txn_op put = txn_op_put(buf_bytes(&k->name), buf_bytes(&k->reserver),
                                   k->reservation);
    const struct txn t = {conditions, ARRAY_LEN(conditions),
                          .success = {&put, 1}};
    int rc = txn_call(to, &t, &r, em);

    cluster_free(r);
    return rc;
}

/* --- finding the last holder in the history --- */

/* Get the revision at which a client has deleted `name`. It is 0 if the key
 * exists, or has expired. Only our own HTTP API can tell us this. */
static int find_deletion(const struct endpoint *to, const struct lock_keys *k,
                         uint64_t *revision, struct errmsg *em)
{
    struct http_answer a;
    AUTO_BUF fields = {};

    buf_append_str(&fields, "Accept: application/x-ndjson\r\n"
                            "X-Versions: 1\r\n");
    key_put_prefix_field(&fields, buf_bytes(&k->name));
    const struct http_call call = {
        .method = "GET", .target = "/", .fields = buf_cstr(&fields)};
    int rc = cluster_call(to, &call, &a, em);
    struct bytes newest = buf_bytes(&a.body);
    bool is_deleted = rc == 0 && json_field_is_true(newest, "deleted") &&
                      !json_field_is_true(newest, "expired");

    *revision = is_deleted ? json_field_u64(newest, "revision") : 0;
    http_answer_release(&a);
    return rc;
}

/* Fill *out if another command `lock` had the key `name` at `revision`. */
static int read_old_name(const struct endpoint *to, const struct lock_keys *k,
                         uint64_t revision, struct lock_predecessor *out,
                         struct errmsg *em)
{
    Etcd__RangeResponse *r;
    const struct txn_range name = {buf_bytes(&k->name),
                                   .revision = (int64_t)revision};
    int rc = range_call(to, name, &r, em);

    if (rc == 0 && r->n_kvs > 0 && writer_of(r->kvs[0]) == WRITER_LOCK &&
        r->kvs[0]->lease != k->lease) {
        out->lease = r->kvs[0]->lease;
        describe_writer(&out->owner, r->kvs[0]);
    }
    cluster_free(r);
    return rc;
}

int lock_call_find_predecessor(const struct endpoint *to,
                               const struct lock_keys *k,
                               struct lock_predecessor *out, struct errmsg *em)
{
    uint64_t deleted_at;
    int rc = find_deletion(to, k, &deleted_at, em);

    out->lease = 0;
    if (rc == 0 && deleted_at > 1) {
        rc = read_old_name(to, k, deleted_at - 1, out, em);
    }
    return rc == ERR_NOT_FOUND ? 0 : rc;
}
