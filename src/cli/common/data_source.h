/* A source is the archive or backup that a command reads its data from.
 *
 * Users give either one in the same argument, as a path or an s3:// URL. We
 * find out which it is, and load it into a struct archive_state, so that most
 * commands don't have to tell them apart. */

#ifndef SRC_CLI_COMMON_DATA_SOURCE_H
#define SRC_CLI_COMMON_DATA_SOURCE_H

#include "src/backup/backup_state.h"
#include "src/cli/common/archive_moment.h"

struct source {
    const struct command_line *c;
    struct archive_query query; /* query.dir is the path or URL */
    bool is_backup;
    /* Directory for a temporary copy of the backup. The caller may change
     * it. */
    const char *scratch_dir;
    /* Of a backup, we only load the newest state, unless the caller sets
     * this. */
    bool needs_history;

    /* If we cannot find out whether an S3 URL names a single file, we try it as
     * an archive. We keep the error here in case that fails too. unread_rc is 0
     * if there was no such error. */
    int unread_rc;
    struct errmsg unread;

    /* source_read fills in these two. For a backup, `state` holds the store and
     * its revision, and `state.until` is when the backup was taken. Everything
     * else that we know about it is in `backup`. */
    struct archive_state state;
    struct backup_state backup;
};

/* Find out whether the command's --from, or else its first argument, is a
 * backup or an archive. This may send a request to S3, but does not load the
 * data. */
void source_open(struct source *s, const struct command_line *c);
void source_close(struct source *s);

/* Load the state at the command's --at or --to, or else the last state. A
 * backup has only one state, so we refuse any other time or revision. If an
 * archive lacks the requested state, we print the alternatives with
 * archive_moment_report. */
MUST_CHECK int source_read(struct source *s, struct errmsg *em);

/* Improve the error after a failed attempt to read the source as an archive. If
 * there is no archive, and source_open could not read a backup of that name
 * either, we return that earlier error and put it in `em`. Otherwise we return
 * `rc`. */
MUST_CHECK int source_explain(const struct source *s, int rc,
                              struct errmsg *em);

/* Append which state was read, such as "revision 7, from a backup of TIME". */
void source_describe(const struct source *s, struct buf *b);

/* Return the latest Unix time at which we know that the state was still
 * current, or 0 if unknown. */
int64_t source_time(const struct source *s);

/* Append a sentence that gives source_time, and says how long ago that was. */
void source_put_age(const struct source *s, struct buf *b);

#endif /* SRC_CLI_COMMON_DATA_SOURCE_H */
