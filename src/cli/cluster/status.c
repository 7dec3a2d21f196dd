/* `raftexample status` shows whether the members are up, and which of them may
 * be restarted. It is based on a survey, in which one member collects the
 * status of all the others (src/client/survey.h).
 *
 * Other files add the remaining sections of the report:
 * - status_protection.c: how the data is protected
 * - status_use.c: who uses the store
 * - status_warnings.c: the warnings
 * - status_waiting.c: nodes that are still waiting to serve */

#include <inttypes.h>

#include <uv.h>

#include "src/base/json.h"
#include "src/base/text.h"
#include "src/cli/cluster/member_lists.h"
#include "src/cli/cluster/status_protection.h"
#include "src/cli/cluster/status_use.h"
#include "src/cli/cluster/status_waiting.h"
#include "src/cli/cluster/status_warnings.h"
#include "src/cli/commands.h"
#include "src/cli/common/key_text.h"
#include "src/cli/terminal.h"
#include "src/client/cluster_calls.h"
#include "src/client/error_text.h"
#include "src/client/health.h"
#include "src/client/survey.h"

#define PAUSE_MS 300 /* pause between polls with --wait */

struct report {
    struct survey s;
    struct endpoint asked;        /* the member that ran the survey for us */
    struct waiting_nodes waiting; /* collected from every node that we asked */
    struct errmsg summary;
    struct buf warnings; /* one warning per line */
    const char *fault;   /* why we exit with status 1, or NULL */
};

/* --- sentences about the cluster --- */

static void summarize(struct report *r)
{
    const struct survey *s = &r->s;
    const struct survey_member *ill = NULL;
    uint64_t n_vacant = member_lists_count_vacant(s);
    size_t n_ill = 0;
    int n_live = 0;
    char who[LABEL_SIZE + 80];
    char spare[32] = "one fails";

    for (size_t i = 0; i < s->n_members; i++) {
        const struct survey_member *m = &s->members[i];

        ill = m->state != SURVEY_UP ? m : ill;
        n_ill += m->state != SURVEY_UP;
        n_live += m->is_voter && m->status != NULL;
    }
    r->fault = s->leader == NULL           ? "no leader answers"
               : n_ill > 0 || n_vacant > 0 ? "not all members are up"
                                           : NULL;
    if (s->leader == NULL && n_live <= s->n_voters / 2) {
        (void)errmsg_text(&r->summary, 0,
                          "No majority: member %s reaches %d of %d voters. "
                          "Nothing can be written until %d answer.",
                          s->own->label, n_live, s->n_voters,
                          s->n_voters / 2 + 1);
        return;
    }
    if (s->leader == NULL) {
        (void)errmsg_text(&r->summary, 0,
                          "No leader answers. Requests wait until one does.");
        return;
    }
    if (n_ill == 1) {
        char state[16];

        (void)snprintf(state, sizeof(state), "%s",
                       survey_state_name(ill->state));
        for (char *dash; (dash = strchr(state, '-')) != NULL;) {
            *dash = ' ';
        }
        (void)snprintf(who, sizeof(who), "Member %s is %s.", ill->listed.label,
                       state);
    } else if (n_ill > 1) {
        (void)snprintf(who, sizeof(who), "%zu of %zu members are not up.",
                       n_ill, s->n_members);
    } else if (n_vacant > 0) {
        (void)snprintf(who, sizeof(who), "%" PRIu64 " listed %s yet.", n_vacant,
                       n_vacant == 1 ? "node is not a member"
                                     : "nodes are not members");
    } else if (s->n_members > 1) {
        (void)snprintf(who, sizeof(who), "All %zu members are up.",
                       s->n_members);
    } else {
        (void)snprintf(who, sizeof(who), "The only member is up.");
    }
    if (s->spare > 1) {
        (void)snprintf(spare, sizeof(spare), "%d fail", s->spare);
    }
    (void)errmsg_text(&r->summary, 0, "%s Writes %s%s.", who,
                      s->spare > 0    ? "continue if "
                      : s->spare == 0 ? "stop if a voter fails"
                                      : "may wait until more voters are up",
                      s->spare <= 0                ? ""
                      : s->spare == 1 && n_ill > 0 ? "one more fails"
                                                   : spare);
}

/* Add any alarms to the report. They are only available through etcd's API, so
 * this request may need a token even though the survey does not. */
static void check_alarms(struct report *r, const struct endpoint *to)
{
    Etcd__StatusResponse *st;
    struct errmsg why;
    int rc = cluster_status(to, &st, &why);

    if (rc < 0) {
        buf_printf(&r->warnings, "alarms are not shown: %s\n", why.text);
        return;
    }
    for (size_t i = 0; i < st->n_errors; i++) {
        r->fault = "an alarm is on";
        /* NOSPACE does not say what has run out. The member has a warning of
         * its own with the cause and the remedy, so we print only that. */
        if (strstr(st->errors[i], "alarm:NOSPACE") != NULL) {
            continue;
        }
        text_put_shown(&r->warnings, text_trim(text_bytes(st->errors[i])));
        buf_append_byte(&r->warnings, '\n');
    }
    cluster_free(st);
}

/* Ask each URL in turn for a survey, and stop at the first that reaches a
 * leader. If none does, we use the first that responded. We need not ask the
 * rest, because every survey already covers all nodes in --members. */
static int survey_any(const struct command_line *c, bool skips_silent,
                      struct report *r, struct errmsg *em)
{
    struct endpoint to = c->to;
    int rc = 0;

    survey_release(&r->s);
    waiting_nodes_release(&r->waiting);
    for (size_t i = 0; i < c->n_urls && r->s.leader == NULL; i++) {
        struct survey s;

        to.url = c->urls[i];
        if (skips_silent && health_is_silent(&to)) {
            continue;
        }
        rc = survey_take(&to, SURVEY_MS, &s, em);
        rc = rc < 0 ? rc : node_status_check_release(s.own, to.url, em);
        waiting_nodes_add(&r->waiting, &s);
        if (rc == 0 && (r->s.own == NULL || s.leader != NULL)) {
            survey_release(&r->s);
            r->s = s;
            r->asked = to;
        } else {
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

    if (r->s.own == NULL && has_choice) {
        rc = survey_any(c, false, r, em); /* retry the slow ones too */
    }
    buf_reset(&r->warnings);
    if (r->s.own == NULL && r->waiting.n > 0) {
        r->fault = "no node that was asked serves clients";
        waiting_nodes_summarize(&r->waiting, &r->summary);
        waiting_nodes_put_warnings(&r->waiting, &r->s, &r->warnings);
        /* Until it finishes, --wait prints only error messages. So in that case
         * we keep the original error, which says why the node is waiting. */
        return c->wait ? rc : errmsg_text(em, ERR_PENDING, "%s", r->fault);
    }
    if (r->s.own == NULL) {
        return rc;
    }
    summarize(r);
    for (size_t i = 0; i < r->s.n_statuses; i++) {
        if (r->s.statuses[i].is_full) {
            r->fault = "the store is full";
        }
    }
    status_put_warnings(&r->warnings, &r->s, r->asked.url);
    waiting_nodes_put_warnings(&r->waiting, &r->s, &r->warnings);
    if (r->s.leader != NULL) {
        check_alarms(r, &r->asked);
    }
    return 0;
}

/* --- printing the report --- */

/* Format how many committed entries the member is behind the leader. Returns
 * `out`, or the string `unknown` if we cannot tell. */
static const char *print_lag(const struct survey *s,
                             const struct survey_member *m, const char *unknown,
                             char out[24])
{
    if (s->leader == NULL || m->status == NULL) {
        return unknown;
    }
    (void)snprintf(out, 24, "%" PRIu64,
                   s->leader->commit -
                       min_u64(s->leader->commit, m->listed.match));
    return out;
}

/* Return `yes`, `no` or `unknown`, depending on whether it is safe to restart
 * the member. We never say no for a member that is down, because starting it
 * may be just what the cluster needs. */
static const char *choose_safety(const struct survey_member *m, const char *yes,
                                 const char *no, const char *unknown)
{
    return m->may_restart                             ? yes
           : m->listed.is_unsafe && m->status != NULL ? no
                                                      : unknown;
}

static void put_table(struct buf *b, const struct report *r)
{
    static const char row[] = "%-*s  %-7s  %s%-11s%s  %-7s  %-8s  %-15s  %s\n";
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
        const char *color = m->state == SURVEY_UP ? "\033[32m"
                            : m->status != NULL   ? "\033[33m"
                                                  : "\033[31m";

        buf_printf(b, row, width, m->listed.label, survey_role_word(m->role),
                   has_color ? color : "", survey_state_name(m->state),
                   has_color ? "\033[0m" : "", print_lag(s, m, "-", lag),
                   m->status != NULL ? m->status->version : "-",
                   choose_safety(m, "yes", "no", "unknown"), m->listed.url);
    }
}

static void put_json(struct buf *b, const struct report *r)
{
    buf_printf(b,
               "{\"ok\":%s,\"summary\":", r->fault == NULL ? "true" : "false");
    (void)json_put_text(b, r->summary.text);
    buf_append_str(b, ",\"members\":[");
    for (size_t i = 0; i < r->s.n_members; i++) {
        const struct survey_member *m = &r->s.members[i];
        char lag[24];

        buf_printf(b,
                   "%s{\"id\":\"%" PRI_MEMBER "\",\"role\":", i == 0 ? "" : ",",
                   m->listed.id);
        (void)json_put_text(b, m->role);
        buf_printf(b, ",\"state\":\"%s\",\"lag\":%s,\"safe_to_restart\":%s",
                   survey_state_name(m->state),
                   print_lag(&r->s, m, "null", lag),
                   choose_safety(m, "true", "false", "null"));
        if (m->status != NULL) {
            buf_append_str(b, ",\"version\":");
            (void)json_put_text(b, m->status->version);
        }
        if (m->status != NULL || m->listed.is_named) {
            buf_append_str(b, ",\"name\":");
            (void)json_put_text(b, m->status != NULL ? m->status->name
                                                     : m->listed.label);
        }
        buf_append_str(b, ",\"peer_url\":");
        (void)json_put_text(b, m->listed.url);
        buf_append_byte(b, '}');
    }
    buf_append_byte(b, ']');
}

static int print_report(struct report *r, bool is_json, struct errmsg *em)
{
    const char *all = buf_cstr(&r->warnings);
    struct buf b = {0};
    int rc;

    if (is_json) {
        put_json(&b, r);
    } else {
        buf_printf(&b, "%s\n", r->summary.text);
    }
    if (r->s.own != NULL && !is_json) {
        put_table(&b, r);
    }
    if (r->s.own != NULL) {
        status_put_protection(&b, &r->s, is_json);
        status_put_use(&b, &r->s, &r->asked, is_json);
    }
    buf_append_str(&b, is_json ? ",\"warnings\":[" : "");
    for (const char *at = all; *at != '\0'; at = strchr(at, '\n') + 1) {
        size_t len = strcspn(at, "\n");

        if (is_json) {
            buf_append_str(&b, at == all ? "" : ",");
            (void)json_put_bytes(&b, (struct bytes){(const uint8_t *)at, len});
        } else {
            buf_printf(&b, "%swarning: %.*s\n", at == all ? "\n" : "", (int)len,
                       at);
        }
    }
    buf_append_str(&b, is_json ? "]}\n" : "");
    rc = key_text_print(&b, em);
    buf_release(&b);
    return rc;
}

/* --- the answer for scripts --- */

/* Return 0 if member `id` may be restarted now. Otherwise return ERR_PENDING if
 * waiting might help, or ERR_REFUSED if it won't. */
static int check_restart(const struct survey *s, uint64_t id, struct errmsg *em)
{
    const struct survey_member *m = survey_find(s, id);
    size_t n_voters = 0; /* includes learners that are catching up */

    if (m == NULL) {
        return errmsg_text(em, s->leader == NULL ? ERR_PENDING : ERR_REFUSED,
                           "there is no member %" PRI_MEMBER, id);
    }
    if (m->may_restart) {
        return 0;
    }
    for (size_t i = 0; i < s->n_members; i++) {
        n_voters += !s->members[i].listed.is_copy;
    }
    if (s->leader != NULL && m->is_voter && n_voters < 3) {
        return errmsg_text(em, ERR_REFUSED,
                           "writes stop while member %s restarts, "
                           "because the cluster has fewer than three voters",
                           m->listed.label);
    }
    return errmsg_text(em, ERR_PENDING,
                       "member %s may not be restarted now: %s",
                       m->listed.label,
                       s->leader == NULL ? "no leader answers"
                                         : "too few other voters are up");
}

/* Return whether --wait should try again after the result `rc`. */
static bool may_change(int rc)
{
    return rc == ERR_PENDING || cluster_may_answer_later(rc) ||
           cluster_was_interrupted(rc);
}

int status_run(const struct command_line *c, struct errmsg *em)
{
    uint64_t begin_ms = uv_hrtime() / 1000000;
    struct report r = {.fault = NULL};
    struct errmsg last = {{0}};
    uint64_t id = 0;
    int rc;

    if (c->timeout_ms > 0 && !c->wait) {
        return errmsg_text(em, ERR_USAGE,
                           "--timeout limits --wait: add --wait");
    }
    for (;;) {
        rc = make_report(c, &r, em);
        if (rc == 0 && c->may_restart != NULL) {
            rc = member_find_id(&r.asked, c->may_restart, &id, em);
            rc = rc < 0 ? rc : check_restart(&r.s, id, em);
        } else if (rc == 0 && r.fault != NULL) {
            rc = errmsg_text(em, ERR_PENDING, "%s", r.fault);
        }
        if (!c->wait || !may_change(rc) ||
            (c->timeout_ms > 0 &&
             uv_hrtime() / 1000000 - begin_ms >= c->timeout_ms)) {
            break;
        }
        if (strcmp(em->text, last.text) != 0) {
            last = *em;
            error_text_print(c->to.long_text, "waiting", last.text);
        }
        uv_sleep(PAUSE_MS);
    }
    bool has_report = r.s.own != NULL || r.waiting.n > 0;

    if (has_report && print_report(&r, c->json, &last) < 0 && rc == 0) {
        rc = errmsg_text(em, ERR_REFUSED, "%s", last.text);
    } else if (rc == 0 && id != 0 && !c->json) {
        (void)printf("\nMember %s may be restarted now.\n",
                     survey_find(&r.s, id)->listed.label);
    }
    survey_release(&r.s);
    waiting_nodes_release(&r.waiting);
    buf_release(&r.warnings);
    return rc;
}
