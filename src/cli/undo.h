/* The command `undo`: shows what would change, asks for confirmation, and
 * restores the keys. Old values are from the members, an archive
 * (archive_undo.c) or a backup (backup_undo.c). */

#ifndef SRC_CLI_UNDO_H
#define SRC_CLI_UNDO_H

#include "src/cli/changes.h"
#include "src/cli/import_batch.h"
#include "src/cli/key_prefix.h"

struct source;

struct undo {
    const struct command_line *c;
    bool is_from_backup; /* then there is no period */

    /* The name that the user has typed. With --exact, it is `key`, and
     * otherwise `prefix`. undo_execute sets and releases both. */
    struct buf key;
    struct key_prefix prefix;

    /* If there is nothing to undo, `request` must have passed all changes of
     * the period to its filter. */
    struct history_period period;

    /* After a dry run, the revision at which the keys were listed. Otherwise
     * the revision of the first write. */
    uint64_t revision;

    /* Restore the keys, and pass them to `p`. With `is_dry`, change nothing.
     * Fail if a key has changed after the revision p->kept_after, unless that
     * is 0. */
    int (*request)(struct undo *u, bool is_dry, struct history_printer *p,
                   struct errmsg *em);
};

/* Return whether only some of the changes since --to are undone. */
bool undo_is_partial(const struct undo *u);

/* Return whether `key` is one of the keys that the user has named. */
bool undo_covers(const struct undo *u, struct bytes key);

/* Run the command. The caller has set u->c and u->request. */
MUST_CHECK int undo_execute(struct undo *u, struct errmsg *em);

/* Passes the keys of an undo to `p`, and adds their writes to `b` unless that
 * is NULL. */
typedef int undo_keys_cb(struct undo *u, struct history_printer *p,
                         struct import_batch *b, struct errmsg *em);

/* Write the keys of an undo that the command has planned by itself, and set
 * u->revision. */
MUST_CHECK int undo_write(struct undo *u, undo_keys_cb *each_key,
                          struct history_printer *p, struct errmsg *em);

/* Run the command with the backup `s`, which is not read yet. */
MUST_CHECK int undo_from_backup(struct source *s, struct errmsg *em);

#endif /* SRC_CLI_UNDO_H */
