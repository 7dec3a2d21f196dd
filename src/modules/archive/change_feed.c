/* Merges changes to keys and changes to users into one stream of lines (see
 * change_feed.h). We keep a running checksum, and store it with each line. If a
 * revision or checksum does not match what we expect, we mark the feed as
 * lost. */

#include "src/modules/archive/change_feed.h"

#include "src/kv/revision_times.h"
#include "src/machine/machine.h"
#include "src/machine/history_hash.h"
#include "src/machine/revision_times.h"

#define TAKE_CHANGES 1024 /* about how many changes we read at a time */

static bool is_full(const struct feed *f)
{
    return f->lines.len >= f->lines_max;
}

static void add_line(struct feed *f, const struct line *l)
{
    line_pack(&f->lines, l);
    f->sum = l->sum;
    f->is_inside = l->is_followed;
    if (!f->is_inside) {
        f->to = (struct point){l->revision, l->sum};
        f->whole = f->lines.len;
    }
}

/* Append the steps (src/machine/history_hash.h) that come between the feed's
 * last revision and the next revision. Most steps are changes to users. */
static void add_steps(struct feed *f)
{
    struct history_step s;
    int rc;

    while ((rc = machine_next_step(f->node, f->to, &s)) > 0 &&
           point_equal(s.from, f->to)) {
        add_line(f, &(struct line){.kind = LINE_USERS,
                                   .revision = s.from.revision,
                                   .sum = s.sum,
                                   .second = s.second,
                                   .latest = s.latest,
                                   .users = s.users});
    }
    f->is_lost |= rc < 0 || (rc > 0 && s.from.revision <= f->to.revision);
}

static bool on_event(void *arg, const struct watch_event *e)
{
    struct feed *f = arg;
    bool is_deletion = e->kind == WATCH_DELETE;
    struct revision_origin origin;
    struct kv_pair pair;
    uint64_t revision;

    if (f->is_lost || (e->kind != WATCH_PUT && !is_deletion)) {
        return !f->is_lost;
    }
    if (!f->is_inside) {
        add_steps(f);
    }
    revision = e->pair->numbers.mod;
    f->is_lost |= revision != f->to.revision + 1;
    if (f->is_lost) {
        return false;
    }
    origin = machine_origin_of(f->node, revision);
    pair = *e->pair;
    pair.ttl = kv_pair_granted_ttl(&pair);
    add_line(f, &(struct line){
                    .kind = is_deletion ? LINE_DELETION : LINE_PUT,
                    .is_followed = e->id == 0,
                    .is_expired = is_deletion &&
                                  (origin.is_expiry || origin.is_revocation),
                    .revision = revision,
                    .sum = f->sum + change_sum(revision, is_deletion, e->pair),
                    .second = origin.second,
                    .latest = origin.latest,
                    .by = author_to_stored(origin.author, origin.is_revocation),
                    .pair = pair,
                });
    return !is_full(f);
}

static void take_changes(struct watcher *w)
{
    struct feed *f = container_of(w, struct feed, watcher);

    if (is_full(f)) {
        watcher_pause(w);
    } else if (watcher_is_lost(w)) {
        f->is_lost = true;
    } else {
        watcher_take(w, TAKE_CHANGES, on_event, f);
    }
    if (f->is_lost) {
        feed_stop(f);
    }
}

void feed_init(struct feed *f, struct raftnode *node)
{
    *f = (struct feed){
        .node = node, .lines_max = FEED_LINES_MAX, .is_lost = true};
}

void feed_release(struct feed *f)
{
    buf_release(&f->lines);
}

void feed_start(struct feed *f, struct point from, int64_t since)
{
    static const struct watch_owner owner = {.go_on = take_changes};

    feed_stop(f);
    feed_release(f);
    f->whole = 0;
    f->from = f->to = from;
    f->sum = from.sum;
    f->since = since;
    f->is_lost = false;
    watcher_start_prefix(&f->watcher, machine_watches(f->node), &owner,
                         (struct bytes){}, from.revision + 1);
}

void feed_stop(struct feed *f)
{
    watcher_stop(&f->watcher);
    f->lines.len = f->whole;
    f->is_inside = false;
    f->is_lost = true;
}

void feed_turn(struct feed *f)
{
    struct point now;

    if (f->is_lost || is_full(f)) {
        return;
    }
    if (watcher_is_paused(&f->watcher)) {
        watcher_resume(&f->watcher);
    }
    if (f->is_inside) {
        return;
    }
    add_steps(f);
    /* Stop if the store's checksum no longer matches ours. That can happen when
     * a snapshot replaces the store's history. */
    now = machine_point(f->node);
    if (f->is_lost || now.sum == 0 ||
        (now.revision == f->to.revision && now.sum != f->to.sum)) {
        feed_stop(f);
    }
}

void feed_fill(struct feed *f)
{
    size_t len;

    do {
        len = f->lines.len;
        feed_turn(f);
        if (!f->is_lost && !is_full(f)) {
            take_changes(&f->watcher);
        }
    } while (f->lines.len > len);
}

void feed_mark(struct feed *f, int64_t second)
{
    feed_turn(f);
    if (!f->is_lost && !f->is_inside &&
        point_equal(f->to, machine_point(f->node))) {
        add_line(f, &(struct line){.kind = LINE_MARK,
                                   .revision = f->to.revision,
                                   .sum = f->to.sum,
                                   .second = second});
    }
}

/* Advance f->from past all complete revisions up to and including `revision`.
 * Returns how many bytes of f->lines they occupy. */
static size_t pass(struct feed *f, uint64_t revision)
{
    struct bytes in = {f->lines.data, f->whole};
    size_t len = 0;
    struct line l;

    while (line_unpack(&in, &l) &&
           (l.revision < revision ||
            (l.revision == revision && line_is_change(&l)))) {
        if (!l.is_followed) {
            f->from = (struct point){l.revision, l.sum};
            f->since = l.second == 0 ? f->since : l.second;
            len = f->whole - in.len;
        }
    }
    return len;
}

bool feed_take(struct feed *f, struct buf *out)
{
    bool is_whole = f->whole > 0 || !f->is_inside;
    size_t len = is_whole ? pass(f, UINT64_MAX) : f->lines.len;
    struct buf rest = *out;

    if (len < f->lines.len) {
        buf_append(&rest, f->lines.data + len, f->lines.len - len);
    }
    *out = f->lines;
    out->len = len;
    f->lines = rest;
    f->whole = 0;
    return is_whole;
}

void feed_drop(struct feed *f, uint64_t revision)
{
    size_t len = pass(f, revision);

    buf_consume(&f->lines, len);
    f->whole -= len;
}
