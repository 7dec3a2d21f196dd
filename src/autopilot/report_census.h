/* When a process has no leader, it has to decide what to do from the other
 * nodes' reports. A census sums up the latest reports for that: who leads, who
 * has the newest log, who does not answer, and so on.
 *
 * The nodes may have conflicting histories (history_compare.h). Most fields
 * therefore count only the nodes that share one history, which we call the
 * "line". Usually that is our own history. If we have none, or ours loses and
 * can be given up, it is the history that wins (history_sides.h). */

#ifndef SRC_AUTOPILOT_REPORT_CENSUS_H
#define SRC_AUTOPILOT_REPORT_CENSUS_H

#include "src/autopilot/history_sides.h"

/* Each of the pointers is NULL if no node fits its description. */
struct census {
    /* A node with the history that we follow. NULL if no node has reported a
     * history yet. */
    const struct contact *line;
    /* A node whose history conflicts with `line`, so that the operator has to
     * choose between the two. */
    const struct contact *rival;

    /* These fields only count nodes that have the same history as `line`. */
    const struct contact *leader;
    /* The node with the newest log, not counting leaders and nodes that cannot
     * run. */
    const struct contact *best;
    /* Among the nodes that cannot run with their files, this one has the newest
     * log. */
    const struct contact *unseated;
    /* How many voters `best` knows of, and how many of them still have their
     * data. */
    size_t n_voters, n_with_data;
    size_t n_rolled_back; /* voters that do not run because of a rollback */
    /* This node has the files of a voter that belongs at another URL, and that
     * we find nowhere else. */
    const struct contact *misplaced;
    /* At least one voter has all committed writes, and so may campaign. */
    bool has_candidate;

    /* The remaining fields are not limited to one history. */
    const struct contact *closed;  /* is still loading its data */
    const struct contact *silent;  /* does not answer, and may have data */
    const struct contact *used;    /* has files that rule out a new cluster */
    const struct contact *differs; /* has another --members or --cluster-name */
    const struct contact *founder; /* first empty node without --copy */
    const struct contact *objector; /* objects to creating a new cluster */
    /* Tick at which we requested the oldest of these reports. It is 0 if we are
     * still waiting for some node's first result. */
    uint64_t known_at;
    size_t n_silent;
    bool is_led;           /* some node reports a leader */
    bool is_led_from_here; /* some node's leader has our URL */
    /* A node that comes after us in --members does not answer. */
    bool is_later_silent;
    bool awaits_init;  /* a listed node wants a permission for a new cluster */
    bool is_permitted; /* a listed node has that permission */
};

/* Sum up the latest reports. This also polls every node that is due to be asked
 * again. */
struct census census_count(struct contacts *all);

/* Like census_count, but always follow our own history, even if it loses
 * against another. */
struct census census_count_own(struct contacts *all);

/* Return whether the nodes that we counted can elect a leader. Most voters must
 * have their data, and one of them must have all committed writes. */
bool census_can_elect(const struct census *s);

/* Return whether `r` has usable data that belongs to the same cluster as
 * `other`. */
bool report_has_data_of(const struct seat_report *r,
                        const struct seat_report *other);

/* Return whether `a` is a better node to recover the cluster from than `b`.
 * They must have the same history. The newer log wins, and after that a node
 * without --copy. Remaining ties are broken by URL, so all nodes agree on the
 * best one. */
bool report_is_better(const struct seat_report *a, const struct seat_report *b);

#endif /* SRC_AUTOPILOT_REPORT_CENSUS_H */
