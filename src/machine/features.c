/* Tells whether the users in the log have been loaded. */

#include "src/kv/users.h"
#include "src/machine/state.h"

bool machine_has_loaded_users(const struct raftnode *rn)
{
    const struct kv_machine *m = machine_of(rn);

    return raftnode_applied(rn).index >= m->users_until ||
           kvstore_has_users_on(m->store);
}
