/* Features that not all releases support.
 *
 * Release 0.2 stops at an entry or a snapshot with alarms or users. The first
 * such entry is therefore proposed only when all members support the
 * feature. */

#include "proto/hello.h"
#include "src/kv/users.h"
#include "src/machine/state.h"

static bool supports_alarms(const struct hello *h)
{
    return h->named > 0; /* earlier releases do not send `named` */
}

static bool supports_users(const struct hello *h)
{
    return h->supports_users;
}

static bool all_support(const struct raftnode *rn, const char *what,
                        bool (*knows)(const struct hello *h),
                        char why[LEVEL_TEXT_MAX])
{
    const struct roster *roster = raftnode_roster(rn);

    for (size_t i = 0; i < roster_size(roster); i++) {
        uint64_t id = roster_at(roster, i).id;
        struct hello h = {0};
        bool is_there = raftnode_get_config(rn)->level >= 2 &&
                        raftnode_peer_hello(rn, id, &h);

        if (id != raftnode_id(rn) && !knows(&h)) {
            (void)snprintf(
                why, LEVEL_TEXT_MAX,
                "%s need all members, and member %" PRI_MEMBER " %s", what, id,
                is_there ? "runs an older release" : "is not connected");
            return false;
        }
    }
    return true;
}

bool machine_can_have_alarms(const struct raftnode *rn,
                             char why[LEVEL_TEXT_MAX])
{
    return all_support(rn, "alarms", supports_alarms, why);
}

/* Once there are users, all members support them, because other releases cannot
 * read the log. */
bool machine_can_have_users(const struct raftnode *rn, char why[LEVEL_TEXT_MAX])
{
    return kvstore_users(machine_store(rn)) != NULL ||
           raftnode_get_config(rn)->level < 2 ||
           all_support(rn, "users and roles", supports_users, why);
}

bool machine_has_loaded_users(const struct raftnode *rn)
{
    const struct kv_machine *m = machine_of(rn);

    return raftnode_applied(rn).index >= m->users_until ||
           kvstore_has_users_on(m->store);
}

uint64_t machine_oldest_release(const struct raftnode *rn)
{
    const struct roster *roster = raftnode_roster(rn);
    uint64_t oldest = HELLO_RELEASE;

    for (size_t i = 0; i < roster_size(roster); i++) {
        uint64_t id = roster_at(roster, i).id;
        struct hello h;

        if (id != raftnode_id(rn)) {
            uint64_t release = raftnode_peer_hello(rn, id, &h) ? h.release : 4;

            oldest = min_u64(oldest, release);
        }
    }
    return oldest;
}
