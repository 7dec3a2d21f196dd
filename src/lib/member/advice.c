/* Adds advice to a node's error messages, telling the users of this library
 * what to do. src/base/advice.h explains each situation. */

#include "src/lib/member/state.h"

#define REPLACE                                                                \
    "remove this member from its group, and add a new one with another id "    \
    "and an empty directory"
#define JOIN_OR_REPLACE                                                        \
    "if this member is new, start it with an empty directory and no list of "  \
    "members, and add it to the group. If it has lost its data, " REPLACE

#define CORRECT_LIST "correct the list of members"
#define CHECK_OTHERS                                                           \
    "check that the other members run, and that this member was added to its " \
    "group"

/* What the operator should do in each situation. If a situation is not listed,
 * we give no advice. */
static const char *const ADVICE[] = {
    [SITUATION_OTHER_OWNER] = "each member needs a directory of its own",
    [SITUATION_HALF_RESTORED] = "repeat etcdraft_member_restore",
    [SITUATION_HALF_RECOVERED] = "repeat etcdraft_member_recover",
    [SITUATION_LOG_LOST] = "put the files back. If they are lost, " REPLACE,
    [SITUATION_LOG_DAMAGED] = REPLACE
    ". If it is the only member, keep its files and restore a backup",
    [SITUATION_LOG_CUT_OFF] = "put the files back. If they are lost, " REPLACE,
    [SITUATION_LOG_TOO_SHORT] = "if files were deleted, " REPLACE,
    [SITUATION_LOG_MOVED] =
        "put the directory back before you stop this program",
    [SITUATION_ENTRIES_LOST] = REPLACE,
    [SITUATION_SET_BACK] =
        "open this member with its newest data. If that is lost, " REPLACE,
    [SITUATION_ENTRIES_DIFFER] = "keep a copy of this directory. Then " REPLACE,
    [SITUATION_FOUNDER_MISSING] =
        "start all initial members. For a new, empty group without some of "
        "them, start the others with empty directories and a list of only "
        "themselves",
    [SITUATION_OLDER_MEMBER] =
        "to add this member to that group, start it with a new id, an empty "
        "directory and no list of members",
    [SITUATION_SECOND_CLUSTER] = JOIN_OR_REPLACE,
    [SITUATION_SECOND_CLUSTER_VOTED] = REPLACE,
    [SITUATION_FOUNDERS_DIFFER] =
        REPLACE ". If the group has no data yet, you can instead start all "
                "initial members with the same list and empty directories",
    [SITUATION_DATA_OF_ONE_MEMBER] = CORRECT_LIST,
    [SITUATION_MEMBERS_NOT_ADDED] = CORRECT_LIST,
    [SITUATION_URLS_UNKNOWN] = CORRECT_LIST,
    [SITUATION_URL_DIFFERS] = CORRECT_LIST,
    [SITUATION_JOINING_WITHOUT_LEADER] = CHECK_OTHERS,
    [SITUATION_JOINING_WITHOUT_VOTE] = CHECK_OTHERS,
    [SITUATION_NODE_OF_OLDER_CLUSTER] = JOIN_OR_REPLACE,
    [SITUATION_URL_OF_OTHER_CLUSTER] =
        CORRECT_LIST ". If that member has recovered the group, add this one "
                     "to it with an empty directory",
    [SITUATION_URL_OF_NEW_CLUSTER] = CORRECT_LIST,
    [SITUATION_URL_OF_OLDER_CLUSTER] = CORRECT_LIST,
    [SITUATION_NOT_A_PEER_PORT] = CORRECT_LIST,
    [SITUATION_ID_DIFFERS] = "check the id and the address with which this "
                             "member was listed or added",
    [SITUATION_TLS_DIFFERS] =
        "set the options for TLS on all members, or on none",
    [SITUATION_SENDER_NOT_ADDED] = "add it to the group",
    [SITUATION_COPY_IS_RUNNING] = "each member needs a directory of its own",
};

static void complete_text(void *, enum situation s, int rc, struct errmsg *em)
{
    const char *advice = (size_t)s < ARRAY_LEN(ADVICE) ? ADVICE[s] : nullptr;

    if (rc == ERR_LOCKED) {
        advice = ADVICE[SITUATION_OTHER_OWNER];
    }
    if (advice != nullptr) {
        (void)errmsg_add_advice(em, rc, ": %s", advice);
    }
}

struct advisor member_advisor(void)
{
    return (struct advisor){nullptr, complete_text};
}
