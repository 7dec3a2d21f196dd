/* Deletes the keys below a prefix that the file of an import lacks, for
 * `import --prune`.
 *
 * The import first tells us all keys of its file. The survey then lists the
 * prefix in the cluster, and remembers the keys to delete. After the import has
 * written its keys, we delete exactly those, unless they have changed.
 *
 * The prefix stands for all its spellings (key_prefix.h), but we compare keys
 * byte by byte, because that is how an import writes them. If the file has
 * "/my keys/a", we thus delete /my%20keys/a, which could otherwise hide the new
 * value from some clients.
 *
 * We never delete a key that has a lease. It is often a lock, whose owner would
 * go on working, and an undo would not bring it back. */

#ifndef SRC_CLI_IMPORT_PRUNE_H
#define SRC_CLI_IMPORT_PRUNE_H

#include "src/base/buf.h"
#include "src/base/err.h"

struct command_line;
struct import_notes;
struct import_prune; /* opaque */

/* Begin to prune c->prune. `c` is borrowed, and must outlive the result. */
struct import_prune *import_prune_new(const struct command_line *c);
void import_prune_free(struct import_prune *p); /* `p` may be NULL */

/* Note that the file has `key`, which need not be below the prefix. */
void import_prune_keep(struct import_prune *p, struct bytes key);

/* Find the keys to delete. Changes nothing in the cluster. Returns ERR_REFUSED
 * if the file or the prefix looks like a mistake, ERR_STOPPED after a signal,
 * or an error of cluster_call. */
MUST_CHECK int import_prune_survey(struct import_prune *p,
                                   const struct import_notes *notes,
                                   struct errmsg *em);

/* Return the number of keys that the survey has found. */
uint64_t import_prune_count(const struct import_prune *p);

/* Print the names of up to `n_max` keys that would be deleted. */
void import_prune_list(const struct import_prune *p, size_t n_max);

/* Print the names of all these keys, and their number, for a dry run. */
void import_prune_print_plan(const struct import_prune *p);

/* Append a text such as "delete 2 keys below /a/ that the file lacks". */
void import_prune_put_question(struct buf *b, const struct import_prune *p);

/* Note a revision that the import has made, so that the undo includes it. */
void import_prune_note_write(struct import_prune *p, uint64_t revision);

/* Delete the keys, and print the result. If any key was deleted, we also print
 * how to undo the import, even after an error. Returns ERR_CHANGED if we had to
 * leave a key because it was written after the survey. Other errors are those
 * of import_batch_send. */
MUST_CHECK int import_prune_delete(struct import_prune *p, struct errmsg *em);

#endif /* SRC_CLI_IMPORT_PRUNE_H */
