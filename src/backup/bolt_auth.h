/* Users and roles in etcd's database: the buckets auth, authRoles and authUsers
 * (etcd_database.h). Like this program, etcd stores passwords as bcrypt
 * hashes. */

#ifndef SRC_BACKUP_BOLT_AUTH_H
#define SRC_BACKUP_BOLT_AUTH_H

#include "src/base/common.h"
#include "src/base/err.h"

struct bolt_writer;
struct kvstore;
struct users;

/* Write the entries of the bucket auth, authRoles or authUsers. Does nothing
 * for other buckets. `users` may be NULL. Returns ERR_TOO_LARGE for more than
 * 65535 users or roles, or an error of the file. */
MUST_CHECK int auth_save(struct bolt_writer *w, const char *bucket,
                         const struct users *users);

/* Add a role or a user to the store. All roles must be added before the first
 * user. `value` is from the bucket authRoles or authUsers. Returns false if it
 * is damaged. */
MUST_CHECK bool auth_load_role(struct kvstore *store, struct bytes value);
MUST_CHECK bool auth_load_user(struct kvstore *store, struct bytes value);

#endif /* SRC_BACKUP_BOLT_AUTH_H */
