/* Creates a member from an etcd database (see etcd_restore.h). */

#include "src/backup/etcd_restore.h"

#include "src/backup/backup_state.h"
#include "src/backup/new_cluster.h"
#include "src/kv/kvstore.h"
#include "src/kv/users.h"

int restore_enable_users(struct kvstore *store, struct errmsg *em)
{
    const struct auth_change on = {.kind = AUTH_ENABLE};
    int rc;

    if (kvstore_users(store) == nullptr) {
        return errmsg_text(em, ERR_DAMAGED,
                           "authentication is enabled, but the backup has no "
                           "users: use another backup");
    }
    rc = kvstore_change_users(store, &on);
    return rc < 0 ? errmsg_set(em, rc, "enable authentication") : 0;
}

int restore_backup(const struct restore *r, const struct logger *lg,
                   struct errmsg *em)
{
    const struct backup_query q = {.from = r->from,
                                   .scratch_dir = r->o->data_dir};
    AUTO(backup_state_release) struct backup_state s = {};
    int rc = new_cluster_check(r->o, em);

    rc = rc < 0 ? rc : backup_state_read(&q, &s, em);
    if (rc == 0 && s.needs_auth) {
        rc = restore_enable_users(s.store, em);
        rc = rc < 0 ? errmsg_prefix(em, rc, "%s", r->from) : 0;
    }
    if (rc == 0) {
        struct new_cluster c = {
            .store = s.store, .index = s.origin.index, .term = s.origin.term};

        if (r->origin != nullptr) {
            c.origin = r->origin;
            c.index = r->at.index;
            c.term = r->at.term;
        }
        rc = new_cluster_write(&c, r->o, lg, em);
    }
    return rc;
}
