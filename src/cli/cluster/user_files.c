/* See user_files.h. */

#include "src/cli/cluster/user_files.h"

#include <errno.h>
#include <sys/stat.h>

#include "src/backup/part_file.h"
#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/base/text.h"
#include "src/modules/tls/pem_text.h"
#include "src/modules/tls/secret.h"
#include "src/os/vfs.h"
#include "src/server/text_file.h"

#define FILE_MAX MiB

bool user_file_has_ca(const struct pem_summary *pem, const struct secret *s)
{
    for (size_t i = 0; secret_ca_name(s, i) != NULL; i++) {
        if (pem_summary_has_ca(pem, secret_ca_name(s, i))) {
            return true;
        }
    }
    return false;
}

/* Return whether `old` has a CA that we would lose, and that is not from an
 * earlier secret. Somebody has then added it to the file. */
static bool has_other_ca(const struct pem_summary *old,
                         const struct pem_summary *new)
{
    bool found = false;

    for (struct bytes rest = buf_bytes(&old->ca_names); rest.len > 0;) {
        struct bytes line = text_cut(&rest, '\n');
        char *name = xasprintf("%.*s", (int)line.len, (const char *)line.data);

        found |= !pem_summary_has_ca(new, name) &&
                 !text_starts_with(line, "raftexample ");
        xfree(name);
    }
    return found;
}

/* Set f->replaces and f->is_current, by comparing the file at f->path with its
 * new content. */
static void compare(struct user_file *f, const struct pem_summary *new,
                    const struct secret *s)
{
    struct pem_summary old;
    struct buf text = {0};
    bool is_read = text_file_read_raw(f->path, FILE_MAX, &text, NULL) == 0;

    pem_summarize(buf_bytes(&text), &old);
    f->replaces =
        is_read && user_file_has_ca(&old, s) && old.has_key == new->has_key &&
        bytes_equal(buf_bytes(&old.holder), buf_bytes(&new->holder)) &&
        (new->has_key || !has_other_ca(&old, new));
    f->is_current =
        f->replaces && strcmp(f->path, USER_FILE_CA) == 0 &&
        bytes_equal(buf_bytes(&old.ca_names), buf_bytes(&new->ca_names));
    pem_summary_release(&old);
    buf_release(&text);
}

static int check_place(struct user_file *f, const struct pem_summary *new,
                       const struct secret *s, struct errmsg *em)
{
    struct stat st;

    if (lstat(f->path, &st) < 0) {
        return errno == ENOENT ? 0 : errmsg_set(em, -errno, "open %s", f->path);
    }
    if (S_ISREG(st.st_mode)) {
        compare(f, new, s);
    }
    if (f->replaces) {
        return 0;
    }
    return errmsg_text(em, -EEXIST,
                       "%s already exists, and is not from this command with "
                       "this secret: move it away, or run the command in "
                       "another directory",
                       f->path);
}

static int write_temporary(struct user_file *f, struct bytes text,
                           bool is_private, struct errmsg *em)
{
    struct vfs_file *file;
    int rc = part_file_open(".", &f->temporary, &file, em);

    if (rc < 0) {
        return errmsg_set(em, rc, "write %s", f->path);
    }
    rc = vfs_pwrite(file, text.data, text.len, 0);
    rc = rc < 0 ? rc : vfs_sync_result(vfs_datasync(file));
    (void)vfs_close(file);
    if (!is_private) {
        (void)chmod(f->temporary, 0644); /* some file systems have no modes */
    }
    return rc < 0 ? errmsg_set(em, rc, "write %s", f->path) : 0;
}

int user_file_prepare(struct user_file *f, const char *path, struct bytes text,
                      const struct secret *s, struct errmsg *em)
{
    struct pem_summary new;

    f->path = xstrdup(path);
    pem_summarize(text, &new);
    int rc = check_place(f, &new, s, em);

    if (rc == 0 && !f->is_current) {
        rc = write_temporary(f, text, new.has_key, em);
    }
    pem_summary_release(&new);
    return rc;
}

int user_file_install(struct user_file *f, struct errmsg *em)
{
    if (f->temporary == NULL) {
        return 0;
    }
    int rc = vfs_rename(vfs_posix(), f->temporary, f->path);

    if (rc < 0) {
        return errmsg_set(em, rc, "write %s", f->path);
    }
    xfree(f->temporary);
    f->temporary = NULL;
    return vfs_sync_names(vfs_posix(), ".", em);
}

void user_file_release(struct user_file *f)
{
    if (f->temporary != NULL) {
        (void)vfs_unlink(vfs_posix(), f->temporary);
    }
    xfree(f->temporary);
    xfree(f->path);
}
