/* See data_dir.h. A member's directories have its id in their names
 * (options_dir_id), so we never need to look inside them. */

#include "src/backup/data_dir.h"

#include <errno.h>

#include "src/base/alloc.h"
#include "src/server/options.h"

int data_dir_find(struct vfs *fs, const char *dir, uint64_t *id,
                  struct errmsg *em)
{
    struct vfs_names names;
    int rc = vfs_list_sorted(fs, dir, &names);

    if (rc < 0) {
        return rc == -ENOENT ? 0 : errmsg_set(em, rc, "read %s", dir);
    }
    for (size_t i = 0; i < names.n && rc == 0; i++) {
        bool is_snap;
        uint64_t found = options_dir_id(names.names[i], &is_snap);

        if (found != 0 && *id != 0 && found != *id) {
            rc = errmsg_text(em, ERR_INVALID,
                             "%s has the data of members %" PRIu64
                             " and %" PRIu64
                             ": use a separate directory for each member",
                             dir, *id, found);
        } else if (found != 0) {
            *id = found;
        }
    }
    vfs_names_release(&names);
    return rc;
}

int data_dir_clear(struct vfs *fs, const char *dir, struct errmsg *em)
{
    AUTO(vfs_names_release) struct vfs_names names = {};
    int rc = vfs_list_sorted(fs, dir, &names);

    for (size_t i = 0; i < names.n && rc == 0; i++) {
        AUTO_FREE char *path = vfs_join(dir, names.names[i]);

        rc = vfs_unlink(fs, path);
    }
    return rc < 0 && rc != -ENOENT
               ? errmsg_set(em, rc, "delete the files in %s", dir)
               : 0;
}
