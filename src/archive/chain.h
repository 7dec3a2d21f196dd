/* Reads the lines of a history from a point on. It goes through any files that
 * have the current point, so another file can replace a damaged one. */

#ifndef SRC_ARCHIVE_CHAIN_H
#define SRC_ARCHIVE_CHAIN_H

#include "src/archive/histories.h"

struct chain {
    struct histories *all; /* borrowed; NULL if the chain is closed */
    const struct archive_history *h;
    /* The point after the returned lines. Its sum is 0 in the old form. */
    struct point at;
    struct point before; /* value of `at` before the last line or skip */
    int64_t second;      /* latest time of a returned line, or 0 */

    uint8_t *marks;    /* for each file of `h`: how far it was used; owned */
    size_t index;      /* index of the open file in `h`, or SIZE_MAX */
    uint64_t trust;    /* of the open file, or the previous one */
    size_t ahead;      /* the files before this index begin before `at` */
    bool has_searched; /* the previous file lacked `at` */
    bool is_listed;    /* chain_skip_all was called */
    struct file_lines lines;
    int64_t reached_at;  /* another process was at its end by then; or 0 */
    int64_t not_before;  /* earliest time of the next lines, or 0 */
    bool is_joined;      /* the open file has reached `at` */
    struct line users;   /* time and revision of the last users */
    size_t users_folder; /* folder of `users` */

    struct errmsg damage; /* about the first file that was damaged, or empty */
    /* The lines contradict a checksum or the store, and no other file has
     * continued them. */
    bool is_wrong;
};

void chain_open(struct chain *c, struct histories *all, size_t history,
                struct point from);
void chain_close(struct chain *c);

/* Get the next line, with corrected times. It is borrowed until the next call.
 * A LINE_BEGIN shows that another file begins, which repeats an incomplete
 * revision. Returns false if no file leads further. */
bool chain_next(struct chain *c, struct line *out);

/* Reject the last line, because it does not fit to the earlier ones. The next
 * line is from another file. */
void chain_reject(struct chain *c);

/* After the last line: return the time up to which nothing else has happened,
 * or 0. */
int64_t chain_until(const struct chain *c);

/* Go to the last line, and return chain_until as a restore from h->dir would
 * find it. Reads a file only if it is marked as bad, or if names do not show
 * whether it continues the chain, or that time. */
int64_t chain_skip_all(struct chain *c);

/* Return when a history reached the point `to`, by its lines from `from` on, or
 * 0 if they do not show it. */
int64_t chain_second_of(struct histories *all, size_t history,
                        struct point from, struct point to);

#endif /* SRC_ARCHIVE_CHAIN_H */
