/* What the files behind directory.h share:
 *
 *   directory.c          opens the directory, and finds out what it holds
 *   directory_notes.c    reads and writes the small files beside the snapshots
 *   directory_aside.c    moves old files out of the way, and deletes them
 *   directory_begin.c    creates the directories of a new member
 *   directory_recover.c  makes the present files a new cluster */

#ifndef SRC_SEATS_DIRECTORY_INTERNAL_H
#define SRC_SEATS_DIRECTORY_INTERNAL_H

#include "src/seats/directory.h"

struct new_cluster;

/* We prepare the log and the snapshots of a new member under these names. */
#define NEW_LOG  "raftexample-new"
#define NEW_SNAP "raftexample-new-snap"

/* The folders for old files. We may delete those in ASIDE, but never those in
 * BEFORE_RECOVER. */
#define ASIDE          "aside"
#define BEFORE_RECOVER "before-recover"

/* The note that seat_dir_mark_set_back writes. */
#define NOTE_UNUSABLE "unusable"

/* A path that is passed by value, so that nobody has to free it. If it had to
 * be cut off, it is still too long for the file system, which refuses it. */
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

/* The text is valid until the end of the statement. */
#define PATH(dir, name) path_of(dir, name).text

/* Return what follows the last slash of d->log_dir or d->snap_dir. */
static inline const char *last_name_of(const char *path)
{
    const char *slash = strrchr(path, '/');

    ASSERT(slash != NULL);
    return slash + 1;
}

/* --- functions in directory_notes.c --- */

/* The content of the note `seat`. */
struct seat_note {
    const char *url;
    const struct cluster_identity *cluster;
    const struct raftnode_peer *members;
    size_t n_members;
};

MUST_CHECK int seat_note_write(struct vfs *fs, const char *snap_dir,
                               struct seat_note note, struct errmsg *em);

/* Set d->url, d->cluster and d->members from the note `seat`. They stay empty
 * if the note is missing, or has a wrong checksum. */
MUST_CHECK int seat_note_read(struct seat_dir *d, struct errmsg *em);

/* Read the notes `seat` and `recovering`. A bad sector is no error here: we
 * record it in d->unreadable, and the files then count as damaged. */
MUST_CHECK int seat_dir_read_notes(struct seat_dir *d, bool *is_recovering,
                                   struct errmsg *em);

/* --- functions in directory_aside.c --- */

/* Rename a directory, or delete it with its files, and sync the change. Both do
 * nothing if the directory does not exist. */
MUST_CHECK int seat_dir_move(struct vfs *fs, const char *from, const char *to,
                             struct errmsg *em);
MUST_CHECK int seat_dir_remove(struct vfs *fs, const char *dir,
                               struct errmsg *em);

/* Move the directories of d->id away, so that the node can become a member of
 * `cluster`. */
MUST_CHECK int seat_dir_set_aside(struct seat_dir *d,
                                  const struct cluster_identity *cluster,
                                  struct errmsg *em);

/* Delete the old files in aside/ if their volume is short of space. */
MUST_CHECK int seat_dir_make_room(struct seat_dir *d, struct errmsg *em);

/* Return how many earlier members we have set aside as damaged in the last 24
 * hours. */
size_t seat_dir_count_damages(const struct seat_dir *d);

/* --- functions in directory_begin.c --- */

/* Write the state in `c` to the two directories, as a cluster whose only member
 * is `self`. */
MUST_CHECK int seat_dir_write_cluster(struct seat_dir *d, struct new_cluster c,
                                      struct raftnode_peer self, char *log_dir,
                                      char *snap_dir, struct errmsg *em);

/* --- functions in directory_recover.c --- */

/* Finish a recovery that a crash has interrupted. */
MUST_CHECK int seat_dir_repeat_recovery(struct seat_dir *d, struct errmsg *em);

#endif /* SRC_SEATS_DIRECTORY_INTERNAL_H */
