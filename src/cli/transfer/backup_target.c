/* We write a local backup under a temporary name in its final directory, and
 * then rename it. For a pipe or a bucket, we use an unlinked temporary file in
 * TMPDIR. See backup_target.h. */

#include "src/cli/transfer/backup_target.h"

#include <errno.h>
#include <uv.h>

#include "src/backup/temp_file.h"
#include "src/base/alloc.h"
#include "src/base/size_text.h"
#include "src/cli/command_line.h"
#include "src/cli/common/progress_line.h"
#include "src/cli/transfer/backup_retention.h"
#include "src/objstore/objstore.h"
#include "src/os/private_stdout.h"

/* A node needs this many times the size of its data in free space, for its next
 * snapshot, its log and its history (src/node/storage/disk_budget.h). With
 * less, it soon refuses writes. */
#define NODE_ROOM_FACTOR 3

static int refuse_existing(const char *path, struct errmsg *em)
{
    return errmsg_text(
        em, -EEXIST,
        "%s already exists, and was not changed: choose another name", path);
}

static bool is_directory(const char *path)
{
    enum vfs_kind kind;

    return vfs_stat(vfs_posix(), path, &kind) == 0 && kind == VFS_DIR;
}

static int parse_destination(struct backup_target *out, const char *name,
                             struct errmsg *em)
{
    if (is_directory(name)) {
        out->dir = name;
    } else if (strncmp(name, "s3:", 3) == 0) { /* rclone and restic syntax */
        return errmsg_text(em, ERR_USAGE,
                           "write a bucket as s3://BUCKET/PREFIX, or put ./ "
                           "before the name of a local file");
    } else if (out->keep != 0) {
        return errmsg_text(em, ERR_USAGE,
                           "--keep requires a directory, but %s is not one",
                           name);
    } else if (name[0] != '\0' && name[strlen(name) - 1] == '/') {
        return errmsg_text(em, ERR_INVALID,
                           "%s is not a directory: create it first", name);
    } else if (strcmp(name, "-") != 0) {
        out->path = xstrdup(name);
        return vfs_exists(vfs_posix(), name) ? refuse_existing(name, em) : 0;
    } else if (uv_guess_handle(1) == UV_TTY) {
        return errmsg_text(
            em, ERR_INVALID,
            "stdout is a terminal: write the backup to a file or a pipe; with "
            "docker or kubectl exec, leave out -t");
    } else {
        return private_stdout_ensure(em);
    }
    return 0;
}

/* Try to create a temporary file for a backup that goes to a pipe or a bucket.
 * This is better than streaming, because we can check the content first, and
 * the member does not have to wait for a slow destination. We avoid in-memory
 * file systems, because a node in the same container may need that memory. */
static void maybe_open_temporary(struct backup_target *t)
{
    const char *given = getenv("TMPDIR");
    const char *dir = given != nullptr ? given : "/tmp";

    if (!vfs_takes_memory(vfs_posix(), dir) &&
        temp_file_open(dir, &t->part, &t->file, nullptr) == 0) {
        (void)vfs_unlink(vfs_posix(), t->part); /* the open file remains */
    }
}

/* Prepare to write to a bucket. The URL names an object, or a folder if it ends
 * in "/". */
static int open_bucket(struct backup_target *t, const char *url,
                       struct errmsg *em)
{
    struct vfs_file *old;
    const char *name;
    int rc = objstore_open_parent(url, &t->bucket, &name, em);

    if (rc < 0) {
        return rc;
    }
    if (name[0] == '\0') {
        t->dir = t->bucket->location;
        return 0;
    }
    if (t->keep != 0) {
        return errmsg_text(em, ERR_USAGE,
                           "--keep requires a folder: add \"/\" to the URL");
    }
    t->path = xstrdup(url);
    rc = objstore_read(t->bucket, name, &old, em);
    if (rc == 0) {
        (void)vfs_close(old);
    }
    if (rc == 0 || rc == -EREMOTE) {
        return refuse_existing(url, em);
    }
    /* Our credentials may allow writing but not reading. In that case we make
     * the upload conditional, so that it cannot overwrite an object. We don't
     * do that for every upload, because some S3 servers reject conditions. */
    t->may_exist = rc == -EACCES;
    return rc == -ENOENT || t->may_exist ? 0 : rc;
}

int backup_target_init(struct backup_target *out, const char *name,
                       uint64_t keep, const struct age_keys *keys,
                       struct errmsg *em)
{
    char *dir;
    int rc;

    *out = (struct backup_target){.keep = keep, .keys = keys};
    if (objstore_is_url(name)) {
        maybe_open_temporary(out);
        return open_bucket(out, name, em);
    }
    rc = parse_destination(out, name, em);
    if (rc < 0) {
        return rc;
    }
    if (out->path == nullptr && out->dir == nullptr) {
        maybe_open_temporary(out);
        return 0;
    }
    dir = out->dir != nullptr ? xstrdup(out->dir) : vfs_parent(out->path);
    rc = temp_file_open(dir, &out->part, &out->file, em);
    xfree(dir);
    return rc;
}

static void begin_upload(struct backup_target *t)
{
    t->upload = objstore_create(t->bucket, strrchr(t->path, '/') + 1);
    t->upload->keeps_existing = t->may_exist;
}

static int finish_upload(struct backup_target *t, struct errmsg *em)
{
    t->size = (int64_t)t->upload->size;
    int rc = objstore_finish(t->upload, em);

    t->upload = nullptr;
    t->is_named = rc == 0;
    return rc;
}

/* Free the state of the encryption, and abort an unfinished upload. */
static void abandon_writing(struct backup_target *t)
{
    age_writer_free(t->age);
    t->age = nullptr;
    if (t->upload != nullptr) {
        objstore_abandon(t->upload);
        t->upload = nullptr;
    }
}

void backup_target_release(struct backup_target *t)
{
    abandon_writing(t);
    if (t->content != t->file) {
        (void)vfs_close(t->content);
    }
    (void)vfs_close(t->file);
    if (t->part != nullptr) {
        (void)vfs_unlink(vfs_posix(), t->part);
    }
    objstore_close(t->bucket);
    xfree(t->path);
    xfree(t->part);
}

/* Describe the write error `rc` in `em`, and return `rc`. */
static int fail_write(const struct backup_target *t, int rc, struct errmsg *em)
{
    if (t->upload != nullptr) {
        return errmsg_text(em, rc, "%s", t->upload->why.text);
    }
    if (t->file == nullptr) {
        return errmsg_set(em, rc, "write the backup to the pipe");
    }
    return rc == -ENOSPC || rc == -EDQUOT
               ? errmsg_text(em, rc,
                             "write %s: %s: free some space, or choose another "
                             "directory%s. The incomplete file was deleted",
                             t->part, err_str(rc),
                             t->bucket != nullptr ||
                                     (t->path == nullptr && t->dir == nullptr)
                                 ? " with the variable TMPDIR"
                                 : "")
               : errmsg_set(em, rc, "write %s", t->part);
}

static int write_stdout(struct vfs_file *, const struct iovec *iov,
                        size_t n_iov, uint64_t off)
{
    (void)off;
    for (size_t i = 0; i < n_iov; i++) {
        if (fwrite(iov[i].iov_base, 1, iov[i].iov_len, stdout) <
            iov[i].iov_len) {
            return -errno;
        }
    }
    return fflush(stdout) == 0 ? 0 : -errno;
}

/* Return stdout as a file that can only be written sequentially. */
static struct vfs_file *stdout_file(void)
{
    static const struct vfs_file_ops ops = {.pwritev = write_stdout};
    static struct vfs_file file = {&ops};

    return &file;
}

void backup_target_begin_stream(struct backup_target *t,
                                const struct backup_origin *sender)
{
    if (t->bucket == nullptr || t->upload != nullptr) {
        return;
    }
    if (t->dir != nullptr) {
        xfree(t->path);
        t->path = backup_keep_name(t->dir, sender);
    }
    begin_upload(t);
}

int backup_target_check_room(const struct backup_target *t, uint64_t size,
                             struct errmsg *em)
{
    uint64_t needed = (1 + NODE_ROOM_FACTOR) * size;
    struct vfs_space space;

    if (t->dir == nullptr || t->bucket != nullptr ||
        !vfs_space(vfs_posix(), t->dir, &space) || space.free >= needed) {
        return 0;
    }
    return errmsg_text(
        em, -ENOSPC,
        "%s has %s free, but needs %s, so that this backup "
        "leaves room for the node: store the backups elsewhere, or "
        "delete old ones and keep fewer",
        t->dir, size_text_of(space.free).text, size_text_of(needed).text);
}

/* Return the file to which the pieces of the backup are written. */
static struct vfs_file *output_of(const struct backup_target *t)
{
    if (!backup_target_is_streamed(t)) {
        return t->file;
    }
    return t->bucket != nullptr ? &t->upload->file : stdout_file();
}

int backup_target_write(struct backup_target *t, struct bytes piece,
                        struct errmsg *em)
{
    struct vfs_file *file = output_of(t);

    if (t->keys != nullptr && t->age == nullptr) {
        t->age = age_writer_new(t->keys, file);
    }
    int rc = t->age != nullptr
                 ? age_writer_put(t->age, piece)
                 : vfs_pwrite(file, piece.data, piece.len, t->len);

    t->len += piece.len;
    return rc < 0 ? fail_write(t, rc, em) : 0;
}

bool backup_target_can_reset(const struct backup_target *t)
{
    if (t->upload != nullptr) {
        return t->upload->rc == 0;
    }
    return !backup_target_is_streamed(t) || t->len == 0;
}

int backup_target_reset(struct backup_target *t, struct errmsg *em)
{
    ASSERT(backup_target_can_reset(t));
    int rc = backup_target_is_streamed(t) ? 0 : vfs_truncate(t->file, 0);

    abandon_writing(t);
    t->len = 0;
    return rc < 0 ? fail_write(t, rc, em) : 0;
}

int backup_target_end(struct backup_target *t, struct errmsg *em)
{
    if (t->age == nullptr) {
        t->content = t->file;
        return 0;
    }
    int rc = age_writer_end(t->age);

    if (rc < 0) {
        return fail_write(t, rc, em);
    }
    return t->file == nullptr
               ? 0
               : age_open(t->file, t->part, t->keys, &t->content, em);
}

/* Rename the temporary file to its final name. If the user chose that name, we
 * refuse to overwrite an existing file. If we chose it, an existing file is a
 * backup of the same state, so we replace it. */
static int take_name(struct backup_target *t, struct errmsg *em)
{
    struct vfs *fs = vfs_posix();
    struct vfs_file *place;
    int rc;

    if (t->dir == nullptr) {
        rc = vfs_open(fs, t->path, VFS_WRITE | VFS_CREATE | VFS_EXCL, &place);
        if (rc < 0) {
            return rc == -EEXIST ? refuse_existing(t->path, em)
                                 : errmsg_set(em, rc, "write %s", t->path);
        }
        (void)vfs_close(place);
    }
    rc = vfs_rename(fs, t->part, t->path);
    if (rc < 0) {
        (void)errmsg_set(em, rc, "rename %s to %s", t->part, t->path);
        if (t->dir == nullptr) {
            (void)vfs_unlink(fs, t->path);
        }
        return rc;
    }
    xfree(t->part);
    t->part = nullptr;
    t->size = vfs_size(t->file);
    t->is_named = true;
    return vfs_sync_result(vfs_sync_parent(fs, t->path, em));
}

static int upload(struct backup_target *t, struct errmsg *em)
{
    begin_upload(t);
    int rc = temp_file_copy(t->file, &t->upload->file, &progress_line);

    progress_line_clear();
    if (rc < 0 && t->upload->rc == 0) {
        return errmsg_set(em, rc, "read %s", t->part);
    }
    return finish_upload(t, em);
}

/* Read the origin of a new backup into *o, and check that the backup can be
 * restored before it replaces older ones. A backup without a cluster id, such
 * as an etcd database, never replaces anything, so we skip the check. */
static int check_replacement(struct vfs_file *content, const char *path,
                             struct backup_origin *o, struct errmsg *em)
{
    struct backup_file found;
    int rc = backup_file_origin(content, path, o, em);

    if (rc < 0 || !cluster_identity_has_id(&o->cluster)) {
        return rc;
    }
    rc = backup_file_open(content, path, &found, em);
    return rc < 0 ? rc : backup_file_check(&found, em);
}

/* Download the object that we have just uploaded, and run check_replacement on
 * it. */
static int read_back(struct backup_target *t, struct backup_origin *o,
                     struct errmsg *em)
{
    struct vfs_file *object = nullptr;
    struct vfs_file *decrypted = nullptr;
    int rc = objstore_read(t->bucket, strrchr(t->path, '/') + 1, &object, em);

    if (rc == 0 && t->keys != nullptr) {
        rc = age_open(object, t->path, t->keys, &decrypted, em);
    }
    if (rc == 0) {
        rc = check_replacement(t->keys != nullptr ? decrypted : object, t->path,
                               o, em);
    }
    (void)vfs_close(decrypted);
    (void)vfs_close(object);
    return rc;
}

/* Complete the upload of a streamed backup. So far we have only verified its
 * checksum, so we read it back in full before we delete any older backups. */
static int finish_streamed_upload(struct backup_target *t, struct errmsg *em)
{
    struct backup_origin o;
    int rc = finish_upload(t, em);

    if (rc < 0 || t->keep == 0) {
        return rc;
    }
    rc = read_back(t, &o, em);
    if (rc < 0) {
        return errmsg_prefix(em, rc, "--keep has deleted no backup");
    }
    return backup_keep_last(t->dir, t->path, &o, t->keep, t->keys, em);
}

int backup_target_finish(struct backup_target *t, struct errmsg *em)
{
    struct backup_origin o;
    int rc;

    if (backup_target_is_streamed(t)) {
        return t->bucket != nullptr ? finish_streamed_upload(t, em) : 0;
    }
    if (t->path == nullptr && t->dir == nullptr) {
        rc = temp_file_copy(t->file, stdout_file(), &progress_line);
        return rc < 0 ? errmsg_set(em, rc, "write the backup to the pipe") : 0;
    }
    rc = vfs_sync_result(vfs_datasync(t->file));
    if (rc < 0) {
        return fail_write(t, rc, em);
    }
    if (t->dir != nullptr) {
        rc = backup_file_origin(t->content, t->part, &o, em);
        if (rc < 0) {
            return rc;
        }
        t->path = backup_keep_name(t->dir, &o);
    }
    rc = t->bucket != nullptr ? upload(t, em) : take_name(t, em);
    return rc == 0 && t->keep > 0
               ? backup_keep_last(t->dir, t->path, &o, t->keep, t->keys, em)
               : rc;
}
