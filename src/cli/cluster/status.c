/* `raftexample status` shows whether the members are up, and which of them may
 * be restarted. It takes a survey, in which one member collects the status of
 * all the others (src/diagnosis/status_survey.h), and prints the verdict on it
 * (src/diagnosis/diagnosis.h). status_usage.c adds who uses the store. */

#include <inttypes.h>

#include "proto/init.h"
#include "src/base/json.h"
#include "src/base/text.h"
#include "src/base/warning.h"
#include "src/cli/cluster/rights.h"
#include "src/cli/cluster/status_usage.h"
#include "src/cli/commands.h"
#include "src/cli/common/key_text.h"
#include "src/cli/terminal.h"
#include "src/client/await.h"
#include "src/client/cluster_calls.h"
#include "src/client/error_text.h"
#include "src/client/health.h"
#include "src/client/status_calls.h"
#include "src/os/platform.h"
#include "src/os/time_text.h"
#include "src/diagnosis/diagnosis.h"
#include "src/diagnosis/diagnosis_json.h"

/* Empty nodes wait for `raftexample init` for ever, so a script that lacks that
 * command would hang in --wait. We give up after this time, which is enough for
 * a script that runs it beside us. */
#define INIT_PATIENCE_MS 5000

struct report {
    bool has_survey; /* if not, the other fields are empty */
    struct survey s; /* has the listed nodes from every node that we asked */
    struct endpoint asked; /* the member that ran the survey for us */
    struct diagnosis v;
};

/* --- asking the members --- */

static void release_report(struct report *r)
{
    survey_release(&r->s);
    diagnosis_release(&r->v);
    r->has_survey = false;
}

/* Return whether the survey `s`, which ended with `rc`, tells us more than the
 * one that we have. */
static bool tells_more(const struct report *r, const struct survey *s, int rc)
{
    if (rc == 0) {
        return r->s.own == nullptr || s->leader != nullptr;
    }
    bool is_waiting =
        s->n_listed > 0 || (rc == ERR_NO_LEADER && s->wait.reason[0] != '\0');

    return !r->has_survey && s->own == nullptr && is_waiting;
}

/* Ask each URL in turn for a survey, and stop at the first that reaches a
 * leader. If none does, we use the first that responded. We need not ask the
 * rest, because every survey already covers all nodes in --members. */
static int survey_any(const struct command_line *c, bool skips_silent,
                      struct report *r, struct errmsg *em)
{
    struct endpoint to = c->to;
    int rc = 0;

    release_report(r);
    for (size_t i = 0; i < c->n_urls && r->s.leader == nullptr; i++) {
        struct survey s;

        to.url = c->urls[i];
        if (skips_silent && health_is_silent(&to)) {
            continue;
        }
        rc = survey_take(&to, SURVEY_MS, &s, em);
        if (tells_more(r, &s, rc)) {
            survey_add_listed(&s, &r->s);
            survey_release(&r->s);
            r->has_survey = true;
            r->s = s;
            r->asked = to;
        } else {
            survey_add_listed(&r->s, &s);
            survey_release(&s);
        }
    }
    return rc;
}

static int make_report(const struct command_line *c, struct report *r,
                       struct errmsg *em)
{
    bool has_choice = c->n_urls > 1;
    int rc = survey_any(c, has_choice, r, em);

    if (r->s.own == nullptr && has_choice) {
        rc = survey_any(c, false, r, em); /* retry the slow ones too */
    }
    if (!r->has_survey) {
        return rc;
    }
    diagnosis_judge(&r->s, r->asked.url, &r->v);
    if (r->s.own != nullptr) {
        return 0;
    }
    /* Until it finishes, --wait prints only error messages. So in that case we
     * keep the original error, which says why the node is waiting. */
    return c->wait || r->s.n_listed == 0
               ? rc
               : errmsg_text(em, ERR_PENDING, "%s", r->v.fault);
}

/* --- parts of both forms of the report --- */

static void put_summary(struct buf *b, struct diagnosis *v)
{
    buf_printf(b, "%s.%s%s", buf_cstr(&v->headline),
               v->detail.len > 0 ? " " : "", buf_cstr(&v->detail));
}

static void put_warning(struct buf *b, struct diagnosis_warning *w)
{
    buf_printf(b, "%s%s%s", buf_cstr(&w->text), w->remedy.len > 0 ? ": " : "",
               buf_cstr(&w->remedy));
}

/* --- the report for people --- */

static void put_table(struct buf *b, const struct report *r)
{
    static const char row[] = "%-*s  %-9s  %s%-11s%s  %-7s  %-8s  %-15s  %s\n";
    static const char *const colors[] = {
        [DIAGNOSIS_GOOD] = "\033[32m",
        [DIAGNOSIS_WARN] = "\033[33m",
        [DIAGNOSIS_BAD] = "\033[31m",
        [DIAGNOSIS_UNKNOWN] = "",
    };
    static const char *const restarts[] = {
        [SURVEY_RESTART_UNKNOWN] = "unknown",
        [SURVEY_RESTART_SAFE] = "yes",
        [SURVEY_RESTART_UNSAFE] = "no",
    };
    bool has_color = terminal_has_color();
    const struct survey *s = &r->s;
    const char *title = s->own->has_seat ? "NAME" : "ID";
    int width = (int)strlen(title);
    char lag[24];

    for (size_t i = 0; i < s->n_members; i++) {
        int n = (int)strlen(s->members[i].listed.label);

        width = n > width ? n : width;
    }
    buf_append_byte(b, '\n');
    buf_printf(b, row, width, title, "ROLE", "", "STATE", "", "LAG", "VERSION",
               "SAFE TO RESTART", "PEER URL");
    for (size_t i = 0; i < s->n_members; i++) {
        const struct survey_member *m = &s->members[i];
        const struct diagnosis_member *judged = &r->v.members[i];
        const char *color = colors[judged->severity];

        (void)snprintf(lag, sizeof(lag), "%" PRIu64, judged->lag);
        buf_printf(b, row, width, m->listed.label, survey_role_word(m->role),
                   has_color ? color : "", survey_state_name(m->state),
                   has_color ? "\033[0m" : "", judged->has_lag ? lag : "-",
                   m->status != nullptr ? m->status->version : "-",
                   restarts[m->restart], m->listed.url);
    }
}

static void put_text(struct buf *b, struct report *r)
{
    struct diagnosis *v = &r->v;

    put_summary(b, v);
    buf_append_byte(b, '\n');
    if (r->s.own != nullptr) {
        put_table(b, r);
        buf_printf(b, "\nProtection: %s\n", buf_cstr(&v->protection.text));
        status_put_use(b, &r->s, &r->asked, false);
    }
    for (size_t i = 0; i < v->n_warnings; i++) {
        buf_append_str(b, i == 0 ? "\nwarning: " : "warning: ");
        put_warning(b, &v->warnings[i]);
        buf_append_byte(b, '\n');
    }
    for (size_t i = 0; i < v->n_advice; i++) {
        struct diagnosis_advice *a = &v->advice[i];

        buf_printf(b, "%s  %s\n", i == 0 ? "\nWhat to do:\n" : "",
                   buf_cstr(&a->text));
        if (a->command.len > 0) {
            buf_printf(b, "    %s\n", buf_cstr(&a->command));
        }
    }
}

/* --- the report of --json --- */

static void put_time(struct buf *b, const char *name, int64_t second)
{
    char time[TIME_TEXT_SIZE];

    if (second == 0) {
        buf_printf(b, ",\"%s\":null", name);
        return;
    }
    time_text_print(second, time);
    buf_printf(b, ",\"%s\":\"%s\"", name, time);
}

static void put_protection(struct buf *b, const struct diagnosis_protection *p)
{
    buf_printf(b, ",\"protection\":{\"archive\":\"%s\",\"encrypted\":%s",
               !p->has_archive ? "none"
               : p->is_failing ? "failing"
                               : "ok",
               p->is_encrypted ? "true" : "false");
    put_time(b, "archived_until", p->archived_until);
    put_time(b, "last_backup", p->last_backup);
    buf_append_byte(b, '}');
}

static void put_json(struct buf *b, struct report *r)
{
    struct diagnosis *v = &r->v;
    AUTO_BUF line = {};

    buf_printf(b, "{\"ok\":%s,\"severity\":\"%s\",\"summary\":",
               v->fault == nullptr ? "true" : "false",
               diagnosis_severity_name(v->severity));
    put_summary(&line, v);
    (void)json_put_bytes(b, buf_bytes(&line));
    diagnosis_put_members(b, &r->s, v, VERDICT_FOR_SCRIPT);
    if (r->s.own != nullptr) {
        put_protection(b, &v->protection);
        status_put_use(b, &r->s, &r->asked, true);
    }
    buf_append_str(b, ",\"warnings\":[");
    for (size_t i = 0; i < v->n_warnings; i++) {
        buf_reset(&line);
        put_warning(&line, &v->warnings[i]);
        buf_append_str(b, i == 0 ? "" : ",");
        (void)json_put_bytes(b, buf_bytes(&line));
    }
    buf_append_byte(b, ']');
    diagnosis_put_advice(b, v);
    buf_append_str(b, "}\n");
}

/* The warnings of members are public, so they name no users. A warning has no
 * remedy while the cluster cannot write, and we add none then. */
static void name_expiring_logins(const struct command_line *c, struct report *r)
{
    for (size_t i = 0; i < r->v.n_warnings; i++) {
        struct diagnosis_warning *w = &r->v.warnings[i];
        AUTO_BUF commands = {};

        if (strcmp(w->code, warning_kind_of(WARNING_LOGIN_EXPIRES)->code) ==
            0) {
            rights_put_expiring(c, &r->asked, &w->text, &commands);
        }
        if (commands.len > 0 && w->remedy.len > 0) {
            buf_reset(&w->remedy);
            buf_append(&w->remedy, commands.data, commands.len);
        }
    }
}

static int print_report(const struct command_line *c, struct report *r,
                        struct errmsg *em)
{
    AUTO_BUF b = {};

    name_expiring_logins(c, r);
    if (c->json) {
        put_json(&b, r);
    } else {
        put_text(&b, r);
    }
    return key_text_print(&b, em);
}

/* --- the answer for scripts --- */

/* Return 0 if member `id` may be restarted now. Otherwise return ERR_PENDING if
 * waiting might help, or ERR_REFUSED if it won't. */
static int check_restart(const struct survey *s, uint64_t id, struct errmsg *em)
{
    const struct survey_member *m = survey_find(s, id);
    size_t n_voters = 0; /* includes learners that are catching up */

    if (m == nullptr) {
        return errmsg_text(em, s->leader == nullptr ? ERR_PENDING : ERR_REFUSED,
                           "there is no member %" PRI_MEMBER, id);
    }
    if (m->restart == SURVEY_RESTART_SAFE) {
        return 0;
    }
    if (m->is_corrupt) {
        return errmsg_text(em, ERR_REFUSED,
                           "member %s has the alarm CORRUPT, which a restart "
                           "does not end: give it a fresh copy of the data",
                           m->listed.label);
    }
    for (size_t i = 0; i < s->n_members; i++) {
        n_voters += !s->members[i].listed.is_copy;
    }
    if (s->leader != nullptr && m->is_voter && n_voters < 3) {
        return errmsg_text(em, ERR_REFUSED,
                           "writes stop while member %s restarts, "
                           "because the cluster has fewer than three voters",
                           m->listed.label);
    }
    return errmsg_text(em, ERR_PENDING,
                       "member %s may not be restarted now: %s",
                       m->listed.label,
                       s->leader == nullptr ? "no leader answers"
                                            : "too few other voters are up");
}

/* Return whether --wait should try again after the result `rc`. */
static bool may_change(int rc)
{
    return rc == ERR_PENDING || cluster_may_answer_later(rc) ||
           cluster_was_interrupted(rc);
}

/* Return whether the nodes lack nothing but `raftexample init`. They give
 * another reason while one of them is missing, and once that command runs. */
static bool awaits_init(const struct report *r)
{
    return r->has_survey && r->s.own == nullptr &&
           text_starts_with(text_bytes(r->s.wait.reason), INIT_ALL_EMPTY);
}

int status_run(const struct command_line *c, struct errmsg *em)
{
    struct await w = {
        .title = "waiting",
        .long_text = c->to.long_text,
        .until_ms =
            c->timeout_ms > 0 ? platform_uptime_ms() + c->timeout_ms : 0,
        .patience_ms = INIT_PATIENCE_MS,
    };
    struct report r = {.has_survey = false};
    struct errmsg last = {{0}};
    uint64_t id = 0;
    int rc;

    if (c->timeout_ms > 0 && !c->wait) {
        return errmsg_text(em, ERR_USAGE,
                           "--timeout limits --wait: add --wait");
    }
    do {
        rc = make_report(c, &r, em);
        if (rc == 0 && c->may_restart != nullptr) {
            rc = member_find_id(&r.asked, c->may_restart, &id, em);
            rc = rc < 0 ? rc : check_restart(&r.s, id, em);
        } else if (rc == 0 && r.v.fault != nullptr) {
            rc = errmsg_text(em, ERR_PENDING, "%s", r.v.fault);
        }
    } while (c->wait && may_change(rc) &&
             await_again(&w, awaits_init(&r) ? rc : ERR_PENDING, em));
    if (r.has_survey && print_report(c, &r, &last) < 0 && rc == 0) {
        rc = errmsg_text(em, ERR_REFUSED, "%s", last.text);
    } else if (rc == 0 && id != 0 && !c->json) {
        (void)printf("\nMember %s may be restarted now.\n",
                     survey_find(&r.s, id)->listed.label);
    }
    release_report(&r);
    return rc;
}
