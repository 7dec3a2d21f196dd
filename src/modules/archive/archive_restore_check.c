/* Checks regularly that the cluster could be restored from its archive. We call
 * this a *rehearsal*. We plan the same restore as `--if-empty restore` would,
 * and raise an alarm if it would be refused, would have to ask which timeline
 * is meant, or would give a different state. Planning reads only file names and
 * headers. It runs on its own worker, so it never delays an upload.
 *
 * A restore runs in a new process, which reads the key file again. So we
 * rehearse with the keys that are in the file now, not with the keys that the
 * node read at startup.
 *
 * Every member that writes also rehearses. For a bucket that is one member. For
 * a directory it is all of them, because each may have its own path. A listing
 * can miss files that are just being joined or deleted, so we raise the alarm
 * only after two failures in a row. */

#include "src/modules/archive/archive_internal.h"

#include "src/base/log.h"
#include "src/base/text.h"
#include "src/objstore/age_keys.h"
#include "src/machine/history_hash.h"
#include "src/node/members/members.h"
#include "src/node/machine_services.h"

/* We rehearse only after the archive has been written without trouble for this
 * long. */
#define CALM_MS 10000

/* How long we wait after a successful rehearsal (PAUSE) and after a failed one
 * (AGAIN). Requests to a bucket cost money, so we rehearse less often there,
 * but still raise the alarm within ten minutes. */
#define PAUSE_MS        60000
#define AGAIN_MS        10000
#define BUCKET_PAUSE_MS 300000
#define BUCKET_AGAIN_MS 60000

/* After a slow rehearsal we wait longer: PAUSE_FACTOR times its duration, up to
 * PAUSE_MAX_MS. */
#define PAUSE_FACTOR 20
#define PAUSE_MAX_MS 3600000

#define FAILURES_FOR_ALARM 2

/* A plan needs about FILE_BYTES of memory per file. We allow it FEEDS_PER_PLAN
 * times as much memory as the feed, whose limit depends on the spare memory. We
 * always allow FILES_MIN files, which is enough for an ordinary archive. */
#define FEEDS_PER_PLAN 4
#define FILE_BYTES     512
#define FILES_MIN      10000

#define TOO_LARGE_PAUSE_MS 86400000

/* --- the key file --- */

static bool has_key(const struct age_keys *keys, const struct age_key *key)
{
    for (size_t i = 0; i < keys->n; i++) {
        if (memcmp(keys->items[i].recipient, key->recipient, AGE_KEY_BYTES) ==
            0) {
            return true;
        }
    }
    return false;
}

/* Our key may now exist only in the memory of this process. The operator has to
 * know at once, so we do not wait for the next rehearsal. */
void archive_key_file_failed(struct archive *a, const struct errmsg *why)
{
    struct errmsg *alarm = &a->problems[ARCHIVE_KEY_FILE];
    bool is_new = !archive_has(a, ARCHIVE_KEY_FILE);

    (void)errmsg_text(alarm, 0, "a restore would be refused: %s", why->text);
    (void)errmsg_add_advice(
        alarm, 0,
        ". Put the key back. "
        "If it is lost, make a backup now, and then restart the "
        "members with a new key");
    if (is_new) {
        log_error(a->o.lg, "archive: %s", alarm->text);
    }
}

void archive_key_file_has(struct archive *a, struct age_keys *keys)
{
    struct rehearsal *r = &a->rehearsal;

    ASSERT(a->o.keys != nullptr);
    if (!has_key(keys, &a->o.keys->items[0])) {
        struct errmsg why;

        (void)errmsg_text(&why, 0,
                          "--archive-key %s no longer has the key with which "
                          "this member encrypts",
                          keys->path);
        archive_key_file_failed(a, &why);
        age_keys_free(keys);
        return;
    }
    if (archive_has(a, ARCHIVE_KEY_FILE)) {
        log_info(a->o.lg, "archive: %s has the key of this member again",
                 keys->path);
        a->problems[ARCHIVE_KEY_FILE].text[0] = '\0';
    }
    age_keys_free(r->next_keys);
    r->next_keys = keys;
}

/* Switch to the keys from the changed key file. The job's objstore holds a
 * pointer to r->keys, so we overwrite them in place. */
static void use_next_keys(struct rehearsal *r)
{
    ASSERT(!r->job.is_busy);
    if (r->next_keys != nullptr) {
        memcpy(r->keys->items, r->next_keys->items, sizeof(r->keys->items));
        r->keys->n = r->next_keys->n;
        age_keys_free(r->next_keys);
        r->next_keys = nullptr;
    }
}

/* --- planning the restore, on the worker --- */

static bool is_url_of_member(const void *members, const char *url)
{
    struct bytes rest = buf_bytes(members);
    struct bytes one;

    while (text_take_element(&rest, &one)) {
        if (text_is(one, url)) {
            return true;
        }
    }
    return false;
}

static void plan_restore(void *arg)
{
    struct archive *a = arg;
    struct rehearsal *r = &a->rehearsal;
    const struct archive_query q = {.fs = a->o.fs,
                                    .keys = r->keys,
                                    .dir = a->o.dir,
                                    .is_member = is_url_of_member,
                                    .members = &r->urls};

    r->job.rc = archive_plan_in(r->job.io.objstore, &q, &r->plan, &r->job.em);
}

static void on_planned(void *arg)
{
    struct archive *a = arg;

    a->rehearsal.job.is_busy = false;
    a->rehearsal.took_ms = a->now_ms - a->rehearsal.job.began_ms;
    if (!a->is_stopping) {
        a->rehearsal.awaited_index = raftnode_last_index(a->o.node);
    }
}

static void begin_rehearsal(struct archive *a)
{
    const struct roster *roster = raftnode_roster(a->o.node);
    struct rehearsal *r = &a->rehearsal;

    use_next_keys(r);
    buf_reset(&r->urls);
    buf_append_str(&r->urls, a->head.urls == nullptr ? "" : a->head.urls);
    for (size_t i = 0; i < roster_size(roster); i++) {
        const char *url = addresses_dialed(a->o.node, roster_at(roster, i).id);

        if (url != nullptr) {
            buf_printf(&r->urls, ",%s", url);
        }
    }
    r->durable = a->durable;
    r->plan = (struct archive_plan){};
    r->job.io.objstore->list_max = (size_t)max_u64(
        a->feed.lines_max * FEEDS_PER_PLAN / FILE_BYTES, FILES_MIN);
    archive_begin_job(a, &r->job, plan_restore, on_planned);
}

/* --- comparing the plan with this cluster --- */

/* Return true if we are sure that the point `p` is not part of this cluster's
 * history. Only a leader can be sure, because a follower may just be
 * lagging. */
static bool is_foreign_point(const struct raftnode *node, struct point p)
{
    if (!raftnode_is_leader(node) || machine_has_point(node, p)) {
        return false;
    }
    struct point oldest = machine_oldest_point(node);

    return oldest.sum != 0 && p.revision > oldest.revision;
}

/* Return 0 if the planned restore would give this cluster's latest state.
 * Otherwise return an error, and explain it in *why. */
static int check_plan(const struct archive *a, struct errmsg *why)
{
    const struct rehearsal *r = &a->rehearsal;

    if (r->job.rc < 0) {
        return errmsg_text(why, r->job.rc, "%s: %s",
                           r->plan.is_ambiguous ? "have to ask" : "be refused",
                           r->job.em.text);
    }
    if (strcmp(r->plan.cluster, a->head.cluster) != 0) {
        return errmsg_text(why, ERR_CHANGED,
                           "bring cluster %s, which has the same peer URLs",
                           r->plan.cluster);
    }
    if (r->plan.last.revision < r->durable) {
        return errmsg_text(why, ERR_CHANGED,
                           "end at revision %" PRIu64 ", before %" PRIu64,
                           r->plan.last.revision, r->durable);
    }
    if (is_foreign_point(a->o.node, r->plan.last)) {
        return errmsg_text(
            why, ERR_CHANGED,
            "bring revision %" PRIu64
            " of another timeline, because a machine was cloned or rolled back",
            r->plan.last.revision);
    }
    return 0;
}

/* Append a shell command with which the operator can list this archive. */
static void put_list_command(const struct archive *a, struct buf *out)
{
    buf_append_str(out, "raftexample archive");
    text_put_shell_word(out, a->o.dir);
    age_keys_put_flag(out, a->o.keys);
}

static void warn_of_size(const struct archive *a)
{
    AUTO_BUF command = {};

    put_list_command(a, &command);
    log_warn(a->o.lg,
             "archive: the restore is not rehearsed, because %s: check it "
             "with %s --verify",
             a->rehearsal.job.em.text, buf_cstr(&command));
}

static void raise_alarm(struct archive *a, int rc, const struct errmsg *why)
{
    struct errmsg *alarm = &a->problems[ARCHIVE_RESTORE];
    bool is_new = !archive_has(a, ARCHIVE_RESTORE);
    bool is_of_histories = rc == ERR_NOT_FOUND || rc == ERR_CHANGED;
    struct buf command = {};

    put_list_command(a, &command);
    (void)errmsg_text(alarm, 0, "a restore would %s", why->text);
    (void)errmsg_add_advice(
        alarm, 0, ". %s: %s",
        is_of_histories ? "Move the folders of other timelines out of the "
                          "archive, or use a new one. To list them"
                        : "Let this node read the whole archive. To check it",
        buf_cstr(&command));
    buf_release(&command);
    if (is_new) {
        log_error(a->o.lg, "archive: %s", alarm->text);
    }
}

static void clear_alarm(struct archive *a)
{
    a->rehearsal.n_failures = 0;
    a->problems[ARCHIVE_RESTORE].text[0] = '\0';
}

static uint64_t pause_ms(const struct archive *a)
{
    const struct rehearsal *r = &a->rehearsal;
    uint64_t usual = a->is_bucket ? BUCKET_PAUSE_MS : PAUSE_MS;
    uint64_t again = a->is_bucket ? BUCKET_AGAIN_MS : AGAIN_MS;
    uint64_t by_cost = r->took_ms * PAUSE_FACTOR;

    return max_u64(r->n_failures > 0 ? again : usual,
                   min_u64(by_cost, PAUSE_MAX_MS));
}

static void end_rehearsal(struct archive *a)
{
    struct rehearsal *r = &a->rehearsal;
    struct errmsg why;
    int rc = check_plan(a, &why);

    if (rc == ERR_TOO_LARGE) {
        warn_of_size(a);
        clear_alarm(a);
        r->next_ms = a->now_ms + TOO_LARGE_PAUSE_MS;
        return;
    }
    if (rc == 0) {
        if (archive_has(a, ARCHIVE_RESTORE)) {
            log_info(a->o.lg,
                     "archive: a restore would bring the last state again");
        }
        clear_alarm(a);
    } else if (++r->n_failures < FAILURES_FOR_ALARM) {
        /* List the archive now. If a file was lost, we may be able to write it
         * again. */
        a->list_ms = 0;
    } else {
        raise_alarm(a, rc, &why);
    }
    r->next_ms = a->now_ms + pause_ms(a);
}

/* --- when to rehearse --- */

/* Return whether we are writing to the archive normally, so that a restore
 * ought to work. */
static bool is_writing_well(const struct archive *a)
{
    return a->is_placed && a->has_put && !a->stands_by && !a->lacks_base &&
           !archive_is_barred(a) && !archive_has(a, ARCHIVE_CHANGES);
}

void archive_rehearse(struct archive *a)
{
    struct rehearsal *r = &a->rehearsal;

    if (a->stands_by) {
        clear_alarm(a); /* the uploading member does its own rehearsals */
    }
    if (!is_writing_well(a)) {
        r->n_failures = 0;
        r->awaited_index = 0;
        r->next_ms = a->now_ms + CALM_MS;
    } else if (r->awaited_index != 0) {
        /* A new leader may have shortened the log. */
        uint64_t index =
            min_u64(r->awaited_index, raftnode_last_index(a->o.node));

        if (raftnode_has_applied(a->o.node, index)) {
            r->awaited_index = 0;
            end_rehearsal(a);
        }
    } else if (!r->job.is_busy && a->now_ms >= r->next_ms) {
        begin_rehearsal(a);
    }
}
