/* Chooses the revision at which a cluster continues after it was restored from
 * a backup, or recovered from one member's data.
 *
 * Clients may have seen revisions that are newer than the backup. If we reused
 * those numbers, a condition could match the wrong value, and a watch could
 * miss changes. So we jump to the current time in microseconds since 1970, and
 * compact everything before it. The old cluster cannot have reached that
 * number, because no cluster writes a million revisions per second.
 *
 * We add a small random number, because some clocks start at the same time on
 * every boot. If the clock shows an implausible time, or is behind the backup's
 * revision, we add a large random number to the backup's revision instead. The
 * result always stays below 2^53, so it is exact as a JSON number.
 *
 * All members must use the same revision, so the first leader proposes it
 * before any client entries. Each member keeps the file NOTE_RESTORED until it
 * receives that entry or a later snapshot.
 *
 * If a clock was wrong, the new revisions may still be lower than those that
 * clients have seen. That is why we cancel watches that start far in the future
 * (src/modules/etcdapi/watch.c). */

#include "proto/command.h"
#include "src/machine/state.h"
#include "src/node/propose.h"
#include "src/node/storage/note_files.h"

/* Range of plausible times, in microseconds since 1970. This program did not
 * exist before 2026. */
#define YEAR_2026 UINT64_C(1767225600000000)
#define YEAR_2100 UINT64_C(4102444800000000)

/* Upper bounds for the random number that we add to the current time or to the
 * backup's revision. Even 400 restores in a row keep the revision below
 * 2^53.
 *
 * The first bound is about 8 s. It must stay below the 15 s that `lock` waits
 * after a restore. Otherwise a job could get a fence that lies in the future,
 * and a second restore could give the next job a lower one. */
#define CHANCE_AFTER_TIME   (UINT64_C(1) << 23)
#define CHANCE_AFTER_BACKUP (UINT64_C(1) << 44)

static uint64_t plausible_time(uint64_t us)
{
    return us >= YEAR_2026 && us < YEAR_2100 ? us : 0;
}

uint64_t machine_draw_revision(uint64_t now, uint64_t backup,
                               uint64_t after_time, uint64_t chance)
{
    ASSERT(after_time > 0);
    if (plausible_time(now) > backup) {
        return now + chance % after_time;
    }
    return backup + chance % CHANCE_AFTER_BACKUP;
}

int restored_start(struct kv_machine *m, struct errmsg *em)
{
    uint64_t at;
    int rc = raftnode_read_note(m->rn, NOTE_RESTORED, &at, em);

    if (rc < 0) {
        return rc;
    }
    m->is_restored = at != 0;
    m->restored_at = max_u64(plausible_time(at), plausible_time(m->started_at));
    return 0;
}

bool machine_awaits_revision(const struct raftnode *rn)
{
    return machine_of(rn)->is_restored;
}

bool restored_lead(struct kv_machine *m)
{
    struct command c = {.kind = COMMAND_RESTORED,
                        .goes_on_at = machine_draw_revision(
                            m->restored_at, kvstore_revision(m->store),
                            CHANCE_AFTER_TIME, m->chance)};

    return !m->is_restored || propose_command(m->rn, &c);
}

static void end_restored(struct kv_machine *m)
{
    if (m->is_restored) {
        m->is_restored = false;
        raftnode_end_note(m->rn, NOTE_RESTORED);
    }
}

struct machine_image *restored_expect(void *machine,
                                      const struct raft_snapshot *snap,
                                      struct machine_image *fed)
{
    end_restored(machine);
    return snapshots_expect(machine, snap, fed);
}

void restored_applied(struct kv_machine *m, uint64_t revision)
{
    kvstore_go_on_at(m->store, revision);
    steps_begin(m, point_of_restore(kvstore_revision(m->store)));
    log_change(m->rn, "the restored cluster continues at revision %" PRIu64,
               kvstore_revision(m->store));
    end_restored(m);
}
