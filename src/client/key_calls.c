/* See key_calls.h. We expand a typed name into the spellings under which the
 * key may be stored, and try them in order. */

#include "src/client/key_calls.h"

#include <inttypes.h>

#include <uv.h>

#include "httpapi/v2_and_consul_paths.h"
#include "httpapi/page_paths.h"
#include "httpapi/url_spellings.h"
#include "src/base/json_field.h"
#include "src/base/text.h"
#include "src/client/etcd_detection.h"
#include "src/client/lease_calls.h"
#include "src/client/txn_call.h"
#include "src/kv/kvstore.h"
#include "src/kv/lease_id.h"

/* Longest key that we send as a URL path. A request line is limited to 8
 * KiB. */
#define PATH_BYTES_MAX 2048

/* --- spellings of a typed name --- */

struct names {
    struct bytes items[1 + SPELLINGS_MAX]; /* the typed name comes first */
    size_t n;
    struct buf path; /* the name as a request target */
    /* A request for `path` covers all the items, including the typed name. */
    bool has_path;
    struct spellings all;
};

static void names_init(struct names *s, struct bytes typed)
{
    *s = (struct names){.items = {typed}, .n = 1};
    if (!text_starts_with(typed, "/") || typed.len > PATH_BYTES_MAX) {
        return;
    }
    for (size_t i = 0; i < typed.len; i++) {
        uint8_t c = typed.data[i];

        buf_printf(&s->path,
                   c <= ' ' || c >= 0x7f || c == '#' ? "%%%02X" : "%c", c);
    }
    buf_cstr(&s->path); /* may move the text, so call it first */
    if (!spellings_init(&s->all, buf_bytes(&s->path))) {
        s->all = (struct spellings){.items = {buf_bytes(&s->path)}, .n = 1};
    }
    for (size_t i = 0; i < s->all.n; i++) {
        if (bytes_equal(s->all.items[i], typed)) {
            s->has_path = true;
        } else {
            s->items[s->n++] = s->all.items[i];
        }
    }
}

/* Like names_init, but keep only the typed name if the server is a real etcd.
 * To etcd, another spelling is an unrelated key, which we must neither show nor
 * change. */
static void names_init_for(struct names *s, const struct endpoint *to,
                           struct bytes typed)
{
    names_init(s, typed);
    if (s->n > 1 && real_etcd_is_at(to)) {
        s->n = 1;
    }
}

static void names_release(struct names *s)
{
    spellings_release(&s->all);
    buf_release(&s->path);
}

void key_put_name_for_curl(struct buf *b, struct bytes typed)
{
    AUTO(names_release) struct names s = {};

    names_init(&s, typed);
    struct bytes name = s.all.n > 0 ? s.all.items[s.all.plain] : typed;

    buf_append(b, name.data, name.len);
}

/* --- reading keys --- */

/* Read the key s->items[i]. With `is_prefix`, count the keys that begin with it
 * instead. *out is NULL if nothing matches.
 *
 * The user did not ask for the alternative spellings, so if we may not read
 * one, we treat it as missing. */
static int read_spelling(const struct endpoint *to, const struct names *s,
                         size_t i, bool is_prefix, Etcd__RangeResponse **out,
                         struct errmsg *em)
{
    struct txn_range range = {s->items[i], .count_only = is_prefix};
    struct buf end = {};

    if (is_prefix) {
        range.range_end = key_end_of_prefix(&end, range.key);
    }
    int rc = range_call(to, range, out, em);

    buf_release(&end);
    if (rc == 0 && (is_prefix ? (*out)->count == 0 : (*out)->n_kvs == 0)) {
        cluster_free(*out);
        *out = nullptr;
    }
    return rc == ERR_PERMISSION_DENIED && i > 0 ? 0 : rc;
}

int key_get(const struct endpoint *to, struct bytes key,
            Etcd__RangeResponse **out, struct errmsg *em)
{
    AUTO(names_release) struct names s = {};
    int rc = 0;

    *out = nullptr;
    names_init_for(&s, to, key);
    for (size_t i = 0; i < s.n && rc == 0 && *out == nullptr; i++) {
        rc = read_spelling(to, &s, i, false, out, em);
    }
    return rc;
}

void key_put_prefix_field(struct buf *b, struct bytes prefix)
{
    json_field_put_base64(b, "X-Prefix: {", "key_base64", prefix);
    buf_append_str(b, "}\r\n");
}

int key_call_prefix(const struct endpoint *to, struct bytes prefix,
                    struct http_call call, struct http_answer *a,
                    struct errmsg *em)
{
    AUTO(names_release) struct names s = {};
    AUTO_BUF fields = {};

    names_init(&s, prefix);
    buf_append_str(&fields, call.fields);
    if (!s.has_path) {
        key_put_prefix_field(&fields, prefix);
    }
    call.target = s.has_path ? buf_cstr(&s.path) : "/";
    call.fields = buf_cstr(&fields);
    return cluster_call(to, &call, a, em);
}

int key_revision(const struct endpoint *to, struct bytes prefix,
                 uint64_t *revision, struct errmsg *em)
{
    const struct http_call call = {
        .method = "GET",
        .fields = "Accept: application/x-ndjson\r\nX-Limit: 1\r\n",
        .field = "X-Revision"};
    AUTO(http_answer_release) struct http_answer a = {};
    int rc = key_call_prefix(to, prefix, call, &a, em);

    if (rc == 0 && !text_get_u64(buf_bytes(&a.field), INT64_MAX, revision)) {
        rc = errmsg_text(em, ERR_MALFORMED,
                         "%s did not send keys; " CLUSTER_OTHER_URL, to->url);
    }
    return rc;
}

/* --- writing a key --- */

/* From this size on, Go's HTTP server no longer reads an unwanted request body
 * to its end. */
#define LARGE_BODY_BYTES (256 * KiB)

/* Pass on the result `rc` of a request that a write needs, and say so in `em`
 * if we could not even connect. */
static int note_unsent(int rc, struct errmsg *em)
{
    return cluster_was_not_reached(rc)
               ? errmsg_prefix(em, rc, "nothing was sent")
               : rc;
}

/* Pass on the result `rc` of a write. If the write failed but may still have
 * taken effect, say so in `em` and return ERR_OUTCOME_UNKNOWN. */
static int note_outcome(int rc, struct errmsg *em)
{
    return cluster_was_interrupted(rc)
               ? errmsg_prefix(em, ERR_OUTCOME_UNKNOWN,
                               "the change may have happened, so it was not "
                               "sent again")
               : note_unsent(rc, em);
}

/* Return whether a member may refuse a PUT to `path`, as it does for /health
 * and /a?ttl=10. Such a key has to be written through etcd's API. */
static bool may_be_refused(struct bytes path)
{
    return text_starts_with(path, "/v1/") || text_starts_with(path, "/v2/") ||
           page_paths_may_include(path) ||
           foreign_api_find_option(path, (struct bytes){}) != nullptr;
}

/* Return whether `key` can serve as a URL path as it is, so that a PUT writes
 * exactly this key. */
static bool is_own_path(struct bytes key)
{
    bool is = text_starts_with(key, "/") && key.len <= PATH_BYTES_MAX &&
              !may_be_refused(key);

    for (size_t i = 0; i < key.len; i++) {
        uint8_t c = key.data[i];

        is &= c > ' ' && c < 0x7f && c != '#' && c != '%';
    }
    return is;
}

/* Write a value with a PUT to the path w->key. */
static int write_to_path(const struct endpoint *to, const struct key_write *w,
                         struct key_change *out, struct errmsg *em)
{
    struct http_call call = {
        .method = "PUT",
        .success = SUCCESS_NO_CONTENT,
        .body = w->value.len > 0 ? (const char *)w->value.data : "",
        .body_len = w->value.len,
        .field = "ETag"};
    struct http_answer a;
    struct buf path = {};
    struct buf fields = {};
    int rc;

    buf_append(&path, w->key.data, w->key.len);
    if (w->ttl_s > 0) {
        buf_printf(&fields, "X-TTL: %" PRIu64 "s\r\n", w->ttl_s);
    }
    if (w->if_revision > 0) {
        buf_printf(&fields, "If-Match: \"%" PRIu64 "\"\r\n", w->if_revision);
    } else if (w->has_condition) {
        buf_append_str(&fields, "If-None-Match: *\r\n");
    }
    call.target = buf_cstr(&path);
    call.fields = buf_cstr(&fields);
    rc = cluster_call(to, &call, &a, em);
    out->n_keys = rc == 0;
    out->revision =
        a.field.len > 0 ? strtoull(buf_cstr(&a.field) + 1, nullptr, 10) : 0;
    http_answer_release(&a);
    buf_release(&path);
    buf_release(&fields);
    return note_outcome(rc, em);
}

/* Send a transaction, and count the keys that it has changed. It must consist
 * only of puts or only of deletions. */
static int send_change(const struct endpoint *to, const struct txn *t,
                       struct key_change *out, struct errmsg *em)
{
    Etcd__TxnResponse *r;
    int rc = txn_call(to, t, &r, em);

    if (rc < 0) {
        return note_outcome(rc, em);
    }
    for (size_t i = 0; i < r->n_responses; i++) {
        const Etcd__ResponseOp *op = r->responses[i];

        out->n_keys += op->response_case ==
                               ETCD__RESPONSE_OP__RESPONSE_RESPONSE_DELETE_RANGE
                           ? (uint64_t)op->response_delete_range->deleted
                           : 1;
    }
    out->revision = (uint64_t)r->header->revision;
    rc = r->succeeded ? 0 : ERR_CHANGED;
    cluster_free(r);
    return rc;
}

/* A TTL that we cannot send in X-TTL needs a lease. Its id begins with the
 * letters "ttl", so that the next write can tell that nobody holds it. */
static constexpr int64_t TTL_MARK = 0x74746c;
static constexpr int TTL_MARK_SHIFT = 40;

static int grant_ttl(const struct endpoint *to, uint64_t ttl_s,
                     struct granted_lease *out, struct errmsg *em)
{
    uint64_t bits;
    int rc = uv_random(nullptr, nullptr, &bits, sizeof(bits), 0, nullptr);

    if (rc < 0) {
        return errmsg_set(em, rc, "choose the id of a lease");
    }
    int64_t id =
        TTL_MARK << TTL_MARK_SHIFT | (int64_t)(bits >> (64 - TTL_MARK_SHIFT));

    return lease_call_grant_id(to, id, ttl_s, out, em);
}

/* Write or delete the key with exactly the name `key`. Unless `mark` is empty,
 * delete that key in the same transaction. */
static int write_exact(const struct endpoint *to, const struct key_write *w,
                       struct bytes key, struct bytes mark,
                       struct key_change *out, struct errmsg *em)
{
    struct granted_lease lease = {.id = w->lease};
    int rc = w->ttl_s > 0 ? grant_ttl(to, w->ttl_s, &lease, em) : 0;

    if (rc < 0) {
        return rc;
    }
    struct txn_compare condition =
        w->has_condition
            ? txn_if_revision(key, w->if_revision)
            : (struct txn_compare){.key = key, .target = TXN_LEASE};
    struct txn_op ops[] = {
        w->is_deletion ? txn_op_delete(key, (struct bytes){})
                       : txn_op_put(key, w->value, lease.id),
        txn_op_delete(mark, (struct bytes){}),
    };
    const struct txn t = {.compares = &condition,
                          .n_compares = w->has_condition || w->if_no_lease,
                          .success = {ops, mark.len > 0 ? 2 : 1}};

    return send_change(to, &t, out, em);
}

/* Put the name of the mark of `key` into `mark`, or leave that empty if there
 * is no such key. We look first, because the rights for `key` may not cover its
 * mark, and the cluster would then refuse the whole deletion. */
static int find_mark(const struct endpoint *to, struct bytes key,
                     const char *suffix, struct buf *mark, struct errmsg *em)
{
    Etcd__RangeResponse *r = nullptr;

    buf_append(mark, key.data, key.len);
    buf_append_str(mark, suffix);
    int rc = range_call(to, (struct txn_range){.key = buf_bytes(mark)}, &r, em);

    if (rc < 0 || r->n_kvs == 0) {
        buf_reset(mark);
    }
    cluster_free(r);
    return rc == ERR_PERMISSION_DENIED ? 0 : note_unsent(rc, em);
}

/* Decide whether to try a plain PUT, which saves us a separate lease request if
 * there is a TTL.
 *
 * A real etcd has no such route, and normally just refuses the PUT. With a
 * large body, however, it drops the connection, and we could not tell whether
 * the write happened. So for a large value we first check whether the server is
 * etcd. */
static bool should_try_path(const struct endpoint *to,
                            const struct key_write *w)
{
    return !w->is_deletion && w->lease == 0 && !w->if_no_lease &&
           is_own_path(w->key) &&
           (w->value.len < LARGE_BODY_BYTES || !real_etcd_is_at(to));
}

int key_write(const struct endpoint *to, const struct key_write *w,
              struct key_change *out, struct errmsg *em)
{
    Etcd__RangeResponse *found;
    struct bytes key = w->key;
    AUTO_BUF mark = {};
    int rc;

    *out = (struct key_change){};
    if (should_try_path(to, w)) {
        rc = write_to_path(to, w, out, em);
        return rc != ERR_CHANGED && real_etcd_has_refused(to, rc)
                   ? write_exact(to, w, key, (struct bytes){}, out, em)
                   : rc;
    }
    rc = note_unsent(key_get(to, key, &found, em), em);
    if (found != nullptr) {
        key = etcd_key(found->kvs[0]);
    }
    if (found != nullptr && w->mark_suffix != nullptr) {
        rc = find_mark(to, key, w->mark_suffix, &mark, em);
    }
    /* The client may be allowed to write a key that it cannot read. */
    if (rc == 0 || rc == ERR_PERMISSION_DENIED) {
        rc = write_exact(to, w, key, buf_bytes(&mark), out, em);
    }
    cluster_free(found);
    return rc;
}

/* --- writing a key without harming its lease --- */

/* How often we look at a key that other clients keep writing. */
static constexpr int PUT_TRIES = 100;

static enum key_lease lease_of(const Etcd__KeyValue *kv)
{
    if (kv->lease == 0) {
        return KEY_FREE;
    }
    return lease_id_is_private(kv->lease, (uint64_t)kv->mod_revision) ||
                   kv->lease >> TTL_MARK_SHIFT == TTL_MARK
               ? KEY_EXPIRES
               : KEY_HELD;
}

/* Look at the key's lease, and write the key on the condition that the lease is
 * still the same. A PUT can only compare the revision, and that fails each time
 * if another client writes the key without a pause. So if `is_busy` is set, we
 * compare the lease itself where a transaction can do that. */
static int try_put(const struct endpoint *to, struct key_write w, bool is_busy,
                   struct key_change *out, struct errmsg *em)
{
    Etcd__RangeResponse *found;
    int rc = key_get(to, w.key, &found, em);

    if (cluster_may_answer_later(rc) || cluster_was_interrupted(rc) ||
        rc == ERR_OVERLOADED) {
        return errmsg_prefix(em, rc, "nothing was sent");
    }
    if (rc < 0) {
        /* The cluster has no leases, or the client may write but not read. */
        return key_write(to, &w, out, em);
    }
    enum key_lease lease =
        found == nullptr ? KEY_FREE : lease_of(found->kvs[0]);
    uint64_t revision =
        found == nullptr ? 0 : (uint64_t)found->kvs[0]->mod_revision;

    cluster_free(found);
    if (w.has_condition && w.if_revision != revision) {
        return ERR_CHANGED;
    }
    if (lease == KEY_HELD || (lease == KEY_EXPIRES && w.ttl_s == 0)) {
        out->obstacle = lease;
        return ERR_REFUSED;
    }
    w.if_no_lease =
        is_busy && lease == KEY_FREE && w.value.len < LARGE_BODY_BYTES;
    w.has_condition = !w.if_no_lease;
    w.if_revision = revision;
    return key_write(to, &w, out, em);
}

int key_put(const struct endpoint *to, const struct key_write *w,
            struct key_change *out, struct errmsg *em)
{
    for (int i = 0; i < PUT_TRIES; i++) {
        *out = (struct key_change){};
        int rc = try_put(to, *w, i > 0, out, em);

        if (rc != ERR_CHANGED || w->has_condition) {
            return rc;
        }
    }
    return errmsg_text(em, ERR_REFUSED,
                       "other clients write this key all the time, so it was "
                       "not changed: try again");
}

/* --- deleting all keys with a prefix --- */

/* Return whether another spelling is a prefix of s->items[i], and so already
 * covers its keys. For example, /50% covers /50%25. */
static bool is_included(const struct names *s, size_t i)
{
    bool is = false;

    for (size_t k = 0; k < s->n; k++) {
        is |= k != i && key_begins_with(s->items[i], s->items[k]);
    }
    return is;
}

int key_count(const struct endpoint *to, struct bytes prefix,
              struct key_count *out, struct errmsg *em)
{
    AUTO(names_release) struct names s = {};
    int rc = 0;

    *out = (struct key_count){.revision = UINT64_MAX};
    names_init_for(&s, to, prefix);
    for (size_t i = 0; i < (s.has_path ? s.n : 1) && rc == 0; i++) {
        Etcd__RangeResponse *r = nullptr;

        if (!s.has_path || !is_included(&s, i)) {
            rc = read_spelling(to, &s, i, true, &r, em);
        }
        if (r != nullptr) {
            out->n_keys += (uint64_t)r->count;
            out->revision =
                min_u64(out->revision, (uint64_t)r->header->revision);
            out->spellings |= 1u << i;
        }
        cluster_free(r);
    }
    return rc;
}

int key_delete_counted(const struct endpoint *to, struct bytes prefix,
                       const struct key_count *count, bool unless_changed,
                       struct key_change *out, struct errmsg *em)
{
    AUTO(names_release) struct names s = {};
    struct txn_compare conditions[ARRAY_LEN(s.items)];
    struct txn_op ops[ARRAY_LEN(s.items)];
    struct buf ends[ARRAY_LEN(s.items)] = {};
    size_t n = 0;

    *out = (struct key_change){};
    names_init(&s, prefix);
    for (size_t i = 0; i < s.n; i++) {
        if ((count->spellings >> i & 1) != 0) {
            struct bytes end = key_end_of_prefix(&ends[n], s.items[i]);

            conditions[n] = txn_if_no_writes(s.items[i], end, count->revision);
            ops[n++] = txn_op_delete(s.items[i], end);
        }
    }
    const struct txn t = {conditions, unless_changed ? n : 0,
                          .success = {ops, n}};
    int rc = send_change(to, &t, out, em);

    for (size_t i = 0; i < n; i++) {
        buf_release(&ends[i]);
    }
    return rc;
}
