/* Groups the nodes by their history (see history_sides.h). A cluster has only a
 * few nodes, so we simply compare them in pairs. */

#include "src/autopilot/history_sides.h"

bool sides_is_stranger(const struct contacts *all, const struct seat_report *r)
{
    const struct seat_report *own = &all->self->r;

    if (r == own || r->state == 0 || reports_belong(own, r)) {
        return false;
    }
    return !reports_on_one_line(own, r);
}

bool sides_heeds(const struct contacts *all, const struct contact *c)
{
    const struct seat_report *own = &all->self->r;
    const struct seat_report *its = contact_shown(c);

    return report_has_history(its) && !sides_is_stranger(all, its) &&
           (report_names(own, c->url) || report_names(its, own->url)) &&
           !report_ignores(own, its);
}

bool sides_is_rival(const struct contacts *all, const struct contact *c,
                    const struct seat_report *r)
{
    return sides_heeds(all, c) && !reports_on_one_line(r, contact_shown(c));
}

/* --- one history --- */

/* Return whether the machine of member `m` is connected to our node. If so, we
 * know that it has our history. That is better evidence than its last report,
 * which may date from before the histories diverged. */
static bool works_with_us(const struct contacts *all, const struct seat *m)
{
    const struct seat *ours = seat_list_find(&all->self->r.members, m->url);

    return ours != nullptr && id_list_contains(&all->in_touch, ours->id);
}

/* Return whether member `m` is up, has the same history as `r`, and is able to
 * run with its data. A kept report counts too, so that a history for which we
 * have stopped does not get weaker when its machines fail. */
static bool is_present(const struct contacts *all, const struct seat_report *r,
                       const struct seat *m)
{
    if (works_with_us(all, m)) {
        return reports_on_one_line(r, &all->self->r);
    }
    for_each_contact (c, all) {
        const struct seat_report *its = contact_shown(c);

        if (its->id == m->id && its->state >= SEAT_CLOSED &&
            its->members.n > 0 && reports_on_one_line(r, its)) {
            return true;
        }
    }
    return false;
}

/* Like is_present, but gives member `m` the benefit of the doubt. We only
 * return false if we can see that its machine has another member, or
 * different data than `r`. */
static bool may_be_present(const struct contacts *all,
                           const struct seat_report *r, const struct seat *m)
{
    if (works_with_us(all, m)) {
        return reports_on_one_line(r, &all->self->r);
    }
    for_each_contact (c, all) {
        if (c->r.state != 0 && strcmp(c->url, m->url) == 0) {
            return c->r.id == m->id && reports_on_one_line(r, &c->r);
        }
    }
    return true;
}

/* Count the `members` for which `test` is true. Returns 0 unless they include a
 * majority of the voters. */
static uint64_t
count_members(const struct contacts *all, const struct seat_report *r,
              const struct seat_list *members,
              bool (*test)(const struct contacts *all,
                           const struct seat_report *r, const struct seat *m))
{
    size_t n_voters = 0;
    size_t n_passed_voters = 0;
    uint64_t n_passed = 0;

    for (size_t i = 0; i < members->n; i++) {
        const struct seat *m = &members->items[i];
        bool passes = test(all, r, m);

        n_voters += m->is_voter;
        n_passed_voters += m->is_voter && passes;
        n_passed += passes;
    }
    return 2 * n_passed_voters > n_voters ? n_passed : 0;
}

uint64_t sides_count_present(const struct contacts *all,
                             const struct seat_report *r)
{
    return count_members(all, r, &r->members, is_present);
}

bool sides_may_elect(const struct contacts *all, const struct seat_report *r)
{
    return count_members(all, r, &r->members, may_be_present) > 0;
}

/* Estimate how many machines are running with the history `s`. Its nodes may
 * reach members that are not in our --members, so we start from the number that
 * they claim. However, a node that was cut off or suspended may still count
 * dead connections. So we do not count machines on which we see different
 * data. */
static uint64_t judge_presence(const struct contacts *all, const struct side *s,
                               uint64_t n_claimed)
{
    uint64_t n_seen = count_members(all, s->newest, s->members, is_present);
    uint64_t n_possible =
        count_members(all, s->newest, s->members, may_be_present);

    return max_u64(n_seen, min_u64(n_claimed, n_possible));
}

static bool has_newer_members(const struct seat_report *r,
                              const struct seat_report *other)
{
    return r->members.n > 0 &&
           (other->members.n == 0 || r->commit > other->commit);
}

struct side sides_of(const struct contacts *all, const struct seat_report *r)
{
    const struct seat_report *with_members = r;
    struct side s = {.asked = r, .newest = r, .is_empty = report_is_empty(r)};
    uint64_t n_claimed = r->n_present;

    ASSERT(report_has_history(r));
    for_each_contact (c, all) {
        const struct seat_report *its = contact_shown(c);

        if (!report_has_history(its) || !reports_on_one_line(r, its)) {
            continue;
        }
        /* Ignore the claim of a node that is behind `r`. It may be following a
         * different history that diverged later. */
        if (its->commit >= r->commit) {
            n_claimed = max_u64(n_claimed, its->n_present);
        }
        s.is_empty &= report_is_empty(its);
        if (its->commit > s.newest->commit) {
            s.newest = its;
        }
        if (has_newer_members(its, with_members)) {
            with_members = its;
        }
    }
    s.members = &with_members->members;
    s.n_present = judge_presence(all, &s, n_claimed);
    /* If a cluster got stuck while it was being created, it has never served a
     * client. Any data in it came from an archive, and is still there. */
    s.is_empty |= s.newest->is_founding && s.n_present == 0;
    return s;
}

bool sides_is_serving(const struct contacts *all, const struct seat_report *r)
{
    for_each_contact (c, all) {
        if (c->r.is_serving && reports_on_one_line(r, &c->r)) {
            return true;
        }
    }
    return false;
}

/* --- several histories --- */

enum outcome sides_judge(const struct contacts *all,
                         const struct seat_report *r,
                         const struct seat_report *other)
{
    ASSERT(!reports_on_one_line(r, other));
    struct side own = sides_of(all, r);
    struct side its = sides_of(all, other);

    return arbitration_of(&own, &its).outcome;
}

const struct contact *sides_find_obstacle(const struct contacts *all,
                                          const struct seat_report *r)
{
    for_each_contact (c, all) {
        if (sides_is_rival(all, c, r) &&
            sides_judge(all, r, contact_shown(c)) != OUTCOME_WINS) {
            return c;
        }
    }
    return nullptr;
}

/* Return whether we could join the cluster of `c`. We normally have to heed
 * it. We make an exception for a leader, because the cluster may have
 * grown since we got our list. */
static bool may_follow(const struct contacts *all, const struct contact *c)
{
    const struct seat_report *r = contact_shown(c);
    bool leads = r->leader != 0 && r->leader == r->id;

    return sides_heeds(all, c) ||
           (leads && report_has_history(r) && !sides_is_stranger(all, r));
}

const struct contact *sides_find_winner(const struct contacts *all)
{
    const struct contact *winner = nullptr;

    for_each_contact (c, all) {
        const struct seat_report *r = contact_shown(c);

        if (!may_follow(all, c) || contact_has_lost_data(c) ||
            sides_find_obstacle(all, r) != nullptr) {
            continue;
        }
        /* A node that stopped before two histories diverged agrees with both,
         * so nothing conflicts with it. We prefer the node that has committed
         * most, because it shows which history has won. */
        if (winner == nullptr ||
            (reports_on_one_line(contact_shown(winner), r) &&
             r->commit > contact_shown(winner)->commit)) {
            winner = c;
        }
    }
    return winner;
}

bool sides_is_loser(const struct contacts *all, const struct contact *c,
                    const struct seat_report *r)
{
    return sides_is_rival(all, c, r) && !report_may_yield(contact_shown(c), r);
}

const struct contact *sides_find_loser(const struct contacts *all,
                                       const struct seat_report *r)
{
    for_each_contact (c, all) {
        if (sides_is_loser(all, c, r)) {
            return c;
        }
    }
    return nullptr;
}

const struct contact *sides_find_serving_rival(const struct contacts *all,
                                               const struct seat_report *r)
{
    for_each_contact (c, all) {
        /* If we have kept the report of a rival, a stranger may serve at its
         * URL by now. That one has nothing to do with the conflict. */
        if (c->r.is_serving && !report_ignores(&c->r, r) &&
            !sides_is_stranger(all, &c->r) && sides_is_rival(all, c, r)) {
            return c;
        }
    }
    return nullptr;
}
