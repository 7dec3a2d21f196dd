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
    /* These four fields count members. */
    size_t n_archives;
    size_t n_failing;
    size_t n_encrypted;
    size_t n_plain;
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

    take_newer(&r->backup, times, "last_backup");
    take_newer(&r->archived, times, "archived_until");
    if (archive.len == 0) {
        return;
    }
    r->n_archives++;
    r->n_failing += !json_field_is_true(archive, "ok");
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
     * test restore. So we only say that the archive is complete if all of them
     * agree. */
    if (r->n_failing > 0) {
        buf_append_str(b, " that has a problem (see below)");
    } else if (r->archived.second != 0) {
        time_text_print(r->archived.second, time);
        buf_printf(b, ", complete until %s (", time);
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

void diagnosis_judge_protection(const struct survey *s,
                                struct diagnosis_protection *p)
{
    struct protection_report r = {};

    for (size_t i = 0; i < s->n_members; i++) {
        if (s->members[i].status != nullptr) {
            add_member(&r, s->members[i].status);
            p->is_overdue |=
                node_status_warns(s->members[i].status, WARNING_BACKUP_OLD);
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
}
