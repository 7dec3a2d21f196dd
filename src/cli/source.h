/* The archive or the backup from which a command reads a state.
 *
 * Users name both in the same place, as a path or an s3:// URL. We find out
 * which it is, and load either into a struct archive_state, so that most
 * commands don't have to tell them apart. */

#ifndef SRC_CLI_SOURCE_H
#define SRC_CLI_SOURCE_H

#include "src/backup/backup_state.h"
#include "src/cli/archive_moment.h"

struct source {
    const struct command_line *c;
    struct archive_query query; /* query.dir is the path or URL */
    bool is_backup;
    /* Where a temporary copy of a backup goes. The caller may change this. */
    const char *scratch_dir;

    /* If a bucket would not show us whether the URL is a single file, we try it
     * as an archive. This is the error of that request, or 0. */
    int unread_rc;
    struct errmsg unread;

    /* These are set by source_read. For a backup, `state` has the store and its
     * revision, `state.until` is the time of the backup, and `backup` has the
     * other facts. */
    struct archive_state state;
    struct backup_state backup;
};

/* Find out what the first word of `c`, or its --from, names. This asks a bucket
 * if necessary, but loads nothing. */
void source_open(struct source *s, const struct command_line *c);
void source_close(struct source *s);

/* Load the state that the command's --at or --to selects, or else the last one.
 * A backup has only one state, so we refuse any other moment. If an archive
 * offers other states, this prints them as archive_moment_report does. */
MUST_CHECK int source_read(struct source *s, struct errmsg *em);

/* Call this with the result of reading the source as an archive. If there is no
 * archive, and a backup of that name could not be read, `em` gets that reason
 * instead. Returns the error that `em` describes, or `rc` if it is not one. */
MUST_CHECK int source_explain(const struct source *s, int rc,
                              struct errmsg *em);

/* Append which state was read, such as "revision 7, from a backup of TIME". */
void source_describe(const struct source *s, struct buf *b);

/* Return the last time at which we know that the state was current, in seconds
 * since 1970, or 0 if it is unknown. */
int64_t source_time(const struct source *s);

/* Append a sentence with that time, and with how long ago it was. */
void source_put_age(const struct source *s, struct buf *b);

#endif /* SRC_CLI_SOURCE_H */
