/* A cluster has only a few nodes, so we compare them pair by pair. */

#include "src/seats/sides.h"

bool sides_is_stranger(const struct contacts *all, const struct seat_report *r)
{
    const struct seat_report *own = &all->self->r;

    if (r == own || r->state == 0 || reports_belong(own, r)) {
        return false;
    }
    return !reports_on_one_line(own, r);
}

bool sides_is_rival(const struct contacts *all, const struct contact *c,
                    const struct seat_report *r)
{
    const struct seat_report *its = contact_shown(c);

    return c->seat != NULL && report_has_history(its) &&
           !sides_is_stranger(all, its) && !reports_on_one_line(r, its);
}

/* --- one history --- */

static bool shares_history(const struct seat_report *r,
                           const struct seat_report *other)
{
    return report_has_history(other) && reports_on_one_line(r, other);
}

/* Return whether the member `m` answers with the history of `r`, in files that
 * it can run with. */
static bool is_present(const struct contacts *all, const struct seat_report *r,
                       const struct seat *m)
{
    if (r == &all->self->r && id_list_contains(&all->in_touch, m->id)) {
        return true;
    }
    for_each_contact (c, all) {
        if (c->r.id == m->id && c->r.state >= SEAT_CLOSED && c->r.members.n > 0 &&
            reports_on_one_line(r, &c->r)) {
            return true;
        }
    }
    return false;
}

/* Return false if we can see that the machine of member `m` does not have the
 * history of `r`: it shows other files, or works with us on another line. */
static bool may_be_present(const struct contacts *all, const struct seat_report *r,
                         const struct seat *m)
{
    const struct seat_report *own = &all->self->r;
    const struct seat *ours = seat_list_find(&own->members, m->url);

    for_each_contact (c, all) {
        if (c->r.state != 0 && strcmp(c->url, m->url) == 0) {
            return reports_on_one_line(r, &c->r);
        }
    }
    if (ours != NULL && id_list_contains(&all->in_touch, ours->id)) {
        return reports_on_one_line(r, own);
    }
    return true;
}

/* Count the members of `r` that pass `test`. Returns 0 unless most voters do.
 */
static uint64_t count_members(const struct contacts *all,
                              const struct seat_report *r,
                              bool (*test)(const struct contacts *all,
                                           const struct seat_report *r,
                                           const struct seat *m))
{
    size_t n_voters = 0;
    size_t n_passed_voters = 0;
    uint64_t n_passed = 0;

    for (size_t i = 0; i < r->members.n; i++) {
        const struct seat *m = &r->members.items[i];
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
    return count_members(all, r, is_present);
}

/* Return what a node claims about the presence of its own history. */
static uint64_t claimed_presence(const struct seat_report *r)
{
    if (r->counts_writes) {
        return r->n_present;
    }
    /* Of releases up to 0.7, we only know that a leader needs a majority. */
    return r->leader != 0 ? r->members.n / 2 + 1 : 0;
}

/* A node may reach members that we do not list, so we accept its claim. But a
 * node that was cut off or asleep still counts connections that are long dead.
 * So we leave out the machines on which we see something else. */
static uint64_t reported_presence(const struct contacts *all,
                                  const struct seat_report *r)
{
    return min_u64(claimed_presence(r), count_members(all, r, may_be_present));
}

struct side sides_of(const struct contacts *all, const struct seat_report *r)
{
    const struct seat_report *with_members = r;
    struct side s = {
        .asked = r, .newest = r, .n_present = reported_presence(all, r)};

    ASSERT(report_has_history(r));
    for_each_contact (c, all) {
        const struct seat_report *its = contact_shown(c);

        if (!shares_history(r, its)) {
            continue;
        }
        s.n_present = max_u64(s.n_present, reported_presence(all, its));
        if (its->commit > s.newest->commit) {
            s.newest = its;
        }
        if (its->members.n > 0 && (with_members->members.n == 0 ||
                                   its->commit > with_members->commit)) {
            with_members = its;
        }
    }
    s.members = &with_members->members;
    s.n_present = max_u64(s.n_present, sides_count_present(all, with_members));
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

    return verdict_of(&own, &its).outcome;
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
    return NULL;
}

/* Return whether we could follow the history that `c` shows. A node that we do
 * not list only counts if it leads, because its cluster may have grown. */
static bool may_follow(const struct contacts *all, const struct contact *c)
{
    const struct seat_report *r = contact_shown(c);
    bool leads = r->leader != 0 && r->leader == r->id;

    return (c->seat != NULL || leads) && report_has_history(r) &&
           !sides_is_stranger(all, r);
}

const struct contact *sides_find_winner(const struct contacts *all)
{
    const struct contact *winner = NULL;

    for_each_contact (c, all) {
        const struct seat_report *r = contact_shown(c);

        if (!may_follow(all, c) || sides_find_obstacle(all, r) != NULL) {
            continue;
        }
        /* A node that lags behind may be on one line with both sides of a fork,
         * and so have no obstacle. The newest report shows the side that wins.
         */
        if (winner == NULL || (reports_on_one_line(contact_shown(winner), r) &&
                               r->commit > contact_shown(winner)->commit)) {
            winner = c;
        }
    }
    return winner;
}

bool sides_would_lose(const struct contacts *all, const struct contact *c,
                      const struct seat_report *r)
{
    return sides_is_rival(all, c, r) && !report_may_yield(contact_shown(c), r);
}

const struct contact *sides_find_serving_rival(const struct contacts *all,
                                               const struct seat_report *r)
{
    for_each_contact (c, all) {
        if (sides_is_rival(all, c, r) && report_lists(contact_shown(c), r->url) &&
            sides_is_serving(all, contact_shown(c))) {
            return c;
        }
    }
    return NULL;
}
