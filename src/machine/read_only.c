/* A read-only state machine (see read_only.h).
 *
 * The node still elects itself and applies its own entries, but none of them
 * changes a key. We skip all periodic work, because it would expire leases and
 * compact the history. */

#include "src/machine/read_only.h"

#include "src/machine/state.h"

/* Maximum number of old key versions that we free in one turn. */
#define TIDY_ITEMS 4096

/* Implements machine.check. We only allow reads. We also refuse to say how long
 * a lease has left, because we do not know. */
static int check_read_only(void *machine, const struct request *req)
{
    (void)machine;
    if (req->kind != REQUEST_READ || req->is_for_write || req->asks) {
        return ERR_READ_ONLY;
    }
    return 0;
}

static void tick_read_only(void *machine)
{
    (void)machine;
}

static void turn_read_only(void *machine)
{
    kvstore_tidy(((struct kv_machine *)machine)->store, TIDY_ITEMS);
}

/* Implements machine.adopt. There is nothing to load: we already have our data,
 * and the snapshot only lists the members. */
static int adopt_read_only(void *machine, const struct raft_snapshot *snap,
                           struct machine_image *image, struct errmsg *)
{
    (void)machine;
    ASSERT(raft_snapshot_data_len(snap) == 0);
    snapshots_free(image);
    return 0;
}

static uint64_t clock_of_read_only(void *ctx)
{
    return (uint64_t)((const struct kv_machine *)ctx)->read_only_second * 1000;
}

static void take_data(struct kv_machine *m, struct read_only_data *data)
{
    ASSERT(data->store != nullptr);
    kvstore_move(m->store, data->store);
    data->store = nullptr;
    revision_times_release(&m->times.origins);
    m->times = (struct time_keeper){
        .origins = data->origins, .clock_ms = clock_of_read_only, .ctx = m};
    revision_times_init(&data->origins);
    m->read_only_second = data->second;
}

struct machine machine_new_read_only(const struct machine_config *cfg,
                                     struct read_only_data *data)
{
    struct machine out = machine_new(cfg);
    struct kv_machine *m = out.ctx;

    take_data(m, data);
    m->shown = data->shown;
    out.check = check_read_only;
    out.first_entry = nullptr;
    out.tick = tick_read_only;
    out.turn = turn_read_only;
    out.adopt = adopt_read_only;
    return out;
}

void machine_extend_read_only(struct raftnode *rn, struct read_only_data *data)
{
    struct kv_machine *m = machine_of(rn);

    ASSERT(data->shown.revision == m->shown.revision);
    take_data(m, data);
}

struct shown_moment machine_shown(const struct raftnode *rn)
{
    return machine_of(rn)->shown;
}

uint64_t machine_shown_revision(const struct raftnode *rn)
{
    return machine_of(rn)->shown.revision;
}
