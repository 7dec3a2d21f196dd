/* Reads a run of archive files as one stream of lines (see change_chain.h).
 *
 * When a file ends, we pick the best file to continue with, and skip the lines
 * in it that we have already seen. We mark every file that we try, so that we
 * never go round in circles. */

#include "src/archive/change_chain.h"

#include <errno.h>

#include "src/base/alloc.h"

/* Maximum number of files that we ask the objstore to prefetch at once. */
#define READ_AHEAD_FILES 1024

enum chain_mark {
    FILE_UNUSED,
    FILE_SEARCHED, /* we looked for our position in it, but did not find it */
    FILE_USED,
};

/* How suitable a file is as the next one to read. Higher is better. */
enum fit {
    FIT_NONE,
    FIT_OLD_FORM,  /* old format, so we would lose track of the checksum */
    FIT_INSIDE,    /* our position may be somewhere inside the file */
    FIT_BEGINS,    /* the file starts exactly at our position */
    FIT_SAME_FORM, /* old format, but we have no checksum to lose */
};

void chain_open(struct chain *c, struct catalog *catalog, const struct run *run,
                struct point from)
{
    *c = (struct chain){.catalog = catalog,
                        .run = run,
                        .at = from,
                        .users = {.revision = from.revision}};
    c->marks = xcalloc(run->files.n, sizeof(*c->marks));
}

static void leave_file(struct chain *c)
{
    const struct run_files *files = &c->run->files;

    if (c->file == nullptr) {
        return;
    }
    bool is_used = c->is_joined || (c->lines.rc < 0 && c->lines.rc != ERR_EOF);

    /* If we found our position in this file, give the files that we searched in
     * vain another chance. One of them may start just after a change to users
     * that we had not reached at the time. */
    for (size_t i = 0; c->is_joined && c->has_searched && i < files->n; i++) {
        if (c->marks[i] == FILE_SEARCHED) {
            c->marks[i] = FILE_UNUSED;
        }
    }
    c->has_searched = !c->is_joined;
    c->marks[c->file - files->items] = is_used ? FILE_USED : FILE_SEARCHED;
    catalog_close_file(c->catalog, c->file->source, &c->lines);
    c->file = nullptr;
}

void chain_close(struct chain *c)
{
    if (c->catalog != nullptr) {
        leave_file(c);
        xfree(c->marks);
        *c = (struct chain){};
    }
}

/* --- choosing the next file --- */

static enum fit fit_of(const struct chain *c, size_t i, struct point at)
{
    const struct archive_file *f = &c->run->files.items[i].f;
    bool is_unused = c->marks[i] == FILE_UNUSED;

    if (f->is_base || c->marks[i] == FILE_USED ||
        f->to.revision < at.revision) {
        return FIT_NONE;
    }
    /* An old-format file is worth reading even if it ends at our revision,
     * because it may still hold a change to users. */
    if (f->is_old && at.sum == 0) {
        return is_unused ? FIT_SAME_FORM : FIT_NONE;
    }
    if (f->is_old) {
        return is_unused && f->to.revision > at.revision ? FIT_OLD_FORM
                                                         : FIT_NONE;
    }
    if (point_equal(f->to, at)) {
        return FIT_NONE;
    }
    if (point_equal(f->from, at)) {
        return FIT_BEGINS;
    }
    bool may_have = !point_equal(f->from, f->to) || at.sum == 0;

    return is_unused && may_have ? FIT_INSIDE : FIT_NONE;
}

/* Break a tie between two files that fit equally well. If only part of a file
 * belongs to this run (is_cut), it may have been written by another fork of the
 * cluster and carry that fork's timestamps, so we prefer a whole file.
 * Otherwise we prefer the file that reaches the higher revision. */
static bool is_better(const struct archive_file *f,
                      const struct archive_file *than)
{
    if (f->is_cut != than->is_cut) {
        return than->is_cut;
    }
    return f->to.revision > than->to.revision;
}

/* Pick the best file to continue from `at`. The search starts at index `first`,
 * and ignores files that fit worse than `least`. Returns NULL if no file
 * qualifies. */
static const struct run_file *best_file(const struct chain *c, struct point at,
                                        size_t first, enum fit least)
{
    const struct run_files *files = &c->run->files;
    const struct run_file *best = nullptr;
    size_t end = run_files_find(files, at.revision + 1);

    for (size_t i = first; i < end; i++) {
        enum fit fit = fit_of(c, i, at);

        if (fit < least) {
            continue;
        }
        if (best == nullptr || fit > least ||
            is_better(&files->items[i].f, &best->f)) {
            best = &files->items[i];
            least = fit;
        }
    }
    return best;
}

/* Choose the file to read next from the position `at`. Returns NULL if the run
 * ends there, or if no usable file continues it. */
static const struct run_file *file_after(const struct chain *c, struct point at)
{
    const struct run_file *file = nullptr;

    if (at.sum != 0 && point_equal(at, c->run->tip)) {
        return nullptr;
    }
    /* Usually a file starts exactly at `at`. Try that first, to avoid scanning
     * all files. */
    if (at.sum != 0) {
        file = best_file(c, at, run_files_find(&c->run->files, at.revision),
                         FIT_BEGINS);
    }
    return file != nullptr ? file : best_file(c, at, 0, FIT_OLD_FORM);
}

/* Ask the objstore to prefetch c->file and the files that we expect to read
 * after it, so that downloads from S3 can run in parallel. We can predict the
 * order without opening the files, because a file's name shows where it starts
 * and ends. */
static void read_ahead(struct chain *c)
{
    const char *names[READ_AHEAD_FILES];
    const struct run_file *file = c->file;
    size_t n = 0;

    while (file != nullptr && n < ARRAY_LEN(names)) {
        struct point end = file->f.to;
        size_t first = run_files_find(&c->run->files, end.revision);

        names[n++] = file->f.name;
        file = end.sum == 0 ? nullptr : best_file(c, end, first, FIT_BEGINS);
    }
    objstore_read_ahead(c->catalog->objstore, names, n);
    c->n_announced = n;
}

static bool enter_file(struct chain *c)
{
    ASSERT(c->file == nullptr);
    if (c->catalog->rc < 0) {
        return false;
    }
    c->file = file_after(c, c->at);
    if (c->file == nullptr) {
        return false;
    }
    if (c->n_announced == 0 || c->lines.rc != ERR_EOF || c->has_searched) {
        read_ahead(c);
    }
    ASSERT(c->n_announced > 0);
    c->n_announced--;
    file_lines_open(&c->lines, c->catalog->objstore, &c->file->f);
    c->is_joined = false;
    return true;
}

/* --- reading the open file --- */

/* Return whether we have read the open file up to the chain's position. If the
 * file or the chain has no checksum, we can only compare revisions. */
static bool has_arrived(const struct chain *c)
{
    struct point at = c->lines.at;

    return at.revision == c->at.revision &&
           (at.sum == c->at.sum || c->at.sum == 0 || c->file->f.is_old);
}

static void end_of_file(struct chain *c)
{
    int rc = c->lines.rc;
    /* Old-format files were often cut short by a crash, so we do not report
     * that as damage. */
    bool is_usual = rc == ERR_EOF || (c->file->f.is_old && rc == ERR_TORN);

    if (!is_usual && c->damage.text[0] == '\0') {
        c->damage = c->lines.why;
    }
    if (rc == -EIO) {
        c->unread_to = max_u64(c->unread_to, c->file->f.to.revision);
    }
    c->is_wrong |= rc == ERR_CHANGED && c->is_joined;
    leave_file(c);
}

/* Return true to pass the line on to the caller, or false to skip it. */
static bool take_line(struct chain *c, const struct line *l)
{
    if (l->kind == LINE_USERS && l->is_old) {
        return legacy_take_users(&c->users, l, c->file->source->folder);
    }
    return c->is_joined && l->kind != LINE_BEGIN;
}

static void pass_line(struct chain *c, struct line *l)
{
    int64_t latest = l->latest;

    run_correct(c->run, l->is_old, l->revision, &l->second, &l->latest);
    if (l->kind == LINE_USERS && l->latest < latest) {
        /* A clock correction must not make the upper bound earlier here.
         * Corrections apply by revision, but a change to users has no revision
         * of its own, so it may have happened after the clock was fixed. */
        l->latest = latest;
    }
    if (l->second > c->second && (l->kind != LINE_USERS || l->sum != 0)) {
        c->second = l->second;
    }
    if (l->sum != 0) {
        c->users.revision = l->revision;
        c->users.second = l->second;
    }
    c->before = c->at;
    if (c->is_joined && l->kind != LINE_MARK && !l->is_followed) {
        c->at = c->lines.at;
        c->is_wrong = false;
    }
}

bool chain_next(struct chain *c, struct line *out)
{
    while (c->file != nullptr || enter_file(c)) {
        if (!c->is_joined && has_arrived(c)) {
            c->is_joined = true;
            if (!c->file->f.is_old) {
                c->at.sum = c->lines.at.sum;
            }
            *out = (struct line){.kind = LINE_BEGIN};
            return true;
        }
        if (!file_lines_next(&c->lines, out)) {
            end_of_file(c);
        } else if (!c->is_joined && out->revision > c->at.revision) {
            leave_file(c);
        } else if (take_line(c, out)) {
            pass_line(c, out);
            return true;
        }
    }
    return false;
}

void chain_reject(struct chain *c)
{
    ASSERT(c->file != nullptr);
    c->at = c->before;
    c->is_wrong = true;
    c->is_joined = true;
    leave_file(c);
}

int64_t chain_until(const struct chain *c)
{
    int64_t until = c->second;

    for (size_t i = 0; i < c->run->files.n; i++) {
        const struct archive_file *f = &c->run->files.items[i].f;
        bool ends_here = point_equal(f->to, c->at) ||
                         (f->is_old && f->to.revision == c->at.revision);

        if (!f->is_base && ends_here && f->until > until) {
            until = f->until;
        }
    }
    return until;
}
