/* The table, and the words that its rows use.
 *
 * Do not add a row for a further case. Each row is a guess at what the operator
 * wants, and more guesses have only moved the mistakes around. */

#include "src/seats/verdict.h"

/* --- the words --- */

struct own_writes side_own_writes(const struct side *own,
                                  const struct side *other)
{
    /* A founding that cannot finish has never served a client. If it has data
     * at all, that data is still in the archive from which it came. */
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

/* A history *covers* if its members, voting or not, have most of the addresses
 * in the two --members together. */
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

/* A history is *deliberate* if a person has made it to replace the other one. A
 * restore that does not cover may be a mere trial. */
static bool is_deliberate(const struct side *x, const struct side *y)
{
    return report_was_recovered(x->newest, y->newest) ||
           (report_was_restored(x->newest, y->newest) && covers(x, y));
}

/* Return on how many machines a history works, or 0 unless it covers. */
static uint64_t strength(const struct side *x, const struct side *y)
{
    return covers(x, y) ? x->n_present : 0;
}

/* A minority may only take over a node that it lists, or one that is blank. A
 * trial lists nobody else, so its writes cannot stop an idle cluster. */
static bool may_take_over(const struct side *x, const struct side *y)
{
    return report_lists(x->newest, y->newest->url) ||
           !report_was_written(y->newest);
}

/* Any order would do, as long as both sides arrive at the same one. */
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
    /* Two machines run as one member, and a third one is ahead of both. */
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

/* The first row that is true of exactly one side decides for that side. Row 5
 * must not come earlier, or one write to a trial would outweigh a cluster. */
static bool (*const rows[])(const struct side *x, const struct side *y) = {
    /* a side wins if it     typical case */
    was_chosen,     /* 1  recover, with or without --choose */
    has_replaced,   /* 2  old volumes return, or the standby has taken over */
    has_the_data,   /* 3  an empty cluster was founded beside data */
    is_stronger,    /* 4  any stray beside a working majority */
    is_only_writer, /* 5  the package's data beside a single node */
    is_first_of_equals, /* 6  clones of one image */
    /* or else both lose   7  two minorities with writes */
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
