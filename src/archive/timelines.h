/* Sorts the files of an archive into runs (docs/dev/formats.md, "Runs").
 *
 * A *run* is a sequence of files in which each one continues an earlier one, as
 * their checksums prove. It ends at its *tip*, a point from which no file
 * continues. We answer every query from inside one run, so the result is a
 * state that really existed. A healthy cluster has one run, however often its
 * members restart. A second run can arise in three ways:
 *
 *   a gap      A-----   B-----    files are lost
 *
 *   a restore  A--+--             B is a new cluster, and its headers name the
 *                 :   B-----      point in A that it was restored from
 *
 *   a fork     ---+----A          a machine was copied or set back; both runs
 *                 +------B        share the earlier files
 *
 * We never join runs. We only put them in order (run_precedes), and two forks
 * have no order. Runs that follow each other across gaps form a *history*,
 * which the manual and our messages call a timeline. Clusters that were
 * restored from the same original form a *family* with it.
 *
 *   timelines.c         finds the runs
 *   timeline_parents.c  works out their times, their order and their parents
 *   legacy_format.c     handles releases 0.4 and 0.5, which wrote no checksums
 *   forgery_check.c     detects unencrypted files that may be forged
 *   verify.c            finds damaged files */

#ifndef SRC_ARCHIVE_TIMELINES_H
#define SRC_ARCHIVE_TIMELINES_H

#include "src/archive/catalog.h"

/* Clocks differ between machines, so we allow a run to start this many seconds
 * before the previous one ends. */
#define RUN_OVERLAP_S 2

/* Even if nothing changes, a running member writes a file at least once in this
 * many seconds. */
#define RUN_SILENCE_S 65

/* A file as one run sees it. If the run forks off in the middle of the file,
 * `f` describes only the first part. */
struct run_file {
    struct archive_file f; /* its times are corrected for clock errors */
    struct catalog_file *source;
};

struct run_files {
    struct run_file *items; /* owned */
    size_t n;
    size_t cap;
};

struct run {
    struct run_files files; /* sorted by their first revision */
    struct point first;
    struct point tip;
    struct catalog_file *last; /* a file that ends at `tip` */

    /* The other fields are set by runs_relate. */
    const char *cluster;  /* the cluster's id; empty if unknown */
    const char *name;     /* name of the cluster, or NULL */
    const char *clients;  /* its client URLs, or NULL */
    size_t cluster_index; /* see struct catalog_folder */
    /* The revision at which the cluster started, or 0 if unknown. Restoring the
     * same state twice gives two clusters with the same id, and this field
     * tells them apart. */
    uint64_t founding;
    /* The state that the cluster was restored from, or NULL if it was not
     * restored. */
    const struct head_parent *origin;
    const struct run *previous; /* the run before a gap, or NULL */
    const struct run *next;     /* a run after a gap, or NULL */
    /* People often restore an earlier state just to look at it, which we call a
     * *trial*. This is set for the last run of a restored cluster if its parent
     * has later changes, and its own files show no client writing a key. */
    bool may_be_trial;

    /* The clock corrections to apply: times[0] to new-format files, and
     * times[1] to old-format files. */
    const struct corrections *times[2];
    /* The following times are in seconds since 1970, or 0 if unknown. */
    int64_t founded;    /* earliest `began` among the cluster's runs */
    int64_t began;      /* earliest time in the run's file names */
    int64_t first_base; /* time of its earliest base */
    int64_t last_base;  /* time of its base with the highest revision */
    int64_t seen;       /* latest time in any of its files of changes */
    int64_t until;      /* the cluster was still at `tip` at this time */
    bool is_quiet;      /* the cluster was idle just before `until` */
    bool has_rest; /* there may be changes after `tip` that we cannot read */
};

struct runs {
    struct catalog *catalog; /* borrowed */
    struct run *items;       /* oldest first */
    size_t n;
    size_t cap;
};

/* A list of pointers to runs. */
struct run_set {
    const struct run **items; /* the array is owned */
    size_t n;
    size_t cap;
};

/* --- timelines.c --- */

/* Sort the files in a catalog into runs. If a file is known to be damaged, we
 * use it only up to the damage. Any read errors are recorded in the catalog. */
void runs_find(struct catalog *c, struct runs *out);
void runs_release(struct runs *all);

/* Append `run` to `all`, which takes ownership of its list of files. */
void runs_add(struct runs *all, struct run run);

/* Return whether the run passes through the point `p`. If no file starts or
 * ends there, we have to read the files that may contain it. */
bool run_has_point(const struct runs *all, const struct run *run,
                   struct point p);

void run_files_add(struct run_files *files, struct run_file file);
void run_files_sort(struct run_files *files);

/* Return the index of the first file that begins at `revision` or later. */
size_t run_files_find(const struct run_files *sorted, uint64_t revision);

/* Ask the objstore to prefetch `files`, so that downloads from S3 can run in
 * parallel. We skip bases, and files of which only a part is used. */
void run_files_read_ahead(const struct run_files *files, struct objstore *d);

void run_set_add(struct run_set *set, const struct run *run);
void run_set_remove(struct run_set *set, const struct run *run);
bool run_set_has(const struct run_set *set, const struct run *run);
void run_set_release(struct run_set *set);

/* --- timeline_parents.c --- */

/* Sort the runs, and fill the fields that describe them. */
void runs_relate(struct runs *all);

/* Apply the run's clock corrections to a timestamp that was recorded at
 * `revision`. *second and *latest are the earliest and latest possible time,
 * and are updated in place. */
void run_correct(const struct run *run, bool is_old, uint64_t revision,
                 int64_t *second, int64_t *latest);

/* Return the latest time for which we can answer from this run. An idle cluster
 * writes a file only once a minute, so we assume that it stayed idle for up to
 * that long after run->until. Pass the current time as `now`, or 0 to make no
 * such assumption. */
int64_t run_last_second(const struct run *run, int64_t now);

/* Return whether the run begins with the empty store. */
bool run_begins_empty(const struct run *run);

/* Return whether earlier changes of the cluster are known to be missing. */
bool run_follows_gap(const struct run *run);

/* Return whether two runs belong to the same cluster. Two separate restores
 * count as different clusters, even if they have the same id. */
bool run_same_cluster(const struct run *a, const struct run *b);

/* Return whether the cluster of `run` was restored from the cluster of
 * `ancestor`, directly or through other restores. We go by cluster ids, so this
 * works even after the restored state has been deleted. */
bool run_descends(const struct runs *all, const struct run *run,
                  const struct run *ancestor);

/* Return whether two runs go back to the same original cluster. */
bool run_same_family(const struct runs *all, const struct run *a,
                     const struct run *b);

/* Return whether `a` had ended when `b` began. */
bool run_precedes(const struct runs *all, const struct run *a,
                  const struct run *b);

/* Return the run in `set` that comes after all the others. Returns NULL if the
 * set is empty, or if no run is clearly the last. */
const struct run *runs_latest(const struct runs *all,
                              const struct run_set *set);

/* Follow `run` across any gaps, and return the last run that we reach. */
const struct run *run_history_end(const struct run *run);

/* Return whether `parent` contains the exact state that `run` was restored
 * from. */
bool run_is_parent(const struct runs *all, const struct run *parent,
                   const struct run *run);

/* Find the run that `run` was restored from. If the restored state is no longer
 * in the archive, we return the last run before that state. Returns NULL if
 * there is no candidate, or if we cannot decide between several. */
const struct run *run_parent(const struct runs *all, const struct run *run);

/* Return whether the run starts exactly with the restored state, run->origin.
 * If that state has no checksum, we can be sure of the keys but not of the
 * users. Set `with_users` to return false in that case. */
bool run_begins_at_origin(const struct run *run, bool with_users);

/* Return whether we can prove that no client has written a key in `run`, or in
 * the runs before its gaps. This reads their files until it finds a write. */
bool run_is_unwritten(const struct runs *all, const struct run *run);

/* Like run_is_unwritten, but the users must not have changed either. */
bool run_is_unchanged(const struct runs *all, const struct run *run);

/* --- forgery_check.c --- */

/* If we were given a key but the run ends with an unencrypted file, that file
 * may be forged. Return it, or NULL if there is no such problem. */
const struct catalog_file *run_plain_end(const struct runs *all,
                                         const struct run *run);

/* Return whether an encrypted run has taken over from `run`, as after a restore
 * that was made before the key was introduced. A restore of the last state does
 * not need `run` then, so it is no fault if that ends unencrypted. */
bool run_has_encrypted_successor(const struct runs *all, const struct run *run);

/* Return whether `base` is unencrypted, although the run has an earlier base
 * that is encrypted. The caller should then use the encrypted one. Some
 * checksums are easy to guess, such as the first one after a restore, so a
 * forged base could appear to fit into the run. */
bool run_has_safer_base(const struct run *run, const struct run_file *base);

/* --- verify.c --- */

/* Read all files of a run. Sets catalog_file.problem if a file cannot be read
 * completely, or if a base contradicts the files before it. */
void run_verify(const struct runs *all, const struct run *run);

/* Append the known problems of the run's files to `b`, one per line. We skip
 * any that are already in `b`. */
void run_print_problems(const struct run *run, struct buf *b);

#endif /* SRC_ARCHIVE_TIMELINES_H */
