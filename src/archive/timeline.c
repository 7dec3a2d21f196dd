/* Reading the whole history of a cluster. See timeline.h. */

#include "src/archive/timeline.h"

#include <inttypes.h>

#include "src/archive/base.h"
#include "src/archive/merged.h"
#include "src/archive/playback.h"

/* Compare the size of the store with its limit after this number of lines. */
#define LINES_PER_CHECK 1024

/* Term for revision_times_set_time. The archive does not have the terms. */
#define TERM 1

struct loading {
    const struct timeline_query *q;
    struct histories all;
    struct timeline *out;
    struct merged lines;
    struct playback playback;
    uint64_t revision;    /* last revision in out->store */
    uint64_t last_origin; /* last revision in out->origins */
    size_t n;             /* number of lines read */
    bool is_over;         /* the rest of the history is left out */
    bool is_cut;          /* the beginning is left out, to save memory */
};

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

static void add_origin(struct loading *l, uint64_t revision, struct bytes by)
{
    if (l->out->origins.second != 0 && revision > l->last_origin) {
        revision_times_add(&l->out->origins, revision, by, false);
        l->last_origin = revision;
    }
}

/* Implements playback_cb. */
static void on_change(void *arg, const struct kv_change *c,
                      const struct line *line)
{
    struct loading *l = arg;

    set_time(l, line->second, line->latest);
    add_origin(l, c->revision, line->by);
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
        (void)buf_printf(&l->out->notes,
                         "the changes after revision %" PRIu64
                         " are left out, because they need too much memory\n",
                         l->revision);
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

/* Apply the changes up to the revision `last`. */
static void load_lines(struct loading *l, uint64_t last)
{
    struct line line;

    while (has_room(l) && merged_next(&l->lines, &line)) {
        bool is_change = line_is_change(&line);

        if (is_change && line.revision > last) {
            return;
        }
        if (line.kind == LINE_USERS) {
            continue;
        }
        if (!playback_line(&l->playback, &line)) {
            merged_reject(&l->lines);
        } else if (is_change && !line.is_followed) {
            l->revision = line.revision;
        }
    }
}

/* --- loading bases --- */

/* Find the oldest base after a revision, or return NULL. */
static const struct folder_file *next_base(const struct loading *l,
                                           size_t history, uint64_t after)
{
    const struct folder_file *found = NULL;

    for (size_t i = 0; i < l->all.n_folders; i++) {
        const struct history_folder *f = &l->all.folders[i];

        for (size_t j = 0; f->history == history && j < f->files.bases.n; j++) {
            const struct folder_file *b = &f->files.bases.items[j];

            if (b->revision > after &&
                (found == NULL || b->revision < found->revision)) {
                found = b;
            }
        }
    }
    return found;
}

/* Return whether a file of changes begins directly after `revision`. */
static bool has_file(const struct loading *l, size_t history, uint64_t revision)
{
    for (size_t i = 0; i < l->all.n_folders; i++) {
        const struct history_folder *f = &l->all.folders[i];
        size_t at = folder_find(&f->files.changes, revision);

        if (f->history == history && at < f->files.changes.n &&
            f->files.changes.items[at].revision == revision) {
            return true;
        }
    }
    return false;
}

static void close_lines(struct loading *l)
{
    if (l->playback.store != NULL) {
        playback_end(&l->playback);
        l->playback.store = NULL;
    }
    merged_close(&l->lines);
}

/* Open the changes of `history` after `revision`. */
static void open_lines(struct loading *l, size_t history, uint64_t revision)
{
    close_lines(l);
    l->revision = revision;
    kvstore_skip_to(l->out->store, revision);
    kvstore_keep_loaded(l->out->store);
    l->playback = (struct playback){.cb = on_change, .arg = l};
    playback_begin(&l->playback, l->out->store);
    merged_open(&l->lines, &l->all, history, revision);
}

/* Replace the loaded history with the state in `store`. */
static void begin_again(struct loading *l, size_t history,
                        struct kvstore *store, const struct folder_file *base)
{
    close_lines(l);
    kvstore_free(l->out->store);
    l->out->store = store;
    revision_times_release(&l->out->origins);
    revision_times_init(&l->out->origins);
    l->last_origin = 0;
    if (base != NULL && base->second != 0) {
        set_time(l, base->second, base->second);
        add_origin(l, base->revision, (struct bytes){0});
    }
    open_lines(l, history, base == NULL ? 1 : base->revision);
}

struct comparison {
    const struct kvstore *other;
    size_t n; /* number of keys that are the same in both stores */
    bool differs;
};

static bool compare_pair(void *arg, const struct kv_pair *pair)
{
    struct comparison *c = arg;
    struct kv_pair now;

    c->differs = !kvstore_get_pair(c->other, pair->key, &now) ||
                 now.numbers.mod != pair->numbers.mod;
    c->n += !c->differs;
    return !c->differs;
}

/* Return whether the state of `s` at `revision` equals the latest state of
 * `other`. */
static bool was_same(const struct kvstore *s, uint64_t revision,
                     const struct kvstore *other)
{
    struct comparison c = {.other = other};
    struct bytes after = {0};

    while (!c.differs && kvstore_list(s, (struct bytes){0}, &after, revision,
                                      LINES_PER_CHECK, compare_pair, &c)) {
    }
    return !c.differs && c.n == kvstore_len(other);
}

/* Copy the changes after l->revision from a base. Their times are unknown. */
static void copy_changes(struct loading *l, const struct kvstore *from)
{
    struct kvstore *to = l->out->store;
    uint64_t since = max_u64(l->revision, kvstore_compacted(from));
    uint64_t end = kvstore_end_place(from);

    for (uint64_t i = kvstore_place_of(from, since + 1); i < end; i++) {
        struct kv_change c;
        uint64_t ttl;

        kvstore_change_at(from, i, &c);
        if (c.pair.numbers.lease != 0 &&
            !kvstore_lease_ttl(to, c.pair.numbers.lease, &ttl)) {
            (void)kvstore_grant(to, c.pair.numbers.lease,
                                max_u64(c.pair.ttl, 1));
        }
        set_time(l, 0, 0);
        add_origin(l, c.revision, (struct bytes){0});
        kvstore_load(to, &c);
    }
}

/* Continue the history with the base `b`, whose state is in `store`. Returns
 * false if changes before the base are missing.
 *
 * A base also contains recent changes, which must follow the loaded ones. Only
 * a restored cluster may begin at a higher revision (restored_revision.c). */
static bool join(struct loading *l, size_t history, const struct folder_file *b,
                 const struct kvstore *store, bool is_child)
{
    uint64_t since = max_u64(l->revision, kvstore_compacted(store));
    bool begins = is_child && has_file(l, history, since);

    if (l->out->store == NULL || (since > l->revision && !begins) ||
        !was_same(store, since, l->out->store)) {
        return false;
    }
    if (!begins) {
        copy_changes(l, store);
        set_time(l, b->second, b->second);
        since = b->revision;
    }
    open_lines(l, history, since);
    return true;
}

/* End the history, because later changes are missing. */
static void end_history(struct loading *l)
{
    (void)buf_printf(&l->out->notes,
                     "the changes after revision %" PRIu64
                     " are left out, because some of them are missing in the "
                     "archive\n",
                     l->revision);
    l->is_over = true;
}

/* Continue with the next readable base after the revision `after`. If changes
 * before the base are missing, keeps only the part of the history that has
 * q->revision. Returns false at the end of the history. */
static bool go_on(struct loading *l, size_t history, uint64_t after,
                  bool is_child)
{
    const struct folder_file *b = next_base(l, history, after);
    struct kvstore *store = kvstore_new(0);
    struct errmsg em;

    while (b != NULL && base_read(l->q->fs, b->path, store, &em) < 0) {
        (void)buf_printf(&l->out->notes, "%s\n", em.text);
        b = next_base(l, history, b->revision);
    }
    if (b != NULL && join(l, history, b, store, is_child)) {
        kvstore_free(store);
        return true;
    }
    if (b == NULL || (l->out->store != NULL && l->revision >= l->q->revision)) {
        kvstore_free(store);
        if (b != NULL) {
            end_history(l);
        }
        return false;
    }
    if (l->out->store != NULL) {
        (void)buf_printf(&l->out->notes,
                         "the changes up to revision %" PRIu64
                         " are left out, because later ones are missing in the "
                         "archive\n",
                         l->revision);
    }
    begin_again(l, history, store, b);
    return true;
}

/* --- loading the histories of a cluster --- */

/* Load one history up to the revision `last`. */
static void load_history(struct loading *l, size_t history, uint64_t last)
{
    uint64_t end = min_u64(last, l->all.items[history].revision);
    bool is_open;

    if (l->out->store == NULL &&
        (has_file(l, history, 0) || has_file(l, history, 1))) {
        struct kvstore *empty = kvstore_new(0);

        kvstore_begin_revisions(empty);
        begin_again(l, history, empty, NULL);
        is_open = true;
    } else {
        is_open = go_on(l, history, 0, l->out->store != NULL);
    }
    while (is_open) {
        load_lines(l, last);
        is_open = !l->is_over && l->revision < end &&
                  go_on(l, history, l->revision, false);
    }
}

/* Return the revision from which a cluster was restored, or UINT64_MAX if
 * unknown. */
static uint64_t shared_revision(const struct loading *l, size_t history)
{
    for (size_t i = 0; i < l->all.n_folders; i++) {
        const struct history_folder *f = &l->all.folders[i];

        if (f->history == history && f->about.parent.revision != 0) {
            return f->about.parent.revision;
        }
    }
    return UINT64_MAX;
}

/* Load the histories from which a cluster was restored, and then its own up to
 * the revision `last`. */
static void load_with_parents(struct loading *l, size_t history, uint64_t last)
{
    size_t parent = l->all.items[history].parent;
    uint64_t shared = shared_revision(l, history);

    if (parent != NO_HISTORY) {
        load_with_parents(l, parent, shared);
    }
    if (parent != NO_HISTORY && l->all.items[parent].revision > shared) {
        (void)buf_printf(&l->out->notes,
                         "the changes in %s after revision %" PRIu64
                         " are left out, because %s continues from this "
                         "revision\n",
                         l->all.items[parent].dir, shared,
                         l->all.items[history].dir);
    }
    if (!l->is_over) {
        load_history(l, history, last);
    }
}

/* Find the cluster that replaced `history` and was restored from q->revision or
 * later. Returns NO_HISTORY if there is none. */
static size_t find_next(const struct loading *l, size_t history)
{
    const struct archive_history *items = l->all.items;
    size_t next = NO_HISTORY;

    for (size_t i = 0; i < l->all.n; i++) {
        uint64_t shared = shared_revision(l, i);

        if (items[i].parent == history && shared != UINT64_MAX &&
            shared >= l->q->revision &&
            histories_are_in_turn(&l->all, history, i) &&
            (next == NO_HISTORY || items[i].seen > items[next].seen)) {
            next = i;
        }
    }
    return next;
}

static size_t find_history(const struct histories *all, const char *folder)
{
    for (size_t i = 0; i < all->n_folders; i++) {
        if (strcmp(all->folders[i].dir, folder) == 0) {
            return all->folders[i].history;
        }
    }
    return NO_HISTORY;
}

void timeline_read(const struct timeline_query *q, struct timeline *out)
{
    struct loading l = {.q = q, .out = out};
    size_t history = NO_HISTORY;

    *out = (struct timeline){.store = NULL};
    revision_times_init(&out->origins);
    buf_init(&out->notes, BUF_UNLIMITED);
    if (histories_open(q->fs, q->dir, &l.all) == 0) {
        history = find_history(&l.all, q->folder);
    }
    for (size_t i = history; i != NO_HISTORY; i = find_next(&l, i)) {
        history = i;
    }
    if (history != NO_HISTORY) {
        load_with_parents(&l, history, UINT64_MAX);
        out->second = l.all.items[history].second;
        if (l.is_over || l.lines.second > out->second) {
            out->second = l.lines.second;
        }
    }
    close_lines(&l);
    if (l.is_cut && out->store != NULL) {
        (void)buf_printf(&out->notes,
                         "the changes up to revision %" PRIu64
                         " are left out, because they need too much memory\n",
                         kvstore_compacted(out->store));
    }
    histories_release(&l.all);
}

uint64_t timeline_size(struct vfs *fs, const char *dir)
{
    struct histories all;
    uint64_t sum = 0;

    if (histories_open(fs, dir, &all) == 0) {
        for (size_t i = 0; i < all.n_folders; i++) {
            sum += folder_size(&all.folders[i].files);
        }
    }
    histories_release(&all);
    return sum;
}
