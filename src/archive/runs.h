/* The runs of an archive (docs/formats.md, "Runs").
 *
 * A run is a chain of files that checksums connect. It ends at a *tip*, a point
 * that no file leaves. Every answer is replayed inside one run, so it is a
 * state that really existed. A healthy cluster has one run, however often its
 * members restart. Another run begins in three ways:
 *
 *   a gap      A-----   B-----    files are lost
 *
 *   a restore  A--+--             B is a new cluster, and its heads name the
 *                 :   B-----      point of A from which it was made
 *
 *   a fork     ---+----A          a machine was copied or set back; both runs
 *                 +------B        have the earlier files
 *
 * Runs are never joined. They are only put in order (run_precedes), and forks
 * have no order. The runs that follow each other across gaps are a *history*.
 *
 *   runs.c       finds the runs
 *   relations.c  their times, their order and their parents
 *   legacy.c     the runs of releases 0.4 and 0.5, which wrote no checksums
 *   plain.c      runs that the key does not protect
 *   verify.c     finds damaged files */

#ifndef SRC_ARCHIVE_RUNS_H
#define SRC_ARCHIVE_RUNS_H

#include "src/archive/catalog.h"

/* Clocks differ, so a run may seem to begin this number of seconds before the
 * previous one has ended. */
#define RUN_OVERLAP_S 2

/* A running member proves within this time that there are no changes. */
#define RUN_SILENCE_S 65

/* A file, or the part of it that is on a run. */
struct run_file {
    struct archive_file f; /* with the times that the run has corrected */
    struct catalog_file *source;
};

struct run_files {
    struct run_file *items; /* owned */
    size_t n;
    size_t cap;
};

/* A *trial* is a cluster that was restored from an earlier state than the last
 * one, and to which no client has written. */
enum run_trial {
    RUN_NO_TRIAL,
    RUN_MAYBE_TRIAL, /* files are missing that may have writes */
    RUN_TRIAL,
};

struct run {
    struct run_files files; /* sorted by their first revision */
    struct point first;
    struct point tip;
    struct catalog_file *last; /* a file that ends at `tip` */

    /* The other fields are set by runs_relate. */
    const char *cluster; /* id; empty if unknown */
    const char *name;    /* name of the cluster, or NULL */
    size_t home;         /* as in struct catalog_folder */
    /* First revision of the cluster; 0 if unknown. It tells apart two restores
     * of one state, which have the same id. */
    uint64_t founding;
    const struct head_parent *origin; /* NULL unless it was restored */
    const struct run *previous;       /* the run before a gap, or NULL */
    const struct run *next;           /* a run after a gap, or NULL */
    enum run_trial trial;

    /* Corrections for the times in the files of the new and the old form. */
    const struct corrections *times[2];
    /* Times; 0 if unknown. */
    int64_t founded;    /* earliest `began` in the cluster */
    int64_t began;      /* earliest time in its names */
    int64_t first_base; /* time of its earliest base */
    int64_t last_base;  /* time of the base that goes furthest */
    int64_t seen;       /* latest time of a file of changes */
    int64_t until;      /* the state was that of `tip` until then */
    bool is_quiet; /* nothing has changed in the last seconds before `until` */
    bool has_rest; /* changes after `tip` cannot be read */
};

struct runs {
    struct catalog *catalog; /* borrowed */
    struct run *items;       /* oldest first */
    size_t n;
    size_t cap;
};

/* A selection of runs. */
struct run_set {
    const struct run **items; /* the array is owned */
    size_t n;
    size_t cap;
};

/* --- runs.c --- */

/* Find the runs in a catalog. A file that is known to be damaged ends at its
 * damage. Errors of reading are recorded in the catalog. */
void runs_find(struct catalog *c, struct runs *out);
void runs_release(struct runs *all);

/* Add a run, which `all` then owns. */
void runs_add(struct runs *all, struct run run);

/* Return whether the run leads through `p`. Reads a file unless a name has this
 * point. */
bool run_has_point(const struct runs *all, const struct run *run,
                   struct point p);

void run_files_add(struct run_files *files, struct run_file file);
void run_files_sort(struct run_files *files);

/* Return the index of the first file that begins at `revision` or later. */
size_t run_files_find(const struct run_files *sorted, uint64_t revision);

/* Announce that the whole files of changes among `files` will be read, so that
 * a bucket fetches several at once. */
void run_files_read_ahead(const struct run_files *files, struct depot *d);

void run_set_add(struct run_set *set, const struct run *run);
void run_set_remove(struct run_set *set, const struct run *run);
bool run_set_has(const struct run_set *set, const struct run *run);
void run_set_release(struct run_set *set);

/* --- relations.c --- */

/* Sort the runs, and fill the fields that describe them. */
void runs_relate(struct runs *all);

/* Correct the earliest and the latest time of something in a file of `run`. */
void run_correct(const struct run *run, bool is_old, uint64_t revision,
                 int64_t *second, int64_t *latest);

/* Return the last time for which the run has a state. A quiet cluster writes
 * only once a minute, so this may be after run->until, unless the current time
 * `now` is given as 0. */
int64_t run_last_second(const struct run *run, int64_t now);

/* Return whether the run begins with the empty store. */
bool run_begins_empty(const struct run *run);

/* Return whether earlier changes of the cluster are known to be missing. */
bool run_follows_gap(const struct run *run);

/* Return whether two runs are of one cluster, from the same founding. */
bool run_same_cluster(const struct run *a, const struct run *b);

/* Return whether the cluster of `run` was restored from that of `ancestor`,
 * directly or not. Ids show this even after the restored point has expired. */
bool run_descends(const struct runs *all, const struct run *run,
                  const struct run *ancestor);

/* Return whether two runs go back to the same original cluster. */
bool run_same_family(const struct runs *all, const struct run *a,
                     const struct run *b);

/* Return whether the run descends from a cluster of which we can read no head.
 * That cluster may itself have been restored from any earlier one. */
bool run_has_unknown_ancestors(const struct runs *all, const struct run *run);

/* Return whether `a` had ended when `b` began. */
bool run_precedes(const struct runs *all, const struct run *a,
                  const struct run *b);

/* Return the run that all others in `set` precede, or NULL. */
const struct run *runs_latest(const struct runs *all,
                              const struct run_set *set);

/* Return the last run of the history of `run`. */
const struct run *run_history_end(const struct run *run);

/* Return whether `parent` has the point from which `run` was restored. */
bool run_is_parent(const struct runs *all, const struct run *parent,
                   const struct run *run);

/* Return a run that has the point from which `run` was restored. If that point
 * is lost, return the last run before it. NULL if there is none, or several. */
const struct run *run_parent(const struct runs *all, const struct run *run);

/* Return whether the run begins with the state of run->origin. Without a
 * checksum, this is only known of the keys, and not of the users. */
bool run_begins_at_origin(const struct run *run, bool with_users);

/* Return whether the files prove that no client has written to the history that
 * ends with `run`. Reads files until it finds a write. */
bool run_is_unwritten(const struct runs *all, const struct run *run);

/* --- plain.c --- */

/* If we have a key, but the run ends with a plain file, return that file.
 * Otherwise return NULL. */
const struct catalog_file *run_plain_end(const struct runs *all,
                                         const struct run *run);

/* Return whether `base` is plain, although the run has an earlier base that is
 * encrypted. We then use the encrypted one. Some checksums are no secret, such
 * as the first one of a restored cluster, so a forged base could fit. */
bool run_has_safer_base(const struct run *run, const struct run_file *base);

/* --- verify.c --- */

/* Read all files of a run. Sets catalog_file.problem if a file cannot be read
 * completely, or if a base contradicts the files before it. */
void run_verify(const struct runs *all, const struct run *run);

/* Append a line for each known problem of a file, unless `b` has that line. */
void run_print_problems(const struct run *run, struct buf *b);

#endif /* SRC_ARCHIVE_RUNS_H */
