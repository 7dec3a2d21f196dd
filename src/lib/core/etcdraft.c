/* Implements raft_version and rawnode_apply_conf_entry (see etcdraft.h). We
 * also check at compile time that the limits in the public header match the
 * limits that the core uses. */

#include "src/lib/core/etcdraft.h"

#include "src/base/bounds.h"
#include "src/raft/confchange.h"

static_assert(RAFT_ENTRY_SIZE_MAX == ENTRY_SIZE_MAX, "as the core has it");
static_assert(RAFT_MEMBERS_MAX == MEMBERS_MAX, "as the core has it");
static_assert(RAFT_MESSAGE_ENTRIES_MAX == PEER_APPEND_ENTRIES_MAX,
              "as the core has it");

const char *raft_version(void)
{
    return RAFT_VERSION;
}

int rawnode_apply_conf_entry(struct rawnode *raw, const struct raft_entry *e,
                             struct conf_state *cs)
{
    struct conf_change_v2 cc;
    int rc = conf_change_of_entry(e, &cc);

    *cs = (struct conf_state){};
    if (rc == 1) {
        rawnode_apply_conf_change_v2(raw, &cc, cs);
        conf_change_v2_release(&cc);
    }
    return rc;
}
