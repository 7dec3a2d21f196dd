/* One call of archive_read. These files share it:
 *
 *   query.c        replays the runs that claim the moment
 *   change_list.c  passes the changes to archive_query.cb
 *   objections.c   reasons not to answer with the run that was chosen
 *   refusals.c     errors that list what can be read instead
 */

#ifndef SRC_ARCHIVE_READING_H
#define SRC_ARCHIVE_READING_H

#include "src/archive/choice.h"
#include "src/archive/replayer.h"

struct reading {
    const struct archive_query *q;
    const struct runs *all;
    struct choice choice;
    struct replayer replay;    /* of the run that answers */
    const struct run *skipped; /* a later run that has no base, or NULL */
    struct archive_state *out;
    bool is_listing; /* `raftexample archive` reads every history in turn */

    bool has_passed;  /* q->cb has received a change */
    bool lacks_lines; /* a replay has ended before its moment */
    bool lacks_times; /* a file that decides the moment could not be read */
    bool lacks_base;  /* a run had no state to begin with */
};

/* --- change_list.c --- */

/* Pass the changes that lead to r->replay.run to q->cb, and leave the last
 * state in r->replay. Errors are those of archive_read. */
MUST_CHECK int reading_list_changes(struct reading *r, struct errmsg *em);

/* --- objections.c --- */

/* Refuse to answer with `run` if it ends with a plain file, or if hidden files
 * may have a newer state. The run leads up to `revision`, and shows that this
 * state was current until the time `until`. */
MUST_CHECK int reading_check_run(struct reading *r, const struct run *run,
                                 uint64_t revision, int64_t until,
                                 struct errmsg *em);

/* No run has the requested moment. If hidden files may have it, return their
 * error. Otherwise return ERR_NOT_FOUND, and leave `em` as it is. */
int reading_blame_hidden(const struct reading *r, struct errmsg *em);

/* --- refusals.c ---
 *
 * Each adds choices to r->out, and returns ERR_NOT_FOUND unless hidden files
 * are to blame. */

/* The selected runs lack the requested moment. */
int reading_refuse_moment(const struct reading *r, struct errmsg *em);

/* Any of these runs may be meant. */
int reading_refuse_choice(const struct reading *r, const struct run_set *runs,
                          struct errmsg *em);

/* It is unknown which changes were made before the requested time. Suggests the
 * states before and after these changes. */
int reading_refuse_doubt(const struct reading *r, const struct doubt *d,
                         struct errmsg *em);

/* The state at q->since had changes that the restore of `run` has left out. */
int reading_refuse_lost(const struct reading *r, const struct run *run,
                        struct errmsg *em);

/* `run` ends with the file `plain`, which the user has not named. */
int reading_refuse_plain(const struct reading *r, const struct run *run,
                         const struct catalog_file *plain, struct errmsg *em);

/* The hidden file `newer` may follow `revision`, the last one of `run` that we
 * can read. */
int reading_refuse_hidden(const struct reading *r, const struct run *run,
                          uint64_t revision, const struct archive_file *newer,
                          struct errmsg *em);

/* The user may have meant a cluster whose files this process cannot list. */
int reading_refuse_unread(const struct reading *r, struct errmsg *em);

#endif /* SRC_ARCHIVE_READING_H */
