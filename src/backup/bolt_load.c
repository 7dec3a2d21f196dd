/* Loads an etcd database into a store, one bucket at a time (see
 * etcd_database.h).
 *
 * The order matters. Users refer to roles, so we load the roles first.
 * Likewise, we load the leases before the keys. */

#include <inttypes.h>

#include "proto/pb_wire.h"
#include "src/backup/backup_format.h"
#include "src/backup/bolt_format.h"
#include "src/backup/bolt_reader.h"
#include "src/backup/etcd_database.h"
#include "src/backup/revision_key.h"
#include "src/base/bounds.h"
#include "src/base/size_text.h"
#include "src/base/text.h"
#include "src/kv/kvstore.h"
#include "src/kv/users.h"
#include "src/os/vfs.h"

/* We refuse higher revisions, so that the new cluster has room to count on. */
#define REVISION_MAX (INT64_MAX / 4)

#define KEY_BYTES_MAX (16 * MiB) /* keys must be shorter */

struct loading {
    struct bolt_reader r;
    struct kvstore *store;
    struct etcd_database *db;
    uint64_t compacted;
    struct secret_set secrets; /* those that the passwords belong to */
    struct errmsg *em;
};

static int bad_entry(const struct loading *l, const char *what, uint64_t number)
{
    return errmsg_text(l->em, ERR_DAMAGED, "%s %" PRIu64 " is damaged", what,
                       number);
}

/* --- loading leases from etcd's database --- */

static int take_lease(void *arg, struct bytes key, struct bytes value)
{
    struct loading *l = arg;
    struct pb_reader r = pb_reader_of(value);
    struct pb_field f;
    uint64_t id = 0;
    uint64_t ttl = 0;
    int rc;

    while ((rc = pb_next(&r, &f)) > 0) {
        id = f.number == 1 ? f.value : id;
        ttl = f.number == 2 ? f.value : ttl;
    }
    return rc < 0 || key.len != 8 || get_be(key.data, 8) != id ||
                   kvstore_grant(l->store, (int64_t)id, ttl) < 0
               ? bad_entry(l, "lease", id)
               : 0;
}

/* --- loading keys from etcd's database --- */

static bool has_valid_numbers(const struct kv_change *c)
{
    const struct kv_numbers *n = &c->pair.numbers;

    return c->is_deletion || (n->mod == c->revision && n->created > 0 &&
                              n->created <= n->mod && n->version > 0);
}

/* If a key refers to a lease that is not in the database, keep the key without
 * a lease, as etcd does. */
static void drop_missing_lease(const struct loading *l, struct kv_numbers *n)
{
    uint64_t ttl;

    if (n->lease != 0 && !kvstore_lease_ttl(l->store, n->lease, &ttl)) {
        n->lease = 0;
    }
}

static int take_version(void *arg, struct bytes key, struct bytes value)
{
    struct loading *l = arg;
    struct kv_change c = {.is_deletion = key.len == DELETION_KEY};

    if (key.len != REVISION_KEY && key.len != DELETION_KEY) {
        return errmsg_text(
            l->em, ERR_DAMAGED,
            "the database is damaged: the key of a revision has %zu bytes",
            key.len);
    }
    c.revision = get_be(key.data, 8);
    if (c.revision == 0 || c.revision > REVISION_MAX) {
        return bad_entry(l, "revision", c.revision);
    }
    /* etcdutl --bump-revision writes an entry without a key. */
    if (value.len == 0) {
        kvstore_go_on_at(l->store, c.revision);
        return 0;
    }
    if (pb_table_decode(bolt_pair_members, value, &c.pair) < 0 ||
        c.pair.key.len == 0 || !has_valid_numbers(&c)) {
        return bad_entry(l, "revision", c.revision);
    }
    if (c.pair.key.len >= KEY_BYTES_MAX ||
        c.pair.value.len > VALUE_SIZE_LIMIT) {
        return errmsg_text(l->em, ERR_TOO_LARGE,
                           "the key or value of revision %" PRIu64
                           " is too large: %s and %s",
                           c.revision, size_text_of(c.pair.key.len).text,
                           size_text_of(c.pair.value.len).text);
    }
    drop_missing_lease(l, &c.pair.numbers);
    kvstore_load(l->store, &c);
    return 0;
}

/* --- loading users and roles in etcd's format --- */

static bool add_permission(struct kvstore *store, struct bytes role,
                           struct bytes in)
{
    struct auth_change c = {.kind = AUTH_ROLE_GRANT, .name = role};
    struct pb_reader r = pb_reader_of(in);
    struct pb_field f;
    int rc;

    while ((rc = pb_next(&r, &f)) > 0) {
        c.right = f.number == 1 ? f.value : c.right;
        c.key = f.number == 2 && f.wire == PB_BYTES ? f.bytes : c.key;
        c.range_end =
            f.number == 3 && f.wire == PB_BYTES ? f.bytes : c.range_end;
    }
    if (rc == 0) {
        rc = kvstore_change_users(store, &c);
    }
    /* Earlier etcd releases could store a permission with an empty key range.
     * It permits nothing, so we ignore that the store rejects it. */
    return rc == 0 || rc == ERR_AUTH_MANAGEMENT;
}

/* Extract the name from a protobuf-encoded role or user. */
static struct bytes name_in(struct bytes value)
{
    struct pb_reader r = pb_reader_of(value);
    struct pb_field f;

    return pb_next(&r, &f) > 0 && f.number == 1 && f.wire == PB_BYTES
               ? f.bytes
               : (struct bytes){};
}

/* Add a role to the store. Returns false if `value` is damaged. */
static bool load_role(struct kvstore *store, struct bytes value)
{
    struct auth_change c = {.kind = AUTH_ROLE_ADD, .name = name_in(value)};
    struct pb_reader r = pb_reader_of(value);
    struct pb_field f;
    int rc = kvstore_change_users(store, &c);

    while (rc == 0 && (rc = pb_next(&r, &f)) > 0) {
        rc = f.number != 2 || (f.wire == PB_BYTES &&
                               add_permission(store, c.name, f.bytes))
                 ? 0
                 : ERR_DAMAGED;
    }
    return rc == 0;
}

static bool has_no_password(struct bytes options)
{
    struct pb_reader r = pb_reader_of(options);
    struct pb_field f;

    return pb_next(&r, &f) > 0 && f.number == 1 && f.value == 1;
}

/* Add a user to the store. The roles must be loaded already. Returns false if
 * `value` is damaged. */
static bool load_user(struct loading *l, struct bytes value)
{
    struct kvstore *store = l->store;
    struct auth_change c = {.kind = AUTH_USER_ADD, .name = name_in(value)};
    struct pb_reader r = pb_reader_of(value);
    struct pb_field f;
    int rc;

    while ((rc = pb_next(&r, &f)) > 0) {
        if (f.number == 2 && f.wire == PB_BYTES) {
            c.secret = f.bytes;
        } else if (f.number == 4 && f.wire == PB_BYTES) {
            c.no_password = has_no_password(f.bytes);
        } else if (f.number == USER_FIELD_SECRET && f.wire == PB_VARINT) {
            c.password_secret = f.value;
            (void)secret_set_add(&l->secrets, f.value);
        }
    }
    rc = rc < 0 ? rc : kvstore_change_users(store, &c);
    c.kind = AUTH_USER_GRANT;
    r = pb_reader_of(value);
    while (rc == 0 && (rc = pb_next(&r, &f)) > 0) {
        c.role =
            f.number == 3 && f.wire == PB_BYTES ? f.bytes : (struct bytes){};
        rc = c.role.len > 0 ? kvstore_change_users(store, &c) : 0;
    }
    return rc == 0;
}

/* Record the secrets of the passwords as the cluster's. A node with another
 * secret then refuses these passwords from its start. */
static int record_secrets(struct loading *l)
{
    const struct auth_change c = {.kind = AUTH_SECRETS,
                                  .secrets = l->secrets.ids,
                                  .n_secrets = l->secrets.n};

    return kvstore_change_users(l->store, &c);
}

/* --- loading other buckets of etcd's database --- */

static int take_metadata(void *arg, struct bytes key, struct bytes value)
{
    struct loading *l = arg;
    uint64_t v = value.len < 8 ? 0 : get_be(value.data, 8);

    if (text_is(key, "consistent_index")) {
        l->db->index = v;
    } else if (text_is(key, "term")) {
        l->db->term = v;
    } else if (text_is(key, "finishedCompactRev") ||
               text_is(key, "scheduledCompactRev")) {
        l->compacted = max_u64(l->compacted, v);
    }
    return 0;
}

static int take_auth(void *arg, struct bytes key, struct bytes value)
{
    struct loading *l = arg;

    if (text_is(key, "authEnabled")) {
        l->db->needs_auth = value.len == 1 && value.data[0] == 1;
    }
    return 0;
}

static int take_role(void *arg, struct bytes key, struct bytes value)
{
    struct loading *l = arg;

    (void)key;
    l->db->n_roles++;
    return l->db->skips_users || load_role(l->store, value)
               ? 0
               : bad_entry(l, "role", l->db->n_roles);
}

static int take_user(void *arg, struct bytes key, struct bytes value)
{
    struct loading *l = arg;

    (void)key;
    l->db->n_users++;
    return l->db->skips_users || load_user(l, value)
               ? 0
               : bad_entry(l, "user", l->db->n_users);
}

static int load_all(struct loading *l)
{
    static const struct {
        const char *bucket;
        bolt_entry_cb *cb;
    } parts[] = {
        {"auth", take_auth},      {"authRoles", take_role},
        {"authUsers", take_user}, {"lease", take_lease},
        {"key", take_version},    {"meta", take_metadata},
    };

    for (size_t i = 0; i < ARRAY_LEN(parts); i++) {
        int rc = bolt_reader_each(&l->r, parts[i].bucket, parts[i].cb, l);

        if (rc == ERR_NOT_FOUND && strcmp(parts[i].bucket, "key") == 0) {
            return errmsg_text(l->em, ERR_DAMAGED,
                               "the database is not from etcd 3: the bucket "
                               "\"key\" is missing");
        }
        /* A missing bucket is not an error, because etcd 3.4 omits unused
         * ones. */
        if (rc < 0 && rc != ERR_NOT_FOUND) {
            return rc;
        }
    }
    if (l->compacted > REVISION_MAX) {
        return bad_entry(l, "revision", l->compacted);
    }
    kvstore_go_on_at(l->store, l->compacted);
    return record_secrets(l);
}

bool etcd_database_begins(const uint8_t head[20])
{
    return get_le(head + PAGE_HEAD, 4) == META_MAGIC;
}

static int64_t time_in_page(struct vfs_file *file, uint64_t page)
{
    uint8_t note[sizeof(TIME_NOTE) - 1 + 8];
    int64_t n = vfs_pread(file, note, sizeof(note),
                          page * PAGE_SIZE_WRITTEN + TIME_NOTE_AT);

    if (n != (int64_t)sizeof(note) ||
        memcmp(note, TIME_NOTE, strlen(TIME_NOTE)) != 0) {
        return 0;
    }
    uint64_t second = get_be(note + strlen(TIME_NOTE), 8);

    return second <= BACKUP_SECOND_MAX ? (int64_t)second : 0;
}

int64_t etcd_database_time(struct vfs_file *file)
{
    int64_t second = time_in_page(file, 0);

    return time_in_page(file, 1) == second ? second : 0;
}

int etcd_database_load(struct raft_file *file, uint64_t size,
                       struct kvstore *store, struct etcd_database *db,
                       struct errmsg *em)
{
    struct loading l = {.store = store, .db = db, .em = em};
    int rc = bolt_reader_open(&l.r, file, size, em);

    *db = (struct etcd_database){.skips_users = db->skips_users};
    if (rc == 0) {
        kvstore_begin_revisions(store);
        rc = load_all(&l);
    }
    bolt_reader_release(&l.r);
    return rc;
}
