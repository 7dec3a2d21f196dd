/* Manages the data directory of a node with --members. We find out what the
 * directory holds, and replace its content when the node gets a new member id,
 * or is recovered or restored. Besides the log and the snapshots, it has a few
 * small files that we call "notes". docs/dev/formats.md lists all files.
 *
 * A crash at any point leaves the old content, the new content, or
 * SEAT_DIR_DAMAGED. A directory that once had data never looks empty.
 *
 * Functions return 0, or an error that should end the process. Those that
 * change files also update struct seat_dir, and the log must be closed when
 * they are called. */

#ifndef SRC_AUTOPILOT_DIRECTORY_H
#define SRC_AUTOPILOT_DIRECTORY_H

#include "src/archive/survivor_lag.h"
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
    struct vfs *archive_fs; /* file system for --archive; NULL means `fs` */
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
    SEAT_DIR_USABLE, /* looks fine, but we have not loaded it yet */
    SEAT_DIR_DAMAGED,
    SEAT_DIR_WORN, /* damaged for the third time in 24 hours */
};

/* The process keeps these files in the data directory open. The request to
 * recover and its lock are separate files, because some file systems deny
 * access to a file that another process has locked. */
enum seat_file {
    SEAT_LOCK,    /* locked by this process while it runs */
    SEAT_COMMAND, /* locked by raftexample recover --in-place */
    SEAT_REQUEST, /* that command's request, and then our answer */
    SEAT_RESTORE, /* locked while a restore is writing the data */
    SEAT_FILES,
};
#define SEAT_FILE_NAMES                                                        \
    {"seat.lock", "seat.command", "seat.recover", DATA_DIR_RESTORE_LOCK}

struct seat_dir {
    struct seat_dir_config cfg;
    enum seat_dir_state state;
    struct errmsg damage; /* what is wrong, if damaged or worn */
    /* The files are readable, and only count as damaged because they have lost
     * entries (see seat_dir_mark_set_back). */
    bool is_set_back;
    /* The index that the log had reached before that. It is 0 if we do not know
     * it, or if the disk is worn. */
    uint64_t lost_index;
    uint64_t id;    /* member id of the data, or 0 if there is none */
    char *log_dir;  /* path of raftexample-ID; owned */
    char *snap_dir; /* path of raftexample-ID-snap; owned */
    /* The peer URL under which the data was written, or "" if none is
     * recorded. */
    char url[ADDR_URL_MAX];
    /* The cluster that the data belongs to. We only fill in the id, if we know
     * it. A running node may have newer information. */
    struct cluster_identity cluster;
    /* The members that were passed to seat_dir_begin, for
     * raftnode_config.cluster. If there is exactly one, the node creates a
     * cluster. Otherwise it joins one. Owned. */
    struct raftnode_peer *members;
    size_t n_members;
    struct vfs_file *files[SEAT_FILES];
    struct errmsg unreadable;    /* see seat_dir_set_unreadable; or empty */
    int unreadable_rc;           /* error code for `unreadable`, or 0 */
    struct last_write recovered; /* last write that the recovery has kept */
};

/* Create the directory if necessary, lock it, and call seat_dir_inspect. The
 * caller must close `d` even if this fails. */
MUST_CHECK int seat_dir_open(struct seat_dir *d,
                             const struct seat_dir_config *cfg,
                             struct errmsg *em);
void seat_dir_close(struct seat_dir *d);

/* Find out what the directory holds, and set the fields of `d`. We only look at
 * file names and a few small files, and do not load the data. We also finish
 * any change that a crash has interrupted. Fails if the directory has data of
 * more than one member. */
MUST_CHECK int seat_dir_inspect(struct seat_dir *d, struct errmsg *em);

/* Read the peer URL under which the data in `data_dir` was written. This locks
 * and changes nothing. Returns false if no URL is recorded. */
bool seat_dir_read_url(struct vfs *fs, const char *data_dir,
                       char out[ADDR_URL_MAX]);

/* Record that the data belongs to the peer URL `url`. Call this for usable data
 * that has no URL yet, or whose member has moved. */
MUST_CHECK int seat_dir_set_url(struct seat_dir *d, const char *url,
                                struct errmsg *em);

/* Return whether `rc` is an I/O error on a disk that still accepts writes. That
 * points to a bad sector, or to a checksum error in Btrfs or ZFS. We treat it
 * as damage once it has happened BAD_SECTOR_TRIES times in a row.
 *
 * If a whole volume fails, we return false. It may come back with all its data,
 * so the member should not give up its id. */
bool seat_dir_may_have_bad_sector(const struct seat_dir *d, int rc);
#define BAD_SECTOR_TRIES 2

/* Remember that the node could not start because its files are damaged. We only
 * keep this in memory, so the next process reads the files again, in case
 * somebody has repaired them. Pass 0 and "" to forget the damage. */
MUST_CHECK int seat_dir_set_unreadable(struct seat_dir *d, int rc,
                                       const char *why, struct errmsg *em);

/* Record that the files have lost entries, for example because the disk was
 * rolled back. From then on they count as damaged, although they are readable.
 * We write this to disk, because a restart would not detect it again. */
MUST_CHECK int seat_dir_mark_set_back(struct seat_dir *d, const char *why,
                                      struct errmsg *em);

/* Remove that record, if there is one. `d` changes only at the next
 * seat_dir_inspect. */
MUST_CHECK int seat_dir_unmark_set_back(const struct seat_dir *d,
                                        struct errmsg *em);

/* Create empty directories for the new member `id`, which must be in `members`.
 * To create a new cluster, pass only that member, and a `cluster` without an
 * id.
 *
 * Any old files are moved to aside/, or to before-recover/ if they belong to a
 * different cluster. We log where they went. */
MUST_CHECK int seat_dir_begin(struct seat_dir *d, uint64_t id,
                              const struct cluster_identity *cluster,
                              const struct raftnode_peer *members, size_t n,
                              struct errmsg *em);

/* Atomically replace the file `histories` (see split_brain_guard.c). If this
 * fails, `d` is still usable and the process need not exit. */
MUST_CHECK int seat_dir_write_histories(struct seat_dir *d,
                                        struct bytes content,
                                        struct errmsg *em);

/* Append the content of the file `histories` to `out`, or nothing if the file
 * is missing. Returns ERR_DAMAGED if it lies on a bad sector. */
MUST_CHECK int seat_dir_read_histories(const struct seat_dir *d,
                                       struct buf *out, struct errmsg *em);

/* --- raftexample recover DIR --in-place --- */

/* The command and the running process talk through the file SEAT_REQUEST. Its
 * first byte is one of these values. In an answer, a message for the operator
 * follows. */
enum seat_recover {
    SEAT_RECOVER_NONE = 0,
    SEAT_RECOVER_ASKED = '?',
    SEAT_RECOVER_FORCED = '!',
    SEAT_RECOVER_CHOSEN = 'c',
    SEAT_RECOVER_CHOSEN_FORCED = 'C',
    SEAT_RECOVER_DONE = '+',
    SEAT_RECOVER_REFUSED = '-',
};

/* Check whether a `recover --in-place` command is waiting for an answer, and
 * return its request. Returns SEAT_RECOVER_NONE if there is none. */
enum seat_recover seat_dir_request(struct seat_dir *d);
void seat_dir_answer(struct seat_dir *d, bool is_done, const char *text);

/* Turn our data into a new cluster whose only member is at `url`. Uncommitted
 * entries are kept. `marks` records how far each of the other nodes had come
 * (see report_mark). If this returns ERR_INVALID or ERR_DAMAGED, nothing has
 * changed. */
MUST_CHECK int seat_dir_recover(struct seat_dir *d, const char *url,
                                const struct mark *marks, size_t n_marks,
                                struct errmsg *em);

/* Return whether seat_dir_recover made the cluster `child` from `parent`. We
 * can tell from the ids, because a recovery copies the first half of the old id
 * into the second half of the new one. */
static inline bool seat_is_parent(const struct cluster_identity *parent,
                                  const struct cluster_identity *child)
{
    return cluster_identity_has_id(parent) &&
           memcmp(child->id + 8, parent->id, 8) == 0;
}

/* --- --if-empty --- */

/* Fill the empty directory with a state that was read from an archive
 * (archive_search.h). The result is a new cluster with member 1 at `url`. */
MUST_CHECK int seat_dir_restore(struct seat_dir *d, const char *url,
                                const struct archive_state *s,
                                struct errmsg *em);

#endif /* SRC_AUTOPILOT_DIRECTORY_H */
