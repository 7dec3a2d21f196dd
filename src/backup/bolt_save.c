/* Writes a frozen view of the store as an etcd database, one bucket at a time
 * (see etcd_database.h). */

#include "proto/pb_append.h"
#include "src/backup/bolt_format.h"
#include "src/backup/bolt_writer.h"
#include "src/backup/etcd_database.h"
#include "src/backup/revision_key.h"
#include "src/base/progress_meter.h"
#include "src/base/text.h"
#include "src/kv/kvstore.h"
#include "src/kv/users.h"
#include "src/os/vfs.h"

struct saving {
    struct bolt_writer w;
    struct buf value;
    uint64_t revision; /* revision of the last change */
    uint64_t n;        /* index of that change within its revision */
    /* If set, put_lease writes only the leases with negative ids. Otherwise it
     * writes only the others. */
    bool is_negative;
    const struct meter *meter; /* may be NULL */
    uint64_t n_written;        /* versions of keys so far */
};

/* --- saving keys in etcd's database --- */

/* Keep these fields in the same order as etcd does, because etcd hashes the
 * encoded message. */
const struct pb_member bolt_pair_members[] = {
    PB_MEMBER(1, PB_DATA, struct kv_pair, key),
    PB_MEMBER(2, PB_NUMBER, struct kv_pair, numbers.created),
    PB_MEMBER(3, PB_NUMBER, struct kv_pair, numbers.mod),
    PB_MEMBER(4, PB_NUMBER, struct kv_pair, numbers.version),
    PB_MEMBER(5, PB_DATA, struct kv_pair, value),
    PB_MEMBER(6, PB_NUMBER, struct kv_pair, numbers.lease),
    PB_END,
};

static int put_version(void *arg, const struct kv_change *c)
{
    struct saving *s = arg;
    uint8_t key[DELETION_KEY];

    meter_count(s->meter, "writing the snapshot", s->n_written++, 0, "keys");
    s->n = c->revision == s->revision ? s->n + 1 : 0;
    s->revision = c->revision;
    put_revision(key, c->revision, s->n);
    key[REVISION_KEY] = 't';
    buf_reset(&s->value);
    if (c->is_deletion) {
        pb_append_bytes(&s->value, 1, c->pair.key);
    } else {
        (void)pb_table_append(bolt_pair_members, &c->pair, &s->value);
    }
    return bolt_writer_put(
        &s->w,
        (struct bytes){key, c->is_deletion ? DELETION_KEY : REVISION_KEY},
        buf_bytes(&s->value));
}

/* --- saving leases in etcd's database --- */

static int put_lease(void *arg, int64_t id, uint64_t ttl)
{
    struct saving *s = arg;
    uint8_t key[8];

    if ((id < 0) != s->is_negative) {
        return 0;
    }
    put_be(key, (uint64_t)id, 8);
    buf_reset(&s->value);
    pb_append_u64(&s->value, 1, (uint64_t)id);
    pb_append_u64(&s->value, 2, ttl);
    return bolt_writer_put(&s->w, (struct bytes){key, sizeof(key)},
                           buf_bytes(&s->value));
}

/* Write all leases in key order. The ids sort as unsigned numbers, so we write
 * the negative ones in a second pass. */
static int put_leases(struct saving *s, const struct kv_view *view)
{
    int rc = kv_view_each_lease(view, put_lease, s);

    s->is_negative = true;
    return rc < 0 ? rc : kv_view_each_lease(view, put_lease, s);
}

/* --- saving users and roles in etcd's format --- */

static void encode_role(struct buf *b, const struct role *role)
{
    pb_append_bytes(b, 1, role->base.name);
    for (size_t i = 0; i < role->n; i++) {
        const struct permission *p = &role->permissions[i];
        size_t at = pb_begin_message(b, 2);

        pb_append_u64(b, 1, p->right);
        pb_append_bytes(b, 2, p->key);
        pb_append_bytes(b, 3, p->end);
        pb_end_message(b, at);
    }
}

/* Return the secret with which the user's password will end, or 0 if the
 * cluster has none. */
static uint64_t secret_of(const struct users *u, const struct user *user)
{
    return user->password_secret == 0 && u->secrets.trusted.n > 0
               ? u->secrets.trusted.ids[0]
               : user->password_secret;
}

/* We leave out a password that has ended with its secret, because etcd would
 * accept it again. */
static void encode_user(struct buf *b, const struct users *u,
                        const struct user *user)
{
    bool has_password = user_has_working_password(u, user);
    size_t at;

    pb_append_bytes(b, 1, user->base.name);
    pb_append_bytes(b, 2, has_password ? user->password : (struct bytes){});
    for (size_t i = 0; i < user->roles.n; i++) {
        pb_append_bytes(b, 3, user->roles.items[i]->name);
    }
    at = pb_begin_message(b, 4);
    pb_append_u64(b, 1, user->no_password);
    pb_end_message(b, at);
    if (has_password) {
        pb_append_u64(b, USER_FIELD_SECRET, secret_of(u, user));
    }
}

/* Write all users or all roles. Returns ERR_TOO_LARGE if there are more than
 * 65535. */
static int put_names(struct saving *s, const struct users *u, bool are_users)
{
    const struct names *names = are_users ? &u->users : &u->roles;
    int rc = 0;

    bolt_writer_use_one_leaf(&s->w);
    for (size_t i = 0; i < names->n && rc == 0; i++) {
        struct named *item = names->items[i];

        buf_reset(&s->value);
        if (are_users) {
            encode_user(&s->value, u, container_of(item, struct user, base));
        } else {
            encode_role(&s->value, container_of(item, struct role, base));
        }
        rc = bolt_writer_put(&s->w, item->name, buf_bytes(&s->value));
    }
    return rc;
}

/* --- saving other buckets of etcd's database --- */

static int put_entry(struct saving *s, const char *name, const uint8_t *value,
                     size_t len)
{
    return bolt_writer_put(&s->w, text_bytes(name), (struct bytes){value, len});
}

static int put_number(struct saving *s, const char *name, uint64_t v)
{
    uint8_t value[8];

    put_be(value, v, 8);
    return put_entry(s, name, value, sizeof(value));
}

static int put_metadata(struct saving *s, uint64_t compacted,
                        const struct etcd_database *db)
{
    uint8_t revision[REVISION_KEY];
    int rc = put_number(s, "consistent_index", db->index);

    put_revision(revision, compacted, 0);
    if (rc == 0 && compacted > 0) {
        rc = put_entry(s, "finishedCompactRev", revision, sizeof(revision));
    }
    if (rc == 0 && compacted > 0) {
        rc = put_entry(s, "scheduledCompactRev", revision, sizeof(revision));
    }
    return rc < 0 ? rc : put_number(s, "term", db->term);
}

static int put_auth(struct saving *s, const struct users *users,
                    const struct etcd_database *db)
{
    uint8_t is_on = users->are_on || db->needs_auth;
    int rc = put_entry(s, "authEnabled", &is_on, 1);

    return rc < 0 ? rc : put_number(s, "authRevision", users->revision);
}

/* Write the entries of the bucket with this name. Any bucket that we do not
 * handle here stays empty. */
static int fill(struct saving *s, const char *bucket,
                const struct kv_view *view, const struct etcd_database *db)
{
    const struct users *users = kv_view_users(view);

    if (strcmp(bucket, "key") == 0) {
        return kv_view_each_version(view, put_version, s);
    }
    if (strcmp(bucket, "lease") == 0) {
        return put_leases(s, view);
    }
    if (strcmp(bucket, "meta") == 0) {
        return put_metadata(s, kv_view_compacted(view), db);
    }
    if (users != nullptr && strcmp(bucket, "auth") == 0) {
        return put_auth(s, users, db);
    }
    if (users != nullptr && strcmp(bucket, "authRoles") == 0) {
        return put_names(s, users, false);
    }
    if (users != nullptr && strcmp(bucket, "authUsers") == 0) {
        return put_names(s, users, true);
    }
    return 0;
}

static int put_time(struct vfs_file *file, int64_t second)
{
    uint8_t note[sizeof(TIME_NOTE) - 1 + 8] = TIME_NOTE;

    put_be(note + strlen(TIME_NOTE), (uint64_t)second, 8);
    int rc = vfs_pwrite(file, note, sizeof(note), TIME_NOTE_AT);

    return rc < 0 ? rc
                  : vfs_pwrite(file, note, sizeof(note),
                               PAGE_SIZE_WRITTEN + TIME_NOTE_AT);
}

int etcd_database_save(const struct kv_view *view,
                       const struct etcd_database *db, struct vfs_file *file,
                       uint64_t *size)
{
    static const char *const buckets[] = {
        "alarm", "auth",  "authRoles", "authUsers",       "cluster",
        "key",   "lease", "members",   "members_removed", "meta",
    };
    struct saving s = {.meter = db->meter};
    int rc = 0;

    bolt_writer_init(&s.w, file);
    for (size_t i = 0; i < ARRAY_LEN(buckets) && rc == 0; i++) {
        rc = fill(&s, buckets[i], view, db);
        rc = rc < 0 ? rc : bolt_writer_end_bucket(&s.w, buckets[i]);
    }
    rc = rc < 0 ? rc : bolt_writer_finish(&s.w, size);
    if (rc == 0 && db->second > 0) {
        rc = put_time(file, db->second);
    }
    buf_release(&s.value);
    bolt_writer_release(&s.w);
    return rc;
}
