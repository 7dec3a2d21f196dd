/* Checks what is read from a shared archive against the recorded states of its
 * clusters (see judge.h). */

#include "tests/sim/judge.h"

#include <errno.h>
#include <inttypes.h>

#include "src/base/alloc.h"
#include "src/base/text.h"
#include "tests/sim/hindsight.h"

/* Times of one cluster may be wrong by this at its beginning and its end. */
#define OVERLAP_S 3

/* Of the first ERROR_READS reads of a query, one in ERROR_STRIDE fails, each in
 * a repetition of its own. */
#define ERROR_STRIDE 16
#define ERROR_READS  48

/* One read, and its result. */
struct reading {
    const struct judge *j;
    struct place *place;
    const struct archive_moment *at;
    char *dir;                       /* folder that is read, or NULL; owned */
    const struct archive_state *got; /* NULL if only sum.keys is known */
    struct record_sum sum;           /* of got->store */
    bool is_forked;                  /* see has_forks */
};

[[noreturn]] static void fail(const struct reading *r, const char *why,
                              const char *detail)
{
    checker_fail(r->place->checker, "I46",
                 "%s, revision %" PRIu64 ", second %" PRIi64
                 ": the state of %s at revision %" PRIu64 " %s%s",
                 r->dir == NULL ? "the archive" : r->dir, r->at->revision,
                 r->at->second,
                 r->got->folder == NULL ? "no folder" : r->got->folder,
                 r->got->revision, why, detail);
}

static char *folder_of(const struct place_file *f)
{
    return xasprintf("%.*s", (int)archive_folder_len(f->name), f->name);
}

/* --- the files of a history --- */

static bool is_of_record(const void *record, const struct place_file *f)
{
    return record_has(record, f->record, f->state);
}

/* Return the file that goes furthest in the folder of `f`, which is present. */
static const struct place_file *end_of(const struct place *p,
                                       const struct place_file *f)
{
    for (size_t i = 0; i < p->v.n; i++) {
        const struct place_file *other = &p->v.files[i];

        if (other->record == f->record && other->fate == FATE_PRESENT &&
            (other->state > f->state ||
             (other->state == f->state && other > f)) &&
            place_same_folder(other, f)) {
            f = other;
        }
    }
    return f;
}

/* Return the earliest time in the names of the files of a history. The archive
 * cannot know that it was restored before. */
static int64_t first_time(const struct place *p, const struct record *of)
{
    int64_t first = INT64_MAX;

    for (size_t i = 0; i < p->v.n; i++) {
        const struct place_file *f = &p->v.files[i];
        int64_t since = f->f.since != 0 ? f->f.since : f->f.until;

        if (f->fate == FATE_PRESENT && since != 0 && since < first &&
            is_of_record(of, f)) {
            first = since;
        }
    }
    return first == INT64_MAX || first < of->founded ? of->founded : first;
}

/* --- copies and rollbacks --- */

/* Return whether two machines have continued one state, in the family of `of`.
 * Two restores that give the same id and revision look like that, too. */
static bool has_forks(const struct judge *j, const struct record *of)
{
    for (size_t i = 0; i < j->n_records; i++) {
        const struct record *one = j->records[i];
        bool is_kin = strcmp(record_original(one), record_original(of)) == 0;

        for (size_t k = 0; is_kin && k < i; k++) {
            if (record_has(j->records[k], one, 0)) {
                return true;
            }
        }
    }
    return false;
}

/* Return whether some machine had reached the state `i` of `of` before the
 * requested second, and some machine had not left it by then. */
static bool is_at_recorded_second(const struct reading *r,
                                  const struct record *of, size_t i)
{
    bool has_begun = i == 0 && of->parent == NULL;
    bool has_lasted = false;

    for (size_t k = 0; k < r->j->n_records; k++) {
        const struct record *other = r->j->records[k];

        if (record_has(other, of, i)) {
            has_begun |= other->states[i].second < r->at->second;
            has_lasted |= i + 1 == other->n_states ||
                          other->states[i + 1].second >= r->at->second;
        }
    }
    return has_begun && has_lasted;
}

/* --- the right answers --- */

static struct judge_state find_answer(const struct reading *r,
                                      struct judge_state anchor);

/* Return whether the state `i` of `of` is that of the moment. */
static bool is_at_moment(const struct reading *r, const struct record *of,
                         size_t i)
{
    const struct archive_moment *at = r->at;
    const struct record_state *s = &of->states[i];

    if (at->second != 0 && r->is_forked) {
        return is_at_recorded_second(r, of, i);
    }
    if (at->second != 0) {
        return (s->second < at->second || (i == 0 && of->parent == NULL)) &&
               (i + 1 == of->n_states || s[1].second >= at->second);
    }
    return s->point.revision ==
           (moment_is_last(at) ? r->got->revision : at->revision);
}

/* Return the state of `of`, or of its ancestors, that is equal to the result
 * and right for the moment. */
static struct judge_state answer_of(const struct reading *r,
                                    const struct record *of)
{
    const struct archive_moment *at = r->at;

    for (size_t i = of->n_states; i-- > 0;) {
        if (is_at_moment(r, of, i) &&
            (r->got == NULL ? r->sum.keys == of->states[i].sum.keys
                            : record_is_same(&r->sum, &of->states[i].sum))) {
            return (struct judge_state){of, i};
        }
    }
    if (of->parent != NULL && !moment_is_last(at) &&
        (at->second != 0 ? at->second <= first_time(r->place, of)
                         : at->revision < of->states[0].point.revision)) {
        return find_answer(r, (struct judge_state){of->parent, of->restored});
    }
    return (struct judge_state){0};
}

/* Like answer_of, for all histories that have the state `anchor`. */
static struct judge_state find_answer(const struct reading *r,
                                      struct judge_state anchor)
{
    struct judge_state found = answer_of(r, anchor.record);

    for (size_t i = 0; i < r->j->n_records && found.record == NULL; i++) {
        const struct record *other = r->j->records[i];

        if (other != anchor.record &&
            record_has(other, anchor.record, anchor.i)) {
            found = answer_of(r, other);
        }
    }
    return found;
}

/* Check that the result is right for the folder of `f`, or for any cluster. */
static struct judge_state check_state(const struct reading *r,
                                      const struct place_file *f)
{
    struct judge_state found = {0};

    if (f != NULL) {
        found = find_answer(r, (struct judge_state){f->record, f->state});
    }
    for (size_t i = r->j->n_records; f == NULL && i-- > 0;) {
        if (found.record == NULL &&
            strcmp(r->j->records[i]->cluster, r->got->cluster) == 0) {
            found = answer_of(r, r->j->records[i]);
        }
    }
    if (found.record == NULL) {
        fail(r, "has other keys, leases, users or roles than its cluster had",
             "");
    }
    return found;
}

/* Check that no files of the history `of` lead further than the result. */
static void check_newest(const struct reading *r, const struct record *of,
                         size_t i)
{
    struct selection s = {FATE_PRESENT, is_of_record, of};
    const struct place_file *last = place_reach(r->place, &s, r->at);

    /* A folder selects its own run, but the result must mention a later one. */
    bool is_mentioned = r->dir != NULL && r->got->notes.len > 0 &&
                        memmem(r->got->notes.data, r->got->notes.len,
                               "after a gap", strlen("after a gap")) != NULL;

    if (last != NULL && last->state > i && !is_mentioned) {
        fail(r, "is older than ", last->name);
    }
}

/* --- the whole archive --- */

/* Return the time of the last write of a client up to the state `i`, or 0. */
static int64_t last_write(const struct record *of, size_t i)
{
    while (i > 0 && !of->states[i].is_written) {
        i--;
    }
    return i == 0 ? 0 : of->states[i].second;
}

/* Return the time at which the first file of `of` was written that is still
 * there. A copy of a machine does not appear in the archive before. */
static int64_t first_seen(const struct place *p, const struct record *of)
{
    for (size_t i = 0; i < p->v.n; i++) {
        if (p->v.files[i].record == of && p->v.files[i].fate == FATE_PRESENT) {
            return p->v.files[i].written_s;
        }
    }
    return INT64_MAX - OVERLAP_S;
}

/* Return whether the archive shows that clients wrote to the cluster of `f`
 * while that of `own` ran, too. */
static bool runs_beside(const struct place *p, const struct place_file *f,
                        const struct record *own)
{
    return f->fate == FATE_PRESENT && !is_of_record(own, f) &&
           last_write(f->record, f->state) > first_seen(p, own) + OVERLAP_S &&
           last_write(f->record, f->state) >
               first_seen(p, f->record) + OVERLAP_S &&
           end_of(p, f) == f;
}

/* Return whether the folder of `f` has another answer than the result. */
static bool has_other_answer(const struct reading *r,
                             const struct place_file *f)
{
    char *dir = folder_of(f);
    struct archive_state other;
    bool has =
        place_read(r->place, &(struct archive_query){.dir = dir, .at = *r->at},
                   &other, NULL) == 0 &&
        record_sum_of(other.store).keys != r->sum.keys;

    archive_state_release(&other);
    xfree(dir);
    return has;
}

/* Check that the result is not from one of several clusters that may be
 * meant. */
static void check_choice(const struct reading *r, const struct record *own)
{
    for (size_t i = 0; i < r->place->v.n; i++) {
        const struct place_file *f = &r->place->v.files[i];

        if (runs_beside(r->place, f, own) &&
            (r->at->second == 0 ||
             r->at->second > first_seen(r->place, f->record)) &&
            has_other_answer(r, f)) {
            fail(r, "was chosen, although there is another one in ", f->name);
        }
    }
}

/* Check that the last state is not that of a restored cluster without writes,
 * if clients have written to its parent after the restored state. */
static void check_trial(const struct reading *r, struct judge_state found)
{
    const struct record *parent = found.record->parent;
    struct selection s = {FATE_PRESENT, is_of_record, parent};
    const struct place_file *last;

    if (parent == NULL || record_has_key_write(found.record, found.i)) {
        return;
    }
    last = place_reach(r->place, &s, r->at);
    if (last != NULL && last_write(parent, last->state) >
                            parent->states[found.record->restored].second) {
        fail(r, "is that of a trial, and older than ", last->name);
    }
}

/* --- refusals --- */

/* Count the choices of the refusal whose state is at the revision of `end` or
 * later, but has another checksum. */
static size_t count_later(const struct reading *r, struct point end)
{
    size_t n = 0;

    for (size_t i = 0; i < r->got->n_choices; i++) {
        const struct archive_choice *c = &r->got->choices[i];
        struct archive_state other;

        n += place_read_choice(r->place, c, &c->at, &other) == 0 &&
             other.revision >= end.revision && other.sum != end.sum;
        archive_state_release(&other);
    }
    return n;
}

/* Return whether the history of the folder that ends with `f` must return the
 * moment. */
static bool is_due(const struct reading *r, const struct place_file *f)
{
    const struct archive_moment *at = r->at;
    struct selection s = {FATE_PRESENT, is_of_record, f->record};

    if (at->second > f->f.until || at->revision > f->f.to.revision) {
        return false;
    }
    /* The last state may be behind a gap, and thus of another machine. */
    if (moment_is_last(at) &&
        count_later(r, place_follow(r->place, &s, f)->f.to) > 0) {
        return false;
    }
    /* Writers must not delete what a moment in their period needs. */
    if (!r->place->has_lost_files &&
        (f->keep_s == 0 ||
         at->second > r->place->bucket.now_s - (int64_t)f->keep_s + 1)) {
        s.fates |= FATE_DELETED;
    }
    /* The files before a gap do not show which fork follows them. */
    const struct place_file *last = place_reach(r->place, &s, at);

    return last != NULL && last->state >= f->state &&
           last->f.until >= at->second;
}

static void check_refusal(const struct reading *r, const struct place_file *f,
                          int rc, const struct errmsg *em)
{
    if (r->place->is_failing) {
        return;
    }
    bool is_needless =
        f != NULL && is_due(r, f) && !place_offers(r->place, r->at, r->got);

    /* The times of another machine may count, so no second is due. */
    if (is_needless && r->is_forked) {
        is_needless =
            r->at->second == 0 && !place_is_offered(r->place, r->at, r->got);
    }
    if (is_needless || !place_may_refuse(r->place, rc)) {
        fail(r, "is refused: ", em->text);
    }
}

/* --- other ways to read --- */

/* Return whether a cluster with the state `anchor` had these keys then. */
static bool had_keys(const struct reading *r, struct judge_state anchor,
                     struct archive_moment at, uint64_t keys)
{
    const struct reading other = {.j = r->j,
                                  .place = r->place,
                                  .at = &at,
                                  .sum.keys = keys,
                                  .is_forked = r->is_forked};

    return find_answer(&other, anchor).record != NULL;
}

/* Return whether `f` shows the history `of` up to this second. The file of a
 * fork may end with a state that both have, but it says nothing about the time
 * after `of` has left that state. */
static bool shows_until(const struct place_file *f, const struct record *of,
                        int64_t second)
{
    size_t next = f->state + 1;

    if (f->f.until < second || !is_of_record(of, f)) {
        return false;
    }
    return f->record == of || next == of->n_states ||
           of->states[next].second >= second;
}

/* Return whether the files of the history `of` reach this second. */
static bool is_archived(const struct place *p, const struct record *of,
                        int64_t second)
{
    bool is = false;

    for (const struct place_file *f = p->v.files; f < p->v.files + p->v.n;
         f++) {
        is |= f->fate == FATE_PRESENT && shows_until(f, of, second);
    }
    return is;
}

/* Return whether `second` is between the end of a lost cluster's archive and
 * its restore, which had these keys. Nothing better is known for that time. */
static bool is_in_outage(const struct place *p, const struct record *of,
                         int64_t second, uint64_t keys)
{
    for (; of->parent != NULL && second != 0; of = of->parent) {
        if (second <= of->founded && !is_archived(p, of->parent, second) &&
            keys == of->states[0].sum.keys) {
            return true;
        }
    }
    return false;
}

/* Undo the changes since r->at, for a cluster that is at the end of `f`. */
static void check_undo(const struct reading *r, const struct place_file *f)
{
    const struct record_state *now = &f->record->states[f->state];
    const struct archive_own own = {f->record->cluster, f->f.to};
    uint64_t keys = now->sum.keys;

    if (!moment_is_last(r->at) && r->at->second <= now->second &&
        r->at->revision <= now->point.revision &&
        hindsight_undo(r->place, own, *r->at, &keys) &&
        !had_keys(r, (struct judge_state){f->record, f->state}, *r->at, keys) &&
        !is_in_outage(r->place, f->record, r->at->second, keys)) {
        fail(r, "is not what an undo gives after ", f->name);
    }
}

/* Return whether `second` may belong to a cluster that was restored from `of`,
 * because the clock of `of` was ahead. */
static bool is_of_child(const struct reading *r, const struct record *of,
                        int64_t second, uint64_t keys)
{
    const struct archive_moment at = {.second = second};

    for (size_t i = 0; r->is_forked && i < r->j->n_records; i++) {
        const struct record *child = r->j->records[i];

        if (child->parent != NULL && child->founded < second &&
            record_descends(child->parent, of) &&
            had_keys(r, (struct judge_state){child, 0}, at, keys)) {
            return true;
        }
    }
    return false;
}

/* Check a view of `s` at the states of its record up to `end`, and at those of
 * its ancestors. After `s`, the view may continue with a fork or a restored
 * cluster, so later states are only requested by their times. */
static void check_shown(const struct reading *r, const struct timeline *t,
                        struct judge_state s, size_t end)
{
    const struct record_state *states = s.record->states;

    for (size_t i = 0; i <= end; i++) {
        const struct archive_moment moments[] = {
            {.second = states[i].second},
            {.revision = states[i].point.revision}};
        struct judge_state anchor = {s.record, min_size(i, s.i)};
        size_t n = i <= s.i ? ARRAY_LEN(moments) : 1;

        for (size_t k = 0; k < n; k++) {
            uint64_t keys;
            uint64_t revision = hindsight_show(t, moments[k], &keys);

            if (revision != 0 &&
                (i <= s.i || revision <= states[end].point.revision) &&
                !had_keys(r, anchor, moments[k], keys) &&
                !is_of_child(r, s.record, moments[k].second, keys)) {
                fail(r, "has a view with wrong keys at ",
                     xasprintf("second %" PRIi64 ", revision %" PRIu64,
                               moments[k].second, revision));
            }
        }
    }
    if (s.record->parent != NULL) {
        s = (struct judge_state){s.record->parent, s.record->restored};
        check_shown(r, t, s, s.i);
    }
}

static void check_view(const struct reading *r, struct judge_state found)
{
    struct timeline t;

    /* Otherwise `found` only has the same keys, and maybe another past. */
    if (found.record->states[found.i].point.revision == r->got->revision) {
        /* A view has no users, so it may follow a fork from before a step. */
        found.i =
            record_find(found.record, (struct point){r->got->revision, 0});
        hindsight_open(r->place, r->dir, r->got, &t);
        check_shown(r, &t, found, found.record->n_states - 1);
        hindsight_close(&t);
    }
}

/* Repeat the query, whose result was `rc`, while one read of the disk fails. */
static void check_read_errors(const struct reading *r, int rc)
{
    const struct archive_query q = {.dir = r->dir, .at = *r->at};
    struct sim_fault fault = {.ops = SIM_CALL_READ,
                              .after = r->place->version % ERROR_STRIDE,
                              .rc = -EIO};
    struct sim_vfs *disk = r->place->v.disk;

    for (bool goes_on = true; goes_on; fault.after += ERROR_STRIDE) {
        struct archive_state again;

        sim_vfs_fail(disk, fault);
        if (place_read(r->place, &q, &again, NULL) == 0 &&
            (rc < 0 || record_sum_of(again.store).keys != r->sum.keys)) {
            fail(r, "is replaced after a read error by one of ", again.folder);
        }
        goes_on = sim_vfs_has_failed(disk) &&
                  fault.after + ERROR_STRIDE < ERROR_READS;
        sim_vfs_heal(disk);
        archive_state_release(&again);
    }
}

/* --- reading --- */

static struct judge_state check_result(struct reading *r,
                                       const struct place_file *f)
{
    bool is_last = moment_is_last(r->at);
    bool is_failing = r->place->is_failing;

    r->sum = record_sum_of(r->got->store);
    struct judge_state found = check_state(r, f);

    if (!r->is_forked && is_last && !(is_failing && r->got->is_damaged)) {
        check_newest(r, found.record, found.i);
    }
    if (!r->is_forked && f == NULL && !is_failing) {
        check_choice(r, found.record);
    }
    if (!r->is_forked && f == NULL && is_last && !r->got->is_damaged) {
        check_trial(r, found);
    }
    if (!is_failing) {
        check_view(r, found);
    }
    return found;
}

struct judge_state judge_read(struct judge *j, struct place *p,
                              const struct place_file *f,
                              const struct archive_moment *at,
                              struct archive_state *out)
{
    struct reading r = {.j = j, .place = p, .at = at, .got = out};
    struct judge_state found = {0};
    struct errmsg em = {{0}};
    int rc;

    if (f != NULL) {
        f = end_of(p, f);
        r.dir = folder_of(f);
    }
    rc = place_read(p, &(struct archive_query){.dir = r.dir, .at = *at}, out,
                    &em);
    const char *cluster = f != NULL ? f->record->cluster : out->cluster;

    for (size_t i = 0; i < j->n_records; i++) {
        r.is_forked |= strcmp(j->records[i]->cluster, cluster) == 0 &&
                       has_forks(j, j->records[i]);
    }
    if (rc < 0) {
        check_refusal(&r, f, rc, &em);
    } else {
        found = check_result(&r, f);
        j->n_returned++;
    }
    if (f != NULL && !p->is_failing) {
        check_undo(&r, f);
    }
    if (!p->is_bucket && !p->is_failing) {
        check_read_errors(&r, rc);
    }
    if (rc < 0 && !p->is_failing) {
        place_check_way_out(p, r.dir, out);
    }
    xfree(r.dir);
    return found;
}
