/* Lists of seats. A seat is a peer URL. Each directory that ever sits there is
 * a member with a new id (waiting.h). */

#ifndef SRC_SEATS_LIST_H
#define SRC_SEATS_LIST_H

#include "src/base/buf.h"
#include "src/base/err.h"

/* A seat of --members has no id. A member has no name, and its URL is empty if
 * it is unknown. The texts are owned, and never NULL. */
struct seat {
    char *url; /* as addr_print_url prints it */
    char *name;
    uint64_t id;
    bool is_voter;
};

struct seat_list {
    struct seat *items;
    size_t n;
};

/* Parse "[NAME=]URL,..." and sort it by URL, with db9 before db10. The default
 * name is the host, with the port if the host occurs twice. Returns ERR_INVALID
 * with an empty list. */
MUST_CHECK int seat_list_parse(const char *text, struct seat_list *out,
                               struct errmsg *em);
void seat_list_release(struct seat_list *l);

/* Append a seat with copies of the texts. Returns the new item. */
struct seat *seat_list_add(struct seat_list *l, const char *url,
                           const char *name);

/* Return the seat with this URL or id, or NULL. */
const struct seat *seat_list_find(const struct seat_list *l, const char *url);
const struct seat *seat_list_find_id(const struct seat_list *l, uint64_t id);

/* Return the name of the seat at `url`, or `url` if it is not listed. */
const char *seat_list_name(const struct seat_list *l, const char *url);

/* Return a hash of the URLs, which is never 0. */
uint64_t seat_list_hash(const struct seat_list *l);
void seat_list_print(const struct seat_list *l, struct buf *out);

#endif /* SRC_SEATS_LIST_H */
