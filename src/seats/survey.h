/* The nodes that a process asks for their reports, and a summary of these. */

#ifndef SRC_SEATS_SURVEY_H
#define SRC_SEATS_SURVEY_H

#include "src/net/addr.h"
#include "src/seats/compare.h"
#include "src/seats/waiting.h"

struct contact {
    struct contact *next;
    char url[ADDR_URL_MAX];
    const struct seat *seat; /* in our list; NULL if it is not listed */
    const char *name;        /* borrowed from `seat` or `url` */
    struct seat_report r;    /* its last response; all zero if it is silent */
    char failure[160];       /* why it is silent */
    uint64_t call;           /* number of the GET in flight, or 0 */
    /* The ticks of the last GET, of the GET that has led to `r`, and at which
     * an unlisted contact is forgotten. */
    uint64_t asked_at, known_at, until;
    /* A response that forbids our node to serve or to move, or all zero. It
     * outlasts the silence of the contact, and our restart (guard.c). */
    struct seat_report kept;
};

struct contacts {
    const struct waiting_config *cfg;
    struct contact *self; /* the first contact, which is never asked */
    uint64_t now;         /* in ticks */
    uint64_t counted_at;  /* tick of the last survey_count */
    uint64_t n_calls;
};

/* NOLINTBEGIN(bugprone-macro-parentheses): the macro declares `c` */
#define for_each_contact(c, all)                                               \
    for (struct contact *c = (all)->self; c != NULL; c = c->next)
/* NOLINTEND(bugprone-macro-parentheses) */

/* Begin with this process, as SEAT_EMPTY, and the listed seats. */
void contacts_init(struct contacts *all, const struct waiting_config *cfg);
void contacts_release(struct contacts *all);
void contacts_tick(struct contacts *all);

/* Keep `url` as a contact for a while. Returns NULL if that is impossible. */
struct contact *contacts_meet(struct contacts *all, struct bytes url);

/* Begin a call, and return its number. */
uint64_t contacts_call(struct contacts *all, const char *url,
                       struct bytes post);

/* Send a GET to `c`, which may be NULL, unless one is in flight. */
void contacts_ask(struct contacts *all, struct contact *c);

/* Like contacts_ask, but at most twice per election timeout. */
void contacts_ask_if_due(struct contacts *all, struct contact *c);

/* Drop the last response of `c`, as if it had never been asked. */
void contact_forget(struct contact *c);

/* Return the report to go by: c->kept if there is one, and otherwise c->r. */
const struct seat_report *contact_shown(const struct contact *c);

/* Return whether `r` has usable data of the cluster of `other`. */
bool report_has_data_of(const struct seat_report *r,
                        const struct seat_report *other);

/* Each contact is NULL if there is none of its kind. */
struct survey {
    const struct contact *leader;   /* leads, and may replace our files */
    const struct contact *best;     /* has the newest log, and does not lead */
    const struct contact *rival;    /* is listed, and has another history */
    const struct contact *child;    /* has recovered our cluster */
    const struct contact *closed;   /* has data, but an unknown log */
    const struct contact *unseated; /* has the newest log that cannot run */
    const struct contact *silent;   /* may have data */
    const struct contact *used;     /* has files that prevent a founding */
    const struct contact *differs;  /* has another list or cluster name */
    const struct contact *founder;  /* the first empty seat that is no copy */
    const struct contact *objector; /* objects to a founding */
    uint64_t known_at;              /* all were asked at this tick or later */
    size_t n_silent;
    size_t n_voters, n_with_data; /* of the members that `best` knows */
    bool is_led;                  /* a contact reports a leader */
    bool is_led_from_here;        /* such a leader has our URL */
    bool is_later_silent;         /* a seat after ours is silent */
};

/* Sum up the last responses, and ask each contact again that is due. */
struct survey survey_count(struct contacts *all);

#endif /* SRC_SEATS_SURVEY_H */
