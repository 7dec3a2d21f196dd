/* Reading one history of an archive. See replay.h.
 *
 * The data at a given time is restored from the newest *base* (a backup of all
 * keys) before that time, and the changes after this base (merged.h,
 * playback.h).
 *
 * To list changes, reading begins at the newest base before the first of them.
 * If changes are missing, it continues at the next base. */

#include "src/archive/replay.h"

#include <inttypes.h>

#include "src/archive/base.h"
#include "src/base/alloc.h"
#include "src/kv/kvstore.h"
#include "src/os/time_text.h"

/* A running member writes each change within DELAY_S. If there are no changes,
 * it writes a line without a change within SILENCE_S (archive.c). */
#define DELAY_S   5
#define SILENCE_S 65

#define LIST_KEYS 4096 /* number of keys read from a store at once */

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

static void pass(struct reading *r, const struct kv_change *c, int64_t second,
                 struct bytes by)
{
    r->has_passed = true;
    r->q->cb(r->q->arg, c, second, by);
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

        pass(r, &c, l.second, l.by);
    }
    buf_reset(&r->held);
}

/* Pass a change to q->cb, unless it was made before q->since. Keep the first
 * changes in r->held while their time is uncertain. */
static void on_change(void *arg, const struct kv_change *c,
                      const struct line *l)
{
    struct reading *r = arg;
    enum order order = order_of(l, &r->q->since);

    if (order == BEFORE) {
        buf_reset(&r->held);
        r->since_doubt = (struct doubt){0};
    } else if (order == UNCERTAIN && !r->has_passed) {
        hold(r, c, l);
        if (l->second != 0) {
            add_doubt(&r->since_doubt, l);
        }
    } else if (r->since_doubt.first == 0) {
        reading_pass_held(r);
        pass(r, c, l->second, l->by);
    }
}

/* --- finding and loading bases --- */

/* Find the newest base before `at`. If `after` is not NULL, find the oldest
 * base between the revision *after and `at`. */
static struct base find_base(const struct reading *r,
                             const struct archive_moment *at,
                             const uint64_t *after)
{
    struct base best = {0};

    for (size_t i = 0; i < r->all->n_folders; i++) {
        const struct history_folder *f = &r->all->folders[i];

        for (size_t j = 0; f->history == r->history && j < f->files.bases.n;
             j++) {
            const struct folder_file *b = &f->files.bases.items[j];
            bool fits = is_before(b->second, b->revision, at) &&
                        (after == NULL || b->revision > *after);
            bool is_better =
                best.file == NULL ||
                (after == NULL ? b->revision > best.file->revision
                               : b->revision < best.file->revision);

            if (fits && is_better) {
                best = (struct base){i, j, b};
            }
        }
    }
    return best;
}

/* Remove an unusable base from the list of bases. Its file is not deleted. */
static void forget_base(struct reading *r, const struct base *b)
{
    struct folder_files *files = &r->all->folders[b->folder].files.bases;

    xfree(files->items[b->index].path);
    files->n--;
    memmove(files->items + b->index, files->items + b->index + 1,
            (files->n - b->index) * sizeof(*files->items));
}

/* Return the revision after which the archived changes begin, or UINT64_MAX if
 * there are no changes. */
static uint64_t first_revision(const struct reading *r)
{
    uint64_t first = UINT64_MAX;

    for (size_t i = 0; i < r->all->n_folders; i++) {
        const struct folder_files *f = &r->all->folders[i].files.changes;

        if (r->all->folders[i].history == r->history && f->n > 0 &&
            f->items[0].revision < first) {
            first = f->items[0].revision;
        }
    }
    return first;
}

bool reading_restore(const struct reading *r, size_t history,
                     const struct archive_moment *at, struct archive_state *out)
{
    struct archive_query q = {
        .fs = r->q->fs, .dir = r->q->dir, .at = *at, .now = r->q->now};
    struct reading own = {
        .q = &q, .all = r->all, .history = history, .at = *at, .out = out};
    struct errmsg em;
    bool ok;

    *out = (struct archive_state){0};
    buf_init(&out->notes, BUF_UNLIMITED);
    buf_init(&own.users, BUF_UNLIMITED);
    ok = reading_run(&own, &em) == 0 && reading_check_end(&own, &em) == 0;
    merged_close(&own.lines);
    buf_release(&own.users);
    return ok;
}

/* Return whether the first line of r->history has no time. This is so if a
 * restored cluster has archived all its changes. */
static bool begins_without_time(const struct reading *r, uint64_t first)
{
    for (size_t i = 0; i < r->all->n_folders; i++) {
        const struct history_folder *f = &r->all->folders[i];

        if (f->history == r->history && f->files.changes.n > 0 &&
            f->files.changes.items[0].revision == first) {
            struct line l = folder_first_line(&f->files, 0);

            if (l.kind == LINE_BEGIN && l.second == 0) {
                return true;
            }
        }
    }
    return false;
}

struct comparison {
    const struct kvstore *parent;
    uint64_t first;
    bool differs;
};

static bool compare_pair(void *arg, const struct kv_pair *pair)
{
    struct comparison *c = arg;
    struct kv_pair before;

    c->differs = pair->numbers.mod <= c->first &&
                 (!kvstore_get_pair(c->parent, pair->key, &before) ||
                  before.numbers.mod != pair->numbers.mod);
    return !c->differs;
}

/* Return whether the next base has no change that was made between the state in
 * `parent` and the revision `first`. */
static bool fits_next_base(const struct reading *r,
                           const struct kvstore *parent, uint64_t first)
{
    const struct archive_moment any = {0};
    struct base b = find_base(r, &any, &first);
    struct comparison c = {.parent = parent, .first = first};
    struct bytes after = {0};
    struct kvstore *store;
    struct errmsg em;

    if (b.file == NULL) {
        return true;
    }
    store = kvstore_new(0);
    c.differs = base_read(r->q->fs, b.file->path, store, &em) < 0;
    while (!c.differs &&
           kvstore_list(store, (struct bytes){0}, &after,
                        kvstore_revision(store), LIST_KEYS, compare_pair, &c)) {
    }
    kvstore_free(store);
    return !c.differs;
}

/* Return the state before the first change of r->history, which is the last one
 * that its parent shares. Returns NULL if it is unknown, for example because a
 * restored cluster did not archive its first changes. */
static struct kvstore *state_of_parent(const struct reading *r, uint64_t first)
{
    const struct archive_history *h = reading_history(r);
    struct archive_moment at = {.revision = h->shared};
    struct kvstore *store = NULL;
    struct archive_state parent;

    if (h->parent == NO_HISTORY || h->shared == 0 ||
        (first != h->shared && !begins_without_time(r, first))) {
        return NULL;
    }
    if (reading_restore(r, h->parent, &at, &parent) &&
        fits_next_base(r, parent.store, first)) {
        store = parent.store;
        parent.store = NULL;
    }
    archive_state_release(&parent);
    return store;
}

/* Create the store from the base `b`. Without a base, use the state of the
 * parent history, or create an empty store. Returns ERR_NOT_FOUND if the
 * archive lacks a necessary base. */
static int load_base(struct reading *r, const struct base *b, struct errmsg *em)
{
    uint64_t first = b->file == NULL ? first_revision(r) : b->file->revision;
    bool is_partial = b->file == NULL && first > REVISION_OF_NOTHING;
    bool is_of_parent;
    struct kvstore *store;
    int rc = 0;

    if (first == UINT64_MAX || (is_partial && r->q->cb == NULL)) {
        return ERR_NOT_FOUND;
    }
    store = is_partial ? state_of_parent(r, first) : NULL;
    is_of_parent = store != NULL;
    is_partial = is_partial && !is_of_parent;
    if (store == NULL) {
        store = kvstore_new(0);
        if (b->file != NULL) {
            rc = base_read(r->q->fs, b->file->path, store, em);
        } else {
            kvstore_begin_revisions(store);
        }
    }
    if (rc < 0) {
        kvstore_free(store);
        return rc;
    }
    kvstore_free(r->out->store);
    r->out->store = store;
    r->out->revision = first;
    r->out->second = 0;
    r->base = *b;
    r->at_doubt = (struct doubt){0};
    r->is_wrong = false;
    buf_reset(&r->users);
    merged_close(&r->lines);
    merged_open(&r->lines, r->all, r->history, first);
    r->playback = (struct playback){.is_partial = is_partial,
                                    .is_of_parent = is_of_parent,
                                    .cb = r->q->cb == NULL ? NULL : on_change,
                                    .arg = r};
    playback_begin(&r->playback, store);
    return 0;
}

/* --- lines of the archive --- */

static void note_change(struct reading *r, const struct line *l)
{
    if (order_of(l, &r->at) == UNCERTAIN) {
        add_doubt(&r->at_doubt, l);
    } else {
        r->at_doubt = (struct doubt){0};
    }
    if (!l->is_followed) {
        r->out->revision = l->revision;
        r->out->second = l->second;
        r->is_wrong = false;
    }
}

/* Apply the users and roles in `l`, unless they seem to be from after r->at. */
static bool apply_users(struct reading *r, const struct line *l)
{
    buf_reset(&r->users);
    if (r->at.second != 0 && l->second >= r->at.second) {
        (void)buf_append(&r->users, l->users.data, l->users.len);
        return true;
    }
    return playback_line(&r->playback, l);
}

/* Apply r->users before a change that was made before r->at. */
static void apply_late_users(struct reading *r)
{
    struct line l = {.kind = LINE_USERS, .users = buf_bytes(&r->users)};

    if (l.users.len > 0) {
        (void)playback_line(&r->playback, &l);
        buf_reset(&r->users);
    }
}

/* Apply the archived changes up to r->at, but none after the revision
 * `limit`. */
static void apply_lines(struct reading *r, uint64_t limit)
{
    struct line l;

    while (merged_next(&r->lines, &l)) {
        if (line_is_change(&l) && order_of(&l, &r->at) == AFTER) {
            r->is_reached = true;
            return;
        }
        if (line_is_change(&l) && l.revision > limit) {
            return;
        }
        if (line_is_change(&l)) {
            apply_late_users(r);
        }
        if (l.kind == LINE_USERS ? !apply_users(r, &l)
                                 : !playback_line(&r->playback, &l)) {
            r->is_wrong = true;
            merged_reject(&r->lines);
        } else if (line_is_change(&l)) {
            note_change(r, &l);
        } else if (l.kind == LINE_MARK && l.latest != 0 &&
                   l.latest < r->at.second) {
            r->at_doubt = (struct doubt){0};
        }
    }
}

/* Finish the restored store after its last change. Record which folder was read
 * last, and whether a file was damaged. */
static void end_lines(struct reading *r)
{
    struct archive_state *out = r->out;

    playback_end(&r->playback);
    out->is_partial = r->playback.is_partial;
    if (r->lines.broken != NULL) {
        (void)buf_printf(&out->notes, "%s is damaged\n", r->lines.broken);
    }
    xfree(out->folder);
    out->folder = xstrdup(
        r->all->folders[r->lines.has_lines ? r->lines.source : r->base.folder]
            .dir);
}

/* --- the end of the archive --- */

/* Return the time up to which the archive has all changes. */
static int64_t known_until(const struct reading *r)
{
    const struct archive_history *h = reading_history(r);

    return r->out->revision >= h->revision && h->second > r->lines.second
               ? h->second
               : r->lines.second;
}

/* Return whether there were probably no changes between the end of the archive
 * and the requested time r->at. A running member writes changes within DELAY_S.
 * If there are none, it writes a line without a change within SILENCE_S. */
static bool was_silent(const struct reading *r)
{
    const struct archive_history *h = reading_history(r);
    int64_t known = known_until(r);
    int64_t second = r->at.second;

    return r->q->now != 0 && r->out->revision >= h->revision && !h->has_rest &&
           known != 0 && second > known + DELAY_S &&
           second <= known + SILENCE_S && second + DELAY_S <= r->q->now;
}

static void note_silence(const struct reading *r)
{
    char known[TIME_TEXT_SIZE];
    char until[TIME_TEXT_SIZE];

    time_text_print(known_until(r), known);
    time_text_print(r->at.second, until);
    (void)buf_printf(&r->out->notes,
                     "nothing was archived from %s to %s: this is the last "
                     "state, which is right if the archive was working then\n",
                     known, until);
}

/* Report that the newest changes in the archive cannot be read. */
static void note_end(const struct reading *r)
{
    const struct archive_history *h = reading_history(r);
    struct buf *notes = &r->out->notes;

    if (r->out->revision < h->revision) {
        (void)buf_printf(notes,
                         "the changes after revision %" PRIu64
                         " and up to %" PRIu64
                         " cannot be read, because something is missing\n",
                         r->out->revision, h->revision);
    } else {
        (void)buf_printf(notes,
                         "the end of the archive, after revision %" PRIu64
                         ", is incomplete or damaged\n",
                         r->out->revision);
    }
}

int reading_check_end(struct reading *r, struct errmsg *em)
{
    const struct archive_history *h = reading_history(r);
    const struct archive_moment *at = &r->at;
    struct archive_state *out = r->out;

    if (r->is_wrong && r->q->cb == NULL) {
        return errmsg_text(em, ERR_DAMAGED,
                           "%s: the changes after revision %" PRIu64
                           " do not fit to the state before them",
                           out->folder, out->revision);
    }
    if (at->second != 0) {
        if (!r->is_reached && at->second > known_until(r)) {
            if (!was_silent(r)) {
                return reading_refuse_moment(r, em);
            }
            note_silence(r);
        }
        return r->at_doubt.first != 0
                   ? reading_refuse_doubt(r, &r->at_doubt, em)
                   : 0;
    }
    if (at->revision != 0) {
        return r->is_reached || at->revision <= out->revision
                   ? 0
                   : reading_refuse_moment(r, em);
    }
    out->is_damaged = out->revision < h->revision || h->has_rest;
    if (out->is_damaged) {
        note_end(r);
    }
    return 0;
}

/* --- reading one history of an archive --- */

static void note_gap(struct reading *r, uint64_t from, uint64_t to)
{
    if (to > from) {
        (void)buf_printf(&r->out->notes,
                         "the changes after revision %" PRIu64
                         " and up to %" PRIu64 " are missing\n",
                         from, to);
    }
}

/* Warn about requested changes that are older than the archive. */
static void note_beginning(struct reading *r)
{
    if (r->q->cb != NULL && r->out->revision > REVISION_OF_NOTHING &&
        reading_history(r)->parent == NO_HISTORY &&
        !is_before(r->base.file == NULL ? INT64_MAX : r->base.file->second,
                   r->out->revision, &r->q->since)) {
        (void)buf_printf(&r->out->notes,
                         "the archive begins after revision %" PRIu64
                         ": earlier changes are missing\n",
                         r->out->revision);
    }
}

/* Find the base with the state before all archived changes. */
static struct base find_first_base(const struct reading *r)
{
    uint64_t first = first_revision(r);
    uint64_t after = first - 1;
    struct base b = find_base(r, &r->at, &after);

    return b.file != NULL && b.file->revision == first ? b : (struct base){0};
}

/* Load the newest base that is older than `before`. If it cannot be read, try
 * older ones. */
static int begin(struct reading *r, const struct archive_moment *before,
                 struct errmsg *em)
{
    struct base b = find_base(r, before, NULL);
    int rc;

    if (b.file == NULL && r->q->cb != NULL) {
        b = find_first_base(r);
    }
    rc = load_base(r, &b, em);

    while (rc < 0 && b.file != NULL) {
        (void)buf_printf(&r->out->notes, "%s\n", em->text);
        forget_base(r, &b);
        b = find_base(r, before, NULL);
        rc = load_base(r, &b, em);
    }
    return rc;
}

/* Return whether r->out->store may lack keys, because it was begun without a
 * base. */
static bool lacks_base(const struct reading *r)
{
    return r->playback.is_partial || r->playback.is_of_parent;
}

/* Load the next readable base. Returns false if there is none. */
static bool go_on(struct reading *r, struct errmsg *em)
{
    uint64_t revision = r->out->revision;
    uint64_t after = revision - lacks_base(r);
    struct base b = find_base(r, &r->at, &after);

    while (b.file != NULL) {
        if (load_base(r, &b, em) == 0) {
            note_gap(r, revision, r->out->revision);
            return true;
        }
        (void)buf_printf(&r->out->notes, "%s\n", em->text);
        forget_base(r, &b);
        b = find_base(r, &r->at, &after);
    }
    return false;
}

/* Return the last revision to read into r->out->store, or UINT64_MAX. If the
 * store was begun without a base, it may lack keys. Then reading stops at the
 * next base, from which a complete store is made. */
static uint64_t limit_of(const struct reading *r)
{
    struct base b = {0};

    if (lacks_base(r)) {
        b = find_base(r, &r->at, &r->out->revision);
    }
    return b.file == NULL ? UINT64_MAX : b.file->revision;
}

int reading_run(struct reading *r, struct errmsg *em)
{
    const struct archive_moment *from =
        r->q->cb == NULL ? &r->at : &r->q->since;
    int rc;

    r->is_reached = false;
    while ((rc = begin(r, from, em)) == 0) {
        note_beginning(r);
        do {
            apply_lines(r, limit_of(r));
            end_lines(r);
        } while (!r->is_reached && r->q->cb != NULL && go_on(r, em));
        if (!r->is_wrong || r->q->cb != NULL || r->base.file == NULL) {
            break;
        }
        forget_base(r, &r->base);
    }
    return rc == ERR_NOT_FOUND ? reading_refuse_moment(r, em) : rc;
}
