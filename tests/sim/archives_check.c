/* Reads archives, and compares them with their expected content. See
 * archiving.h. */

#include "tests/sim/archiving.h"

#include <errno.h>
#include <inttypes.h>

#include "src/archive/query.h"
#include "src/machine/machine.h"
#include "src/machine/times.h"
#include "tests/sim/world.h"

#define WELL_US (30 * SIM_S) /* time to complete all archives */
#define READS   4            /* reads of each disk at the end */

/* --- expected content --- */

static bool is_missing(const struct archiving *g, uint64_t from, uint64_t to)
{
    for (size_t i = 0; i < g->n_gaps; i++) {
        if (max_u64(from, g->gaps[i].from) < min_u64(to, g->gaps[i].to)) {
            return true;
        }
    }
    return false;
}

static bool has_moment(const struct archiving *g, uint64_t revision)
{
    for (size_t i = 0; i < g->n_bases; i++) {
        uint64_t base = g->bases[i].revision;

        if (base == revision || (base < revision && revision <= g->durable &&
                                 !is_missing(g, base, revision))) {
            return true;
        }
    }
    return false;
}

/* --- reading --- */

static bool add_pair(void *arg, const struct kv_pair *pair)
{
    struct state_pair p = state_pair_of(pair);

    *(uint64_t *)arg += state_number(&p);
    return true;
}

static uint64_t sum_of(const struct kvstore *store)
{
    struct bytes after = {0};
    uint64_t sum = 0;
    bool more = kvstore_list(store, (struct bytes){0}, &after, UINT64_MAX,
                             SIZE_MAX, add_pair, &sum);

    ASSERT(!more);
    return sum;
}

/* Return whether an archive on this disk must have the revision. */
static bool is_due(const struct sim *s, const struct sim_vfs *disk,
                   uint64_t revision)
{
    for (uint64_t id = 1; id <= SIM_NODES_MAX; id++) {
        const struct archiving *g = s->machines[id].archive;

        if (g != NULL && g->disk == disk && has_moment(g, revision)) {
            return true;
        }
    }
    return false;
}

/* Return the first revision whose users and roles an archive on this disk may
 * return for `revision`. */
static uint64_t first_users(const struct archiving *by, uint64_t revision)
{
    uint64_t first = revision;

    for (uint64_t id = 1; id <= SIM_NODES_MAX; id++) {
        const struct archiving *g = by->s->machines[id].archive;

        for (size_t i = 0; g != NULL && g->disk == by->disk && i < g->n_late;
             i++) {
            if (g->late[i].from <= revision && revision <= g->late[i].to) {
                first = min_u64(first, g->late[i].from);
            }
        }
    }
    return first;
}

/* Read a moment, and compare its state with that of `revision`, or with that of
 * the revision found if it is 0. Returns the revision found, or 0. Fails the
 * run if `is_due` and the moment cannot be read. */
static uint64_t check_moment(struct archiving *g, struct archive_moment at,
                             uint64_t revision, bool is_due)
{
    struct sim *s = g->s;
    struct archive_query q = {
        .fs = sim_vfs_base(g->disk), .dir = ARCHIVING_DIR, .at = at};
    struct archive_state got;
    struct errmsg em = {{0}};
    int rc = archive_read(&q, &got, &em);
    uint64_t found = rc == 0 ? got.revision : 0;
    struct state_users users;

    revision = revision == 0 ? found : revision;
    if (rc == 0 &&
        sum_of(got.store) != state_sum_at(checker_state(s->checker), revision,
                                          (struct bytes){0})) {
        checker_fail(s->checker, "I43",
                     "a read of second %" PRIi64 ", revision %" PRIu64
                     ": %s returns revision %" PRIu64
                     ", whose keys are not those of %" PRIu64,
                     at.second, at.revision, got.folder, found, revision);
    }
    if (rc == 0) {
        users = state_users_of(got.store);
        if (!state_had_users(checker_state(s->checker),
                             first_users(g, revision), revision, &users)) {
            checker_fail(s->checker, "I43",
                         "revision %" PRIu64 " of the archive has users or "
                         "roles that the cluster did not have then",
                         revision);
        }
    }
    if (rc < 0 && (is_due || (rc != ERR_NOT_FOUND && rc != -ENOENT))) {
        checker_fail(s->checker, "I43",
                     "revision %" PRIu64 " of the archive cannot be read: %s",
                     revision, em.text);
    }
    s->n_archived += rc == 0;
    archive_state_release(&got);
    return found;
}

static void check_revision(struct archiving *g)
{
    uint64_t last = checker_state(g->s->checker)->revision;
    struct archive_moment at = {0};

    if (last > 0) {
        at.revision =
            last - choose(&g->s->choices, SITE_VICTIM, (uint32_t)last);
        (void)check_moment(g, at, at.revision,
                           is_due(g->s, g->disk, at.revision));
    }
}

static bool has_lost_times(const struct archiving *g)
{
    bool has = false;

    for (uint64_t id = 1; id <= SIM_NODES_MAX; id++) {
        const struct archiving *other = g->s->machines[id].archive;

        has |= other != NULL && other->has_lost_times;
    }
    return has;
}

/* Check a second in which a revision was made, or the second after it. */
static void check_second(struct archiving *g, const struct raftnode *rn)
{
    uint64_t last = kvstore_revision(machine_store(rn));
    uint64_t some = last - choose(&g->s->choices, SITE_VICTIM, (uint32_t)last);
    struct archive_moment at = {.second = machine_origin_of(rn, some).second};
    uint64_t revision;

    at.second += at.second != 0 && choose(&g->s->choices, SITE_VICTIM, 2) == 1;
    if (at.second != 0 && !has_lost_times(g) &&
        machine_revision_at(rn, at.second, &revision) == 0) {
        (void)check_moment(g, at, revision, false);
    }
}

/* Check any second of the last two minutes. */
static void check_any_second(struct archiving *g)
{
    uint64_t ago = choose(&g->s->choices, SITE_VICTIM, 120);
    uint64_t second = clocks_second(g->s, ago);
    uint64_t revision = check_moment(
        g, (struct archive_moment){.second = (int64_t)second}, 0, false);

    if (revision != 0) {
        clocks_check_archive(g->s, second, revision);
    }
}

void archiving_check(struct archiving *g)
{
    check_revision(g);
    check_any_second(g);
}

/* --- the end of a run --- */

/* Return whether the archive has no problem, except that its member has begun a
 * new folder, which is reported for some minutes. */
static bool has_no_problem(const struct archive *a)
{
    for (int i = 0; i < N_ARCHIVE_TROUBLES; i++) {
        if (i != ARCHIVE_COPY && a->problems[i].text[0] != '\0') {
            return false;
        }
    }
    return a->state == ARCHIVE_RUNNING;
}

static bool is_well(const struct sim *s, const struct archiving *g)
{
    uint64_t last;

    if (g == NULL || !g->is_up || !sim_is_member(s, g->m->n.id) ||
        g->a.state == ARCHIVE_WAITING) {
        return true;
    }
    last = kvstore_revision(machine_store(g->m->n.node));
    return has_no_problem(&g->a) && has_moment(g, last);
}

static const struct archiving *find_ill(const struct sim *s)
{
    for (uint64_t id = 1; id <= SIM_NODES_MAX; id++) {
        if (!is_well(s, s->machines[id].archive)) {
            return s->machines[id].archive;
        }
    }
    return NULL;
}

static void check_last(struct archiving *g)
{
    uint64_t last = checker_state(g->s->checker)->revision;
    uint64_t found;

    while (last > 0 && !is_due(g->s, g->disk, last)) {
        last--;
    }
    found = check_moment(g, (struct archive_moment){0}, 0, last > 0);
    if (found < last) {
        checker_fail(g->s->checker, "I43",
                     "the archive has revision %" PRIu64
                     ", but returns %" PRIu64 " as its last state",
                     last, found);
    }
}

static void check_all(struct archiving *g, const struct raftnode *rn)
{
    check_last(g);
    for (int i = 0; i < READS && kvstore_has_revisions(machine_store(rn));
         i++) {
        check_revision(g);
        check_second(g, rn);
        check_any_second(g);
    }
}

void archives_end(struct sim *s)
{
    uint64_t end = s->now + WELL_US;
    const struct archiving *ill;
    const struct host *leader;

    while ((ill = find_ill(s)) != NULL) {
        if (s->now > end) {
            checker_fail(
                s->checker, "I43",
                "the archive of node %d ends at revision %" PRIu64 ": %s",
                (int)ill->m->n.id, ill->durable,
                archive_problem(&ill->a) == NULL ? "it is not open"
                                                 : archive_problem(&ill->a));
        }
        sim_step(s);
    }
    leader = sim_leader(s);
    for (uint64_t id = 1; id <= SIM_NODES_MAX; id++) {
        struct archiving *g = s->machines[id].archive;

        if (g != NULL && g->owns_disk && leader != NULL) {
            check_all(g, leader->n.node);
        }
    }
}
