/* Speaks the JSON form of etcd's API, so that locks work on etcd too. */

#include "src/client/lock_calls.h"

#include <inttypes.h>

#include "src/base/text.h"
#include "src/client/json_field.h"
#include "src/client/key_calls.h"
#include "src/client/lease_calls.h"
#include "src/kv/kvstore.h"

#define QUEUE_MAX  10000 /* we read at most this many keys under NAME/ */
#define HOLDER_MAX 100   /* we truncate the holder's name to this length */

/* A firewall may drop an idle connection without telling us. So we end a watch
 * that has been silent for this long, and our caller begins a new one. */
#define WATCH_SILENCE_MS 60000

void lock_keys_set_lease(struct lock_keys *k, int64_t lease)
{
    k->lease = lease;
    buf_reset(&k->ticket);
    buf_append(&k->ticket, k->queue.data, k->queue.len);
    buf_printf(&k->ticket, "%" PRIx64, (uint64_t)lease);
}

/* --- the transaction that looks at a lock --- */

/* Each branch of the transaction ends with these reads. */
enum {
    READ_NAME,
    READ_TICKET,
    READ_QUEUE,
    N_READS
};

static void put_reads(struct buf *b, const struct lock_keys *k)
{
    struct buf end = {0};

    json_field_put_base64(b, "{\"requestRange\":{", "key", buf_bytes(&k->name));
    json_field_put_base64(b, "}},{\"requestRange\":{", "key",
                          buf_bytes(&k->ticket));
    json_field_put_base64(b, "}},{\"requestRange\":{", "key",
                          buf_bytes(&k->queue));
    json_field_put_base64(b, ",", "range_end",
                          key_end_of_prefix(&end, buf_bytes(&k->queue)));
    buf_printf(b, ",\"limit\":\"%d\"}}", QUEUE_MAX);
    buf_release(&end);
}

/* Append the condition that `key` exists, or that it does not. */
static void put_condition(struct buf *b, const struct buf *key, bool exists)
{
    json_field_put_base64(b, "{", "key", buf_bytes(key));
    buf_printf(b,
               ",\"target\":\"CREATE\",\"result\":\"%s\","
               "\"create_revision\":\"0\"}",
               exists ? "GREATER" : "EQUAL");
}

static void put_transaction(struct buf *b, const struct lock_keys *k,
                            enum lock_write write)
{
    const struct buf *key = write == LOCK_WRITE_NAME ? &k->name : &k->ticket;

    if (write == LOCK_WRITE_NOTHING) {
        buf_append_str(b, "{\"success\":[");
        put_reads(b, k);
        buf_append_str(b, "]}");
        return;
    }
    buf_append_str(b, "{\"compare\":[");
    put_condition(b, key, false);
    if (write == LOCK_WRITE_NAME) {
        buf_append_byte(b, ',');
        put_condition(b, &k->ticket, true);
    }
    json_field_put_base64(b, "],\"success\":[{\"requestPut\":{", "key",
                          buf_bytes(key));
    json_field_put_base64(b, ",", "value", k->owner);
    buf_printf(b, ",\"lease\":\"%" PRId64 "\"}},", k->lease);
    put_reads(b, k);
    buf_append_str(b, "],\"failure\":[");
    put_reads(b, k);
    buf_append_str(b, "]}");
}

/* --- understanding what we have read --- */

static struct bytes key_of(const Etcd__KeyValue *kv)
{
    return (struct bytes){kv->key.data, kv->key.len};
}

/* Return whether a key below the name is somebody's ticket, which is named
 * after its lease. Other keys there are data, or belong to other locks. */
static bool is_ticket(const struct lock_keys *k, const Etcd__KeyValue *kv)
{
    struct bytes key = key_of(kv);
    char id[24];

    if (kv->lease == 0 || !key_begins_with(key, buf_bytes(&k->queue))) {
        return false;
    }
    (void)snprintf(id, sizeof(id), "%" PRIx64, (uint64_t)kv->lease);
    return text_is(
        (struct bytes){key.data + k->queue.len, key.len - k->queue.len}, id);
}

static void set_obstacle(struct lock_view *view, const Etcd__KeyValue *kv)
{
    buf_reset(&view->obstacle);
    buf_append(&view->obstacle, kv->key.data, kv->key.len);
}

/* We and curl write who we are into the value, but etcdctl leaves it empty. */
static void set_holder(struct lock_view *view, const Etcd__KeyValue *kv)
{
    struct bytes value = {kv->value.data, min_size(kv->value.len, HOLDER_MAX)};

    buf_reset(&view->holder);
    if (value.len > 0) {
        text_put_shown(&view->holder, value);
    } else if (kv->lease != 0) {
        buf_printf(&view->holder, "the client with the lease %" PRIx64,
                   (uint64_t)kv->lease);
    } else {
        buf_append_str(&view->holder, "a client without a name");
    }
}

/* Look at the tickets that are older than ours. The oldest one has the lock, or
 * is about to get it. We wait for the newest one, so that a release wakes only
 * the next client in line. */
static void read_queue(const struct lock_keys *k,
                       const Etcd__RangeResponse *queue,
                       const Etcd__KeyValue *ours, struct lock_view *view)
{
    const Etcd__KeyValue *oldest = ours;
    const Etcd__KeyValue *newest = NULL;

    for (size_t i = 0; i < queue->n_kvs; i++) {
        const Etcd__KeyValue *kv = queue->kvs[i];

        if (!is_ticket(k, kv) || kv->create_revision >= ours->create_revision) {
            continue;
        }
        if (kv->create_revision < oldest->create_revision) {
            oldest = kv;
        }
        if (newest == NULL || kv->create_revision > newest->create_revision) {
            newest = kv;
        }
    }
    if (newest != NULL) {
        set_holder(view, oldest);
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
    set_holder(view, name);
    if (view->obstacle.len == 0) {
        set_obstacle(view, name);
    }
}

/* Fill *view. Returns false if `r` does not match our transaction. */
static bool read_view(const struct lock_keys *k, const Etcd__TxnResponse *r,
                      struct lock_view *view)
{
    const Etcd__RangeResponse *reads[N_READS];

    if (r->header == NULL || r->n_responses < N_READS) {
        return false;
    }
    for (size_t i = 0; i < N_READS; i++) {
        const Etcd__ResponseOp *op = r->responses[r->n_responses - N_READS + i];

        if (op->response_case != ETCD__RESPONSE_OP__RESPONSE_RESPONSE_RANGE) {
            return false;
        }
        reads[i] = op->response_range;
    }
    view->revision = (uint64_t)r->header->revision;
    view->has_ticket = reads[READ_TICKET]->n_kvs > 0;
    view->is_incomplete = reads[READ_QUEUE]->more;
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
    Etcd__TxnResponse *r = NULL;
    struct http_answer a;
    struct buf txn = {0};

    put_transaction(&txn, k, write);
    int rc = lease_call_post(to, "/v3/kv/txn", buf_cstr(&txn), &a, em);

    if (rc == 0) {
        rc = cluster_read_answer(to, buf_bytes(&a.body),
                                 &etcd__txn_response__descriptor, &r, em);
    }
    if (rc == 0 && !read_view(k, r, view)) {
        rc = errmsg_text(em, ERR_MALFORMED, CLUSTER_NOT_A_MEMBER, to->url);
    }
    cluster_free(r);
    http_answer_release(&a);
    buf_release(&txn);
    return rc;
}

/* --- waiting for a change --- */

static void put_watch(struct buf *b, const struct buf *key, uint64_t after)
{
    json_field_put_base64(b, "{\"create_request\":{", "key", buf_bytes(key));
    buf_printf(b, ",\"start_revision\":\"%" PRIu64 "\"}}\n", after + 1);
}

/* End the watch at its first event. We also end it if the member cancels it or
 * reports an error, because we may then miss events. */
static int take_watch_line(void *ctx, struct bytes line, struct errmsg *em)
{
    struct bytes result = json_field(line, "result");

    (void)ctx;
    if (json_field(result, "events").len > 0) {
        return ERR_CHANGED;
    }
    if (line.len > 0 &&
        (result.len == 0 || json_field_is_true(result, "canceled"))) {
        return errmsg_text(em, ERR_EOF, "the member has ended the watch");
    }
    return 0;
}

int lock_call_watch(const struct endpoint *to, const struct lock_keys *k,
                    const struct lock_view *view, struct errmsg *em)
{
    struct http_answer a;
    struct buf body = {0};

    put_watch(&body, view->obstacle.len > 0 ? &view->obstacle : &k->name,
              view->revision);
    put_watch(&body, &k->ticket, view->revision);
    const struct http_call call = {.method = "POST",
                                   .target = "/v3/watch",
                                   .body = buf_cstr(&body),
                                   .silence_ms = WATCH_SILENCE_MS,
                                   .on_line = take_watch_line};
    int rc = cluster_call(to, &call, &a, em);

    http_answer_release(&a);
    buf_release(&body);
    if (rc == 0) {
        return errmsg_text(em, ERR_EOF, "%s has ended the watch", to->url);
    }
    return rc == ERR_CHANGED ? 0 : rc;
}
