/* Reads archives in the old format (docs/dev/formats.md, "Archives of releases
 * 0.4 and 0.5"). Nothing writes this format any more, so these rules are
 * frozen.
 *
 * The old format has no checksums, so we connect its files by their revisions
 * alone. That is unsafe if a member has several folders, because its machine
 * may have been copied or set back. In that case we only connect files within
 * the same folder. */

#ifndef SRC_ARCHIVE_LEGACY_FORMAT_H
#define SRC_ARCHIVE_LEGACY_FORMAT_H

#include "src/archive/timelines.h"

/* Like point_equal, but if either checksum is unknown, compare only the
 * revisions. */
bool legacy_same_point(struct point a, struct point b);

/* Fill f->head from the folder's about.json and times.json. */
void legacy_read_head(struct catalog *c, struct catalog_folder *f);

/* The names of old-format files do not show their last revision or their times.
 * Read each such file in the catalog to fill these in. */
void legacy_measure_files(struct catalog *c);

/* Sort the old-format `files` of one cluster into runs, and add these to `all`.
 * The cluster's new-format runs must already be in `all`, from the index
 * `first` on. If one of them continues an old run, we merge the two. */
void legacy_add_runs(struct runs *all, size_t first, struct run_files *files);

/* Return the time at which the run began. This is run->began, unless an
 * about.json has a more accurate time. */
int64_t legacy_began(const struct run *run);

/* Return whether an old-format run reaches all the way back to the restore that
 * created its cluster. */
bool legacy_is_whole(const struct run *run);

/* Return whether the run has a file in a member's folder called `name`. Always
 * returns true if `name` is NULL. */
bool legacy_has_folder(const struct run *run, const char *name);

/* If a member's disk was copied or set back, it started a second folder such as
 * ID-2, and recorded which folder that one continues. Returns false if `run` is
 * in such a folder, and continues something other than `earlier`. */
bool legacy_may_follow(const struct run *earlier, const struct run *run);

/* --- users ---
 *
 * In the old format, each member stamped a change to users with the time at
 * which it noticed the change. It also repeated that line in later files. So we
 * can meet the same change several times, with different timestamps. */

/* Where and when we last saw a line with users. */
struct legacy_users {
    uint64_t revision;
    int64_t second;
    const struct catalog_folder *folder;
};

/* Return whether the users in `l` should be applied, and if so, update *last.
 * Returns false for a line that is older than *last, or that repeats it. */
bool legacy_take_users(struct legacy_users *last, const struct line *l,
                       const struct catalog_folder *folder);

/* Find the newest set of users that any member recorded before the time
 * `second`, and load it into `store`. */
void legacy_load_users(struct catalog *c, const struct run *run, int64_t second,
                       struct kvstore *store);

#endif /* SRC_ARCHIVE_LEGACY_FORMAT_H */
