/* The data directory of a node with --members: what it holds, and how it gets
 * new content. docs/formats.md lists the files.
 *
 * A crash between any two steps leaves the old content, the new content, or
 * SEAT_DIR_DAMAGED. A directory that once had data never looks empty.
 *
 * Functions return 0, or an error that ends the process. Those that change
 * files need the log to be closed, and update the fields of struct seat_dir. */

#ifndef SRC_SEATS_DIRECTORY_H
#define SRC_SEATS_DIRECTORY_H

#include "src/archive/survivor.h"
#include "src/backup/data_dir.h"
#include "src/net/addr.h"
#include "src/node/raftnode.h"

struct archive_state;
struct mark;
struct vfs;
struct vfs_file;

/* All pointers are borrowed until seat_dir_close. */
struct seat_dir_config {
    struct vfs *fs;
    struct vfs *archive_fs; /* has --archive; NULL selects `fs` */
    const struct logger *lg;
    const char *data_dir;
    const char *wal_dir;    /* --wal-dir, or else data_dir */
    uint64_t segment_bytes; /* as in persist_options */
    uint64_t seed;          /* random for each process */
    void *ctx;
    uint64_t (*now_us)(void *ctx); /* time since 1970 */
};

enum seat_dir_state {
    SEAT_DIR_EMPTY,
    SEAT_DIR_USABLE, /* unless the start of the node finds damage */
    SEAT_DIR_DAMAGED,
    SEAT_DIR_WORN, /* damaged for the third time in 24 hours */
};

/* Files of the process in the data directory. A request has its own lock file,
 * because some file systems refuse access to a file that another has locked. */
enum seat_file {
    SEAT_LOCK,    /* locked by the process */
    SEAT_COMMAND, /* locked by raftexample recover --in-place */
    SEAT_REQUEST, /* that command's request, which the answer replaces */
    SEAT_RESTORE, /* locked while a command writes a member's directories */
    SEAT_FILES,
};
#define SEAT_FILE_NAMES                                                        \
    {                                                                          \
        "seat.lock", "seat.command", "seat.recover", DATA_DIR_RESTORE_LOCK     \
    }

struct seat_dir {
    struct seat_dir_config cfg;
    enum seat_dir_state state;
    struct errmsg damage; /* description, if damaged or worn */
    bool is_set_back; /* the damage is only that of seat_dir_mark_set_back */
    uint64_t id;      /* 0 if there are no directories of a member */
    char *log_dir;    /* path of raftexample-ID; owned */
    char *snap_dir;   /* path of raftexample-ID-snap; owned */
    char url[ADDR_URL_MAX]; /* the seat; "" until seat_dir_set_url */
    /* Only the id is set, if known. That of a running node is more recent. */
    struct cluster_identity cluster;
    /* The members that seat_dir_begin got, for raftnode_config.cluster. The
     * node joins unless there is exactly one. Owned. */
    struct raftnode_peer *members;
    size_t n_members;
    struct vfs_file *files[SEAT_FILES];
    struct errmsg unreadable;    /* see seat_dir_set_unreadable; or empty */
    int unreadable_rc;           /* its error, or 0 */
    struct last_write recovered; /* the last write that a recovery has kept */
};

/* Create and lock the directory, and call seat_dir_inspect. Close `d` even
 * after an error. */
MUST_CHECK int seat_dir_open(struct seat_dir *d,
                             const struct seat_dir_config *cfg,
                             struct errmsg *em);
void seat_dir_close(struct seat_dir *d);

/* Set the fields of `d` from names and notes, without loading the data, and
 * finish what a crash has interrupted. Refuses the data of several members. */
MUST_CHECK int seat_dir_inspect(struct seat_dir *d, struct errmsg *em);

/* Get the seat of the data in `data_dir`, without locking or changing anything.
 * Returns false if there is none. */
bool seat_dir_read_url(struct vfs *fs, const char *data_dir,
                       char out[ADDR_URL_MAX]);

/* Record the seat of usable data that has none yet, or has moved. */
MUST_CHECK int seat_dir_set_url(struct seat_dir *d, const char *url,
                                struct errmsg *em);

/* Return whether `rc` is an I/O error although both volumes accept writes. The
 * cause is then a bad sector, or a wrong checksum in Btrfs or ZFS. It counts as
 * damage after BAD_SECTOR_TRIES times in a row. A volume that fails as a whole
 * must not cost the member its id, because it may return with all data. */
bool seat_dir_may_have_bad_sector(const struct seat_dir *d, int rc);
#define BAD_SECTOR_TRIES 2

/* Record damage that the start of the node has found. The next process reads
 * the files again, because somebody may have repaired them. An `rc` of 0 and
 * an empty `why` clear the record. */
MUST_CHECK int seat_dir_set_unreadable(struct seat_dir *d, int rc,
                                       const char *why, struct errmsg *em);

/* Record on disk that the files have lost entries, because a start would not
 * find that again. They then count as damaged, although they can be read. */
MUST_CHECK int seat_dir_mark_set_back(struct seat_dir *d, const char *why,
                                      struct errmsg *em);

/* Create the directories of member `id`, which is one of `members`. A founder
 * is the only member, and `cluster` has no id then. Old files go to aside/, or
 * to before-recover/ if they are of another cluster, and this is logged. */
MUST_CHECK int seat_dir_begin(struct seat_dir *d, uint64_t id,
                              const struct cluster_identity *cluster,
                              const struct raftnode_peer *members, size_t n,
                              struct errmsg *em);

/* Replace the note `histories` in one step. Unlike other errors, those of this
 * function leave `d` usable. */
MUST_CHECK int seat_dir_write_histories(struct seat_dir *d,
                                        struct bytes content,
                                        struct errmsg *em);

/* Append the note `histories`, unless it is missing or cannot be read. */
void seat_dir_read_histories(const struct seat_dir *d, struct buf *out);

/* --- raftexample recover DIR --in-place --- */

/* The first byte of SEAT_REQUEST. An answer continues with its text. */
enum seat_recover {
    SEAT_RECOVER_NONE = 0,
    SEAT_RECOVER_ASKED = '?',
    SEAT_RECOVER_FORCED = '!',
    SEAT_RECOVER_CHOSEN = 'c',
    SEAT_RECOVER_CHOSEN_FORCED = 'C',
    SEAT_RECOVER_DONE = '+',
    SEAT_RECOVER_REFUSED = '-',
};

/* Return the request of a command that still waits for its answer, if any. */
enum seat_recover seat_dir_request(struct seat_dir *d);
void seat_dir_answer(struct seat_dir *d, bool is_done, const char *text);

/* Make the usable data, with its uncommitted entries, a new cluster of one at
 * `url`. `marks` are those of the other nodes that the recovery has seen. After
 * ERR_INVALID or ERR_DAMAGED, nothing has changed. */
MUST_CHECK int seat_dir_recover(struct seat_dir *d, const char *url,
                                const struct mark *marks, size_t n_marks,
                                struct errmsg *em);

/* Return whether seat_dir_recover has made `child` from `parent`. The id of a
 * recovered cluster ends with the first half of its parent's id. */
static inline bool seat_is_parent(const struct cluster_identity *parent,
                                  const struct cluster_identity *child)
{
    return cluster_identity_has_id(parent) &&
           memcmp(child->id + 8, parent->id, 8) == 0;
}

/* --- --if-empty --- */

/* Begin the empty directory as member 1 at `url`, with a state from an archive
 * (old_cluster.h). */
MUST_CHECK int seat_dir_restore(struct seat_dir *d, const char *url,
                                const struct archive_state *s,
                                struct errmsg *em);

#endif /* SRC_SEATS_DIRECTORY_H */
