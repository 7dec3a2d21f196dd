/* Answers a query that asks for a list of changes. We walk through the history
 * (history_walk.h), and pass each change after q->since to the callback q->cb.
 * The walk comes in *legs*, which are stretches that we can replay without a
 * break. Where a gap or a restore separates two legs, we add a note for the
 * user. */

#include <inttypes.h>

#include "src/archive/point_in_time_state.h"
#include "src/archive/history_walk.h"
#include "src/base/alloc.h"
#include "src/kv/revision_times.h"

struct change_list {
    struct reading *r;
    struct walk walk;
    /* If a change has no exact time, we cannot tell whether it was made before
     * q->since. We keep it here until a later line settles the question. */
    struct buf held;
    /* The range of held changes that we may not simply pass on. If no later
     * line settles their time, we refuse the query. */
    struct doubt doubt;
    /* The last leg ended before the last revision of its run. */
    bool is_cut_short;
    int64_t until; /* when the last state of that leg ended; 0 if unknown */
};

/* --- changes --- */

static void pass(struct change_list *list, const struct kv_change *c,
                 const struct line *l)
{
    struct reading *r = list->r;

    r->has_passed = true;
    r->lacks_base |= list->walk.replay.playback.is_partial;
    r->out->is_expired = l->is_expired && l->by.len == 0;
    r->out->is_revoked = l->is_expired && l->by.len > 0;
    r->out->may_be_expired =
        l->is_old && c->is_deletion && c->before.numbers.lease != 0;
    r->q->cb(r->q->arg, c, l->second, author_from_stored(l->by, l->is_expired));
}

/* Save a change in list->held. It takes two packed lines: one with the key's
 * new value, and one with its previous value. */
static void hold(struct change_list *list, const struct kv_change *c,
                 const struct line *l)
{
    struct line before = {.kind = LINE_MARK};

    if (c->has_before) {
        before = (struct line){.kind = LINE_PUT, .pair = c->before};
    }
    line_pack(&list->held, l);
    line_pack(&list->held, &before);
}

static void pass_held(struct change_list *list)
{
    struct bytes in = buf_bytes(&list->held);
    struct line before;
    struct line l;

    while (line_unpack(&in, &l) && line_unpack(&in, &before)) {
        struct kv_change c = {.revision = l.revision,
                              .is_deletion = l.kind == LINE_DELETION,
                              .pair = l.pair,
                              .has_before = before.kind == LINE_PUT,
                              .before = before.pair};

        pass(list, &c, &l);
    }
    buf_reset(&list->held);
}

/* Discard the held changes. We have found a later line that is from before
 * q->since, so they must be from before it too. */
static void drop_held(struct change_list *list)
{
    buf_reset(&list->held);
    list->doubt = (struct doubt){};
}

/* Implements playback_cb. */
static void on_change(void *arg, const struct kv_change *c,
                      const struct line *l)
{
    struct change_list *list = arg;
    const struct archive_query *q = list->r->q;
    enum line_order order = line_order(l, &list->walk.since);

    if (order == ORDER_BEFORE && !list->r->has_passed) {
        drop_held(list);
    } else if (order == ORDER_UNCERTAIN && !list->r->has_passed) {
        hold(list, c, l);
        if (l->second != 0 || q->needs_times) {
            doubt_add(&list->doubt, l);
        }
    } else if (list->doubt.first == 0) {
        pass_held(list);
        pass(list, c, l);
    }
}

static void list_leg(struct change_list *list)
{
    struct walk *w = &list->walk;
    const struct line *l = &w->replay.line;

    while (!reading_is_over(list->r) && walk_line(w)) {
        bool is_step = l->sum != 0;

        if (is_step && line_order(l, &w->since) == ORDER_BEFORE) {
            drop_held(list);
        }
    }
    replayer_end(&w->replay);
    uint64_t revision = w->replay.point.revision;
    bool lacks_lines = !replayer_is_complete(&w->replay) && revision < w->limit;

    list->r->lacks_lines |= lacks_lines;
    list->is_cut_short = lacks_lines && revision < w->replay.run->tip.revision;
    list->until = w->replay.until;
}

/* --- gaps and restores --- */

bool reading_add_hole(struct reading *r, uint64_t revision, int64_t until)
{
    const struct archive_moment *end = &r->q->until;

    if (!moment_is_last(end) &&
        (end->second != 0 ? end->second <= until : end->revision <= revision)) {
        return false;
    }
    if (!r->hole.exists) {
        r->hole = (struct hole){
            .exists = true, .after = revision, .has_earlier = r->has_passed};
    }
    r->hole.resumed = 0;
    return true;
}

/* Return whether `run` is the newest one, and has nothing but bases. A member
 * writes a base without waiting for the changes before it, so these may simply
 * not be due yet. */
static bool is_early_base(const struct run *run)
{
    for (size_t i = 0; i < run->files.n; i++) {
        if (!run->files.items[i].f.is_base) {
            return false;
        }
    }
    return run->previous != nullptr && run->next == nullptr;
}

/* Changes are missing between the last leg and the one that begins. */
static void add_gap(const struct change_list *list)
{
    struct reading *r = list->r;
    const struct walk *w = &list->walk;

    if (!r->q->allows_gaps &&
        reading_add_hole(r, w->left_at.revision, list->until)) {
        r->hole.resumed = w->replay.point.revision;
    }
}

/* Tell the user that changes are missing, from where our last replay stopped up
 * to `revision`. */
static void note_gap(const struct change_list *list, uint64_t revision)
{
    struct archive_state *out = list->r->out;
    uint64_t after = list->walk.left_at.revision;

    out->missing = list->walk.replay.point.revision;
    if (after < revision) {
        buf_printf(&out->notes,
                   "the changes after revision %" PRIu64 " and up to %" PRIu64
                   " are missing\n",
                   after, revision);
        if (!is_early_base(list->walk.replay.run)) {
            add_gap(list);
        }
    }
}

/* Return whether the walk starts early enough to include every change after
 * w->since. */
static bool begins_in_time(const struct walk *w)
{
    const struct replayer *r = &w->replay;

    if (r->point.revision <= REVISION_OF_NOTHING) {
        return true;
    }
    if (w->since.second == 0) {
        return r->point.revision <= w->since.revision;
    }
    if (r->base != nullptr && base_is_before(&r->base->f, &w->since)) {
        return true;
    }
    return r->run->origin != nullptr && !run_follows_gap(r->run) &&
           r->run->began < w->since.second;
}

static void note_late_beginning(const struct change_list *list)
{
    struct archive_state *out = list->r->out;

    out->missing = list->walk.replay.point.revision;
    buf_printf(&out->notes,
               "the archive begins after revision %" PRIu64
               ": earlier changes are missing\n",
               out->missing);
}

static void note_restore(const struct change_list *list)
{
    const struct reading *r = list->r;
    const struct walk *w = &list->walk;
    const struct run *run = w->replay.run;
    struct point origin = run->origin->point;
    AUTO_FREE char *path = run_history_path(r->all, run);
    AUTO_FREE char *parent = run_history_path(r->all, w->left);
    char began[TIME_TEXT_ZONE_SIZE];

    if (w->left_at.revision < origin.revision ||
        (origin.revision != 0 && !legacy_same_point(w->left_at, origin))) {
        note_gap(list, origin.revision);
    }
    buf_printf(&r->out->notes, "from %s on: %s, which was made from ",
               time_text_print_in(run->began, r->q->zone, began), path);
    if (origin.revision != 0) {
        buf_printf(&r->out->notes, "revision %" PRIu64 " of ", origin.revision);
    }
    buf_printf(&r->out->notes, "%s\n", parent);
    if (run_follows_gap(run) && !w->has_kept_store) {
        note_late_beginning(list);
        add_gap(list);
    }
}

/* Return the revision that `run` had at the moment `at`. If we cannot rebuild
 * that state, for example because it falls into a gap, we assume the last
 * revision that the cluster reached. */
static uint64_t revision_at(const struct runs *all, const struct run *run,
                            struct archive_moment at)
{
    AUTO(replayer_release)
    struct replayer then = {.all = all, .run = run, .at = at};
    uint64_t revision = run_history_end(run)->tip.revision;

    if (replayer_restore(&then) == REPLAY_DONE) {
        revision = then.point.revision;
    }
    return revision;
}

/* The walk has just crossed a restore. Return whether the state at q->since
 * included changes that this restore threw away. */
static bool is_since_lost(const struct change_list *list)
{
    const struct walk *w = &list->walk;
    uint64_t restored = w->replay.run->origin->point.revision;

    if (list->r->has_passed || restored == 0 ||
        w->left->cluster_index == w->replay.run->cluster_index) {
        return false;
    }
    if (w->since.second == 0) {
        return w->since.revision > restored;
    }
    if (w->since.second <= w->left->began) {
        return false;
    }
    return revision_at(list->r->all, w->left, w->since) > restored;
}

static int cross_boundary(const struct change_list *list, struct errmsg *em)
{
    const struct walk *w = &list->walk;

    if (w->replay.is_unproven) {
        return catalog_error(list->r->all->catalog, em);
    }
    if (list->is_cut_short) {
        add_gap(list);
    }
    switch (w->boundary) {
    case WALK_START:
        if (!begins_in_time(w)) {
            note_late_beginning(list);
        }
        break;
    case WALK_BASE:
        break;
    case WALK_GAP:
        note_gap(list, w->replay.point.revision);
        break;
    case WALK_RESTORE:
        ASSERT(w->left != nullptr);
        ASSERT(w->replay.run->origin != nullptr);
        note_restore(list);
        if (list->r->q->refuses_lost && is_since_lost(list)) {
            return reading_refuse_lost(list->r, w->replay.run, em);
        }
        break;
    }
    return 0;
}

int reading_list_changes(struct reading *r, struct errmsg *em)
{
    const struct archive_query *q = r->q;
    struct change_list list = {
        .r = r,
        .walk = {.replay = r->replay,
                 .since = q->only_checks_until ? q->until : q->since,
                 .allows_partial = true}};
    int rc = 0;

    list.walk.replay.cb = on_change;
    list.walk.replay.arg = &list;
    walk_init(&list.walk);
    while (rc == 0 && !reading_is_over(r) && walk_next_leg(&list.walk)) {
        rc = cross_boundary(&list, em);
        if (rc == 0) {
            list_leg(&list);
        }
    }
    chain_close(&list.walk.replay.chain);
    r->replay = list.walk.replay;
    r->lacks_base |= r->out->missing != 0;
    if (rc == 0 && list.doubt.first != 0) {
        rc = reading_refuse_doubt(r, &list.doubt, em);
    } else if (rc == 0) {
        pass_held(&list);
    }
    buf_release(&list.held);
    walk_release(&list.walk);
    return rc;
}
