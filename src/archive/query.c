/* Selects the history that a query means (find_meant), reads its parents and
 * then the history itself, and starts over once if a file has disappeared. */

#include "src/archive/query.h"

#include <errno.h>

#include "src/archive/replay.h"
#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/base/text.h"

/* --- the histories that have a moment --- */

/* Return whether r->at is before the history began. A fork of the old form
 * shares its first revision with its parent. */
static bool is_earlier(const struct reading *r, const struct archive_history *h)
{
    if (r->at.second != 0) {
        return r->at.second <= h->began;
    }
    return r->at.revision != 0 && h->parent != NO_HISTORY &&
           r->at.revision <
               h->first->f.from.revision +
                   (h->is_fork && r->all->items[h->parent].is_named);
}

/* Return whether the history `j` is meant rather than `i`. A history replaces
 * the one before it, from the end of that one on. A fork also has the time in
 * which its machine was set back, but the earlier history has what happened
 * then. Neither is preferred for a time at which both were written. */
static bool is_preferred(const struct reading *r, size_t j, size_t i)
{
    const struct archive_history *items = r->all->items;
    bool is_later = histories_replaced_at(r->all, i, j) != 0;
    bool is_before =
        r->at.second != 0 && r->at.second <= items[is_later ? i : j].until;

    if (is_later) {
        return !is_before;
    }
    int64_t start = is_before ? histories_replaced_at(r->all, j, i) : 0;

    /* Changes from before `start` show an earlier process, whose files are
     * lost. It may have run at the requested time. */
    return is_before && r->at.second <= start &&
           !histories_left_before(r->all, i, j, r->at.second) &&
           !histories_left_before(r->all, i, j, start - HISTORY_OVERLAP_S);
}

/* Return whether a history is a trial, and no cluster with writes has inherited
 * the requested revision from it. */
static bool is_trial(const struct reading *r, size_t history)
{
    const struct archive_history *items = r->all->items;
    bool is = items[history].is_trial;

    for (size_t i = 0; is && r->at.revision != 0 && i < r->all->n; i++) {
        is = items[i].parent != history ||
             items[i].shared.revision < r->at.revision || is_trial(r, i);
    }
    return is;
}

/* Set may[i] for the histories in `from` that may be meant, and return their
 * number. Looks either at the trials, or at all others. */
static size_t pick(const struct reading *r, const bool *from, bool trials,
                   bool *may)
{
    const struct archive_history *items = r->all->items;
    bool *fits = xcalloc(r->all->n, sizeof(*fits));
    size_t n = 0;

    for (size_t i = 0; i < r->all->n; i++) {
        fits[i] = from[i] && is_trial(r, i) == trials &&
                  !is_earlier(r, &items[i]) &&
                  r->at.revision <= items[i].last->f.to.revision;
    }
    for (size_t i = 0; i < r->all->n; i++) {
        may[i] = fits[i];
        for (size_t j = 0; j < r->all->n && may[i] && r->at.revision == 0;
             j++) {
            may[i] = j == i || !fits[j] || !is_preferred(r, j, i);
        }
        n += may[i];
    }
    xfree(fits);
    return n;
}

/* Return whether one of these histories has lasted until the requested time. */
static bool lasts(const struct reading *r, const bool *may)
{
    for (size_t i = 0; i < r->all->n; i++) {
        if (may[i] &&
            r->at.second <= history_last_second(&r->all->items[i], r->q->now)) {
            return true;
        }
    }
    return false;
}

/* Return whether r->at is before all histories of the cluster of `h`. */
static bool is_before_cluster(const struct reading *r,
                              const struct archive_history *h)
{
    for (size_t i = 0; i < r->all->n; i++) {
        const struct archive_history *other = &r->all->items[i];

        if (other->last->home == h->last->home && !is_earlier(r, other)) {
            return false;
        }
    }
    return true;
}

/* Return whether r->at is before `h` left its parent. If `h` begins after a
 * gap, it may have left long before its first file. */
static bool is_of_parent(const struct reading *r,
                         const struct archive_history *h)
{
    if (h->parent == NO_HISTORY || !is_earlier(r, h)) {
        return false;
    }
    return r->at.second == 0 || !history_follows_gap(h) ||
           is_before_cluster(r, h);
}

/* Replace each history in `from` by those that it may continue, if r->at is
 * before it began. Returns false if none remains. */
static bool go_up(const struct reading *r, bool *from)
{
    bool *parents = xcalloc(r->all->n, sizeof(*parents));
    bool has = false;

    for (size_t i = 0; i < r->all->n; i++) {
        const struct archive_history *h = &r->all->items[i];

        if (!from[i] || !is_of_parent(r, h)) {
            continue;
        }
        parents[h->parent] = has = true;
        for (size_t k = 0; k < r->all->n; k++) {
            parents[k] |= r->all->items[k].last->home ==
                              r->all->items[h->parent].last->home &&
                          histories_have_point(r->all, k, h->shared);
        }
    }
    memcpy(from, parents, r->all->n * sizeof(*from));
    xfree(parents);
    return has;
}

/* Set may[i] to whether history i may be meant, and return the number of such
 * histories. A trial is only meant if no other history has the moment. */
static size_t find_meant(const struct reading *r, bool *may)
{
    bool *from = xcalloc(r->all->n, sizeof(*from));
    size_t n;

    for (size_t i = 0; i < r->all->n; i++) {
        from[i] = r->all->items[i].is_named;
    }
    do {
        n = pick(r, from, false, may);
        if (!lasts(r, may)) {
            size_t n_trials = pick(r, from, true, may);

            n = n == 0 || lasts(r, may) ? n_trials : pick(r, from, false, may);
        }
    } while (n == 0 && go_up(r, from));
    xfree(from);
    return n;
}

static int refuse_own(const struct reading *r, struct errmsg *em)
{
    return errmsg_text(em, ERR_NOT_FOUND,
                       "%s does not have the history of this cluster",
                       r->q->dir);
}

/* Let only the history of a running cluster count as named. If the archive does
 * not have its point yet, all that may still get it remain. */
static int name_own(struct reading *r, struct errmsg *em)
{
    const struct archive_own *own = &r->q->own;
    size_t found = NO_HISTORY;
    size_t n = 0;

    for (size_t i = 0; i < r->all->n; i++) {
        struct archive_history *h = &r->all->items[i];
        struct point last = h->last->f.to;
        bool is_of_cluster =
            h->cluster[0] == '\0' ||
            text_starts_with(text_bytes(h->cluster), own->cluster);

        if (is_of_cluster && histories_have_point(r->all, i, own->point)) {
            found = i;
        }
        h->is_named &= is_of_cluster && (own->point.sum == 0 || last.sum == 0 ||
                                         last.revision <= own->point.revision);
        n += h->is_named;
    }
    for (size_t i = 0; found != NO_HISTORY && i < r->all->n; i++) {
        r->all->items[i].is_named = i == found;
    }
    r->stop = own->point;
    r->out->is_behind &= found == NO_HISTORY;
    return found != NO_HISTORY || n > 0 ? 0 : refuse_own(r, em);
}

/* Check that the changes have led to the point of the running cluster. Those
 * before a gap may be from a copy of its machine. */
static int check_own(const struct reading *r, struct errmsg *em)
{
    struct point own = r->q->own.point;
    const struct archive_state *s = r->out;
    bool is_due = own.sum != 0 && !s->is_behind && moment_is_last(&r->at) &&
                  s->revision >= own.revision;

    return is_due && s->sum != 0 && s->sum != own.sum ? refuse_own(r, em) : 0;
}

/* --- reading the history that is meant --- */

/* Return whether the state at q->since had changes that the restored cluster
 * `h` lacks. Call this after reading its parent up to h->shared. */
static bool is_since_lost(const struct reading *r,
                          const struct archive_history *h)
{
    uint64_t revision = r->q->since.revision;
    struct archive_state s;

    if (r->has_passed || h->is_fork || h->shared.revision == 0) {
        return false;
    }
    if (r->q->since.second != 0) {
        const struct archive_history *parent = &r->all->items[h->parent];
        bool is_known =
            reading_restore(r, h->parent, &r->q->since, (struct point){0}, &s);

        /* In a gap, or after its end, assume its last state. */
        revision = is_known || r->q->since.second <= parent->began
                       ? s.revision
                       : parent->last->f.to.revision;
        archive_state_release(&s);
    }
    return revision > h->shared.revision;
}

/* Pass the changes of the parent histories to q->cb, oldest first. */
static int read_parents(struct reading *r, struct errmsg *em)
{
    const struct archive_moment *since = &r->q->since;
    const struct archive_history *h = reading_history(r);
    char began[TIME_TEXT_ZONE_SIZE];
    size_t child = r->history;

    if (r->q->cb == NULL || h->parent == NO_HISTORY ||
        (since->second != 0 ? since->second > h->began
                            : since->revision >= h->first->f.from.revision)) {
        return 0;
    }
    r->history = h->parent;
    int rc = read_parents(r, em);

    if (rc < 0) {
        return rc;
    }
    r->at = (struct archive_moment){.second = h->began == 0 ? 0 : h->began + 1};
    r->stop = (struct point){0};
    if (h->shared.revision != 0 && r->q->skips_lost) {
        r->at = (struct archive_moment){.revision = h->shared.revision};
        r->stop = h->shared;
    }
    r->inherited = h->shared.revision;
    rc = reading_run(r, em);
    r->inherited = 0;
    if (r->out->revision < r->at.revision) {
        r->out->missing = h->first->f.from.revision;
    }
    if (rc == 0 && !h->is_fork && r->out->revision < h->shared.revision) {
        reading_note_gap(r, r->out->revision, h->shared.revision);
    }
    r->history = child;
    (void)buf_printf(&r->out->notes, "from %s on: %s, which was made from %s\n",
                     time_text_print_in(h->began, r->q->zone, began), h->dir,
                     r->all->items[h->parent].dir);
    if (rc == 0 && r->q->refuses_lost && is_since_lost(r, h)) {
        return reading_refuse_lost(r, em);
    }
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

/* If the user has named an old folder, check that its machine had the state
 * that was read. That is unknown before the folder began. */
static int check_past(const struct reading *r, struct errmsg *em)
{
    const struct archive_history *items = r->all->items;

    if (r->q->cb != NULL || reading_history(r)->is_named) {
        return 0;
    }
    for (size_t i = 0; r->at.second != 0 && i < r->all->n; i++) {
        size_t next = items[i].is_named ? i : NO_HISTORY;

        while (next != NO_HISTORY && items[next].parent != r->history) {
            next = items[next].parent;
        }
        if (next != NO_HISTORY && items[next].is_fork &&
            r->out->revision > items[next].shared.revision) {
            return reading_refuse_past(r, next, em);
        }
    }
    return 0;
}

/* Record the changes of `h` after `revision` as left out, unless others are. */
static void leave_out(struct archive_later *later,
                      const struct archive_history *h, uint64_t revision)
{
    uint64_t last = h->last->f.to.revision;

    if (later->n_revisions > 0 || revision == 0 || last <= revision) {
        return;
    }
    *later =
        (struct archive_later){last - revision, last, h->seen, xstrdup(h->dir)};
    for (size_t i = 0; i < h->n_files; i++) {
        const struct archive_file *f = &h->files[i].f;

        if (f->to.revision == last && f->until != 0 &&
            f->until < later->second) {
            later->second = f->until;
        }
    }
}

/* Describe the history that was read, and what its state leaves out. */
static void describe(const struct reading *r)
{
    const struct archive_history *items = r->all->items;
    const struct archive_history *h = reading_history(r);
    struct archive_state *out = r->out;

    out->dir = xstrdup(h->dir);
    out->name = xstrdup(h->name);
    (void)snprintf(out->cluster, sizeof(out->cluster), "%s", h->cluster);
    leave_out(&out->later, h, out->revision);
    for (size_t i = 0; i < r->all->n; i++) {
        out->bytes += items[i].bytes;
        if (items[i].is_across_gap) {
            leave_out(&out->later, &items[i], out->revision);
        }
        if (items[i].origin != r->history) {
            continue;
        }
        if (!items[i].is_trial) {
            leave_out(&out->later, &items[i],
                      max_u64(items[i].first->f.from.revision,
                              items[i].left_revision));
        } else if (items[i].is_named && moment_is_last(&r->at)) {
            (void)buf_printf(&out->notes,
                             "%s was restored from an earlier state, has had "
                             "no writes, and is not used\n",
                             items[i].dir);
        }
    }
    if (h->origin != NO_HISTORY) {
        leave_out(&out->later, &items[h->origin], h->left_revision);
    }
}

/* Return the point at which the named folder was at the requested time, if it
 * had no changes then. A copy of its machine may have had some. */
static struct point quiet_point(const struct reading *r)
{
    const struct archive_history *h = reading_history(r);
    struct point p = {0};
    bool has_others = false;

    for (size_t i = 0; i < h->n_files && r->q->cb == NULL && r->at.second != 0;
         i++) {
        const struct archive_file *f = &h->files[i].f;
        /* An earlier file may have changes of the second f->since. */
        int64_t quiet_from = f->since + !point_is_first(f->from);

        has_others |= !h->files[i].is_named;
        if (h->files[i].is_named && !f->is_base &&
            point_equal(f->from, f->to) && quiet_from <= r->at.second &&
            r->at.second <= f->until) {
            p = f->to;
        }
    }
    return has_others ? p : (struct point){0};
}

static int read_history(struct reading *r, struct errmsg *em)
{
    struct point stop = r->stop.sum != 0 ? r->stop : quiet_point(r);
    bool was_unsure = r->all->is_unsure;
    int rc = read_parents(r, em);

    r->at = r->q->at;
    r->stop = stop;
    rc = rc < 0 ? rc : reading_run(r, em);
    r->all->is_unsure = was_unsure; /* checksums connect these files */
    rc = rc < 0 ? rc : reading_check_end(r, em);
    rc = rc < 0 ? rc : check_past(r, em);
    rc = rc < 0 ? rc : check_own(r, em);
    if (r->since_doubt.first == 0) {
        reading_pass_held(r);
    } else if (rc == 0) {
        rc = reading_refuse_doubt(r, &r->since_doubt, em);
    }
    describe(r);
    return rc;
}

/* Return whether these histories have the same state at r->at, because that is
 * from before their fork. */
static bool agree(const struct reading *r, const bool *may)
{
    const struct archive_history *first = reading_history(r);
    struct point p = {0};
    bool is = !moment_is_last(&r->at);

    for (size_t i = 0; i < r->all->n; i++) {
        is &= !may[i] || r->all->items[i].last->home == first->last->home;
    }
    for (size_t i = r->history; is && i < r->all->n; i++) {
        struct archive_state s;

        if (may[i]) {
            is = reading_restore(r, i, &r->at, quiet_point(r), &s) &&
                 !r->all->items[i].last->f.is_old &&
                 (i == r->history ||
                  point_equal(p, (struct point){s.revision, s.sum}));
            p = (struct point){s.revision, s.sum};
            archive_state_release(&s);
        }
    }
    return is;
}

static bool is_not_after(void *revision, const struct kv_pair *pair)
{
    return pair->numbers.mod <= *(const uint64_t *)revision;
}

/* Check that the last state of the archive is not that of a trial. If a gap may
 * hide the writes of a cluster, only a key that it has written shows them. */
static int check_trial(const struct reading *r, bool *may, struct errmsg *em)
{
    const struct archive_history *h = reading_history(r);
    uint64_t restored = h->shared.revision;
    struct bytes after = {0};

    if (!h->may_be_trial || !r->all->items[h->parent].is_named ||
        !moment_is_last(&r->at) || r->q->cb != NULL ||
        kvstore_list(r->out->store, (struct bytes){0}, &after,
                     kvstore_revision(r->out->store), SIZE_MAX, is_not_after,
                     &restored)) {
        return 0;
    }
    may[h->parent] = true;
    return reading_refuse_choice(r, may, 2, em);
}

static int read_moment(struct reading *r, struct errmsg *em)
{
    int rc = r->q->own.cluster == NULL ? 0 : name_own(r, em);
    bool *may = xcalloc(r->all->n, sizeof(*may));
    size_t n = find_meant(r, may);

    while (n > 0 && !may[r->history]) {
        r->history++;
    }
    if (r->all->unread != NULL && (r->q->own.cluster == NULL || rc < 0)) {
        rc = reading_refuse_unread(r, em);
    } else if (rc == 0) {
        rc = n == 0                    ? reading_refuse_all(r, em)
             : n > 1 && !agree(r, may) ? reading_refuse_choice(r, may, n, em)
                                       : read_history(r, em);
        rc = rc < 0 ? rc : check_trial(r, may, em);
    }
    xfree(may);
    return r->q->cb == NULL && r->q->own.cluster == NULL &&
                   r->all->unread == NULL
               ? reading_check_gap(r, rc, em)
               : rc;
}

/* Fail if a file could not be read, and the result is incomplete or may be of
 * the wrong history. What seems to be missing may be there. */
static int check_errors(const struct reading *r, struct errmsg *em)
{
    const struct histories *all = r->all;
    bool lacks_changes = r->out->is_damaged || r->has_gap;
    bool lacks_base = r->out->missing != 0 || r->was_partial;
    bool may_be_other = all->is_unsure && (all->n > 1 || all->has_gaps);

    if (all->rc < 0 ||
        (all->read_rc < 0 && (lacks_changes || lacks_base || may_be_other))) {
        return errmsg_text(em, all->read_rc, "%s", all->why.text);
    }
    if (all->has_missed && lacks_changes) {
        return errmsg_text(em, ERR_CHANGED,
                           "files of %s were joined or deleted while it was "
                           "read: repeat the command, or read a copy",
                           r->q->dir);
    }
    return 0;
}

/* List and read the archive once. Sets *is_stale if a file has disappeared
 * meanwhile, and q->cb has not been called. */
static int read_once(const struct archive_query *q, struct archive_state *out,
                     bool *is_stale, struct errmsg *em)
{
    struct histories all;
    struct reading r = {.q = q, .all = &all, .at = q->at, .out = out};
    int rc = histories_open(q->fs, q->s3, q->keys, q->dir, &all, em);

    *out = (struct archive_state){0};
    (void)buf_append(&out->notes, all.notes.data, all.notes.len);
    for (size_t i = 0; q->at.second != 0 && i < all.n; i++) {
        history_set_trust(&all, &all.items[i], q->at.second);
    }
    if (rc == 0) {
        out->is_behind = q->own.point.sum != 0; /* until name_own finds it */
        rc = histories_have_named(&all) ? read_moment(&r, em)
             : all.unread != NULL
                 ? reading_refuse_unread(&r, em)
                 : errmsg_text(em, ERR_NOT_FOUND, "%s has no archive", q->dir);
    }
    chain_close(&r.lines);
    int read_rc = check_errors(&r, em);

    if (read_rc < 0) {
        archive_state_release(out);
        rc = read_rc;
    }
    *is_stale = all.has_missed && !r.has_passed;
    buf_release(&r.held);
    buf_release(&r.users);
    histories_release(&all);
    return rc;
}

int archive_read(const struct archive_query *q, struct archive_state *out,
                 struct errmsg *em)
{
    bool is_stale;
    int rc = read_once(q, out, &is_stale, em);

    if (is_stale) { /* a member has joined the file with others */
        archive_state_release(out);
        rc = read_once(q, out, &is_stale, em);
    }
    return rc;
}

void archive_state_release(struct archive_state *s)
{
    kvstore_free(s->store);
    xfree(s->folder);
    xfree(s->base);
    xfree(s->dir);
    xfree(s->name);
    xfree(s->later.dir);
    buf_release(&s->notes);
    for (size_t i = 0; i < s->n_choices; i++) {
        xfree(s->choices[i].dir);
        xfree(s->choices[i].text);
        xfree(s->choices[i].refusal);
    }
    xfree(s->choices);
    *s = (struct archive_state){0};
}

bool archive_exists(struct vfs *fs, const char *dir)
{
    struct histories all;
    struct errmsg em;
    int rc = histories_open_folders(fs, NULL, NULL, dir, &all, &em);
    bool exists = rc == -EACCES || rc == ERR_ARCHIVE_KEY || all.unread != NULL;

    for (size_t i = 0; i < all.n_folders; i++) {
        exists |= all.folders[i].is_named;
    }
    histories_release(&all);
    return exists;
}
