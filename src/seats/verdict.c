/* The table of rules that decides between two conflicting histories (see
 * verdict.h), and the tests that those rules use.
 *
 * Do not add a row for every new case. Each row is a guess at what the operator
 * wants, and in our experience more guesses only move the mistakes
 * elsewhere. */

#include "src/seats/verdict.h"

/* --- tests that the rules use --- */

struct own_writes side_own_writes(const struct side *own,
                                  const struct side *other)
{
    /* If a cluster got stuck while it was being created, it has never served a
     * client. Any data in it was restored from an archive and is still there,
     * so nothing can be lost. */
    if (own->newest->is_founding && own->n_present == 0) {
        return (struct own_writes){0};
    }
    return report_own_writes(own->newest, other->newest);
}

static bool has_own_writes(const struct side *x, const struct side *y)
{
    return side_own_writes(x, y).n > 0;
}

static bool alone_has_own_writes(const struct side *x, const struct side *y)
{
    return has_own_writes(x, y) && !has_own_writes(y, x);
}

/* Return whether `x` has most of the machines. We take all URLs from the
 * --members of both sides, and count how many are members of `x`, with or
 * without a vote. */
static bool covers(const struct side *x, const struct side *y)
{
    const struct seat_list *own = &x->newest->list;
    const struct seat_list *other = &y->newest->list;
    size_t n_addresses = own->n;
    size_t n_covered = 0;

    for (size_t i = 0; i < own->n; i++) {
        n_covered += seat_list_find(x->members, own->items[i].url) != NULL;
    }
    for (size_t i = 0; i < other->n; i++) {
        const char *url = other->items[i].url;

        if (seat_list_find(own, url) == NULL) {
            n_addresses++;
            n_covered += seat_list_find(x->members, url) != NULL;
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
           (report_was_restored(x->newest, y->newest) && covers(x, y));
}

/* Return how many machines are running with the history `x`. Returns 0 unless
 * its members have most of the URLs in the two --members. */
static uint64_t strength(const struct side *x, const struct side *y)
{
    return covers(x, y) ? x->n_present : 0;
}

/* Return whether `x` may win against `y` without having a majority. It must
 * have `y` in its --members, unless `y` has never had a write. A test node
 * lists only itself, so its writes cannot stop an idle cluster. */
static bool may_take_over(const struct side *x, const struct side *y)
{
    return report_lists(x->newest, y->newest->url) ||
           !report_was_written(y->newest);
}

/* Break a tie between two histories. Any order would do, as long as both sides
 * agree on it. */
static bool ranks_first(const struct side *x, const struct side *y)
{
    if ((x->n_present > 0) != (y->n_present > 0)) {
        return x->n_present > 0;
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

static bool was_chosen(const struct side *x, const struct side *y)
{
    return report_has_seen(x->newest, y->newest);
}

static bool has_replaced(const struct side *x, const struct side *y)
{
    return has_own_writes(x, y) && is_deliberate(x, y) && !is_deliberate(y, x);
}

static bool has_the_data(const struct side *x, const struct side *y)
{
    return covers(x, y) && alone_has_own_writes(x, y) && !is_deliberate(y, x);
}

static bool is_stronger(const struct side *x, const struct side *y)
{
    return strength(x, y) > strength(y, x);
}

static bool is_only_writer(const struct side *x, const struct side *y)
{
    return may_take_over(x, y) && alone_has_own_writes(x, y);
}

static bool is_first_of_equals(const struct side *x, const struct side *y)
{
    return may_take_over(x, y) && !has_own_writes(x, y) &&
           !has_own_writes(y, x) && ranks_first(x, y);
}

/* We try these rules in order. The first one that is true of exactly one side
 * makes that side the winner. Rule 5 must stay below rule 4, or a single write
 * to a test node would outweigh a working cluster. */
static bool (*const rows[])(const struct side *x, const struct side *y) = {
    /* Each rule is followed by its number and a typical case. */
    was_chosen,         /* 1  the operator has run recover */
    has_replaced,       /* 2  old volumes return, or a standby has taken over */
    has_the_data,       /* 3  an empty cluster was created beside the data */
    is_stronger,        /* 4  a stray node meets a working majority */
    is_only_writer,     /* 5  a fresh install meets a single node with data */
    is_first_of_equals, /* 6  machines were cloned from one image */
    /* 7  otherwise both lose, for example two minorities with writes */
};

struct verdict verdict_of(const struct side *own, const struct side *other)
{
    ASSERT(own->asked != other->asked);
    ASSERT(report_has_history(own->newest));
    ASSERT(report_has_history(other->newest));
    for (unsigned i = 0; i < ARRAY_LEN(rows); i++) {
        bool wins = rows[i](own, other);

        if (wins != rows[i](other, own)) {
            return (struct verdict){wins ? OUTCOME_WINS : OUTCOME_LOSES, i + 1};
        }
    }
    return (struct verdict){OUTCOME_BOTH_LOSE, ARRAY_LEN(rows) + 1};
}
