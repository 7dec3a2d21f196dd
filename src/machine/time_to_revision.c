/* Finds the revision that a client means by a time such as 14:02Z or 10m, and
 * explains why if there is none. See time_to_revision.h. */

#include "src/machine/time_to_revision.h"

#include <inttypes.h>

#include "src/base/text.h"
#include "src/kv/kvstore.h"
#include "src/machine/machine.h"
#include "src/machine/revision_times.h"

#define DAY 86400 /* seconds */

bool moment_parse(struct bytes text, int64_t now, struct moment *out)
{
    int64_t later;

    *out = (struct moment){};
    if (text_get_u64(text, UINT64_MAX, &out->revision)) {
        return true;
    }
    out->revision = 0;
    out->zone = time_text_zone(text);
    out->is_time =
        !time_text_is_local(text) && time_text_parse(text, now, &out->second);
    out->follows_clock =
        time_text_parse(text, now + DAY, &later) && later != out->second;
    if (now == 0 && out->follows_clock && text.len < sizeof(out->text)) {
        memcpy(out->text, text.data, text.len);
    }
    return out->is_time;
}

/* Find the revision that the store had at the time `m`. If the members' clocks
 * disagree, a relative time such as 10m stands for an interval rather than an
 * instant. We refuse it if the store changed during that interval. */
static int find_time(const struct moment *m, const struct raftnode *rn,
                     uint64_t *revision, struct time_doubt *doubt)
{
    int64_t width = m->follows_clock ? machine_now_doubt(rn) : 0;
    int64_t second = m->second;
    int64_t latest;

    if (m->text[0] != '\0') {
        (void)time_text_parse(text_bytes(m->text), machine_now(rn), &second);
    }
    latest = second + width;
    /* A time such as 14:02Z means its most recent occurrence. By the fastest
     * clock, that may be a day later than by the slowest. */
    bool may_be_next_day = second + DAY <= machine_now(rn) + width && width > 0;

    if (may_be_next_day && latest < second + DAY) {
        latest = second + DAY;
    }
    return machine_revision_between(rn, second, latest, revision, doubt);
}

int moment_find(const struct moment *m, const struct raftnode *rn,
                uint64_t *revision)
{
    struct time_doubt doubt;

    if (m->is_time) {
        return find_time(m, rn, revision, &doubt);
    }
    *revision = m->revision;
    return 0;
}

int moment_find_state(const struct moment *m, const struct raftnode *rn,
                      uint64_t *revision)
{
    int rc = moment_find(m, rn, revision);

    if (rc < 0 || *revision != 0) {
        return rc;
    }
    *revision = machine_shown_revision(rn);
    /* The time is before the archive begins. */
    return m->is_time ? ERR_REVISION_COMPACTED : 0;
}

/* Tell the client that the requested time is too old, and suggest the oldest
 * time and revision that it can read.
 *
 * Some changes from the history's first second may be gone, so we suggest the
 * second after it. We give the revision as well, because after a restore it is
 * the only way to get all writes from that first second. */
static void explain_compacted(const struct moment *m, const struct raftnode *rn,
                              char *out)
{
    uint64_t oldest = kvstore_compacted(machine_store(rn));
    struct revision_origin o;
    char time[TIME_TEXT_ZONE_SIZE];
    char from[TIME_TEXT_ZONE_SIZE + 50] = "";

    if (machine_next_origin(rn, oldest, &o) && o.second != 0) {
        time_text_print_in(o.second + 1, m->zone, time);
        (void)snprintf(from, sizeof(from), ", but to %s or revision %" PRIu64,
                       time, oldest);
    } else if (oldest != 0) {
        (void)snprintf(from, sizeof(from), ", but to revision %" PRIu64,
                       oldest);
    }
    (void)snprintf(out, MOMENT_ERROR_SIZE,
                   "the history does not go back to this moment%s (--history); "
                   "an archive may have it",
                   from);
}

/* Explain that the time is uncertain, and name revisions to use instead. */
static void explain_uncertain(const struct moment *m, const struct raftnode *rn,
                              char *out)
{
    struct time_doubt doubt = {};
    char from[TIME_TEXT_ZONE_SIZE];
    char until[TIME_TEXT_ZONE_SIZE];
    uint64_t revision;

    (void)find_time(m, rn, &revision, &doubt);
    time_text_print_in(doubt.from, m->zone, from);
    time_text_print_in(doubt.until, m->zone, until);
    if (machine_shown_revision(rn) != 0) {
        (void)snprintf(out, MOMENT_ERROR_SIZE,
                       "this view has no times between %s and %s, because a "
                       "restore has left them out, or a clock was wrong: start "
                       "a view with --at this time, or give a revision",
                       from, until);
        return;
    }
    (void)snprintf(out, MOMENT_ERROR_SIZE,
                   "a clock was wrong between %s and %s: give a revision "
                   "instead of a time. %" PRIu64 " is the state before the "
                   "changes of this time, and %" PRIu64 " the one after them. "
                   "raftexample changes URL --since %" PRIu64 " lists them",
                   from, until, doubt.before, doubt.after, doubt.before);
}

const char *moment_error(const struct moment *m, const struct raftnode *rn,
                         int rc, char out[MOMENT_ERROR_SIZE])
{
    if (rc == ERR_TIME_UNCERTAIN) {
        explain_uncertain(m, rn, out);
        return out;
    }
    if (rc == ERR_REVISION_COMPACTED) {
        explain_compacted(m, rn, out);
        return out;
    }
    if (rc == ERR_REVISION_FUTURE) {
        (void)snprintf(out, MOMENT_ERROR_SIZE, "%s",
                       machine_shown_revision(rn) != 0
                           ? "the archive ends before this moment"
                           : "this revision or time is still to come: use an "
                             "earlier one. A number without a unit is a "
                             "revision; 10m means 10 minutes ago");
        return out;
    }
    return nullptr;
}
