/* Groups the nodes into "sides" that each have one history, so that
 * arbitration.h can decide between them.
 *
 * We "heed" a node, that is take its history into account, if one of us has the
 * other in its --members or as a member. But a node that lists mostly other
 * machines is a "stranger", which just happens to have one of our addresses. We
 * never join a stranger, stop for it or overrule it, and we count the member at
 * its URL as lost. A node that shares our history is never a stranger, whatever
 * it lists.
 *
 * A "rival" is a node that we heed, and whose history conflicts with the one in
 * question.
 *
 * These functions use contact_shown, so a report that split_brain_guard.c has
 * kept counts like a fresh one. */

#ifndef SRC_AUTOPILOT_HISTORY_SIDES_H
#define SRC_AUTOPILOT_HISTORY_SIDES_H

#include "src/autopilot/peer_contacts.h"
#include "src/autopilot/arbitration.h"

/* Return whether `r` comes from an unrelated cluster: its --members lists
 * mostly other machines than ours, and it does not share our history. */
bool sides_is_stranger(const struct contacts *all, const struct seat_report *r);

/* Return whether `c` has a history, and we heed it. */
bool sides_heeds(const struct contacts *all, const struct contact *c);

/* Return whether we heed `c`, and its history conflicts with `r`. */
bool sides_is_rival(const struct contacts *all, const struct contact *c,
                    const struct seat_report *r);

/* Sum up what we know about all nodes that share the history in `r`. The report
 * must have a history. The result is valid until a contact changes. */
struct side sides_of(const struct contacts *all, const struct seat_report *r);

/* Count the machines on which we can see the history in `r` ourselves. Returns
 * 0 unless they include a majority of its voters. */
uint64_t sides_count_present(const struct contacts *all,
                             const struct seat_report *r);

/* Return whether the history in `r` could have a majority of its voters, if all
 * machines that do not answer came back. */
bool sides_may_elect(const struct contacts *all, const struct seat_report *r);

/* Decide whether `r` wins against `other`. Their histories must have
 * diverged. */
enum outcome sides_judge(const struct contacts *all,
                         const struct seat_report *r,
                         const struct seat_report *other);

/* Find the first node that blocks `r`: it has a conflicting history, and `r`
 * does not win against it. Returns NULL if there is none. */
const struct contact *sides_find_obstacle(const struct contacts *all,
                                          const struct seat_report *r);

/* Find a node whose history wins against all conflicting ones. Returns NULL if
 * there is none. */
const struct contact *sides_find_winner(const struct contacts *all);

/* Return whether `c` is a rival of `r` that might lose writes if it had to join
 * the cluster of `r`. */
bool sides_is_loser(const struct contacts *all, const struct contact *c,
                    const struct seat_report *r);

/* Find the first such node. Returns NULL if there is none. */
const struct contact *sides_find_loser(const struct contacts *all,
                                       const struct seat_report *r);

/* Return whether any node with the same history as `r` is serving clients. */
bool sides_is_serving(const struct contacts *all, const struct seat_report *r);

/* Find a rival of `r` that is serving clients. Returns NULL if there is none.
 */
const struct contact *sides_find_serving_rival(const struct contacts *all,
                                               const struct seat_report *r);

#endif /* SRC_AUTOPILOT_HISTORY_SIDES_H */
