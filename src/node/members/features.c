/* Decides whether the cluster may use a feature (proto/features.h).
 *
 * A connected member tells us its release in its hello. For any other member we
 * go by the record that a leader has written to the log (attributes.c), so the
 * answer does not change when a member goes down.
 *
 * The record can be wrong if a member is downgraded while it is down. We accept
 * that, because we cannot stop an operator from downgrading after the feature
 * was used either. */

#include "proto/features.h"

#include "proto/hello.h"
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

/* Check whether the member `id` supports a feature. Returns NULL if we may use
 * the feature with it, and otherwise the reason why not. */
static const char *objection(const struct raftnode *rn, uint64_t id,
                             const struct feature_row *feature)
{
    struct abilities a;
    bool is_connected = members_get_abilities(rn, id, &a);

    if (a.release == 0) {
        return feature->if_unknown == IF_UNKNOWN_USE
                   ? NULL
                   : "is not connected, and its release is unknown";
    }
    if (a.release >= feature->release) {
        return NULL;
    }
    return is_connected ? "runs an older release"
                        : "is not connected, and last ran an older release";
}

bool members_can(const struct raftnode *rn, enum feature f, char *why)
{
    const struct feature_row *feature = feature_row(f);

    for (size_t i = 0; i < roster_size(&rn->roster); i++) {
        uint64_t id = roster_at(&rn->roster, i).id;
        const char *reason = id == rn->id ? NULL : objection(rn, id, feature);

        if (reason == NULL) {
            continue;
        }
        if (why != NULL) {
            (void)snprintf(why, LEVEL_TEXT_MAX,
                           "%s need all members, and member %.64s %s",
                           feature->text, raftnode_name(rn, id).text, reason);
        }
        return false;
    }
    return true;
}
