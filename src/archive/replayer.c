/* Rebuilds a state from one run (see replayer.h). We read lines through
 * change_chain.h, compare each with the requested moment, and hand it to
 * playback.h to be applied. */

#include "src/archive/replayer.h"

#include "src/base/alloc.h"
#include "src/kv/users.h"

enum line_order line_order(const struct line *l, const struct archive_moment *m)
{
    if (moment_is_last(m)) {
        return ORDER_BEFORE;
    }
    if (m->second == 0) {
        return l->revision <= m->revision ? ORDER_BEFORE : ORDER_AFTER;
    }
    if (l->second >= m->second) {
        return ORDER_AFTER;
    }
    if (l->second == 0 || l->latest >= m->second) {
        return ORDER_UNCERTAIN;
    }
    return ORDER_BEFORE;
}

bool base_is_before(const struct archive_file *base,
                    const struct archive_moment *m)
{
    struct line last = {.revision = base->to.revision, .second = base->until};

    return line_order(&last, m) == ORDER_BEFORE;
}

void doubt_add(struct doubt *d, const struct line *l)
{
    if (d->first == 0) {
        *d = (struct doubt){.first = l->revision, .from = l->second};
    }
    d->last = l->revision;
    if (l->latest > d->until) {
        d->until = l->latest;
    }
}

static void warn(const struct replayer *r, const struct errmsg *em)
{
    if (r->notes != nullptr && em->text[0] != '\0') {
        buf_printf(r->notes, "%s\n", em->text);
    }
}

/* --- starting a replay --- */

/* Return whether a replay from `base` could use a file that we only guessed to
 * be in this run. If `base` is NULL, the replay covers the whole run. */
static bool has_unproven_after(const struct run *run,
                               const struct run_file *base)
{
    for (size_t i = 0; i < run->files.n; i++) {
        const struct run_file *file = &run->files.items[i];
        bool is_older = base != nullptr && file != base &&
                        file->f.to.revision <= base->f.to.revision &&
                        file->f.until <= base->f.until;

        if (file->source->is_unproven && !is_older) {
            return true;
        }
    }
    return false;
}

/* Reset the replayer to start from `store`. The store holds the state of
 * `base`, or the run's first state if `base` is NULL. */
static void begin(struct replayer *r, struct kvstore *store,
                  const struct run_file *base)
{
    ASSERT(store != nullptr);
    if (store != r->store) {
        kvstore_free(r->store);
    }
    r->store = store;
    r->base = base;
    if (base != nullptr) {
        r->source = base;
        r->point = base->f.to;
    } else {
        r->source = &r->run->files.items[0];
        r->point = r->run->first;
    }
    r->second = r->until = 0;
    r->is_reached = false;
    r->is_unproven = has_unproven_after(r->run, base);
    r->doubt = (struct doubt){};
    buf_reset(&r->users);
    chain_close(&r->chain);
    chain_open(&r->chain, r->all->catalog, r->run, r->point);
    r->playback = (struct playback){.prefix = r->prefix,
                                    .first = r->point.revision,
                                    .cb = r->cb,
                                    .arg = r->arg};
    playback_begin(&r->playback, store);
}

bool replayer_may_load(const struct replayer *r, const struct run_file *file)
{
    const struct archive_file *f = &file->f;

    if (!f->is_base || file->source->is_bad || r->all->catalog->rc < 0 ||
        run_has_safer_base(r->run, file)) {
        return false;
    }
    return base_is_before(f, &r->at) &&
           (r->stop.sum == 0 || f->to.revision <= r->stop.revision);
}

bool replayer_load(struct replayer *r, const struct run_file *base)
{
    struct kvstore *store = kvstore_new(0);
    struct errmsg em;

    if (catalog_read_base(r->all->catalog, base->source, store, &em) < 0) {
        base->source->is_bad = true;
        catalog_note_problem(base->source, em.text);
        warn(r, &em);
        kvstore_free(store);
        return false;
    }
    begin(r, store, base);
    return true;
}

static void begin_empty(struct replayer *r)
{
    struct kvstore *store = kvstore_new(0);

    kvstore_begin_revisions(store);
    begin(r, store, nullptr);
}

static bool load_from_parent(struct replayer *r)
{
    ASSERT(r->run->origin != nullptr);
    struct point origin = r->run->origin->point;
    AUTO(replayer_release)
    struct replayer parent = {.all = r->all,
                              .run = run_parent(r->all, r->run),
                              .at.revision = origin.revision,
                              .stop = origin};
    bool is_found = parent.run != nullptr &&
                    replayer_restore(&parent) == REPLAY_DONE &&
                    (origin.sum == 0 || point_equal(parent.point, origin));

    if (is_found) {
        kvstore_go_on_at(parent.store, r->run->first.revision);
        begin(r, parent.store, nullptr);
        r->playback.has_guessed = parent.lacks_ttl;
        parent.store = nullptr;
    }
    return is_found;
}

bool replayer_load_first(struct replayer *r)
{
    if (run_begins_empty(r->run)) {
        begin_empty(r);
        return true;
    }
    return run_begins_at_origin(r->run, r->cb == nullptr) &&
           load_from_parent(r);
}

void replayer_keep_store(struct replayer *r)
{
    bool was_unproven = r->is_unproven;
    uint64_t first = r->playback.first;

    ASSERT(r->store != nullptr);
    kvstore_skip_to(r->store, r->run->first.revision);
    begin(r, r->store, nullptr);
    r->is_unproven |= was_unproven;
    r->playback.first = first;
}

void replayer_begin_partial(struct replayer *r)
{
    begin_empty(r);
    r->playback.is_partial = true;
}

/* --- lines --- */

/* Return whether the line `l` has the same users that the store already has. */
static bool keeps_users(const struct replayer *r, const struct line *l)
{
    AUTO_BUF users = {};

    kvstore_save_users(r->store, &users);
    return bytes_equal(buf_bytes(&users), l->users);
}

/* Apply a line that moves the history forward: a change to a key, or a change
 * to users that has a checksum. */
static void apply_event(struct replayer *r, const struct line *l,
                        enum line_order order)
{
    bool is_change = line_is_change(l);
    bool is_doubtful =
        order == ORDER_UNCERTAIN && (is_change || !keeps_users(r, l));

    /* We may have held back a change to users because it seemed too new. It
     * came before this line, so we apply it now. */
    if (r->users.len > 0) {
        (void)kvstore_load_users(r->store, buf_bytes(&r->users));
        buf_reset(&r->users);
    }
    if (!playback_line(&r->playback, l)) {
        chain_reject(&r->chain);
        return;
    }
    r->source = r->chain.file;
    if (is_doubtful) {
        doubt_add(&r->doubt, l);
    } else if (order == ORDER_BEFORE) {
        r->doubt = (struct doubt){};
    }
    if (is_change && !l->is_followed) {
        r->second = l->second;
    }
}

/* Apply a line that does not move the history forward. It marks the start of a
 * file, or is a timestamp or a list of users in the old format. */
static void apply_other(struct replayer *r, const struct line *l)
{
    bool is_late = r->at.second != 0 && l->second >= r->at.second;
    bool ends_doubt = l->kind == LINE_MARK && l->latest != 0 &&
                      l->latest < r->at.second &&
                      l->revision == r->point.revision;

    if (l->kind == LINE_USERS) {
        buf_reset(&r->users);
    }
    if (l->kind == LINE_USERS && is_late) {
        buf_append(&r->users, l->users.data, l->users.len);
    } else if (!playback_line(&r->playback, l)) {
        chain_reject(&r->chain);
    } else if (ends_doubt) {
        r->doubt = (struct doubt){};
    }
}

static void report_progress(const struct replayer *r)
{
    uint64_t last = r->at.revision != 0 ? r->at.revision : r->run->tip.revision;
    uint64_t first = min_u64(r->playback.first, r->point.revision);

    alloc_progress(r->point.revision, last);
    meter_count(r->all->catalog->meter, "reading the archive's changes",
                r->point.revision - first, last - min_u64(first, last),
                "revisions");
}

bool replayer_line(struct replayer *r, uint64_t limit)
{
    struct line *l = &r->line;

    ASSERT(r->store != nullptr);
    r->is_reached = r->stop.sum != 0 && point_equal(r->point, r->stop);
    if (r->is_reached || !chain_next(&r->chain, l)) {
        return false;
    }
    if (line_is_change(l) || l->sum != 0) {
        enum line_order order = line_order(l, &r->at);

        if (order == ORDER_AFTER || l->revision > limit) {
            r->is_reached = order == ORDER_AFTER;
            r->until = l->second;
            return false;
        }
        apply_event(r, l, order);
    } else {
        apply_other(r, l);
    }
    r->point = r->chain.at;
    report_progress(r);
    return true;
}

/* --- the end --- */

void replayer_end(struct replayer *r)
{
    if (r->users.len > 0 && r->cb == nullptr) {
        legacy_load_users(r->all->catalog, r->run, r->at.second, r->store);
    }
    r->lacks_ttl = playback_end(&r->playback);
    if (r->until == 0) {
        r->until = chain_until(&r->chain);
    }
    warn(r, &r->chain.damage);
}

bool replayer_is_complete(const struct replayer *r)
{
    return r->is_reached || r->point.revision > r->run->tip.revision ||
           legacy_same_point(r->point, r->run->tip);
}

static bool has_moment(const struct replayer *r)
{
    if (r->is_reached) {
        return true;
    }
    if (r->at.second == 0) {
        return r->at.revision <= r->point.revision;
    }
    return r->at.second <= r->until ||
           (replayer_is_complete(r) &&
            r->at.second <= run_last_second(r->run, r->now));
}

enum replay_result replayer_result(const struct replayer *r)
{
    if (r->store == nullptr) {
        return REPLAY_NO_BASE;
    }
    if (r->chain.is_wrong && r->cb == nullptr) {
        return REPLAY_WRONG;
    }
    if (!has_moment(r)) {
        return REPLAY_TOO_SHORT;
    }
    return r->doubt.first != 0 ? REPLAY_UNCERTAIN : REPLAY_DONE;
}

static void apply_all(struct replayer *r)
{
    while (replayer_line(r, UINT64_MAX)) {
    }
    replayer_end(r);
}

/* Return whether the replay is at r->stop, or would get there at the same
 * revision if r->at had not ended it. */
static bool leads_to_stop(const struct replayer *r)
{
    struct chain rest;
    struct line line;

    chain_open(&rest, r->all->catalog, r->run, r->point);
    while (!point_equal(rest.at, r->stop) &&
           rest.at.revision == r->stop.revision && chain_next(&rest, &line)) {
    }
    bool leads = point_equal(rest.at, r->stop);

    chain_close(&rest);
    return leads;
}

/* Return whether we started from a base that is already past r->stop. Changes
 * to users create no revision, so a base can have the same revision as r->stop
 * and still be newer. We only find out when its lines never lead to r->stop. */
static bool has_missed_stop(const struct replayer *r)
{
    ASSERT(r->base != nullptr);
    return r->stop.sum != 0 && r->base->f.to.revision == r->stop.revision &&
           !leads_to_stop(r);
}

enum replay_result replayer_restore(struct replayer *r)
{
    for (size_t i = r->run->files.n; i-- > 0;) {
        const struct run_file *file = &r->run->files.items[i];

        if (replayer_may_load(r, file) && replayer_load(r, file)) {
            apply_all(r);
            if (!r->chain.is_wrong && !has_missed_stop(r)) {
                return replayer_result(r);
            }
        }
    }
    if (!replayer_load_first(r)) {
        return r->chain.is_wrong ? REPLAY_WRONG : REPLAY_NO_BASE;
    }
    apply_all(r);
    return replayer_result(r);
}

void replayer_release(struct replayer *r)
{
    chain_close(&r->chain);
    buf_release(&r->users);
    kvstore_free(r->store);
    r->store = nullptr;
}
