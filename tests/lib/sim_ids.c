/* Maps simulated machines to member ids (see sim_ids.h). */

#include "tests/lib/sim_ids.h"

#include <inttypes.h>

#include "proto/raftpb.h"
#include "src/base/log.h"
#include "src/base/rng.h"

static enum sim_ids_kind drawn_kind;
static uint64_t ids[SIM_NODES_MAX + 1]; /* by machine; [0] is 0 */

static uint64_t draw_id(struct rng *rng, uint64_t shared)
{
    uint64_t id = rng_next(rng);

    switch (drawn_kind) {
    case SIM_IDS_LOW_16:
        return (id & 0xffff0000) | (shared & 0xffff);
    case SIM_IDS_LOW_32:
        return id << 32 | (shared & UINT32_MAX);
    case SIM_IDS_HIGHEST:
        return UINT64_MAX - id % 16;
    default:
        return id;
    }
}

/* Return whether `id` is reserved by raft, or belongs to a machine below
 * `end`. */
static bool is_taken(uint64_t id, size_t end)
{
    for (size_t i = 0; i < end; i++) {
        if (ids[i] == id) {
            return true;
        }
    }
    return id == RAFT_LOCAL_APPEND_THREAD || id == RAFT_LOCAL_APPLY_THREAD;
}

void sim_ids_draw(enum sim_ids_kind kind, uint64_t seed)
{
    struct rng rng;
    uint64_t shared;

    drawn_kind = kind;
    rng_seed(&rng, seed);
    /* Ids whose shared bits are 0 look like "no member" when shortened. */
    shared = rng_below(&rng, 4) == 0 ? 0 : rng_next(&rng);
    for (size_t i = 1; i <= SIM_NODES_MAX; i++) {
        do {
            ids[i] = draw_id(&rng, shared);
        } while (is_taken(ids[i], i));
    }
}

uint64_t sim_id_of(uint64_t machine)
{
    if (drawn_kind == SIM_IDS_NUMBERS) {
        return machine;
    }
    ASSERT(machine <= SIM_NODES_MAX);
    return ids[machine];
}

uint64_t sim_machine_of(uint64_t id)
{
    if (drawn_kind == SIM_IDS_NUMBERS) {
        return id;
    }
    for (uint64_t machine = 0; machine <= SIM_NODES_MAX; machine++) {
        if (ids[machine] == id) {
            return machine;
        }
    }
    log_fatal(NULL, "no machine has the member id %" PRIu64, id);
}

void sim_ids_sort(size_t n, uint64_t machines[SIM_NODES_MAX])
{
    ASSERT(n <= SIM_NODES_MAX);
    for (uint64_t machine = 1; machine <= n; machine++) {
        size_t rank = 0;

        for (uint64_t other = 1; other <= n; other++) {
            rank += sim_id_of(other) < sim_id_of(machine);
        }
        machines[rank] = machine;
    }
}
