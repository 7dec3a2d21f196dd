/* The old form of archives (docs/formats.md, "Archives of releases 0.4 and
 * 0.5"). Nothing writes it any more, so these rules are frozen.
 *
 * The old form has no checksums, so revisions connect its files. If a member
 * has several folders, its machine may have been copied or set back, and only
 * the files within each folder are connected. */

#ifndef SRC_ARCHIVE_LEGACY_H
#define SRC_ARCHIVE_LEGACY_H

#include "src/archive/runs.h"

/* Return whether two points are equal, as far as their checksums are known. */
bool legacy_same_point(struct point a, struct point b);

/* Read the head of a folder from its about.json and times.json. */
void legacy_read_head(struct catalog *c, struct catalog_folder *f);

/* Read what the names of old files lack: their last revision, and the times. */
void legacy_measure_files(struct catalog *c);

/* Add runs for the old `files` of a cluster, or add these files to the runs
 * that continue them. The cluster's runs are those from the index `first`
 * on. */
void legacy_add_runs(struct runs *all, size_t first, struct run_files *files);

/* Return run->began, or the better time that an about.json has. */
int64_t legacy_began(const struct run *run);

/* Return whether an old run begins with the restore of its cluster. */
bool legacy_is_whole(const struct run *run);

/* Return whether the run has the folder CLUSTER/`name`, or `name` is NULL. */
bool legacy_has_folder(const struct run *run, const char *name);

/* Return false if `run` is a folder like ID-2 that names another parent. */
bool legacy_may_follow(const struct run *earlier, const struct run *run);

/* --- users ---
 *
 * Each member has recorded a change of users with the time at which it noticed
 * the change, and has repeated the line in later files. */

/* The last line with users that was read. */
struct legacy_users {
    uint64_t revision;
    int64_t second;
    const struct catalog_folder *folder;
};

/* If the users in `l` are newer than *last, update *last and return true. */
bool legacy_take_users(struct legacy_users *last, const struct line *l,
                       const struct catalog_folder *folder);

/* Give `store` the newest users that any member had before `second`. */
void legacy_load_users(struct catalog *c, const struct run *run, int64_t second,
                       struct kvstore *store);

#endif /* SRC_ARCHIVE_LEGACY_H */
