/* Damages the memory of a node (see sim_corruption.h). Like faulty hardware, we
 * bypass the store's interface and change the bytes in place. */

#include "tests/lib/sim_corruption.h"

#include "proto/command.h"
#include "src/base/text.h"
#include "src/kv/alarms.h"
#include "src/kv/kvstore.h"
#include "src/machine/machine.h"
#include "src/node/propose.h"
#include "tests/lib/asserts.h"

void sim_flip_bit(struct sim_cluster *c, uint64_t id, const char *key)
{
    struct bytes value;

    assert_true(
        kvstore_get(machine_store(c->nodes[id].node), text_bytes(key), &value));
    *(uint8_t *)(uintptr_t)value.data ^= 1;
}

void sim_set_corrupt(struct sim_cluster *c, uint64_t id, bool is_on)
{
    struct command alarm = {.kind = COMMAND_ALARM,
                            .alarm = {id, ALARM_CORRUPT, is_on}};

    assert_true(propose_command(c->nodes[sim_elect(c)].node, &alarm));
    sim_settle(c);
}
