/* Reads the archived changes of a cluster from the folders of several members.
 * If a folder ends or is damaged, reading continues in another one. */

#ifndef SRC_ARCHIVE_MERGED_H
#define SRC_ARCHIVE_MERGED_H

#include "src/archive/histories.h"

struct merged {
    const struct histories *all; /* borrowed */
    size_t history;
    size_t folder; /* index of the folder that is read */
    bool is_open;
    bool has_lines; /* merged_next has returned a line */
    size_t source;  /* index of the folder with the last returned line */
    struct record_reader lines;
    size_t first;      /* index of the first file that is read in the folder */
    uint64_t begin;    /* revision after which the folder is read */
    uint64_t revision; /* last revision whose changes were all returned */
    int64_t second;    /* time up to which all changes were returned, or 0 */
    /* Time and revision of the last returned list of users, or 0. */
    int64_t users;
    uint64_t users_revision;
    size_t users_folder; /* index of the folder with that list */
    bool has_users;      /* that list is from the open folder */
    uint64_t before;     /* value of `revision` before the last line was read */
    bool has_line;       /* the last call of merged_next returned a line */
    bool *is_over;       /* folders that have nothing after `revision` */
    char *broken;        /* first file that cannot be read, or NULL; owned */
};

/* Begin to read the changes after `revision`. */
void merged_open(struct merged *m, const struct histories *all, size_t history,
                 uint64_t revision);
void merged_close(struct merged *m);

/* Get the next line of the archive, which is borrowed until the next call.
 * Returns false at the end, or if the next change is missing in all folders. */
bool merged_next(struct merged *m, struct line *out);

/* Reject the last line, because an earlier change is missing or different.
 * merged_next then reads the line from another folder. */
void merged_reject(struct merged *m);

#endif /* SRC_ARCHIVE_MERGED_H */
