/* Loads the whole backup into a store in memory, for new_cluster_write. A pipe,
 * an object in a bucket, or the content of a gzip or age file is first copied
 * to a file. */

#include "src/backup/restore.h"

#include <errno.h>
#include <inttypes.h>
#include <uv.h>

#include "src/backup/backup.h"
#include "src/backup/backup_file.h"
#include "src/backup/etcd_database.h"
#include "src/backup/gzip.h"
#include "src/backup/new_cluster.h"
#include "src/backup/part_file.h"
#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/base/log.h"
#include "src/depot/depot.h"
#include "src/kv/kvstore.h"
#include "src/kv/users.h"
#include "src/os/vfs.h"
#include "src/server/advice.h"
#include "src/depot/age.h"

#define COPY_BYTES (64 * KiB)

/* --- databases of etcd --- */

/* Derive the key for signing login tokens from the password hashes, so that all
 * members have the same key. Returns ERR_INVALID if there are no passwords. */
static int make_token_key(const struct kvstore *store, uint8_t out[BACKUP_HASH],
                          struct errmsg *em)
{
    const struct names *users = &kvstore_users(store)->users;
    struct backup_hash *h = backup_hash_begin();
    bool has_password = false;

    for (size_t i = 0; i < users->n; i++) {
        struct bytes hash =
            container_of(users->items[i], struct user, base)->password;

        has_password |= hash.len > 0;
        backup_hash_add(h, hash.data, hash.len);
    }
    backup_hash_end(h, out);
    return has_password ? 0
                        : errmsg_text(em, ERR_INVALID,
                                      "no user of this etcd has a password");
}

static int enable_users(struct kvstore *store, const struct options *o,
                        struct errmsg *em)
{
    uint8_t key[BACKUP_HASH];
    struct auth_change on = {.kind = AUTH_ENABLE, .secret = {key, sizeof(key)}};
    int rc;

    if (kvstore_users(store) == NULL) {
        return errmsg_text(em, ERR_DAMAGED,
                           "authentication is enabled, but the backup has no "
                           "users: use another backup");
    }
    rc = make_token_key(store, key, em);
    if (rc < 0) {
        struct advisor a = server_advisor(o);

        return advise(&a, SITUATION_NO_PASSWORDS, rc, em);
    }
    rc = kvstore_change_users(store, &on);
    return rc < 0 ? errmsg_set(em, rc, "enable authentication") : 0;
}

static int load_database(struct raft_file *content, const struct backup_file *b,
                         const struct restore *r, const struct logger *lg,
                         struct new_cluster *out, struct errmsg *em)
{
    struct etcd_database db = {.skips_users = r->skips_users};
    int rc = etcd_database_load(content, b->len, out->store, &db, em);

    /* The term is 0 in a database of etcd 3.4. */
    out->index = max_u64(db.index, 1);
    out->term = max_u64(db.term, 1);
    if (b->is_unhashed && !r->is_start) {
        log_warn(
            lg,
            "%s has no checksum, because it was copied from the data directory "
            "of etcd: it is only complete if etcd was stopped before the copy",
            r->from);
    }
    if (db.skips_users && db.n_users > 0) {
        log_warn(lg,
                 "%zu users and %zu roles of etcd were not restored: all "
                 "clients can read and write all keys",
                 db.n_users, db.n_roles);
    } else if (rc == 0 && db.needs_auth) {
        rc = enable_users(out->store, r->o, em);
    }
    return rc;
}

/* Load the backup. *out gets its state, index, term and parent. */
static int load(struct vfs_file *file, const struct restore *r,
                const struct logger *lg, struct new_cluster *out,
                struct errmsg *em)
{
    struct backup_origin at = {0};
    struct backup_file b;
    int rc = backup_file_check(file, r->from, &b, em);

    if (rc < 0) {
        return rc;
    }
    if (b.is_database) {
        struct raft_file *content = backup_file_content(file, b.len);

        rc = load_database(content, &b, r, lg, out, em);
        content->ops->close(content);
    } else {
        rc = backup_file_load(file, &b, out->store, &at, em);
        out->index = at.index;
        out->term = at.term;
        if (r->origin == NULL) {
            new_cluster_set_parent(out, &at.cluster);
        }
        if (rc == 0 && r->skips_users) {
            (void)kvstore_load_users(out->store, (struct bytes){0});
        }
    }
    return rc < 0 ? errmsg_prefix(em, rc, "%s", r->from) : 0;
}

/* --- backups in files, pipes and buckets --- */

/* Create a file without a name in the data directory, or in its nearest parent
 * that exists. */
static int open_scratch(const char *data_dir, struct vfs_file **out,
                        struct errmsg *em)
{
    char *dir = xstrdup(data_dir);
    char *part;

    while (!vfs_exists(vfs_posix(), dir)) {
        char *parent = vfs_parent(dir);

        xfree(dir);
        dir = parent;
    }
    int rc = part_file_open(dir, &part, out, em);

    if (rc == 0) {
        (void)vfs_unlink(vfs_posix(), part);
    }
    xfree(part);
    xfree(dir);
    return rc;
}

static int copy(FILE *in, struct vfs_file *file, struct errmsg *em)
{
    uint8_t *bytes = xmalloc(COPY_BYTES);
    uint64_t at = 0;
    size_t n;
    int rc = 0;

    while (rc == 0 && (n = fread(bytes, 1, COPY_BYTES, in)) > 0) {
        rc = vfs_pwrite(file, bytes, n, at);
        at += n;
    }
    if (rc == 0 && ferror(in)) {
        rc = -errno;
    }
    xfree(bytes);
    return rc < 0 ? errmsg_set(em, rc, "copy the backup") : 0;
}

/* Copy a pipe to a temporary file, because a backup is read twice. */
static int open_pipe(const char *path, const char *data_dir,
                     struct vfs_file **out, struct errmsg *em)
{
    bool is_file = strcmp(path, "-") != 0;
    FILE *in = is_file ? fopen(path, "rb") : stdin;
    int rc;

    if (in == NULL) {
        return errmsg_set(em, -errno, "open %s", path);
    }
    rc = open_scratch(data_dir, out, em);
    if (rc == 0) {
        rc = copy(in, *out, em);
        if (rc < 0) {
            (void)vfs_close(*out);
        }
    }
    if (is_file) {
        (void)fclose(in);
    }
    return rc;
}

/* Copy an object to a temporary file, so that it is downloaded only once. */
static int download(const struct restore *r, struct vfs_file **out,
                    struct errmsg *em)
{
    struct vfs_file *object = NULL;
    struct depot *d = NULL;
    const char *name;
    int rc = depot_open_parent(r->from, &d, &name, em);

    rc = rc < 0 ? rc : depot_read(d, name, &object, em);
    rc = rc < 0 ? rc : open_scratch(r->o->data_dir, out, em);
    if (rc == 0 && (rc = part_file_copy(object, *out)) < 0) {
        (void)vfs_close(*out);
        errmsg_prefix(em, depot_read_failed(d, name, rc, em),
                      "copy the backup to %s", r->o->data_dir);
    }
    (void)vfs_close(object);
    depot_close(d);
    return rc;
}

static int open_backup(const struct restore *r, struct vfs_file **out,
                       struct errmsg *em)
{
    const char *path = r->from;
    enum vfs_kind kind = VFS_FILE;
    int rc;

    if (strcmp(path, "-") == 0) {
        return uv_guess_handle(0) == UV_TTY
                   ? errmsg_text(em, ERR_INVALID,
                                 "stdin is a terminal: read the backup from a "
                                 "pipe or a file")
                   : open_pipe(path, r->o->data_dir, out, em);
    }
    if (depot_is_url(path)) {
        return download(r, out, em);
    }
    rc = vfs_stat(vfs_posix(), path, &kind);
    if (rc == 0 && kind == VFS_OTHER) {
        return open_pipe(path, r->o->data_dir, out, em);
    }
    rc = vfs_open(vfs_posix(), path, VFS_READ, out);
    return rc < 0 ? errmsg_set(em, rc, "open %s", path) : 0;
}

/* Copy the content of all gzip streams in `from`. Like gunzip, ignore other
 * bytes after a stream: the check of the backup finds what is missing. */
static int copy_unpacked(struct vfs_file *from, struct vfs_file *to)
{
    uint8_t *bytes = xmalloc(COPY_BYTES);
    struct gzip_reader gzip;
    int64_t n = 1;
    bool is_between = false;
    int rc = 0;

    gzip_reader_init(&gzip, from);
    for (uint64_t at = 0; rc == 0; at += n > 0 ? (uint64_t)n : 0) {
        is_between = n == 0;
        n = gzip_read(&gzip, bytes, COPY_BYTES);
        rc = n <= 0 ? (int)n : vfs_pwrite(to, bytes, (size_t)n, at);
    }
    gzip_reader_release(&gzip);
    xfree(bytes);
    return rc == ERR_EOF || (rc == ERR_DAMAGED && is_between) ? 0 : rc;
}

/* If *file is a gzip file, replace it by a temporary one with its content. */
static int unpack(const struct restore *r, struct vfs_file **file,
                  struct errmsg *em)
{
    struct vfs_file *plain;
    char head[sizeof(GZIP_MAGIC)] = "";

    if (vfs_pread(*file, head, sizeof(head) - 1, 0) < 0 ||
        strcmp(head, GZIP_MAGIC) != 0) {
        return 0;
    }
    int rc = open_scratch(r->o->data_dir, &plain, em);

    if (rc < 0) {
        return rc;
    }
    rc = copy_unpacked(*file, plain);
    (void)vfs_close(*file);
    *file = plain;
    return rc < 0 ? errmsg_set(em, rc, "unpack %s", r->from) : 0;
}

/* If *file is encrypted, replace it by a temporary one with its content. */
static int decrypt(const struct restore *r, const struct logger *lg,
                   struct vfs_file **file, struct errmsg *em)
{
    struct vfs_file *content = NULL;
    struct vfs_file *plain = NULL;
    int rc = age_probe(*file);

    if (rc == 0 && r->keys != NULL) {
        log_warn(lg, "%s is not encrypted, so --archive-key is not used",
                 r->from);
    }
    if (rc <= 0) {
        return rc < 0 ? errmsg_set(em, rc, "read %s", r->from) : 0;
    }
    rc = age_open(*file, r->from, r->keys, &content, em);
    rc = rc < 0 ? rc : open_scratch(r->o->data_dir, &plain, em);
    if (rc == 0 && (rc = part_file_copy(content, plain)) < 0) {
        (void)errmsg_set(em, rc, "decrypt %s", r->from);
    }
    (void)vfs_close(content);
    (void)vfs_close(*file);
    *file = plain;
    return rc;
}

static void report(struct new_cluster c, const struct options *o)
{
    char *moment = xasprintf("as of entry %" PRIu64 " of the old log\n"
                             "the age of this state is unknown\n"
                             "all later changes are left out",
                             c.index);

    c.moment = moment;
    new_cluster_report(&c, o);
    xfree(moment);
}

int restore_backup(const struct restore *r, const struct logger *lg,
                   struct errmsg *em)
{
    struct new_cluster c = {.store = NULL};
    struct vfs_file *file = NULL;
    int rc = new_cluster_check(r->o, em);

    rc = rc < 0 ? rc : open_backup(r, &file, em);
    if (rc < 0) {
        return rc;
    }
    ASSERT(file != NULL);
    c.store = kvstore_new(0);
    rc = decrypt(r, lg, &file, em);
    rc = rc < 0 ? rc : unpack(r, &file, em);
    rc = rc < 0 ? rc : load(file, r, lg, &c, em);
    if (r->origin != NULL) {
        c.origin = r->origin;
        c.index = r->at.index;
        c.term = r->at.term;
    }
    (void)vfs_close(file); /* frees the space of a temporary copy */
    if (rc == 0) {
        rc = new_cluster_write(&c, r->o, lg, em);
    }
    if (rc == 0 && !r->is_start) {
        report(c, r->o);
    }
    kvstore_free(c.store);
    return rc;
}
