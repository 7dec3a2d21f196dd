/* Determines the state of all members through the client port of one of them.
 *
 * That member requests /status from its peers once per second, and returns the
 * last responses (src/modules/pages/module.c). A response that it had before
 * the survey began may describe a member that was stopped a moment later.
 * Therefore, a status counts only if it differs from the one in the first page.
 * Each status differs, because it contains the uptime. */

#ifndef SRC_CLIENT_SURVEY_H
#define SRC_CLIENT_SURVEY_H

#include "src/client/node_status.h"

enum survey_state {
    SURVEY_UP,
    SURVEY_CATCHING_UP,
    SURVEY_UNHEALTHY,
    SURVEY_UNREACHABLE, /* some members have contact with it, others do not */
    SURVEY_WAITING,     /* its process runs, but cannot take part yet */
    SURVEY_NOT_STARTED,
    SURVEY_DOWN,
};

/* Return the word for a state, such as "catching-up". */
const char *survey_state_name(enum survey_state state);

/* Return what people read for a role. JSON has "learner" for a copy that is
 * catching up. */
const char *survey_role_word(const char *role);

struct survey_member {
    struct listed_member listed; /* as the leader sees it, if that responds */
    const struct node_status *status; /* its own; NULL if it does not respond */
    const char *role; /* leader, voter, learner, copy or leaving */
    bool is_voter;
    enum survey_state state;
    char *waits_for; /* in its own words; empty if it does not wait; owned */
    /* The leader reports that a restart is safe, and a majority of the voters
     * is up without this member. */
    bool may_restart;
};

/* A node of --members that has answered, but is not connected to the one that
 * was asked. That one is among them, too. All texts are owned. */
struct survey_node {
    char *name;
    char *url;       /* peer URL */
    char *waits_for; /* empty if it does not wait */
};

struct survey {
    struct node_status *statuses; /* of the members that respond; owned */
    size_t n_statuses;
    const struct node_status *own;    /* of the member that was asked */
    const struct node_status *leader; /* NULL if no leader responds */
    struct survey_member *members;    /* owned */
    size_t n_members;
    struct survey_node *listed; /* owned */
    size_t n_listed;
    int n_voters;
    int spare; /* voters that are up beyond a majority; < 0: too few are up */
    bool is_complete; /* no further status is expected */
};

/* Longest time that a survey needs: a member sends the next request to its
 * peers after 1 s, and waits 2 s for their responses. */
#define SURVEY_MS 3500

/* Ask the member at `to`, and wait up to `patience_ms` for the statuses of the
 * others. With 0, only the roles are reliable. Returns ERR_PENDING if the
 * member is starting, or an error of cluster_call. A process that waits with
 * --members causes an error, too, but still sets out->listed. Release *out even
 * after an error. */
MUST_CHECK int survey_take(const struct endpoint *to, uint64_t patience_ms,
                           struct survey *out, struct errmsg *em);

/* Evaluate `page`, without the statuses of peers that are also in `first`.
 * Returns false if it is not such a page. Release *out in both cases. */
bool survey_read(struct bytes first, struct bytes page, struct survey *out);

/* Return the member with this id, or NULL. */
const struct survey_member *survey_find(const struct survey *s, uint64_t id);

void survey_release(struct survey *s);

#endif /* SRC_CLIENT_SURVEY_H */
