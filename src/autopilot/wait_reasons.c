/* Records what a process with --members is waiting for, and decides when that
 * is worth a line in the log. Other files set the reason on every tick, so we
 * log it only if it is new or becomes a warning, and otherwise once a minute.
 */

#include "src/base/alloc.h"
#include "src/base/crc32c.h"
#include "src/base/flag_names.h"
#include "src/base/log.h"
#include "src/base/text.h"
#include "src/node/members/members.h"
#include "src/node/machine_services.h"
#include "src/autopilot/replace_members.h"
#include "src/autopilot/supervisor_internal.h"

#define LOG_AGAIN_MS 60000 /* how often we repeat a message in the log */
/* Any wait is logged as a warning once it has lasted this many election
 * timeouts. */
#define LASTING_TIMEOUTS 30

/* For a status page, we ask a node at most this often. Otherwise a client that
 * polls the page would never see all requests finished. */
#define ASK_AGAIN_MS 500
/* A client should not wait longer than this for a node that may be gone. */
#define ANSWER_MS 1000

static const struct {
    const char *word;
    /* This wait is a normal part of a start, an election or a membership
     * change. It only becomes a warning if it lasts. */
    bool is_normal;
    /* All members are empty, and need different settings before they can
     * start. */
    bool needs_settings;
} causes[] = {
    [CAUSE_NONE] = {.word = ""},
    [CAUSE_MEMBERS] = {.word = "members", .is_normal = true},
    [CAUSE_FOUNDER] = {.word = "founder", .is_normal = true},
    [CAUSE_LEADER] = {.word = "leader", .is_normal = true},
    [CAUSE_ABSENT] = {.word = "absent", .is_normal = true},
    [CAUSE_SEAT] = {.word = "seat", .is_normal = true},
    [CAUSE_DATA] = {.word = "data", .is_normal = true},
    [CAUSE_VOTE] = {.word = "vote", .is_normal = true},
    [CAUSE_LEFT] = {.word = "left", .is_normal = true},
    [CAUSE_LISTS] = {.word = "lists"},
    [CAUSE_ARCHIVE] = {.word = "archive", .needs_settings = true},
    [CAUSE_PERMISSION] = {.word = "permission"},
    [CAUSE_HOLDER] = {.word = "holder"},
    [CAUSE_RECOVER] = {.word = "recover"},
    [CAUSE_CONFLICT] = {.word = "cluster"},
    [CAUSE_DISK] = {.word = "disk"},
};

const char *waiting_cause_word(enum waiting_cause cause)
{
    ASSERT((size_t)cause < ARRAY_LEN(causes));
    return causes[cause].word;
}

void supervisor_set_reason(struct supervisor *w, enum waiting_cause cause,
                           const char *text)
{
    xfree(w->self->reason);
    xfree(w->self->cause);
    w->self->reason = xstrdup(text);
    w->self->cause = xstrdup(waiting_cause_word(cause));
    if (cause == CAUSE_NONE) {
        w->waits_since = w->all.now;
        w->n_logged = 0;
    }
    w->st.cause = cause;
    w->st.reason = w->self->reason;
}

/* Return whether two messages differ in anything but their numbers. A message
 * about a conflict includes counts of writes, which keep changing while a
 * cluster serves. We do not want to log it again for that. */
static bool differ_in_words(const char *a, const char *b)
{
    static const char digits[] = "0123456789";

    for (;; a++, b++) {
        a += strspn(a, digits);
        b += strspn(b, digits);
        if (*a != *b || *a == '\0') {
            return *a != *b;
        }
    }
}

static uint32_t sum_of(const char *text)
{
    return crc32c(0, text, strlen(text));
}

/* A reason can alternate between a few texts for as long as we wait. For
 * example, a lost machine is now unreachable, and now does not answer. */
static bool was_logged_lately(const struct supervisor *w, const char *text)
{
    for (size_t i = 0; i < min_size(w->n_logged, LOGGED_REASONS); i++) {
        if (w->logged[i] == sum_of(text)) {
            return true;
        }
    }
    return false;
}

static bool is_news(const struct supervisor *w, enum waiting_cause cause,
                    const char *text)
{
    if (cause == CAUSE_CONFLICT) {
        return differ_in_words(w->st.reason, text);
    }
    return strcmp(w->st.reason, text) != 0 && !was_logged_lately(w, text);
}

/* Log --restart-hint if the members need different settings. A rolling update
 * would get stuck here, because it waits for the first member to become
 * ready. */
static void maybe_log_restart_hint(const struct supervisor *w)
{
    if (causes[w->st.cause].needs_settings && w->cfg.restart_hint != nullptr) {
        log_warn(w->cfg.lg,
                 "if you change a setting, restart all members together: %s",
                 w->cfg.restart_hint);
    }
}

static enum log_level level_of_wait(const struct supervisor *w,
                                    enum waiting_cause cause)
{
    if (w->all.now - w->waits_since >=
        supervisor_timeouts(w, LASTING_TIMEOUTS)) {
        return LOG_WARN;
    }
    return causes[cause].is_normal ? LOG_INFO : LOG_WARN;
}

void supervisor_say(struct supervisor *w, enum waiting_cause cause,
                    const char *fmt, ...)
{
    va_list ap;

    va_start(ap, fmt);
    char *text = flag_names_vasprintf(fmt, ap);
    va_end(ap);
    enum log_level level = level_of_wait(w, cause);
    bool must_log = w->all.now >= w->log_at || level > w->logged_level ||
                    is_news(w, cause, text);

    supervisor_set_reason(w, cause, text);
    xfree(text);
    if (must_log) {
        log_at(w->cfg.lg, level, "%s", w->st.reason);
        if (!was_logged_lately(w, w->st.reason)) {
            w->logged[w->n_logged++ % LOGGED_REASONS] = sum_of(w->st.reason);
        }
        w->logged_level = level;
        maybe_log_restart_hint(w);
        w->log_at = w->all.now + LOG_AGAIN_MS / w->cfg.tick_ms;
    }
}

void supervisor_lack_majority(struct supervisor *w)
{
    supervisor_set_reason(w, CAUSE_LEADER,
                          NO_MAJORITY_CAUSE ": " NO_MAJORITY_REMEDY);
    /* When the others are back, we wait briefly for their leader. That is no
     * reason for a warning, however long the outage has lasted. */
    w->waits_since = w->all.now;
}

void supervisor_report_progress(struct supervisor *w)
{
    const struct contact *unmet = guard_find_unmet(w);
    uint64_t id = w->self->id;
    const char *why;

    w->st.lists_differ = seat_leader_lists_differ(w->leader);
    w->st.is_leaderless = false;
    w->st.awaits_later = unmet != nullptr && unmet->known_at != 0;
    if (w->st.awaits_later) {
        supervisor_say(
            w, CAUSE_ABSENT,
            "waiting for %s, which may have data: %s. Most machines in "
            "--members have not joined this cluster. Start them, or "
            "take them off the list",
            unmet->name, contact_failure(unmet));
    } else if (raftnode_is_forming(w->rn) || (raftnode_is_learner(w->rn, id) &&
                                              !raftnode_is_copy(w->rn, id))) {
        supervisor_say(w, CAUSE_VOTE, "waiting until %s",
                       id_list_contains(raftnode_voters(w->rn), id)
                           ? "the new members have caught up and vote"
                           : "this node has caught up and votes");
    } else {
        supervisor_set_reason(w, CAUSE_NONE, "");
    }
    bool is_guest =
        raftnode_is_guest(w->rn, id) && raftnode_is_up_to_date(w->rn, &why);

    if (is_guest && !w->is_guest_logged) {
        log_info(w->cfg.lg,
                 "%s is a non-voter until it is in the leader's --members",
                 w->all.self->name);
    }
    w->is_guest_logged = is_guest;
}

/* --- the reasons of other nodes --- */

static bool is_connected_member(const struct supervisor *w, const char *url)
{
    const struct seat *member = seat_list_find(&w->self->members, url);

    return w->rn != nullptr && member != nullptr &&
           raftnode_is_connected(w->rn, member->id);
}

const struct seat_report *supervisor_report_of(struct supervisor *w,
                                               const char *url, bool *is_asking)
{
    struct contact *c = contacts_meet(&w->all, text_bytes(url));

    if (c == nullptr || c == w->all.self || is_connected_member(w, url)) {
        return nullptr;
    }
    if (c->asked_at == 0 ||
        (w->all.now - c->asked_at) * w->cfg.tick_ms >= ASK_AGAIN_MS) {
        contacts_ask(&w->all, c);
    }
    *is_asking |=
        c->call != 0 && (w->all.now - c->asked_at) * w->cfg.tick_ms < ANSWER_MS;
    return c->r.state != 0 ? &c->r : nullptr;
}
