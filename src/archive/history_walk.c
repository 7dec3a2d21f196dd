/* Replays the history that led up to a run of archive files (see
 * history_walk.h).
 *
 * This takes two passes. First we go backwards from the last run, across gaps
 * and restores, and collect the runs that we need. Then we replay them, oldest
 * first. */

#include "src/archive/history_walk.h"

/* --- choosing the runs to replay --- */

static bool begins_before(const struct run *run, const struct archive_moment *m)
{
    if (m->second != 0) {
        return run->began < m->second;
    }
    return run->first.revision <= m->revision;
}

/* A run is separated from the previous one either by a restore or by a gap in
 * the archive. Return true if it is a restore. */
static bool follows_restore(const struct run *run)
{
    return run->origin != nullptr &&
           (run->previous == nullptr || run_begins_at_origin(run, false));
}

static const struct run *run_before(const struct runs *all,
                                    const struct run *run)
{
    return follows_restore(run) ? run_parent(all, run) : run->previous;
}

uint64_t walk_last_revision(const struct runs *all, const struct run *last,
                            const struct run *run)
{
    uint64_t restored = 0;

    /* Wrong headers could lead us in a circle, so we limit the steps. */
    for (size_t i = 0; last != nullptr && i < all->n; i++) {
        if (last == run) {
            return restored != 0 ? restored : run->tip.revision;
        }
        restored = follows_restore(last) ? last->origin->point.revision : 0;
        last = run_before(all, last);
    }
    return 0;
}

void walk_init(struct walk *w)
{
    const struct run *run = w->replay.run;

    w->at = w->replay.at;
    w->stop = w->replay.stop;
    while (run != nullptr && !run_set_has(&w->todo, run)) {
        run_set_add(&w->todo, run);
        if (begins_before(run, &w->since)) {
            return;
        }
        run = run_before(w->replay.all, run);
    }
}

void walk_release(struct walk *w)
{
    run_set_release(&w->todo);
}

static const struct run *next_run(const struct walk *w)
{
    return w->todo.n == 0 ? nullptr : w->todo.items[w->todo.n - 1];
}

/* Move on to the next run, and work out where its replay has to stop. */
static void enter_run(struct walk *w)
{
    struct replayer *r = &w->replay;

    ASSERT(w->todo.n > 0);
    r->run = w->todo.items[--w->todo.n];
    const struct run *next = next_run(w);

    w->next_base = 0;
    if (next == nullptr) {
        r->at = w->at;
        r->stop = w->stop;
        return;
    }
    r->at = (struct archive_moment){};
    r->stop = (struct point){};
    if (!follows_restore(next)) {
        return;
    }
    if (next->origin->point.revision != 0) {
        r->at.revision = next->origin->point.revision;
        r->stop = next->origin->point;
    } else if (next->began != 0) {
        r->at.second = next->began + 1;
    }
}

/* --- starting a leg (a stretch of one run, replayed without a break) --- */

/* A stricter version of replayer_may_load. Changes to users do not create a
 * revision, so a base (a full backup) can have the same revision as r->stop and
 * still be newer. We would notice that too late, because a walk cannot start
 * over. So we accept a base at that revision only if its checksum matches
 * too. */
static bool may_load(const struct replayer *r, const struct run_file *file)
{
    bool may_be_after = r->stop.sum != 0 && !point_equal(file->f.to, r->stop) &&
                        file->f.to.revision == r->stop.revision;

    return replayer_may_load(r, file) && !may_be_after;
}

/* Find the oldest base that we may load and that is at `revision` or later.
 * Bases that the walk has already tried or passed are skipped. Returns NULL if
 * none is left. */
static const struct run_file *find_base(const struct walk *w, uint64_t revision)
{
    const struct run_files *files = &w->replay.run->files;

    for (size_t i = max_size(w->next_base, run_files_find(files, revision));
         i < files->n; i++) {
        if (may_load(&w->replay, &files->items[i])) {
            return &files->items[i];
        }
    }
    return nullptr;
}

/* Load the oldest base between the revisions `first` and `last`, inclusive. If
 * it cannot be read, try the next one. Returns false if none could be
 * loaded. */
static bool load_oldest(struct walk *w, uint64_t first, uint64_t last)
{
    const struct run_file *base;

    while ((base = find_base(w, first)) != nullptr &&
           base->f.to.revision <= last) {
        w->next_base = (size_t)(base - w->replay.run->files.items) + 1;
        if (replayer_load(&w->replay, base)) {
            return true;
        }
    }
    return false;
}

/* Load the newest base that is older than w->since. If it cannot be read, try
 * the one before it. Returns false if none could be loaded. */
static bool load_newest(struct walk *w)
{
    struct replayer *r = &w->replay;

    for (size_t i = r->run->files.n; i-- > 0;) {
        const struct run_file *file = &r->run->files.items[i];

        if (may_load(r, file) && base_is_before(&file->f, &w->since) &&
            replayer_load(r, file)) {
            w->next_base = i + 1;
            return true;
        }
    }
    return false;
}

static bool begin_run(struct walk *w)
{
    struct replayer *r = &w->replay;
    uint64_t first = r->run->first.revision;

    if (w->has_kept_store) {
        replayer_keep_store(r);
        return true;
    }
    if (load_newest(w) ||
        (!run_begins_empty(r->run) && load_oldest(w, first, first)) ||
        replayer_load_first(r)) {
        return true;
    }
    if (!w->allows_partial) {
        return load_oldest(w, first, UINT64_MAX);
    }
    const struct run_file *base = find_base(w, first);

    replayer_begin_partial(r);
    w->limit = base == nullptr ? UINT64_MAX : base->f.to.revision;
    return true;
}

/* Try to continue the current run from a later base. We need this in two cases:
 * the replay stopped early at a damaged file, or it started without a base, so
 * the store is missing the older keys. Returns true if a base was loaded. */
static bool resume_run(struct walk *w)
{
    struct replayer *r = &w->replay;
    bool was_partial = r->playback.is_partial;

    if (r->store == nullptr || (replayer_is_complete(r) && !was_partial) ||
        !load_oldest(w, r->point.revision, UINT64_MAX)) {
        return false;
    }
    w->has_kept_store = false;
    w->boundary =
        r->point.revision == w->left_at.revision ? WALK_BASE : WALK_GAP;
    return true;
}

bool walk_keeps_store(const struct walk *w)
{
    const struct replayer *r = &w->replay;
    const struct run *next = next_run(w);

    return next != nullptr && r->store != nullptr && r->chain.run == r->run &&
           !r->playback.is_partial && run_begins_at_origin(next, false) &&
           legacy_same_point(r->point, next->origin->point);
}

bool walk_next_leg(struct walk *w)
{
    struct replayer *r = &w->replay;

    w->left = r->store == nullptr ? nullptr : r->run;
    w->left_at = r->point;
    w->limit = UINT64_MAX;
    if (resume_run(w)) {
        return true;
    }
    while (w->todo.n > 0 && r->all->catalog->rc == 0) {
        w->has_kept_store = walk_keeps_store(w);
        enter_run(w);
        if (w->left == nullptr) {
            w->boundary = WALK_START;
        } else {
            w->boundary = follows_restore(r->run) ? WALK_RESTORE : WALK_GAP;
        }
        if (begin_run(w)) {
            return true;
        }
    }
    return false;
}

bool walk_line(struct walk *w)
{
    return replayer_line(&w->replay, w->limit);
}
