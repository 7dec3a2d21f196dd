/* The main entry point for reading an archive (docs/dev/formats.md,
 * "Archives"). A query rebuilds the state at a given time or revision, and can
 * also list the changes that led to it. No running node is needed.
 *
 * An archive may hold several clusters and runs (timelines.h). If more than one
 * matches the query, we do not guess. We fail, and list them for the user to
 * choose from. Nor do we answer with an earlier state if the requested one
 * cannot be read. We fail, and suggest the query for that earlier state. */

#ifndef SRC_ARCHIVE_POINT_IN_TIME_H
#define SRC_ARCHIVE_POINT_IN_TIME_H

#include "src/archive/timelines.h"
#include "src/backup/trial_restore.h"
#include "src/os/time_text.h"

/* The time or revision that a query asks for. If `second` is set, it means the
 * start of that second, counted from 1970. Otherwise it means the state after
 * `revision`. If both are 0, it means the last state in the archive. */
struct archive_moment {
    int64_t second;
    uint64_t revision;
};

static inline bool moment_is_last(const struct archive_moment *m)
{
    return m->second == 0 && m->revision == 0;
}

/* Called for each change. `c` is only valid during the call. `second` is the
 * time of the change, or 0 if unknown. `by` says who made it, and is empty if
 * unknown. */
typedef void archive_change_cb(void *arg, const struct kv_change *c,
                               int64_t second, struct bytes by);

/* Ties a query to a running cluster, so that we read only its history. */
struct archive_own {
    /* The cluster's id, or a prefix of it. NULL accepts any cluster. */
    const char *cluster;
    struct point point; /* stop reading here; ignored if point.sum is 0 */
};

struct archive_query {
    struct vfs *fs;
    const struct s3_system *s3;  /* NULL except in tests */
    const struct age_keys *keys; /* --archive-key, or NULL */
    const char *dir;             /* as for catalog_open */
    struct archive_moment at;
    /* If the caller only needs the keys that begin with these bytes, we save
     * time and memory by leaving out others. These may then be missing from the
     * resulting store, and their changes may lack the previous value. */
    struct bytes prefix;
    /* To list changes, set `cb`. It is called for each change from `since` up
     * to `at`. If the cluster was restored from an older one, we include the
     * older cluster's changes up to the restored state. */
    struct archive_moment since;
    archive_change_cb *cb; /* NULL if changes are not needed */
    /* If set, the caller ignores the changes after this moment, so it does not
     * matter whether we can read them, or which timeline has them. */
    struct archive_moment until;
    /* Do not fail if changes are missing in the middle of the list. The caller
     * checks archive_state.missing instead. */
    bool allows_gaps;
    /* Fail if the state at `since` included changes that a restore threw
     * away. */
    bool refuses_lost;
    /* Fail if a change has no timestamp, and we cannot tell whether it was made
     * before `since`. */
    bool needs_times;
    /* The caller only wants to know whether `until` is uncertain. We stop at
     * the first change that is surely after it, and may return no state. */
    bool only_checks_until;
    /* List all clusters, even if `dir` names one. archive_state.later then
     * includes the clusters that were restored from it. */
    bool lists_all;
    /* For last_users_read: the --cluster-name of the cluster that the restore
     * creates, or "" if it has none. NULL if we only know the old name. */
    const char *new_name;
    void *arg;
    struct archive_own own;
    /* Set only for --if-empty restore, where members look for their own
     * cluster. We then consider a cluster only if this returns true for the
     * peer URLs of one of its members. */
    bool (*is_member)(const void *members, const char *urls);
    const void *members;
    int64_t now;               /* the current time, or 0; see run_last_second */
    struct time_zone zone;     /* time zone to use in messages */
    const struct meter *meter; /* shows the progress; may be NULL */
};

/* When archive_read refuses a query, it suggests other queries that may work.
 * This is one such suggestion. We go by the names of the files, so it can still
 * fail if one of them is damaged. */
struct archive_choice {
    char *dir;                /* archive_query.dir to use instead; owned */
    struct archive_moment at; /* archive_query.at to use instead */
    char *text;               /* description for the user; owned */
};

/* Describes the changes of one history that are newer than the state that we
 * read. They may simply come later in the same history. They may also have been
 * thrown away by a restore, or belong to a cluster that replaced this one. */
struct archive_later {
    uint64_t since; /* they follow this revision */
    uint64_t n_revisions;
    int64_t second; /* all of them were made by this time; 0 if unknown */
    char *dir;      /* path to restore them from; owned */
};

struct archive_state {
    struct kvstore *store; /* owned; freed by archive_state_release */
    uint64_t revision;
    uint64_t sum;   /* checksum of the history; 0 in the old format */
    int64_t second; /* time of the last write; 0 if unknown */
    int64_t until;  /* nothing changed until this time; 0 if unknown */
    char *folder;   /* the folder that we read last; owned */
    /* The query needs changes that are damaged or missing. archive_read fails
     * then, and only archive_read_history returns the state before them. */
    bool is_damaged;
    /* Set with is_damaged if no file is damaged, and the newest one is only
     * seconds old. A member may be about to write the missing changes. */
    bool may_be_filled;
    /* `store` lacks some keys, because we found no full backup to start from.
     * This can only happen when the query lists changes. */
    bool is_partial;
    /* The running cluster is ahead of the archive, which does not contain
     * archive_query.own.point yet. This can be set even if the query fails. */
    bool is_behind;
    /* Only valid inside archive_query.cb. True if the current change deletes a
     * key because its lease has expired, or because a client has revoked it. */
    bool is_expired;
    bool is_revoked;
    /* The old format does not record why a key was deleted. So for those files
     * we set this flag instead of is_expired, whenever the deleted key had a
     * lease. */
    bool may_be_expired;
    /* If the archive lacks some of the changes that the query asked for, this
     * is the last missing revision. Otherwise it is 0. */
    uint64_t missing;
    struct archive_later *later; /* the state's own history is first; owned */
    size_t n_later;
    bool has_rest;  /* more changes may follow, in files that we cannot read */
    uint64_t bytes; /* total size of the files in all runs */

    char *dir; /* path to restore this state from; owned */
    char cluster[CLUSTER_ID_TEXT_SIZE]; /* id of the cluster, or empty */
    struct original original;           /* its name and client URLs; owned */
    /* Warnings for the user, for example about missing changes. Each ends with
     * a newline. */
    struct buf notes;

    /* After ERR_NOT_FOUND, these are other queries that the user can try. */
    struct archive_choice *choices;
    size_t n_choices;
    bool is_ambiguous; /* we refused because several timelines may be meant */
    /* We refused because the run ends with an unencrypted file, which may be
     * forged. The first entry in `choices` selects that run anyway. */
    bool is_plain;
    /* We refused because we cannot tell whether some changes were made before
     * or after the requested time. */
    bool is_uncertain;
};

/* Return whether there is an archive at the path or URL `dir`. If we lack the
 * permission or the key to look, we assume that there is. */
bool archive_exists(struct vfs *fs, const char *dir);

/* Rebuild the state at the time or revision q->at. The caller must release *out
 * even after an error. `em` explains each of these errors:
 *
 *   ERR_NOT_FOUND  there is no archive, it lacks this time or revision, changes
 *                  that we need are damaged or missing, several runs match the
 *                  query, or the run may be forged (forgery_check.c)
 *   ERR_CHANGED    files that we needed were deleted while we were reading
 *   ERR_DAMAGED    the files contradict each other
 *
 * I/O errors from the objstore are returned too. */
MUST_CHECK int archive_read(const struct archive_query *q,
                            struct archive_state *out, struct errmsg *em);
void archive_state_release(struct archive_state *s);

/* Like archive_read, for a caller that has already found the runs in `all`.
 * Reads the last state of the runs in `history`, or the last one that can be
 * read, and then sets out->is_damaged. */
MUST_CHECK int archive_read_history(const struct archive_query *q,
                                    const struct runs *all,
                                    const struct run_set *history,
                                    struct archive_state *out,
                                    struct errmsg *em);

/* Describes the last state in an archive, which archive_read would restore. */
struct archive_plan {
    char cluster[CLUSTER_ID_TEXT_SIZE];
    int64_t founded; /* when the cluster first appears in the archive, or 0 */
    struct point last;
    int64_t until; /* nothing changed until this time; 0 if unknown */
    /* There is no plan, because several timelines may be meant. This is the
     * only field that is valid after an error. */
    bool is_ambiguous;
};

/* Work out which state archive_read would restore as the last one, without
 * replaying any changes. Returns the same errors as archive_read. It also
 * returns ERR_NOT_FOUND if the newest changes are missing or damaged. */
MUST_CHECK int archive_plan(const struct archive_query *q,
                            struct archive_plan *out, struct errmsg *em);

/* Like archive_plan, but use an objstore that is already open. q->dir is only
 * used in messages. */
MUST_CHECK int archive_plan_in(struct objstore *d,
                               const struct archive_query *q,
                               struct archive_plan *out, struct errmsg *em);

#endif /* SRC_ARCHIVE_POINT_IN_TIME_H */
