/* Small files next to the snapshots of a node.
 *
 * A note is a file with one number, in 16 hexadecimal digits. The node needs
 * the number after a restart, but cannot read it from the log.
 *
 * etcd's raftexample and releases up to 0.2 ignore these files. */

#ifndef SRC_NODE_STORAGE_NOTES_H
#define SRC_NODE_STORAGE_NOTES_H

#include "src/base/err.h"

struct vfs;

/* Name of the file with the time at which this member was restored from a
 * backup (src/machine/restored_revision.c). It is written before the data, so
 * beside an empty log it prevents a start. */
#define NOTE_RESTORED "restored"

/* Name of a file that exists while a recovery replaces the data in place. It
 * prevents a start, because the data may fit neither the old cluster nor the
 * new one. offline_write deletes it (src/node/members/offline.h). */
#define NOTE_RECOVERING "recovering"

/* Read the number in the file `name`. *value is 0 if the file or `dir` does not
 * exist. Returns 0 or -errno. */
MUST_CHECK int note_read(struct vfs *fs, const char *dir, const char *name,
                         uint64_t *value, struct errmsg *em);

/* Store a number durably in the file `name`. If `value` is 0, remove the file.
 * Returns 0 or -errno. */
MUST_CHECK int note_write(struct vfs *fs, const char *dir, const char *name,
                          uint64_t value, struct errmsg *em);

/* Read up to `size` - 1 bytes of a file into `text`, which is always
 * terminated. Returns the number of bytes, or -errno. */
int note_read_text(struct vfs *fs, const char *path, char *text, size_t size);

/* Write and sync the text. The rest of a longer file is unchanged. Returns
 * -ENOENT if there is no file, unless `may_create` is set. */
MUST_CHECK int note_write_text(struct vfs *fs, const char *path,
                               const char *text, bool may_create);

#endif /* SRC_NODE_STORAGE_NOTES_H */
