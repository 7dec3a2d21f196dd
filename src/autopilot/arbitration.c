/* The table of rules that decides between two conflicting histories (see
 * arbitration.h), and the tests that those rules use.
 *
 * Do not add a row for every new case. Each row is a guess at what the operator
 * wants, and in our experience more guesses only move the mistakes
 * elsewhere. */

#include "src/autopilot/arbitration.h"

/* --- tests that the rules use --- */

bool side_covers(const struct side *x, const struct side *y)
{
    const struct seat_list *own = &x->newest->list;
    const struct seat_list *other = &y->newest->list;
    size_t n_addresses = own->n;
    size_t n_covered = 0;

    for (size_t i = 0; i < own->n; i++) {
        n_covered += seat_list_find(x->members, own->items[i].url) != nullptr;
    }
    for (size_t i = 0; i < other->n; i++) {
        const char *url = other->items[i].url;

        if (seat_list_find(own, url) == nullptr) {
            n_addresses++;
            n_covered += seat_list_find(x->members, url) != nullptr;
        }
    }
    return 2 * n_covered > n_addresses;
}

/* Return whether the operator made `x` on purpose to replace `y`, by a recovery
 * or a restore. A restore only counts if it has most of the machines, because a
 * smaller one may be just a test. */
static bool is_deliberate(const struct side *x, const struct side *y)
{
    return report_was_recovered(x->newest, y->newest) ||
           (report_was_restored(x->newest, y->newest) && side_covers(x, y));
}

/* Return how many machines are running with the history `x`. Returns 0 unless
 * its members have most of the URLs in the two --members. */
static uint64_t strength(const struct side *x, const struct side *y)
{
    return side_covers(x, y) ? x->n_present : 0;
}

/* Break a tie between two empty histories. Both sides have to agree on the
 * order. We prefer the one on more machines, and then the one with the shorter
 * --members, because a cluster grows from there. */
static bool ranks_first(const struct side *x, const struct side *y)
{
    if (x->n_present != y->n_present) {
        return x->n_present > y->n_present;
    }
    if (x->newest->list.n != y->newest->list.n) {
        return x->newest->list.n < y->newest->list.n;
    }
    if (x->newest != y->newest) {
        return strcmp(x->newest->url, y->newest->url) < 0;
    }
    /* Both sides have the same newest report. This happens if two machines run
     * with one member id, and a third is ahead of both. */
    return strcmp(x->asked->url, y->asked->url) < 0;
}

/* --- the rows --- */

static bool meets_empty(const struct side *x, const struct side *y)
{
    return y->is_empty && (!x->is_empty || ranks_first(x, y));
}

static bool was_chosen(const struct side *x, const struct side *y)
{
    return report_was_chosen(x->newest, y->newest);
}

static bool has_replaced(const struct side *x, const struct side *y)
{
    return report_own_writes(x->newest, y->newest).n > 0 &&
           is_deliberate(x, y) && !is_deliberate(y, x);
}

static bool is_stronger(const struct side *x, const struct side *y)
{
    return strength(x, y) > strength(y, x);
}

/* We try these rules in order. The first one that is true of exactly one side
 * makes that side the winner. */
static bool (*const rows[])(const struct side *x, const struct side *y) = {
    /* Each rule is followed by its number and a typical case. */
    meets_empty,  /* 1  a new machine has the data of the package's node */
    was_chosen,   /* 2  the operator has run recover */
    has_replaced, /* 3  old volumes return, or a standby has taken over */
    is_stronger,  /* 4  a stray node meets a working majority */
    /* 5  otherwise both lose, for example two minorities */
};

struct arbitration arbitration_of(const struct side *own,
                                  const struct side *other)
{
    ASSERT(own->asked != other->asked);
    ASSERT(report_has_history(own->newest));
    ASSERT(report_has_history(other->newest));
    for (unsigned i = 0; i < ARRAY_LEN(rows); i++) {
        bool wins = rows[i](own, other);

        if (wins != rows[i](other, own)) {
            return (struct arbitration){wins ? OUTCOME_WINS : OUTCOME_LOSES,
                                        i + 1};
        }
    }
    return (struct arbitration){OUTCOME_BOTH_LOSE, ARRAY_LEN(rows) + 1};
}
