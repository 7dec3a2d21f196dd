/* Watches whether the node has a majority, and puts outages into words (see
 * outages.h). */

#include "src/modules/pages/outages.h"

#include <inttypes.h>
#include <uv.h>

#include "src/base/alloc.h"
#include "src/modules/pages/downtime.h"
#include "src/node/events.h"
#include "src/node/machine_services.h"
#include "src/os/time_text.h"
#include "transport/transport.h"

#define MINUTE_S INT64_C(60)
#define HOUR_S   (60 * MINUTE_S)

/* How long we wait for the reports of all voters, once we have a leader. */
#define ASKING_MS 5000

/* We know the times of other members only roughly, so a shorter period may be
 * no outage at all. */
#define OUTAGE_MIN_MS 1500

static int64_t length_of(struct period p)
{
    return p.end_ms - p.begin_ms;
}

/* Record an event such as "`what` for 31 s, since 2027-01-05T14:02:30Z". */
static void tell_of_period(const struct outages *o, const char *what,
                           struct period p, bool is_exact)
{
    int64_t amount = (length_of(p) + 999) / 1000;
    const char *unit = "s";
    char since[TIME_TEXT_SIZE];

    if (amount > 2 * HOUR_S) {
        amount = (amount + HOUR_S - 1) / HOUR_S;
        unit = "hours";
    } else if (amount > 2 * MINUTE_S) {
        amount = (amount + MINUTE_S - 1) / MINUTE_S;
        unit = "minutes";
    }
    time_text_print((o->now.wall_ms - (o->now.ms - p.begin_ms)) / 1000, since);
    events_record(o->rn, EVENT_OUTAGE, "%s for %s %" PRIi64 " %s, since %s%s",
                  what, is_exact ? "about" : "at most", amount, unit, since,
                  is_exact ? "" : " or later");
}

/* --- the time before our start --- */

/* Return when the file was last written, in ms since 1970, or 0. */
static int64_t written_ms(const char *dir, const char *name)
{
    AUTO_FREE char *path = xasprintf("%s/%s", dir, name);
    int64_t ms = 0;
    uv_fs_t req;

    if (uv_fs_stat(nullptr, &req, path, nullptr) == 0) {
        ms = (int64_t)req.statbuf.st_mtim.tv_sec * 1000 +
             req.statbuf.st_mtim.tv_nsec / 1000000;
    }
    uv_fs_req_cleanup(&req);
    return ms;
}

/* Return how long ago the log in `dir` was last written. Returns 0 if there is
 * no log, or if the clock has been set back to before that write. */
static int64_t age_of_log_ms(const char *dir, int64_t wall_ms)
{
    int64_t newest_ms = 0;
    uv_dirent_t file;
    uv_fs_t req;

    if (uv_fs_scandir(nullptr, &req, dir, 0, nullptr) > 0) {
        while (uv_fs_scandir_next(&req, &file) == 0) {
            int64_t ms = written_ms(dir, file.name);

            newest_ms = ms > newest_ms ? ms : newest_ms;
        }
    }
    uv_fs_req_cleanup(&req);
    return newest_ms == 0 || newest_ms > wall_ms ? 0 : wall_ms - newest_ms;
}

void outages_init(struct outages *o, const char *wal_dir,
                  struct outages_time now)
{
    int64_t now_ms = now.ms;
    int64_t age_ms =
        wal_dir == nullptr ? 0 : age_of_log_ms(wal_dir, now.wall_ms);

    *o = (struct outages){
        .down = {now_ms - age_ms, now_ms},
        .alone = {now_ms - age_ms, now_ms},
        .led_ms = now_ms,
        .is_alone = true,
        .is_asking = age_ms >= OUTAGE_MIN_MS,
    };
}

/* Add the reports of the other voters to `d`. Returns how many are missing. */
static size_t hear_voters(const struct outages *o, struct downtime *d)
{
    const struct id_list *voters = raftnode_voters(o->rn);
    uint64_t own_id = raftnode_id(o->rn);
    size_t n_missing = 0;

    for (size_t i = 0; i < voters->n; i++) {
        uint64_t id = voters->ids[i];

        if (id != own_id) {
            struct transport_page page = transport_peer_page(o->transport, id);

            n_missing += page.status != 200 ||
                         !downtime_hear(d, own_id, id, page.body, o->now.ms);
        }
    }
    return n_missing;
}

static void maybe_tell_of_downtime(struct outages *o)
{
    size_t n_voters = raftnode_voters(o->rn)->n;
    struct downtime d = downtime_of(o->down, o->first_led_ms);
    size_t n_missing = hear_voters(o, &d);

    if (n_missing > 0 && o->now.ms < o->first_led_ms + ASKING_MS) {
        return;
    }
    o->is_asking = false;
    tell_of_period(o,
                   d.is_witnessed ? "this node was down or unreachable"
                                  : "this node was down",
                   d.down, d.is_witnessed);
    /* The voters without a report may have kept working, if they are enough. */
    if (n_voters > 1 && 2 * n_missing <= n_voters &&
        length_of(d.outage) >= OUTAGE_MIN_MS) {
        tell_of_period(o, "the cluster had no majority", d.outage,
                       d.is_witnessed);
    }
}

/* --- outages while we run --- */

static void tell_of_beginning(struct outages *o)
{
    const struct raftnode *rn = o->rn;

    o->is_told = true;
    /* When a whole cluster starts, one node has to be the first. */
    log_at(raftnode_logger(rn), o->has_had_leader ? LOG_WARN : LOG_INFO,
           NO_MAJORITY_CAUSE ": " NO_MAJORITY_REMEDY);
    events_record(rn, EVENT_OUTAGE, NO_MAJORITY_CAUSE);
}

static void tick_without_leader(struct outages *o, int64_t now_ms)
{
    const struct raftnode *rn = o->rn;
    bool lacks_majority = raftnode_lacks_majority(rn);

    if (lacks_majority && !o->is_alone) {
        o->is_alone = true;
        o->alone.begin_ms = o->led_ms;
    }
    if (o->is_alone) {
        o->alone.end_ms = now_ms;
    }
    if (lacks_majority && !o->is_told && raftnode_is_cut_off(rn)) {
        tell_of_beginning(o);
    }
}

static void tick_with_leader(struct outages *o, int64_t now_ms)
{
    if (o->is_told) {
        tell_of_period(o, "this node reached no majority",
                       (struct period){o->led_ms, now_ms}, true);
    }
    if (!o->has_had_leader) {
        o->has_had_leader = true;
        o->first_led_ms = now_ms;
    }
    o->is_alone = o->is_told = false;
    o->led_ms = now_ms;
    if (o->is_asking) {
        maybe_tell_of_downtime(o);
    }
}

void outages_tick(struct outages *o, const struct raftnode *rn,
                  struct transport *transport, struct outages_time now)
{
    o->rn = rn;
    o->transport = transport;
    o->now = now;
    if (raftnode_leader(o->rn) == RAFT_NONE) {
        tick_without_leader(o, o->now.ms);
    } else {
        tick_with_leader(o, o->now.ms);
    }
}
