/* Records the problems of all jobs, and tells the log, /status and the metrics
 * about them (see archive.h). */

#include "src/modules/archive/archive_internal.h"

#include "src/base/log.h"
#include "src/node/machine_services.h"
#include "src/node/members/members.h"

/* We report a problem if a change has waited longer than this. The value for a
 * bucket is higher, because we write to it less often, and it is slower. */
#define DELAY_MS        3000
#define BUCKET_DELAY_MS 10000

#define HANGS_MS 20000 /* we report a job that takes longer than this */

/* When we lose changes or detect a clone of this node, we keep reporting it for
 * five minutes, so that monitoring notices. */
#define ALARM_MS 300000

static bool has_old_level(const struct archive *a)
{
    uint64_t level = members_identity(a->o.node)->level;

    return level != 0 && level < CLUSTER_LEVEL_COMMANDS; /* 0 means unknown */
}

const char *archive_problem(const struct archive *a)
{
    for (size_t i = 0; i < N_ARCHIVE_TROUBLES; i++) {
        if (a->problems[i].text[0] != '\0') {
            return a->problems[i].text;
        }
    }
    if (!a->is_placed && a->lister.is_busy) {
        return "the files in the bucket are being listed";
    }
    if (a->is_placed) {
        return nullptr;
    }
    return has_old_level(a) ? "it begins when the cluster uses --level 3"
                            : "it begins as soon as this member is ready";
}

bool archive_is_beginning(const struct archive *a)
{
    for (size_t i = 0; i < N_ARCHIVE_TROUBLES; i++) {
        if (i != ARCHIVE_DELAY && a->problems[i].text[0] != '\0') {
            return false;
        }
    }
    if (a->folder == nullptr) {
        return !has_old_level(a);
    }
    return (!a->is_placed || a->lacks_base) &&
           a->now_ms - a->began_ms <= HANGS_MS;
}

uint64_t archive_delay_ms(const struct archive *a)
{
    return a->durable < a->aim ? a->now_ms - a->aim_ms : 0;
}

static bool is_recent(const struct archive *a, uint64_t ms)
{
    return ms != 0 && a->now_ms < ms + ALARM_MS;
}

bool archive_is_ok(const struct archive *a)
{
    return archive_problem(a) == nullptr && !is_recent(a, a->lost_ms);
}

void archive_report(struct archive *a, enum archive_trouble which,
                    const struct errmsg *em)
{
    static const char *const words[][2] = {
        [ARCHIVE_CHANGES] = {"changes are not archived",
                             "changes are archived again"},
        [ARCHIVE_BASES] = {"no further full backup can be written",
                           "full backups are written again"},
        [ARCHIVE_LISTING] = {"missing files are not noticed",
                             "the files are checked again"},
    };

    ASSERT(which < ARRAY_LEN(words));
    if (a->is_closed) {
        return; /* the jobs were cancelled */
    }
    if (em == nullptr && archive_has(a, which)) {
        log_info(a->o.lg, "archive: %s", words[which][1]);
    } else if (em != nullptr && !archive_has(a, which)) {
        log_error(a->o.lg,
                  "archive: %s: %s until this is solved; clients are not "
                  "affected. Check %s",
                  em->text, words[which][0],
                  a->is_bucket
                      ? "that this machine can reach the bucket, and may use it"
                      : "the disk of the archive");
    }
    a->problems[which].text[0] = '\0';
    if (em != nullptr) {
        a->problems[which] = *em;
    }
}

/* Return whether we are listing the bucket to verify the uploads that another
 * member has announced. */
static bool is_confirming(const struct archive *a)
{
    return a->stands_by && a->lister.is_busy && a->uploader_revision != 0 &&
           a->uploader != a->confirmed;
}

void archive_note_problems(struct archive *a)
{
    struct errmsg *late = &a->problems[ARCHIVE_DELAY];
    struct errmsg *copy = &a->problems[ARCHIVE_COPY];
    uint64_t allowed = a->stands_by   ? TAKE_OVER_MS
                       : a->is_bucket ? BUCKET_DELAY_MS
                                      : DELAY_MS;
    struct errmsg em;

    if (a->changes.is_busy && a->now_ms > a->changes.began_ms + HANGS_MS &&
        !archive_has(a, ARCHIVE_CHANGES)) {
        (void)errmsg_text(&em, 0, "%s does not respond", a->o.dir);
        archive_report(a, ARCHIVE_CHANGES, &em);
    }
    if (a->durable >= a->aim) {
        a->aim = kvstore_revision(archive_store(a));
        a->aim_ms = a->now_ms;
    }
    late->text[0] = copy->text[0] = '\0';
    bool is_late = archive_delay_ms(a) > allowed;

    if ((is_late || a->lacks_base) && is_confirming(a)) {
        (void)errmsg_text(late, 0,
                          "the bucket is being listed, to check the uploads of "
                          "member %s",
                          raftnode_name(a->o.node, a->uploader).text);
    } else if (is_late) {
        (void)errmsg_text(late, 0,
                          "the changes of the last %" PRIu64
                          " seconds are not written yet",
                          archive_delay_ms(a) / 1000);
    } else if (a->lacks_base) {
        (void)errmsg_text(late, 0,
                          "a full backup is missing, and is being written");
    }
    if (is_recent(a, a->copy_ms)) {
        (void)errmsg_text(copy, 0,
                          "a clone of this node writes another timeline next "
                          "to %s/%s: a clone needs its own --archive",
                          a->o.dir, a->folder);
    }
}
