/* This file lists the features that only some releases have, and lets us work
 * out which of them a member supports.
 *
 * During an upgrade, members run different releases. If one of them used a
 * feature that another lacks, the other would stop at a log entry that it
 * cannot read, or give different answers. So before we use a feature, we ask
 * members_can (src/node/members/members.h). */

#ifndef PROTO_FEATURES_H
#define PROTO_FEATURES_H

#include "src/base/common.h"

struct hello;

/* Each row gives a feature's identifier, its name for messages, the first
 * release that has it (5 means 0.5), and what we do if a member's release is
 * unknown.
 *
 * We normally wait until we know the release. There are two exceptions:
 *
 * - SPELLINGS lets a member find a key however its URL is escaped. While it is
 *   off, new keys keep their escapes forever, as in "/my%20keys". If we waited,
 *   that would happen in every upgrade from releases 0.4 to 0.7, because their
 *   leaders do not record the members' releases.
 * - A program that sets ONCE uses it for every write. It must be able to write
 *   as soon as a majority of its new group has started. */
#define FEATURES(X)                                                            \
    X(ALARMS, "alarms", 3, IF_UNKNOWN_WAIT)                                    \
    X(USERS, "users and roles", 3, IF_UNKNOWN_WAIT)                            \
    X(MAX_DATA, "limits in the log", 3, IF_UNKNOWN_WAIT)                       \
    X(SPELLINGS, "other spellings of keys", 4, IF_UNKNOWN_USE)                 \
    X(KEY_NAMES, "decoded names of keys", 5, IF_UNKNOWN_WAIT)                  \
    X(ONCE, "writes with the option once", 6, IF_UNKNOWN_USE)

enum feature {
#define X(name, text, release, if_unknown) FEATURE_##name,
    FEATURES(X)
#undef X
};

enum if_unknown {
    IF_UNKNOWN_WAIT,
    IF_UNKNOWN_USE,
};

/* A row of FEATURES. */
struct feature_row {
    const char *text;
    uint64_t release;
    enum if_unknown if_unknown;
};

const struct feature_row *feature_row(enum feature f);

/* What a member is capable of. The member announces this in its hello header
 * (hello.h), and the leader copies it into the log (attributes.h). A field is 0
 * if unknown. */
struct abilities {
    uint64_t release;  /* 5 for release 0.5 */
    uint64_t max_data; /* its limit on the store's size, in bytes */
    uint64_t room;     /* bytes of data that fit into its memory */
    uint64_t disk;     /* bytes of data that fit on its volume */
};

/* Work out which release the sender of `h` runs. Returns 0 if we cannot tell. A
 * node that runs etcd's raftexample counts as release 0.1. */
uint64_t hello_release(const struct hello *h);

struct abilities hello_abilities(const struct hello *h);

#endif /* PROTO_FEATURES_H */
