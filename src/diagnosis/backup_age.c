/* Each member reports the state of its own archive, how far the archive
 * reaches, and when the last backup was made. We combine the reports from all
 * members that respond. See parts.h. */

#include "src/diagnosis/parts.h"

#include <inttypes.h>

#include "src/archive/survivor_lag.h"
#include "src/base/json_field.h"
#include "src/os/time_text.h"

/* A time that a member has reported. We compute its age with that member's
 * clock, so that a wrong clock on the operator's machine does not matter. */
struct reported_time {
    int64_t second; /* Unix time, or 0 if no member reports it */
    int64_t age_s;  /* negative if the time is in the future */
};

struct protection_report {
    /* These five fields count members. */
    size_t n_archives;
    size_t n_beginning;
    size_t n_failing;
    size_t n_encrypted;
    size_t n_plain;
    bool is_overdue; /* some member warns that a backup is overdue */
    struct reported_time backup;
    struct reported_time archived;
};

/* --- combining the reports --- */

static void take_newer(struct reported_time *newest, struct bytes times,
                       const char *name)
{
    int64_t second = (int64_t)min_u64(json_field_u64(times, name), UINT32_MAX);
    int64_t now = (int64_t)min_u64(json_field_u64(times, "now"), UINT32_MAX);

    if (second == 0) {
        return;
    }
    if (newest->second == 0 || imaxabs(now - second) < imaxabs(newest->age_s)) {
        *newest = (struct reported_time){second, now - second};
    }
}

static void add_member(struct protection_report *r,
                       const struct node_status *st)
{
    struct bytes times = node_status_field(st, "protection");
    struct bytes archive = node_status_field(st, "archive");

    r->is_overdue |= node_status_warns(st, WARNING_BACKUP_OLD);
    take_newer(&r->backup, times, "last_backup");
    take_newer(&r->archived, times, "archived_until");
    if (archive.len == 0) {
        return;
    }
    r->n_archives++;
    if (json_field_is_true(archive, "beginning")) {
        r->n_beginning++;
    } else if (!json_field_is_true(archive, "ok")) {
        r->n_failing++;
    }
    if (json_field_is_true(archive, "encrypted")) {
        r->n_encrypted++;
    } else if (json_field(archive, "encrypted").len > 0) {
        r->n_plain++;
    }
}

/* --- the sentence --- */

static void put_age(struct buf *b, const struct reported_time *t)
{
    /* We tolerate up to a minute in the future, because the members' clocks may
     * differ a little. */
    if (t->age_s < -60) {
        buf_append_str(b, "at a future time, by a wrong clock");
        return;
    }
    survivor_put_age(b, t->age_s);
    buf_append_str(b, " ago");
}

static const char *name_archive(const struct protection_report *r)
{
    if (r->n_encrypted == r->n_archives) {
        return "an encrypted archive";
    }
    if (r->n_plain == r->n_archives) {
        return "an unencrypted archive";
    }
    if (r->n_encrypted > 0 && r->n_plain > 0) {
        return "a partly encrypted archive";
    }
    return "an archive";
}

static void put_archive(struct buf *b, const struct protection_report *r)
{
    char time[TIME_TEXT_SIZE];

    if (r->n_archives == 0) {
        buf_append_str(b, "no archive");
        return;
    }
    buf_append_str(b, name_archive(r));
    /* One member may see a problem that the others cannot, such as a failed
     * test restore. So unless all of them agree, we only say until when it
     * was complete. */
    if (r->n_failing > 0) {
        buf_append_str(b, " that has a problem");
    } else if (r->n_beginning > 0 && r->archived.second == 0) {
        buf_append_str(b, " that is just beginning");
    }
    if (r->archived.second != 0) {
        time_text_print(r->archived.second, time);
        buf_printf(b, ", %scomplete until %s (",
                   r->n_failing > 0 ? "and was " : "", time);
        put_age(b, &r->archived);
        buf_append_byte(b, ')');
    }
}

static void put_backup(struct buf *b, const struct protection_report *r)
{
    if (r->backup.second == 0) {
        buf_append_str(b, "no backup");
        return;
    }
    buf_append_str(b, "the last backup was made ");
    put_age(b, &r->backup);
}

/* We leave v->fault alone. Scripts wait for `status` between the restarts of
 * an upgrade, and must not hang because a bucket is away. */
static void announce_failing_archive(struct diagnosis *v)
{
    if (v->severity == DIAGNOSIS_GOOD) {
        v->severity = DIAGNOSIS_WARN;
        buf_append_str(&v->headline, ", but the archive has a problem");
    } else {
        diagnosis_explain(v, "The archive has a problem.");
    }
}

void diagnosis_judge_protection(const struct survey *s, struct diagnosis *v)
{
    struct diagnosis_protection *p = &v->protection;
    struct protection_report r = {};

    for (size_t i = 0; i < s->n_members; i++) {
        if (s->members[i].status != nullptr) {
            add_member(&r, s->members[i].status);
        }
    }
    p->has_archive = r.n_archives > 0;
    p->is_failing = r.n_failing > 0;
    p->is_encrypted = p->has_archive && r.n_encrypted == r.n_archives;
    p->archived_until = r.archived.second;
    p->last_backup = r.backup.second;
    put_archive(&p->archive, &r);
    put_backup(&p->backup, &r);
    buf_printf(&p->text, "%s%s%s%s.", buf_cstr(&p->archive),
               p->last_backup != 0 ? "; " : ", and ", buf_cstr(&p->backup),
               !p->has_archive && s->n_statuses < s->n_members
                   ? ", as far as the responding members know"
                   : "");

    bool has_none = !p->has_archive && p->last_backup == 0;

    p->severity = has_none || p->is_failing || r.is_overdue ? DIAGNOSIS_WARN
                                                            : DIAGNOSIS_GOOD;
    p->advice = has_none ? "If all disks are lost, so is the data. Start the "
                           "nodes with --archive, or run raftexample backup."
                         : "";
    if (p->is_failing) {
        announce_failing_archive(v);
    }
}
