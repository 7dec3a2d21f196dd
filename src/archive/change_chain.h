/* A chain reads the lines of a run (timelines.h) in order, starting from a
 * given point in the history.
 *
 * Archive files can overlap, for example when several members archive the same
 * changes. We can continue in any file that contains our current position, so a
 * damaged file does no harm if another file has the same lines. */

#ifndef SRC_ARCHIVE_CHANGE_CHAIN_H
#define SRC_ARCHIVE_CHANGE_CHAIN_H

#include "src/archive/legacy_format.h"

struct chain {
    struct catalog *catalog; /* borrowed; NULL if the chain is closed */
    const struct run *run;
    /* Our current position in the history. It advances each time we return a
     * complete revision or a change to users. at.sum is 0 while we read the old
     * format (legacy_format.h), which has no checksums. */
    struct point at;
    struct point before; /* previous value of `at`, for chain_reject */
    int64_t second;      /* highest timestamp in the lines so far, or 0 */

    const struct run_file *file; /* the file we are reading, or NULL */
    struct file_lines lines;
    /* True once we have skipped to our position in the open file, so that its
     * remaining lines are new to us. */
    bool is_joined;
    uint8_t *marks;     /* one enum chain_mark per file in the run; owned */
    bool has_searched;  /* we did not find `at` in the previous file */
    size_t n_announced; /* files we asked to prefetch but have not opened yet */
    struct legacy_users users;

    /* Error message for the first file that we could not read to the end. Empty
     * if there was no such file. */
    struct errmsg damage;
    /* If reading any files failed with -EIO, this is the highest revision that
     * they cover. Otherwise it is 0. */
    uint64_t unread_to;
    /* Set if the lines that we returned turn out to be wrong: either they do
     * not match the file's checksum, or the caller rejected one. Cleared when
     * another file takes us further. */
    bool is_wrong;
};

void chain_open(struct chain *c, struct catalog *catalog, const struct run *run,
                struct point from);
void chain_close(struct chain *c);

/* Read the next line into *out, which stays valid until the next call. Its
 * timestamps are already corrected for any known clock errors. Returns false if
 * no file takes us any further.
 *
 * Whenever we start on a new file, we return a LINE_BEGIN first. If the
 * previous file broke off in the middle of a revision, the caller must discard
 * that revision's lines, because the new file will repeat them. */
bool chain_next(struct chain *c, struct line *out);

/* Call this if the last line could not be applied to the store. The chain goes
 * back to its position before that line, and tries a different file. */
void chain_reject(struct chain *c);

/* Return the time until which the cluster is known to have stayed unchanged, or
 * 0 if unknown. Call this after reading all lines. The result can be later than
 * the last line, because an idle cluster keeps writing empty files. */
int64_t chain_until(const struct chain *c);

#endif /* SRC_ARCHIVE_CHANGE_CHAIN_H */
