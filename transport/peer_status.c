/* Logs when a member cannot be reached (see peer_status.h). Every line begins
 * with "peer NAME:", because programs search the log for that. */

#include "transport/peer_status.h"

#include "src/base/crc32c.h"
#include "transport/handler.h"
#include "transport/peer.h"

/* We start to warn once a peer has been away for LASTING_MS. We repeat the log
 * line after NEW_REASON_MS if the reason has changed, and otherwise after
 * REMINDER_MS. */
#define LASTING_MS    10000
#define NEW_REASON_MS 10000
#define REMINDER_MS   60000

void absence_begin(struct peer *p)
{
    if (!p->absence.is_on) {
        p->absence = (struct absence){.is_on = true, .since_ms = p->t->now_ms};
    }
}

static bool is_line_due(const struct peer *p, enum log_level level,
                        uint32_t reason)
{
    const struct absence *a = &p->absence;
    uint64_t pause_ms = reason == a->reason ? REMINDER_MS : NEW_REASON_MS;

    return level > a->level || p->t->now_ms - a->logged_ms >= pause_ms;
}

static void note_line(struct peer *p, enum log_level level, uint32_t reason)
{
    p->absence.level = level;
    p->absence.logged_ms = p->t->now_ms;
    p->absence.reason = reason;
}

/* Return advice for the operator about the connection error `rc`, or "" if we
 * have none. Messages about refusals and bad certificates already include their
 * own advice. */
static const char *advice_for(int rc)
{
    switch (rc) {
    case UV_ECONNREFUSED:
        return "; start its node, or replace the member if it is lost for good";
    case ERR_TIMED_OUT:
    case UV_ETIMEDOUT:
    case UV_EHOSTUNREACH:
    case UV_ENETUNREACH:
        return "; check its machine and the network, or replace the member if "
               "it is lost for good";
    default:
        return "";
    }
}

/* Attempts to reach a lost machine now time out, and now find it unreachable.
 * Errors that need the same advice therefore count as one reason. */
static uint32_t sum_of_reason(int rc, const char *why)
{
    const char *text = *advice_for(rc) != '\0' ? advice_for(rc) : why;

    return crc32c(0, text, strlen(text));
}

/* Return whether the peer seems to have crashed: its streams were cut off, and
 * its port now refuses connections. A clean shutdown would have ended the
 * streams properly, and a network failure would not close the port. */
static bool has_crashed(const struct peer *p, int rc)
{
    return rc == UV_ECONNREFUSED && p->absence.was_cut_off &&
           !p->has_ended_stream && !peer_is_connected(p);
}

void absence_explain(struct peer *p, int rc, const char *why)
{
    absence_begin(p);

    uint64_t away_ms = p->t->now_ms - p->absence.since_ms;
    enum log_level level = away_ms < LASTING_MS ? LOG_INFO : LOG_WARN;
    uint32_t reason = sum_of_reason(rc, why);
    char url[ADDR_URL_MAX];

    if (level == LOG_INFO && has_crashed(p, rc)) {
        log_warn(p->t->lg,
                 "peer %s: is lost without an orderly stop, so it has probably "
                 "crashed or was killed: look at its log, and start it again",
                 transport_name(p->t, p->id).text);
        p->absence.was_cut_off = false;
        note_line(p, LOG_WARN, 0);
        return;
    }
    if (!is_line_due(p, level, reason)) {
        return;
    }
    note_line(p, level, reason);
    addr_print_url(&p->addr, url);
    if (level == LOG_INFO) {
        log_info(p->t->lg, "peer %s: no connection to %s: %s",
                 transport_name(p->t, p->id).text, url, why);
    } else {
        log_warn(p->t->lg,
                 "peer %s: no connection to %s for %" PRIu64 " s: %s%s",
                 transport_name(p->t, p->id).text, url, away_ms / 1000, why,
                 advice_for(rc));
    }
}

void absence_log_stop(struct peer *p)
{
    log_info(p->t->lg, "peer %s: has stopped",
             transport_name(p->t, p->id).text);
    note_line(p, LOG_INFO, 0);
}

void absence_end(struct peer *p)
{
    for (int kind = 0; kind < STREAM_KINDS; kind++) {
        if (p->readers[kind].state != STREAM_READER_OPEN) {
            return;
        }
    }
    if (p->absence.level != LOG_DEBUG) {
        log_info(p->t->lg, "peer %s: connected after %.1f s",
                 transport_name(p->t, p->id).text,
                 (double)(p->t->now_ms - p->absence.since_ms) / 1e3);
    }
    p->absence = (struct absence){};
}
