/* `raftexample secret FILE` creates the secret of a new cluster, or the one
 * that will replace it (src/modules/tls/secret.h). */

#include <errno.h>
#include <stdio.h>

#include "src/base/alloc.h"
#include "src/base/text.h"
#include "src/cli/commands.h"
#include "src/modules/tls/secret.h"
#include "src/os/vfs.h"

/* Write a new secret to `file`, and close it. */
static int fill(struct vfs_file *file)
{
    AUTO_BUF line = {};

    secret_generate(&line);
    int rc = vfs_pwrite(file, line.data, line.len, 0);

    rc = rc < 0 ? rc : vfs_datasync(file);
    (void)vfs_close(file);
    return rc;
}

/* If anything fails, we delete the file. It would otherwise keep the user from
 * running the command again. */
static int create(struct vfs *fs, const char *path, struct errmsg *em)
{
    struct vfs_file *file;
    int rc = vfs_open(fs, path, VFS_WRITE | VFS_CREATE | VFS_EXCL, &file);

    if (rc == -EEXIST) {
        return errmsg_text(em, rc,
                           "%s already exists, and a cluster may depend on "
                           "it: choose another name",
                           path);
    }
    if (rc < 0) {
        return errmsg_set(em, rc, "create %s", path);
    }
    char *dir = vfs_parent(path);

    rc = fill(file);
    rc = rc < 0 ? rc : vfs_sync_dir(fs, dir);
    xfree(dir);
    if (rc < 0) {
        (void)vfs_unlink(fs, path);
        return errmsg_set(em, rc, "write %s", path);
    }
    return 0;
}

int secret_run(const struct command_line *c, struct errmsg *em)
{
    const char *path = c->words[0];
    AUTO_BUF word = {};

    if (strcmp(path, "-") == 0) {
        return errmsg_text(em, ERR_USAGE,
                           "a secret is never printed: give the name of a new "
                           "file");
    }
    int rc = create(vfs_posix(), path, em);

    if (rc < 0) {
        return rc;
    }
    text_put_shell_word(&word, path);
    (void)printf("wrote %s: whoever has this file can read and change all "
                 "data\n"
                 "copy it to each machine, and start the nodes with --secret "
                 "FILE\n"
                 "for your own commands: export RAFTEXAMPLE_SECRET=%s\n",
                 path, buf_cstr(&word));
    return 0;
}
