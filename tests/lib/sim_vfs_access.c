/* Lets a test read, change and damage files on a disk in memory (see
 * sim_vfs.h). Unlike calls through struct vfs, these calls are not counted and
 * get no injected faults. Their changes are durable at once. */

#include <inttypes.h>

#include "src/base/alloc.h"
#include "src/base/crc32c.h"
#include "tests/lib/sim_vfs_internal.h"

static struct sim_inode *find_file(const struct sim_vfs *v, const char *path)
{
    struct sim_inode *n = sim_disk_find(&v->disk, path);

    return n != NULL && n->kind == VFS_FILE ? n : NULL;
}

static struct sim_inode *must_find(const struct sim_vfs *v, const char *path)
{
    struct sim_inode *n = find_file(v, path);

    ASSERT(n != NULL);
    return n;
}

/* Create the directory `path` and all directories above it. They are
 * durable. */
static struct sim_inode *make_dirs(struct sim_vfs *v, const char *path)
{
    struct sim_inode *n = sim_vfs_find_dir(v, path);
    struct sim_inode *parent;
    const char *name;
    char *above;

    if (n != NULL) {
        return n;
    }
    above = vfs_parent(path);
    parent = make_dirs(v, above);
    xfree(above);
    (void)sim_disk_parent(&v->disk, path, &name);
    n = sim_disk_create(&v->disk, parent, name, VFS_DIR);
    sim_disk_sync_dir(&v->disk, parent);
    return n;
}

void sim_vfs_put(struct sim_vfs *v, const char *path, struct bytes content)
{
    struct sim_inode *n = find_file(v, path);

    if (n == NULL) {
        char *above = vfs_parent(path);
        struct sim_inode *dir = make_dirs(v, above);
        const char *name;

        xfree(above);
        (void)sim_disk_parent(&v->disk, path, &name);
        n = sim_disk_create(&v->disk, dir, name, VFS_FILE);
        sim_disk_sync_dir(&v->disk, dir);
    }
    sim_file_truncate(n, 0);
    sim_file_write(n, content.data, content.len, 0);
    sim_file_sync(n);
}

uint8_t *sim_vfs_get(const struct sim_vfs *v, const char *path, size_t *len)
{
    struct sim_inode *n = find_file(v, path);
    uint8_t *p;

    *len = 0;
    if (n == NULL) {
        return NULL;
    }
    p = xmalloc((size_t)n->cur.size);
    *len = sim_file_read(n, p, (size_t)n->cur.size, 0);
    return p;
}

int64_t sim_vfs_size(const struct sim_vfs *v, const char *path)
{
    struct sim_inode *n = find_file(v, path);

    return n == NULL ? -1 : (int64_t)n->cur.size;
}

void sim_vfs_set(struct sim_vfs *v, const char *path, uint64_t off,
                 struct bytes content)
{
    struct sim_inode *n = must_find(v, path);

    sim_file_write(n, content.data, content.len, off);
    sim_file_sync(n);
}

void sim_vfs_make_unreadable(struct sim_vfs *v, const char *path)
{
    must_find(v, path)->is_unreadable = true;
}

void sim_vfs_make_readable(struct sim_vfs *v)
{
    for (size_t i = 0; i < v->disk.n_nodes; i++) {
        v->disk.nodes[i]->is_unreadable = false;
    }
}

void sim_vfs_flip(struct sim_vfs *v, const char *path, uint64_t off,
                  uint8_t mask)
{
    uint8_t c;
    size_t n = sim_file_read(must_find(v, path), &c, 1, off);

    ASSERT(n == 1);
    c ^= mask;
    sim_vfs_set(v, path, off, (struct bytes){&c, 1});
}

void sim_vfs_zero(struct sim_vfs *v, const char *path, uint64_t off,
                  uint64_t len)
{
    uint8_t *zeros = xcalloc(1, (size_t)len);

    sim_vfs_set(v, path, off, (struct bytes){zeros, (size_t)len});
    xfree(zeros);
}

void sim_vfs_cut(struct sim_vfs *v, const char *path, uint64_t len)
{
    struct sim_inode *n = must_find(v, path);

    sim_file_truncate(n, len);
    sim_file_sync(n);
}

void sim_vfs_remove(struct sim_vfs *v, const char *path)
{
    const char *name;
    struct sim_inode *dir = sim_disk_parent(&v->disk, path, &name);

    ASSERT(dir != NULL);
    sim_disk_unlink(&v->disk, dir, name);
    sim_disk_sync_dir(&v->disk, dir);
}

void sim_vfs_move(struct sim_vfs *v, const char *from, const char *to)
{
    int rc = sim_vfs_rename(v, from, to);
    char *above = vfs_parent(to);

    ASSERT(rc == 0);
    sim_disk_sync_dir(&v->disk, sim_vfs_find_dir(v, above));
    xfree(above);
}

static void add_name(void *arg, const char *name)
{
    struct vfs_names *l = arg;

    l->names = xrealloc_array(l->names, l->n + 1, sizeof(l->names[0]));
    l->names[l->n++] = xstrdup(name);
}

static int compare_names(const void *a, const void *b)
{
    return strcmp(*(char *const *)a, *(char *const *)b);
}

static void names_of(const struct sim_inode *dir, struct vfs_names *out)
{
    *out = (struct vfs_names){0};
    for (size_t i = 0; i < dir->seen.n; i++) {
        add_name(out, dir->seen.items[i].name);
    }
    if (out->n > 1) {
        qsort(out->names, out->n, sizeof(out->names[0]), compare_names);
    }
}

void sim_vfs_names(const struct sim_vfs *v, const char *dir,
                   struct vfs_names *out)
{
    struct sim_inode *n = sim_vfs_find_dir(v, dir);

    *out = (struct vfs_names){0};
    if (n != NULL) {
        names_of(n, out);
    }
}

static uint32_t hash_node(const struct sim_inode *n, uint32_t h)
{
    struct vfs_names names;

    if (n->kind == VFS_FILE) {
        size_t filled = n->cur.filled;

        /* Leave out zeros at the end, because they need not be in memory. */
        while (filled > 0 && n->cur.data[filled - 1] == 0) {
            filled--;
        }
        h = crc32c(h, &n->cur.size, sizeof(n->cur.size));
        return crc32c(h, n->cur.data, filled);
    }
    names_of(n, &names);
    for (size_t i = 0; i < names.n; i++) {
        h = crc32c(h, names.names[i], strlen(names.names[i]) + 1);
        h = hash_node(sim_dir_find(n, names.names[i]), h);
    }
    vfs_names_release(&names);
    return h;
}

uint32_t sim_vfs_hash(const struct sim_vfs *v, const char *path)
{
    struct sim_inode *n = sim_disk_find(&v->disk, path);

    return n == NULL ? 0 : hash_node(n, 1);
}

static void dump_node(const struct sim_inode *n, const char *path, FILE *out)
{
    struct vfs_names names;

    if (n->kind == VFS_FILE) {
        (void)fprintf(
            out, "%s: %" PRIu64 " bytes, %zu in use, %zu sectors unsynced\n",
            path, n->cur.size, n->cur.filled, n->n_dirty);
        return;
    }
    names_of(n, &names);
    for (size_t i = 0; i < names.n; i++) {
        char *below = vfs_join(path, names.names[i]);

        dump_node(sim_dir_find(n, names.names[i]), below, out);
        xfree(below);
    }
    vfs_names_release(&names);
}

void sim_vfs_dump(const struct sim_vfs *v, FILE *out)
{
    dump_node(v->disk.root, ".", out);
}
