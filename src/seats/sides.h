/* Groups the contacts by their histories, so that verdict.h can compare these.
 *
 * We *heed* a node if it is in our --members, and its own list is much like
 * ours. A node with a list of other machines is a *stranger*: it has only got
 * one of our addresses. We never join, obey or mark a stranger, and its seat
 * counts as lost. A member of our own history is no stranger, whatever it
 * lists.
 *
 * All functions go by contact_shown, so a kept report counts like a response.
 */

#ifndef SRC_SEATS_SIDES_H
#define SRC_SEATS_SIDES_H

#include "src/seats/contacts.h"
#include "src/seats/verdict.h"

/* Return whether `r`, a report of another node, is that of a stranger. */
bool sides_is_stranger(const struct contacts *all, const struct seat_report *r);

/* Return whether we heed `c`, and it shows a history that has parted from `r`.
 */
bool sides_is_rival(const struct contacts *all, const struct contact *c,
                    const struct seat_report *r);

/* Return the history of `r`, which must have one. It is valid until a contact
 * changes. */
struct side sides_of(const struct contacts *all, const struct seat_report *r);

/* Return on how many machines we find the history of `r` ourselves, as for
 * seat_report.n_present. */
uint64_t sides_count_present(const struct contacts *all,
                             const struct seat_report *r);

/* Compare the histories of two reports that have parted. */
enum outcome sides_judge(const struct contacts *all,
                         const struct seat_report *r,
                         const struct seat_report *other);

/* Return the first rival against which `r` does not win, or NULL. */
const struct contact *sides_find_obstacle(const struct contacts *all,
                                          const struct seat_report *r);

/* Return a contact whose history has no obstacle, or NULL if there is none. */
const struct contact *sides_find_winner(const struct contacts *all);

/* Return whether the rival `c` has writes that `r` lacks, or may have some. */
bool sides_would_lose(const struct contacts *all, const struct contact *c,
                      const struct seat_report *r);

/* Return whether a node that answers on the line of `r` serves clients. */
bool sides_is_serving(const struct contacts *all, const struct seat_report *r);

/* Return a rival of `r` that serves clients, and that a recovery of `r` would
 * stop; or NULL. A rival that does not list `r` would never notice. */
const struct contact *sides_find_serving_rival(const struct contacts *all,
                                               const struct seat_report *r);

#endif /* SRC_SEATS_SIDES_H */
