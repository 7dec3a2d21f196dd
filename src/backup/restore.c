/* Creates a member from an etcd database (see restore.h). The database contains
 * no key for signing login tokens. If etcd required logins, we therefore have
 * to make such a key. */

#include "src/backup/restore.h"

#include "src/backup/backup.h"
#include "src/backup/backup_state.h"
#include "src/backup/new_cluster.h"
#include "src/kv/kvstore.h"
#include "src/kv/users.h"
#include "src/server/advice.h"

/* Derive the key for signing login tokens from the password hashes, so that all
 * members have the same key. Returns ERR_INVALID if there are no passwords. */
static int make_token_key(const struct kvstore *store, uint8_t out[BACKUP_HASH],
                          struct errmsg *em)
{
    const struct names *users = &kvstore_users(store)->users;
    struct backup_hash *h = backup_hash_begin();
    bool has_password = false;

    for (size_t i = 0; i < users->n; i++) {
        struct bytes hash =
            container_of(users->items[i], struct user, base)->password;

        has_password |= hash.len > 0;
        backup_hash_add(h, hash.data, hash.len);
    }
    backup_hash_end(h, out);
    return has_password ? 0
                        : errmsg_text(em, ERR_INVALID,
                                      "no user of this etcd has a password");
}

int restore_enable_users(struct kvstore *store, const struct options *o,
                         struct errmsg *em)
{
    uint8_t key[BACKUP_HASH];
    struct auth_change on = {.kind = AUTH_ENABLE, .secret = {key, sizeof(key)}};
    int rc;

    if (kvstore_users(store) == NULL) {
        return errmsg_text(em, ERR_DAMAGED,
                           "authentication is enabled, but the backup has no "
                           "users: use another backup");
    }
    rc = make_token_key(store, key, em);
    if (rc < 0) {
        struct advisor a = server_advisor(o);

        return advise(&a, SITUATION_NO_PASSWORDS, rc, em);
    }
    rc = kvstore_change_users(store, &on);
    return rc < 0 ? errmsg_set(em, rc, "enable authentication") : 0;
}

int restore_backup(const struct restore *r, const struct logger *lg,
                   struct errmsg *em)
{
    const struct backup_query q = {.from = r->from,
                                   .scratch_dir = r->o->data_dir};
    struct backup_state s = {0};
    int rc = new_cluster_check(r->o, em);

    rc = rc < 0 ? rc : backup_state_read(&q, &s, em);
    if (rc == 0 && s.needs_auth) {
        rc = restore_enable_users(s.store, r->o, em);
        rc = rc < 0 ? errmsg_prefix(em, rc, "%s", r->from) : 0;
    }
    if (rc == 0) {
        struct new_cluster c = {
            .store = s.store, .index = s.origin.index, .term = s.origin.term};

        if (r->origin != NULL) {
            c.origin = r->origin;
            c.index = r->at.index;
            c.term = r->at.term;
        }
        rc = new_cluster_write(&c, r->o, lg, em);
    }
    backup_state_release(&s);
    return rc;
}
