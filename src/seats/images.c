/* Decides at our start whether a voter keeps its vote although its disk was set
 * back.
 *
 * We remember how far each voter's log had got. If we tell a voter that its log
 * is now shorter, it gives up its vote for good (src/node/members/rollback.c).
 * But if all machines were restored from images of different moments, the
 * newest would do that to all others, and the cluster would need a recovery.
 * Nothing is gained by that, because vetting.c lets only a log with all writes
 * win an election, provided that we see all logs.
 *
 * So we keep the positions to ourselves until we serve. If a voter was set
 * back, we stay out of elections until all voters have shown their data. If
 * that takes too long, we tell it after all. */

#include "src/node/members/rollback.h"
#include "src/seats/waiting_internal.h"

/* How long we wait for the other voters, in election timeouts. */
#define VOTERS_TIMEOUTS 30

static bool has_our_history(const struct waiting *w, const struct contact *c)
{
    return c->r.is_loaded && reports_on_one_line(w->self, &c->r);
}

/* Return the position that `c` had reached, if it runs as a voter with a
 * shorter log. Otherwise return 0. */
static uint64_t find_lost_position(const struct waiting *w,
                                   const struct contact *c)
{
    const struct seat *m = seat_list_find_id(&w->self->members, c->r.id);

    if (m == NULL || !m->is_voter || c->r.state != SEAT_RUNNING ||
        !has_our_history(w, c)) {
        return 0;
    }
    uint64_t position = rollback_position_of(w->rn, m->id);

    return position > c->r.last_index ? position : 0;
}

/* Return the report of the member `id`, or NULL if we cannot see its data. */
static const struct seat_report *find_data_of(const struct waiting *w,
                                              uint64_t id)
{
    for_each_contact (c, &w->all) {
        if (c->r.id == id && has_our_history(w, c)) {
            return &c->r;
        }
    }
    return NULL;
}

/* Return where the longest log of the voters ends, or 0 unless we see all. */
static uint64_t find_longest_log(const struct waiting *w)
{
    uint64_t index = 0;

    for (size_t i = 0; i < w->self->members.n; i++) {
        const struct seat *m = &w->self->members.items[i];

        if (!m->is_voter) {
            continue;
        }
        const struct seat_report *r = find_data_of(w, m->id);

        if (r == NULL) {
            return 0;
        }
        index = max_u64(index, r->last_index);
    }
    return index;
}

void images_begin(struct waiting *w)
{
    w->unsuspicious_at = w->all.now;
    rollback_withhold(w->rn, true);
}

bool images_step(struct waiting *w)
{
    uint64_t lost = 0;

    if (w->phase == PHASE_SERVING) {
        return false;
    }
    for_each_contact (c, &w->all) {
        lost = max_u64(lost, find_lost_position(w, c));
    }
    if (lost <= find_longest_log(w)) {
        w->unsuspicious_at = w->all.now;
        return false;
    }
    if (w->all.now - w->unsuspicious_at >
        waiting_timeouts(w, VOTERS_TIMEOUTS)) {
        rollback_withhold(w->rn, false);
    }
    return true;
}

/* A leader has committed an entry, so a majority has its log now. Telling the
 * voters that were set back would save no write, and could cost the cluster its
 * majority. */
void images_end(struct waiting *w)
{
    for_each_contact (c, &w->all) {
        if (find_lost_position(w, c) != 0) {
            rollback_excuse(w->rn, c->r.id);
        }
    }
    rollback_withhold(w->rn, false);
}
