/* Moves etcd's directory out of the way once our node has taken over its data:
 *
 *   DATA/member --> DATA/member.etcd, or member.etcd-2 if that exists, ...
 *
 * On overlayfs, we cannot rename a directory that comes from the container's
 * image. In that case we move the files one by one to DATA/member.moving, and
 * rename that. If we are interrupted, the next start finishes the job.
 *
 * Because DATA/member gets renamed, our own log must stay out of it. Some
 * operators spell out etcd's default, --wal-dir=DATA/member/wal. We then ignore
 * the flag and keep our log in DATA. */

#ifndef SRC_MODULES_ETCDFLAGS_MEMBER_DIR_H
#define SRC_MODULES_ETCDFLAGS_MEMBER_DIR_H

#include "src/base/buf.h"
#include "src/base/err.h"
#include "src/os/vfs.h"

#define ETCD_MEMBER_DIR "member"

/* Rename etcd's directory DATA/member, and write its new path to *where.
 * Returns 0 or a file system error. */
MUST_CHECK int put_aside(struct vfs *fs, const char *data_dir,
                         struct buf *where, struct errmsg *em);

/* If a crash interrupted put_aside, finish its work. */
MUST_CHECK int put_aside_rest(struct vfs *fs, const char *data_dir,
                              struct errmsg *em);

/* Return whether `path` is DATA/member or lies inside it. The directories do
 * not have to exist. */
bool own_log_is_in_member(const char *data_dir, const char *path);

/* Release 0.4 could store its log in DATA/member/wal, and then failed to start
 * again. If we find such a log there or in DATA/member.etcd/wal, we move it to
 * DATA, and delete DATA/member if that leaves it empty. Returns 0 or -errno. */
MUST_CHECK int own_log_repair(struct vfs *fs, const char *data_dir,
                              struct errmsg *em);

#endif /* SRC_MODULES_ETCDFLAGS_MEMBER_DIR_H */
