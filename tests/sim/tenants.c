/* Runs one of the clusters that share an archive (see tenants.h). */

#include "tests/sim/tenants.h"

#include <inttypes.h>

#include "proto/command.h"
#include "src/base/alloc.h"
#include "src/base/text.h"
#include "src/kv/kvstore.h"
#include "src/kv/users.h"
#include "src/kv/watch.h"
#include "src/machine/machine.h"
#include "src/node/state.h"
#include "tests/lib/sim_restore.h"

#define TICK_MS  250
#define N_KEYS   6
#define N_LEASES 3
#define LONG_TTL 3600

/* Time after a fault from which a cluster counts as healthy. */
#define HEALTHY_MS 14000

/* A cluster has a few hundred revisions. If it reports far more as lost, it has
 * measured the distance to another attempt at its restore. */
#define LOST_MAX 10000

static int64_t wall_of(const struct tenant *t)
{
    return t->w->place.bucket.now_s + t->ahead_s;
}

static struct tenant *tenant_of(struct archivist *g)
{
    return container_of(g, struct tenant_member, archivist)->tenant;
}

/* --- checks of the archives --- */

static bool is_healthy(const struct tenant *t)
{
    return !t->has_copy && !t->w->place.has_lost_files &&
           t->w->now_ms >=
               max_u64(t->troubled_ms, t->w->troubled_ms) + HEALTHY_MS;
}

static bool is_of_history(const void *tenant, const struct place_file *f)
{
    const struct tenant *t = tenant;

    return record_has(t->record, f->record, f->state);
}

/* Check that no other member has uploaded the newest change of `f`. */
static void check_once(const struct tenant *t, const struct place_file *f)
{
    const struct place *p = &t->w->place;
    const struct place_file *other = NULL;

    for (const struct place_file *it = p->v.files; it < f; it++) {
        if (!it->f.is_base && it->record == f->record &&
            it->state >= f->state) {
            if (place_same_folder(it, f)) {
                return; /* `f` is joined from earlier files */
            }
            other = it;
        }
    }
    if (other != NULL) {
        checker_fail(p->checker, "I46", "a healthy cluster uploads %s after %s",
                     f->name, other->name);
    }
}

static void on_put(struct archivist *g, struct place_file *f)
{
    const struct tenant *t = tenant_of(g);

    f->record = t->record;
    f->state = record_find(t->record, f->f.to);
    if (g->place->is_bucket && is_healthy(t) &&
        !point_equal(f->f.from, f->f.to)) {
        check_once(t, f);
    }
}

/* Return whether the cluster of `f` has written nothing for its period. */
static bool seems_ended(const struct place *p, const struct place_file *f,
                        int64_t now)
{
    for (size_t i = 0; i < p->v.n; i++) {
        const struct place_file *it = &p->v.files[i];

        if (it->record == f->record && it->fate == FATE_PRESENT &&
            it->f.until + (int64_t)f->keep_s >= now) {
            return false;
        }
    }
    return true;
}

/* Like record_descends. But a repeated restore can get the id of the first
 * attempt, and what was restored from that one is not its descendant. The
 * attempts differ in their first revision, which copies of a cluster share. */
static bool is_descendant(const struct record *r, const struct record *own)
{
    for (; r != NULL; r = r->parent) {
        if (strcmp(r->cluster, own->cluster) == 0 &&
            r->states[0].point.revision == own->states[0].point.revision) {
            return true;
        }
    }
    return false;
}

/* Return whether `f` is of a cluster of our family that has been silent for its
 * period. Our own descendants only count if no client has written a key, as
 * far as the archive shows. */
static bool is_left_over(const struct tenant *t, const struct place_file *f)
{
    const struct record *of = f->record;

    if (record_has_key_write(of, f->state) && is_descendant(of, t->record)) {
        return false;
    }
    return strcmp(record_original(of), record_original(t->record)) == 0 &&
           seems_ended(&t->w->place, f, wall_of(t));
}

static void on_expired(struct archivist *g, const struct place_file *f)
{
    const struct tenant *t = tenant_of(g);

    if (!record_descends(t->record, f->record) && !is_left_over(t, f)) {
        checker_fail(g->place->checker, "I46",
                     "cluster %s deletes %s, although that is neither of an "
                     "ancestor nor of an abandoned restore",
                     t->record->cluster, f->name);
    }
    if (f->f.until + (int64_t)f->keep_s > wall_of(t)) {
        checker_fail(g->place->checker, "I46",
                     "%s is deleted at %" PRIi64
                     ", but is to be kept for %" PRIu64 " s",
                     f->name, wall_of(t), f->keep_s);
    }
    /* A cluster that only seems to have ended loses its last base, and must
     * notice that. */
    for (size_t i = 0; i < g->place->v.n; i++) {
        const struct place_file *it = &g->place->v.files[i];

        if (it->record != t->record && it->record->is_running &&
            record_has(it->record, f->record, f->state) &&
            seems_ended(g->place, it, wall_of(t))) {
            g->place->has_failed = g->place->has_lost_files = true;
        }
    }
}

/* Return whether a member can tell its cluster from other attempts. It cannot
 * if the first point was never archived, and had left the store before its
 * start. */
static bool knows_founding(const struct tenant *t, const struct archivist *g)
{
    const struct medium *v = &g->place->v;
    bool knows = g->a.founding != 0;

    for (const struct place_file *f = v->files; f < v->files + v->n; f++) {
        knows |= point_is_first(f->f.from) && is_of_history(t, f) &&
                 f->fate == FATE_PRESENT && !g->place->has_lost_files;
    }
    return knows;
}

static void check_no_alarm(const struct tenant *t, const struct archivist *g)
{
    if (g->a.n_lost > LOST_MAX && knows_founding(t, g)) {
        checker_fail(g->place->checker, "I46",
                     "node %d reports %" PRIu64 " lost revisions",
                     (int)g->n->id, g->a.n_lost);
    }
    if (is_healthy(t) && archive_problem(&g->a) != NULL) {
        checker_fail(g->place->checker, "I46",
                     "node %d of the healthy cluster %s reports: %s",
                     (int)g->n->id, t->record->cluster, archive_problem(&g->a));
    }
}

/* --- life --- */

static bool is_up(const struct tenant *t, uint64_t id)
{
    return t->c.nodes[id].node != NULL;
}

static void set_clocks(struct tenant *t)
{
    for (uint64_t id = 1; id <= t->n; id++) {
        t->c.nodes[id].wall_s = (uint64_t)wall_of(t);
    }
}

static struct tenant *new_tenant(struct tenant_world *w, uint64_t n,
                                 struct record *record, uint64_t keep_s)
{
    struct tenant *t = xcalloc(1, sizeof(*t));
    struct sim_options o = {
        .n = n,
        .seed = choose_seed(w->choices),
        .level = 3,
        .tick_ms = TICK_MS,
        .snapshot_count = choose(w->choices, SITE_SWARM, 2) == 1 ? 50 : 0,
        .history_ticks =
            choose(w->choices, SITE_SWARM, 3) == 1 && w->drops_history ? 20 : 0,
        .is_stopped = true,
    };

    t->w = w;
    t->n = n;
    t->record = record;
    sim_cluster_init(&t->c, &o);
    for (uint64_t id = 1; id <= n; id++) {
        t->members[id].tenant = t;
        t->members[id].archivist = (struct archivist){
            .place = &w->place,
            .n = &t->c.nodes[id],
            .keep_s = keep_s,
            .history = {.has = is_of_history, .arg = t},
            .on_put = on_put,
            .on_expired = on_expired,
        };
    }
    return t;
}

/* Restore a member, with the note that `restore` leaves for the archive. */
static void restore(struct tenant *t, uint64_t id,
                    const struct tenant_source *from)
{
    struct sim_backup b = {.store = from->store,
                           .index = max_u64(from->parent.point.revision, 1),
                           .term = 1,
                           .cluster = from->number};
    struct buf note = {0};

    sim_restore(&t->c.nodes[id], &b, t->n, (uint64_t)wall_of(t) * 1000000);
    file_head_print(&note, &(struct file_head){.parent = from->parent});
    sim_vfs_put(t->c.nodes[id].disk, "snap/archive.json", buf_bytes(&note));
    buf_release(&note);
}

struct tenant *tenant_new(struct tenant_world *w, uint64_t n,
                          struct record *record,
                          const struct tenant_source *from)
{
    static const uint64_t periods[] = {0, 30, 1200};
    uint32_t period = choose(w->choices, SITE_SWARM, ARRAY_LEN(periods));
    struct tenant *t =
        new_tenant(w, n, record, w->has_periods ? periods[period] : 0);

    for (uint64_t id = 1; from != NULL && id <= n; id++) {
        restore(t, id, from);
    }
    tenant_start(t);
    return t;
}

/* Return by how many seconds the clock of a copied machine is set ahead. */
static int64_t choose_jump(const struct tenant *t)
{
    static const int64_t jumps[] = {0, 0, 0, 4, 20, 3600};

    return jumps[choose(t->w->choices, SITE_FAULT, ARRAY_LEN(jumps))];
}

struct tenant *tenant_copy(struct tenant *from, struct record *record)
{
    struct tenant *t =
        new_tenant(from->w, from->n, record, from->members[1].archivist.keep_s);

    for (uint64_t id = 1; id <= t->n; id++) {
        sim_vfs_free(t->c.nodes[id].disk);
        t->c.nodes[id].disk = sim_vfs_clone(from->c.nodes[id].disk);
    }
    t->ahead_s = from->ahead_s + choose_jump(t);
    t->has_copy = from->has_copy = true;
    tenant_start(t);
    return t;
}

void tenant_free(struct tenant *t)
{
    tenant_stop(t, true);
    for (uint64_t id = 1; id <= t->n; id++) {
        sim_vfs_free(t->members[id].image);
    }
    sim_cluster_release(&t->c);
    xfree(t);
}

/* Return the member that has applied most. */
static struct raftnode *foremost(const struct tenant *t)
{
    struct raftnode *best = NULL;

    for (uint64_t id = 1; id <= t->n; id++) {
        struct raftnode *rn = t->c.nodes[id].node;

        if (rn != NULL && (best == NULL || rn->applied > best->applied)) {
            best = rn;
        }
    }
    return best;
}

static void look(struct tenant *t, bool is_written)
{
    record_look(t->record, foremost(t), wall_of(t), is_written);
}

static void turn(struct tenant *t)
{
    for (uint64_t id = 1; id <= t->n; id++) {
        if (is_up(t, id)) {
            while (watch_hub_turn(machine_watches(t->c.nodes[id].node),
                                  t->w->now_ms)) {
            }
            archivist_turn(&t->members[id].archivist);
        }
    }
}

void tenant_start(struct tenant *t)
{
    set_clocks(t);
    t->record->is_running = true;
    for (uint64_t id = 1; id <= t->n; id++) {
        if (!is_up(t, id)) {
            sim_start_now(&t->c, id, false);
            archivist_start(&t->members[id].archivist, id,
                            choose_seed(t->w->choices));
            t->troubled_ms = t->w->now_ms;
        }
    }
    (void)sim_elect(&t->c);
    look(t, false);
    turn(t);
}

/* Stop a member as the daemon does, or kill it. */
static void stop_member(struct tenant *t, uint64_t id, bool is_crash)
{
    struct archivist *g = &t->members[id].archivist;

    t->troubled_ms = t->w->now_ms;
    if (is_crash) {
        archivist_end(g, choose(t->w->choices, SITE_CRASH, 4));
        sim_crash(&t->c, id, SIM_CRASH_SECTORS);
        return;
    }
    archive_stop(&g->a);
    sim_settle(&t->c);
    look(t, false);
    turn(t);
    archivist_close(g);
    archivist_end(g, 0);
    sim_stop(&t->c, id);
}

void tenant_stop(struct tenant *t, bool is_crash)
{
    set_clocks(t);
    for (uint64_t id = 1; id <= t->n; id++) {
        if (is_up(t, id)) {
            stop_member(t, id, is_crash);
        }
    }
    t->record->is_running = false;
}

void tenant_lose_member(struct tenant *t, bool is_crash)
{
    uint64_t id = choose(t->w->choices, SITE_VICTIM, 3) == 2
                      ? choose_between(t->w->choices, SITE_VICTIM, 1, 3)
                      : raftnode_leader(foremost(t));

    if (id != 0 && is_up(t, 1) && is_up(t, 2) && is_up(t, 3)) {
        set_clocks(t);
        stop_member(t, id, is_crash);
    }
}

void tenant_keep_image(struct tenant *t)
{
    for (uint64_t id = 1; id <= t->n; id++) {
        sim_vfs_free(t->members[id].image);
        t->members[id].image = sim_vfs_clone(t->c.nodes[id].disk);
    }
    t->imaged_s = wall_of(t);
    t->n_imaged = t->record->n_states;
}

void tenant_set_back(struct tenant *t, struct record *record)
{
    ASSERT(foremost(t) == NULL);
    for (uint64_t id = 1; id <= t->n; id++) {
        sim_vfs_free(t->c.nodes[id].disk);
        t->c.nodes[id].disk = t->members[id].image;
        t->members[id].image = NULL;
        t->members[id].archivist.knows_share = false;
    }
    /* A virtual machine that resumes goes on with the time of its image. */
    if (choose(t->w->choices, SITE_FAULT, 2) == 1) {
        t->ahead_s -= wall_of(t) - t->imaged_s;
    } else {
        t->ahead_s += choose_jump(t);
    }
    t->record = record;
}

/* --- the client --- */

static void on_done(struct request *req, int rc)
{
    (void)req;
    (void)rc; /* the record has what the store has */
}

static void send(struct tenant *t, struct command *c)
{
    struct raftnode *rn =
        t->c.nodes[1 + choose(t->w->choices, SITE_CLIENT, (uint32_t)t->n)].node;
    struct kv_request req = {0};

    if (rn == NULL) {
        return;
    }
    kv_request_command(rn, &req, c, on_done);
    raftnode_submit(rn, &req.base);
    sim_settle(&t->c);
    if (req.base.stage != REQUEST_IDLE) { /* there is no leader */
        raftnode_cancel(rn, &req.base);
    }
    look(t, true);
}

/* Write or delete up to three keys in one revision. */
static void change_keys(struct tenant *t)
{
    struct choices *c = t->w->choices;
    uint32_t first = choose(c, SITE_CLIENT, N_KEYS);
    size_t n = choose_between(c, SITE_CLIENT, 1, 3);
    char keys[3][8];
    char values[3][16];
    struct txn_op ops[3];
    struct command command = {.kind = COMMAND_TXN, .txn.success = {ops, n}};

    for (uint32_t i = 0; i < n; i++) {
        uint32_t how = choose(c, SITE_CLIENT, 8);

        (void)snprintf(keys[i], sizeof(keys[i]), "/k%u", (first + i) % N_KEYS);
        (void)snprintf(values[i], sizeof(values[i]), "%u",
                       choose(c, SITE_CLIENT, 1 << 20));
        if (how == 0) {
            ops[i] = (struct txn_op){.kind = TXN_OP_DELETE,
                                     .delete = {.key = text_bytes(keys[i])}};
            continue;
        }
        ops[i] = (struct txn_op){.kind = TXN_OP_PUT,
                                 .put = {.key = text_bytes(keys[i]),
                                         .value = text_bytes(values[i])}};
        if (how == 1) {
            ops[i].put.ttl = choose(c, SITE_CLIENT, 2) == 1 ? 5 : LONG_TTL;
        } else if (how == 2) {
            ops[i].put.lease = choose_between(c, SITE_CLIENT, 1, N_LEASES);
        }
    }
    send(t, &command);
}

static void change_lease(struct tenant *t)
{
    struct choices *c = t->w->choices;
    int64_t id = choose_between(c, SITE_CLIENT, 1, N_LEASES);
    struct command command = {.kind = COMMAND_GRANT};

    if (choose(c, SITE_CLIENT, 3) == 0) {
        command = (struct command){.kind = COMMAND_REVOKE,
                                   .revoke = {.ids = &id, .n = 1}};
    } else {
        command.grant.id = id;
        command.grant.ttl = choose_between(c, SITE_CLIENT, 3, 9) *
                            (choose(c, SITE_CLIENT, 2) == 1 ? 1 : 1000);
    }
    send(t, &command);
}

static void change_users(struct tenant *t)
{
    static const char *const names[] = {"ann", "bob", "eve"};
    static const enum auth_change_kind kinds[] = {
        AUTH_USER_ADD,    AUTH_ROLE_ADD,    AUTH_USER_GRANT,
        AUTH_ROLE_GRANT,  AUTH_USER_REVOKE, AUTH_USER_PASSWORD,
        AUTH_USER_DELETE, AUTH_ROLE_DELETE};
    struct choices *c = t->w->choices;
    struct command command = {
        .kind = COMMAND_AUTH,
        .auth = {
            .kind = kinds[choose(c, SITE_CLIENT, ARRAY_LEN(kinds))],
            .name = text_bytes(names[choose(c, SITE_CLIENT, 3)]),
            .role = text_bytes(names[choose(c, SITE_CLIENT, 3)]),
            .secret = text_bytes(names[choose(c, SITE_CLIENT, 3)]),
            .key = text_bytes(names[choose(c, SITE_CLIENT, 3)]),
            .right = PERMISSION_READ,
        }};

    send(t, &command);
}

static void compact(struct tenant *t)
{
    struct command command = {.kind = COMMAND_COMPACTION};
    uint64_t last = kvstore_revision(machine_store(foremost(t)));

    command.compact_to =
        last - min_u64(last, choose(t->w->choices, SITE_CLIENT, 20));
    if (t->w->drops_history) {
        send(t, &command);
    }
}

static void act(struct tenant *t)
{
    switch (choose(t->w->choices, SITE_CLIENT, 16)) {
    case 1:
    case 2:
        change_lease(t);
        break;
    case 3:
    case 4:
        change_users(t);
        break;
    case 5:
        compact(t);
        break;
    default:
        change_keys(t);
        break;
    }
}

/* --- time --- */

void tenant_tick(struct tenant *t, bool writes)
{
    set_clocks(t);
    sim_run(&t->c, 1);
    look(t, false);
    if (writes && !t->is_trial) {
        act(t);
    }
    turn(t);
    for (uint64_t id = 1; id <= t->n; id++) {
        struct archivist *g = &t->members[id].archivist;

        if (is_up(t, id)) {
            (void)archivist_work(g);
            g->a.prune_ms = max_u64(g->a.prune_ms, t->w->prune_ms);
            archivist_tick(g, t->w->now_ms);
            /* The others fill a gap one after the other, which takes longer. */
            if (g->a.lost_ms != 0) {
                t->troubled_ms =
                    max_u64(t->troubled_ms, g->a.lost_ms + HEALTHY_MS);
            }
            check_no_alarm(t, g);
        }
    }
}
