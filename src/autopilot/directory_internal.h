/* Internal declarations for the files that implement directory.h:
 *
 *   directory.c          opens the directory, and finds out what it holds
 *   directory_notes.c    reads and writes the small files beside the snapshots
 *   directory_aside.c    moves old files out of the way, and deletes them
 *   directory_begin.c    creates the directories of a new member
 *   directory_recover.c  turns the existing data into a new cluster */

#ifndef SRC_AUTOPILOT_DIRECTORY_INTERNAL_H
#define SRC_AUTOPILOT_DIRECTORY_INTERNAL_H

#include "src/backup/new_cluster.h"
#include "src/autopilot/directory.h"

/* Temporary names for a new member's log and snapshot directories, until both
 * are complete. */
#define NEW_LOG  "raftexample-new"
#define NEW_SNAP "raftexample-new-snap"

/* We move old files into these folders. Files in ASIDE may be deleted later,
 * but files in BEFORE_RECOVER never are. */
#define ASIDE          "aside"
#define BEFORE_RECOVER "before-recover"

/* Name of the file that seat_dir_mark_set_back writes. */
#define NOTE_UNUSABLE "unusable"

/* A path that we pass by value, so that nobody has to free it. The buffer is
 * larger than PATH_MAX, so a truncated path makes the system call fail instead
 * of naming the wrong file. */
struct path {
    char text[4100];
};

static inline struct path path_of(const char *dir, const char *name)
{
    struct path p;
    int n = snprintf(p.text, sizeof(p.text), "%s/%s", dir, name);

    ASSERT(n > 0);
    return p;
}

/* Join two parts of a path. The result is valid until the end of the
 * statement. */
#define PATH(dir, name) path_of(dir, name).text

/* Return the last component of `path`, which must contain a slash. */
static inline const char *last_name_of(const char *path)
{
    const char *slash = strrchr(path, '/');

    ASSERT(slash != nullptr);
    return slash + 1;
}

/* --- functions in directory_notes.c --- */

/* The content of the file `seat`, which records how a member was created. */
struct seat_note {
    const char *url;
    const struct cluster_identity *cluster;
    const struct raftnode_peer *members;
    size_t n_members;
};

MUST_CHECK int seat_note_write(struct vfs *fs, const char *snap_dir,
                               struct seat_note note, struct errmsg *em);

/* Read the file `seat` into d->url, d->cluster and d->members. We leave them
 * empty if the file is missing or has a wrong checksum. */
MUST_CHECK int seat_note_read(struct seat_dir *d, struct errmsg *em);

/* Read the files `seat` and `recovering`. If we hit a bad sector, we do not
 * fail. We record it in d->unreadable instead, so that the data counts as
 * damaged. */
MUST_CHECK int seat_dir_read_notes(struct seat_dir *d, bool *is_recovering,
                                   struct errmsg *em);

/* --- functions in directory_aside.c --- */

/* Rename a directory, or delete it with its files, and sync the change to disk.
 * Both functions do nothing if the directory does not exist. */
MUST_CHECK int seat_dir_move(struct vfs *fs, const char *from, const char *to,
                             struct errmsg *em);
MUST_CHECK int seat_dir_remove(struct vfs *fs, const char *dir,
                               struct errmsg *em);

/* Move the current member's directories out of the way, so that the node can
 * join `cluster` as a new member. */
MUST_CHECK int seat_dir_set_aside(struct seat_dir *d,
                                  const struct cluster_identity *cluster,
                                  struct errmsg *em);

/* Delete the old files in aside/ if their volume is short of space. */
MUST_CHECK int seat_dir_make_room(struct seat_dir *d, struct errmsg *em);

/* Return how many times we have set damaged data aside in the last 24 hours. */
size_t seat_dir_count_damages(const struct seat_dir *d);

/* --- functions in directory_begin.c --- */

/* Return the options that src/backup needs to write a cluster whose only member
 * is `self`. The result borrows all three arguments. */
struct options seat_dir_sole_member(struct raftnode_peer *self, char *log_dir,
                                    char *snap_dir);

/* Make `c` use our file system, clock and random numbers. The last two
 * determine the id of the new cluster. */
void seat_dir_set_system(struct seat_dir *d, struct new_cluster *c);

/* --- functions in directory_recover.c --- */

/* Finish a recovery that a crash has interrupted. */
MUST_CHECK int seat_dir_repeat_recovery(struct seat_dir *d, struct errmsg *em);

#endif /* SRC_AUTOPILOT_DIRECTORY_INTERNAL_H */
