/* Reloads files such as certificates and the secret when they change.
 *
 * The event loop must not wait for the disk. So a worker thread checks the
 * files at intervals, and reads changed files into the page cache. Only then
 * does the loop read them. If the disk hangs, we keep using the old content. */

#ifndef SRC_SERVER_FILE_RELOAD_H
#define SRC_SERVER_FILE_RELOAD_H

#include "src/node/raftnode.h"
#include "src/server/file_watch.h"

#define FILE_RELOAD_MAX 11

struct file_reload {
    const char *paths[FILE_RELOAD_MAX]; /* borrowed; NULL if unused */
    /* The event loop calls this to load the files that have changed. Return
     * true if a file was invalid, and we will call it again after the next
     * check even if nothing changes. */
    bool (*refresh)(void *ctx);
    void *ctx;
    struct raftnode_worker worker; /* checks the files off the event loop */

    struct file_stamp seen[FILE_RELOAD_MAX];
    uint64_t look_at_ms; /* when the next check is due */
    bool is_looking;
    bool is_due; /* we need to call refresh() */
};

/* Remember the current state of the files. Call this before you first read
 * them. */
void file_reload_begin(struct file_reload *f);

bool file_reload_has_any(const struct file_reload *f);

/* Start a check of the files if one is due. Call this frequently. */
void file_reload_tick(struct file_reload *f, uint64_t now_ms);

#endif /* SRC_SERVER_FILE_RELOAD_H */
