/* Taking changes from the store, as lines of the archive. See
 * archive_internal.h. */

#include "src/modules/archive/archive_internal.h"

#include "src/base/bounds.h"
#include "src/base/log.h"
#include "src/machine/times.h"

/* Maximum size of the lines in memory. When it is reached, further changes stay
 * in the store. */
#define LINES_MAX (8 * MiB)

#define TAKE_CHANGES 1024 /* maximum number of changes read in one turn */

/* A cluster is new if its history is complete, and not older than this. */
#define NEW_CLUSTER_S 60

static bool is_full(const struct archive *a)
{
    return a->lines.len + a->written.len >= LINES_MAX;
}

void archive_add_line(struct archive *a, const struct line *l)
{
    if (line_is_change(l)) {
        archive_put_users(a, l->revision);
    }
    line_pack(&a->lines, l);
    a->is_inside = l->is_followed;
    if (!l->is_followed) {
        a->revision = l->revision;
    }
}

int64_t archive_earliest_now(const struct archive *a)
{
    return machine_now(a->o.node);
}

int64_t archive_latest_now(const struct archive *a)
{
    int64_t latest = machine_now(a->o.node) + machine_now_doubt(a->o.node);

    return latest < UINT32_MAX ? latest : 0;
}

int64_t archive_bound_of_now(const struct archive *a)
{
    int64_t known = archive_latest_now(a);
    int64_t now = known == 0 ? (int64_t)a->o.now_s() : known;
    int64_t last =
        machine_origin_of(a->o.node, kvstore_revision(archive_store(a))).second;

    return last > now ? last : now;
}

static bool on_event(void *arg, const struct watch_event *e)
{
    struct archive *a = arg;
    struct revision_origin origin;
    struct line l = {
        .kind = e->kind == WATCH_PUT ? LINE_PUT : LINE_DELETION,
        .is_followed = e->id == 0,
    };

    if (e->kind != WATCH_PUT && e->kind != WATCH_DELETE) {
        return true;
    }
    l.pair = *e->pair;
    l.revision = e->pair->numbers.mod;
    origin = machine_origin_of(a->o.node, l.revision);
    l.second = origin.second;
    l.latest = origin.latest;
    l.by = origin.author;
    archive_add_line(a, &l);
    return !is_full(a);
}

static void take_history(struct watcher *w);

/* Watch all changes after `revision`. */
static void watch(struct archive *a, uint64_t revision)
{
    static const struct watch_owner owner = {.go_on = take_history};

    watcher_stop(&a->watcher);
    watcher_start_prefix(&a->watcher, machine_watches(a->o.node), &owner,
                         (struct bytes){0}, revision + 1);
    a->revision = revision;
    archive_repeat_users(a, revision);
    a->is_inside = false;
}

/* Begin to archive the changes after `revision`, which was the last one at the
 * time `second`. Request a new base, because these changes are useless without
 * it. */
static void begin_at(struct archive *a, uint64_t revision, int64_t second)
{
    struct line l = {
        .kind = LINE_BEGIN, .revision = revision, .second = second};

    watch(a, revision);
    archive_add_line(a, &l);
    a->needs_base = a->lacks_base = true;
    a->base_index = 0;
    a->begins_at = revision;
}

/* Return the revision after which a new archive begins. A new or restored
 * cluster archives its history from the beginning. Other clusters archive old
 * changes only if they can be read in one turn. Otherwise, the store could drop
 * some of them before they are read. */
static uint64_t first_revision(const struct archive *a)
{
    const struct kvstore *s = archive_store(a);
    uint64_t oldest = max_u64(kvstore_oldest(s), REVISION_OF_NOTHING + 1);
    uint64_t n = kvstore_end_place(s) - kvstore_place_of(s, oldest);
    /* The revision at which a restored cluster begins may have no time. */
    int64_t began = machine_origin_of(a->o.node, oldest + 1).second;
    /* An old cluster that keeps only recent changes still has earlier times. */
    bool is_new = began != 0 &&
                  began + NEW_CLUSTER_S >= archive_bound_of_now(a) &&
                  machine_origin_of(a->o.node, oldest - 1).second == 0;

    return n > 0 && (is_new || n <= TAKE_CHANGES) ? oldest - 1
                                                  : kvstore_revision(s);
}

/* Begin to archive the changes from now on. Earlier changes that are not in the
 * archive yet will be missing there. */
static void begin_anew(struct archive *a)
{
    const struct kvstore *s = archive_store(a);
    uint64_t revision = kvstore_revision(s);
    int64_t latest;

    if (a->revision == 0) {
        revision = first_revision(a);
        latest = machine_origin_of(a->o.node, revision).latest;
        begin_at(a, revision,
                 latest < UINT32_MAX ? latest : archive_bound_of_now(a));
        return;
    }
    a->n_lost += revision - a->revision;
    a->lost_ms = a->now_ms;
    log_warn(a->o.lg,
             "archive: the changes after revision %" PRIu64
             " and up to %" PRIu64
             " are missing, because the store no longer has them",
             a->revision, revision);
    begin_at(a, revision, archive_bound_of_now(a));
}

static void take_history(struct watcher *w)
{
    struct archive *a = container_of(w, struct archive, watcher);

    if (is_full(a)) {
        watcher_pause(w);
    } else if (watcher_is_lost(w)) {
        begin_anew(a);
    } else {
        watcher_take(w, TAKE_CHANGES, on_event, a);
    }
}

/* --- resuming the archive after its folder was opened --- */

/* After a failed write, remove those lines from a->lines that have reached the
 * disk. The others will be written again. */
static void drop_written(struct archive *a)
{
    uint64_t revision = a->writer.revision;
    struct bytes lines = buf_bytes(&a->lines);
    struct buf left;
    struct line l;

    buf_init(&left, BUF_UNLIMITED);
    while (line_unpack(&lines, &l)) {
        if (l.kind == LINE_USERS || l.kind == LINE_MARK) {
            l.revision = max_u64(l.revision, revision);
            line_pack(&left, &l);
        } else if (l.revision > revision) {
            line_pack(&left, &l);
        }
    }
    buf_release(&a->lines);
    a->lines = left;
}

/* Return whether a->lines has users and roles of `revision`. */
static bool has_users_of(const struct archive *a, uint64_t revision)
{
    struct bytes lines = buf_bytes(&a->lines);
    struct line l;
    bool has = false;

    while (!has && line_unpack(&lines, &l)) {
        has = l.kind == LINE_USERS && l.revision == revision;
    }
    return has;
}

void archive_resume(struct archive *a)
{
    if (a->watcher.hub != NULL && a->watcher.is_paused) {
        watcher_resume(&a->watcher);
    }
}

void archive_begin_lines(struct archive *a)
{
    uint64_t last = a->writer.revision;

    if (a->watcher.hub != NULL && last >= a->durable) {
        drop_written(a);
        if (!has_users_of(a, last)) {
            /* The folder may be an older copy, without the last users. */
            archive_begin_with_users(a, last, last);
        }
        archive_resume(a);
        return;
    }
    buf_reset(&a->lines);
    if (last != 0) {
        watch(a, last);
    } else if (a->common != 0) {
        begin_at(a, a->common, a->common_second);
    } else {
        begin_anew(a);
    }
}
