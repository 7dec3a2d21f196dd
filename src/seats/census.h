/* Sums up the last responses of all contacts, for a process that has no leader.
 *
 * The contacts may show several histories. A census counts only the nodes of
 * one of them, which we call its *line*. Usually that is our own history. If we
 * have none, or may give ours up, it is the history that wins (sides.h). */

#ifndef SRC_SEATS_CENSUS_H
#define SRC_SEATS_CENSUS_H

#include "src/seats/sides.h"

/* Each contact is NULL if there is none of its kind. */
struct census {
    /* A node of the line. It is NULL if nobody shows a history yet. */
    const struct contact *line;
    /* A node of another history. Only a person can choose between the two. */
    const struct contact *rival;

    /* Nodes of the line. */
    const struct contact *leader;
    const struct contact *best;     /* has the newest log, and does not lead */
    const struct contact *unseated; /* has the newest log that cannot run */
    size_t n_voters, n_with_data;   /* of the members that `best` knows */
    /* One of those voters has all committed writes, so it may campaign. */
    bool has_candidate;

    /* Nodes of any history. */
    const struct contact *closed;   /* has data, but an unknown log */
    const struct contact *silent;   /* may have data */
    const struct contact *used;     /* has files that prevent a founding */
    const struct contact *differs;  /* has another list or cluster name */
    const struct contact *founder;  /* the first empty seat that is no copy */
    const struct contact *objector; /* objects to a founding */
    uint64_t known_at;              /* all were asked at this tick or later */
    size_t n_silent;
    bool is_led;           /* a contact reports a leader */
    bool is_led_from_here; /* such a leader has our URL */
    bool is_later_silent;  /* a seat after ours is silent */
};

/* Sum up the last responses, and ask each contact again that is due. */
struct census census_count(struct contacts *all);

/* Like census_count, but the line is our own history even if that loses. */
struct census census_count_own(struct contacts *all);

/* Return whether the nodes of the line can elect a leader by themselves. */
bool census_can_elect(const struct census *s);

/* Return whether `r` has usable data of the cluster of `other`. */
bool report_has_data_of(const struct seat_report *r,
                        const struct seat_report *other);

/* Return whether `a` should rather recover the cluster than `b`. Both must be
 * on one line. All nodes arrive at the same order. */
bool report_is_better(const struct seat_report *a, const struct seat_report *b);

#endif /* SRC_SEATS_CENSUS_H */
