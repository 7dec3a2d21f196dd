/* `import --prune` deletes the keys under a prefix that are not in the imported
 * file.
 *
 * The import first tells us all keys in its file. import_prune_survey then
 * lists the prefix in the cluster, and remembers which keys to delete. After
 * the import has written its keys, we delete exactly those, unless they have
 * changed.
 *
 * The prefix matches all its spellings, that is, all ways to percent-encode it
 * (src/cli/common/key_prefix.h). But we compare keys byte by byte, because that
 * is how an import writes them. So if the file has "/my keys/a", we delete
 * /my%20keys/a, which could otherwise hide the new value from some clients.
 *
 * We never delete a key that has a lease. It is often a lock, whose owner would
 * go on working, and an undo would not bring it back. */

#ifndef SRC_CLI_COPIES_IMPORT_PRUNE_H
#define SRC_CLI_COPIES_IMPORT_PRUNE_H

#include "src/base/buf.h"
#include "src/base/err.h"

struct command_line;
struct import_notes;
struct import_prune; /* opaque */

/* Prepare to prune the prefix c->prune. `c` is borrowed, and must outlive the
 * result. */
struct import_prune *import_prune_new(const struct command_line *c);
void import_prune_free(struct import_prune *p); /* `p` may be NULL */

/* Record that `key` is in the file, so that we won't delete it. Keys outside
 * the prefix are allowed. */
void import_prune_keep(struct import_prune *p, struct bytes key);

/* Find the keys to delete. Changes nothing in the cluster. Returns ERR_REFUSED
 * if the file or the prefix looks like a mistake, ERR_STOPPED after a signal,
 * or an error of cluster_call. */
MUST_CHECK int import_prune_survey(struct import_prune *p,
                                   const struct import_notes *notes,
                                   struct errmsg *em);

/* Return how many keys import_prune_survey has chosen to delete. */
uint64_t import_prune_count(const struct import_prune *p);

/* Print the names of up to `n_max` keys that would be deleted. */
void import_prune_list(const struct import_prune *p, size_t n_max);

/* For a dry run, print all the keys that we would delete, and their number. */
void import_prune_print_plan(const struct import_prune *p);

/* Append a text such as "delete 2 keys below /a/ that the file lacks". */
void import_prune_put_question(struct buf *b, const struct import_prune *p);

/* Record a revision that the import has written, so that the undo commands that
 * we suggest will cover it. */
void import_prune_note_write(struct import_prune *p, uint64_t revision);

/* Delete the keys, and print the result. If we deleted any, we also print how
 * to undo the import, even after an error. Returns ERR_CHANGED if we had to
 * skip a key because it was written after import_prune_survey. Other errors
 * come from import_batch_send. */
MUST_CHECK int import_prune_delete(struct import_prune *p, struct errmsg *em);

#endif /* SRC_CLI_COPIES_IMPORT_PRUNE_H */
