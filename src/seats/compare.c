/* The comparison of two histories. tests/model/histories.py has its model. */

#include "src/seats/compare.h"

#include "src/base/endian.h"
#include "src/seats/directory.h"

bool report_has_history(const struct seat_report *r)
{
    return r->state >= SEAT_CLOSED || r->commit != 0 || r->is_disputed;
}

bool report_has_majority(const struct seat_report *r,
                         const struct seat_list *list)
{
    size_t n = 0;

    for (size_t i = 0; i < r->members.n; i++) {
        const struct seat *m = &r->members.items[i];

        n += m->is_voter && seat_list_find(list, m->url) != NULL;
    }
    return 2 * n > list->n;
}

/* --- two clusters --- */

static const struct ancestor *find_ancestor(const struct seat_report *r,
                                            const struct seat_report *old)
{
    for (size_t i = 0; i < r->n_ancestors; i++) {
        if (r->ancestors[i].cluster == get_be(old->cluster.id, 8)) {
            return &r->ancestors[i];
        }
    }
    return NULL;
}

bool report_descends_from(const struct seat_report *r,
                          const struct seat_report *old)
{
    return !cluster_identity_same_id(&r->cluster, &old->cluster) &&
           (seat_is_parent(&old->cluster, &r->cluster) ||
            find_ancestor(r, old) != NULL);
}

/* Return whether the cluster of `r` has replaced that of `old`. */
static bool has_replaced(const struct seat_report *r,
                         const struct seat_report *old)
{
    const struct ancestor *source = find_ancestor(r, old);
    bool has_all = source != NULL && old->revision <= source->revision;

    /* A founding that was abandoned has nothing to lose. */
    if (old->is_founding && old->leader == 0 && r->leader != 0) {
        return true;
    }
    if (source != NULL && source->revision == UINT64_MAX) {
        return true; /* a person has chosen */
    }
    /* A restored cluster without writes may be a trial, or a mistake. After a
     * crash, even entries that are not applied may have been confirmed. */
    if (!seat_is_parent(&old->cluster, &r->cluster)) {
        return has_all && r->has_writes && old->commit == old->last_index;
    }
    /* Release 0.6 reports no ancestors, but its recovery continues the log. */
    if (source == NULL) {
        has_all = old->commit <= r->last_index;
    }
    /* The person who has recovered the cluster has accepted a loss of writes,
     * which is final while a majority works with the result. */
    return has_all || (r->leader != 0 && report_has_majority(r, &r->list));
}

static enum relation compare_clusters(const struct seat_report *own,
                                      const struct seat_report *other)
{
    if (!cluster_identity_has_id(&own->cluster)) {
        return RELATION_AHEAD;
    }
    if (!cluster_identity_has_id(&other->cluster)) {
        return RELATION_PREDECESSOR;
    }
    bool is_successor = has_replaced(other, own);

    if (is_successor == has_replaced(own, other)) {
        return RELATION_RIVAL;
    }
    return is_successor ? RELATION_SUCCESSOR : RELATION_PREDECESSOR;
}

/* --- two logs under one cluster id --- */

static bool is_only_voter(const struct seat_report *r)
{
    for (size_t i = 0; i < r->members.n; i++) {
        const struct seat *m = &r->members.items[i];

        if (m->is_voter != (m->id == r->id)) {
            return false;
        }
    }
    return seat_list_find_id(&r->members, r->id) != NULL;
}

static bool has_had_member(const struct seat_report *r, uint64_t id)
{
    for (size_t i = 0; i < r->n_removed; i++) {
        if (r->removed[i] == id) {
            return true;
        }
    }
    return seat_list_find_id(&r->members, id) != NULL;
}

/* Return whether `r` commits entries alone, while `other` runs as the same
 * member, or was added by a clone of that member. Equal terms and indexes prove
 * nothing then. */
static bool is_lone_clone(const struct seat_report *r,
                          const struct seat_report *other)
{
    if (!is_only_voter(r) || other->members.n == 0 ||
        r->process == other->process) {
        return false;
    }
    return other->id == r->id ||
           (r->commit != 0 && !has_had_member(r, other->id));
}

/* Return whether the log of `r` is from a leader that lacked entries which
 * `other` had committed. Raft rules that out unless disks were set back
 * [Raft 5.4]. */
static bool has_overwritten(const struct seat_report *r,
                            const struct seat_report *other)
{
    return other->commit != 0 && r->last_index <= other->commit &&
           r->last_term > other->last_term && r->last_term >= other->term;
}

static bool has_forked(const struct seat_report *r,
                       const struct seat_report *other)
{
    return (r->is_disputed && !other->is_disputed) || is_lone_clone(r, other) ||
           has_overwritten(r, other);
}

enum relation report_compare(const struct seat_report *own,
                             const struct seat_report *other)
{
    if (!cluster_identity_same_id(&own->cluster, &other->cluster)) {
        return compare_clusters(own, other);
    }
    if (has_forked(own, other) || has_forked(other, own)) {
        return RELATION_RIVAL;
    }
    if (other->last_term != own->last_term) {
        return other->last_term > own->last_term ? RELATION_AHEAD
                                                 : RELATION_BEHIND;
    }
    if (other->last_index != own->last_index) {
        return other->last_index > own->last_index ? RELATION_AHEAD
                                                   : RELATION_BEHIND;
    }
    return RELATION_SAME;
}

/* --- what follows from a relation --- */

bool report_may_yield(const struct seat_report *own,
                      const struct seat_report *other)
{
    enum relation relation = report_compare(own, other);

    return relation != RELATION_RIVAL && relation != RELATION_PREDECESSOR;
}

bool report_lacks_entries(const struct seat_report *own,
                          const struct seat_report *other)
{
    return report_compare(own, other) == RELATION_AHEAD &&
           other->commit > own->last_index;
}

/* Return whether `rival` has confirmed writes after taking our place. Clocks
 * count only if the ancestors do not decide, and never cause a loss of files.
 */
static bool is_newer(const struct seat_report *rival,
                     const struct seat_report *own)
{
    if (!rival->has_writes || report_descends_from(own, rival)) {
        return false;
    }
    if (report_descends_from(rival, own)) {
        return true;
    }
    bool is_fork = cluster_identity_same_id(&own->cluster, &rival->cluster);
    bool has_later_write = rival->written_at != own->written_at
                               ? rival->written_at > own->written_at
                               : rival->revision > own->revision;

    /* An unrelated cluster without writes has no age to compare. */
    return report_has_majority(rival, &own->list) && has_later_write &&
           (is_fork || own->has_writes);
}

bool report_must_stop(const struct seat_report *own,
                      const struct seat_report *other)
{
    enum relation relation = report_compare(own, other);

    if (relation != RELATION_RIVAL) {
        return relation == RELATION_SUCCESSOR && report_has_history(other);
    }
    if (is_newer(other, own)) {
        return true;
    }
    if (report_has_majority(own, &own->list)) {
        return false;
    }
    /* Of two minorities, only the larger one may continue. */
    return report_has_majority(other, &own->list) ||
           other->members.n >= own->members.n;
}
