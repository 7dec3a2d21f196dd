/* Renames the directory of etcd when the node has data of its own:
 *
 *   DATA/member --> DATA/member.etcd, or member.etcd-2 if that exists, ...
 *
 * On overlayfs, a directory from the image of a container cannot be renamed.
 * Its files are then moved to DATA/member.moving, which can be renamed. If this
 * is interrupted, the next start completes it.
 *
 * The log of this program must therefore stay out of DATA/member. etcd's users
 * may write its default out: --wal-dir=DATA/member/wal. The log of this program
 * is then stored in DATA. */

#ifndef SRC_MODULES_ETCDFLAGS_MEMBER_DIR_H
#define SRC_MODULES_ETCDFLAGS_MEMBER_DIR_H

#include "src/base/buf.h"
#include "src/base/err.h"
#include "src/os/vfs.h"

#define ETCD_MEMBER_DIR "member"

/* Rename DATA/member, the directory of etcd. *where gets the new path. Errors
 * are those of the file system. */
MUST_CHECK int put_aside(struct vfs *fs, const char *data_dir,
                         struct buf *where, struct errmsg *em);

/* Finish a put_aside that a crash has interrupted, if any. */
MUST_CHECK int put_aside_rest(struct vfs *fs, const char *data_dir,
                              struct errmsg *em);

/* Return whether `path` is DATA/member or below it, even if neither of them
 * exists. */
bool own_log_is_in_member(const char *data_dir, const char *path);

/* Release 0.4 stored its log in DATA/member/wal, and could not start again.
 * Move such a log to DATA, and delete DATA/member if it is empty. Returns
 * -errno. */
MUST_CHECK int own_log_repair(struct vfs *fs, const char *data_dir,
                              struct errmsg *em);

#endif /* SRC_MODULES_ETCDFLAGS_MEMBER_DIR_H */
