/* The histories in an archive.
 *
 * A history is one sequence of revisions. Each member of a cluster writes it to
 * a folder of its own (folder.h), so several folders have the same history.
 *
 * A cluster usually has one history. But a copy of a machine, or a machine that
 * was set back to an old state, writes another history with the same cluster
 * id. Therefore folders are compared by their changes, not only by this id. */

#ifndef SRC_ARCHIVE_HISTORIES_H
#define SRC_ARCHIVE_HISTORIES_H

#include "src/archive/folder.h"
#include "src/archive/folder_info.h"

#define NO_HISTORY SIZE_MAX

/* A moment: the beginning of `second`, counted from 1970. If that is 0, the
 * state after `revision`. If both are 0, the last state. */
struct archive_moment {
    int64_t second;
    uint64_t revision;
};

/* The archive folder of one member, with bases and changes of keys. */
struct history_folder {
    char *dir;
    struct folder files;
    struct folder_info about;
    uint64_t revision; /* last revision */
    int64_t second;    /* all changes before this time are in the folder */
    int64_t began;     /* earliest time in the folder's files; 0 if unknown */
    int64_t seen;      /* latest time in the folder's files; 0 if unknown */
    bool has_rest;     /* has changes after `revision` that cannot be read */
    bool is_named;     /* the opened path is this folder or a parent of it */
    bool lacks_about;  /* had an about.json, which is lost or unreadable */
    size_t history;    /* index in histories.items */
};

struct archive_history {
    char *dir;                          /* path to restore this history from */
    char cluster[CLUSTER_ID_TEXT_SIZE]; /* empty if unknown */
    const char *name;                   /* name of the cluster, or NULL */
    size_t folder;     /* index of the folder with the most revisions */
    size_t parent;     /* history that this one continues, or NO_HISTORY */
    size_t family;     /* index of the oldest ancestor */
    int64_t began;     /* start time; 0 if unknown */
    int64_t seen;      /* latest time in the history's files; 0 if unknown */
    uint64_t first;    /* revision after which this history begins */
    uint64_t shared;   /* last revision that `parent` also has; 0 if unknown */
    uint64_t revision; /* last revision */
    int64_t second;    /* all changes before this time are in the archive */
    bool has_rest;     /* has changes after `revision` that cannot be read */
    bool is_named;     /* the opened directory contains this history */
};

struct histories {
    struct vfs *fs;
    struct history_folder *folders; /* those with the most revisions first */
    size_t n_folders;
    size_t folders_cap;
    struct archive_history *items;
    size_t n;
    size_t cap;
    char *unread;     /* first cluster that cannot be read, or NULL; owned */
    struct buf notes; /* texts about problems, each with a newline */
};

/* Find the changes that were archived in `dir`: a whole archive, one cluster,
 * or the folder of one member. Also finds the older clusters from which these
 * were restored. Returns 0 even if nothing was found, or -errno. *out must be
 * released in all cases. */
MUST_CHECK int histories_open(struct vfs *fs, const char *dir,
                              struct histories *out);
void histories_release(struct histories *all);

/* Return the folder of the member with the lowest id above `id`, or NULL. Skips
 * members without a known URL. If a member has several folders, returns the one
 * with the most revisions. */
const struct history_folder *histories_next_member(const struct histories *all,
                                                   size_t history, uint64_t id);

/* Append a space and the members as ID=URL,... Appends nothing if no URL is
 * known. */
void histories_print_members(const struct histories *all, size_t history,
                             struct buf *b);

/* Append a short description of a history. */
void histories_print(const struct histories *all, size_t history,
                     struct buf *b);

/* Return whether `next` replaced `h`: both are from the same original cluster,
 * and `next` began after the end of `h`. Both are indexes in all->items. */
bool histories_are_in_turn(const struct histories *all, size_t h, size_t next);

/* Find the histories that probably contain the state at the moment `at`. Sets
 * may[i] to whether history i does, and returns the number of such
 * histories. */
size_t histories_find(const struct histories *all,
                      const struct archive_moment *at, bool *may);

#endif /* SRC_ARCHIVE_HISTORIES_H */
