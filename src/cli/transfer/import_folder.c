/* Reads the files of a folder (see import_folder.h).
 *
 * Another program, such as git, may change the folder while we read it. We
 * would then deploy half a file, or a mix of two versions. So we walk the
 * folder twice. Both walks compute a checksum of the files' names, sizes and
 * times, and these must be equal. Only the first walk reads the content. */

#include "src/cli/transfer/import_folder.h"

#include <errno.h>
#include <limits.h>
#include <sys/stat.h>

#include <uv.h>

#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/base/crc32c.h"
#include "src/base/text.h"
#include "src/cli/transfer/folder_names.h"
#include "src/os/vfs.h"

struct walk {
    const char *dir;
    char root[PATH_MAX];  /* `dir` as an absolute path without links */
    import_folder_cb *cb; /* NULL in the second walk */
    void *ctx;
    struct errmsg *em;
    struct buf path; /* of the current file; begins with `dir` and a slash */
    size_t name_at;  /* where the relative name begins in `path` */
    uint32_t checksum;
};

/* One of the folders that the walk is in. We need them to recognize a loop. */
struct ancestor {
    const uv_stat_t *st;
    const struct ancestor *parent;
};

/* Report an error about the current file. */
static int fail(const struct walk *w, int rc, const char *why)
{
    AUTO_BUF shown = {};

    text_put_shown(&shown, buf_bytes(&w->path));
    (void)errmsg_text(w->em, rc, "%s", buf_cstr(&shown));
    return errmsg_add_advice(w->em, rc, ": %s", why);
}

/* We use libuv's stat, because its times have the same names on all systems. */
static int get_stat(const char *path, bool follows_link, uv_stat_t *out)
{
    uv_fs_t request;
    int rc = follows_link ? uv_fs_stat(nullptr, &request, path, nullptr)
                          : uv_fs_lstat(nullptr, &request, path, nullptr);

    *out = request.statbuf;
    uv_fs_req_cleanup(&request);
    return rc;
}

/* Check the link at w->path. A link in a repository must not make a pipeline
 * publish its own files, such as the token in .git/config. */
static int check_link(struct walk *w)
{
    size_t root_len = strcmp(w->root, "/") == 0 ? 0 : strlen(w->root);
    char target[PATH_MAX];

    if (realpath(buf_cstr(&w->path), target) == nullptr) {
        int rc = -errno;

        return fail(w, rc,
                    rc == -ENOENT ? "this link points to nothing: remove it"
                                  : err_str(rc));
    }
    if (strncmp(target, w->root, root_len) != 0 ||
        (target[root_len] != '/' && target[root_len] != '\0')) {
        return fail(w, ERR_REFUSED,
                    "this link leaves the folder: replace it by a copy");
    }
    for (struct bytes rest = text_bytes(target + root_len); rest.len > 0;) {
        if (folder_name_is_reserved(text_cut(&rest, '/'))) {
            return fail(w, ERR_REFUSED,
                        "this link points to a file of git or of an export: "
                        "remove it");
        }
    }
    return 0;
}

static int take_file(struct walk *w, const uv_stat_t *st)
{
    const char *path = buf_cstr(&w->path);
    const uint64_t facts[] = {st->st_ino, st->st_size, st->st_mode,
                              (uint64_t)st->st_mtim.tv_sec,
                              (uint64_t)st->st_mtim.tv_nsec};
    uint8_t *data;
    size_t len;
    int rc;

    w->checksum = crc32c(w->checksum, path, w->path.len);
    w->checksum = crc32c(w->checksum, facts, sizeof(facts));
    if (w->cb == nullptr) {
        return 0;
    }
    rc = vfs_read_file(vfs_posix(), path, VALUE_SIZE_LIMIT, &data, &len,
                       nullptr);
    if (rc < 0) {
        return fail(w, rc,
                    rc == ERR_TOO_LARGE ? "the file is too large for a value"
                                        : err_str(rc));
    }
    /* Like git, we go by the right of the file's owner. */
    const struct import_entry e = {text_bytes(path + w->name_at),
                                   {data, len},
                                   (st->st_mode & S_IXUSR) != 0};

    rc = w->cb(w->ctx, &e, w->em);
    xfree(data);
    return rc;
}

/* Kubernetes mounts a ConfigMap or a Secret as links into `..data`, which is
 * itself a link to a folder such as `..2027_01_05`. Return whether the folder
 * at w->path is such a mount. We then skip the names that begin with two dots,
 * or else we would import each file three times. */
static bool is_kubernetes_mount(struct walk *w)
{
    AUTO_FREE char *path = vfs_join(buf_cstr(&w->path), "..data");
    uv_stat_t st;
    return get_stat(path, false, &st) == 0 && S_ISLNK(st.st_mode);
}

static int take_entry(struct walk *w, const struct ancestor *parent);

/* Walk the folder at w->path, which ends in a slash. */
static int take_folder(struct walk *w, const struct ancestor *self)
{
    bool is_mount = is_kubernetes_mount(w);
    size_t len = w->path.len;
    bool is_empty = true;
    struct vfs_names entries;
    int rc;

    for (const struct ancestor *a = self->parent; a != nullptr; a = a->parent) {
        if (a->st->st_dev == self->st->st_dev &&
            a->st->st_ino == self->st->st_ino) {
            return fail(w, ERR_REFUSED,
                        "a link leads back to a folder that contains it: "
                        "remove the link");
        }
    }
    rc = vfs_list_sorted(vfs_posix(), buf_cstr(&w->path), &entries);
    if (rc < 0) {
        return fail(w, rc, err_str(rc));
    }
    for (size_t i = 0; rc == 0 && i < entries.n; i++) {
        struct bytes part = text_bytes(entries.names[i]);

        if (!folder_name_is_reserved(part) &&
            !(is_mount && text_starts_with(part, ".."))) {
            buf_append(&w->path, part.data, part.len);
            rc = take_entry(w, self);
            w->path.len = len;
            is_empty = false;
        }
    }
    vfs_names_release(&entries);
    if (is_empty && self->parent != nullptr && w->cb != nullptr) {
        const struct import_entry e = {
            .name = text_bytes(buf_cstr(&w->path) + w->name_at)};

        rc = w->cb(w->ctx, &e, w->em);
    }
    return rc;
}

/* Take whatever is at w->path. */
static int take_entry(struct walk *w, const struct ancestor *parent)
{
    uv_stat_t st;
    int rc = get_stat(buf_cstr(&w->path), false, &st);

    if (rc == 0 && S_ISLNK(st.st_mode)) {
        rc = check_link(w);
        if (rc < 0) {
            return rc;
        }
        rc = get_stat(buf_cstr(&w->path), true, &st);
    }
    if (rc < 0) {
        return fail(w, rc, err_str(rc));
    }
    if (S_ISREG(st.st_mode)) {
        return take_file(w, &st);
    }
    if (!S_ISDIR(st.st_mode)) {
        return fail(w, ERR_REFUSED,
                    "a pipe, socket or device cannot be imported: move it out "
                    "of the folder");
    }
    if (parent != nullptr) {
        buf_append_byte(&w->path, '/');
    }
    return take_folder(w, &(struct ancestor){&st, parent});
}

static int walk_folder(struct walk *w)
{
    int rc;

    /* With the slash, lstat follows `dir` if it is a link itself. */
    buf_printf(&w->path, "%s%s", w->dir, text_ends_in(w->dir, "/") ? "" : "/");
    w->name_at = w->path.len;
    w->checksum = 0;
    rc = take_entry(w, nullptr);
    buf_release(&w->path);
    return rc;
}

int import_folder_read(const char *dir, import_folder_cb *cb, void *ctx,
                       struct errmsg *em)
{
    struct walk w = {.dir = dir, .cb = cb, .ctx = ctx, .em = em};
    uint32_t first;
    int rc;

    if (realpath(dir, w.root) == nullptr) {
        return errmsg_set(em, -errno, "%s", dir);
    }
    rc = walk_folder(&w);
    if (rc < 0) {
        return rc;
    }
    first = w.checksum;
    w.cb = nullptr;
    rc = walk_folder(&w);
    if (rc == 0 && w.checksum != first) {
        return errmsg_text(em, ERR_CHANGED,
                           "%s has changed while it was read: import it again "
                           "when no program writes to it",
                           dir);
    }
    return rc;
}
