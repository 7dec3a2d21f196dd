/* Tells what the members are capable of (proto/capabilities.h), and whether all
 * of them have been upgraded.
 *
 * A connected member tells us its release in its hello. For any other member we
 * go by the record that a leader has written to the log (attributes.c), so the
 * answer does not change when a member goes down. */

#include "proto/capabilities.h"

#include "proto/peer_hello.h"
#include "src/node/members/members.h"
#include "src/node/state.h"

bool members_get_abilities(const struct raftnode *rn, uint64_t id,
                           struct abilities *out)
{
    struct hello h;
    bool is_announced = rn->cfg.level >= CLUSTER_LEVEL_IDENTITY &&
                        raftnode_peer_hello(rn, id, &h) &&
                        hello_release(&h) != 0;

    *out =
        is_announced ? hello_abilities(&h) : roster_abilities(&rn->roster, id);
    return is_announced;
}

/* Return NULL if we know that the member `id` runs `release` or a later one.
 * Otherwise return the end of a sentence that says what we know. */
static const char *objection(const struct raftnode *rn, uint64_t id,
                             uint64_t release)
{
    struct abilities a;
    bool is_connected = members_get_abilities(rn, id, &a);

    if (a.release >= release) {
        return nullptr;
    }
    if (a.release == 0) {
        return "is not connected, and its release is unknown";
    }
    return is_connected ? "runs an older release"
                        : "is not connected, and last ran an older release";
}

bool members_run_release(const struct raftnode *rn, uint64_t release,
                         struct errmsg *why)
{
    ASSERT(release <= HELLO_RELEASE);
    for (size_t i = 0; i < roster_size(&rn->roster); i++) {
        uint64_t id = roster_at(&rn->roster, i).id;
        const char *reason =
            id == rn->id ? nullptr : objection(rn, id, release);

        if (reason != nullptr) {
            (void)errmsg_text(why, 0,
                              "this needs release 0.%" PRIu64
                              " on all members, and member %s %s",
                              release, raftnode_name(rn, id).text, reason);
            return false;
        }
    }
    return true;
}
