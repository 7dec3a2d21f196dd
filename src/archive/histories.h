/* The histories in an archive (docs/formats.md, "Archives").
 *
 * A history is one sequence of points (src/kv/point.h). Many processes write
 * it, each to a folder of its own. A cluster usually has one history. A copy of
 * a machine, or a machine that was set back, begins another one, which is
 * called a fork, and shares the earlier files. A restored cluster has only its
 * own files, and continues a parent.
 *
 *   folders.c    lists the files, and reads the head of each folder
 *   strays.c     reports files that were unpacked, or lie too deep
 *   paths.c      proves by checksums which files lead to each end
 *   grouping.c   joins them across gaps, and adds files of the old form
 *   histories.c  finds the times and the parent of each history
 *   spans.c      what can be restored, and descriptions for users
 *   verify.c     finds damaged files */

#ifndef SRC_ARCHIVE_HISTORIES_H
#define SRC_ARCHIVE_HISTORIES_H

#include "src/archive/file_lines.h"
#include "src/depot/depot.h"
#include "src/os/time_text.h"
#include "src/archive/encryption.h"

#define NO_HISTORY SIZE_MAX
#define WHOLE_FILE UINT64_MAX
#define TRUST_MAX  (2 * (uint64_t)ARCHIVE_REVISION_MAX)

/* Clocks differ, so a process may seem to begin this number of seconds before
 * the previous one has ended. */
#define HISTORY_OVERLAP_S 2

/* A running member proves within this time that there are no changes. */
#define HISTORY_SILENCE_S 65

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

struct history_folder {
    char *name;            /* in the depot; owned */
    struct file_head head; /* the newest one that can be read */
    bool has_head;
    bool is_old;
    bool is_named; /* the opened path is in this folder or above it */
    size_t home;   /* index of the first folder of the same cluster */
};

struct history_file {
    struct archive_file f; /* each history corrects the times in its copy */
    struct old_ends ends;
    bool is_named;
    bool is_bad;   /* an unusable base, or changes that may be damaged */
    size_t index;  /* in histories.files */
    size_t folder; /* index in histories.folders */
    size_t home;   /* that of its folder */
    size_t strand; /* see paths.c; a lower one goes further */
    int64_t seen;  /* a process has run until then; 0 if unknown */
    /* A machine and its copy may make the same change at different times. Then
     * the file with more trust has the time that this history means. */
    uint64_t trust;
};

struct archive_history {
    char *dir;                  /* path or URL that selects it; owned */
    const char *cluster;        /* id; empty if unknown */
    const char *name;           /* name of the cluster, or NULL */
    struct history_file *files; /* copies, sorted by `from`; owned */
    size_t n_files;
    size_t cap;
    /* For each of histories.files: WHOLE_FILE, the revision at which this
     * history cuts it, or 0. Owned. */
    uint64_t *up_to;
    const struct history_file *first; /* its `from` is the first point */
    const struct history_file *last;  /* its `to` is the last point */
    /* Corrections for the times in the files of the new and the old form. */
    const struct corrections *times[2];
    uint64_t bytes;

    size_t parent;       /* history before the first point, or NO_HISTORY */
    struct point shared; /* last point that `parent` also has; 0 if unknown */
    bool is_fork; /* `parent` is of the same cluster, as in the old form */
    /* This restored cluster has had no writes, and its parent has later ones.
     */
    bool is_trial;
    bool may_be_trial;  /* likewise, but a gap may hide writes */
    bool is_named;      /* the opened path contains this history */
    bool is_across_gap; /* it may be a part of the named one */

    /* The history from which it was forked or restored, or NO_HISTORY, and the
     * revision and the time of that. */
    size_t origin;
    uint64_t left_revision;
    int64_t left_second;

    /* Times; 0 if unknown. */
    int64_t began; /* earlier moments are not in this history */
    int64_t seen;  /* latest time in its names */
    int64_t until; /* all changes before this time are in the archive */
    bool is_quiet; /* nothing has changed in the last seconds before `until` */
    bool has_rest; /* changes after the last point cannot be read */
};

struct histories {
    struct depot *depot; /* the folder of all clusters */
    bool owns_depot;
    struct depot_listing listing;
    struct history_folder *folders;
    size_t n_folders;
    size_t folders_cap;
    struct history_file *files;
    size_t n_files;
    struct archive_files unpacked; /* named files that have lost their ".gz" */
    struct archive_history *items;
    size_t n;
    size_t cap;
    char *unread;     /* first cluster that cannot be read, or NULL; owned */
    struct buf notes; /* texts about problems, each with a newline */
    bool has_missed;  /* a listed file was deleted before it was read */
    bool has_gaps;    /* histories were joined across a gap */
    bool is_unsure;   /* a skipped file might show which history is meant */
    int rc;           /* first failure of the whole depot */
    int read_rc;      /* that, or the error of the last file that was skipped */
    struct errmsg why;
};

/* Find the histories in `dir`, a path or URL: a whole archive, one cluster, or
 * one folder. Also finds the clusters from which these were restored. `fs` and
 * `s3` are as for depot_open. Returns 0 even if nothing was found, but -ENOENT
 * for a missing directory or bucket. *out must be released in all cases. */
MUST_CHECK int histories_open(struct vfs *fs, const struct s3_system *s3,
                              const struct age_keys *keys, const char *dir,
                              struct histories *out, struct errmsg *em);

/* Like histories_open, but only finds out->folders, which takes less time. */
MUST_CHECK int histories_open_folders(struct vfs *fs,
                                      const struct s3_system *s3,
                                      const struct age_keys *keys,
                                      const char *dir, struct histories *out,
                                      struct errmsg *em);

/* Like histories_open, for `named`, which is CLUSTER or CLUSTER/FOLDER in a
 * depot that the caller keeps open. */
MUST_CHECK int histories_open_in(struct depot *d, const char *named,
                                 struct histories *out, struct errmsg *em);
void histories_release(struct histories *all);

/* Return whether the opened path has a history. */
bool histories_have_named(const struct histories *all);

/* Return when `next` replaced `h`, or 0 if it has not. Both must be from the
 * same original cluster, and `next` must have begun after the end of `h`. They
 * are indexes in all->items. */
int64_t histories_replaced_at(struct histories *all, size_t h, size_t next);

/* Return whether the history has a change from before `second` that `other`
 * lacks. Reads files, because names do not show when such a change was made. */
bool histories_left_before(struct histories *all, size_t history, size_t other,
                           int64_t second);

/* Return whether a file of the history leads through the point `p`. */
bool histories_have_point(struct histories *all, size_t history,
                          struct point p);

/* Return whether the state at the first point of `h` is known to be that of its
 * parent at h->shared. Without a checksum, this is only known of the keys. */
bool history_joins_parent(const struct archive_history *h, bool with_users);

/* Return whether `h` begins with the empty store. */
bool history_begins_empty(const struct archive_history *h);

/* Return whether the first changes of the cluster are known to be missing. */
bool history_follows_gap(const struct archive_history *h);

/* Return the last time for which `h` has a state. A quiet cluster writes only
 * once a minute, so this may be after h->until if the current time `now` is
 * not 0. */
int64_t history_last_second(const struct archive_history *h, int64_t now);

/* Correct the earliest and the latest time of something in a file of `h`. */
void history_correct(const struct archive_history *h, bool is_old,
                     uint64_t revision, int64_t *second, int64_t *latest);

/* Trust the named files most, unless they all end before `second`, and then
 * those of the process that has come furthest in `h`. histories_open does this
 * for the second 0. */
void history_set_trust(const struct histories *all, struct archive_history *h,
                       int64_t second);

/* Return the path or URL of a name in the depot, owned by the caller. */
char *histories_path(const struct histories *all, const char *name);

/* Return the shortest path that has `f`, and only files of its history: that of
 * its cluster, of its folder, or of `f` itself. The caller owns it. */
char *histories_path_to(const struct histories *all, size_t history,
                        const struct history_file *f);

/* Record an error that occurred while a file was read. */
void histories_note_error(struct histories *all, int rc,
                          const struct errmsg *why);

/* Close a file, and record its error. */
void histories_close_file(struct histories *all, struct file_lines *l);

/* Read a base into an empty store. */
MUST_CHECK int histories_read_base(struct histories *all,
                                   const struct history_file *base,
                                   struct kvstore *store, struct errmsg *em);

/* Read all files of a history. Append a line to `problems` for each that cannot
 * be read completely, and for each base that contradicts the files before it.
 */
void histories_verify(struct histories *all, size_t history,
                      struct buf *problems);

/* Return the index of the first file that begins at `revision` or later.
 * `files` are sorted by `from`. */
size_t history_files_find(const struct history_file *files, size_t n,
                          uint64_t revision);

/* --- the steps of histories_open --- */

/* Fill all->folders and all->files. `named` is a name in the depot, or "". */
MUST_CHECK int histories_list(struct histories *all, const char *named,
                              struct errmsg *em);

/* Fill all->unpacked, and add notes about files that are not read. */
void histories_find_strays(struct histories *all, const char *named);

/* Return whether an unpacked file may have changes after the point `end`. */
bool histories_unpacked_after(const struct histories *all, struct point end);

/* Sort all->files, and fill all->items with their copies. */
void histories_group(struct histories *all);

#endif /* SRC_ARCHIVE_HISTORIES_H */
