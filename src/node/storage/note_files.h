/* Reads and writes notes, which are small files in the snapshot directory.
 *
 * A note holds one number, as 16 hexadecimal digits. We use notes for values
 * that we need after a restart but cannot get from the log.
 *
 * etcd's raftexample ignores these files. */

#ifndef SRC_NODE_STORAGE_NOTE_FILES_H
#define SRC_NODE_STORAGE_NOTE_FILES_H

#include "src/base/err.h"

struct vfs;

/* This note holds the time at which the member was restored from a backup
 * (src/machine/revision_bump.c). We write it before the data. So if we find
 * it next to an empty log, the restore was interrupted and we refuse to
 * start. */
#define NOTE_RESTORED "restored"

/* This note exists while a recovery replaces the data in place. If we find it,
 * we refuse to start, because the data may match neither the old cluster nor
 * the new one. offline_write deletes it (src/node/members/offline_data.h). */
#define NOTE_RECOVERING "recovering"

/* Read the number in the file `name`. *value is 0 if the file or `dir` does not
 * exist. Returns 0 or -errno. */
MUST_CHECK int note_read(struct vfs *fs, const char *dir, const char *name,
                         uint64_t *value, struct errmsg *em);

/* Store a number durably in the file `name`. If `value` is 0, remove the file.
 * Returns 0 or -errno. */
MUST_CHECK int note_write(struct vfs *fs, const char *dir, const char *name,
                          uint64_t value, struct errmsg *em);

/* Read up to `size` - 1 bytes of a file into `text`, and always add a NUL.
 * Returns the number of bytes read, or -errno. */
int note_read_text(struct vfs *fs, const char *path, char *text, size_t size);

/* Write `text` at the start of the file and sync it. We do not truncate a
 * longer file. Returns -ENOENT if the file does not exist, unless `may_create`
 * is set. */
MUST_CHECK int note_write_text(struct vfs *fs, const char *path,
                               const char *text, bool may_create);

#endif /* SRC_NODE_STORAGE_NOTE_FILES_H */
