/* Translates between the prefixes that people type after --read and --write,
 * and etcd's permissions, which have ranges of keys:
 *
 *    /web/   the keys in the folder /web/
 *    /web    these, and the key /web, but not /webhooks
 *    /web*   all keys that begin with /web
 *
 * The store keeps only permissions. We recover the prefixes from them, so that
 * commands and messages can show rights as they were typed. */

#ifndef SRC_KV_PREFIX_RIGHTS_H
#define SRC_KV_PREFIX_RIGHTS_H

#include "src/base/buf.h"
#include "src/kv/users.h"

/* Give `role` the permissions for `prefix`, in addition to those that it has.
 * `right` is PERMISSION_READ or PERMISSION_BOTH. The role belongs to `u`. */
void prefix_rights_add(struct users *u, struct role *role, const char *prefix,
                       enum permission_right right);

/* Receives a permission of a role. `prefix` is what somebody would type for it.
 * It is NULL if there is no such prefix, which only etcd's API can cause. */
typedef void prefix_right_cb(void *arg, const struct permission *p,
                             const char *prefix);

/* Call `cb` for each right of `role`. The two permissions of a prefix such as
 * /web count as one. */
void prefix_rights_each(const struct role *role, prefix_right_cb *cb,
                        void *arg);

/* If `folder` is the permission for a folder such as /web/, return that of
 * `role` for the key /web. Returns NULL if there is none. */
const struct permission *prefix_rights_key_of(const struct role *role,
                                              const struct permission *folder);

/* Append to `out` the narrowest prefix that opens all keys of `p`. Returns
 * false if `p` is for another kind of range, or if it cannot be typed. */
bool prefix_rights_nearest(const struct permission *p, struct buf *out);

/* Return whether we can print `word` as an argument of a command. */
bool prefix_rights_can_type(struct bytes word);

/* Append a right as words of a command, such as " --write /shop/". */
void prefix_rights_put_flag(struct buf *b, uint64_t right, const char *prefix);

#endif /* SRC_KV_PREFIX_RIGHTS_H */
