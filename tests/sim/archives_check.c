/* Reads past states from the members' archives, and checks that the cluster
 * really had these states (see archiving.h). */

#include "tests/sim/archiving.h"

#include <inttypes.h>

#include "src/machine/machine.h"
#include "src/machine/revision_times.h"
#include "src/node/members/members.h"
#include "tests/sim/hindsight.h"
#include "tests/sim/world.h"

#define WELL_US  (90 * SIM_S) /* time to complete all archives */
#define RETRY_MS 60000        /* longest pause after a failure */
#define READS    4            /* reads of each place at the end */

static const struct selection present = {.fates = FATE_PRESENT};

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

/* Check that an undo of the last state to `at`, and a view of `at`, refuse or
 * have the keys of `revision`. */
static void check_hindsight(struct archiving *g, struct archive_moment at,
                            uint64_t revision)
{
    struct place *p = g->archivist.place;
    struct archive_state last;

    if (place_read(p, &(struct archive_query){0}, &last, NULL) == 0 &&
        revision <= last.revision) {
        const struct archive_own own = {last.cluster,
                                        {last.revision, last.sum}};
        uint64_t want = state_sum_at(checker_state(g->s->checker), revision,
                                     (struct bytes){0});
        uint64_t keys = sum_of(last.store);
        bool is_undo = hindsight_undo(p, own, at, &keys) && keys != want;
        struct timeline t;

        hindsight_open(p, NULL, &last, &t);
        if (is_undo || (hindsight_show(&t, at, &keys) != 0 && keys != want)) {
            checker_fail(g->s->checker, "I43",
                         "%s of second %" PRIi64
                         " lacks the keys of revision %" PRIu64,
                         is_undo ? "an undo" : "a view", at.second, revision);
        }
        hindsight_close(&t);
    }
    archive_state_release(&last);
}

/* Read a moment, and compare its state with that of `revision`, or with that of
 * the revision found if it is 0. Returns the revision found, or 0. Fails the
 * run if `is_due` and the moment cannot be read. */
static uint64_t check_moment(struct archiving *g, struct archive_moment at,
                             uint64_t revision, bool is_due)
{
    struct sim *s = g->s;
    struct place *p = g->archivist.place;
    struct archive_state got;
    struct errmsg em = {{0}};
    int rc = place_read(p, &(struct archive_query){.at = at}, &got, &em);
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
        if (!state_had_users(checker_state(s->checker), revision, &users)) {
            checker_fail(s->checker, "I43",
                         "revision %" PRIu64 " of the archive has users or "
                         "roles that the cluster did not have then",
                         revision);
        }
    }
    if (rc < 0 && !p->is_failing &&
        ((is_due && !place_offers(p, &at, &got)) || !place_may_refuse(p, rc))) {
        checker_fail(s->checker, "I43",
                     "revision %" PRIu64 " of the archive cannot be read: %s",
                     revision, em.text);
    }
    if (!moment_is_last(&at) && revision != 0 && !p->is_failing) {
        check_hindsight(g, at, revision);
    }
    s->n_archived += rc == 0;
    archive_state_release(&got);
    return found;
}

/* Return a revision up to `last` that the cluster has had in this run. */
static uint64_t choose_revision(struct sim *s, uint64_t last)
{
    uint64_t first = min_u64(max_u64(s->age.revision, 1), last);

    return last -
           choose(&s->choices, SITE_VICTIM, (uint32_t)(last - first + 1));
}

static void check_revision(struct archiving *g)
{
    uint64_t last = checker_state(g->s->checker)->revision;
    struct archive_moment at = {0};

    if (last > 0) {
        at.revision = choose_revision(g->s, last);
        (void)check_moment(g, at, at.revision,
                           place_has(g->archivist.place, &present, &at));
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
    uint64_t some = choose_revision(g->s, last);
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

static void check_last(struct archiving *g)
{
    struct archive_moment at = {0};
    const struct place_file *last =
        place_reach(g->archivist.place, &present, &at);
    uint64_t found = check_moment(g, at, 0, last != NULL);

    if (last != NULL && found != 0 && found < last->f.to.revision) {
        checker_fail(g->s->checker, "I43",
                     "the archive has %s, but returns revision %" PRIu64
                     " as its last state",
                     last->name, found);
    }
}

void archiving_check(struct archiving *g)
{
    switch (choose(&g->s->choices, SITE_VICTIM, 3)) {
    case 0:
        check_revision(g);
        break;
    case 1:
        check_any_second(g);
        break;
    default:
        check_last(g);
        break;
    }
}

/* --- the end of a run --- */

/* Return whether the archive reports no problem. All places have the same path,
 * so it may report one if another member has a place of its own. */
static bool is_calm(const struct archiving *g)
{
    const struct archive *a = &g->archivist.a;
    const char *problem = archive_problem(a);

    if (problem != a->problems[ARCHIVE_UNSHARED].text) {
        return problem == NULL;
    }
    for (uint64_t id = 1; id <= SIM_NODES_MAX; id++) {
        const struct archiving *other = g->s->machines[id].archive;

        if (other != NULL && other->archivist.place != g->archivist.place) {
            return true;
        }
    }
    return false;
}

static bool is_well(const struct sim *s, struct archiving *g)
{
    struct archive_moment last = {0};

    if (g == NULL || !g->archivist.is_up || !sim_is_member(s, g->m->n.id) ||
        !kvstore_has_revisions(machine_store(g->m->n.node)) ||
        !cluster_identity_has_id(members_identity(g->m->n.node))) {
        return true;
    }
    archivist_follow_advice(&g->archivist);
    last.revision = kvstore_revision(machine_store(g->m->n.node));
    return is_calm(g) && place_has(g->archivist.place, &present, &last);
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

static void check_all(struct archiving *g, const struct raftnode *rn)
{
    check_last(g);
    for (int i = 0; i < READS && kvstore_has_revisions(machine_store(rn));
         i++) {
        check_revision(g);
        check_second(g, rn);
        check_any_second(g);
    }
    place_check_bases(g->archivist.place);
    place_check_spans(g->archivist.place);
    place_check_keys(g->archivist.place);
}

void archives_end(struct sim *s)
{
    uint64_t end = s->now + WELL_US;
    const struct archiving *ill;
    const struct host *leader;

    for (uint64_t id = 1; id <= SIM_NODES_MAX; id++) {
        struct archiving *g = s->machines[id].archive;

        if (g != NULL) {
            place_clean_up(g->archivist.place);
            g->skipped_ms += g->archivist.place->has_lost_files
                                 ? PLACE_NOTICED_S * 1000
                                 : RETRY_MS;
        }
    }
    while ((ill = find_ill(s)) != NULL) {
        const char *problem = archive_problem(&ill->archivist.a);

        if (s->now > end) {
            checker_fail(s->checker, "I43",
                         "the archive of node %d lacks the last revision: %s",
                         (int)ill->m->n.id,
                         problem == NULL ? "it reports no problem" : problem);
        }
        for (uint64_t until = s->now + SIM_S / 2; s->now < until;) {
            sim_step(s);
        }
    }
    leader = sim_leader(s);
    for (uint64_t id = 1; id <= SIM_NODES_MAX; id++) {
        struct archiving *g = s->machines[id].archive;

        if (g != NULL && g->owns_place && leader != NULL) {
            check_all(g, leader->n.node);
        }
    }
}
