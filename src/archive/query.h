/* Reads an archive (docs/formats.md, "Archives") without a node: the state at a
 * moment, and the changes up to it.
 *
 * An archive may have several clusters and runs (runs.h). If a
 * request matches several, the result only lists them. */

#ifndef SRC_ARCHIVE_QUERY_H
#define SRC_ARCHIVE_QUERY_H

#include "src/archive/runs.h"
#include "src/os/time_text.h"

/* A moment: the beginning of `second`, counted from 1970. If that is 0, the
 * state after `revision`. If both are 0, the last state. */
struct archive_moment {
    int64_t second;
    uint64_t revision;
};

static inline bool moment_is_last(const struct archive_moment *m)
{
    return m->second == 0 && m->revision == 0;
}

/* Receives a change, which is valid only during the call. `second` is the time
 * of the change, or 0 if unknown. `by` is its author, or empty if unknown. */
typedef void archive_change_cb(void *arg, const struct kv_change *c,
                               int64_t second, struct bytes by);

/* A running cluster, whose history is to be read. */
struct archive_own {
    const char *cluster; /* its id, or the beginning of it; NULL: any history */
    struct point point;  /* reading ends here, unless the sum is 0 */
};

struct archive_query {
    struct vfs *fs;
    const struct s3_system *s3;  /* NULL except in tests */
    const struct age_keys *keys; /* --archive-key, or NULL */
    const char *dir;             /* as for catalog_open */
    struct archive_moment at;
    /* `cb` receives the changes from `since` up to `at`. If the cluster was
     * restored from an earlier one, these include the changes of the earlier
     * one. */
    struct archive_moment since;
    archive_change_cb *cb; /* NULL if changes are not needed */
    /* Leave out changes that were lost when the cluster was restored. */
    bool skips_lost;
    bool refuses_lost; /* fail if the state at `since` had lost changes */
    bool needs_times;  /* fail if a change without a time may precede `since` */
    void *arg;
    struct archive_own own;
    /* For --if-empty restore, and otherwise NULL. A cluster only counts if this
     * returns true for the peer URLs of one of its members. A trial then counts
     * like any other cluster, and a refusal need not have choices. */
    bool (*is_member)(const void *members, const char *urls);
    const void *members;
    int64_t now;           /* the current time for run_last_second, or 0 */
    struct time_zone zone; /* for the times in messages */
};

/* A suggestion for a new request, after archive_read could not read the
 * requested state. */
struct archive_choice {
    char *dir;                /* archive_query.dir to use instead; owned */
    struct archive_moment at; /* archive_query.at to use instead */
    char *text;               /* description for the user; owned */
    char *refusal;            /* why it was tried in vain, or NULL; owned */
};

/* Changes in the archive that are later than a state, and not part of it: the
 * rest of its history, what was lost at the restore of its cluster, or the
 * changes of a cluster that replaced it. */
struct archive_later {
    uint64_t n_revisions; /* 0 if there are none */
    uint64_t revision;    /* the last one */
    int64_t second;       /* all were made by this time; 0 if unknown */
    char *dir;            /* path to restore them from; owned */
};

struct archive_state {
    struct kvstore *store; /* owned; freed by archive_state_release */
    uint64_t revision;
    uint64_t sum;    /* checksum of the point; 0 in the old form */
    int64_t second;  /* time of the last write; 0 if unknown */
    int64_t until;   /* the state was current until then; 0 if unknown */
    char *folder;    /* folder that was read last, owned */
    bool is_damaged; /* the newest changes cannot be read */
    /* `store` lacks keys, because there was no base. Always false if
     * archive_query.cb is NULL. */
    bool is_partial;
    /* The archive does not have the point of archive_query.own yet. Also set
     * after an error. */
    bool is_behind;
    /* Valid during a call of archive_query.cb: the change is a deletion by the
     * end of a lease. */
    bool is_expired;
    /* Set instead for each deletion of a leased key in the old form, which does
     * not record the cause. */
    bool may_be_expired;
    /* Last revision whose changes archive_query.cb should have received, and
     * that the archive lacks; or 0. */
    uint64_t missing;
    struct archive_later later;
    uint64_t bytes; /* size of all runs that were found */

    char *dir; /* path to restore this state from; owned */
    char cluster[CLUSTER_ID_TEXT_SIZE]; /* id of the cluster, or empty */
    char *name; /* name of the cluster, or NULL; owned */
    /* Warnings for the user, for example about missing changes. Each ends with
     * a newline. */
    struct buf notes;

    /* After ERR_NOT_FOUND: requests that the user can make instead. */
    struct archive_choice *choices;
    size_t n_choices;
    /* The cause is a run that ends with a plain file. The first choice names
     * that run. */
    bool is_plain;
    bool is_uncertain; /* the cause is a change with an uncertain time */
};

/* Return whether the path or URL `dir` has an archive. Also returns true
 * without permission to read it. */
bool archive_exists(struct vfs *fs, const char *dir);

/* Restore the data of the time or revision q->at. *out must be released in any
 * case.
 *
 *   ERR_NOT_FOUND  there is no archive, it lacks this time or revision, several
 *                  runs match the request, or the run may be forged (plain.c);
 *                  `em` has the reason
 *   ERR_CHANGED    files have disappeared that the last state or q->cb needs
 *   ERR_DAMAGED, or an error of the depot */
MUST_CHECK int archive_read(const struct archive_query *q,
                            struct archive_state *out, struct errmsg *em);
void archive_state_release(struct archive_state *s);

/* Try the first choices in `s`, the result of a refused query without a
 * callback. One that is refused, too, is followed by what that refusal
 * suggests. Frees s->store. */
void archive_try_choices(const struct archive_query *refused,
                         struct archive_state *s);

/* Like archive_read, but read the last state of `history`, a part of `all`. */
MUST_CHECK int archive_read_history(const struct archive_query *q,
                                    const struct runs *all,
                                    const struct run_set *history,
                                    struct archive_state *out,
                                    struct errmsg *em);

/* The last state that archive_read would restore. */
struct archive_plan {
    char cluster[CLUSTER_ID_TEXT_SIZE];
    int64_t founded; /* earliest time of the cluster in the archive, or 0 */
    struct point last;
    int64_t until; /* the state was current until then; 0 if unknown */
};

/* Choose the run for the last state as archive_read does, but do not replay it.
 * Errors are those of archive_read. ERR_NOT_FOUND also stands for a state that
 * would lack the last changes. */
MUST_CHECK int archive_plan(const struct archive_query *q,
                            struct archive_plan *out, struct errmsg *em);

/* Like archive_plan, in an open depot. q->dir is only used in messages. */
MUST_CHECK int archive_plan_in(struct depot *d, const struct archive_query *q,
                               struct archive_plan *out, struct errmsg *em);

#endif /* SRC_ARCHIVE_QUERY_H */
