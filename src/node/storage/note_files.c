/* Reads and writes notes (see note_files.h). We overwrite a note in place, so a
 * crash can damage it. A damaged note still reads as a number above 0. */

#include "src/node/storage/note_files.h"

#include <errno.h>
#include <inttypes.h>

#include "src/base/alloc.h"
#include "src/os/vfs.h"

#define NOTE_SIZE 17 /* 16 hexadecimal digits and a newline */

int note_write_text(struct vfs *fs, const char *path, const char *text,
                    bool may_create)
{
    struct vfs_file *file;
    int rc = vfs_open(fs, path, may_create ? VFS_WRITE | VFS_CREATE : VFS_WRITE,
                      &file);
    int closed;

    if (rc < 0) {
        return rc;
    }
    rc = vfs_pwrite(file, text, strlen(text), 0);
    rc = rc < 0 ? rc : vfs_datasync(file);
    closed = vfs_close(file);
    return rc < 0 ? rc : closed;
}

int note_read_text(struct vfs *fs, const char *path, char *text, size_t size)
{
    struct vfs_file *file;
    int rc = vfs_open(fs, path, VFS_READ, &file);

    memset(text, 0, size);
    if (rc == 0) {
        rc = (int)vfs_pread(file, text, size - 1, 0);
        (void)vfs_close(file);
    }
    return rc;
}

int note_write(struct vfs *fs, const char *dir, const char *name,
               uint64_t value, struct errmsg *em)
{
    AUTO_FREE char *path = vfs_join(dir, name);
    char text[NOTE_SIZE + 1];
    int rc;

    (void)snprintf(text, sizeof(text), "%016" PRIx64 "\n", value);
    rc = value == 0 ? vfs_unlink(fs, path)
                    : note_write_text(fs, path, text, true);
    if (value == 0 && rc == -ENOENT) {
        rc = 0; /* the file did not exist */
    } else if (rc == 0) {
        rc = vfs_sync_dir(fs, dir);
    }
    if (rc < 0) {
        errmsg_set(em, rc, "%s %s", value == 0 ? "remove" : "write", path);
    }
    return rc;
}

int note_read(struct vfs *fs, const char *dir, const char *name,
              uint64_t *value, struct errmsg *em)
{
    AUTO_FREE char *path = vfs_join(dir, name);
    char text[NOTE_SIZE + 1];
    int rc = note_read_text(fs, path, text, sizeof(text));

    /* The value 0 means that there is no file, so we return at least 1 for a
     * file that exists, even if it is damaged. */
    *value = rc < 0 ? 0 : max_u64(strtoull(text, nullptr, 16), 1);
    return rc >= 0 || rc == -ENOENT ? 0 : errmsg_set(em, rc, "read %s", path);
}
