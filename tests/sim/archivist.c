/* Runs and checks the archive of one member (see archivist.h). */

#include "tests/sim/archivist.h"

#include <inttypes.h>

#include "src/base/text.h"
#include "src/machine/machine.h"
#include "src/machine/history_hash.h"
#include "src/node/state.h"

/* Longest time for which a change may wait without an alarm. */
#define SILENT_MS        6000
#define BUCKET_SILENT_MS 32000

#define STOP_S 25 /* how long a process that stops waits for its archive */

/* The clock of the machine whose archive is running. */
static uint64_t wall_s;

static uint64_t now_s(void)
{
    return wall_s;
}

static void tell(const struct archivist *g, const char *what, const char *text)
{
    place_tell(g->place, g->n->id, what, text);
}

static struct selection with_fates(const struct archivist *g, unsigned fates)
{
    struct selection s = g->history;

    s.fates = fates;
    return s;
}

/* Return the furthest file of changes among the first `n` files, or NULL. */
static const struct place_file *last_changes(const struct archivist *g,
                                             size_t n)
{
    struct selection s = with_fates(g, FATE_PRESENT);
    const struct place_file *last = NULL;

    for (size_t i = 0; i < n; i++) {
        const struct place_file *it = &g->place->v.files[i];

        if (!it->f.is_base && selection_has(&s, it) &&
            (last == NULL || spot_is_before(&last->to, &it->to))) {
            last = it;
        }
    }
    return last;
}

/* Return the end of the archive if the store lacks it, or else 0s. */
static struct point lacked_end(const struct archivist *g)
{
    const struct place_file *last = last_changes(g, g->place->v.n);

    return last != NULL && !machine_has_point(g->n->node, last->f.to)
               ? last->f.to
               : (struct point){0};
}

/* Return whether the member is about to write its first file to a directory. It
 * reports no gap then, because the other members write on. */
static bool is_newcomer(const struct archivist *g)
{
    const struct medium *v = &g->place->v;
    bool is = !g->place->is_bucket && g->a.folder != NULL && !g->a.is_placed;

    for (size_t i = 0; is && i < v->n; i++) {
        is = strncmp(v->files[i].name, g->a.folder,
                     strcspn(g->a.folder, "-") + 1) != 0;
    }
    return is;
}

static void on_line(void *ctx, enum log_level level, const char *line)
{
    struct archivist *g = ctx;

    tell(g, log_level_name(level), line);
    if (strstr(line, "SECRET") != NULL) {
        checker_fail(g->place->checker, "I43", "the log has a secret: %s",
                     line);
    }
    if (strstr(line, "the store no longer has them") != NULL) {
        g->lacked = lacked_end(g);
    }
}

/* --- files that are put and deleted --- */

/* Check that `f` continues an earlier file, if the store can do so. A snapshot
 * with a longer history may have arrived only after the gap was accepted. */
static void check_gap(const struct archivist *g, const struct place_file *f)
{
    const struct place_file *last =
        last_changes(g, (size_t)(f - g->place->v.files));

    if (last != NULL && spot_is_before(&last->to, &f->from) &&
        !g->a.is_closed && machine_has_point(g->n->node, last->f.to) &&
        !point_equal(last->f.to, g->lacked)) {
        checker_fail(g->place->checker, "I43",
                     "%s leaves a gap after %s, although the store has the "
                     "changes between them",
                     f->name, last->name);
    }
}

/* Check that only a member that has never seen the share makes the folder of a
 * cluster below the mount point. The others then take it for the operator's. */
static void on_folder(struct access *a, const char *path)
{
    const struct archivist *g = container_of(a, struct archivist, access);
    const char *slash = strrchr(path, '/');

    if (slash != NULL && archive_is_cluster(text_bytes(slash + 1)) &&
        g->place->away.disk != NULL && g->knows_share &&
        !g->place->is_failing) {
        checker_fail(g->place->checker, "I43",
                     "%s is made while the share is away", path);
    }
}

static void on_put(struct access *a, struct place_file *f)
{
    struct archivist *g = container_of(a, struct archivist, access);

    tell(g, "puts", f->name);
    f->keep_s = g->keep_s;
    if (g->on_put != NULL) {
        g->on_put(g, f);
    }
    g->knows_share |= g->place->away.disk == NULL;
    if (!f->f.is_base && !g->place->has_lost_files) {
        check_gap(g, f);
    }
}

/* Return whether a later file has all of `f`. That includes its time, unless
 * the time of the cluster has gone back since. */
static bool was_joined(const struct medium *v, const struct place_file *f)
{
    const struct archive_file *last = &f->f;
    int64_t until = f->f.until;

    for (const struct place_file *it = f + 1; it < v->files + v->n; it++) {
        if (f->f.is_base || it->f.is_base || !place_same_folder(it, f)) {
            continue;
        }
        if ((it->fate & (FATE_DELETED | FATE_UNSYNCED)) == 0 &&
            !spot_is_before(&f->from, &it->from) &&
            !spot_is_before(&it->to, &f->to) && it->f.until >= until) {
            return true;
        }
        if (point_equal(it->f.from, last->to)) {
            last = &it->f;
            until = last->until < until ? last->until : until;
        }
    }
    return false;
}

static void on_delete(struct access *a, struct place_file *f)
{
    struct archivist *g = container_of(a, struct archivist, access);

    tell(g, "deletes", f->name);
    if (was_joined(&g->place->v, f)) {
        return;
    }
    if (f->keep_s == 0) {
        checker_fail(g->place->checker, "I43",
                     "node %d deletes %s, which is to be kept for ever",
                     (int)g->n->id, f->name);
    }
    if (g->on_expired != NULL) {
        g->on_expired(g, f);
    }
}

/* --- what the archive reports --- */

static void check_durable(struct archivist *g)
{
    struct selection s = with_fates(g, ~(unsigned)FATE_UNSYNCED);
    const struct medium *v = &g->place->v;
    bool is_put = g->a.durable <= 1;

    for (size_t i = v->n; !is_put && i-- > 0;) {
        is_put = v->files[i].f.to.revision >= g->a.durable &&
                 selection_has(&s, &v->files[i]);
    }
    if (!is_put && !g->place->has_lost_files) {
        checker_fail(g->place->checker, "I43",
                     "node %d reports revision %" PRIu64
                     " as archived, but no file has it",
                     (int)g->n->id, g->a.durable);
    }
    g->checked = g->a.durable;
}

/* Destroyed files count, because a writer needs time to notice them. The end of
 * a run checks that it does. */
static void update_restorable(struct archivist *g)
{
    struct selection s = with_fates(g, FATE_PRESENT | FATE_DESTROYED);
    const struct place_file *last =
        place_reach(g->place, &s, &(struct archive_moment){0});

    if (last != NULL) {
        g->restorable = max_u64(g->restorable, last->f.to.revision);
    }
}

static void check_alarm(struct archivist *g, uint64_t passed_ms)
{
    uint64_t silent_ms = g->place->is_bucket ? BUCKET_SILENT_MS : SILENT_MS;

    /* A process that was paused needs its ticks to notice a delay. */
    g->waited_ms += min_u64(passed_ms, 1000);
    if (g->waited_ms > silent_ms / 2 && g->aim > g->restorable &&
        g->version != g->place->version) {
        g->version = g->place->version;
        update_restorable(g);
    }
    if (g->aim <= g->restorable || !archive_is_ok(&g->a)) {
        g->aim = kvstore_revision(machine_store(g->n->node));
        g->waited_ms = 0;
    } else if (g->waited_ms > silent_ms && !g->place->has_lost_files) {
        checker_fail(g->place->checker, "I43",
                     "node %d has had revision %" PRIu64 " for %" PRIu64
                     " ms, and reports no problem, but only revision %" PRIu64
                     " can be restored",
                     (int)g->n->id, g->aim, g->waited_ms, g->restorable);
    }
}

static void check_rehearsal(const struct archivist *g)
{
    const char *alarm = g->a.problems[ARCHIVE_RESTORE].text;

    if (alarm[0] != '\0' && !g->place->has_failed &&
        !g->place->has_lost_files) {
        checker_fail(g->place->checker, "I43", "a false alarm: %s", alarm);
    }
}

/* --- the life of a process --- */

static void hold(void *ctx, bool brief, void (*work)(void *arg),
                 void (*done)(void *arg), void *arg)
{
    struct sim_work *held = ctx;

    (void)brief;
    ASSERT(held->work == NULL);
    *held = (struct sim_work){work, done, arg};
}

void archivist_start(struct archivist *g, uint64_t id, uint64_t seed)
{
    struct archive_options o = {
        .fs = &g->access.fs,
        .s3 = &g->access.s3,
        .keys = g->place->keys[seed % 2],
        .dir = place_location(g->place),
        .keep_s = g->keep_s,
        .id = id,
        .data_fs = sim_vfs_base(g->n->disk),
        .data_dir = "snap",
        .seed = seed,
        .node = g->n->node,
        .lg = &g->lg,
        .changes_worker = {&g->held[0], hold},
        .bases_worker = {&g->held[1], hold},
        .list_worker = {&g->held[2], hold},
        .rehearsal_worker = {&g->held[3], hold},
        .rehearses = g->rehearses,
        .now_s = now_s,
    };

    tell(g, "starts", "");
    access_init(&g->access, g->place);
    g->access.on_put = on_put;
    g->access.on_delete = on_delete;
    g->access.on_folder = on_folder;
    g->lg = (struct logger){LOG_INFO, on_line, g};
    g->aim = g->waited_ms = g->version = g->restorable = g->checked = 0;
    g->is_up = true;
    g->lacked = (struct point){0};
    archive_init(&g->a, &o);
}

/* Prepare a call of the archive. */
static void enter(struct archivist *g)
{
    wall_s = g->n->wall_s;
    /* Requests are signed by the clock of the machine. */
    g->access.link.skew_s = (int64_t)wall_s - g->place->bucket.now_s;
    place_see(g->place, machine_point(g->n->node), g->n->node->applied);
    if (is_newcomer(g)) {
        g->lacked = lacked_end(g);
    }
}

bool archivist_work(struct archivist *g)
{
    bool has_run = false;

    for (size_t i = 0; i < ARRAY_LEN(g->held) && !g->place->is_hung; i++) {
        struct sim_work job = g->held[i];

        if (g->place->lists_slowly && &g->held[i] == g->a.o.list_worker.ctx) {
            continue;
        }
        g->held[i] = (struct sim_work){0};
        if (job.work != NULL) {
            enter(g);
            job.work(job.arg);
            job.done(job.arg);
            has_run = true;
        }
    }
    return has_run;
}

void archivist_tick(struct archivist *g, uint64_t now_ms)
{
    uint64_t passed_ms = now_ms - g->a.now_ms;

    enter(g);
    archive_tick(&g->a, now_ms);
    if (g->a.durable != g->checked || g->place->has_failed) {
        check_durable(g);
    }
    check_alarm(g, passed_ms);
    check_rehearsal(g);
}

void archivist_turn(struct archivist *g)
{
    enter(g);
    archive_turn(&g->a);
}

void archivist_close(struct archivist *g)
{
    enter(g);
    for (int s = 0; s < STOP_S && archive_finish(&g->a, g->a.now_ms + 1000);
         s++) {
        (void)archivist_work(g);
    }
    archive_close(&g->a);
}

void archivist_end(struct archivist *g, uint64_t n_calls)
{
    struct medium *v =
        g->place->away.disk != NULL ? &g->place->away : &g->place->v;

    tell(g, "ends", "");
    g->access.n_left = n_calls + 1;
    for (size_t i = 0; i < ARRAY_LEN(g->held); i++) {
        if (g->held[i].work != NULL && n_calls > 0 && !g->place->is_hung) {
            g->held[i].work(g->held[i].arg);
        }
        g->held[i] = (struct sim_work){0};
    }
    for (size_t i = 0; i < v->n && g->a.folder != NULL; i++) {
        v->files[i].is_orphan |=
            text_starts_with(text_bytes(v->files[i].name), g->a.folder);
    }
    if (g->a.is_mark_pending) {
        raftnode_cancel(g->n->node, &g->a.mark.base);
    }
    feed_stop(&g->a.feed);
    archive_release(&g->a);
    g->is_up = false;
}

void archivist_follow_advice(struct archivist *g)
{
    const char *problem = archive_problem(&g->a);

    if (problem != NULL && strstr(problem, "mkdir -p " PLACE_DIR "/") != NULL) {
        if (!g->place->has_failed) {
            checker_fail(g->place->checker, "I43", "a false alarm: %s",
                         problem);
        }
        place_make_folder(g->place, strrchr(problem, '/') + 1);
    }
}
