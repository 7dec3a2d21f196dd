/* Goal: any times and steps in the metadata of a snapshot are ignored, or can
 * be used. Method: restore them from three parts of the input, and look them
 * up. The last part also serves as the records of leases. */

#include "src/machine/state.h"
#include "src/node/state.h"
#include "tests/fuzz/lib/fuzz.h"

#define REVISION 100

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    struct fuzz_input in = {data, len};
    struct bytes origins = fuzz_take(&in, fuzz_byte(&in));
    struct bytes doubts = fuzz_take(&in, fuzz_byte(&in));
    struct bytes steps = fuzz_take(&in, in.left);
    struct raft_snapshot *snap = raft_snapshot_new();
    struct raftnode rn = {.machine = machine_new(&(struct machine_config){0})};
    struct kv_machine *m = machine_of(&rn);
    struct history_step step;

    if (revision_times_decode(&m->times.origins, origins, doubts)) {
        fuzz_use_number(revision_times_at(&m->times.origins, 50).first != NULL);
        revision_times_set_time(&m->times.origins, 60, 1, REVISION);
    }
    kvstore_begin_revisions(m->store);
    kvstore_skip_to(m->store, REVISION);
    machine_count_points(&rn);
    snap->steps = fuzz_copy(steps);
    snap->steps_len = (uint32_t)steps.len;
    steps_restore(m, snap);
    if (machine_next_step(&rn, machine_oldest_point(&rn), &step) == 1) {
        fuzz_use(step.users);
    }
    (void)kvstore_grant(m->store, 1, 60);
    snap->term = 1;
    snap->leases = fuzz_copy(steps);
    snap->leases_len = (uint32_t)steps.len;
    lease_records_restore(m, snap);
    fuzz_use_number(kvstore_lease_record(m->store, 1).left_ms);
    parent_adopt(m, steps);
    fuzz_use_number(m->parent.value.point.sum);
    raft_snapshot_unref(snap);
    rn.machine.free(m);
    return 0;
}
