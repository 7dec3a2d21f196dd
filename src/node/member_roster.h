/* The roster lists the members of the cluster with their URLs, names and
 * supported features. It also remembers the ids of removed members. */

#ifndef SRC_NODE_MEMBER_ROSTER_H
#define SRC_NODE_MEMBER_ROSTER_H

#include "proto/capabilities.h"
#include "src/base/common.h"

/* A member. The strings are borrowed from the roster until its next change. */
struct roster_member {
    uint64_t id;
    const char *url;    /* NULL if it is not known */
    bool stays_learner; /* gets no vote until an operator promotes it */
    /* The member announces these itself. They are "" until it has done so. */
    const char *name;
    const char *client_urls; /* separated by commas */
};

/* `items` holds the current members, and `removed` the ids of former members.
 * Both arrays are sorted by id, and no id is in both. A zeroed struct is an
 * empty roster. */
struct roster {
    struct roster_entry *items;
    size_t n;
    size_t cap;
    uint64_t *removed;
    size_t n_removed;
    size_t removed_cap;
};

/* Forget all members, including the removed ones. */
void roster_clear(struct roster *r);
void roster_release(struct roster *r);

/* Add a member, or change its URL. We copy `url`, which may be NULL if it is
 * not known. If the member was removed earlier, we forget that. */
void roster_set(struct roster *r, uint64_t id, const char *url);

/* Set whether a learner has to wait for an operator to promote it. Does nothing
 * if `id` is not a member. */
void roster_set_stays_learner(struct roster *r, uint64_t id, bool stays);

/* Return what the leader tracks about a member (follower_state.h), or NULL if
 * `id` is not a member. The pointer is valid until the members change. */
struct follower *roster_follower(const struct roster *r, uint64_t id);

/* Copy the name and client URLs that a member has announced. Does nothing if
 * `id` is not a member. */
void roster_set_attributes(struct roster *r, uint64_t id, struct bytes name,
                           struct bytes client_urls);

/* Set or get the features that a member supports, as recorded in the log. We
 * return all zeros if nothing is recorded, or if `id` is not a member. */
void roster_set_abilities(struct roster *r, uint64_t id, struct abilities a);
struct abilities roster_abilities(const struct roster *r, uint64_t id);

/* Remove the member and record its id as removed. */
void roster_remove(struct roster *r, uint64_t id);

/* Return the URL of a member, or NULL if it is not known. The string is valid
 * until the members change. */
const char *roster_url(const struct roster *r, uint64_t id);

/* Return the name that a member has announced, or NULL. The string is valid
 * until the roster changes. */
const char *roster_name(const struct roster *r, uint64_t id);

bool roster_has(const struct roster *r, uint64_t id);
bool roster_stays_learner(const struct roster *r, uint64_t id);
bool roster_was_removed(const struct roster *r, uint64_t id);

/* Use these to iterate over the members in ascending order of their ids. `i`
 * must be less than roster_size(r). */
size_t roster_size(const struct roster *r);
struct roster_member roster_at(const struct roster *r, size_t i);

#endif /* SRC_NODE_MEMBER_ROSTER_H */
