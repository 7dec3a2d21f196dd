/* Reads the lines of a run from a point on. It goes through any files that have
 * the current point, so another file can replace a damaged one. */

#ifndef SRC_ARCHIVE_CHAIN_H
#define SRC_ARCHIVE_CHAIN_H

#include "src/archive/legacy.h"

struct chain {
    struct catalog *catalog; /* borrowed; NULL if the chain is closed */
    const struct run *run;
    /* The point after the returned lines. Its sum is 0 in the old form. */
    struct point at;
    struct point before; /* value of `at` before the last line */
    int64_t second;      /* latest time of a returned line, or 0 */

    const struct run_file *file; /* the open file, or NULL */
    struct file_lines lines;
    bool is_joined; /* the open file has reached `at` */
    uint8_t *marks; /* for each file of the run: how far it was used; owned */
    bool has_searched;  /* the previous file lacked `at` */
    size_t n_announced; /* files that the depot may still be reading ahead */
    struct legacy_users users;

    struct errmsg damage; /* about the first file that was damaged, or empty */
    /* The last revision in any file that the disk has failed to read, or 0. */
    uint64_t unread_to;
    /* The lines contradict a checksum or the store, and no other file has
     * continued them. */
    bool is_wrong;
};

void chain_open(struct chain *c, struct catalog *catalog, const struct run *run,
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

#endif /* SRC_ARCHIVE_CHAIN_H */
