/* Compares the present facts with their limits, and with earlier samples. */

#include "src/modules/pages/warnings.h"

#include <inttypes.h>

#include "src/node/raftnode.h"

/* The highest values that cause no warning. */
#define DATA_PERCENT_MAX        80
#define CONNECTIONS_PERCENT_MAX 90
#define SLOW_SYNCS_PERCENT_MAX  1
#define SLOW_SYNCS_MAX          2
#define PENDING_WRITES_MAX      1000
#define FAILED_WRITES_MAX       5
#define LEADER_CHANGES_MAX      3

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

static double percent_of(uint64_t part, uint64_t whole)
{
    return whole == 0 ? 0 : 100 * (double)part / (double)whole;
}

static void put_alarms(const struct warning_facts *now, struct buf *lines)
{
    if (now->has_space_alarm) {
        (void)buf_append_str(lines, "the alarm NOSPACE is on: make room, and "
                                    "then deactivate the alarm\n");
    }
    if (now->is_corrupt) {
        (void)buf_append_str(lines,
                             "the alarm CORRUPT is on: replace this member\n");
    }
}

static void put_limits(const struct warning_facts *now, struct buf *lines)
{
    double data = percent_of(now->data_bytes, now->data_limit);
    double connections = percent_of(now->connections, now->connection_limit);

    if (data > DATA_PERCENT_MAX) {
        (void)buf_printf(lines,
                         "the data uses %.0f %% of its limit: delete some "
                         "keys, or raise --max-data\n",
                         data);
    }
    if (connections > CONNECTIONS_PERCENT_MAX) {
        (void)buf_printf(lines,
                         "clients use %.0f %% of the connections: look for a "
                         "client that leaks them, or raise ulimit -n\n",
                         connections);
    }
    if (now->is_disk_full) {
        (void)buf_append_str(
            lines,
            "the disk is full: free some space, or enlarge the volume\n");
    }
}

/* Warn of states that are harmless unless they were also there `before`. */
static void put_lasting(const struct warning_facts *before,
                        const struct warning_facts *now, struct buf *lines)
{
    if (now->disconnected != 0 && now->disconnected == before->disconnected) {
        (void)buf_printf(
            lines,
            "there is no connection with member %" PRI_MEMBER
            ": start it, or check the network between the peer ports\n",
            now->disconnected);
    }
    if (now->is_memory_short && before->is_memory_short) {
        (void)buf_append_str(
            lines, "memory is short: give the member more, move other "
                   "processes out of its container, or delete some keys\n");
    }
    if (min_u64(now->pending_writes, before->pending_writes) >
        PENDING_WRITES_MAX) {
        (void)buf_printf(
            lines,
            "%" PRIu64
            " writes are waiting: let the clients write more slowly\n",
            now->pending_writes);
    }
}

static void put_count(struct buf *lines, uint64_t n, uint64_t harmless,
                      const char *events, const char *advice)
{
    if (n > harmless) {
        (void)buf_printf(lines, "%s (%" PRIu64 " in the last %d minutes): %s\n",
                         events, n, WARNING_MINUTES, advice);
    }
}

static void put_events(const struct warning_counts *before,
                       const struct warning_counts *now, struct buf *lines)
{
    uint64_t slow_syncs = now->slow_syncs - before->slow_syncs;

    put_count(lines, now->errors - before->errors, 0, "errors were logged",
              "follow the advice in the log");
    put_count(lines, now->failed_snapshots - before->failed_snapshots, 0,
              "snapshots could not be saved",
              "check the free space on the disk");
    put_count(lines, now->failed_writes - before->failed_writes,
              FAILED_WRITES_MAX, "writes have failed",
              "check the disks and the network");
    put_count(
        lines, now->leader_changes - before->leader_changes, LEADER_CHANGES_MAX,
        "leader changes are frequent",
        "unless you have restarted members, check the disks and the network");
    put_count(lines, now->refused_clients - before->refused_clients, 0,
              "clients were refused because they held too much memory",
              "look for a client that leaks watches or streams");
    if (percent_of(slow_syncs, now->syncs - before->syncs) >
        SLOW_SYNCS_PERCENT_MAX) {
        put_count(lines, slow_syncs, SLOW_SYNCS_MAX,
                  "syncs of the log were slow",
                  "move the data directory to a faster disk");
    }
}

void warnings_put(const struct warnings *w, const struct warning_facts *now,
                  struct buf *lines)
{
    const struct warning_facts *a_minute_ago = &w->samples[1];
    const struct warning_facts *oldest = &w->samples[WARNING_MINUTES - 1];

    put_alarms(now, lines);
    put_limits(now, lines);
    put_lasting(a_minute_ago, now, lines);
    put_events(&oldest->counts, &now->counts, lines);
}
