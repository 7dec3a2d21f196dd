/* Reads the last state of each history that continues the requested moment, and
 * keeps only its users. See last_users.h. */

#include "src/archive/last_users.h"

#include "src/archive/timeline_choice.h"
#include "src/base/alloc.h"
#include "src/kv/users.h"

/* Return the revision of `claim`'s cluster from which `run` was restored,
 * directly or through other restores. Returns 0 if it was not. */
static uint64_t restored_from(const struct runs *all, const struct run *run,
                              const struct run *claim)
{
    for (; run != nullptr && run->origin != nullptr;
         run = run_parent(all, run)) {
        if (strcmp(run->origin->cluster, claim->cluster) == 0) {
            return run->origin->point.revision;
        }
    }
    return 0;
}

/* Return the revision at which the history that ends with `end` parted from the
 * chosen runs. Returns UINT64_MAX if it is their own history, and 0 if we need
 * not read it. */
static uint64_t find_parting(const struct choice *c, const struct run *end)
{
    uint64_t parted_at = 0;

    for (size_t i = 0; i < c->claims.n; i++) {
        const struct run *claim = c->claims.items[i];

        if (run_history_end(claim) == end) {
            return UINT64_MAX;
        }
        parted_at = max_u64(parted_at, restored_from(c->all, end, claim));
    }
    return parted_at;
}

/* Fail if the cluster of `end` goes on in files that we cannot decrypt or
 * list. */
static int check_hidden(const struct catalog *c, const struct run *end,
                        struct errmsg *em)
{
    for (size_t i = 0; i < c->hidden.n; i++) {
        const struct archive_file *f = &c->hidden.items[i];

        if (archive_is_below(f->name, end->cluster) && f->until > end->until) {
            return catalog_refuse_hidden(c, f, em);
        }
    }
    return 0;
}

/* Add the users at the end of a history to *out, unless it has no state that we
 * can rebuild. */
static int add_end(const struct choice *c, const struct run *end,
                   uint64_t parted_at, struct last_users *out,
                   struct errmsg *em)
{
    struct archive_query last = *c->q;
    AUTO(run_set_release) struct run_set history = {};
    AUTO(archive_state_release) struct archive_state state = {};

    last.at = (struct archive_moment){};
    for (const struct run *run = end; run != nullptr; run = run->previous) {
        run_set_add(&history, run);
    }
    int rc = archive_read_history(&last, c->all, &history, &state, em);

    if (rc == 0) {
        out->ends = xgrow(out->ends, &out->cap, out->n + 1, sizeof(*out->ends));
        out->ends[out->n] = (struct history_end){
            .revision = min_u64(parted_at, state.revision)};
        kvstore_save_users(state.store, &out->ends[out->n++].users);
    }
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

static int read_ends(struct catalog *catalog, const struct archive_query *q,
                     struct last_users *out, struct errmsg *em)
{
    struct choice choice;
    AUTO(runs_release) struct runs all = {};
    int rc = 0;

    runs_find(catalog, &all);
    choice_init(&choice, &all, q);
    for (size_t i = 0; rc == 0 && i < all.n; i++) {
        const struct run *run = &all.items[i];
        uint64_t parted_at =
            run->next == nullptr ? find_parting(&choice, run) : 0;

        if (parted_at != 0) {
            rc = check_hidden(catalog, run, em);
            rc = rc < 0 ? rc : add_end(&choice, run, parted_at, out, em);
        }
    }
    choice_release(&choice);
    return rc;
}

static int read_once(const struct archive_query *q, struct last_users *out,
                     bool *is_stale, struct errmsg *em)
{
    AUTO(catalog_release) struct catalog catalog = {};
    int rc = catalog_open(q->fs, q->s3, q->keys, q->dir, &catalog, em);

    *out = (struct last_users){};
    if (rc == 0) {
        catalog.meter = q->meter;
        rc = read_ends(&catalog, q, out, em);
    }
    *is_stale = catalog.has_missed;
    return rc;
}

int last_users_read(const struct archive_query *q, struct last_users *out,
                    struct errmsg *em)
{
    bool is_stale;
    int rc = read_once(q, out, &is_stale, em);

    /* Members merge small files and then delete them, as in archive_read. */
    if (is_stale) {
        last_users_release(out);
        rc = read_once(q, out, &is_stale, em);
    }
    return rc;
}

void last_users_release(struct last_users *u)
{
    for (size_t i = 0; i < u->n; i++) {
        buf_release(&u->ends[i].users);
    }
    xfree(u->ends);
    *u = (struct last_users){};
}
