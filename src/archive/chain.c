/* Opens the file that continues the chain best, and skips its lines up to the
 * current point. Marks on the files keep the search from looping. */

#include "src/archive/chain.h"

#include <errno.h>

#include "src/base/alloc.h"

/* Number of files that are announced to the depot at a time. */
#define READ_AHEAD_FILES 1024

enum chain_mark {
    FILE_UNUSED,
    FILE_SEARCHED, /* it lacked the current point */
    FILE_USED,
};

/* How well a file continues the chain, the worst first. */
enum fit {
    FIT_NONE,
    FIT_OLD_FORM,  /* the chain would lose its checksum */
    FIT_INSIDE,    /* the file may have the point among its lines */
    FIT_BEGINS,    /* the file begins at the point */
    FIT_SAME_FORM, /* the chain is in the old form, and stays in it */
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

    if (c->file == NULL) {
        return;
    }
    bool is_used = c->is_joined || (c->lines.rc < 0 && c->lines.rc != ERR_EOF);

    /* A file that has begun at a later step may have the new point. */
    for (size_t i = 0; c->is_joined && c->has_searched && i < files->n; i++) {
        c->marks[i] = c->marks[i] == FILE_SEARCHED ? FILE_UNUSED : c->marks[i];
    }
    c->has_searched = !c->is_joined;
    c->marks[c->file - files->items] = is_used ? FILE_USED : FILE_SEARCHED;
    catalog_close_file(c->catalog, c->file->source, &c->lines);
    c->file = NULL;
}

void chain_close(struct chain *c)
{
    if (c->catalog != NULL) {
        leave_file(c);
        xfree(c->marks);
        *c = (struct chain){0};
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
    if (f->is_old && at.sum == 0) { /* even its last revision may have users */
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

/* A file that was cut may be from another fork, and have the times of that. */
static bool is_better(const struct archive_file *f,
                      const struct archive_file *than)
{
    return f->is_cut != than->is_cut ? than->is_cut
                                     : f->to.revision > than->to.revision;
}

/* Return the best file from the index `first` on with at least the fit `least`,
 * or NULL. */
static const struct run_file *best_file(const struct chain *c, struct point at,
                                        size_t first, enum fit least)
{
    const struct run_files *files = &c->run->files;
    const struct run_file *best = NULL;
    size_t end = run_files_find(files, at.revision + 1);

    for (size_t i = first; i < end; i++) {
        enum fit fit = fit_of(c, i, at);

        if (fit < least) {
            continue;
        }
        if (best == NULL || fit > least ||
            is_better(&files->items[i].f, &best->f)) {
            best = &files->items[i];
            least = fit;
        }
    }
    return best;
}

/* Return the file with which to continue from `at`, or NULL. */
static const struct run_file *file_after(const struct chain *c, struct point at)
{
    const struct run_file *file = NULL;

    if (at.sum != 0 && point_equal(at, c->run->tip)) {
        return NULL;
    }
    if (at.sum != 0) { /* the usual case needs no search through all files */
        file = best_file(c, at, run_files_find(&c->run->files, at.revision),
                         FIT_BEGINS);
    }
    return file != NULL ? file : best_file(c, at, 0, FIT_OLD_FORM);
}

/* Announce c->file and those that follow it by their names, so that a bucket
 * fetches several at once. */
static void read_ahead(struct chain *c)
{
    const char *names[READ_AHEAD_FILES];
    const struct run_file *file = c->file;
    size_t n = 0;

    while (file != NULL && n < ARRAY_LEN(names)) {
        struct point end = file->f.to;
        size_t first = run_files_find(&c->run->files, end.revision);

        names[n++] = file->f.name;
        file = end.sum == 0 ? NULL : best_file(c, end, first, FIT_BEGINS);
    }
    depot_read_ahead(c->catalog->depot, names, n);
    c->n_announced = n;
}

static bool enter_file(struct chain *c)
{
    c->file = c->catalog->rc < 0 ? NULL : file_after(c, c->at);
    if (c->file == NULL) {
        return false;
    }
    if (c->n_announced == 0 || c->lines.rc != ERR_EOF || c->has_searched) {
        read_ahead(c);
    }
    c->n_announced--;
    file_lines_open(&c->lines, c->catalog->depot, &c->file->f);
    c->is_joined = false;
    return true;
}

/* --- the lines of the open file --- */

/* Return whether the open file has arrived at the point of the chain. Without
 * checksums, only the revisions can be compared. */
static bool has_arrived(const struct chain *c)
{
    struct point at = c->lines.at;

    return at.revision == c->at.revision &&
           (at.sum == c->at.sum || c->at.sum == 0 || c->file->f.is_old);
}

static void end_of_file(struct chain *c)
{
    int rc = c->lines.rc;
    /* A crash has left many old files with an incomplete end. */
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

/* Return whether a line of the open file is to be returned. */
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
        l->latest = latest; /* the step may be later than the correction */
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
    while (c->file != NULL || enter_file(c)) {
        if (!c->is_joined && has_arrived(c)) {
            c->is_joined = true;
            c->at.sum = c->file->f.is_old ? c->at.sum : c->lines.at.sum;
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
