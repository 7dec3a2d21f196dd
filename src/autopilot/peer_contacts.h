/* A contact is another node that we poll for its status report (node_report.h).
 * Every node in --members is a contact. Nodes that we learn of in other ways,
 * for example because they poll us, are contacts for a limited time.
 *
 * Polls are too slow while a cluster begins or a node starts. So a node that
 * has news *notifies* the others: it asks for their reports right away, and its
 * request shows who is calling. If they are waiting for such news, they ask
 * back. They do that anonymously, so that the exchange ends there.
 *
 * history_sides.h and report_census.h draw conclusions from the reports. */

#ifndef SRC_AUTOPILOT_PEER_CONTACTS_H
#define SRC_AUTOPILOT_PEER_CONTACTS_H

#include "proto/raftpb.h"
#include "src/net/addr.h"
#include "src/autopilot/supervisor.h"

struct contact {
    struct contact *next;
    char url[ADDR_URL_MAX];
    const struct seat *seat; /* its entry in our --members, or NULL */
    const char *name;        /* borrowed from `seat` or `url` */
    /* Its latest report. All zero if it did not answer. */
    struct seat_report r;
    char failure[160]; /* why it did not answer */
    uint64_t call;     /* call number of the pending GET, or 0 */
    /* All three are ticks. We sent our latest GET at `asked_at`, and the GET
     * that produced `r` at `known_at`. A contact that is not in --members is
     * dropped after `until`. */
    uint64_t asked_at, known_at, until;
    /* Call number of the GET that produced `r`. Unlike a tick, it shows for
     * sure whether we asked before or after some other event. */
    uint64_t known_call;
    /* It had data when it last answered. An
     * empty node waits for such a contact, even after `until`. */
    bool had_data;
    bool must_notify; /* we have news for it, and have not called it yet */
    bool has_called;  /* it has called us, and we have not reacted yet */
    /* An earlier report that forbids our node to serve, or to move to a new
     * URL. All zero if there is none. It still applies if the contact stops
     * answering or we restart (split_brain_guard.c). */
    struct seat_report kept;
};

struct contacts {
    const struct supervisor_config *cfg;
    /* Head of the list. This is our own process, which we never poll. */
    struct contact *self;
    uint64_t now;        /* current time in ticks */
    uint64_t counted_at; /* tick of the last census_count */
    uint64_t n_calls;
    /* The members that are connected to our node, and whose messages it
     * accepts. We do not poll them regularly, but we know that they are up. */
    struct id_list in_touch;
};

/* NOLINTBEGIN(bugprone-macro-parentheses): the macro declares `c` */
#define for_each_contact(c, all)                                               \
    for (struct contact *c = (all)->self; c != nullptr; c = c->next)
/* NOLINTEND(bugprone-macro-parentheses) */

/* Create contacts for our own process and for all nodes in --members. Our own
 * report starts out as SEAT_EMPTY. */
void contacts_init(struct contacts *all, const struct supervisor_config *cfg);
void contacts_release(struct contacts *all);
void contacts_tick(struct contacts *all);

/* Find or create the contact for `url`, and keep it for a while. Returns NULL
 * if the URL is not usable, or if we have too many contacts. */
struct contact *contacts_meet(struct contacts *all, struct bytes url);

/* Meet those members of our cluster that are not in --members. */
void contacts_meet_members(struct contacts *all);

/* Send `post` to /raft/seat at `url`, or a GET if `post` is empty. Returns the
 * call number that supervisor_answer will get with the response. */
uint64_t contacts_call(struct contacts *all, const char *url,
                       struct bytes post);

/* Ask `c` for its report. Does nothing if `c` is NULL, or if we are still
 * waiting for its last answer. */
void contacts_ask(struct contacts *all, struct contact *c);

/* Like contacts_ask, but without giving our URL, so `c` does not ask back. */
void contacts_ask_anonymously(struct contacts *all, struct contact *c);

/* Like contacts_ask, but at most once per tick. */
void contacts_ask_each_tick(struct contacts *all, struct contact *c);

/* Like contacts_ask, but at most twice per election timeout. */
void contacts_ask_if_due(struct contacts *all, struct contact *c);

/* Note that we have news for all contacts. contacts_follow_up notifies them. */
void contacts_announce(struct contacts *all);

/* Notify the contacts for which we have news, and ask back those that have
 * called us. If a request to a contact is pending, it may be older than the
 * news. That contact then has to wait for a later call of this function. */
void contacts_follow_up(struct contacts *all);

/* Ignore the responses to all pending GETs, so that we ask again soon. The
 * server ends these requests when it opens or closes the node, and we must not
 * conclude from that failure that the other nodes are down. */
void contacts_abandon_calls(struct contacts *all);

/* Drop the latest report from `c`, as if we had never asked it. */
void contact_forget(struct contact *c);

/* Return the report that our decisions about `c` should use: c->kept if there
 * is one, and otherwise c->r. */
const struct seat_report *contact_shown(const struct contact *c);

/* Return why we cannot see the data of `c`, which must be silent or loading. */
const char *contact_failure(const struct contact *c);

/* Return whether `c` answers, but no longer has the data in c->kept. */
bool contact_has_lost_data(const struct contact *c);

#endif /* SRC_AUTOPILOT_PEER_CONTACTS_H */
