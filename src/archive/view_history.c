/* Loads a cluster's history into one store (see view_history.h).
 *
 * We find the newest cluster that continues the requested state, and replay
 * everything that led up to it (history_walk.h). The walk comes in *legs*,
 * which are stretches that we can replay without a break. After a gap we start
 * again with a new store, unless we already have the requested state. */

#include "src/archive/view_history.h"

#include <inttypes.h>

#include "src/archive/timeline_choice.h"
#include "src/archive/history_walk.h"
#include "src/archive/related_clusters.h"
#include "src/base/alloc.h"

/* We check the store's memory use once in this many lines. */
#define LINES_PER_CHECK 1024

/* revision_times_set_time needs a Raft term. The archive does not record terms,
 * so we always pass this one. */
#define TERM 1

struct loading {
    const struct timeline_query *q;
    const struct runs *all;
    struct timeline *out;
    struct walk walk;
    int64_t until;        /* when the last state that we replayed ended */
    uint64_t last_origin; /* last revision in out->origins */
    /* The time that we gave to the first state. It is reset to 0 once we add
     * the next revision. */
    int64_t first_second;
    size_t n;     /* number of lines read */
    bool is_over; /* we ran out of memory, and stopped loading */
    bool is_cut;  /* we dropped the oldest changes to save memory */
};

/* Tell the user that some changes are left out, and why. `side` is "after" or
 * "up to", and says on which side of `revision` they lie. */
static void note_left_out(struct loading *l, const char *side,
                          uint64_t revision, const char *why)
{
    buf_printf(&l->out->notes,
               "the changes %s revision %" PRIu64 " are left out, because %s\n",
               side, revision, why);
}

/* --- loading archived changes --- */

/* Set the time for the revisions that we add next. They were made between
 * `earliest` and `latest`. Pass 0 if the time is unknown. */
static void set_time(struct loading *l, int64_t earliest, int64_t latest)
{
    struct revision_times *o = &l->out->origins;
    struct clock_time t = {(uint64_t)earliest, (uint64_t)latest, CLOCK_USUAL};

    /* A change without a time is at least as new as the previous change. */
    if (earliest == 0) {
        t = (struct clock_time){o->second, UINT32_MAX, CLOCK_USUAL};
    }
    revision_times_set_time(o, clock_time_pack(&t), TERM, l->last_origin);
}

static void add_origin(struct loading *l, uint64_t revision,
                       const struct line *line)
{
    if (l->out->origins.second != 0 && revision > l->last_origin) {
        revision_times_add(&l->out->origins, revision, line->by,
                           line->is_expired);
        l->last_origin = revision;
    }
}

/* Discard the times that we have recorded, and start again with `revision` as
 * the first state. `second` is its time, or 0 if unknown. */
static void begin_times(struct loading *l, uint64_t revision, int64_t second)
{
    revision_times_release(&l->out->origins);
    revision_times_init(&l->out->origins);
    l->last_origin = 0;
    l->first_second = second;
    if (second != 0) {
        set_time(l, second, second);
        add_origin(l, revision, &(struct line){});
    }
}

/* Record when and by whom a revision was made. If we started from a base, we
 * dated the first state by its upload, which may be later than the next
 * revision. In that case we move the first state's time back. */
static void add_revision(struct loading *l, const struct line *line)
{
    if (line->second != 0 && line->second < l->first_second) {
        begin_times(l, l->last_origin, line->second);
    }
    l->first_second = 0;
    set_time(l, line->second, line->latest);
    add_origin(l, line->revision, line);
}

/* Implements playback_cb. */
static void on_change(void *arg, const struct kv_change *,
                      const struct line *line)
{
    add_revision(arg, line);
}

/* Keep the store within its memory limit. While we have not reached
 * q->revision, we make room by dropping the oldest changes. After that, we
 * return false to stop loading. */
static bool has_room(struct loading *l)
{
    struct kvstore *s = l->walk.replay.store;
    uint64_t revision = l->walk.replay.point.revision;
    bool is_before = revision < l->q->revision;
    uint64_t most = l->q->bytes_max / 4 * (is_before ? 3 : 4);
    uint64_t since;

    if (++l->n % LINES_PER_CHECK != 0 || kvstore_memory(s) < most) {
        return true;
    }
    if (!is_before) {
        note_left_out(l, "after", revision, "they need too much memory");
        l->is_over = true;
        return false;
    }
    since = kvstore_revision_for(s, kvstore_history_bytes(s) / 2);
    if (kvstore_compact(s, since) == 0) {
        kvstore_tidy(s, SIZE_MAX);
        revision_times_forget(&l->out->origins, since);
        l->is_cut = true;
    }
    return true;
}

/* --- replaying the history --- */

static const char *cause_of_gap(const struct loading *l)
{
    return l->all->catalog->n_skipped > 0 ? "a file cannot be read"
                                          : "files are missing in the archive";
}

/* Record the time at which we pass from a cluster to `child`, which was
 * restored from it. Between the restored state and the start of `child`, the
 * old cluster had different states or was down, so we mark that period as
 * uncertain. Any later time belongs to `child`, even if the old cluster was
 * still running. */
static void enter_child(struct loading *l, const struct run *child)
{
    int64_t until = l->until != 0 ? l->until : l->out->origins.second;
    int64_t began = child->began != 0 ? child->began : until;

    if (began < l->out->origins.second && l->first_second == 0) {
        /* The old cluster's clock was ahead. Times must never decrease, so we
         * discard the earlier ones. */
        begin_times(l, child->first.revision, began);
    } else if (until != 0) {
        add_revision(l, &(struct line){.revision = child->first.revision,
                                       .second = began < until ? began : until,
                                       .latest = began});
    }
}

/* Tell the user if `parent` had later changes that were thrown away when
 * `child` was restored from it. */
static void note_lost(struct loading *l, const struct run *parent,
                      const struct run *child)
{
    uint64_t restored = child->origin->point.revision;

    if (restored == 0 || run_history_end(parent)->tip.revision <= restored) {
        return;
    }
    AUTO_FREE char *from = run_history_path(l->all, parent);
    AUTO_FREE char *to = run_history_path(l->all, child);

    buf_printf(&l->out->notes,
               "the changes in %s after revision %" PRIu64
               " are left out, because %s continues from this revision\n",
               from, restored, to);
}

static void begin_leg(struct loading *l)
{
    const struct walk *w = &l->walk;
    const struct replayer *r = &w->replay;

    if (w->boundary == WALK_RESTORE) {
        ASSERT(w->left != nullptr);
        ASSERT(r->run->origin != nullptr);
        note_lost(l, w->left, r->run);
    }
    if (w->has_kept_store) {
        enter_child(l, r->run);
        return;
    }
    if (w->boundary != WALK_START) {
        note_left_out(l, "up to", w->left_at.revision, cause_of_gap(l));
    }
    kvstore_keep_loaded(r->store);
    begin_times(l, r->point.revision,
                r->base != nullptr ? r->base->f.until : r->run->began);
}

/* Return the time until which the replayed state was current. If we stopped at
 * a state that was later restored, we read on to find the time of the next
 * change. */
static int64_t end_of_leg(struct replayer *r)
{
    struct line next;

    while (r->stop.sum != 0 && point_equal(r->chain.at, r->stop) &&
           chain_next(&r->chain, &next)) {
        if (next.second != 0) {
            return next.second;
        }
    }
    return r->until;
}

/* Replay the history into the store. The requested state is in the run `shown`.
 * Once we have passed that state, we stop at the first gap. */
static void load_legs(struct loading *l, const struct run *shown)
{
    struct walk *w = &l->walk;
    struct replayer *r = &w->replay;
    bool has_state = false;

    while (!l->is_over && (!has_state || walk_keeps_store(w)) &&
           walk_next_leg(w)) {
        begin_leg(l);
        while (has_room(l) && walk_line(w)) {
        }
        replayer_end(r);
        l->until = l->is_over ? r->second : end_of_leg(r);
        has_state |= r->run == shown && r->point.revision >= l->q->revision;
    }
    bool is_whole =
        w->todo.n == 0 && r->run->next == nullptr && replayer_is_complete(r);

    if (!is_whole && !l->is_over && has_state) {
        note_left_out(l, "after", r->point.revision, cause_of_gap(l));
    }
    if (is_whole && l->until == r->run->until) {
        l->out->second = run_last_second(r->run, l->q->now);
    } else {
        l->out->second = l->until;
    }
}

/* --- the runs of the walk --- */

static bool has_path(const struct runs *all, const struct run *run,
                     const char *path)
{
    AUTO_FREE char *own = run_path(all, run);
    AUTO_FREE char *history = run_history_path(all, run);

    return strcmp(own, path) == 0 || strcmp(history, path) == 0;
}

/* Find the run that contains the requested state, or return NULL. We prefer the
 * run with the path q->history. But paths can change as the archive grows, so
 * we also accept another run with the same revision and checksum. */
static const struct run *find_shown(const struct loading *l)
{
    struct point point = {l->q->revision, l->q->sum};
    const struct run *found = nullptr;

    for (size_t i = l->all->n; i-- > 0;) {
        const struct run *run = &l->all->items[i];

        if (point.revision < run->first.revision ||
            point.revision > run->tip.revision ||
            (point.sum != 0 && !run_has_point(l->all, run, point))) {
            continue;
        }
        if (has_path(l->all, run, l->q->history)) {
            return run;
        }
        if (found == nullptr && point.sum != 0 && !point_is_first(point)) {
            found = run;
        }
    }
    return found;
}

/* If a restored cluster has replaced `run`, follow it, and repeat this for that
 * cluster. We only follow restores from q->revision or later, because they
 * include the requested state. Returns the last run that we reach. */
static const struct run *find_last(const struct loading *l,
                                   const struct run *run)
{
    for (size_t i = l->all->n; i-- > 0;) {
        const struct run *child = &l->all->items[i];

        if (run_begins_at_origin(child, false) && !child->may_be_trial &&
            child->origin->point.revision >= l->q->revision &&
            run_precedes(l->all, run, child) &&
            run_parent(l->all, child) == run &&
            related_may_succeed(l->all, child, run) &&
            run_plain_end(l->all, child) == nullptr) {
            return find_last(l, child);
        }
    }
    return run;
}

static void load(struct loading *l)
{
    const struct run *shown = find_shown(l);
    struct replayer *r = &l->walk.replay;

    if (shown == nullptr) {
        return;
    }
    *r = (struct replayer){.all = l->all,
                           .run = find_last(l, shown),
                           .cb = on_change,
                           .arg = l,
                           .notes = &l->out->notes};
    l->walk.since.second = 1; /* start as early as possible */
    walk_init(&l->walk);
    load_legs(l, shown);
    if (l->is_cut) {
        note_left_out(l, "up to", kvstore_compacted(r->store),
                      "they need too much memory");
    }
    if (!r->is_unproven) {
        l->out->store = r->store;
        r->store = nullptr;
    }
    replayer_release(r);
    walk_release(&l->walk);
}

void timeline_read(const struct timeline_query *q, struct timeline *out)
{
    AUTO(catalog_release) struct catalog catalog = {};
    struct runs all;
    struct errmsg em;
    int rc = catalog_open(q->fs, q->s3, q->keys, q->dir, &catalog, &em);

    *out = (struct timeline){.store = nullptr};
    revision_times_init(&out->origins);
    if (rc == 0) {
        runs_find(&catalog, &all);
        load(&(struct loading){.q = q, .all = &all, .out = out});
        runs_release(&all);
        rc = catalog_error(&catalog, &em);
    }
    if (rc < 0 && strstr(buf_cstr(&out->notes), em.text) == nullptr) {
        buf_printf(&out->notes, "%s\n", em.text);
    }
}
