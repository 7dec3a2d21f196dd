/* This file implements `raftexample undo --from BACKUP`.
 *
 * A backup has no changes that we could walk back. So we list the keys in the
 * cluster, and compare them with the backup. We make each write conditional on
 * the key still being as we listed it.
 *
 * The list does not show which lease a key has, so we cannot tell whether a
 * lock still has its old owner. We therefore don't touch keys that have a
 * lease, or that had one in the backup. */

#include "src/cli/history/backup_undo.h"

#include <inttypes.h>
#include <stdlib.h>

#include "src/base/alloc.h"
#include "src/base/map.h"
#include "src/base/text.h"
#include "src/cli/command_line.h"
#include "src/cli/common/data_source.h"
#include "src/cli/history/undo.h"
#include "src/client/cluster_calls.h"

/* Placeholder lease id. The list shows that a key has a lease, but not its
 * id. */
#define SOME_LEASE 1

/* A key as it is in the cluster now. */
struct listed_key {
    bool exists;
    bool has_lease;
    uint64_t revision; /* revision of its last write, if it exists */
    struct buf key;
    struct buf value;
};

struct backup_undo {
    struct undo undo;
    const struct kvstore *old; /* the state in the backup */
    struct change_line line;

    /* All keys that match the prefix and are in the cluster, the backup, or
     * both. */
    struct listed_key **keys;
    size_t n;
    size_t cap;
    struct map map;    /* the same keys, by name */
    uint64_t revision; /* cluster's revision when we listed the keys */
    bool is_listed;
};

/* --- listing the keys --- */

static struct bytes key_of(const void *item)
{
    const struct listed_key *k = item;

    return buf_bytes(&k->key);
}

static int compare_keys(const void *a, const void *b)
{
    return key_compare(key_of(*(struct listed_key *const *)a),
                       key_of(*(struct listed_key *const *)b));
}

static struct listed_key *find_or_add(struct backup_undo *u, struct bytes key)
{
    struct listed_key *k = map_find(&u->map, key);

    if (k == nullptr) {
        k = xcalloc(1, sizeof(*k));
        buf_append(&k->key, key.data, key.len);
        (void)map_put(&u->map, k);
        u->keys =
            xgrow(u->keys, &u->cap, u->n + 1, sizeof(struct listed_key *));
        u->keys[u->n++] = k;
    }
    return k;
}

static int take_line(void *ctx, struct bytes text, struct errmsg *em)
{
    struct backup_undo *u = ctx;
    struct change_line *l = &u->line;

    if (!change_line_read(l, text) || !l->has_value) {
        return errmsg_text(em, ERR_DAMAGED, CLUSTER_NOT_A_MEMBER,
                           u->undo.c->to.url);
    }
    if (u->undo.c->is_exact && !undo_covers(&u->undo, buf_bytes(&l->key))) {
        return 0; /* a longer key that only starts with our name */
    }
    struct listed_key *k = find_or_add(u, buf_bytes(&l->key));

    k->exists = true;
    k->has_lease = l->ttl > 0 || l->has_expired;
    k->revision = l->revision;
    buf_reset(&k->value);
    buf_append(&k->value, l->value.data, l->value.len);
    return 0;
}

static bool take_old_key(void *arg, const struct kv_pair *pair)
{
    struct backup_undo *u = arg;

    if (undo_covers(&u->undo, pair->key)) {
        (void)find_or_add(u, pair->key);
    }
    return true;
}

static int list_keys(struct backup_undo *u, struct errmsg *em)
{
    const struct http_call call = {
        .method = "GET",
        .fields = "Accept: application/x-ndjson\r\n",
        .field = "X-Revision",
        .on_line = take_line,
        .ctx = u,
    };
    struct bytes common = undo_common_prefix(&u->undo);
    struct bytes after = {};
    struct http_answer a;
    int rc = history_call(u->undo.c, &call, &a, em);

    (void)text_get_u64(buf_bytes(&a.field), UINT64_MAX, &u->revision);
    http_answer_release(&a);
    if (rc < 0) {
        return rc;
    }
    (void)kvstore_list(u->old, common, &after, kvstore_revision(u->old),
                       SIZE_MAX, take_old_key, u);
    if (u->n > 0) {
        qsort(u->keys, u->n, sizeof(struct listed_key *), compare_keys);
    }
    u->is_listed = true;
    return 0;
}

/* --- restoring the keys --- */

/* Describe how the key differs from the backup, as if a single change had been
 * made to it. */
static struct kv_change change_of(const struct backup_undo *u,
                                  const struct listed_key *k)
{
    struct kv_change c = {
        .revision = k->exists ? k->revision : u->revision,
        .is_deletion = !k->exists,
        .pair = {.key = key_of(k),
                 .value = buf_bytes(&k->value),
                 .numbers.lease = k->has_lease ? SOME_LEASE : 0},
    };

    c.has_before = kvstore_get_pair(u->old, key_of(k), &c.before);
    c.before.ttl = 0; /* makes kv_undo_of keep a key that had a lease */
    return c;
}

/* Implements undo.request. We list the keys only once, so that after asking for
 * confirmation we write exactly what the user has seen. */
static int request(struct undo *undo, bool is_dry, struct history_printer *p,
                   struct errmsg *em)
{
    struct backup_undo *u = container_of(undo, struct backup_undo, undo);
    int rc = u->is_listed ? 0 : list_keys(u, em);

    undo->revision = u->revision;
    for (size_t i = 0; rc == 0 && i < u->n; i++) {
        const struct kv_change c = change_of(u, u->keys[i]);

        rc = undo_plan_key(undo, &c, (struct revision_origin){}, false, is_dry,
                           p, em);
    }
    return rc;
}

/* --- the command "undo" for backups --- */

/* Tell the user which backup we are using, and point out if it is from another
 * cluster. That may be a mistake, but we allow it because every restore creates
 * a new cluster. */
static int announce(const struct source *s, struct errmsg *em)
{
    Etcd__StatusResponse *st;
    char id[17]; /* a backup's longer cluster id starts with this */
    AUTO_BUF b = {};
    int rc = cluster_status(&s->c->to, &st, em);

    if (rc < 0) {
        return rc;
    }
    (void)snprintf(id, sizeof(id), "%016" PRIx64, st->header->cluster_id);
    cluster_free(st);
    source_describe(s, &b);
    if (s->state.cluster[0] != '\0' &&
        !text_starts_with(text_bytes(s->state.cluster), id)) {
        buf_printf(&b, ", of another cluster (%s)", s->state.cluster);
    }
    (void)fprintf(stderr, "raftexample undo: %s\n", buf_cstr(&b));
    return 0;
}

static void release(struct backup_undo *u)
{
    for (size_t i = 0; i < u->n; i++) {
        buf_release(&u->keys[i]->key);
        buf_release(&u->keys[i]->value);
        xfree(u->keys[i]);
    }
    xfree(u->keys);
    map_release(&u->map);
    change_line_release(&u->line);
}

int undo_from_backup(struct source *s, struct errmsg *em)
{
    struct backup_undo u = {
        .undo = {.c = s->c, .is_from_backup = true, .request = request}};

    if (undo_is_partial(&u.undo)) {
        return errmsg_text(em, ERR_USAGE,
                           "--by and --until need an archive, because a backup "
                           "has no changes");
    }
    int rc = source_read(s, em);

    rc = rc < 0 ? rc : announce(s, em);
    if (rc < 0) {
        return rc;
    }
    u.old = s->state.store;
    change_line_init(&u.line);
    map_init(&u.map, key_of, 0);
    rc = undo_execute(&u.undo, em);
    release(&u);
    return rc;
}
