/* Merges the changes that several members have archived. See merged.h. */

#include "src/archive/merged.h"

#include "src/archive/same_history.h"
#include "src/base/alloc.h"

void merged_open(struct merged *m, const struct histories *all, size_t history,
                 uint64_t revision)
{
    *m = (struct merged){.all = all, .history = history, .revision = revision};
    m->is_over = xcalloc(all->n_folders, sizeof(*m->is_over));
}

static void close_folder(struct merged *m)
{
    if (m->is_open) {
        record_reader_close(&m->lines);
        m->is_open = false;
    }
}

void merged_close(struct merged *m)
{
    close_folder(m);
    xfree(m->is_over);
    xfree(m->broken);
    *m = (struct merged){0};
}

/* Open the next folder that may have changes after m->revision. Folders with
 * more revisions come first, so the others are rarely needed. */
static bool open_folder(struct merged *m)
{
    for (size_t i = 0; i < m->all->n_folders; i++) {
        const struct history_folder *f = &m->all->folders[i];
        size_t first = folder_find(&f->files.changes, m->revision);

        if (f->history != m->history || m->is_over[i] ||
            first == f->files.changes.n) {
            continue;
        }
        record_reader_open(&m->lines, &f->files, first);
        m->lines.from = m->revision;
        m->folder = i;
        m->first = first;
        m->begin = m->revision;
        m->is_open = true;
        m->has_users = false;
        return true;
    }
    return false;
}

/* Remember the first file that is damaged. */
static void note_broken(struct merged *m)
{
    const struct folder_files *files =
        &m->all->folders[m->folder].files.changes;

    if (m->broken == NULL && m->lines.next > 0 && m->lines.next <= files->n) {
        m->broken = xstrdup(files->items[m->lines.next - 1].path);
    }
}

void merged_reject(struct merged *m)
{
    ASSERT(m->is_open && m->has_line);
    note_broken(m);
    m->revision = m->before;
    m->has_line = false;
    m->is_over[m->folder] = true;
    close_folder(m);
}

/* Close the folder where it ends, is damaged, or lacks changes. It is opened
 * again if other folders had the missing changes. */
static void leave(struct merged *m, int rc, const struct line *l)
{
    bool begins = l->kind == LINE_BEGIN;

    if (rc < 0 || (m->lines.is_damaged && !begins)) {
        note_broken(m);
    }
    m->is_over[m->folder] =
        !begins || l->revision > m->revision || m->first + 1 >= m->lines.next;
    close_folder(m);
}

/* Return whether a list of users is newer than the last one. Several lists may
 * have the same revision, so their times are compared, too. The clocks of two
 * members may differ, but later lists of the same folder are always newer. If
 * the last list is from a folder that continues the present one, a copy of the
 * member may have written the present list later. */
static bool has_new_users(const struct merged *m, const struct line *l)
{
    const struct history_folder *folders = m->all->folders;

    if (m->users != 0 &&
        history_folder_continues(m->all, &folders[m->users_folder],
                                 &folders[m->folder])) {
        return false;
    }
    return m->has_users || l->revision >= m->begin ||
           (m->users != 0 &&
            (l->revision > m->users_revision ||
             (l->revision == m->users_revision && l->second > m->users)));
}

/* Return whether this line is new, not a repetition from another folder. */
static bool is_new(const struct merged *m, const struct line *l)
{
    return line_is_change(l)       ? l->revision > m->revision
           : l->kind == LINE_USERS ? has_new_users(m, l)
                                   : l->revision >= m->begin;
}

static void note(struct merged *m, const struct line *l)
{
    m->has_line = m->has_lines = true;
    m->source = m->folder;
    m->before = m->revision;
    if (l->kind == LINE_USERS) {
        m->users = l->second;
        m->users_revision = l->revision;
        m->users_folder = m->folder;
        m->has_users = true;
    } else if (l->kind != LINE_BEGIN && l->second > m->second) {
        m->second = l->second;
    }
    if (!l->is_followed) {
        m->revision = max_u64(m->revision, l->revision);
    }
}

bool merged_next(struct merged *m, struct line *out)
{
    if (m->has_line && m->revision > m->before) {
        /* Try all folders again: some may have the next revision. */
        memset(m->is_over, 0, m->all->n_folders * sizeof(*m->is_over));
    }
    m->has_line = false;
    while (m->is_open || open_folder(m)) {
        int rc;

        *out = (struct line){.kind = LINE_MARK};
        rc = record_reader_next(&m->lines, out);
        if (rc <= 0) {
            leave(m, rc, out);
        } else if (is_new(m, out)) {
            note(m, out);
            return true;
        }
    }
    return false;
}
