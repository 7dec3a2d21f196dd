/* Reading an archive. See query.h. */

#include "src/archive/query.h"

#include <errno.h>

#include "src/archive/replay.h"
#include "src/base/alloc.h"
#include "src/kv/kvstore.h"
#include "src/os/time_text.h"
#include "src/os/vfs.h"

/* A history of changes can continue an earlier one, its parent. Return whether
 * some changes after `since` are in the parent. */
static bool needs_parent(const struct archive_history *h,
                         const struct archive_moment *since)
{
    return h->parent != NO_HISTORY &&
           (since->second != 0 ? since->second <= h->began
                               : since->revision <= h->first);
}

/* Pass the changes of the parent histories to q->cb, oldest first. */
static int read_parents(struct reading *r, struct errmsg *em)
{
    size_t child = r->history;
    const struct archive_history *h = reading_history(r);
    char began[TIME_TEXT_SIZE];
    int rc = 0;

    if (r->q->cb == NULL || !needs_parent(h, &r->q->since)) {
        return 0;
    }
    r->history = h->parent;
    rc = read_parents(r, em);
    if (rc == 0) {
        r->at = (struct archive_moment){.second = h->began};
        if (r->q->skips_lost && h->shared != 0) {
            r->at = (struct archive_moment){.revision = h->shared};
        }
        rc = reading_run(r, em);
    }
    r->history = child;
    time_text_print(h->began, began);
    (void)buf_printf(&r->out->notes, "from %s on: %s, which was made from %s\n",
                     began, h->dir, r->all->items[h->parent].dir);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

/* Return the history that continues r->history, and that the user has named, or
 * that a named one continues. Returns NO_HISTORY if r->history is named. */
static size_t find_next(const struct reading *r)
{
    const struct archive_history *items = r->all->items;

    for (size_t i = 0; !reading_history(r)->is_named && i < r->all->n; i++) {
        size_t next = items[i].is_named ? i : NO_HISTORY;

        while (next != NO_HISTORY && items[next].parent != r->history) {
            next = items[next].parent;
        }
        if (next != NO_HISTORY) {
            return next;
        }
    }
    return NO_HISTORY;
}

/* If the user has named the folder of a machine, and the time is before that
 * folder, check that the machine had the state that was read. It had the
 * changes that its folder continues. Later changes may be from a copy of the
 * machine, or the machine was set back after them. */
static int check_past(const struct reading *r, struct errmsg *em)
{
    size_t next = find_next(r);
    const struct archive_history *own;

    if (next == NO_HISTORY || r->q->at.second == 0 || r->q->cb != NULL) {
        return 0;
    }
    own = &r->all->items[next];
    return strcmp(own->cluster, reading_history(r)->cluster) == 0 &&
                   r->out->revision > own->shared
               ? reading_refuse_past(r, next, em)
               : 0;
}

static int read_moment(struct reading *r, struct errmsg *em)
{
    bool *may = xcalloc(r->all->n, sizeof(*may));
    size_t n = histories_find(r->all, &r->q->at, may);
    int rc;

    r->history = 0;
    while (n > 0 && !may[r->history]) {
        r->history++;
    }
    if (r->all->unread != NULL) {
        rc = reading_refuse_unread(r, em);
    } else if (n == 0) {
        rc = reading_refuse_all(r, em);
    } else if (n > 1) {
        rc = reading_refuse_choice(r, may, n, em);
    } else {
        const struct archive_history *h = reading_history(r);

        rc = read_parents(r, em);
        r->at = r->q->at;
        rc = rc < 0 ? rc : reading_run(r, em);
        rc = rc < 0 ? rc : reading_check_end(r, em);
        rc = rc < 0 ? rc : check_past(r, em);
        if (rc == 0 && r->since_doubt.first != 0) {
            rc = reading_refuse_doubt(r, &r->since_doubt, em);
        }
        r->out->dir = xstrdup(h->dir);
        r->out->name = xstrdup(h->name);
        memcpy(r->out->cluster, h->cluster, sizeof(h->cluster));
    }
    if (r->since_doubt.first == 0) {
        reading_pass_held(r);
    }
    xfree(may);
    return rc;
}

int archive_read(const struct archive_query *q, struct archive_state *out,
                 struct errmsg *em)
{
    struct histories all;
    struct reading r = {.q = q, .all = &all, .at = q->at, .out = out};
    int rc = histories_open(q->fs, q->dir, &all);

    *out = (struct archive_state){0};
    buf_init(&out->notes, BUF_UNLIMITED);
    buf_init(&r.held, BUF_UNLIMITED);
    buf_init(&r.users, BUF_UNLIMITED);
    (void)buf_append(&out->notes, all.notes.data, all.notes.len);
    if (all.n > 0) {
        rc = read_moment(&r, em);
    } else if (all.unread != NULL) {
        rc = reading_refuse_unread(&r, em);
    } else if (rc < 0) {
        rc = errmsg_set(em, rc, "read %s", q->dir);
    } else {
        rc = errmsg_text(em, ERR_NOT_FOUND, "%s has no archive", q->dir);
    }
    merged_close(&r.lines);
    buf_release(&r.held);
    buf_release(&r.users);
    histories_release(&all);
    return rc;
}

void archive_state_release(struct archive_state *s)
{
    kvstore_free(s->store);
    xfree(s->folder);
    xfree(s->dir);
    xfree(s->name);
    buf_release(&s->notes);
    for (size_t i = 0; i < s->n_choices; i++) {
        xfree(s->choices[i].dir);
        xfree(s->choices[i].text);
    }
    xfree(s->choices);
    *s = (struct archive_state){0};
}

/* --- checking whether a folder has an archive --- */

static int look(struct vfs *fs, const char *dir, unsigned depth)
{
    struct vfs_names names = {0};
    int rc = folder_has_files(fs, dir);

    if (rc != 0 || depth == 0) {
        return rc;
    }
    rc = vfs_list_sorted(fs, dir, &names);
    for (size_t i = 0; rc == 0 && i < names.n; i++) {
        char *path = vfs_join(dir, names.names[i]);
        enum vfs_kind kind;

        if (vfs_stat(fs, path, &kind) == 0 && kind == VFS_DIR) {
            rc = look(fs, path, depth - 1) > 0;
        }
        xfree(path);
    }
    vfs_names_release(&names);
    return rc;
}

bool archive_exists(struct vfs *fs, const char *dir)
{
    int rc = look(fs, dir, 2);

    return rc > 0 || rc == -EACCES;
}
