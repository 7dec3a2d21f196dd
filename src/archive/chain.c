/* Opens the file with the best rank (rank_of), and skips its lines up to the
 * current point. Leaves it as soon as a file with more trust begins. Marks on
 * the files keep the search from looping. */

#include "src/archive/chain.h"

#include "src/base/alloc.h"

enum chain_mark {
    FILE_UNUSED,
    FILE_SEARCHED, /* it lacked the current point */
    FILE_USED,
};

void chain_open(struct chain *c, struct histories *all, size_t history,
                struct point from)
{
    *c = (struct chain){.all = all,
                        .h = &all->items[history],
                        .at = from,
                        .index = SIZE_MAX,
                        .trust = TRUST_MAX,
                        .users = {.revision = from.revision},
                        .users_folder = SIZE_MAX};
    c->marks = xcalloc(c->h->n_files, sizeof(*c->marks));
}

static void leave_file(struct chain *c)
{
    if (c->index == SIZE_MAX) {
        return;
    }
    bool is_used = c->is_joined || (c->lines.rc < 0 && c->lines.rc != ERR_EOF);

    /* A file that has begun at a later step may have the new point. */
    for (size_t i = 0; c->is_joined && c->has_searched && i < c->h->n_files;
         i++) {
        c->marks[i] = c->marks[i] == FILE_SEARCHED ? FILE_UNUSED : c->marks[i];
    }
    c->has_searched = !c->is_joined;
    c->marks[c->index] = is_used ? FILE_USED : FILE_SEARCHED;
    histories_close_file(c->all, &c->lines);
    c->lines = (struct file_lines){0};
    c->index = SIZE_MAX;
}

void chain_close(struct chain *c)
{
    if (c->all != NULL) {
        leave_file(c);
        xfree(c->marks);
        *c = (struct chain){0};
    }
}

/* --- choosing the next file --- */

/* Return the rank of a file of the new form that `begins` with the current
 * point, or may have it later. */
static uint64_t rank_for(uint64_t trust, bool begins)
{
    return 2 + 2 * trust + begins;
}

/* Return how well a file continues the chain, or 0 if it cannot. */
static uint64_t rank_of(const struct chain *c, size_t i)
{
    const struct archive_file *f = &c->h->files[i].f;

    if (f->is_base || c->marks[i] == FILE_USED ||
        f->to.revision < c->at.revision) {
        return 0;
    }
    if (f->is_old) { /* its end may have users */
        return c->marks[i] == FILE_SEARCHED ? 0
               : c->at.sum == 0             ? UINT64_MAX
                                            : f->to.revision > c->at.revision;
    }
    bool begins = point_equal(f->from, c->at);
    bool may_have = c->marks[i] != FILE_SEARCHED &&
                    (!point_equal(f->from, f->to) || c->at.sum == 0);

    return !point_equal(f->to, c->at) && (begins || may_have)
               ? rank_for(c->h->files[i].trust, begins)
               : 0;
}

/* A file that was cut is from another fork, and has the times of that one. */
static bool goes_further(const struct archive_file *f,
                         const struct archive_file *than)
{
    return f->to.revision != than->to.revision
               ? f->to.revision > than->to.revision
               : f->is_cut < than->is_cut;
}

/* Find the best of the files from `first` on, and then the one that goes
 * furthest. Returns SIZE_MAX if none has at least the rank `least`. */
static size_t choose_file(const struct chain *c, size_t first, uint64_t least)
{
    const struct history_file *files = c->h->files;
    size_t best = SIZE_MAX;

    for (size_t i = first;
         i < c->h->n_files && files[i].f.from.revision <= c->at.revision; i++) {
        uint64_t rank = rank_of(c, i);

        if (rank > least ||
            (rank == least &&
             (best == SIZE_MAX || goes_further(&files[i].f, &files[best].f)))) {
            best = i;
            least = rank;
        }
    }
    return best;
}

/* Find a file with at least that `trust` which begins at the current point. */
static size_t choose_beginning(struct chain *c, uint64_t trust)
{
    const struct archive_history *h = c->h;

    while (c->ahead < h->n_files &&
           h->files[c->ahead].f.from.revision < c->at.revision) {
        c->ahead++;
    }
    return c->at.sum == 0 ? SIZE_MAX
                          : choose_file(c, c->ahead, rank_for(trust, true));
}

/* Return when another process with no less trust was first at the end of
 * `file`, or 0. */
static int64_t reached_at(const struct archive_history *h,
                          const struct history_file *file)
{
    uint64_t end = file->f.to.revision;

    for (size_t i = history_files_find(h->files, h->n_files, end);
         i < h->n_files && h->files[i].f.from.revision == end; i++) {
        const struct history_file *next = &h->files[i];

        if (next->folder != file->folder && next->f.since != 0 &&
            next->trust >= file->trust && !file->f.is_old &&
            point_equal(next->f.from, file->f.to)) {
            return next->f.since;
        }
    }
    return 0;
}

/* Return until when the named folder had no change after the current point, if
 * `next` is from another process with less trust. Otherwise return 0. */
static int64_t named_until(const struct chain *c,
                           const struct history_file *next)
{
    int64_t until = 0;

    for (size_t i = 0; !next->is_named && i < c->h->n_files; i++) {
        const struct history_file *f = &c->h->files[i];

        if (f->is_named && f->trust > next->trust && !f->f.is_base &&
            c->at.sum != 0 && point_equal(f->f.to, c->at) &&
            f->f.until > until) {
            until = f->f.until;
        }
    }
    return until;
}

static size_t choose_next(struct chain *c)
{
    size_t i = choose_beginning(c, c->trust); /* usually there is one */

    return i != SIZE_MAX ? i : choose_file(c, 0, 1);
}

static bool enter_file(struct chain *c)
{
    const struct archive_history *h = c->h;

    c->index = choose_next(c);
    if (c->index == SIZE_MAX || c->all->rc < 0) {
        c->index = SIZE_MAX;
        return false;
    }
    file_lines_open(&c->lines, c->all->depot, &h->files[c->index].f);
    c->reached_at = reached_at(h, &h->files[c->index]);
    if (h->files[c->index].trust < c->trust) {
        c->not_before = named_until(c, &h->files[c->index]);
    }
    c->trust = h->files[c->index].trust;
    c->is_joined = false;
    return true;
}

/* Leave the open file for a better one. It may still be needed after that. */
static void maybe_give_way(struct chain *c)
{
    size_t index = c->index;

    if (index != SIZE_MAX && choose_beginning(c, c->trust + 1) != SIZE_MAX) {
        leave_file(c);
        c->marks[index] = FILE_UNUSED;
    }
}

/* --- the lines of the open file --- */

/* Return whether the open file has arrived at the point of the chain. Without
 * checksums, only the revisions can be compared. */
static bool has_arrived(const struct chain *c)
{
    struct point at = c->lines.at;

    return at.revision == c->at.revision &&
           (at.sum == c->at.sum || c->at.sum == 0 || c->lines.f->is_old);
}

/* Return whether users of the old form are newer than the last ones. They are
 * repeated in later files, and each member has written them with its own
 * time. */
static bool take_old_users(struct chain *c, const struct line *l)
{
    size_t folder = c->h->files[c->index].folder;

    if (l->revision < c->users.revision ||
        (l->revision == c->users.revision && folder != c->users_folder &&
         l->second <= c->users.second)) {
        return false;
    }
    c->users = (struct line){.revision = l->revision, .second = l->second};
    c->users_folder = folder;
    return true;
}

static void end_of_file(struct chain *c)
{
    int rc = c->lines.rc;

    /* The last write before a crash has left the end of an old file. */
    if (rc != ERR_EOF && c->damage.text[0] == '\0' &&
        !(c->lines.f->is_old && rc == ERR_TORN)) {
        c->damage = c->lines.why;
    }
    c->is_wrong |= rc == ERR_CHANGED && c->is_joined;
    leave_file(c);
}

static void pass_line(struct chain *c, struct line *l)
{
    int64_t latest = l->latest;

    history_correct(c->h, c->lines.f->is_old, l->revision, &l->second,
                    &l->latest);
    if (l->kind == LINE_USERS && l->latest < latest) {
        l->latest = latest; /* the step may be later than the correction */
    }
    /* A fork has repeated the change, and only knows when it did so. */
    if (c->reached_at != 0 && l->second > c->reached_at + HISTORY_OVERLAP_S) {
        l->second = c->second;
    }
    /* A copy has made the change while the named machine was still quiet. */
    if (l->second != 0 && l->second < c->not_before) {
        l->second = c->not_before;
        l->latest =
            l->latest != 0 && l->latest < l->second ? l->second : l->latest;
    }
    if (l->second > c->second && (l->kind != LINE_USERS || l->sum != 0)) {
        c->second = l->second;
    }
    if (l->sum != 0) {
        c->users = (struct line){.revision = l->revision, .second = l->second};
    }
    c->before = c->at;
    if (c->is_joined && l->kind != LINE_MARK && !l->is_followed) {
        c->at = c->lines.at;
        c->is_wrong = false;
    }
}

bool chain_next(struct chain *c, struct line *out)
{
    maybe_give_way(c);
    while (c->index != SIZE_MAX || enter_file(c)) {
        if (!c->is_joined && has_arrived(c)) {
            c->is_joined = true;
            c->at.sum = c->lines.f->is_old ? c->at.sum : c->lines.at.sum;
            *out = (struct line){.kind = LINE_BEGIN};
            return true;
        }
        if (!file_lines_next(&c->lines, out)) {
            end_of_file(c);
        } else if (!c->is_joined && out->revision > c->at.revision) {
            leave_file(c);
        } else if (out->kind == LINE_USERS && out->sum == 0
                       ? take_old_users(c, out)
                       : c->is_joined && out->kind != LINE_BEGIN) {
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

int64_t chain_second_of(struct histories *all, size_t history,
                        struct point from, struct point to)
{
    struct chain c;
    struct line l;

    chain_open(&c, all, history, from);
    while (!point_equal(c.at, to) && c.at.revision <= to.revision &&
           chain_next(&c, &l)) {
    }
    int64_t second = point_equal(c.at, to) ? c.second : 0;

    chain_close(&c);
    return second;
}

/* --- the end of the chain --- */

/* Return whether a file that may have the point `p` has it by its name. Names
 * do not show the steps at their first and last revision. */
static bool surely_has(const struct archive_file *f, struct point p)
{
    return f->is_old || p.sum == 0 || point_equal(f->from, p) ||
           (f->from.revision < p.revision && p.revision < f->to.revision);
}

/* Go to the end of the open or the next file, unless it must be read. */
static bool skip_file(struct chain *c)
{
    bool is_open = c->index != SIZE_MAX;
    size_t i = is_open ? c->index : choose_next(c);
    const struct history_file *file = i == SIZE_MAX ? NULL : &c->h->files[i];

    if (file == NULL || file->is_bad ||
        !(is_open ? c->is_joined : surely_has(&file->f, c->at))) {
        return false;
    }
    c->index = i;
    c->is_joined = true;
    c->trust = file->trust;
    c->before = c->at;
    c->at = file->f.to;
    leave_file(c);
    return true;
}

/* Return whether h->dir, with which a listed moment is restored, has `f`. */
static bool is_in_dir(const struct chain *c, const struct history_file *f)
{
    char *path = histories_path(c->all, f->f.name);
    bool is = archive_is_below(path, c->h->dir) ||
              strcmp(c->h->dir, c->all->depot->location) == 0;

    xfree(path);
    return is;
}

/* Return whether a file may be from another machine than the rest of the
 * history: the user has not named it, or its process has written a fork. */
static bool may_be_of_copy(const struct chain *c, const struct history_file *f)
{
    bool may = c->h->is_named && !f->is_named;

    for (size_t i = 0; i < c->all->n && f->folder != c->h->last->folder; i++) {
        may |= c->all->items[i].last->folder == f->folder;
    }
    return may || (c->is_listed && c->h->last->is_named && !is_in_dir(c, f));
}

int64_t chain_until(const struct chain *c)
{
    /* Before a gap, a copy may have stayed at this point for longer. */
    bool is_end = c->at.sum == 0 || point_equal(c->at, c->h->last->f.to);
    int64_t until = c->second;

    for (size_t i = 0; i < c->h->n_files; i++) {
        const struct archive_file *f = &c->h->files[i].f;

        if (!f->is_base && f->until > until &&
            (point_equal(f->to, c->at) ||
             (f->is_old && f->to.revision == c->at.revision)) &&
            (is_end || !may_be_of_copy(c, &c->h->files[i]))) {
            until = f->until;
        }
    }
    return until;
}

int64_t chain_skip_all(struct chain *c)
{
    struct line l;

    c->is_listed = true;
    c->before = c->at;
    while (skip_file(c) || chain_next(c, &l)) {
    }
    int64_t until = chain_until(c);

    if (until == c->second) { /* no name has a time that counts */
        int64_t last = chain_second_of(c->all, (size_t)(c->h - c->all->items),
                                       c->before, c->at);

        until = last > until ? last : until;
    }
    return until;
}
