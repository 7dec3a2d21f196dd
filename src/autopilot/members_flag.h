/* Parses and searches lists of nodes, such as --members.
 *
 * We call each peer URL in such a list a "seat". A seat outlasts its members:
 * if the disk at that URL is replaced, the node there joins again with a new
 * member id (supervisor.h). */

#ifndef SRC_AUTOPILOT_MEMBERS_FLAG_H
#define SRC_AUTOPILOT_MEMBERS_FLAG_H

#include "src/base/buf.h"
#include "src/base/err.h"

/* An entry of --members, or a member of a cluster. Entries of --members have no
 * id. Members have an empty name, and an empty URL if it is unknown. The
 * strings are owned, and never NULL. */
struct seat {
    char *url; /* in the format of addr_print_url */
    char *name;
    uint64_t id;
    bool is_voter;
};

struct seat_list {
    struct seat *items;
    size_t n;
};

/* Parse "[NAME=]URL,..." and sort the entries by URL, with db9 before db10. An
 * entry without a name is named after its host, plus the port if the host
 * occurs twice. On error, we return ERR_INVALID and leave the list empty. */
MUST_CHECK int seat_list_parse(const char *text, struct seat_list *out,
                               struct errmsg *em);
void seat_list_release(struct seat_list *l);

/* Append an entry and return it. The strings are copied. */
struct seat *seat_list_add(struct seat_list *l, const char *url,
                           const char *name);

/* Return the entry with this URL or id, or NULL. */
const struct seat *seat_list_find(const struct seat_list *l, const char *url);
const struct seat *seat_list_find_id(const struct seat_list *l, uint64_t id);

/* Return the name of the entry for `url`, or `url` itself if there is none. */
const char *seat_list_name(const struct seat_list *l, const char *url);

/* Return a hash of the list's URLs. The result is never 0. */
uint64_t seat_list_hash(const struct seat_list *l);
void seat_list_print(const struct seat_list *l, struct buf *out);

#endif /* SRC_AUTOPILOT_MEMBERS_FLAG_H */
