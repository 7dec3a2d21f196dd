/* Finds the last successor of a history, and plays back all its ancestors,
 * oldest first. Of the parts between gaps, only one stays in the store. */

#include "src/archive/timeline.h"

#include <inttypes.h>

#include "src/archive/chain.h"
#include "src/archive/playback.h"

/* Compare the size of the store with its limit after this number of lines. */
#define LINES_PER_CHECK 1024

/* Term for revision_times_set_time. The archive does not have the terms. */
#define TERM 1

struct loading {
    const struct timeline_query *q;
    struct histories all;
    struct timeline *out;
    struct chain lines;
    struct playback playback;
    uint64_t revision;    /* last revision in out->store */
    int64_t until;        /* it was the last one until this time */
    uint64_t last_origin; /* last revision in out->origins */
    int64_t first_second; /* time of the first state until the next, or 0 */
    size_t n;             /* number of lines read */
    bool is_over;         /* the rest of the history is left out */
    bool is_cut;          /* the beginning is left out, to save memory */
};

/* Tell the user that the changes "after" or "up to" a revision are left out. */
static void note_left_out(struct loading *l, const char *side,
                          uint64_t revision, const char *why)
{
    (void)buf_printf(&l->out->notes,
                     "the changes %s revision %" PRIu64
                     " are left out, because %s\n",
                     side, revision, why);
}

/* --- loading archived changes --- */

/* Set the earliest and latest time of the next changes, or 0 if unknown. */
static void set_time(struct loading *l, int64_t earliest, int64_t latest)
{
    struct revision_times *o = &l->out->origins;
    struct clock_time t = {(uint64_t)earliest, (uint64_t)latest, CLOCK_USUAL};

    if (earliest == 0) { /* not before the previous change */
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

/* Forget all times. The first state is that of `revision`, and is known from
 * `second` on. */
static void begin_times(struct loading *l, uint64_t revision, int64_t second)
{
    revision_times_release(&l->out->origins);
    revision_times_init(&l->out->origins);
    l->last_origin = 0;
    l->first_second = second;
    if (second != 0) {
        set_time(l, second, second);
        add_origin(l, revision, &(struct line){0});
    }
}

/* Record the time and the author of a revision after the first state. A base
 * has the time of its upload, so the next revision may be older. */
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
static void on_change(void *arg, const struct kv_change *c,
                      const struct line *line)
{
    (void)c;
    add_revision(arg, line);
}

/* Limit the memory of the store. Before q->revision is loaded, forgets old
 * changes. After that, returns false to stop loading. */
static bool has_room(struct loading *l)
{
    struct kvstore *s = l->out->store;
    bool is_before = l->revision < l->q->revision;
    uint64_t most = l->q->bytes_max / 4 * (is_before ? 3 : 4);
    uint64_t since;

    if (++l->n % LINES_PER_CHECK != 0 || kvstore_memory(s) < most) {
        return true;
    }
    if (!is_before) {
        note_left_out(l, "after", l->revision, "they need too much memory");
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

static void load_lines(struct loading *l, uint64_t last)
{
    struct line line;

    while (has_room(l) && chain_next(&l->lines, &line)) {
        bool is_change = line_is_change(&line);

        if (is_change && line.revision > last) {
            l->until = line.second;
            return;
        }
        if (line.kind != LINE_USERS && !playback_line(&l->playback, &line)) {
            chain_reject(&l->lines);
        } else if (is_change && !line.is_followed) {
            l->revision = line.revision;
        }
    }
    l->until = chain_until(&l->lines);
}

/* --- loading bases --- */

static void close_lines(struct loading *l)
{
    if (l->playback.store != NULL) {
        (void)playback_end(&l->playback);
        l->playback.store = NULL;
    }
    chain_close(&l->lines);
}

/* Open the changes of `history` after the point `from`. */
static void open_lines(struct loading *l, size_t history, struct point from)
{
    close_lines(l);
    l->revision = from.revision;
    kvstore_skip_to(l->out->store, from.revision);
    kvstore_keep_loaded(l->out->store);
    l->playback = (struct playback){.cb = on_change, .arg = l};
    playback_begin(&l->playback, l->out->store);
    chain_open(&l->lines, &l->all, history, from);
}

/* Replace the loaded history with the state in `store`, which is that of the
 * point `from`, and known from the time `second` on. */
static void begin_again(struct loading *l, size_t history,
                        struct kvstore *store, struct point from,
                        int64_t second)
{
    close_lines(l);
    kvstore_free(l->out->store);
    l->out->store = store;
    begin_times(l, from.revision, second);
    open_lines(l, history, from);
}

/* Continue with the changes of a restored cluster or a fork. Between the last
 * shared state and its beginning, the parent had other states or none, so these
 * times are made uncertain. Later times belong to the child, even if the parent
 * still had that state. */
static void enter_child(struct loading *l, size_t history, struct point from)
{
    int64_t began = l->all.items[history].began;
    int64_t until = l->until != 0 ? l->until : l->out->origins.second;

    if (until != 0) {
        began = began != 0 ? began : until;
        add_revision(l, &(struct line){.revision = from.revision,
                                       .second = began < until ? began : until,
                                       .latest = began});
    }
    open_lines(l, history, from);
}

/* Read the first readable base from `revision` on into `store`, except one at
 * the current point. Returns NULL if there is none. */
static const struct archive_file *read_next_base(struct loading *l,
                                                 size_t history,
                                                 uint64_t revision,
                                                 struct kvstore *store)
{
    const struct archive_history *h = &l->all.items[history];
    struct errmsg em;

    for (size_t i = history_files_find(h->files, h->n_files, revision);
         i < h->n_files; i++) {
        if (!h->files[i].f.is_base || h->files[i].is_bad ||
            (l->lines.h == h && point_equal(h->files[i].f.to, l->lines.at))) {
            continue;
        }
        h->files[i].is_bad = true; /* so that it is not read again */
        if (histories_read_base(&l->all, &h->files[i], store, &em) == 0) {
            return &h->files[i].f;
        }
        (void)buf_printf(&l->out->notes, "%s\n", em.text);
    }
    return NULL;
}

/* Begin again with the next readable base, unless the loaded part of the
 * history has q->revision. If only a step is missing, that base has the last
 * loaded revision, `from`. Returns false at the end of the history. */
static bool go_on(struct loading *l, size_t history, uint64_t from)
{
    struct kvstore *store = kvstore_new(0);
    const struct archive_file *b = read_next_base(l, history, from, store);

    if (b == NULL || (l->out->store != NULL && l->revision >= l->q->revision)) {
        kvstore_free(store);
        if (b != NULL) {
            note_left_out(l, "after", l->revision,
                          "some of them are missing in the archive");
            l->is_over = true;
        }
        return false;
    }
    if (l->out->store != NULL) {
        note_left_out(l, "up to", l->revision,
                      "later ones are missing in the archive");
    }
    begin_again(l, history, store, b->to, b->until);
    return true;
}

/* --- loading the histories of a cluster --- */

static void load_history(struct loading *l, size_t history, uint64_t last)
{
    const struct archive_history *h = &l->all.items[history];
    uint64_t end = min_u64(last, h->last->f.to.revision);
    bool is_open = true;

    if (history_begins_empty(h)) {
        struct kvstore *empty = kvstore_new(0);

        kvstore_begin_revisions(empty);
        begin_again(l, history, empty, h->first->f.from, h->began);
    } else if (l->out->store != NULL && history_joins_parent(h, false) &&
               l->revision == h->shared.revision) {
        enter_child(l, history, h->first->f.from);
    } else {
        is_open = go_on(l, history, 0);
    }
    while (is_open) {
        load_lines(l, last);
        l->is_over |= l->all.rc < 0; /* a failed read is no gap */
        is_open =
            !l->is_over && l->revision < end && go_on(l, history, l->revision);
    }
}

/* Load the histories from which a cluster was restored, and then its own up to
 * the revision `last`. */
static void load_with_parents(struct loading *l, size_t history, uint64_t last)
{
    const struct archive_history *h = &l->all.items[history];
    uint64_t shared = h->shared.revision != 0 ? h->shared.revision : UINT64_MAX;

    if (h->parent != NO_HISTORY) {
        load_with_parents(l, h->parent, shared);
    }
    if (h->left_revision != 0) {
        const struct archive_history *origin = &l->all.items[h->origin];

        if (origin->last->f.to.revision > h->left_revision) {
            (void)buf_printf(&l->out->notes,
                             "the changes in %s after revision %" PRIu64
                             " are left out, because %s continues from this "
                             "revision\n",
                             origin->dir, h->left_revision, h->dir);
        }
    }
    if (!l->is_over) {
        load_history(l, history, last);
    }
}

/* Find the cluster that replaced `history` and was restored from q->revision or
 * later. Returns NO_HISTORY if there is none. */
static size_t find_next(struct loading *l, size_t history)
{
    const struct archive_history *items = l->all.items;
    size_t next = NO_HISTORY;

    for (size_t i = 0; i < l->all.n; i++) {
        if (items[i].origin == history && !items[i].is_trial &&
            items[i].left_revision >= max_u64(l->q->revision, 1) &&
            histories_replaced_at(&l->all, history, i) != 0 &&
            (next == NO_HISTORY || items[i].seen > items[next].seen)) {
            next = i;
        }
    }
    return next;
}

/* Do not prefer the times of a named folder that ends before q->revision, or
 * in another history. A machine may have been set back, and repeated changes
 * later. */
static void set_trust(struct loading *l, struct archive_history *h)
{
    for (const struct history_file *f = h->files; f < h->files + h->n_files;
         f++) {
        if (h->is_named && f->is_named && f->f.to.revision >= l->q->revision) {
            return;
        }
    }
    history_set_trust(&l->all, h, INT64_MAX);
}

void timeline_read(const struct timeline_query *q, struct timeline *out)
{
    struct loading l = {.q = q, .out = out};
    size_t history = NO_HISTORY;
    struct errmsg em;
    int rc = histories_open(q->fs, q->s3, q->keys, q->dir, &l.all, &em);

    *out = (struct timeline){.store = NULL};
    revision_times_init(&out->origins);
    for (size_t i = 0; rc == 0 && i < l.all.n; i++) {
        history = strcmp(l.all.items[i].dir, q->history) == 0 ? i : history;
    }
    for (size_t i = history; i != NO_HISTORY; i = find_next(&l, i)) {
        set_trust(&l, &l.all.items[i]);
        history = i;
    }
    if (history != NO_HISTORY) {
        const struct archive_history *h = &l.all.items[history];

        load_with_parents(&l, history, UINT64_MAX);
        out->second =
            l.revision == h->last->f.to.revision && l.until == h->until
                ? history_last_second(h, q->now)
                : l.until;
    }
    close_lines(&l);
    if (rc < 0 || l.all.read_rc < 0) {
        (void)buf_printf(&out->notes, "%s\n",
                         rc < 0 ? em.text : l.all.why.text);
    }
    if (l.is_cut && out->store != NULL) {
        note_left_out(&l, "up to", kvstore_compacted(out->store),
                      "they need too much memory");
    }
    histories_release(&l.all);
}
