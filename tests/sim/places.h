/* A "place" is where an archive is stored: a directory on a simulated disk, or
 * a bucket in memory. Writers and readers access it through the production code
 * in src/objstore.
 *
 * We keep a list of every file that was ever put into a place. From this list
 * we can tell which revisions and times the archive must be able to return,
 * without trusting the code under test. places.c maintains the list, and
 * mishaps.c injects the faults. */

#ifndef TESTS_SIM_PLACES_H
#define TESTS_SIM_PLACES_H

#include "src/archive/file_names.h"
#include "src/archive/point_in_time.h"
#include "tests/lib/mem_bucket.h"
#include "tests/lib/sim_vfs.h"
#include "tests/sim/check.h"
#include "tests/sim/choice.h"

#define PLACE_DIR "archive"

/* Time after which writers have noticed files that were destroyed. */
#define PLACE_NOTICED_S 3700

struct record;

/* A point of a history, with its order among the points of its revision. */
struct spot {
    struct point point;
    uint64_t rank; /* grows with the log index; 0: it was never seen */
};

enum fate {
    FATE_PRESENT = 1 << 0,
    FATE_DELETED = 1 << 1,   /* by a writer */
    FATE_DESTROYED = 1 << 2, /* removed or shortened by a fault */
    FATE_UNSYNCED = 1 << 3,  /* lost in a power failure */
};

struct place_file {
    char *name;            /* CLUSTER/FOLDER/FILE; owned */
    struct archive_file f; /* what the name says */
    struct spot from;
    struct spot to;
    struct buf content;
    enum fate fate;
    bool is_orphan; /* the process that wrote it has ended */
    int64_t written_s;
    uint64_t keep_s;             /* --archive-for of its writer */
    const struct record *record; /* of its cluster; only in branches.c */
    size_t state;                /* index of the state `to` in `record` */
};

struct medium {
    struct sim_vfs *disk; /* for a bucket, only with the credentials */
    struct place_file *files;
    size_t n;
    size_t cap;
};

struct place {
    struct checker *checker; /* borrowed, like `choices` */
    struct choices *choices;
    bool is_bucket;
    struct mem_bucket bucket; /* bucket.now_s is the time of the place */
    struct medium v;
    /* The share, while its mount point shows `v` in its place. Otherwise
     * `away.disk` is NULL. */
    struct medium away;
    struct spot *spots; /* all points that members have had */
    size_t n_spots;
    size_t spots_cap;
    uint64_t version; /* changes with the list of files */
    /* Two keys in both orders, as during a rotation. NULL without encryption.
     */
    struct age_keys *keys[2];
    struct rng key_rng;

    /* Faults. */
    bool has_logins;         /* credentials come from a web identity token */
    enum mem_fault fault;    /* fault of some requests to the bucket */
    uint32_t fault_percent;  /* share of these requests */
    bool is_failing;         /* calls or requests may fail */
    bool lists_slowly;       /* no listing of the files in a bucket ends */
    bool is_hung;            /* no call returns */
    bool has_failed;         /* there was any fault */
    bool has_lost_files;     /* files were destroyed, or the share was away */
    const char *const *vars; /* environment of all processes */
};

/* The way of one process to a place. */
struct access {
    struct vfs fs;
    struct s3_system s3;
    struct mem_link link;
    struct place *place;
    uint64_t n_left; /* changes that succeed before the process is killed */
    /* Called after each of these changes. NULL for readers. */
    void (*on_put)(struct access *a, struct place_file *f);
    void (*on_delete)(struct access *a, struct place_file *f);
    void (*on_folder)(struct access *a, const char *path);
};

/* Selects files. `has` may be NULL to select those of all histories. */
struct selection {
    unsigned fates;
    bool (*has)(const void *arg, const struct place_file *f);
    const void *arg;
};

/* --- places.c --- */

void place_init(struct place *p, struct checker *checker, struct choices *c,
                bool is_bucket);
void place_release(struct place *p);
void medium_release(struct medium *v);

/* Give keys to all processes, or take them away. The place must be empty. */
void place_set_keys(struct place *p, bool is_encrypted);

/* Return the path or the URL of the archive. */
const char *place_location(const struct place *p);

/* Print what happens to a member, or to the place if `id` is 0. Does nothing
 * unless the variable SIM_LOG is set. */
void place_tell(const struct place *p, uint64_t id, const char *what,
                const char *text);

void access_init(struct access *a, struct place *p);

/* Record that a member has this point after the log entry `index`. */
void place_see(struct place *p, struct point point, uint64_t index);

bool spot_is_before(const struct spot *a, const struct spot *b);

bool selection_has(const struct selection *s, const struct place_file *f);

/* Return whether two files are in one folder, or belong to one cluster. */
bool place_same_folder(const struct place_file *a, const struct place_file *b);
bool place_same_cluster(const struct place_file *a, const struct place_file *b);

/* Return the furthest file of changes to which the selected files lead without
 * a gap, from a base that is not after `at`. Returns NULL if there is none. */
const struct place_file *place_reach(const struct place *p,
                                     const struct selection *s,
                                     const struct archive_moment *at);

/* Return the furthest file to which the selected files lead from `f`. */
const struct place_file *place_follow(const struct place *p,
                                      const struct selection *s,
                                      const struct place_file *f);

/* Return whether the selected files have the moment. */
bool place_has(const struct place *p, const struct selection *s,
               const struct archive_moment *at);

/* Access the files directly. place_get returns false if there is no such file,
 * and otherwise appends its content to `out`. */
bool place_get(struct place *p, const char *name, struct buf *out);
void place_set(struct place *p, const char *name, struct bytes content);
void place_remove(struct place *p, const char *name);

/* Return the path or URL of a folder, or of the place if it is NULL. The caller
 * owns it. */
char *place_path(const struct place *p, const char *folder);

/* Read an archive like archive_read. q->dir is relative to the place. If the
 * last state is damaged, read the one that the refusal suggests. */
MUST_CHECK int place_read(struct place *p, const struct archive_query *q,
                          struct archive_state *out, struct errmsg *em);

/* Read the moment `at` from the path that a refusal has offered. */
MUST_CHECK int place_read_choice(struct place *p,
                                 const struct archive_choice *choice,
                                 const struct archive_moment *at,
                                 struct archive_state *out);

/* Return whether a refusal offers a path that has the moment, and may do so
 * because lost files no longer show which folders belong together. */
bool place_offers(struct place *p, const struct archive_moment *at,
                  const struct archive_state *refusal);

/* Return whether a place that works may refuse a moment with this error. */
bool place_may_refuse(const struct place *p, int rc);

/* --- mishaps.c --- */

/* Let calls or requests fail, or cut the power. Returns the name of the
 * fault. */
const char *place_fail(struct place *p);

/* Destroy files, or take the share away. Returns the name of the fault. */
const char *place_harm(struct place *p);

/* End the faults. Destroyed files do not return, but the share does. */
void place_heal(struct place *p);

/* Remove the shortened files that no process checks any more, as an operator
 * does after `raftexample archive` has reported them. Only its writer knows the
 * size of a file, and in a bucket it may have handed over its work. */
void place_clean_up(struct place *p);

/* Do what the alarm of a member asks for if the share is lost for good. */
void place_make_folder(struct place *p, const char *cluster);

/* Copy an archive like `rclone sync`. The first function lists the files of
 * `from`, and the second one copies those that are still there. A file that was
 * joined meanwhile counts as present, so that the copy must do without it. No
 * file of `from` may have been destroyed. */
void place_begin_copy(const struct place *from, struct place *to);
void place_end_copy(struct place *from, struct place *to);

/* --- bases.c --- */

/* Check that no restored state depends on the base with which it begins. */
void place_check_bases(struct place *p);

/* --- keyholders.c --- */

/* Check what a reader gets who has lost one of the two keys, and what happens
 * if somebody adds plain files. Does nothing without encryption. */
void place_check_keys(struct place *p);

/* --- spans.c --- */

/* Return whether a refusal offers a path that has the moment, or that only
 * refuses it because its time is uncertain. */
bool place_is_offered(struct place *p, const struct archive_moment *at,
                      const struct archive_state *refusal);

/* Check that the moments which the archive lists can be restored. */
void place_check_spans(struct place *p);

/* Check that a refusal of `folder` offers some state, if there is one. */
void place_check_way_out(struct place *p, const char *folder,
                         const struct archive_state *refusal);

#endif /* TESTS_SIM_PLACES_H */
