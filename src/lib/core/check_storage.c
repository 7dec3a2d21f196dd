/* Implements raft_check_storage (etcdraft.h), which lets other programs test
 * whether their storage survives a crash.
 *
 * Each step in HISTORY saves some data, such as a vote or a few entries. We
 * simulate a crash before each write of a step. After the restart, the storage
 * must still have the data of all earlier steps, and must let us repeat the
 * interrupted step. */

#include "src/base/log.h"
#include "src/lib/core/etcdraft.h"

#include <inttypes.h>

#define LAST_MAX 32 /* higher than every index in HISTORY */
/* We give up on a step that is still not done after this many writes. */
#define WRITES_MAX 1000

struct step {
    const char *what;
    struct hard_state hs; /* empty if the step does not change it */
    /* A step saves either entries or a snapshot. Entries start at index
     * `first`, and there are `n` of them. A snapshot is taken at index `first`.
     * Both get the term `term`. */
    uint64_t first;
    uint64_t n;
    uint64_t term;
    enum {
        ENTRIES,
        OF_LEADER,
        OF_APPLICATION
    } kind;
};

static const struct step HISTORY[] = {
    {"a vote", {1, 1, 0}, 0, 0, 0, ENTRIES},
    {"the first entries", {0, 0, 0}, 1, 3, 1, ENTRIES},
    {"a commit index", {1, 1, 3}, 0, 0, 0, ENTRIES},
    {"more entries", {0, 0, 0}, 4, 3, 1, ENTRIES},
    {"an entry that replaces two", {2, 0, 3}, 5, 1, 2, ENTRIES},
    {"an entry and its commit index", {2, 0, 6}, 6, 1, 2, ENTRIES},
    {"a snapshot of the application", {0, 0, 0}, 5, 0, 2, OF_APPLICATION},
    {"a vote in a later term", {3, 2, 6}, 0, 0, 0, ENTRIES},
    {"a snapshot of the leader", {3, 2, 20}, 20, 0, 3, OF_LEADER},
    {"entries after a snapshot", {3, 2, 22}, 21, 2, 3, ENTRIES},
};

/* What the storage should contain after the steps that we have saved. */
struct model {
    struct hard_state hs;
    uint64_t snapshot; /* index of the snapshot, or 0 if there is none */
    uint64_t last;
    uint64_t terms[LAST_MAX]; /* term of each entry, by its index */
};

struct trial {
    const struct raft_storage_trial *user;
    struct raft_storage *s; /* the open storage */
    const struct step *step;
    /* The crash comes after this many writes. SIZE_MAX means no crash. */
    size_t writes;
    struct errmsg *em;
};

/* Report that the storage has broken a rule. The message in `em` says which
 * step we were saving, and when the crash happened. Returns ERR_INVALID. */
PRINTF_LIKE(2, 3)
static int check_storage_broken(const struct trial *t, const char *fmt, ...)
{
    char rule[400];
    va_list ap;

    va_start(ap, fmt);
    (void)vsnprintf(rule, sizeof(rule), fmt, ap);
    va_end(ap);
    if (t->writes == SIZE_MAX) {
        return errmsg_text(t->em, ERR_INVALID, "after saving %s: %s",
                           t->step->what, rule);
    }
    return errmsg_text(t->em, ERR_INVALID,
                       "killed before write %zu while saving %s: %s",
                       t->writes + 1, t->step->what, rule);
}

/* --- saving the steps of the history --- */

static void model_step(struct model *m, const struct step *step)
{
    if (!hard_state_is_empty(&step->hs)) {
        m->hs = step->hs;
    }
    for (uint64_t i = 0; i < step->n; i++) {
        m->last = step->first + i;
        m->terms[m->last] = step->term;
    }
    if (step->kind != ENTRIES) {
        m->snapshot = step->first;
        m->terms[step->first] = step->term;
    }
    if (step->kind == OF_LEADER) {
        m->last = step->first;
    }
}

static struct raft_snapshot *make_snapshot(const struct step *step)
{
    struct raft_snapshot *snap = raft_snapshot_new();

    snap->index = step->first;
    snap->term = step->term;
    id_list_push(&snap->conf_state.voters, 1);
    id_list_push(&snap->conf_state.voters, 2);
    return snap;
}

/* Create the entries that `step` saves. We leave out entries that the storage
 * already has, just as a real node would. */
static void make_entries(const struct trial *t, const struct step *step,
                         struct raft_entries *out)
{
    for (uint64_t i = 0; i < step->n; i++) {
        uint64_t term = 0;

        if (out->len == 0 &&
            t->s->ops->term(t->s, step->first + i, &term) == 0 &&
            term == step->term) {
            continue;
        }
        struct bytes data = {(const uint8_t *)step->what, strlen(step->what)};
        struct raft_entry *e = raft_entry_new(RAFT_ENTRY_NORMAL, data);

        e->term = step->term;
        e->index = step->first + i;
        raft_entries_take(out, e);
    }
}

/* Return false if `step` has a snapshot that still needs to be saved. */
static bool check_storage_has_snapshot(const struct trial *t,
                                       const struct step *step)
{
    uint64_t first = 0;

    return step->kind == ENTRIES ||
           (t->s->ops->first_index(t->s, &first) == 0 && first > step->first);
}

/* Pass `step` to the `save` or `compact` callback of the storage under test,
 * and return the callback's result. */
static int save(const struct trial *t, const struct step *step, size_t writes)
{
    struct raft_entries entries = {};
    struct raft_snapshot *snap = make_snapshot(step);
    struct raft_ready rd = {
        .hard_state = hard_state_is_empty(&step->hs) ? nullptr : &step->hs,
        .snapshot = check_storage_has_snapshot(t, step) ? nullptr : snap,
        .must_sync = true,
    };
    int rc = 1;

    make_entries(t, step, &entries);
    rd.entries = entries.items;
    rd.n_entries = entries.len;
    if (step->kind != OF_APPLICATION) {
        rc = t->user->save(t->user->ctx, &rd, writes);
    } else if (t->user->compact != nullptr && rd.snapshot != nullptr) {
        rc = t->user->compact(t->user->ctx, snap, writes);
    }
    raft_entries_release(&entries);
    raft_snapshot_unref(snap);
    return rc;
}

/* --- comparing the storage with the history --- */

struct bounds {
    uint64_t first;
    uint64_t last;
};

static int check_bounds(const struct trial *t, struct bounds *b)
{
    struct hard_state hs = {};
    struct conf_state cs = {};
    int rc = t->s->ops->first_index(t->s, &b->first);

    if (rc == 0) {
        rc = t->s->ops->last_index(t->s, &b->last);
    }
    if (rc == 0) {
        rc = t->s->ops->initial_state(t->s, &hs, &cs);
    }
    conf_state_release(&cs);
    if (rc < 0) {
        return check_storage_broken(
            t, "first_index, last_index or initial_state fails: %s",
            err_str(rc));
    }
    if (b->first == 0 || b->first > b->last + 1) {
        return check_storage_broken(
            t,
            "first_index is %" PRIu64 " and last_index %" PRIu64
            "; an empty log has first == last + 1, and begins at 1",
            b->first, b->last);
    }
    if (!hard_state_is_empty(&hs) &&
        (hs.commit + 1 < b->first || hs.commit > b->last)) {
        return check_storage_broken(
            t,
            "the commit index %" PRIu64 " is outside of the log, "
            "[%" PRIu64 ", %" PRIu64 "]: write snapshot, entries and "
            "hard state in this order, and reconcile them after a restart",
            hs.commit, b->first - 1, b->last);
    }
    return 0;
}

/* Check that entries() and term() agree on the entry at index `i`. */
static int check_storage_entry(const struct trial *t, uint64_t i, uint64_t term)
{
    struct raft_entries v = {};
    int rc = t->s->ops->entries(t->s, i, i + 1, 0, &v);
    bool is_right = rc == 0 && v.len == 1 && v.items[0]->index == i &&
                    v.items[0]->term == term && v.items[0]->len > 0;

    raft_entries_release(&v);
    return is_right
               ? 0
               : check_storage_broken(t,
                                      "entries() does not return entry %" PRIu64
                                      " of term %" PRIu64
                                      ": it must return at least one entry, "
                                      "even if max_size is 0",
                                      i, term);
}

/* Check the term of every entry. `before` and `after` are the expected states
 * before and after the current step. The step may have been interrupted, so we
 * accept a term from either state. */
static int check_terms(const struct trial *t, struct bounds b,
                       const struct model *before, const struct model *after)
{
    uint64_t prev = 0;

    for (uint64_t i = b.first - 1; i <= b.last; i++) {
        uint64_t term = 0;
        int rc = t->s->ops->term(t->s, i, &term);

        if (rc < 0) {
            return check_storage_broken(
                t,
                "term(%" PRIu64 ") fails: %s; it must return the term of each "
                "index from first_index - 1 to last_index",
                i, err_str(rc));
        }
        if (i >= LAST_MAX || term < prev ||
            (term != before->terms[i] && term != after->terms[i])) {
            return check_storage_broken(
                t,
                "entry %" PRIu64 " has term %" PRIu64
                ", which was never saved, or should have been replaced",
                i, term);
        }
        prev = term;
        rc = i < b.first ? 0 : check_storage_entry(t, i, term);
        if (rc < 0) {
            return rc;
        }
    }
    return 0;
}

static int check_errors(const struct trial *t, struct bounds b)
{
    struct raft_entries v = {};
    uint64_t term;
    int rc = t->s->ops->term(t->s, b.last + 1, &term);

    if (rc != ERR_UNAVAILABLE) {
        return check_storage_broken(
            t, "term(last_index + 1) is not ERR_UNAVAILABLE");
    }
    if (b.first < 2) {
        return 0;
    }
    rc = t->s->ops->entries(t->s, b.first - 1, b.first, UINT64_MAX, &v);
    raft_entries_release(&v);
    return rc == ERR_COMPACTED
               ? 0
               : check_storage_broken(
                     t, "entries(first_index - 1) is not ERR_COMPACTED");
}

/* Check that the storage has not forgotten our last vote, unless it has moved
 * on to a later term. If there is a snapshot, initial_state must also return
 * the members that the snapshot lists. */
static int check_vote(const struct trial *t, const struct model *before)
{
    struct hard_state hs = {};
    struct conf_state cs = {};
    int rc = t->s->ops->initial_state(t->s, &hs, &cs);
    bool has_members = cs.voters.n == 2;
    uint64_t first = 1;

    ASSERT(rc == 0);
    conf_state_release(&cs);
    if (hs.term < before->hs.term ||
        (hs.term == before->hs.term && hs.vote != before->hs.vote)) {
        return check_storage_broken(
            t,
            "the vote for %" PRIu64 " in term %" PRIu64
            " is lost: initial_state returns a vote for %" PRIu64
            " in term %" PRIu64,
            before->hs.vote, before->hs.term, hs.vote, hs.term);
    }
    rc = t->s->ops->first_index(t->s, &first);
    ASSERT(rc == 0);
    return first == 1 || has_members
               ? 0
               : check_storage_broken(
                     t, "initial_state does not return the conf_state of "
                        "the snapshot");
}

/* Check that the log ends where we expect. If the step was interrupted, we
 * allow a shorter log, because the storage may already have removed the entries
 * that the step was going to replace. */
static int check_last(const struct trial *t, struct bounds b,
                      const struct model *before, const struct model *after)
{
    bool is_whole = before == after;
    uint64_t kept = before->last;

    if (!is_whole && t->step->n > 0) {
        kept = min_u64(kept, t->step->first - 1);
    }
    if (b.last < kept) {
        return check_storage_broken(
            t, "entry %" PRIu64 " is lost, the log ends at %" PRIu64, kept,
            b.last);
    }
    if (is_whole && b.last > kept) {
        return check_storage_broken(
            t,
            "entry %" PRIu64 " still exists: saving an entry, or a snapshot "
            "from the leader, must remove all later entries",
            b.last);
    }
    return 0;
}

/* If the log has been compacted, check that a snapshot covers the missing
 * entries. */
static int check_snapshot(const struct trial *t, struct bounds b)
{
    struct raft_snapshot *snap = nullptr;
    int rc = t->s->ops->snapshot(t->s, &snap);
    uint64_t index = snap != nullptr ? snap->index : 0;

    raft_snapshot_unref(snap);
    if (rc == ERR_SNAPSHOT_TEMPORARILY_UNAVAILABLE) {
        return 0;
    }
    if (rc < 0) {
        return check_storage_broken(t, "snapshot() fails: %s", err_str(rc));
    }
    return index + 1 >= b.first
               ? 0
               : check_storage_broken(
                     t,
                     "the log begins at entry %" PRIu64
                     ", but the snapshot is of entry %" PRIu64
                     ": save a snapshot before the log is compacted",
                     b.first, index);
}

static int check_storage_after(const struct trial *t,
                               const struct model *before,
                               const struct model *after)
{
    struct bounds b;
    int rc = check_bounds(t, &b);

    if (rc == 0) {
        rc = check_last(t, b, before, after);
    }
    if (rc == 0) {
        rc = check_snapshot(t, b);
    }
    if (rc == 0) {
        rc = check_terms(t, b, before, after);
    }
    if (rc == 0) {
        rc = check_errors(t, b);
    }
    return rc < 0 ? rc : check_vote(t, before);
}

/* --- test of one simulated crash --- */

static int open_storage(struct trial *t, bool is_new)
{
    struct errmsg why = {{0}};

    t->s = t->user->open(t->user->ctx, is_new, &why);
    return t->s != nullptr
               ? 0
               : check_storage_broken(t, "the storage does not open: %.300s",
                                      why.text);
}

static int restart(struct trial *t)
{
    t->user->crash(t->user->ctx);
    return open_storage(t, false);
}

/* Save t->step without a crash. Check the storage before and after a
 * restart. */
static int check_storage_complete(struct trial *t, const struct model *after)
{
    int rc = save(t, t->step, SIZE_MAX);

    t->writes = SIZE_MAX;
    if (rc != 1) {
        return check_storage_broken(t, "saving fails: %s",
                                    rc < 0 ? err_str(rc) : "stopped");
    }
    rc = check_storage_after(t, after, after);
    if (rc == 0) {
        rc = restart(t);
    }
    return rc < 0 ? rc : check_storage_after(t, after, after);
}

/* Start with an empty storage, save the steps before HISTORY[n], and then crash
 * after `writes` writes of that step. Returns 1 if the step finished before the
 * crash, 0 if it was interrupted, or an error. */
static int check_storage_run(struct trial *t, size_t n, size_t writes)
{
    struct model before = {};
    struct model after;
    int done;
    int rc;

    t->step = &HISTORY[n];
    t->writes = writes;
    rc = open_storage(t, true);
    if (rc < 0) {
        return rc;
    }
    for (size_t i = 0; i < n; i++) {
        if (save(t, &HISTORY[i], SIZE_MAX) != 1) {
            return check_storage_broken(t, "saving %s before it fails",
                                        HISTORY[i].what);
        }
        model_step(&before, &HISTORY[i]);
    }
    after = before;
    model_step(&after, t->step);
    done = save(t, t->step, writes);
    if (done < 0) {
        return check_storage_broken(t, "saving fails: %s", err_str(done));
    }
    rc = restart(t);
    if (rc == 0) {
        rc = check_storage_after(t, &before, &after);
    }
    if (rc == 0) {
        rc = check_storage_complete(t, &after);
    }
    return rc < 0 ? rc : done;
}

/* Check HISTORY[n] with a crash before each of its writes. */
static int check_storage_step(const struct raft_storage_trial *user, size_t n,
                              struct errmsg *em)
{
    for (size_t writes = 0; writes < WRITES_MAX; writes++) {
        struct trial t = {.user = user, .em = em};
        int rc = check_storage_run(&t, n, writes);

        if (t.s != nullptr) {
            user->crash(user->ctx);
        }
        if (rc != 0) {
            return rc < 0 ? rc : 0;
        }
    }
    return errmsg_text(
        em, ERR_INVALID,
        "saving %s does not end: save must return 1 after its last write",
        HISTORY[n].what);
}

int raft_check_storage(const struct raft_storage_trial *t, struct errmsg *em)
{
    int rc = 0;

    for (size_t n = 0; n < ARRAY_LEN(HISTORY) && rc == 0; n++) {
        rc = check_storage_step(t, n, em);
    }
    return rc;
}
