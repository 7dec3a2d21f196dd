/* Goal: any times and steps in the metadata of a snapshot are ignored, or can
 * be used. Method: restore them from three parts of the input, and look them
 * up. The last part also serves as the records of leases, both in the metadata
 * and as the table in the preface. */

#include "src/base/buf.h"
#include "src/machine/state.h"
#include "src/node/state.h"
#include "tests/fuzz/lib/fuzz.h"

#define REVISION 100

static int append_piece(void *arg, struct bytes piece)
{
    return buf_append(arg, piece.data, piece.len);
}

static int64_t read_input(void *ctx, uint8_t *p, size_t len, struct errmsg *em)
{
    struct fuzz_input *in = ctx;
    struct bytes piece = fuzz_take(in, min_size(len, in->left));

    (void)em;
    if (piece.len > 0) {
        memcpy(p, piece.data, piece.len);
    }
    return (int64_t)piece.len;
}

static bool check_record(void *arg, const struct kv_lease *lease)
{
    (void)arg;
    ASSERT(lease->record.left_ms <= lease->ttl * 1000);
    return true;
}

/* Read `table` beside a content with about as many leases as it describes. */
static void read_lease_table(struct bytes table)
{
    struct kvstore *s = kvstore_new(0);
    struct buf written = {0};

    kvstore_begin_revisions(s);
    for (size_t i = 1; i <= table.len / LEASE_LEFT_SIZE; i++) {
        (void)kvstore_grant(s, (int64_t)i, i);
    }
    struct kv_view *view = kvstore_freeze(s);
    int rc = kv_view_write(view, append_piece, &written);
    struct kv_content *content = kv_content_new(s);
    struct fuzz_input data = {written.data, written.len};
    struct fuzz_input in = {table.data, table.len};

    ASSERT(rc == 0);
    kv_view_free(view);
    rc = kv_content_read_from(content, read_input, &data, NULL);
    ASSERT(rc == 0);
    rc = kv_content_read_lease_table(content, table.len, 1, read_input, &in,
                                     NULL);
    ASSERT(rc == 0);
    kvstore_adopt(s, content);
    kvstore_each_lease(s, check_record, NULL);
    buf_release(&written);
    kvstore_free(s);
}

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
    lease_checkpoints_restore(m, snap);
    fuzz_use_number(
        kv_lease_of_timer(kvstore_lease_timer(m->store, 1)).record.left_ms);
    read_lease_table(steps);
    parent_adopt(m, steps);
    fuzz_use_number(m->parent.value.point.sum);
    raft_snapshot_unref(snap);
    rn.machine.free(m);
    return 0;
}
