/* A survey is the state of every member, as far as one of them can tell.
 *
 * That member polls its peers for /status. For its own web pages, it adds their
 * latest answers to a survey, and calls survey_evaluate. It also serves these
 * answers in one page (src/modules/pages/cluster_page.h), from which a command
 * gets the same survey with survey_read. Neither function does I/O.
 *
 * A status may be stale: its member may have stopped a moment ago. We never use
 * one that is overdue. A command can be stricter, because it can wait. It keeps
 * fetching the page, and trusts a peer's status only once it has changed. A
 * fresh status always differs, because it contains the uptime. */

#ifndef SRC_DIAGNOSIS_STATUS_SURVEY_H
#define SRC_DIAGNOSIS_STATUS_SURVEY_H

#include "src/diagnosis/node_status.h"

enum survey_state {
    SURVEY_UP,
    SURVEY_CATCHING_UP,
    SURVEY_UNHEALTHY,
    SURVEY_UNREACHABLE, /* some members can reach it, others cannot */
    SURVEY_WAITING,     /* its process runs, but cannot take part yet */
    SURVEY_NOT_STARTED,
    SURVEY_DOWN,
    SURVEY_UNKNOWN, /* its answer may still come */
};

/* Return the word for a state, such as "catching-up". */
const char *survey_state_name(enum survey_state state);

/* Translate a role into the word that we show to users. The JSON says "learner"
 * or "copy" where we say "non-voter". */
const char *survey_role_word(const char *role);

/* How much of a snapshot has arrived. `total` is 0 if none is in transit. */
struct survey_progress {
    uint64_t done;
    uint64_t total;
};

/* Why a node waits, in the cases that mean more to us than its explanation. */
enum survey_cause {
    SURVEY_FOR_OTHER,  /* also if it does not wait, or does not tell us */
    SURVEY_FOR_SEAT,   /* it has no data, and asks the leader for an id */
    SURVEY_FOR_DATA,   /* it is loading its files */
    SURVEY_FOR_LEADER, /* it has not heard from a leader */
    SURVEY_FOR_VOTE,   /* it has joined, and receives the data */
    /* No leader can be elected until the operator recovers the cluster. */
    SURVEY_FOR_RECOVERY,
};

/* What a node says about not taking part in the cluster yet. */
struct survey_wait {
    char *reason; /* its explanation, or "" if it does not wait; owned */
    enum survey_cause cause;
    struct survey_progress progress;
};

/* Return the word for a cause, as in the metric raftexample_waiting. It is ""
 * for SURVEY_FOR_OTHER. */
const char *survey_cause_word(enum survey_cause cause);

/* Make a wait from a node's explanation, and the word for its cause. */
struct survey_wait survey_wait_of(const char *reason, const char *cause);

/* Read a wait from the JSON object `fields`. `reason` is the name of the field
 * that has the node's explanation. */
struct survey_wait survey_read_wait(const struct json_index *fields,
                                    const char *reason);

/* What the asked member has heard from a member, apart from a usable status. */
struct survey_answer {
    uint64_t id;
    bool has_stale_status;   /* it has sent one, but we do not rely on it */
    struct survey_wait wait; /* what it has sent instead of a status */
};

enum survey_restart {
    SURVEY_RESTART_UNKNOWN,
    /* The leader considers a restart safe, and a majority of the voters would
     * still be up without this member. */
    SURVEY_RESTART_SAFE,
    /* We never say this about a member that is down, because starting it may be
     * just what the cluster needs. */
    SURVEY_RESTART_UNSAFE,
};

struct survey_member {
    /* The leader's view of this member, or the asked member's view if no leader
     * responds. */
    struct listed_member listed;
    /* What the member reports about itself, or NULL if it does not respond. */
    const struct node_status *status;
    const char *role; /* leader, voter, learner, copy or leaving */
    bool is_voter;
    enum survey_state state;
    bool is_corrupt; /* it has the alarm CORRUPT, and so it is not up */
    struct survey_wait wait;
    enum survey_restart restart;
};

/* A node from --members that responds, but is not connected to the node that we
 * asked. The asked node appears in this form, too, and so do the nodes that the
 * leader expects to arrive. All strings are owned. */
struct survey_node {
    char *name;
    char *url; /* peer URL */
    struct survey_wait wait;
};

struct survey {
    /* What the asked node has heard. */
    struct node_status *statuses; /* one per member that responds; owned */
    size_t n_statuses;
    struct survey_answer *answers; /* one per member that it knows; owned */
    size_t n_answers;
    struct survey_node *listed; /* owned */
    size_t n_listed;
    bool is_asking; /* the first answers of some members may still come */
    bool is_asking_listed; /* newer answers of listed nodes are on their way */
    /* Why the asked node has no members to show, if it tells us. */
    struct survey_wait wait;
    /* The flags that protect the ports of the asked member, each after a space.
     * NULL if we do not know them; owned. */
    char *port_flags;

    /* What survey_evaluate concludes from that. `own` is the status of the
     * asked member. If it is NULL, there are no members. */
    const struct node_status *own;
    const struct node_status *leader; /* NULL if no leader responds */
    /* A member that has just been elected, or 0. Its status is from before the
     * election, so we wait for the next one, and `leader` is NULL. */
    uint64_t elected;
    struct survey_member *members; /* ordered by name, or else by id; owned */
    size_t n_members;
    int n_voters;
    /* How many more voters are up than a majority needs. Negative if there is
     * no majority. */
    int spare;
    /* The members have changed since the leader wrote its status. */
    bool is_changing;
    bool is_complete; /* we are not waiting for any more statuses */
};

/* A status is overdue at this age, because the next one should have come a
 * second ago. */
#define SURVEY_OVERDUE_MS 2000

/* Add what the member `id` has answered. `status` is its /status, or empty if
 * it has sent none. We take ownership of `wait`. */
void survey_add_answer(struct survey *s, uint64_t id, struct bytes status,
                       bool is_stale, struct survey_wait wait);

/* Add a node to s->listed. We take ownership of `wait`. */
void survey_add_node(struct survey *s, const char *name, const char *url,
                     struct survey_wait wait);

/* Work out the state of each member from the answers. `own_id` is the asked
 * member. Returns false if we lack its status. */
bool survey_evaluate(struct survey *s, uint64_t own_id);

/* Build a survey from `page`, and evaluate it. We ignore any peer status that
 * already appeared in the earlier page `first`, which may be empty. Returns
 * false if `page` lacks the asked member's status. Release *out in either case.
 */
bool survey_read(struct bytes first, struct bytes page, struct survey *out);

/* Return the member with this id, or NULL. */
const struct survey_member *survey_find(const struct survey *s, uint64_t id);

/* Return the node of s->listed that has this peer URL, or NULL. */
const struct survey_node *survey_find_listed(const struct survey *s,
                                             const char *url);

/* Add the listed nodes of `other` that `s` lacks. */
void survey_add_listed(struct survey *s, const struct survey *other);

void survey_release(struct survey *s);

#endif /* SRC_DIAGNOSIS_STATUS_SURVEY_H */
