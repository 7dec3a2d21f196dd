/* A small cluster with archives. See tenants.h. */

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

/* The clock of the machine whose archive is running. */
static int64_t wall_s;

static uint64_t now_s(void)
{
    return (uint64_t)wall_s;
}

/* --- jobs of the archives --- */

/* Keep a job until the next tick, so that the node continues meanwhile. */
static void hold(void *ctx, bool brief, void (*work)(void *arg),
                 void (*done)(void *arg), void *arg)
{
    struct sim_work *held = ctx;

    (void)brief;
    ASSERT(held->work == NULL);
    *held = (struct sim_work){work, done, arg};
}

static bool run_jobs(struct tenant_member *m)
{
    bool has_run = false;

    for (size_t i = 0; i < ARRAY_LEN(m->held); i++) {
        struct sim_work job = m->held[i];

        m->held[i] = (struct sim_work){0};
        if (job.work != NULL) {
            job.work(job.arg);
            job.done(job.arg);
            has_run = true;
        }
    }
    return has_run;
}

static void on_line(void *ctx, enum log_level level, const char *line)
{
    const struct tenant_member *m = ctx;

    if (getenv("SIM_LOG") != NULL) {
        (void)printf("%" PRIi64 " s, archive of node %d: %s %s\n",
                     m->tenant->w->wall_s, (int)m->id, log_level_name(level),
                     line);
    }
}

/* --- life --- */

static struct sim_cluster *cluster_of(struct tenant *t)
{
    return &t->c;
}

static void set_clocks(struct tenant *t)
{
    for (uint64_t id = 1; id <= t->n; id++) {
        t->c.nodes[id].wall_s = (uint64_t)t->w->wall_s;
    }
    wall_s = t->w->wall_s;
}

static struct tenant *new_tenant(struct tenant_world *w, uint64_t n,
                                 struct record *record)
{
    struct tenant *t = xcalloc(1, sizeof(*t));
    struct sim_options o = {
        .n = n,
        .seed = choose_seed(w->choices),
        .level = 3,
        .tick_ms = TICK_MS,
        .snapshot_count = choose(w->choices, SITE_SWARM, 2) == 1 ? 50 : 0,
        .history_ticks = choose(w->choices, SITE_SWARM, 3) == 1 &&
                                 w->trouble == TROUBLE_DISKS
                             ? 20
                             : 0,
        .is_stopped = true,
    };

    t->w = w;
    t->n = n;
    t->record = record;
    t->keep_s =
        choose(w->choices, SITE_SWARM, 2) == 1 && w->trouble == TROUBLE_DISKS
            ? 30
            : 0;
    sim_cluster_init(cluster_of(t), &o);
    return t;
}

struct tenant *tenant_new(struct tenant_world *w, uint64_t n,
                          struct record *record,
                          const struct tenant_source *from)
{
    struct tenant *t = new_tenant(w, n, record);

    for (uint64_t id = 1; from != NULL && id <= n; id++) {
        struct sim_backup b = {.store = from->store,
                               .index = max_u64(from->parent.revision, 1),
                               .term = 1,
                               .cluster = from->number};
        struct folder_info about = {.parent = from->parent};
        int rc;

        sim_restore(&t->c.nodes[id], &b, n, (uint64_t)w->wall_s * 1000000);
        rc = folder_info_write(sim_vfs_base(t->c.nodes[id].disk),
                               "snap/" ABOUT_MEMORY, &about, NULL);
        ASSERT(rc == 0);
    }
    tenant_start(t);
    return t;
}

struct tenant *tenant_copy(const struct tenant *from, struct record *record)
{
    struct tenant *t = new_tenant(from->w, from->n, record);

    for (uint64_t id = 1; id <= t->n; id++) {
        sim_vfs_free(t->c.nodes[id].disk);
        t->c.nodes[id].disk = sim_vfs_clone(from->c.nodes[id].disk);
    }
    tenant_start(t);
    return t;
}

void tenant_free(struct tenant *t)
{
    if (t->is_up) {
        tenant_stop(t, true);
    }
    for (uint64_t id = 1; id <= t->n; id++) {
        sim_vfs_free(t->members[id].image);
    }
    sim_cluster_release(&t->c);
    xfree(t);
}

static void start_archive(struct tenant *t, uint64_t id)
{
    struct tenant_member *m = &t->members[id];
    struct sim_node *n = &t->c.nodes[id];
    struct archive_options o = {
        .fs = sim_vfs_base(t->w->media.disk),
        .dir = MEDIA_DIR,
        .keep_s = t->keep_s,
        .id = id,
        .data_fs = sim_vfs_base(n->disk),
        .data_dir = "snap",
        .seed = choose_seed(t->w->choices),
        .node = n->node,
        .lg = &m->lg,
        .changes_worker = {&m->held[0], hold},
        .bases_worker = {&m->held[1], hold},
        .now_s = now_s,
    };

    m->tenant = t;
    m->id = id;
    m->durable = UINT64_MAX;
    m->lg = (struct logger){LOG_WARN, on_line, m};
    archive_init(&m->a, &o);
}

const struct kvstore *tenant_store(const struct tenant *t)
{
    const struct raftnode *best = t->c.nodes[1].node;

    for (uint64_t id = 2; id <= t->n; id++) {
        const struct raftnode *rn = t->c.nodes[id].node;

        best = rn->applied > best->applied ? rn : best;
    }
    return machine_store(best);
}

static void look(struct tenant *t)
{
    record_look(t->record, tenant_store(t), t->w->wall_s);
}

static void turn(struct tenant *t)
{
    for (uint64_t id = 1; id <= t->n; id++) {
        while (watch_hub_turn(machine_watches(t->c.nodes[id].node),
                              t->w->now_ms)) {
        }
        archive_turn(&t->members[id].a);
    }
}

void tenant_start(struct tenant *t)
{
    set_clocks(t);
    for (uint64_t id = 1; id <= t->n; id++) {
        sim_start_now(&t->c, id, false);
        start_archive(t, id);
    }
    t->is_up = true;
    t->started = t->w->wall_s;
    (void)sim_elect(&t->c);
    record_start(t->record);
    look(t);
    turn(t);
}

/* Record that the member has written its folder up to `revision`. */
static void note_folder(struct tenant_member *m, uint64_t revision)
{
    if (revision != m->durable) {
        m->durable = revision;
        media_note(&m->tenant->w->media, m->a.writer.dir, m->tenant->record,
                   revision, m->tenant->started);
    }
}

/* Return whether everything is on disk that the archive has taken from the
 * store. */
static bool is_complete(const struct archive *a)
{
    return !a->changes.is_busy && a->changes.rc == 0 && a->lines.len == 0 &&
           a->users_put == a->users.len;
}

/* Stop an archive as its module does, or let it end with its process. Returns
 * whether everything was written. */
static bool stop_archive(struct tenant_member *m, bool is_crash)
{
    bool is_running = false;
    bool has_all;

    if (!is_crash) {
        while (run_jobs(m)) {
        }
        is_running = m->a.state == ARCHIVE_RUNNING;
        archive_close(&m->a);
        while (run_jobs(m)) {
        }
        if (is_running && m->a.changes.rc == 0) {
            note_folder(m, m->a.writer.revision);
        }
    }
    has_all = is_running && is_complete(&m->a);
    if (m->a.is_mark_pending) {
        raftnode_cancel(m->a.o.node, &m->a.mark.base);
    }
    watcher_stop(&m->a.watcher);
    archive_release(&m->a);
    memset(m->held, 0, sizeof(m->held));
    return has_all;
}

void tenant_stop(struct tenant *t, bool is_crash)
{
    bool has_all = true;

    set_clocks(t);
    for (uint64_t id = 1; id <= t->n && !is_crash; id++) {
        archive_stop(&t->members[id].a);
    }
    look(t);
    turn(t);
    for (uint64_t id = 1; id <= t->n; id++) {
        has_all &= stop_archive(&t->members[id], is_crash);
        if (is_crash) {
            sim_crash(&t->c, id, SIM_CRASH_SECTORS);
        } else {
            sim_stop(&t->c, id);
        }
    }
    if (has_all) {
        record_archived(t->record);
    }
    t->is_up = false;
}

void tenant_keep_image(struct tenant *t)
{
    for (uint64_t id = 1; id <= t->n; id++) {
        sim_vfs_free(t->members[id].image);
        t->members[id].image = sim_vfs_clone(t->c.nodes[id].disk);
    }
    t->image_revision = record_last(t->record);
}

void tenant_set_back(struct tenant *t, struct record *record)
{
    ASSERT(!t->is_up);
    for (uint64_t id = 1; id <= t->n; id++) {
        sim_vfs_free(t->c.nodes[id].disk);
        t->c.nodes[id].disk = t->members[id].image;
        t->members[id].image = NULL;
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
    struct kv_request req;

    kv_request_command(rn, &req, c, on_done);
    raftnode_submit(rn, &req.base);
    sim_settle(&t->c);
    if (req.base.stage != REQUEST_IDLE) { /* there is no leader */
        raftnode_cancel(rn, &req.base);
    }
    look(t);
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
    uint64_t last = kvstore_revision(tenant_store(t));

    command.compact_to =
        last - min_u64(last, choose(t->w->choices, SITE_CLIENT, 20));
    if (t->w->trouble == TROUBLE_DISKS) {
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
    bool has_all = true;

    set_clocks(t);
    sim_run(&t->c, 1);
    look(t);
    if (writes) {
        act(t);
    }
    turn(t);
    for (uint64_t id = 1; id <= t->n; id++) {
        struct tenant_member *m = &t->members[id];

        if (!t->w->is_hung) {
            (void)run_jobs(m);
        }
        archive_tick(&m->a, t->w->now_ms);
        if (m->a.state == ARCHIVE_RUNNING) {
            note_folder(m, m->a.durable);
        }
        has_all &= m->a.state == ARCHIVE_RUNNING && is_complete(&m->a);
    }
    if (has_all) {
        record_archived(t->record);
    }
}
