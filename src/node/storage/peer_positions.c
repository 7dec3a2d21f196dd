/* Reads and writes the file `positions` (see peer_positions.h). It has a fixed
 * size that fits into one sector, and we overwrite it in place. */

#include "src/node/storage/peer_positions.h"

#include <errno.h>

#include "src/base/alloc.h"
#include "src/base/crc32c.h"
#include "src/base/endian.h"
#include "src/os/vfs.h"

#define SLOT_BYTES ((size_t)16) /* a member's id, and its position */
#define BODY_BYTES (HELLO_AWAITS_MAX * SLOT_BYTES)
#define FILE_BYTES (BODY_BYTES + 4) /* with the checksum */

static bool load_positions(struct vfs *fs, const char *dir,
                           uint8_t out[FILE_BYTES])
{
    AUTO_FREE char *path = vfs_join(dir, POSITIONS_NAME);
    struct vfs_file *file;
    bool is_complete = false;

    if (vfs_open(fs, path, VFS_READ, &file) == 0) {
        is_complete = vfs_pread(file, out, FILE_BYTES, 0) == FILE_BYTES;
        (void)vfs_close(file);
    }
    return is_complete;
}

struct hello_peers positions_read(struct vfs *fs, const char *dir)
{
    struct hello_peers p = {};
    uint8_t data[FILE_BYTES];

    if (!load_positions(fs, dir, data) ||
        get_be(data + BODY_BYTES, 4) != crc32c(0, data, BODY_BYTES)) {
        return p;
    }
    for (size_t i = 0; i < HELLO_AWAITS_MAX; i++) {
        p.ids[i] = get_be(data + i * SLOT_BYTES, 8);
        p.kept[i] = get_be(data + i * SLOT_BYTES + 8, 8);
    }
    return p;
}

static int store_positions(struct vfs *fs, const char *path,
                           const uint8_t data[FILE_BYTES])
{
    struct vfs_file *file;
    int rc = vfs_open(fs, path, VFS_WRITE | VFS_CREATE, &file);

    if (rc < 0) {
        return rc;
    }
    rc = vfs_pwrite(file, data, FILE_BYTES, 0);
    rc = rc < 0 ? rc : vfs_datasync(file);
    int closed = vfs_close(file);

    return rc < 0 ? rc : closed;
}

int positions_write(struct vfs *fs, const char *dir,
                    const struct hello_peers *p, struct errmsg *em)
{
    AUTO_FREE char *path = vfs_join(dir, POSITIONS_NAME);
    bool is_new = !vfs_exists(fs, path);
    uint8_t data[FILE_BYTES];

    for (size_t i = 0; i < HELLO_AWAITS_MAX; i++) {
        put_be(data + i * SLOT_BYTES, p->ids[i], 8);
        put_be(data + i * SLOT_BYTES + 8, p->kept[i], 8);
    }
    put_be(data + BODY_BYTES, crc32c(0, data, BODY_BYTES), 4);
    int rc = store_positions(fs, path, data);

    if (rc == 0 && is_new) {
        rc = vfs_sync_dir(fs, dir);
    }
    if (rc == -ENOSPC || rc == -EDQUOT) {
        rc = 0;
    } else if (rc < 0) {
        (void)errmsg_set(em, rc, "write %s", path);
    }
    return rc;
}
