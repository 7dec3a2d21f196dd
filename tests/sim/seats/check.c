/* Checks the rules that must hold at every moment of a scene. A violation is
 * reported with the name of its rule:
 *
 *   durability  Once a store has reached the revision of a confirmed write, it
 *               has that write. Linearizable reads find it, too.
 *   ids         No two directories are created for the same member id. None is
 *               created before the entry that adds the id is committed.
 *   files       A member's log is only moved away after its removal has been
 *               committed, or after its cluster has been recovered.
 *   clusters    Only one cluster confirms writes. A second cluster may only be
 *               founded if all listed machines were empty at the same moment,
 *               or if the first cluster never confirmed a write.
 *   permission  With --if-empty wait, a cluster is only founded while
 *               `raftexample init` runs, or a few seconds after it.
 *   histories   Only one history of that cluster confirms writes, and it has
 *               all writes that were confirmed before.
 *   forming     A newly founded cluster confirms no write until all listed
 *               seats vote.
 *   leaders     A term has at most one leader.
 *   exits       A process never exits while its disk works.
 *
 * A scene reports its own failed expectations under the rule "expected". In
 * scenes with several histories, truth.h replaces all of the rules above except
 * `exits`. */

#include <unistd.h>

#include "src/base/alloc.h"
#include "src/kv/kvstore.h"
#include "src/machine/machine.h"
#include "src/node/members/members.h"
#include "src/node/state.h"
#include "src/raft/raft_internal.h"
#include "tests/sim/seats/world.h"

/* --- violations --- */

static void print_computer(const struct computer *c)
{
    if (!c->is_running && c->drive->id == 0) {
        return;
    }
    printf("%c: db%x, list %04x, island %u, %s, directory of %" PRIu64,
           'A' + c->number - 1, c->flags.seat, c->flags.seats, c->island,
           !c->is_running ? "down"
           : c->is_asleep ? "asleep"
                          : "up",
           c->drive->id);
    if (c->node != NULL) {
        printf(", leader %" PRIu64 ", term %" PRIu64 ", applied %" PRIu64,
               raftnode_leader(c->node), raftnode_term(c->node),
               c->node->applied);
    }
    if (c->waiting != NULL) {
        printf(", waits for [%s] %s", process_waits_for(c),
               supervisor_status(c->waiting)->reason);
    }
    printf("\n");
}

void fail(struct world *w, const char *rule, const char *fmt, ...)
{
    struct errmsg em;
    va_list ap;

    va_start(ap, fmt);
    (void)vsnprintf(em.text, sizeof(em.text), fmt, ap);
    va_end(ap);
    for (uint64_t i = w->n_lines - min_u64(w->n_lines, LINES_KEPT);
         i < w->n_lines && w->verbosity == 0; i++) {
        puts(w->lines[i % LINES_KEPT]);
    }
    for_each_computer (c, w) {
        print_computer(c);
    }
    printf("VIOLATION of %s at step %" PRIu64 ", seed %" PRIu64 ": %s\n", rule,
           w->steps, w->seed, em.text);
    (void)fflush(stdout);
    _exit(1);
}

/* --- clusters and their members --- */

void check_note_drives(struct world *w)
{
    unsigned empty = 0;

    for (unsigned seat = 1; seat <= SEATS; seat++) {
        if (w->names[seat] != NULL && w->names[seat]->drive->id == 0) {
            empty |= SEAT(seat);
        }
    }
    for_each_computer (c, w) {
        c->drive->saw_all_empty |=
            c->is_running && (c->given.seats & ~empty) == 0;
    }
}

/* Return false if `cl` was founded, and has never confirmed a write. */
static bool has_served(const struct cluster *cl)
{
    return cl->founders == 0;
}

/* Record a cluster of which `c` runs the first node. It is an heir if it has
 * begun with the data of another cluster. */
static struct cluster *begin_cluster(struct computer *c)
{
    struct world *w = c->world;
    struct cluster *cl = xcalloc(1, sizeof(*cl));
    bool is_heir = machine_awaits_revision(c->node) ||
                   kvstore_len(machine_store(c->node)) > 0 ||
                   (c->drive->cluster != NULL &&
                    seat_is_parent(&c->drive->cluster->identity,
                                   members_identity(c->node)));

    *cl = (struct cluster){.next = w->clusters,
                           .identity = *members_identity(c->node)};
    w->clusters = cl;
    accident(w, c, FACT_CLUSTER);
    if (w->truth.is_on) {
        cl->parent = c->drive->cluster;
        cl->is_restored = c->drive->is_restored;
        c->drive->is_restored = false;
    } else if (is_heir) {
        if (w->n_heirs == 0) {
            fail(w, "clusters", "a cluster begins from old data, unasked");
        }
        w->n_heirs--;
        w->confirming = cl;
    } else if (c->waiting != NULL) {
        if (cl->next != NULL && has_served(cl->next) && !c->drive->may_found) {
            fail(w, "clusters", "a second cluster is founded beside data");
        }
        cl->founders = c->drive->founders;
        for_each_computer (other, w) {
            cl->founders &= other->flags.is_copy ? ~SEAT(other->seat) : ~0U;
        }
    }
    return cl;
}

static struct cluster *cluster_of(struct computer *c)
{
    const struct cluster_identity *identity = members_identity(c->node);

    if (!cluster_identity_has_id(identity)) {
        return NULL;
    }
    for (struct cluster *cl = c->world->clusters; cl != NULL; cl = cl->next) {
        if (cluster_identity_same_id(&cl->identity, identity)) {
            return cl;
        }
    }
    return begin_cluster(c);
}

static struct member *find_member(const struct cluster *cl, uint64_t id)
{
    for (size_t i = 0; i < cl->n_members; i++) {
        if (cl->members[i].id == id) {
            return &cl->members[i];
        }
    }
    return NULL;
}

bool check_is_member(const struct cluster *cl, uint64_t id)
{
    const struct member *m = find_member(cl, id);

    return m != NULL && !m->is_removed;
}

/* Record the members, if no other node has applied as many entries. */
static void note_members(struct cluster *cl, const struct raftnode *rn)
{
    unsigned voters = 0;

    if (rn->applied <= cl->applied) {
        return;
    }
    cl->applied = rn->applied;
    cl->learners = 0;
    for (size_t i = 0; i < cl->n_members; i++) {
        cl->members[i].is_removed = !roster_has(&rn->roster, cl->members[i].id);
    }
    for (size_t i = 0; i < roster_size(&rn->roster); i++) {
        struct roster_member m = roster_at(&rn->roster, i);

        if (find_member(cl, m.id) == NULL) {
            cl->members = xgrow(cl->members, &cl->members_cap,
                                cl->n_members + 1, sizeof(*cl->members));
            cl->members[cl->n_members++] = (struct member){.id = m.id};
        }
        *(raftnode_is_learner(rn, m.id) ? &cl->learners : &voters) |=
            SEAT(seat_of_url(m.url));
    }
    cl->n_changes += voters != cl->voters;
    cl->voters = voters;
}

/* --- directories --- */

/* A permission lasts for 3 s, and the report that shows it can be late. */
#define PERMISSION_LASTS (8 * SECOND)

static void check_permission(struct computer *c)
{
    struct world *w = c->world;
    bool founds = c->is_empty && c->dir.n_members == 1;

    c->is_empty = false;
    if (founds && c->given.if_empty == IF_EMPTY_WAIT &&
        (w->permitted_at == 0 || w->now - w->permitted_at > PERMISSION_LASTS)) {
        fail(w, "permission", "a cluster is founded without init");
    }
}

void check_opened(struct computer *c, bool is_new)
{
    struct drive *d = c->drive;

    check_permission(c);
    if (d->id != c->id || (is_new && d->revision > 0)) {
        *d = (struct drive){.disk = d->disk,
                            .id = c->id,
                            .cluster = d->cluster,
                            .directory = ++c->world->last_directory,
                            .founders = c->given.seats,
                            .is_diverged = d->is_diverged,
                            .may_found = d->saw_all_empty};
        count(c->world, FACT_SEAT);
    }
    c->n_checked = 0;
}

static void check_directory(struct computer *c, struct cluster *cl)
{
    struct member *m = find_member(cl, c->id);

    c->drive->cluster = cl;
    if (m == NULL && cl->n_members > 0) {
        fail(c->world, "ids", "member %" PRIu64 " runs before it is added",
             c->id);
    }
    if (m != NULL && m->directory != 0 && m->directory != c->drive->directory) {
        fail(c->world, "ids", "member %" PRIu64 " has two directories", c->id);
    }
    if (m != NULL) {
        m->directory = c->drive->directory;
    }
}

/* Return whether `old` was recovered, or its founding repeated. */
static bool is_replaced(const struct world *w, const struct cluster *old)
{
    for (const struct cluster *cl = w->clusters; cl != old; cl = cl->next) {
        if (seat_is_parent(&old->identity, &cl->identity) || !has_served(old)) {
            return true;
        }
    }
    return false;
}

static bool may_give_up(const struct world *w, const struct drive *d)
{
    return !check_is_member(d->cluster, d->id) || is_replaced(w, d->cluster) ||
           d->is_copy;
}

void check_files(struct computer *c)
{
    struct drive *d = c->drive;
    uint64_t n = sim_vfs_calls(d->disk, SIM_CALL_RENAME | SIM_CALL_RMDIR);

    if (n == c->n_removals || d->cluster == NULL || d->has_left ||
        c->world->truth.is_on) {
        return;
    }
    c->n_removals = n;
    if (drive_has(d, DATA_DIR, d->id, d->has_lost_log)) {
        return;
    }
    d->has_left = true;
    count(c->world, FACT_ASIDE);
    if (!may_give_up(c->world, d)) {
        fail(c->world, "files",
             "the files of member %" PRIu64 " are moved before its removal",
             d->id);
    }
}

/* --- writes --- */

bool check_has_all(struct computer *c)
{
    struct world *w = c->world;
    const struct kvstore *store = machine_store(c->node);

    if (c->drive->cluster != w->confirming || c->drive->is_diverged) {
        return w->n_writes == 0;
    }
    for (; c->n_checked < w->n_writes; c->n_checked++) {
        const struct write *wr = &w->writes[c->n_checked];
        struct bytes key = {(const uint8_t *)&wr->key, sizeof(wr->key)};
        struct kv_pair pair;

        if (wr->revision > kvstore_revision(store)) {
            return false;
        }
        if (!kvstore_get_pair(store, key, &pair) ||
            pair.numbers.mod != wr->revision) {
            fail(w, "durability",
                 "member %" PRIu64 " lacks the write of revision %" PRIu64,
                 c->id, wr->revision);
        }
    }
    return true;
}

/* Record on which disks the write is, as far as that is certain. */
static void note_holders(struct computer *by, uint64_t revision)
{
    struct entry_id id = {.term = by->node->applying.term,
                          .index = by->node->applied + 1};

    for_each_computer (c, by->world) {
        if (c->node != NULL && c->drive->cluster == by->drive->cluster &&
            memory_storage_last_index(&c->node->log) >= id.index &&
            raft_log_match_term(&c->node->raw->raft.log, id)) {
            c->drive->revision = max_u64(c->drive->revision, revision);
        }
    }
}

/* Clones have one cluster id, but give the same revision to different writes,
 * and lack each other's writes. */
static void check_one_history(struct computer *c, struct write write)
{
    struct world *w = c->world;

    for (size_t i = 0; i < w->n_writes; i++) {
        if (w->writes[i].revision == write.revision) {
            fail(w, "histories",
                 "two writes are confirmed at revision %" PRIu64,
                 write.revision);
        }
    }
    (void)check_has_all(c);
}

void check_confirmed(struct computer *c, struct write write)
{
    struct world *w = c->world;
    struct cluster *cl = cluster_of(c);

    if (cl == NULL || (w->confirming != NULL && w->confirming != cl)) {
        fail(w, "clusters", "a second cluster confirms a write");
    }
    check_one_history(c, write);
    note_members(cl, c->node);
    if ((cl->founders & ~cl->voters) != 0) {
        fail(w, "forming", "a write is confirmed before all seats vote");
    }
    cl->founders = 0;
    w->confirming = cl;
    w->writes =
        xgrow(w->writes, &w->writes_cap, w->n_writes + 1, sizeof(*w->writes));
    w->writes[w->n_writes++] = write;
    count(w, FACT_WRITE);
    note_holders(c, write.revision);
}

void check_excuse(struct world *w, unsigned survivors)
{
    uint64_t revision = 0;
    size_t n = 0;

    for_each_computer (c, w) {
        if ((survivors & SEAT(c->number)) != 0) {
            revision = max_u64(revision, c->drive->revision);
        }
    }
    for (size_t i = 0; i < w->n_writes; i++) {
        if (w->writes[i].revision <= revision) {
            w->writes[n++] = w->writes[i];
        }
    }
    trace(w, NULL, "** %zu writes may be lost", w->n_writes - n);
    w->n_writes = n;
    for_each_computer (c, w) {
        c->n_checked = 0;
    }
}

/* Record what majority.c needs. The clones of a cluster may have different
 * voters, so we keep these with the drive. */
static void note_voters(struct computer *c, struct cluster *cl)
{
    const struct raftnode *rn = c->node;

    c->drive->cluster = cl;
    c->drive->member = c->id;
    c->drive->n_voters = rn->conf_state.voters.n;
    ASSERT(c->drive->n_voters <= DRIVE_VOTERS_MAX);
    for (size_t i = 0; i < c->drive->n_voters; i++) {
        c->drive->voters[i] = rn->conf_state.voters.ids[i];
    }
    for (size_t i = 0; i < roster_size(&rn->roster); i++) {
        cl->seats |= SEAT(seat_of_url(roster_at(&rn->roster, i).url));
    }
    cl->seats &= FIRST(SEATS);
}

void check_node(struct computer *c)
{
    struct cluster *cl = cluster_of(c);
    uint64_t term = raftnode_term(c->node);

    if (cl == NULL || c->drive->is_diverged) {
        return;
    }
    if (c->world->truth.is_on) {
        note_voters(c, cl);
        truth_look(c);
        return;
    }
    note_members(cl, c->node);
    check_directory(c, cl);
    c->drive->revision =
        max_u64(c->drive->revision, kvstore_revision(machine_store(c->node)));
    (void)check_has_all(c);
    if (raftnode_is_leader(c->node) && term >= cl->term) {
        if (term == cl->term && cl->leader != c->id) {
            fail(c->world, "leaders", "term %" PRIu64 " has two leaders", term);
        }
        cl->term = term;
        cl->leader = c->id;
    }
}

void check_release(struct world *w)
{
    while (w->clusters != NULL) {
        struct cluster *cl = w->clusters;

        w->clusters = cl->next;
        xfree(cl->members);
        xfree(cl);
    }
    xfree(w->writes);
}
