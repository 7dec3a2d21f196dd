/* See export_disk.h. */

#include "src/cli/transfer/export_disk.h"

#include <dirent.h>
#include <unistd.h>

#include "src/base/bounds.h"
#include "src/base/text.h"

void disk_close(int fd)
{
    if (fd >= 0) {
        (void)close(fd);
    }
}

int disk_report(const struct export_folder *f, int rc, const char *name,
                struct errmsg *em)
{
    struct buf shown = {};

    if (rc < 0) {
        text_put_shown(&shown, text_bytes(name));
        (void)errmsg_set(em, rc, "%s%s", f->path, buf_cstr(&shown));
        buf_release(&shown);
    }
    return rc;
}

/* --- finding a file --- */

static void copy_name(char out[static NAME_MAX + 1], struct bytes name)
{
    ASSERT(name.len <= NAME_MAX);
    memcpy(out, name.data, name.len);
    out[name.len] = '\0';
}

int disk_open_folder(const struct export_folder *f, struct bytes path)
{
    int fd = disk_result(fcntl(f->fd, F_DUPFD_CLOEXEC, 0));

    while (fd >= 0 && path.len > 0) {
        char name[NAME_MAX + 1];
        int above = fd;

        copy_name(name, text_cut(&path, '/'));
        fd = disk_result(openat(above, name, DISK_OPEN_FOLDER));
        (void)close(above);
    }
    return fd == -ENOTDIR || fd == -ELOOP ? -ENOENT : fd;
}

int place_find(struct place *p, const struct export_folder *f, const char *path)
{
    struct bytes name = text_bytes(path);

    name.len -= text_ends_in(path, "/");
    const uint8_t *slash = text_find_last(name, '/');
    struct bytes parent = {
        name.data, slash == nullptr ? 0 : (size_t)(slash - name.data) + 1};

    if (p->parent < 0 || !bytes_equal(buf_bytes(&p->parent_path), parent)) {
        disk_close(p->parent);
        p->parent = disk_open_folder(f, parent);
        buf_reset(&p->parent_path);
        buf_append(&p->parent_path, parent.data, parent.len);
    }
    copy_name(p->name,
              (struct bytes){name.data + parent.len, name.len - parent.len});
    return p->parent < 0 ? p->parent : 0;
}

void place_release(struct place *p)
{
    disk_close(p->parent);
    buf_release(&p->parent_path);
    *p = (struct place){.parent = -1};
}

int place_stat(const struct place *p, struct stat *st)
{
    return disk_result(fstatat(p->parent, p->name, st, AT_SYMLINK_NOFOLLOW));
}

/* --- reading --- */

int disk_read_file(int parent, const char *name, struct buf *out)
{
    int fd = disk_result(openat(parent, name, DISK_OPEN_FILE));
    int n;

    if (fd < 0) {
        return fd;
    }
    while ((n = disk_result(
                (int)read(fd, buf_reserve(out, 64 * KiB), 64 * KiB))) > 0) {
        buf_commit(out, (size_t)n);
    }
    (void)close(fd);
    return n;
}

int disk_read_names(int parent, const char *name, struct buf *out)
{
    int fd = openat(parent, name, DISK_OPEN_FOLDER);
    DIR *d = fd < 0 ? nullptr : fdopendir(fd);
    const struct dirent *e;
    int rc;

    if (d == nullptr) {
        rc = -errno;
        disk_close(fd);
        return rc;
    }
    for (errno = 0; (e = readdir(d)) != nullptr; errno = 0) {
        if (strcmp(e->d_name, ".") != 0 && strcmp(e->d_name, "..") != 0) {
            buf_append(out, e->d_name, strlen(e->d_name) + 1);
        }
    }
    rc = -errno;
    (void)closedir(d);
    return rc;
}

/* --- owners and modes --- */

struct file_access disk_access_of(const struct stat *st)
{
    return (struct file_access){st->st_uid, st->st_gid,
                                st->st_mode &
                                    (S_ISDIR(st->st_mode) ? 07777 : 0777)};
}

struct file_access disk_access_inside(struct file_access folder, bool is_folder)
{
    folder.mode = is_folder ? 0700 | (folder.mode & (S_ISGID | 0050))
                            : 0600 | (folder.mode & 0040);
    return folder;
}
