/* Reads the last state of each history that goes on after the requested moment,
 * and keeps only its users. See last_users.h. */

#include "src/archive/last_users.h"

#include "src/archive/change_chain.h"
#include "src/archive/related_clusters.h"
#include "src/archive/timeline_choice.h"
#include "src/backup/removed_logins.h"
#include "src/base/alloc.h"
#include "src/base/text.h"
#include "src/kv/users.h"

/* --- where two histories part --- */

/* A state in a run. If point.sum is 0, we only know its revision. */
struct place {
    const struct run *run;
    struct point point;
};

/* Return the state from which the cluster of `p` was restored. Its `run` is
 * NULL if there is none in the archive. */
static struct place origin_of(const struct runs *all, struct place p)
{
    if (p.run->origin == nullptr) {
        return (struct place){};
    }
    return (struct place){run_parent(all, p.run), p.run->origin->point};
}

/* Return the last state that led to both `a` and `b`. We find none if it has
 * expired, or if they are forks of one cluster. */
static struct place find_parting(const struct runs *all, struct place a,
                                 struct place b)
{
    for (; a.run != nullptr; a = origin_of(all, a)) {
        for (struct place p = b; p.run != nullptr; p = origin_of(all, p)) {
            if (run_history_end(a.run) == run_history_end(p.run)) {
                return a.point.revision < p.point.revision ? a : p;
            }
        }
    }
    return (struct place){};
}

/* --- reading the ends --- */

struct search {
    const struct archive_query *q;
    const struct runs *all;
    const struct run *run; /* has the requested moment */
    struct last_users *out;
};

static struct restored_run restored_of(const struct search *s)
{
    return (struct restored_run){s->all, s->run, s->q->new_name};
}

/* Record why we may have missed a removal. We keep the first reason. */
static void doubt(struct last_users *u, const struct errmsg *why)
{
    if (!u->is_unsure) {
        u->is_unsure = true;
        u->why = *why;
    }
}

static void add_earlier(struct history_end *e, const struct kvstore *s)
{
    e->earlier =
        xrealloc_array(e->earlier, e->n_earlier + 1, sizeof(*e->earlier));
    e->earlier[e->n_earlier] = (struct buf){};
    kvstore_save_users(s, &e->earlier[e->n_earlier++]);
}

/* Add the users at `p` to e->earlier. Returns false if we cannot rebuild that
 * state. */
static bool read_shared(const struct search *s, struct place p,
                        struct history_end *e)
{
    struct archive_query q = *s->q;
    AUTO(run_set_release) struct run_set history = {};
    AUTO(archive_state_release) struct archive_state state = {};
    struct errmsg em;

    if (p.point.revision == 0) {
        return false;
    }
    q.at = (struct archive_moment){.revision = p.point.revision};
    q.own.point = p.point;
    run_set_add(&history, p.run);
    if (archive_read_history(&q, s->all, &history, &state, &em) < 0 ||
        state.is_damaged) {
        return false;
    }
    add_earlier(e, state.store);
    return true;
}

static uint64_t lowered_at(const struct kvstore *s)
{
    return kvstore_users(s) == nullptr ? 0 : kvstore_users(s)->lowered_at;
}

/* Read the lines of `run` from e->parted_at up to the revision `last`. Add to
 * e->earlier the users before each removal, and those in the end. Returns false
 * if lines are missing. */
static bool read_removals(const struct search *s, const struct run *run,
                          uint64_t last, struct history_end *e)
{
    struct kvstore *before = kvstore_new(0);
    struct kvstore *after = kvstore_new(0);
    struct chain chain;
    struct line l;

    chain_open(&chain, s->all->catalog, run, run->first);
    while (chain.at.revision <= last && chain_next(&chain, &l)) {
        if (l.kind != LINE_USERS || l.revision < e->parted_at ||
            l.revision > last || !kvstore_load_users(after, l.users)) {
            continue;
        }
        if (lowered_at(after) != lowered_at(before)) {
            add_earlier(e, before);
        }
        (void)kvstore_load_users(before, l.users);
    }
    add_earlier(e, before);
    bool is_complete =
        chain.at.revision > last || legacy_same_point(chain.at, run->tip);

    chain_close(&chain);
    kvstore_free(before);
    kvstore_free(after);
    return is_complete &&
           !(run_follows_gap(run) && run->first.revision > e->parted_at);
}

/* After a restore, people add again the users that it has left out, and may
 * later remove them. Neither end shows that, so we go through all lines that
 * led from e->parted_at to `p`. Returns false if some are missing. */
static bool read_since_parting(const struct search *s, struct place p,
                               struct history_end *e)
{
    bool is_complete = true;

    for (; p.run != nullptr && p.point.revision > e->parted_at;
         p = origin_of(s->all, p)) {
        for (const struct run *run = p.run;
             run != nullptr && run->tip.revision >= e->parted_at;
             run = run->previous) {
            is_complete &= read_removals(s, run, p.point.revision, e);
        }
    }
    return is_complete;
}

/* Fill e->users from the last state of the history that ends with `end`.
 * Returns false if it has no state that we can rebuild. */
static bool read_end(const struct search *s, const struct run *end,
                     struct history_end *e)
{
    struct archive_query q = *s->q;
    AUTO(run_set_release) struct run_set history = {};
    AUTO(archive_state_release) struct archive_state state = {};
    struct errmsg em;

    q.at = (struct archive_moment){};
    for (const struct run *run = end; run != nullptr; run = run->previous) {
        run_set_add(&history, run);
    }
    int rc = archive_read_history(&q, s->all, &history, &state, &em);

    if (rc < 0 && rc != ERR_NOT_FOUND) {
        doubt(s->out, &em);
    } else if (rc < 0 ? !run_is_unchanged(s->all, end) : state.is_damaged) {
        (void)errmsg_text(&em, 0, "files of %s are damaged or missing",
                          e->path);
        doubt(s->out, &em);
    }
    if (rc < 0) {
        return false;
    }
    const struct restored_run restored = restored_of(s);

    if (!related_shares_secrets(&restored, end)) {
        kvstore_forget_secret_record(state.store);
    }
    kvstore_save_users(state.store, &e->users);
    return true;
}

static void add_end(const struct search *s, const struct run *end)
{
    const struct point last = {.revision = UINT64_MAX};
    struct place parting = find_parting(s->all, (struct place){s->run, last},
                                        (struct place){end, last});
    struct history_end e = {.path = run_history_path(s->all, end),
                            .parted_at = parting.point.revision};
    struct last_users *u = s->out;

    if (!read_end(s, end, &e)) {
        xfree(e.path);
        return;
    }
    /* The requested state may itself be one that both histories share. */
    uint64_t revision = s->q->at.revision;

    if (e.parted_at < (revision != 0 ? revision : s->run->tip.revision)) {
        e.knows_earlier = read_shared(s, parting, &e);
        e.knows_earlier &= read_since_parting(s, (struct place){end, last}, &e);
    }
    u->ends = xgrow(u->ends, &u->cap, u->n + 1, sizeof(*u->ends));
    u->ends[u->n++] = e;
}

/* Return whether the history that ends with `end` may have removed a login
 * after the requested moment. One that had ended before our cluster was created
 * does not count. The restore that created ours has dealt with its removals. */
static bool is_later(const struct search *s, const struct run *end)
{
    if (end == s->run) {
        return !moment_is_last(&s->q->at);
    }
    const struct restored_run restored = restored_of(s);

    return run_same_family(s->all, end, s->run) &&
           !run_precedes(s->all, end, s->run) &&
           !related_is_separate(&restored, end);
}

/* Return whether the file `f`, which we cannot decrypt or list, may go on from
 * the requested moment. Without its header, we cannot tell whether another
 * cluster was restored from ours. */
static bool may_be_later(const struct search *s, const struct archive_file *f)
{
    const struct archive_moment *at = &s->q->at;

    for (const struct run *r = s->all->items; r < s->all->items + s->all->n;
         r++) {
        if (r->next == nullptr && archive_is_below(f->name, r->cluster)) {
            return run_same_family(s->all, r, s->run) && f->until > r->until &&
                   f->until >= s->run->began;
        }
    }
    return f->until >= (moment_is_last(at) ? s->run->until : s->run->began);
}

static void check_hidden(const struct search *s)
{
    const struct catalog *c = s->all->catalog;
    struct errmsg em;

    for (size_t i = 0; i < c->hidden.n; i++) {
        if (may_be_later(s, &c->hidden.items[i])) {
            (void)catalog_refuse_hidden(c, &c->hidden.items[i], &em);
            doubt(s->out, &em);
        }
    }
    for (size_t i = 0; i < c->listing.n; i++) {
        const struct objstore_entry *e = &c->listing.items[i];

        if (e->size < 0 && archive_is_cluster(text_bytes(e->name))) {
            (void)errmsg_set(&em, (int)e->size, "list %s/%s",
                             c->objstore->location, e->name);
            doubt(s->out, &em);
        }
    }
}

static void read_ends(struct catalog *catalog, const struct archive_query *q,
                      struct last_users *out)
{
    AUTO(runs_release) struct runs all = {};
    struct search s = {.q = q, .all = &all, .out = out};
    struct choice choice;
    struct errmsg em;

    runs_find(catalog, &all);
    choice_init(&choice, &all, q);
    s.run = choice_latest(&choice);
    choice_release(&choice);
    /* archive_read will refuse too, unless the archive changes meanwhile. */
    if (s.run == nullptr) {
        (void)errmsg_text(&em, 0, "%s has changed while it was read", q->dir);
        doubt(out, &em);
        return;
    }
    if (catalog->is_unsure) {
        (void)catalog_error(catalog, &em);
        doubt(out, &em);
    }
    check_hidden(&s);
    for (size_t i = 0; i < all.n; i++) {
        if (all.items[i].next == nullptr && is_later(&s, &all.items[i])) {
            add_end(&s, &all.items[i]);
        }
    }
}

/* Returns false if a file was deleted after we had listed it. */
static bool read_once(const struct archive_query *q, struct last_users *out)
{
    AUTO(catalog_release) struct catalog catalog = {};
    struct errmsg em;

    *out = (struct last_users){};
    /* If we may only list the named cluster, we still want its own end. */
    if (catalog_open_all(q->fs, q->s3, q->keys, q->dir, &catalog, &em) < 0) {
        doubt(out, &em);
        if (catalog.rc < 0) {
            out->rc = catalog.rc;
            return true;
        }
        catalog_release(&catalog);
        if (catalog_open(q->fs, q->s3, q->keys, q->dir, &catalog, &em) < 0) {
            return true;
        }
    }
    catalog.meter = q->meter;
    read_ends(&catalog, q, out);
    if (catalog.rc < 0) {
        out->is_unsure = true;
        out->rc = catalog_error(&catalog, &out->why);
    }
    return !catalog.has_missed;
}

void last_users_read(const struct archive_query *q, struct last_users *out)
{
    /* Members merge small files and then delete them, as in archive_read. */
    if (!read_once(q, out)) {
        last_users_release(out);
        (void)read_once(q, out);
    }
}

void last_users_release(struct last_users *u)
{
    for (size_t i = 0; i < u->n; i++) {
        struct history_end *e = &u->ends[i];

        for (size_t k = 0; k < e->n_earlier; k++) {
            buf_release(&e->earlier[k]);
        }
        xfree(e->earlier);
        xfree(e->path);
        buf_release(&e->users);
    }
    xfree(u->ends);
    *u = (struct last_users){};
}

/* --- applying the removals --- */

/* Return an empty store with the users that kvstore_save_users has saved. */
static struct kvstore *store_of(const struct buf *users)
{
    struct kvstore *s = kvstore_new(0);
    bool is_loaded = kvstore_load_users(s, buf_bytes(users));

    ASSERT(is_loaded);
    return s;
}

bool last_users_have_dropped(const struct last_users *u, uint64_t secret)
{
    bool is_dropped = false;

    for (size_t i = 0; i < u->n && !is_dropped; i++) {
        struct kvstore *s = store_of(&u->ends[i].users);
        const struct users *users = kvstore_users(s);

        is_dropped =
            users != nullptr && secret_set_has(&users->secrets.dropped, secret);
        kvstore_free(s);
    }
    return is_dropped;
}

/* Remove from `s` what `earlier` has, and `later` lacks. */
static void remove_lost(struct kvstore *s, const struct buf *earlier,
                        const struct buf *later, bool spares_root,
                        struct buf *removed)
{
    struct kvstore *before = store_of(earlier);
    struct kvstore *after = store_of(later);

    removed_logins_apply(
        s, (struct users_period){kvstore_users(before), kvstore_users(after)},
        spares_root, removed);
    kvstore_free(before);
    kvstore_free(after);
}

/* We do not know all users that the history `e` has had. If it lacks anything
 * that `s` has, it may have removed that, or never have had it. */
static void check_unshared(struct last_users *u, const struct history_end *e,
                           const struct kvstore *s, bool spares_root)
{
    AUTO_BUF own = {};
    AUTO_BUF lacking = {};
    struct errmsg em;

    kvstore_save_users(s, &own);
    struct kvstore *copy = store_of(&own);

    remove_lost(copy, &own, &e->users, spares_root, &lacking);
    kvstore_free(copy);
    if (lacking.len > 0) {
        (void)errmsg_text(&em, 0,
                          "%s lacks some of them, and may never have had them",
                          e->path);
        doubt(u, &em);
    }
}

/* Return whether anybody can log in, other than with the cluster's secret. */
static bool has_logins(const struct users *users)
{
    for (size_t i = 0; users != nullptr && i < users->users.n; i++) {
        const struct user *user =
            container_of(users->users.items[i], struct user, base);

        if (!text_is(user->base.name, ROOT_NAME) || user->password.len > 0 ||
            user->n_certificates > 0) {
            return true;
        }
    }
    return false;
}

bool last_users_apply(struct last_users *u, struct archive_state *state,
                      bool spares_root, struct buf *removed)
{
    AUTO_BUF own = {};
    size_t len = removed->len;

    kvstore_save_users(state->store, &own);
    for (size_t i = 0; i < u->n; i++) {
        const struct history_end *e = &u->ends[i];

        if (e->parted_at >= state->revision) {
            remove_lost(state->store, &own, &e->users, spares_root, removed);
        }
        for (size_t k = 0; k < e->n_earlier; k++) {
            remove_lost(state->store, &e->earlier[k], &e->users, spares_root,
                        removed);
        }
    }
    for (size_t i = 0; i < u->n; i++) {
        const struct history_end *e = &u->ends[i];

        if (e->parted_at < state->revision && !e->knows_earlier) {
            check_unshared(u, e, state->store, spares_root);
        }
    }
    /* The state's checksum also covers its users and their rights. */
    if (removed->len > len) {
        state->sum = 0;
    }
    return !u->is_unsure || !has_logins(kvstore_users(state->store));
}
