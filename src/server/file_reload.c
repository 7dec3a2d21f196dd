/* Reloads files such as certificates and the secret when they change (see
 * file_reload.h). */

#include "src/server/file_reload.h"

#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/os/vfs.h"

/* We check this often, because the manual promises that changed files take
 * effect within two seconds. */
#define LOOK_EVERY_MS 900

/* We do not read larger files into the page cache. */
#define FILE_BYTES_MAX (16 * MiB)

static void read_into_cache(const char *path)
{
    uint8_t *data = nullptr;
    size_t len;

    if (vfs_read_file(vfs_posix(), path, FILE_BYTES_MAX, &data, &len,
                      nullptr) == 0) {
        xfree(data);
    }
}

/* Find the files that have changed, and read them into the page cache. Runs on
 * a worker thread. */
static void look(void *arg)
{
    struct file_reload *f = arg;

    for (size_t i = 0; i < FILE_RELOAD_MAX; i++) {
        struct file_stamp now = file_stamp_of(f->paths[i]);

        if (!file_stamp_is_same(&now, &f->seen[i])) {
            f->seen[i] = now;
            f->is_due = true;
            read_into_cache(f->paths[i]);
        }
    }
}

/* Return false if a file has changed again since look() read it. The event loop
 * could then block on the disk. */
static bool are_in_cache(const struct file_reload *f)
{
    for (size_t i = 0; i < FILE_RELOAD_MAX; i++) {
        struct file_stamp now = file_stamp_of(f->paths[i]);

        if (!file_stamp_is_same(&now, &f->seen[i])) {
            return false;
        }
    }
    return true;
}

static void on_looked(void *arg)
{
    struct file_reload *f = arg;

    f->is_looking = false;
    if (!f->is_due) {
        return;
    }
    if (are_in_cache(f)) {
        f->is_due = f->refresh(f->ctx);
    } else {
        f->look_at_ms = 0;
    }
}

void file_reload_begin(struct file_reload *f)
{
    for (size_t i = 0; i < FILE_RELOAD_MAX; i++) {
        f->seen[i] = file_stamp_of(f->paths[i]);
    }
}

bool file_reload_has_any(const struct file_reload *f)
{
    for (size_t i = 0; i < FILE_RELOAD_MAX; i++) {
        if (f->paths[i] != nullptr) {
            return true;
        }
    }
    return false;
}

void file_reload_tick(struct file_reload *f, uint64_t now_ms)
{
    if (now_ms < f->look_at_ms || f->is_looking || !file_reload_has_any(f)) {
        return;
    }
    f->look_at_ms = now_ms + LOOK_EVERY_MS;
    f->is_looking = true;
    raftnode_work(&f->worker, false, look, on_looked, f);
}
