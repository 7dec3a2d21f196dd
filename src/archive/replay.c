/* Reading one history of an archive. See replay.h.
 *
 * The data at a given time is restored from the newest base before that time,
 * and the changes after this base (chain.h, playback.h).
 *
 * To list changes, reading begins at the newest base before the first of them.
 * If changes are missing, it continues at the next base. */

#include "src/archive/replay.h"

#include <inttypes.h>

#include "src/base/alloc.h"
#include "src/kv/users.h"

/* Return whether a change was made before the time in `m`, or up to the
 * revision in `m`. */
static bool is_before(int64_t second, uint64_t revision,
                      const struct archive_moment *m)
{
    return m->second != 0 ? second < m->second
                          : m->revision == 0 || revision <= m->revision;
}

enum order {
    BEFORE, /* before the requested time, or up to the requested revision */
    UNCERTAIN,
    AFTER,
};

static enum order order_of(const struct line *l, const struct archive_moment *m)
{
    if (m->second == 0 || l->second >= m->second) {
        return is_before(l->second, l->revision, m) ? BEFORE : AFTER;
    }
    return l->second == 0 || l->latest >= m->second ? UNCERTAIN : BEFORE;
}

static void add_doubt(struct doubt *d, const struct line *l)
{
    if (d->first == 0) {
        *d = (struct doubt){.first = l->revision, .from = l->second};
    }
    d->last = l->revision;
    d->until = l->latest > d->until ? l->latest : d->until;
}

/* --- passing on archived changes --- */

static void pass(struct reading *r, const struct kv_change *c,
                 const struct line *l)
{
    r->has_passed = true;
    r->was_partial |= r->playback.is_partial;
    r->out->is_expired = l->is_expired;
    r->out->may_be_expired =
        l->is_old && c->is_deletion && c->before.numbers.lease != 0;
    r->q->cb(r->q->arg, c, l->second, l->by);
}

/* Add a change to r->held, as two lines: the key with its new value, and the
 * key with its previous value. */
static void hold(struct reading *r, const struct kv_change *c,
                 const struct line *l)
{
    struct line before = {.kind = LINE_MARK};

    if (c->has_before) {
        before = (struct line){.kind = LINE_PUT, .pair = c->before};
    }
    line_pack(&r->held, l);
    line_pack(&r->held, &before);
}

void reading_pass_held(struct reading *r)
{
    struct bytes in = buf_bytes(&r->held);
    struct line before;
    struct line l;

    while (line_unpack(&in, &l) && line_unpack(&in, &before)) {
        struct kv_change c = {.revision = l.revision,
                              .is_deletion = l.kind == LINE_DELETION,
                              .pair = l.pair,
                              .has_before = before.kind == LINE_PUT,
                              .before = before.pair};

        pass(r, &c, &l);
    }
    buf_reset(&r->held);
}

/* Forget the held changes, because a later line is from before q->since. */
static void drop_held(struct reading *r)
{
    buf_reset(&r->held);
    r->since_doubt = (struct doubt){0};
}

/* Pass a change to q->cb, unless it was made before q->since. Keep the first
 * changes in r->held while their time is uncertain. */
static void on_change(void *arg, const struct kv_change *c,
                      const struct line *l)
{
    struct reading *r = arg;
    enum order order = order_of(l, &r->q->since);

    if (order == BEFORE) {
        drop_held(r);
    } else if (order == UNCERTAIN && !r->has_passed) {
        hold(r, c, l);
        if (l->second != 0 || r->q->needs_times) {
            add_doubt(&r->since_doubt, l);
        }
    } else if (r->since_doubt.first == 0) {
        reading_pass_held(r);
        pass(r, c, l);
    }
}

/* --- finding and loading bases --- */

/* Return whether a file with more trust reaches the point of the base `b` only
 * at `second` or later, or a named one is still before it. Then `b` is from a
 * copy that got there earlier. */
static bool is_ahead(const struct reading *r, const struct history_file *b,
                     int64_t second)
{
    const struct archive_history *h = reading_history(r);
    size_t end = history_files_find(h->files, h->n_files, b->f.to.revision + 1);
    bool is = false;

    for (const struct history_file *f = h->files; !is && f < h->files + end;
         f++) {
        is = f->trust > b->trust && !f->f.is_old && f->f.until >= second &&
             (f->f.to.revision < b->f.to.revision
                  ? f->is_named && !b->is_named && !f->f.is_base
                  : chain_second_of(r->all, r->history, f->f.from, b->f.to) >=
                        second);
    }
    return is;
}

/* Return whether `b` is a usable base from before `at` and r->stop. Only
 * reading shows whether a base at the revision of r->stop is. */
static bool is_base_before(const struct reading *r,
                           const struct history_file *b,
                           const struct archive_moment *at)
{
    return b->f.is_base && !b->is_bad &&
           is_before(b->f.until, b->f.to.revision, at) &&
           (r->stop.sum == 0 || point_equal(b->f.to, r->stop) ||
            b->f.to.revision < r->stop.revision + (r->q->cb == NULL)) &&
           (at->second == 0 || !is_ahead(r, b, at->second));
}

/* Return the version of the users in a base, or 0 if it cannot be read. */
static uint64_t users_version_of(const struct reading *r,
                                 const struct history_file *b)
{
    struct kvstore *store = kvstore_new(0);
    struct errmsg em;
    uint64_t version = histories_read_base(r->all, b, store, &em) < 0
                           ? 0
                           : kvstore_users_version(store);

    kvstore_free(store);
    return version;
}

/* Return whether the base `a` leads further than `b`, which has its revision.
 * If a step between them is missing, only their users show the order, because a
 * member that lags may write the earlier base later. */
static bool leads_further(const struct reading *r, const struct history_file *a,
                          const struct history_file *b)
{
    if (a->f.is_old || a->strand == b->strand) {
        return false;
    }
    uint64_t of_a = users_version_of(r, a);
    uint64_t of_b = users_version_of(r, b);

    return of_a != of_b ? of_a > of_b : a->strand < b->strand;
}

/* Return the base before `at` with the revision of `b` that leads furthest. */
static struct history_file *furthest_base(const struct reading *r,
                                          struct history_file *b,
                                          const struct archive_moment *at)
{
    const struct archive_history *h = reading_history(r);
    uint64_t revision = b->f.to.revision;

    for (size_t i = history_files_find(h->files, h->n_files, revision);
         i < h->n_files && h->files[i].f.from.revision == revision; i++) {
        struct history_file *f = &h->files[i];

        if (is_base_before(r, f, at) && leads_further(r, f, b)) {
            b = f;
        }
    }
    return b;
}

/* Find the newest base before `at`, or return NULL. */
static struct history_file *newest_base(const struct reading *r,
                                        const struct archive_moment *at)
{
    const struct archive_history *h = reading_history(r);

    for (size_t i = h->n_files; i-- > 0;) {
        if (is_base_before(r, &h->files[i], at)) {
            return furthest_base(r, &h->files[i], at);
        }
    }
    return NULL;
}

/* Find the oldest base from `revision` on and before r->at, or return NULL. */
static struct history_file *oldest_base(const struct reading *r,
                                        uint64_t revision)
{
    const struct archive_history *h = reading_history(r);

    for (size_t i = history_files_find(h->files, h->n_files, revision);
         i < h->n_files; i++) {
        if (is_base_before(r, &h->files[i], &r->at)) {
            return furthest_base(r, &h->files[i], &r->at);
        }
    }
    return NULL;
}

bool reading_restore(const struct reading *r, size_t history,
                     const struct archive_moment *at, struct point stop,
                     struct archive_state *out)
{
    struct archive_query q = {.dir = r->q->dir, .at = *at, .now = r->q->now};
    struct reading own = {.q = &q,
                          .all = r->all,
                          .history = history,
                          .at = *at,
                          .stop = stop,
                          .out = out};
    struct errmsg em;

    *out = (struct archive_state){0};
    bool ok = reading_run(&own, &em) == 0 && reading_check_end(&own, &em) == 0;

    if (ok) { /* the last applied file may be shared with another fork */
        const struct history_file *f =
            own.lines.index == SIZE_MAX
                ? own.source
                : &reading_history(&own)->files[own.lines.index];

        out->dir =
            histories_path_to(r->all, history, f->f.is_cut ? own.source : f);
    }
    chain_close(&own.lines);
    buf_release(&own.users);
    return ok;
}

/* Return the state at the first point of r->history, from the files of its
 * parent, or NULL. */
static struct kvstore *state_of_parent(const struct reading *r)
{
    const struct archive_history *h = reading_history(r);
    struct archive_moment at = {.revision = h->shared.revision};
    struct kvstore *store = NULL;
    struct archive_state parent;

    if (!history_joins_parent(h, r->q->cb == NULL)) {
        return NULL;
    }
    if (reading_restore(r, h->parent, &at, h->shared, &parent) &&
        (h->shared.sum == 0 || parent.sum == h->shared.sum)) {
        store = parent.store;
        parent.store = NULL;
        r->out->lacks_ttl = parent.lacks_ttl;
        kvstore_go_on_at(store, h->first->f.from.revision);
    }
    archive_state_release(&parent);
    return store;
}

/* Begin to apply the lines after the point `from` to `store`. */
static void use_store(struct reading *r, struct kvstore *store,
                      struct point from, bool is_partial)
{
    kvstore_free(r->out->store);
    r->out->store = store;
    r->out->revision = from.revision;
    r->out->sum = from.sum;
    r->out->second = r->out->until = 0;
    r->at_doubt = (struct doubt){0};
    buf_reset(&r->users);
    chain_close(&r->lines);
    chain_open(&r->lines, r->all, r->history, from);
    r->playback = (struct playback){.is_partial = is_partial,
                                    .cb = r->q->cb == NULL ? NULL : on_change,
                                    .arg = r};
    playback_begin(&r->playback, store);
}

/* Begin with a base. If it cannot be read, it is not tried again. */
static bool load_base(struct reading *r, struct history_file *b)
{
    struct kvstore *store = kvstore_new(0);
    struct errmsg em;

    b->is_bad = histories_read_base(r->all, b, store, &em) < 0;
    if (b->is_bad) {
        (void)buf_printf(&r->out->notes, "%s\n", em.text);
        kvstore_free(store);
        return false;
    }
    r->source = r->base = b;
    use_store(r, store, b->f.to, false);
    return true;
}

/* Begin at the first point of r->history, without a base. Returns false if the
 * state there is needed, and unknown. */
static bool load_first(struct reading *r)
{
    const struct archive_history *h = reading_history(r);
    struct kvstore *store = state_of_parent(r);
    bool is_partial = store == NULL && !history_begins_empty(h);

    if (is_partial && (r->q->cb == NULL || h->first->f.is_base)) {
        return false;
    }
    if (store == NULL) {
        store = kvstore_new(0);
        kvstore_begin_revisions(store);
    }
    r->base = NULL;
    r->source = h->first;
    use_store(r, store, h->first->f.from, is_partial);
    r->playback.has_guessed = r->out->lacks_ttl;
    return true;
}

/* --- lines of the archive --- */

/* Return whether a step leaves the users as they are. */
static bool keeps_users(const struct reading *r, const struct line *l)
{
    struct buf users = {0};

    kvstore_save_users(r->out->store, &users);
    bool keeps = bytes_equal(buf_bytes(&users), l->users);

    buf_release(&users);
    return keeps;
}

/* Apply a change of a key, or a step. */
static void apply_event(struct reading *r, const struct line *l,
                        enum order order)
{
    bool is_change = line_is_change(l);
    bool is_doubtful = order == UNCERTAIN && (is_change || !keeps_users(r, l));

    if (r->users.len > 0) { /* they were from before this event */
        (void)kvstore_load_users(r->out->store, buf_bytes(&r->users));
        buf_reset(&r->users);
    }
    if (!playback_line(&r->playback, l)) {
        chain_reject(&r->lines);
        return;
    }
    r->source = &reading_history(r)->files[r->lines.index];
    if (!is_change && r->held.len > 0 && order_of(l, &r->q->since) == BEFORE) {
        drop_held(r);
    }
    if (is_doubtful) {
        add_doubt(&r->at_doubt, l);
    } else if (order == BEFORE) {
        r->at_doubt = (struct doubt){0};
    }
    if (!l->is_followed) {
        r->out->revision = l->revision;
        r->out->second = is_change ? l->second : r->out->second;
    }
}

/* Apply a line that is no event. Users of the old form wait in r->users if they
 * seem to be from after r->at. */
static void apply_other(struct reading *r, const struct line *l)
{
    if (l->kind == LINE_USERS) {
        buf_reset(&r->users);
    }
    if (l->kind == LINE_USERS && r->at.second != 0 &&
        l->second >= r->at.second) {
        (void)buf_append(&r->users, l->users.data, l->users.len);
    } else if (!playback_line(&r->playback, l)) {
        chain_reject(&r->lines);
    } else if (l->kind == LINE_MARK && l->latest != 0 &&
               l->latest < r->at.second && l->revision == r->out->revision) {
        r->at_doubt = (struct doubt){0};
    }
}

/* Apply the lines up to r->at and r->stop, but no change after the revision
 * `limit`. */
static void apply_lines(struct reading *r, uint64_t limit)
{
    struct line l;

    for (;;) {
        r->out->sum = r->lines.at.sum;
        r->is_reached = r->stop.sum != 0 && point_equal(r->lines.at, r->stop);
        if (r->is_reached || !chain_next(&r->lines, &l)) {
            return;
        }
        if (!line_is_change(&l) && l.sum == 0) {
            apply_other(r, &l);
            continue;
        }
        enum order order =
            l.revision <= r->inherited ? BEFORE : order_of(&l, &r->at);

        if (order == AFTER || l.revision > limit) {
            r->is_reached = order == AFTER;
            r->out->until = l.second;
            return;
        }
        apply_event(r, &l, order);
    }
}

/* Users of the old form have the time at which a member noticed them, which is
 * too late if it was down. Take the newest that any member had before r->at. */
static void take_users_of_others(struct reading *r)
{
    const struct archive_history *h = reading_history(r);
    struct kvstore *other = kvstore_new(0);
    uint64_t revision = r->out->revision;

    for (size_t i = 0; i < h->n_files; i++) {
        const struct archive_file *f = &h->files[i].f;
        struct file_lines lines;
        struct line l;

        if (f->is_base || f->from.revision > revision ||
            f->to.revision < revision) {
            continue;
        }
        file_lines_open(&lines, r->all->depot, f);
        while (file_lines_next(&lines, &l) && l.revision <= revision) {
            if (l.kind == LINE_USERS && order_of(&l, &r->at) == BEFORE &&
                kvstore_load_users(other, l.users) &&
                kvstore_users_version(other) >
                    kvstore_users_version(r->out->store)) {
                (void)kvstore_load_users(r->out->store, l.users);
            }
        }
        histories_close_file(r->all, &lines);
    }
    kvstore_free(other);
}

/* Finish the restored store after its last change. Record from where it was
 * read, and whether a file was damaged. */
static void end_lines(struct reading *r)
{
    struct archive_state *out = r->out;

    if (r->users.len > 0 && r->q->cb == NULL) {
        take_users_of_others(r);
    }
    out->lacks_ttl = playback_end(&r->playback);
    if (out->lacks_ttl && r->q->cb == NULL) {
        (void)buf_printf(&out->notes,
                         "keys with a TTL of %d seconds may have had another "
                         "one, which the archive lacks\n",
                         LOST_TTL);
    }
    out->is_partial = r->playback.is_partial;
    if (out->until == 0) {
        out->until = chain_until(&r->lines);
    }
    if (r->lines.damage.text[0] != '\0') {
        (void)buf_printf(&out->notes, "%s\n", r->lines.damage.text);
        if (!r->is_reached && r->q->cb == NULL) {
            out->stuck = out->revision;
        }
    }
    xfree(out->base);
    out->base =
        r->base == NULL ? NULL : histories_path(r->all, r->base->f.name);
    xfree(out->folder);
    out->folder =
        histories_path(r->all, r->all->folders[r->source->folder].name);
}

/* --- the end of the archive --- */

static bool is_at_end(const struct reading *r)
{
    struct point last = reading_history(r)->last->f.to;

    return r->out->revision >= last.revision &&
           (last.sum == 0 || r->out->sum == 0 || last.sum == r->out->sum);
}

static int check_time(struct reading *r, struct errmsg *em)
{
    char known[TIME_TEXT_ZONE_SIZE];
    char until[TIME_TEXT_ZONE_SIZE];

    if (!r->is_reached && r->at.second > r->out->until) {
        if (!is_at_end(r) ||
            r->at.second > history_last_second(reading_history(r), r->q->now)) {
            return reading_refuse_moment(r, em);
        }
        (void)buf_printf(
            &r->out->notes,
            "nothing was archived from %s to %s: this is the last "
            "state, which is right if the archive was working then\n",
            time_text_print_in(r->out->until, r->q->zone, known),
            time_text_print_in(r->at.second, r->q->zone, until));
    }
    return r->at_doubt.first != 0 ? reading_refuse_doubt(r, &r->at_doubt, em)
                                  : 0;
}

/* Report that the newest changes in the archive cannot be read. */
static void note_end(const struct reading *r)
{
    uint64_t last = reading_history(r)->last->f.to.revision;
    struct buf *notes = &r->out->notes;

    if (r->out->revision < last) {
        (void)buf_printf(notes,
                         "the changes after revision %" PRIu64
                         " and up to %" PRIu64
                         " cannot be read, because something is missing\n",
                         r->out->revision, last);
    } else {
        (void)buf_printf(notes,
                         "the end of the archive, after revision %" PRIu64
                         ", is incomplete or damaged\n",
                         r->out->revision);
    }
}

int reading_check_end(struct reading *r, struct errmsg *em)
{
    struct archive_state *out = r->out;

    if (r->lines.is_wrong && r->q->cb == NULL) {
        return errmsg_text(em, ERR_DAMAGED,
                           "%s: the changes after revision %" PRIu64
                           " do not fit to the state before them",
                           out->folder, out->revision);
    }
    if (r->at.second != 0) {
        return check_time(r, em);
    }
    if (r->at.revision != 0) {
        return r->is_reached || r->at.revision <= out->revision
                   ? 0
                   : reading_refuse_moment(r, em);
    }
    out->is_damaged =
        !r->is_reached && (!is_at_end(r) || reading_history(r)->has_rest);
    if (out->is_damaged) {
        note_end(r);
    }
    return 0;
}

/* --- reading one history of an archive --- */

/* Warn about requested changes that are older than the archive. */
static void note_beginning(struct reading *r)
{
    const struct archive_history *h = reading_history(r);

    if (r->q->cb != NULL && r->out->revision > REVISION_OF_NOTHING &&
        (h->parent == NO_HISTORY || history_follows_gap(h)) &&
        !is_before(r->base == NULL ? INT64_MAX : r->base->f.until,
                   r->out->revision, &r->q->since)) {
        r->out->missing = r->out->revision;
        (void)buf_printf(&r->out->notes,
                         "the archive begins after revision %" PRIu64
                         ": earlier changes are missing\n",
                         r->out->revision);
    }
}

/* Begin with the newest base from before `before` that can be read, or else at
 * the first point. */
static bool begin(struct reading *r, const struct archive_moment *before)
{
    uint64_t first = reading_history(r)->first->f.from.revision;
    struct history_file *b;

    while ((b = newest_base(r, before)) != NULL) {
        if (load_base(r, b)) {
            return true;
        }
    }
    while (r->q->cb != NULL && (b = oldest_base(r, first)) != NULL &&
           b->f.to.revision == first) {
        if (load_base(r, b)) {
            return true;
        }
    }
    return load_first(r);
}

void reading_note_gap(struct reading *r, uint64_t after, uint64_t last)
{
    (void)buf_printf(&r->out->notes,
                     "the changes after revision %" PRIu64 " and up to %" PRIu64
                     " are missing\n",
                     after, last);
}

/* Load the next readable base, after a gap or to replace a store that lacks
 * keys. Returns false if there is none. */
static bool go_on(struct reading *r)
{
    uint64_t revision = r->out->revision;
    struct history_file *b;

    while ((b = oldest_base(r, revision + !r->playback.is_partial)) != NULL) {
        if (load_base(r, b)) {
            if (r->out->revision > revision) {
                r->out->missing = r->out->revision;
                reading_note_gap(r, revision, r->out->revision);
            }
            return true;
        }
    }
    return false;
}

/* Return the last revision to read into r->out->store, or UINT64_MAX. A store
 * that lacks keys is only used up to the next base. */
static uint64_t limit_of(const struct reading *r)
{
    const struct history_file *b =
        r->playback.is_partial ? oldest_base(r, r->out->revision) : NULL;

    return b == NULL ? UINT64_MAX : b->f.to.revision;
}

static bool has_missed_stop(const struct reading *r)
{
    return r->stop.sum != 0 && r->base->f.to.revision == r->stop.revision &&
           r->out->sum != r->stop.sum;
}

int reading_run(struct reading *r, struct errmsg *em)
{
    bool lists = r->q->cb != NULL;

    while (begin(r, lists ? &r->q->since : &r->at)) {
        note_beginning(r);
        do {
            uint64_t limit = limit_of(r);

            apply_lines(r, limit);
            end_lines(r);
            r->has_gap |=
                !r->is_reached && !is_at_end(r) && r->out->revision < limit;
        } while (!r->is_reached && lists && go_on(r));
        if (lists || r->base == NULL ||
            !(r->lines.is_wrong || has_missed_stop(r))) {
            return 0;
        }
        r->base->is_bad = true;
    }
    return r->lines.is_wrong ? 0 : reading_refuse_moment(r, em);
}
