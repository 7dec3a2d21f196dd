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
    for (size_t i = 0; i < roster_size(&rn->roster); i++) {
        uint64_t id = roster_at(&rn->roster, i).id;
        struct hello h = {0};
        bool is_there =
            rn->cfg.level >= 2 && rn->peers.hello(rn->peers.ctx, id, &h);

        if (id != rn->id && !knows(&h)) {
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
    return kvstore_users(machine_store(rn)) != NULL || rn->cfg.level < 2 ||
           all_support(rn, "users and roles", supports_users, why);
}

bool machine_has_loaded_users(const struct raftnode *rn)
{
    const struct kv_machine *m = machine_of(rn);

    return rn->applied >= m->users_until || kvstore_has_users_on(m->store);
}

uint64_t machine_oldest_release(const struct raftnode *rn)
{
    uint64_t oldest = HELLO_RELEASE;

    for (size_t i = 0; i < roster_size(&rn->roster); i++) {
        uint64_t id = roster_at(&rn->roster, i).id;
        struct hello h;

        if (id != rn->id) {
            uint64_t release =
                rn->peers.hello(rn->peers.ctx, id, &h) ? h.release : 4;

            oldest = min_u64(oldest, release);
        }
    }
    return oldest;
}
