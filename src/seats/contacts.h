/* The nodes that a process asks for their reports: all that are in --members,
 * and for a while those that it hears of in other ways. sides.h and census.h
 * draw conclusions from the responses. */

#ifndef SRC_SEATS_CONTACTS_H
#define SRC_SEATS_CONTACTS_H

#include "proto/raftpb.h"
#include "src/net/addr.h"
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
    uint64_t counted_at;  /* tick of the last census_count */
    uint64_t n_calls;
    /* The members to which our node is connected, and listens. Their reports
     * are not kept up to date, but they count as present. */
    struct id_list in_touch;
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

#endif /* SRC_SEATS_CONTACTS_H */
