/* The loop with which long-running commands follow the changes of keys.
 *
 * A source asks one member for the changes after a revision. When that member
 * fails, we continue at another one (retry.h), from the revision that we have
 * reached. Meanwhile we keep an appointment with the caller, who may have to
 * renew a lease, whether or not a member answers.
 *
 * This waits until a key has changed, but no longer than until `due_ms`:
 *
 *     struct follow f = {.cluster = cluster, .source = follow_keys,
 *                        .keys = &key, .n_keys = 1,
 *                        .revision = revision, .due_ms = due_ms};
 *     int rc = follow_run(&f, em);
 */

#ifndef SRC_CLIENT_WATCH_FOLLOW_H
#define SRC_CLIENT_WATCH_FOLLOW_H

#include "src/client/retry.h"

/* The results of follow_run that are no errors. */
enum {
    FOLLOW_STOP = 1, /* a key has changed, or a callback has returned this */
    FOLLOW_DUE,      /* due_ms has come, and there is no on_due */
    FOLLOW_LOST,     /* we may have missed changes: read the keys again */
};

enum follow_kind {
    FOLLOW_PUT,
    FOLLOW_RENEWAL, /* a put of the same value; the key had and has a TTL */
    FOLLOW_DELETE,
    FOLLOW_REACHED, /* all changes up to follow.revision have been reported */
    /* The member has failed, and `em` says how. The changes since the last
     * FOLLOW_REACHED will be reported again. */
    FOLLOW_BROKEN,
};

struct follow;

/* Asks the member at `to` for the changes after f->revision, for as long as it
 * likes. It returns 0 to be called again, or the error of the member. */
typedef int follow_source(struct follow *f, const struct endpoint *to,
                          struct errmsg *em);

/* Both callbacks return 0 to go on. Any other result ends follow_run, which
 * returns it. They may send requests with retrier_repeat. */
struct follow {
    struct retrier *cluster;
    follow_source *source;
    const struct bytes *keys; /* what the source follows; borrowed */
    size_t n_keys;
    uint64_t revision; /* all changes up to here have been reported */
    /* Identifies the history to which `revision` belongs. A member that has
     * another one refuses to continue. */
    struct log_position position;

    /* `json` describes a change, as in docs/http-api.md. If this is NULL, we
     * stop at the first FOLLOW_PUT or FOLLOW_DELETE. */
    int (*on_event)(void *ctx, enum follow_kind kind, struct bytes json,
                    struct errmsg *em);
    /* When to call on_due, or RETRIER_NO_END. The callback sets the next time.
     * It may be NULL. */
    uint64_t due_ms;
    int (*on_due)(void *ctx, uint64_t *due_ms, struct errmsg *em);
    void *ctx;

    /* Private to watch_follow.c and its sources. */
    uint64_t n_moves_at_start; /* cluster->n_moves when follow_run began */
    uint64_t n_moves;          /* cluster->n_moves when we called the source */
    bool has_answered;         /* the source has called follow_report */
    int result;                /* of follow_run; 0 until it is decided */
    struct errmsg why;         /* the message for `result` */
};

/* Follow the changes until a callback has had enough, or until we give up like
 * retrier_repeat without a time limit. */
MUST_CHECK int follow_run(struct follow *f, struct errmsg *em);

/* Return whether the current member is sending us its changes. This is for
 * on_due. */
bool follow_is_open(const struct follow *f);

/* --- sources (watch_sources.c) --- */

/* Reports the changes of all keys that begin with keys[0], in any spelling. */
follow_source follow_prefix;

/* Set f->revision to the current one, so that follow_prefix reports what
 * happens from now on. It fails like follow_run. */
MUST_CHECK int follow_prefix_from_now(struct follow *f, struct errmsg *em);

/* Stops with FOLLOW_STOP as soon as one of `keys` is written or deleted, and
 * with FOLLOW_LOST if its member fails. It reports no changes to on_event, and
 * also works with a real etcd. */
follow_source follow_keys;

/* --- for the authors of sources --- */

/* Pass an event to the caller of follow_run. After an error, the source must
 * return. */
MUST_CHECK int follow_report(struct follow *f, enum follow_kind kind,
                             struct bytes json, struct errmsg *em);

/* Let follow_run end with `result` and the message in `em`. Returns an error,
 * with which the source can end its request. */
int follow_end(struct follow *f, int result, const struct errmsg *em);

#endif /* SRC_CLIENT_WATCH_FOLLOW_H */
