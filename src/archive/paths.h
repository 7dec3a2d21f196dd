/* Proves which files of one cluster lie on one path of points.
 *
 * The points of a cluster form a tree, in which a copy of a machine, or one
 * that was set back, begins a branch. Each leaf is the end of a history, which
 * has all files on the way to it. Histories therefore share the files from
 * before their fork. A file in which they fork is in both, but *cut* in one. */

#ifndef SRC_ARCHIVE_PATHS_H
#define SRC_ARCHIVE_PATHS_H

#include "src/archive/histories.h"

/* Add a history to all->items for each leaf of the `n` files, the longest
 * first. They have the new form, and are sorted by history_files_order. */
void paths_find(struct histories *all, struct history_file *files, size_t n);

/* Return whether a file of `a` proves that it is another history than `b`. */
bool paths_differ(struct histories *all, const struct archive_history *a,
                  const struct archive_history *b);

/* Add a history without files that ends with `last`. */
struct archive_history *paths_new(struct histories *all,
                                  const struct history_file *last);

/* Remove a history, which moves the later ones. */
void paths_remove(struct histories *all, size_t history);

/* Return a history from `first` on that has all of `f`, other than `but`. */
size_t paths_with(const struct histories *all, size_t first,
                  const struct history_file *f, size_t but);

/* Add a copy of `f`, unless `h` has that much of it. Call paths_sort next. */
bool paths_add(struct archive_history *h, const struct history_file *f);
void paths_sort(struct archive_history *h);

/* Return the last revision of `h` in each folder. The caller owns the array. */
uint64_t *paths_reach(const struct histories *all,
                      const struct archive_history *h);

/* Compare two files for qsort, by their first revision and then by time. */
int history_files_order(const void *a, const void *b);

#endif /* SRC_ARCHIVE_PATHS_H */
