/* Finding, opening and checking the folder. See archive_internal.h. */

#include "src/modules/archive/archive_internal.h"

#include <errno.h>

#include "src/archive/revision_sum.h"
#include "src/base/alloc.h"
#include "src/base/log.h"
#include "src/machine/times.h"
#include "src/members/members.h"

#define PRUNE_MS 600000 /* interval of looking for old files */

/* Report a running copy of this node for five minutes after its last write. */
#define COPY_MS 300000

/* Let the next job delete files that are needed only for states older than
 * --archive-for. */
static void begin_prune(struct archive *a)
{
    struct members_state st;

    a->prunes_at = a->passed;
    a->pruned_ms = a->now_ms;
    members_get_state(a->o.node, &st);
    a->kept.members =
        xrealloc_array(a->kept.members, st.n, sizeof(*a->kept.members));
    a->kept.n = 0;
    for (size_t i = 0; i < st.n; i++) {
        if (st.items[i].id != a->o.id) {
            a->kept.members[a->kept.n++] = st.items[i].id;
        }
    }
    members_state_release(&st);
}

/* Delete files that are needed only for states older than --archive-for. */
static int prune(struct archive *a, struct errmsg *em)
{
    int64_t keep = (int64_t)a->o.keep_s;
    int rc;

    if (keep == 0 || a->prunes_at == 0) {
        return 0;
    }
    /* The times in the archive come from the clock of the leader. If that clock
     * is behind, keep more files. */
    a->keep_from =
        (a->writer.second < a->prunes_at ? a->writer.second : a->prunes_at) -
        keep;
    a->kept.own = a->writer.dir;
    rc = writer_prune(a->o.fs, a->writer.dir, a->keep_from, em);
    if (rc == 0) {
        rc = former_prune(a->o.fs, a->o.dir, &a->kept, a->prunes_at - keep,
                          &a->place.notes, em);
        /* former_prune may have deleted folders. Without this call, the next
         * check would report a copy of this node. */
        (void)own_folder_has_copy(&a->place);
    }
    return rc;
}

/* Begin to use the folder that was found. */
static void use_folder(struct archive *a)
{
    struct writer *w = &a->writer;

    if (w->dir == NULL || strcmp(w->dir, a->place.folder) != 0) {
        writer_release(w);
        writer_init(w, a->o.fs, a->place.folder);
    }
    w->owner = a->place.memory.owner;
}

/* Find the time that decides which files are old. Do not trust the clock: use
 * the time in ABOUT_MEMORY, or the last one in the archive. */
static int find_passed(struct archive *a, struct errmsg *em)
{
    a->found_passed = a->place.memory.passed;
    return a->found_passed != 0
               ? 0
               : former_last(a->o.fs, a->o.dir, &a->found_passed, em);
}

/* First step of opening the archive: find the folder of this member, and read
 * the last changes in it. */
static void find_folder(void *arg)
{
    struct archive *a = arg;
    struct archive_job *job = &a->changes;

    job->rc = own_folder_find(&a->place, &job->em);
    if (job->rc == 0 && a->o.keep_s > 0) {
        job->rc = find_passed(a, &job->em);
    }
    if (job->rc == 0 && a->place.kind != PLACE_NEW) {
        use_folder(a);
        job->rc = writer_scan(&a->writer, &job->em);
    }
}

/* Return whether a->writer uses the folder that belongs to this node. */
static bool is_own(const struct archive *a)
{
    return a->place.kind == PLACE_OWN && a->writer.dir != NULL &&
           strcmp(a->writer.dir, a->place.folder) == 0;
}

/* Second step of opening the archive: prepare the folder for writing. Also
 * deletes old files, even if the disk is full. */
static void take_folder(void *arg)
{
    struct archive *a = arg;
    struct archive_job *job = &a->changes;
    bool is_other = a->place.kind == PLACE_OTHER;
    bool continues;
    uint64_t compared = a->writer.revision;
    struct errmsg em;
    int rc;

    job->rc = own_folder_find(&a->place, &job->em);
    continues = a->place.kind == PLACE_OWN && !a->place.is_taken;
    if (job->rc == 0 && a->place.kind == PLACE_OTHER && !is_other) {
        job->rc =
            errmsg_text(&job->em, ERR_CHANGED, "%s: written by another process",
                        a->place.folder);
    }
    if (job->rc == 0) {
        job->rc = own_folder_take(&a->place, a->began, &job->em);
    }
    if (job->rc == 0) {
        use_folder(a);
        job->rc = writer_open(&a->writer, &job->em);
    }
    /* Another process may have written the folder after it was compared with
     * the store. */
    if (job->rc == 0 && continues && a->writer.revision != compared) {
        job->rc = errmsg_text(&job->em, ERR_CHANGED,
                              "%s: written by another process", a->writer.dir);
    }
    if (job->rc == 0) {
        own_folder_remember(&a->place, a->writer.revision,
                            a->place.memory.passed);
    }
    if (job->rc == 0 || (job->rc == -ENOSPC && is_own(a))) {
        rc = prune(a, &em);
        if (job->rc == 0 && rc < 0) {
            job->rc = rc;
            job->em = em;
        }
    }
}

/* Report a problem if the folder that this member wrote before is missing. */
static void note_lost(struct archive *a)
{
    const struct folder_info *lost = &a->place.lost;

    a->problems[ARCHIVE_LOST].text[0] = '\0';
    if (lost->folder != NULL) {
        (void)errmsg_text(&a->problems[ARCHIVE_LOST], 0,
                          "%s is missing, which this node has written: mount "
                          "its disk again, or if it will not return: rm %s/%s",
                          lost->folder, a->o.data_dir, ABOUT_LOST);
    }
}

/* Report for some minutes that another process has written to the archive with
 * a copy of this node's data. The cause may also be that this node was set back
 * to an old state. */
static void note_copy(struct archive *a)
{
    struct errmsg *em = &a->problems[ARCHIVE_COPY];

    if (a->has_copy || a->place.has_moved) {
        a->copy_ms = a->now_ms;
        a->has_copy = a->place.has_moved = false;
    }
    em->text[0] = '\0';
    if (a->copy_ms != 0 && a->now_ms < a->copy_ms + COPY_MS) {
        (void)errmsg_text(em, 0,
                          "a copy of this node writes another history next to "
                          "%s, or this node was set back to an old state: a "
                          "copy needs its own --archive",
                          a->place.folder);
    }
}

static void on_taken(void *arg)
{
    struct archive *a = arg;

    if (!archive_end_job(a, ARCHIVE_OPENING)) {
        return;
    }
    archive_report(a, ARCHIVE_CHANGES, NULL);
    a->state = ARCHIVE_RUNNING;
    a->lacks_base |= a->writer.lacks_base;
    a->needs_base |= a->writer.lacks_base;
    a->writer.lacks_base = false;
    a->has_times = false;
    archive_begin_lines(a);
    a->common = 0;
    a->durable = a->writer.revision;
    note_lost(a);
    note_copy(a);
}

/* Begin to take the folder, which needs no further comparison. */
static void begin_take(struct archive *a)
{
    a->is_compared = true;
    a->state = ARCHIVE_OPENING;
    begin_prune(a);
    archive_begin_job(a, take_folder, on_taken);
}

/* --- comparing the folder of the archive with the store --- */

/* Return whether the archive and the node agree on the time of the change
 * `p`. */
static bool has_time(const struct archive *a, const struct writer_point *p)
{
    struct revision_origin o = machine_origin_of(a->o.node, p->revision);
    struct corrections times;
    int64_t second = p->second;
    int64_t latest = p->latest;

    machine_corrections(a->o.node, &times);
    corrections_apply(&times, p->revision, &second, &latest);
    return o.second == 0 || second == 0 ||
           (second <= o.latest && o.second <= latest);
}

enum likeness {
    POINT_EQUAL,
    POINT_DIFFERENT,
    POINT_UNKNOWN,
};

/* Return whether the store has made the same changes at the revision of `p`. */
static bool has_changes(const struct kvstore *s, const struct writer_point *p)
{
    uint64_t place = kvstore_place_of(s, p->revision);
    struct revision_sum sum = {0};
    bool has;

    for (; place < kvstore_end_place(s) &&
           kvstore_revision_at(s, place) == p->revision;
         place++) {
        struct kv_change c;

        kvstore_change_at(s, place, &c);
        revision_sum_add(&sum, p->revision, c.is_deletion, &c.pair);
    }
    has = sum.n > 0 && revision_sum_get(&sum) == p->sum;
    revision_sum_release(&sum);
    return has;
}

/* Compare a change in the archive with the store. If the store no longer has
 * that revision, compare only the times. A copy of this node may have made
 * other changes at the same times. Therefore, if another process has written
 * the folder, times count only up to the revision that this node remembers. */
static enum likeness compare(const struct archive *a,
                             const struct writer_point *p)
{
    const struct kvstore *s = archive_store(a);
    bool has_times =
        p->second != 0 && machine_origin_of(a->o.node, p->revision).second != 0;

    if (p->revision > kvstore_revision(s) || !has_time(a, p)) {
        return POINT_DIFFERENT;
    }
    if (p->revision >= kvstore_oldest(s)) {
        return has_changes(s, p) ? POINT_EQUAL : POINT_DIFFERENT;
    }
    return !a->is_foreign ||
                   (has_times && p->revision <= a->place.memory.revision)
               ? POINT_EQUAL
               : POINT_UNKNOWN;
}

/* Return the number of points in a->writer up to the last one that is equal in
 * the store. None before it is different. Sets *is_same to whether no point is
 * different. */
static size_t count_equal(const struct archive *a, bool *is_same)
{
    size_t n = 0;

    *is_same = true;
    for (size_t i = 0; i < a->writer.n_points && *is_same; i++) {
        enum likeness found = compare(a, &a->writer.points[i]);

        *is_same = found != POINT_DIFFERENT;
        n = found == POINT_EQUAL ? i + 1 : n;
    }
    return n;
}

/* Begin a new folder. It has the same changes as the present one up to the
 * revision `common`. */
static void branch_off(struct archive *a, uint64_t common, int64_t second)
{
    a->common = a->place.revision = common;
    a->common_second = a->place.second = second;
    begin_take(a);
}

/* Return the time after which the changes of this node may differ from those in
 * the folder. The first `n` points of a->writer are the same in both.
 *
 * Usually, this is the start of the process. But an earlier process of this
 * node may have made changes that are missing in the folder, because the disk
 * failed. If the folder ended before these changes, the node was set back, and
 * then made them. Otherwise, a copy of this node has written the folder at the
 * same time, and only the common changes are from this node. */
static int64_t find_began(const struct archive *a, size_t n)
{
    const struct writer *w = &a->writer;
    const struct writer_point *common = &w->points[n - 1];
    uint64_t own =
        n < w->n_points ? w->points[n].revision : common->revision + 1;
    int64_t made = own > kvstore_revision(archive_store(a))
                       ? 0
                       : machine_origin_of(a->o.node, own).second;

    if (made == 0 || made >= a->began) {
        return a->began;
    }
    return common->second != 0 && (n == w->n_points || w->second > made)
               ? common->second
               : made;
}

static void find_common(struct archive *a);

static void scan_earlier(void *arg)
{
    struct archive *a = arg;

    a->changes.rc = writer_scan_earlier(&a->writer, &a->changes.em);
}

static void on_earlier(void *arg)
{
    struct archive *a = arg;
    uint64_t last = kvstore_revision(archive_store(a));

    if (!archive_end_job(a, ARCHIVE_OPENING)) {
        return;
    }
    if (a->changes.rc > 0) {
        find_common(a);
    } else {
        branch_off(a, min_u64(a->place.memory.revision, last), 0);
    }
}

/* Find the last revision up to which the folder and the store have the same
 * changes. If it is not in the file that was read, read the file before, unless
 * the store no longer has any of its changes. */
static void find_common(struct archive *a)
{
    const struct writer *w = &a->writer;
    bool is_same;
    size_t n = count_equal(a, &is_same);

    if (n > 0) {
        a->began = find_began(a, n);
        branch_off(a, w->points[n - 1].revision, w->points[n - 1].second);
    } else if (is_same && w->n_points > 0) {
        branch_off(a,
                   w->points_file <= a->place.memory.revision
                       ? a->place.memory.revision
                       : 0,
                   0);
    } else {
        archive_begin_job(a, scan_earlier, on_earlier);
    }
}

/* The store now has everything that was committed when the folder was read. */
static void on_store_read(struct request *req, int rc)
{
    struct archive *a = container_of(kv_request_of(req), struct archive, mark);
    bool is_same;

    a->is_mark_pending = false;
    if (a->state != ARCHIVE_OPENING) {
        return;
    }
    if (rc < 0) { /* there is no leader */
        a->state = ARCHIVE_BROKEN;
        a->retry_ms = a->now_ms + 1;
        return;
    }
    a->is_foreign = a->place.kind == PLACE_OTHER;
    (void)count_equal(a, &is_same);
    if (is_same && !a->is_foreign &&
        a->writer.revision <= kvstore_revision(archive_store(a))) {
        begin_take(a);
    } else {
        a->place.kind = PLACE_OTHER;
        a->is_foreign = true;
        find_common(a);
    }
}

/* Compare the folder with the store as soon as the store has applied all
 * committed changes. */
static void begin_compare(struct archive *a)
{
    a->state = ARCHIVE_OPENING;
    a->is_mark_pending = true;
    kv_request_read(a->o.node, &a->mark, on_store_read);
    raftnode_submit(a->o.node, &a->mark.base);
}

static void on_found(void *arg)
{
    struct archive *a = arg;
    int64_t now = (int64_t)a->o.now_s();

    if (!archive_end_job(a, ARCHIVE_OPENING)) {
        return;
    }
    a->passed_ms = a->now_ms;
    a->passed =
        a->found_passed != 0 && a->found_passed < now ? a->found_passed : now;
    if (a->place.kind == PLACE_NEW) {
        begin_take(a);
    } else {
        a->is_found = true;
        begin_compare(a);
    }
}

/* Set the ids and URLs that about.json will contain. */
static void set_about(struct archive *a)
{
    struct folder_info *own = &a->place.own;

    cluster_id_print(members_identity(a->o.node), own->cluster);
    own->member = a->o.id;
    xfree(own->urls);
    own->urls = xstrdup(members_own_url(a->o.node));
}

void archive_begin_open(struct archive *a)
{
    set_about(a);
    a->began = a->began == 0 ? (int64_t)a->o.now_s() : a->began;
    if (a->is_compared) {
        begin_take(a);
    } else if (a->is_found) {
        begin_compare(a);
    } else {
        a->state = ARCHIVE_OPENING;
        archive_begin_job(a, find_folder, on_found);
    }
}

/* --- checking the folder of the archive --- */

/* Check that this process can still write its folder. If an earlier folder of
 * this member was missing, check whether it is back. */
static void check_folder(void *arg)
{
    struct archive *a = arg;
    struct archive_job *job = &a->changes;

    job->rc = writer_check(&a->writer, &job->em);
    if (job->rc == 0 && a->place.lost.folder != NULL &&
        !own_folder_forgets_lost(&a->place)) {
        job->rc = own_folder_find(&a->place, &job->em);
        if (job->rc == 0 && !a->place.is_taken) {
            job->rc = -ENOENT; /* lets fail_changes open the lost folder */
        }
    }
    a->has_copy = job->rc == 0 && own_folder_has_copy(&a->place);
    if (job->rc == 0 && a->prunes_at != 0) {
        own_folder_remember(&a->place, a->writer.revision, a->prunes_at);
        job->rc = prune(a, &job->em);
    }
}

static void on_checked(void *arg)
{
    struct archive *a = arg;
    bool lacks_base = a->writer.lacks_base;

    a->writer.lacks_base = false;
    if (!archive_end_job(a, ARCHIVE_RUNNING)) {
        return;
    }
    note_lost(a);
    note_copy(a);
    if (lacks_base && a->had_base && !a->lacks_base) {
        log_warn(
            a->o.lg,
            "archive: files in %s were deleted, without which it cannot be "
            "read: a new backup of all keys is written",
            a->writer.dir);
        a->needs_base = a->lacks_base = true;
    }
}

void archive_maybe_check(struct archive *a)
{
    uint64_t interval = a->o.keep_s == 0 || a->o.keep_s > PRUNE_MS / 100
                            ? PRUNE_MS
                            : a->o.keep_s * 100;

    if (a->state != ARCHIVE_RUNNING || a->changes.is_busy || a->is_stopping ||
        a->now_ms < a->checked_ms + CHECK_MS) {
        return;
    }
    a->checked_ms = a->now_ms;
    a->prunes_at = 0;
    if (a->now_ms >= a->pruned_ms + interval) {
        begin_prune(a);
    }
    a->had_base = !a->lacks_base;
    archive_begin_job(a, check_folder, on_checked);
}
