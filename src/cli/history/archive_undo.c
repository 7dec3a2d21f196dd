/* This file implements `raftexample undo --from ARCHIVE`.
 *
 * We read the cluster's archive to find the keys that have changed and their
 * old values. We then decide what to do with each key by the same rules as a
 * node (kv_undo_of). A month of changes may not fit in memory, so we keep at
 * most three old versions of each key. We never overwrite a change that is
 * missing from the archive. */

#include "src/cli/history/archive_undo.h"

#include <inttypes.h>
#include <stdlib.h>

#include <uv.h>

#include "src/base/alloc.h"
#include "src/base/json_field.h"
#include "src/base/map.h"
#include "src/base/text.h"
#include "src/cli/common/archive_moment.h"
#include "src/cli/history/undo.h"
#include "src/client/cluster_calls.h"
#include "src/client/key_calls.h"
#include "src/client/lease_calls.h"
#include "src/kv/lease_id.h"
#include "src/kv/revision_times.h"

/* The newest changes may not be in the archive yet. We wait up to 9 seconds for
 * them, which is longer than a member needs to archive them. */
#define TRIES    7
#define PAUSE_MS 1500

struct version {
    bool exists;
    int64_t lease;
    bool has_private_lease;
    uint64_t ttl;   /* TTL of the lease, or 0 if we know it has ended */
    uint8_t *value; /* owned */
    size_t len;
};

struct changed_key {
    struct version then; /* version at the time of --to */
    /* The newest version that we are not undoing, before one that we are. */
    struct version other;
    bool has_other;
    bool has_selected; /* we are undoing at least one of its changes */

    /* How many changes follow the last one that we are undoing. */
    uint64_t n_later;
    /* These changes only switch between the version that we would restore and
     * `selected`, which is the version that we are undoing. */
    bool is_switching;
    struct version selected;

    uint64_t revision; /* revision of the key's last change */
    int64_t second;
    uint8_t by[AUTHOR_MAX];
    size_t by_len;
    bool is_expired;

    size_t key_len;
    uint8_t key[];
};

struct archive_undo {
    struct undo undo;
    struct map map;
    struct changed_key **keys; /* sorted */
    size_t n;
    size_t cap;
    struct archive_state state;
    uint64_t unknown; /* newest revision that we cannot undo, or 0 */
};

static struct bytes key_of(const void *item)
{
    const struct changed_key *k = item;

    return (struct bytes){k->key, k->key_len};
}

static void set_version(struct version *v, const struct kv_pair *pair)
{
    xfree(v->value);
    *v = (struct version){.exists = pair != nullptr};
    if (pair != nullptr) {
        v->lease = pair->numbers.lease;
        v->has_private_lease = lease_id_is_private(v->lease, pair->numbers.mod);
        v->ttl = pair->ttl;
        v->len = pair->value.len;
        v->value = xcalloc(1, v->len + 1);
        memcpy(v->value, pair->value.data, v->len);
    }
}

/* Return whether `v` has the value and lease of `pair`, which is NULL for a key
 * that does not exist. */
static bool is_version(const struct version *v, const struct kv_pair *pair)
{
    if (!v->exists || pair == nullptr) {
        return v->exists == (pair != nullptr);
    }
    return v->lease == pair->numbers.lease &&
           bytes_equal((struct bytes){v->value, v->len}, pair->value);
}

/* Return the version that an undo of the selected changes would restore. */
static struct version *restored_version(struct changed_key *k)
{
    return k->has_other ? &k->other : &k->then;
}

/* Return whether we are undoing the key's last change. Like a node, we ignore
 * an earlier undo that was taken back (kv_difference_ends_with_other). */
static bool ends_selected(const struct changed_key *k)
{
    return k->n_later == 0 || (k->is_switching && k->n_later % 2 == 0);
}

/* --- finding the changed keys in an archive --- */

static struct changed_key *find_key(struct archive_undo *u,
                                    const struct kv_change *c)
{
    struct changed_key *k = map_find(&u->map, c->pair.key);

    if (k == nullptr) {
        k = xcalloc(1, sizeof(*k) + c->pair.key.len);
        k->key_len = c->pair.key.len;
        memcpy(k->key, c->pair.key.data, k->key_len);
        set_version(&k->then, c->has_before ? &c->before : nullptr);
        (void)map_put(&u->map, k);
        u->keys =
            xgrow(u->keys, &u->cap, u->n + 1, sizeof(struct changed_key *));
        u->keys[u->n++] = k;
    }
    return k;
}

/* Return whether we should undo this change. When a lease expires, the deletion
 * has no author, so we attribute it to whoever wrote the key last. */
static bool is_selected(struct archive_undo *u, const struct changed_key *k,
                        uint64_t revision, int64_t second, struct bytes by)
{
    if (by.len == 0 && (u->state.is_expired || u->state.may_be_expired)) {
        by = (struct bytes){k->by, k->by_len};
    }
    return change_filter_take(&u->undo.period.filter, revision, second, by);
}

/* Mark the saved versions whose lease has ended. We cannot just look the lease
 * up later, because a client may have created a new lease with the same id. */
static void end_lease(struct changed_key *k, int64_t lease)
{
    k->then.ttl = k->then.lease == lease ? 0 : k->then.ttl;
    k->other.ttl = k->other.lease == lease ? 0 : k->other.ttl;
}

static void take_selected(struct changed_key *k, const struct kv_change *c)
{
    if (k->n_later > 0) {
        set_version(&k->other, c->has_before ? &c->before : nullptr);
        k->has_other = true;
    }
    k->has_selected = true;
    k->n_later = 0;
}

static void take_unselected(struct changed_key *k, const struct kv_change *c)
{
    bool is_first = ++k->n_later == 1;

    k->is_switching =
        (is_first ? k->has_selected : k->is_switching) &&
        is_version(k->n_later % 2 == 1 ? restored_version(k) : &k->selected,
                   c->is_deletion ? nullptr : &c->pair);
    if (is_first && k->is_switching) {
        set_version(&k->selected, c->has_before ? &c->before : nullptr);
    }
}

static void take_change(void *arg, const struct kv_change *c, int64_t second,
                        struct bytes by)
{
    struct archive_undo *u = arg;
    struct changed_key *k;

    if (!undo_covers(&u->undo, c->pair.key)) {
        return;
    }
    /* The archive's first changes may be older than its first full backup. We
     * then don't know the key's previous value, so we cannot undo the
     * change. */
    if (!c->has_before && (c->is_deletion || c->pair.numbers.version > 1)) {
        u->unknown = c->revision;
    }
    k = find_key(u, c);
    if (is_selected(u, k, c->revision, second, by)) {
        take_selected(k, c);
    } else {
        take_unselected(k, c);
    }
    if (u->state.is_expired || u->state.is_revoked || u->state.may_be_expired) {
        end_lease(k, c->before.numbers.lease);
    }
    k->is_expired = u->state.is_expired;
    k->revision = c->revision;
    k->second = second;
    k->by_len = by.len < sizeof(k->by) ? by.len : sizeof(k->by);
    if (by.len > 0) {
        memcpy(k->by, by.data, k->by_len);
    }
}

static void forget(struct archive_undo *u)
{
    struct change_filter *f = &u->undo.period.filter;

    for (size_t i = 0; i < u->n; i++) {
        xfree(u->keys[i]->then.value);
        xfree(u->keys[i]->other.value);
        xfree(u->keys[i]->selected.value);
        xfree(u->keys[i]);
    }
    u->n = 0;
    *f = (struct change_filter){.by = f->by, .until = f->until};
    u->unknown = 0;
    map_release(&u->map);
    map_init(&u->map, key_of, 0);
    archive_state_release(&u->state);
}

/* Parse the "point" field of a JSON object, which holds a revision and a
 * checksum. If the field is missing, the returned checksum is 0. */
static struct point point_in(struct bytes object)
{
    struct bytes v = json_field(object, "point");
    struct point p = {.revision = json_field_u64(v, "revision")};
    char sum[20];

    json_field_shown(v, "sum", sum, sizeof(sum));
    if (!text_get_hex(text_bytes(sum), &p.sum)) {
        p.sum = 0;
    }
    return p;
}

/* Ask the member at `to` for its current revision and the checksum of its
 * history. The checksum is 0 if the member does not keep one, or if we are not
 * allowed to read all keys. */
static struct point ask_point(const struct endpoint *to)
{
    static const struct http_call call = {
        .method = "GET",
        .target = "/",
        .fields = "Accept: application/vnd.raftexample.use+json\r\n",
    };
    struct point p = {};
    AUTO(http_answer_release) struct http_answer answer = {};
    struct errmsg em;

    if (cluster_call(to, &call, &answer, &em) == 0) {
        p = point_in(buf_bytes(&answer.body));
    }
    return p;
}

/* Refuse the undo because some changes are missing from the archive. The
 * archive may still have the requested state itself. We check that, because the
 * user can then export and import it instead. */
static int refuse_gap(struct archive_undo *u, struct archive_query q,
                      struct errmsg *em)
{
    q.at = q.since;
    q.cb = nullptr;
    archive_state_release(&u->state);
    const char *lack = archive_read(&q, &u->state, em) == 0
                           ? "has this state, but not all later changes: "
                             "export it with --at, and import it. For undo,"
                           : "does not have this moment with all values;";

    return errmsg_text(em, ERR_NOT_FOUND,
                       "%s %s the first complete state is --to %" PRIu64, q.dir,
                       lack, u->unknown);
}

/* Read the changes that were made after --to. We retry for a while if the
 * archive has not caught up with the cluster, which is at `revision`, or if it
 * has no full backup yet. */
static int read_changes(struct archive_undo *u, const char *cluster,
                        uint64_t revision, struct errmsg *em)
{
    const struct archive_state *s = &u->state;
    struct archive_query q = archive_moment_query(u->undo.c);
    bool is_behind = true;
    int rc = 0;

    q.own = (struct archive_own){cluster, ask_point(&u->undo.c->to)};
    q.prefix = undo_common_prefix(&u->undo);
    q.since = u->undo.period.start;
    q.cb = take_change;
    q.arg = u;
    q.needs_times = q.allows_gaps = true;
    q.refuses_lost = !undo_is_partial(&u->undo);
    for (int i = 0; i < TRIES && (is_behind || s->is_partial); i++) {
        uv_sleep(i == 0 ? 0 : PAUSE_MS);
        forget(u);
        rc = archive_read(&q, &u->state, em);
        is_behind = s->is_behind || s->may_be_filled ||
                    (rc == 0 && s->revision < revision);
    }
    if (archive_moment_report(u->undo.c, s, rc, em) < 0) {
        return rc;
    }
    if (is_behind) {
        return errmsg_text(em, ERR_NOT_FOUND,
                           "%s ends at revision %" PRIu64
                           ", and the cluster is at %" PRIu64
                           ": /status of its members has the reason",
                           q.dir, s->revision, revision);
    }
    if (s->is_partial) {
        return errmsg_text(em, ERR_NOT_FOUND,
                           "%s has no full backup yet: try again in a minute",
                           q.dir);
    }
    u->unknown = max_u64(u->unknown, s->missing);
    return u->unknown == 0
               ? archive_moment_check(q, u->undo.period.filter.until, em)
               : refuse_gap(u, q, em);
}

static int compare_keys(const void *a, const void *b)
{
    return key_compare(key_of(*(struct changed_key *const *)a),
                       key_of(*(struct changed_key *const *)b));
}

/* Refuse a --to or --until that lies in the future. `revision` is the cluster's
 * current revision. */
static int check_period(const struct undo *u, uint64_t revision,
                        struct errmsg *em)
{
    const struct history_period *p = &u->period;
    int is_future = history_is_future(&u->c->to, p->start.second, em);

    if (is_future < 0) {
        return is_future;
    }
    if (is_future || p->start.revision > revision) {
        return errmsg_text(em, ERR_NOT_FOUND,
                           "--to: this revision or time is still to come");
    }
    return p->filter.until.revision > revision
               ? errmsg_text(em, ERR_NOT_FOUND,
                             "--until: this revision is still to come")
               : 0;
}

static int read_archive(struct archive_undo *u, struct errmsg *em)
{
    Etcd__StatusResponse *st;
    char cluster[17]; /* the archive's longer cluster id starts with this */
    int rc = cluster_status(&u->undo.c->to, &st, em);

    if (rc < 0) {
        return rc;
    }
    (void)snprintf(cluster, sizeof(cluster), "%016" PRIx64,
                   st->header->cluster_id);
    uint64_t revision = (uint64_t)st->header->revision;

    cluster_free(st);
    rc = check_period(&u->undo, revision, em);
    rc = rc < 0 ? rc : read_changes(u, cluster, revision, em);
    if (rc == 0 && u->n > 0) {
        qsort(u->keys, u->n, sizeof(struct changed_key *), compare_keys);
    }
    return rc;
}

/* --- restoring old values from an archive --- */

/* Set v->ttl to 0 if the lease of `v` has ended. An archive only knows about
 * leases that still have keys, so we ask the cluster about the others. A
 * private lease, which X-TTL has created, ends with its key, so we need not
 * ask. */
static int check_lease(const struct archive_undo *u, struct version *v,
                       struct errmsg *em)
{
    if (v->ttl == 0 || kvstore_lease_ttl(u->state.store, v->lease, &v->ttl)) {
        return 0;
    }
    struct lease_times t = {};
    int rc = v->has_private_lease
                 ? 0
                 : lease_call_times(&u->undo.c->to, v->lease, &t, em);

    v->ttl = t.granted_s;
    return rc;
}

/* Describe the changes of `k` as a single one, and pass that to undo_plan_key.
 */
static int undo_key(struct archive_undo *u, struct changed_key *k, bool is_dry,
                    struct history_printer *p, struct errmsg *em)
{
    struct version *v = ends_selected(k) ? restored_version(k) : &k->then;
    const struct revision_origin origin = {.second = k->second,
                                           .author = {k->by, k->by_len},
                                           .is_expiry = k->is_expired};
    struct kv_change c = {.revision = k->revision,
                          .has_before = v->exists,
                          .before.value = {v->value, v->len},
                          .before.numbers.lease = v->lease};

    c.is_deletion = !kvstore_get_pair(u->state.store, key_of(k), &c.pair);
    c.pair.key = key_of(k);
    int rc = !c.is_deletion ? check_lease(u, v, em) : 0;

    c.before.ttl = v->ttl;
    return rc < 0 ? rc
                  : undo_plan_key(&u->undo, &c, origin, !ends_selected(k),
                                  is_dry, p, em);
}

/* Implements undo.request. */
static int request(struct undo *undo, bool is_dry, struct history_printer *p,
                   struct errmsg *em)
{
    struct archive_undo *u = container_of(undo, struct archive_undo, undo);
    int rc = u->state.store != nullptr ? 0 : read_archive(u, em);

    undo->revision = u->state.revision;
    for (size_t i = 0; rc == 0 && i < u->n; i++) {
        rc = u->keys[i]->has_selected ? undo_key(u, u->keys[i], is_dry, p, em)
                                      : 0;
    }
    return rc;
}

/* --- the command "undo" for archives --- */

int undo_from_archive(const struct command_line *c, struct errmsg *em)
{
    struct archive_undo u = {.undo = {.c = c, .request = request}};
    int rc;

    map_init(&u.map, key_of, 0);
    rc = undo_execute(&u.undo, em);
    forget(&u);
    map_release(&u.map);
    xfree(u.keys);
    return rc;
}
