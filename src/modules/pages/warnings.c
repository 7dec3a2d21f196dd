/* Produces warnings by comparing the node's current state with its limits and
 * with earlier samples. See warnings.h. */

#include "src/modules/pages/warnings.h"

#include <inttypes.h>

/* We warn only if more than this fraction of the syncs were slow. */
#define SLOW_SYNCS_SHARE 0.01

void warnings_sample(struct warnings *w, const struct warning_facts *now,
                     uint64_t minute)
{
    size_t n_new = (size_t)min_u64(minute - w->minute, WARNING_MINUTES);

    memmove(w->samples + n_new, w->samples,
            (WARNING_MINUTES - n_new) * sizeof(*now));
    for (size_t i = 0; i < n_new; i++) {
        w->samples[i] = *now;
    }
    w->minute = minute;
}

static double share_of(uint64_t part, uint64_t whole)
{
    return whole == 0 ? 0 : (double)part / (double)whole;
}

static bool is_harmful(enum warning_code code, double figure)
{
    return figure > warning_kind_of(code)->harmless;
}

static void add_present(const struct warning_facts *now,
                        struct warning_list *list)
{
    double connections = share_of(now->connections, now->connection_limit);

    if (now->is_corrupt) {
        warning_add(list, WARNING_ALARM_CORRUPT, "the alarm CORRUPT is on");
    }
    if (is_harmful(WARNING_CONNECTIONS_NEAR_LIMIT, connections)) {
        warning_add(list, WARNING_CONNECTIONS_NEAR_LIMIT,
                    "clients use %.0f %% of the connections",
                    100 * connections);
    }
}

/* Warn about states that only matter if they persist, so they must be present
 * both `before` and `now`. */
static void add_lasting(const struct warning_facts *before,
                        const struct warning_facts *now,
                        struct warning_list *list)
{
    uint64_t pending = min_u64(now->pending_writes, before->pending_writes);

    if (now->disconnected != 0 && now->disconnected == before->disconnected) {
        warning_add(list, WARNING_MEMBER_DISCONNECTED,
                    "there is no connection with member %s",
                    now->disconnected_name.text);
    }
    if (is_harmful(WARNING_WRITES_PENDING, (double)pending)) {
        warning_add(list, WARNING_WRITES_PENDING,
                    "%" PRIu64 " writes are waiting", now->pending_writes);
    }
}

static void add_count(struct warning_list *list, enum warning_code code,
                      uint64_t n, const char *events)
{
    if (is_harmful(code, (double)n)) {
        warning_add(list, code, "%s (%" PRIu64 " in the last %d minutes)",
                    events, n, WARNING_MINUTES);
    }
}

static void add_repeated(const struct warning_counts *before,
                         const struct warning_counts *now,
                         struct warning_list *list)
{
    uint64_t slow_syncs = now->slow_syncs - before->slow_syncs;

    add_count(list, WARNING_ERRORS_LOGGED, now->errors - before->errors,
              "errors were logged");
    add_count(list, WARNING_SNAPSHOTS_FAIL,
              now->failed_snapshots - before->failed_snapshots,
              "snapshots could not be saved");
    add_count(list, WARNING_WRITES_FAIL,
              now->failed_writes - before->failed_writes, "writes have failed");
    add_count(list, WARNING_LEADER_CHANGES,
              now->leader_changes - before->leader_changes,
              "leader changes are frequent");
    add_count(list, WARNING_CLIENTS_REFUSED,
              now->refused_clients - before->refused_clients,
              "clients were refused because they held too much memory");
    if (share_of(slow_syncs, now->syncs - before->syncs) > SLOW_SYNCS_SHARE) {
        add_count(list, WARNING_SYNCS_SLOW, slow_syncs,
                  "syncs of the log were slow");
    }
}

void warnings_from_facts(const struct warnings *w,
                         const struct warning_facts *now,
                         struct warning_list *list)
{
    const struct warning_facts *a_minute_ago = &w->samples[1];
    const struct warning_facts *oldest = &w->samples[WARNING_MINUTES - 1];

    add_present(now, list);
    add_lasting(a_minute_ago, now, list);
    add_repeated(&oldest->counts, &now->counts, list);
}
