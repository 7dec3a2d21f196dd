/* Lists the cluster's files in the archive, and acts on the result (see
 * archive.h). A listing tells us where to continue writing, which of our files
 * have disappeared, and whether we need a new base.
 *
 * A *twin* is another process that has written to the archive under our member
 * id. Usually it is just an earlier run of this node. If a twin is still
 * writing, somebody has cloned this node, and we report that. */

#include "src/modules/archive/archive_internal.h"

#include <stdlib.h>

#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/base/log.h"
#include "src/machine/history_hash.h"
#include "src/archive/encrypted_names.h"
#include "src/node/machine_services.h"

/* How often we list the archive. For every LIST_FILES files in it, we wait one
 * more such interval. */
#define LIST_MS         10000
#define BUCKET_LIST_MS  300000
#define STANDBY_LIST_MS 3600000
#define LIST_FILES      1000

/* If a listing takes longer than this, we start to upload without its
 * result. */
#define PATIENCE_MS 2000

/* How old the newest file of another member may look. rclone caches listings
 * for five minutes, and an idle member writes one file a minute. */
#define CACHED_LISTING_S 480

/* A new archive starts with the store's existing history, but only if that has
 * at most this many changes. With more, the store could drop some before we
 * have read them. */
#define OLD_CHANGES_MAX 16384

/* When we look for a file to continue from, we compare at most this many files
 * per folder with the store. */
#define TRIES_MAX 8

/* We write a base once a day, or once an hour if there are many changes. */
#define BASE_DAY_S  86400
#define BASE_HOUR_S 3600
#define BASE_MIN    (64 * MiB)

static bool is_of_member(const struct archive_file *f, uint64_t id)
{
    const char *folder = strchr(f->name, '/');

    return !f->is_old && folder != nullptr &&
           strtoull(folder + 1, nullptr, 10) == id;
}

static char *folder_of(const char *name)
{
    return xasprintf("%.*s", (int)archive_folder_len(name), name);
}

static bool is_in_folder(const struct archive_file *f, const char *name,
                         size_t len)
{
    return archive_folder_len(f->name) == len &&
           memcmp(f->name, name, len) == 0;
}

/* Return whether `f` was written by a twin: another process with our member
 * id. */
static bool is_of_twin(const struct archive *a, const struct archive_file *f)
{
    return is_of_member(f, a->o.id) &&
           !is_in_folder(f, a->folder, strlen(a->folder));
}

static void count_lost(struct archive *a, uint64_t after, uint64_t last,
                       const char *why)
{
    a->n_lost += last - after;
    a->lost_ms = a->now_ms;
    log_warn(a->o.lg,
             "archive: the changes after revision %" PRIu64
             " and up to %" PRIu64 " are missing, because %s",
             after, last, why);
}

/* --- files from other histories --- */

/* Return the revision at which our cluster was founded, or 0 if neither the
 * store nor the files tell us. `last` is the store's current revision. */
static uint64_t own_founding(const struct archive *a,
                             const struct archive_files *files, uint64_t last)
{
    uint64_t founding = a->founding;

    for (size_t i = 0; i < files->n; i++) {
        struct point from = files->items[i].from;

        if (point_is_first(from) && from.revision <= last) {
            founding = max_u64(founding, from.revision);
        }
    }
    return founding;
}

/* Return the lowest revision above `last` at which some cluster was founded, or
 * UINT64_MAX if there is none. */
static uint64_t next_founding(const struct archive_files *files, uint64_t last)
{
    uint64_t founding = UINT64_MAX;

    for (size_t i = 0; i < files->n; i++) {
        struct point from = files->items[i].from;

        if (point_is_first(from) && from.revision > last) {
            founding = min_u64(founding, from.revision);
        }
    }
    return founding;
}

/* If several members restore the same state twice, both attempts get the same
 * cluster id, and so share a folder. They differ only in the revision at which
 * they were founded. We remove the other attempts' files from `files`.
 * Otherwise we would report a gap between their files and ours, and mistake
 * their bases for our own.
 *
 * An attempt's first files may have expired, and then we cannot see where it
 * was founded. So we also remove old files that start beyond our revision. We
 * keep recent ones, because they may come from members that are ahead of us. */
static void drop_other_attempts(const struct archive *a,
                                struct archive_files *files)
{
    uint64_t last = kvstore_revision(archive_store(a));
    uint64_t lo = own_founding(a, files, last);
    uint64_t hi = next_founding(files, last);
    size_t n = 0;

    for (size_t i = 0; i < files->n; i++) {
        const struct archive_file *f = &files->items[i];
        bool is_abandoned = f->from.revision > last && f->until != 0 &&
                            f->until + BASE_HOUR_S < a->list_second;

        if (f->to.revision >= lo && f->from.revision < hi && !is_abandoned) {
            files->items[n++] = *f;
        }
    }
    files->n = n;
}

/* Return whether the process that wrote `f` may still be running. */
static bool is_fresh(const struct archive *a, const struct archive_file *f)
{
    return f->until + 2 * (int64_t)RUN_SILENCE_S > a->list_second;
}

/* Fail if our cluster is being archived with a key that we do not have, because
 * we cannot continue those files.
 *
 * A key that is no longer in use does not stop us. It may have been lost, and
 * then a new base is all the more urgent. We consider a key unused if it has no
 * recent files. It is also unused if its last file is older than this process,
 * and older than a file that we can read. */
static int check_keys_in_use(const struct archive *a, struct archive_job *job)
{
    int64_t began = archive_folder_second(a->folder);
    int64_t readable = 0;
    AUTO(archive_files_release) struct archive_files files = {};
    int rc = 0;

    archive_files_parse(&a->listing, &files);
    for (size_t i = 0; i < files.n; i++) {
        const struct archive_file *f = &files.items[i];

        if (f->size > 0 && f->until > readable) {
            readable = f->until;
        }
    }
    for (size_t i = 0; rc == 0 && i < files.n; i++) {
        const struct archive_file *f = &files.items[i];
        bool is_replaced = f->until < readable && f->until < began;

        if (f->size == ERR_ARCHIVE_KEY && is_fresh(a, f) && !is_replaced) {
            rc = encryption_refuse_folder(job->io.objstore, f->name, &job->em);
        }
    }
    return rc;
}

/* --- where the feed continues --- */

/* Return the point at which to start a new archive. That is the start of the
 * store's history, or the current point if the history is too long. */
static struct point first_point(const struct archive *a)
{
    const struct kvstore *s = archive_store(a);
    uint64_t n = kvstore_end_place(s) - kvstore_place_of(s, kvstore_oldest(s));
    struct point p = n <= OLD_CHANGES_MAX ? machine_oldest_point(a->o.node)
                                          : (struct point){};

    return p.sum != 0 ? p : machine_point(a->o.node);
}

void archive_begin_anew(struct archive *a)
{
    struct point oldest = machine_oldest_point(a->o.node);

    /* Remember the founding revision now. The store may have dropped it by the
     * time our first listing succeeds. */
    if (point_is_first(oldest)) {
        a->founding = oldest.revision;
    }
    archive_drop_draft(a);
    feed_start(&a->feed, first_point(a), 0);
}

static void go_on_at(struct archive *a, struct point p, int64_t since)
{
    archive_drop_draft(a);
    feed_start(&a->feed, p, since);
    a->durable = p.revision;
}

/* Return whether we can continue from the end of `f`. Our history must contain
 * that point, and must have reached it by the file's end time. The time matters
 * because a machine that was rolled back may have repeated the same change
 * later. */
static bool can_continue(const struct archive *a, const struct archive_file *f)
{
    return machine_has_point(a->o.node, f->to) &&
           (f->until == 0 ||
            machine_point_second(a->o.node, f->to) <= f->until);
}

/* Return the newest file that we can continue from, or NULL. */
static const struct archive_file *find_end(const struct archive *a,
                                           const struct archive_files *files)
{
    uint64_t last = kvstore_revision(archive_store(a));
    const struct archive_file *best = nullptr;
    const struct archive_file *tried = nullptr;
    unsigned n_tries = 0;

    for (size_t i = files->n; i-- > 0;) {
        const struct archive_file *f = &files->items[i];

        if (f->is_base || f->is_old || f->size <= 0 || f->to.revision > last ||
            (best != nullptr && (f->to.revision < best->to.revision ||
                                 (f->to.revision == best->to.revision &&
                                  f->until <= best->until)))) {
            continue;
        }
        if (tried == nullptr ||
            !is_in_folder(f, tried->name, archive_folder_len(tried->name))) {
            n_tries = 0;
        } else if (n_tries == TRIES_MAX || point_equal(f->to, tried->to)) {
            continue;
        }
        tried = f;
        n_tries++;
        best = can_continue(a, f) ? f : best;
    }
    return best;
}

/* Report any changes that are missing between the end of `files` and the
 * revision `next`. */
static void report_gap(struct archive *a, const struct archive_files *files,
                       uint64_t next)
{
    /* A new member has no gap to report if others have kept writing to its
     * directory. Their files are just a few seconds behind. */
    bool is_our_gap = a->is_bucket || !archive_has_other_writer(a);
    uint64_t reached = 0;

    for (size_t i = 0; i < files->n; i++) {
        if (!files->items[i].is_old) {
            reached = max_u64(reached, files->items[i].to.revision);
            is_our_gap |= is_of_member(&files->items[i], a->o.id);
        }
    }
    if (!is_our_gap || reached == 0 || a->stands_by) {
        return;
    }
    if (reached < next) {
        a->gap = next;
        count_lost(a, reached, a->gap, "the store no longer has them");
    } else if (reached == next) {
        /* The file names do not show which of two changes to users came later,
         * so we cannot be sure that one is missing. */
        log_warn(a->o.lg,
                 "archive: changes of users at revision %" PRIu64
                 " may be missing, because the store no longer has them",
                 reached);
    }
}

/* Start the feed where the archive ends. If the store no longer has that point,
 * we report a gap. */
static void place_feed(struct archive *a, const struct archive_files *files)
{
    const struct archive_file *end = find_end(a, files);

    if (end != nullptr && a->continued == nullptr) {
        a->continued = folder_of(end->name);
    }
    if (end != nullptr) {
        go_on_at(a, end->to, end->until);
        return;
    }
    if (a->feed.is_lost && (a->feed.whole == 0 || a->is_placed)) {
        archive_begin_anew(a);
    }
    report_gap(a, files, a->feed.from.revision);
}

/* Return whether we have to choose a new starting point for the feed. If the
 * feed has lost changes, an uploading member first writes the lines that it
 * still has. */
static bool needs_place(const struct archive *a)
{
    return !a->is_placed ||
           (a->feed.is_lost && (a->stands_by || (a->feed.whole == 0 &&
                                                 a->draft != DRAFT_COMPLETE)));
}

/* --- going ahead of a slow listing --- */

/* Return the oldest point in the store's history that is at most
 * OLD_CHANGES_MAX changes back. */
static struct point recent_point(const struct archive *a)
{
    const struct kvstore *s = archive_store(a);
    uint64_t end = kvstore_end_place(s);
    uint64_t n = end - kvstore_place_of(s, kvstore_oldest(s));
    uint64_t since = n <= OLD_CHANGES_MAX
                         ? 0
                         : kvstore_revision_at(s, end - OLD_CHANGES_MAX);
    struct point p = machine_point_since(a->o.node, since);

    return p.sum != 0 ? p : machine_point(a->o.node);
}

/* Start the feed before we know where the archive ends. We begin with the
 * recent history, which usually overlaps the archive. In case it does not, we
 * also write a base. */
static void place_ahead(struct archive *a)
{
    struct point recent = recent_point(a);
    uint64_t written = archive_written(a).revision;
    bool is_spent = a->feed.is_lost && a->feed.whole == 0;

    log_info(a->o.lg,
             "archive: %s is still being listed, so uploads begin with a new "
             "full backup",
             a->o.dir);
    if (is_spent || recent.revision < written) {
        archive_drop_draft(a);
        feed_start(&a->feed, recent, 0);
    }
    if (!a->is_ahead) {
        a->is_ahead = true;
        a->ahead_after = a->n_named;
        a->ahead_from = a->feed.from;
    } else if (written < recent.revision) {
        /* Count this gap now, because fill_in only detects the first one. */
        count_lost(a, written, recent.revision, "the store no longer has them");
    }
    a->is_placed = a->needs_base = a->lacks_base = true;
}

/* We started uploading at a->ahead_from without waiting for the listing. Now
 * that we have it, go back and archive any earlier changes that are missing. */
static void fill_in(struct archive *a, const struct archive_files *files)
{
    struct archive_files earlier = {
        xcalloc(files->n + 1, sizeof(*files->items)), 0};

    for (size_t i = 0; i < files->n; i++) {
        const struct archive_file *f = &files->items[i];

        if (!archive_is_below(f->name, a->folder) ||
            f->number <= a->ahead_after) {
            earlier.items[earlier.n++] = *f;
        }
    }
    const struct archive_file *end = find_end(a, &earlier);

    if (end == nullptr) {
        report_gap(a, &earlier, a->ahead_from.revision);
    } else if (end->to.revision < a->ahead_from.revision) {
        go_on_at(a, end->to, end->until);
    }
    archive_files_release(&earlier);
    a->is_ahead = false;
}

/* Add the files that we have written since listing number `since` began to
 * `l`. */
static void add_own_files(const struct archive *a, uint64_t since,
                          struct objstore_listing *l)
{
    for (size_t i = 0; i < a->n_files; i++) {
        if (a->files[i].n_listings >= since) {
            AUTO_FREE char *name = archive_file_name(a->folder, &a->files[i].f);

            objstore_listing_add(l, name, a->files[i].f.size);
        }
    }
    objstore_listing_sort(l);
}

/* Return whether a restore would work from this process's files alone. */
static bool has_own_base(const struct archive *a)
{
    AUTO(objstore_listing_release) struct objstore_listing l = {};
    AUTO(archive_files_release) struct archive_files files = {};

    add_own_files(a, 0, &l);
    archive_files_parse(&l, &files);
    return archive_files_have_base(&files, archive_written(a));
}

static void check_keys(void *arg)
{
    struct archive *a = arg;

    a->changes.rc = archive_io_check_keys(&a->changes.io, &a->changes.em);
}

static void on_keys_checked(void *arg)
{
    struct archive *a = arg;

    a->changes.is_busy = false;
    if (a->changes.rc < 0) {
        archive_fail(a, &a->changes);
    } else if (!a->is_listed && !a->is_closed &&
               machine_point(a->o.node).sum != 0) {
        if (needs_place(a)) {
            place_ahead(a);
        }
        a->must_list = false;
        a->needs_file = true;
    }
    archive_maybe_end_listing(a);
}

/* Start uploading without waiting for the running listing. We still check the
 * encryption keys first, because an unencrypted file in an encrypted archive
 * would leak data. */
static void go_ahead(struct archive *a)
{
    if (a->must_list && !a->lacks_key && !a->changes.is_busy) {
        archive_begin_job(a, &a->changes, check_keys, on_keys_checked);
    } else if (a->lacks_base && !a->needs_base && has_own_base(a)) {
        a->lacks_base = false;
    }
}

/* --- files that have disappeared --- */

static int compare_name(const void *name, const void *file)
{
    return strcmp(name, ((const struct archive_file *)file)->name);
}

static struct archive_file *find_own(const struct archive *a,
                                     const struct archive_files *files,
                                     const struct own_file *own)
{
    AUTO_FREE char *name = archive_file_name(a->folder, &own->f);
    struct archive_file *f =
        files->n == 0
            ? nullptr
            : bsearch(name, files->items, files->n, sizeof(*f), compare_name);

    return f;
}

/* Return whether an undamaged file contains the changes of `revision`. */
static bool has_revision(const struct archive_files *files, uint64_t revision)
{
    for (size_t i = 0; i < files->n; i++) {
        const struct archive_file *f = &files->items[i];

        if (f->size > 0 && f->from.revision < revision &&
            revision <= f->to.revision) {
            return true;
        }
    }
    return false;
}

/* A joined file has gone missing, so cancel the deletion of the files that it
 * was made from. */
static void keep_parts(struct archive *a, const struct own_file *joined)
{
    for (struct own_file *part = a->files; part < a->files + a->n_files;
         part++) {
        if (part->n_joins < joined->n_joins &&
            part->f.from.revision >= joined->f.from.revision &&
            part->f.to.revision <= joined->f.to.revision) {
            part->delete_ms = 0;
        }
    }
}

/* Compare the listing with the files that we have written. If a file is missing
 * or has the wrong size, we archive its changes again. We raise no alarm if
 * only the oldest files are gone, because a bucket's lifecycle rules may delete
 * them. */
static void check_own(struct archive *a, struct archive_files *files)
{
    int64_t old = a->o.keep_s == 0 ? 0 : a->passed - (int64_t)a->o.keep_s;
    bool has_older = false;
    bool goes_back = false;
    size_t n_missing = 0;
    size_t n = 0;

    for (size_t i = 0; i < a->n_files; i++) {
        struct own_file own = a->files[i];
        const struct archive_file *f = &own.f;
        struct archive_file *found = find_own(a, files, &own);

        if (found != nullptr && found->size != f->size) {
            /* Mark the file as damaged, even if it is only left over from a
             * failed deletion. */
            found->size = 0;
        }
        if (own.delete_ms != 0 || own.n_listings == a->n_listings ||
            (found != nullptr && found->size == f->size)) {
            has_older |= own.delete_ms == 0 && !f->is_base;
            a->files[n++] = own;
            continue;
        }
        if (found != nullptr) {
            own.delete_ms = a->now_ms + 1;
            a->files[n++] = own;
        }
        if (f->until != 0 && f->until <= old) {
            continue;
        }
        n_missing++;
        keep_parts(a, &own);
        if (f->is_base || goes_back) {
            continue;
        }
        if ((has_older ||
             !archive_files_have_base(files, archive_written(a))) &&
            machine_has_point(a->o.node, f->from)) {
            go_on_at(a, f->from, f->since);
            goes_back = true;
        } else if (has_older && f->from.revision < f->to.revision &&
                   !has_revision(files, f->to.revision)) {
            count_lost(a, f->from.revision, f->to.revision,
                       "their file was deleted or damaged");
        }
    }
    a->n_files = n;
    if (n_missing > 0) {
        log_warn(a->o.lg,
                 "archive: %zu files in %s/%s were deleted or damaged%s",
                 n_missing, a->o.dir, a->folder,
                 goes_back ? ": their changes are written again" : "");
        a->needs_file = true;
    }
}

/* Detect a clone of this node. If another process with our member id has
 * written files since the last listing, it must be running alongside us. */
static void check_twins(struct archive *a, const struct archive_files *files)
{
    for (size_t i = 0; i < files->n; i++) {
        const struct archive_file *f = &files->items[i];

        if (is_of_twin(a, f) && f->until > a->twin_second) {
            a->twin_second = f->until;
            a->copy_ms = a->has_notes ? a->now_ms : 0;
        }
    }
}

/* --- the files of another member --- */

static void report_unshared(struct archive *a, bool is_shared)
{
    struct errmsg *alarm = &a->problems[ARCHIVE_UNSHARED];
    bool is_new = !archive_has(a, ARCHIVE_UNSHARED);

    if (is_shared) {
        alarm->text[0] = '\0';
        return;
    }
    (void)errmsg_text(alarm, 0,
                      "%s is not the same archive as on member %s, whose files "
                      "are missing here",
                      a->o.dir, raftnode_name(a->o.node, a->uploader).text);
    (void)errmsg_add_advice(
        alarm, 0, ": %s, or give separate archives different names",
        a->is_bucket ? "use the same S3 endpoint on all members"
                     : "mount the same share on all members");
    if (is_new) {
        log_error(a->o.lg, "archive: %s", alarm->text);
    }
}

/* Check that the uploading member's files really arrive in our archive. Its
 * path may lead to a local disk, or its URL to another S3 endpoint.
 *
 * We stand by only if we see all that it has announced. To rule out the alarm,
 * a recent file is enough, because a mount may cache its listings. */
static void check_uploader(struct archive *a, const struct archive_files *files)
{
    if (a->announced == 0) {
        /* There is nothing to verify. If an unconfirmed member announces
         * uploads later, we will list again. */
        a->uploader = a->confirmed;
        return;
    }
    bool has_recent = false;

    a->confirmed = 0;
    for (size_t i = 0; i < files->n; i++) {
        const struct archive_file *f = &files->items[i];

        if (!is_of_member(f, a->uploader)) {
            continue;
        }
        if (f->to.revision >= a->announced) {
            a->confirmed = a->uploader;
        }
        has_recent |= f->until + CACHED_LISTING_S > a->list_second;
    }
    report_unshared(a, a->confirmed != 0 || has_recent);
}

/* --- when a base is needed --- */

/* Return whether we need a base because the encryption key has changed. Files
 * that are unencrypted or use an older key cannot expire until a base with our
 * key follows them. Such files keep arriving while the members are restarted
 * one by one. So we write one base at once, and another when they have
 * stopped. */
static bool has_new_key(const struct archive *a,
                        const struct archive_files *files)
{
    const struct age_keys *keys = a->o.keys;
    const struct archive_file *base = nullptr;
    const struct archive_file *other = nullptr;

    if (keys == nullptr) {
        return false;
    }
    for (size_t i = 0; i < files->n; i++) {
        const struct archive_file *f = &files->items[i];

        if (keyed_find_key(keys, f->name) != &keys->items[0]) {
            other = other == nullptr || f->until > other->until ? f : other;
        } else if (f->is_base && f->size > 0) {
            base = base == nullptr || f->until > base->until ? f : base;
        }
    }
    if (base == nullptr) {
        return true;
    }
    return other != nullptr && other->until > base->until &&
           !is_fresh(a, other);
}

static void check_base(struct archive *a, const struct archive_files *files)
{
    struct point written = archive_written(a);
    const struct archive_file *base = nullptr;
    uint64_t bytes = 0;
    int64_t age;

    for (size_t i = 0; i < files->n; i++) {
        const struct archive_file *f = &files->items[i];

        if (f->is_base && !f->is_old && f->size > 0 &&
            (base == nullptr || f->to.revision > base->to.revision ||
             (f->to.revision == base->to.revision && f->until > base->until))) {
            base = f;
        }
    }
    if (base == nullptr || !archive_files_have_base(files, written)) {
        /* Other members' files may have gaps that our store can still fill, so
         * we archive its history again. */
        if (!a->needs_base && first_point(a).revision < written.revision &&
            machine_has_point(a->o.node, written)) {
            archive_begin_anew(a);
        }
        a->needs_base = a->lacks_base = true;
        return;
    }
    a->lacks_base &= a->needs_base;
    a->needs_base |= has_new_key(a, files);
    for (size_t i = 0; i < files->n; i++) {
        const struct archive_file *f = &files->items[i];

        if (f->size > 0 && f->to.revision > base->to.revision) {
            bytes += (uint64_t)f->size;
        }
    }
    /* If files can expire, we write a daily base even when nothing has changed.
     * Our own expiry only deletes files that are older than a base, and a
     * bucket's lifecycle rules might delete the last base. */
    bool may_expire = a->o.keep_s != 0 || a->is_bucket;

    age = llabs(archive_bound_of_now(a) - base->until);
    a->needs_base |= (age >= BASE_DAY_S && (bytes > 0 || may_expire)) ||
                     (age >= BASE_HOUR_S &&
                      bytes >= max_u64(BASE_MIN, (uint64_t)base->size));
}

/* --- the job that lists --- */

/* Return the job to use for listings. For a directory, we use the job that also
 * writes changes. With two jobs, each would have to notice when the network
 * share is replaced. */
static struct archive_job *listing_job(struct archive *a)
{
    return a->is_bucket ? &a->lister : &a->changes;
}

/* Check the files that the previous run of this node left in the directory. If
 * it crashed, the last ones may be damaged. */
static void take_stock(struct archive *a)
{
    struct archive_file f;

    for (size_t i = a->listing.n; i-- > 0;) {
        if (archive_file_parse(a->listing.items[i].name, &f) &&
            is_of_twin(a, &f)) {
            AUTO_FREE char *folder = folder_of(f.name);

            archive_io_take_stock(&a->changes.io, folder, &a->listing, i + 1);
            return;
        }
    }
}

static void list_files(void *arg)
{
    struct archive *a = arg;
    struct archive_job *job = listing_job(a);

    job->rc =
        a->has_notes ? 0 : archive_io_read_notes(&job->io, &a->notes, &job->em);
    if (job->rc == 0) {
        job->rc = archive_io_list(&job->io, &a->listing, &job->em);
    }
    if (job->rc == 0 && a->is_placing && !a->is_bucket) {
        job->rc = archive_io_sync(&job->io, &a->listing, &job->em);
    }
    if (job->rc == 0 && !a->is_bucket && a->must_sweep) {
        take_stock(a);
    }
}

static void use_listing(struct archive *a)
{
    AUTO(archive_files_release) struct archive_files files = {};

    if (a->is_bucket) {
        add_own_files(a, a->n_listings, &a->listing);
    }
    archive_files_parse(&a->listing, &files);
    check_own(a, &files);
    check_twins(a, &files);
    drop_other_attempts(a, &files);
    check_uploader(a, &files);
    if (a->is_ahead) {
        fill_in(a, &files);
    }
    if (a->is_placing && needs_place(a)) {
        place_feed(a, &files);
        a->is_placed = a->needs_file = true;
    }
    /* Begin a mark right away, so that the new file gets a timestamp. This only
     * works if there is a leader. */
    if (a->needs_file) {
        a->next_mark_ms = 0;
        a->flushed_ms = a->now_ms;
    }
    if (!a->stands_by && a->base_listings < a->n_listings) {
        check_base(a, &files);
    }
}

static void end_listing(struct archive *a)
{
    struct archive_job *job = listing_job(a);
    uint64_t interval = a->stands_by   ? STANDBY_LIST_MS
                        : a->is_bucket ? BUCKET_LIST_MS
                                       : LIST_MS;

    job->is_busy = false;
    if (a->list_ms == UINT64_MAX) {
        a->list_ms = a->now_ms + interval * (1 + job->io.n_listed / LIST_FILES);
    }
    if (job->rc == 0) {
        job->rc = check_keys_in_use(a, job);
    }
    /* A member that lacks the key of the archive must not add files to it. */
    a->lacks_key = job->rc == ERR_ARCHIVE_KEY;
    a->must_list |= a->lacks_key;
    if (job->rc < 0 && (a->must_list || !a->is_bucket)) {
        archive_fail(a, job);
        a->needs_file = true; /* the next successful write clears the alarm */
    } else if (job->rc < 0) {
        archive_report(a, ARCHIVE_LISTING, &job->em);
        a->list_ms = a->now_ms + LIST_MS;
    } else if (!a->is_closed && machine_point(a->o.node).sum != 0) {
        if (!a->has_notes) {
            a->passed = a->notes.passed;
        }
        a->must_list = false;
        /* For a directory, the listing job has already deleted unfinished
         * uploads. For a bucket, the maintenance does that later. */
        a->must_sweep &= a->is_bucket;
        a->needs_file |= archive_has(a, ARCHIVE_CHANGES);
        archive_report(a, ARCHIVE_LISTING, nullptr);
        if (a->stands_by) {
            archive_report(a, ARCHIVE_CHANGES, nullptr);
        }
        use_listing(a);
        a->has_notes = true;
    }
    objstore_listing_release(&a->listing);
}

void archive_maybe_end_listing(struct archive *a)
{
    bool is_writing = a->is_bucket && a->changes.is_busy;

    if (a->is_listed && !is_writing) {
        a->is_listed = false;
        end_listing(a);
        archive_note_problems(a); /* a base may have been found, or missed */
    }
}

static void on_listed(void *arg)
{
    struct archive *a = arg;

    a->is_listed = true;
    archive_maybe_end_listing(a);
}

static uint64_t lowest_own_number(const struct archive *a)
{
    uint64_t lowest = a->n_named;

    for (size_t i = 0; i < a->n_files; i++) {
        lowest = min_u64(lowest, a->files[i].f.number);
    }
    return lowest;
}

static void begin_listing(struct archive *a, struct archive_job *job)
{
    a->n_listings++;
    a->is_placing = needs_place(a);
    /* Clear the schedule, so that we notice if another listing is requested
     * while this one runs. */
    a->list_ms = UINT64_MAX;
    a->announced = a->uploader_revision;
    a->list_second = archive_bound_of_now(a);
    job->io.first_checked = lowest_own_number(a);
    archive_begin_job(a, job, list_files, on_listed);
}

void archive_maybe_list(struct archive *a)
{
    struct archive_job *job = listing_job(a);

    archive_maybe_end_listing(a);
    a->must_list |= !a->changes.is_busy && needs_place(a);
    if (a->now_ms < a->retry_ms || machine_point(a->o.node).sum == 0) {
        return;
    }
    bool is_due = a->must_list || (a->now_ms >= a->list_ms && !a->is_stopping);
    bool is_slow =
        a->lister.is_busy && a->now_ms >= a->lister.began_ms + PATIENCE_MS;

    if (is_due && !job->is_busy) {
        begin_listing(a, job);
    } else if (is_slow && !a->stands_by) {
        go_ahead(a);
    }
}
