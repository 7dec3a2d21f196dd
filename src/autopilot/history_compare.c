/* Compares the histories of two nodes (see history_compare.h).
 * tests/model/histories/ has a model of these rules.
 *
 * We normally compare epochs, but two nodes do not always have one in common.
 * Archives have no epochs, and neither has data from before 0.8. In those cases
 * we fall back on revisions, and on the "parents" of a cluster: the earlier
 * clusters that it was recovered or restored from. */

#include "src/autopilot/history_compare.h"

#include "src/base/endian.h"
#include "src/autopilot/directory.h"

static const struct own_writes no_writes = {};
static const struct own_writes uncounted_writes = {1, .is_uncounted = true};

/* --- one report --- */

bool report_has_files(const struct seat_report *r)
{
    return r->state >= SEAT_CLOSED || r->commit != 0 || r->is_disputed;
}

bool report_has_history(const struct seat_report *r)
{
    if (!cluster_identity_has_id(&r->cluster)) {
        return false;
    }
    return r->commit != 0 || r->is_disputed;
}

bool report_is_loading(const struct seat_report *r)
{
    return r->state >= SEAT_CLOSED && r->commit == 0 && !r->is_loaded;
}

/* Add up the writes in all epochs from index `first` on. */
static uint64_t count_writes(const struct lineage *l, size_t first)
{
    uint64_t n = 0;

    for (size_t i = first; i < l->n_epochs; i++) {
        n += min_u64(l->epochs[i].n_writes, UINT64_MAX - n);
    }
    return n;
}

static bool was_written(const struct seat_report *r)
{
    if (r->lineage.n_epochs == 0) {
        /* A new store has revision 1. A revision of 0 means "unknown", so it
         * counts as written. */
        return r->revision != 1;
    }
    return r->lineage.has_earlier_writes || count_writes(&r->lineage, 0) > 0;
}

static bool has_epoch_since(const struct lineage *l, size_t first,
                            enum epoch_kind kind)
{
    for (size_t i = first; i < l->n_epochs; i++) {
        if (l->epochs[i].kind == kind) {
            return true;
        }
    }
    return false;
}

bool report_has_begun_anew(const struct seat_report *r)
{
    return r->lineage.n_parents > 0 ||
           has_epoch_since(&r->lineage, 0, EPOCH_RECOVERY) ||
           has_epoch_since(&r->lineage, 0, EPOCH_RESTORE);
}

bool report_is_empty(const struct seat_report *r)
{
    return r->revision == 1 && !was_written(r) && r->n_unsure == 0 &&
           !report_has_begun_anew(r);
}

bool report_names(const struct seat_report *r, const char *url)
{
    return seat_list_find(&r->list, url) != nullptr ||
           seat_list_find(&r->members, url) != nullptr;
}

bool report_has_majority(const struct seat_report *r,
                         const struct seat_list *list)
{
    size_t n = 0;

    for (size_t i = 0; i < r->members.n; i++) {
        const struct seat *m = &r->members.items[i];

        n += m->is_voter && seat_list_find(list, m->url) != nullptr;
    }
    return 2 * n > list->n;
}

static uint64_t short_id(const struct seat_report *r)
{
    return get_be(r->cluster.id, 8);
}

/* --- whether two nodes belong together --- */

/* Return whether most URLs in the --members of `r` are known to `other`. */
static bool is_among(const struct seat_report *r,
                     const struct seat_report *other)
{
    size_t n = 0;

    for (size_t i = 0; i < r->list.n; i++) {
        n += report_names(other, r->list.items[i].url);
    }
    return 2 * n > r->list.n;
}

bool reports_belong(const struct seat_report *a, const struct seat_report *b)
{
    return is_among(a, b) || is_among(b, a);
}

bool report_ignores(const struct seat_report *r,
                    const struct seat_report *other)
{
    return r->cluster_name != other->cluster_name &&
           seat_list_find(&r->list, other->url) == nullptr;
}

bool reports_same_cluster(const struct seat_report *a,
                          const struct seat_report *b)
{
    return cluster_identity_has_id(&a->cluster) &&
           cluster_identity_same_id(&a->cluster, &b->cluster);
}

/* --- the last common epoch --- */

/* The last epoch that two lineages share, given as an index into each of
 * them. */
struct parting {
    bool is_known;
    size_t own;
    size_t other;
};

/* Return the index of the epoch with this id, or l->n_epochs if there is
 * none. */
static size_t find_epoch(const struct lineage *l, uint64_t id)
{
    size_t i = 0;

    while (i < l->n_epochs && l->epochs[i].id != id) {
        i++;
    }
    return i;
}

/* Find the last epoch that two lineages share. A lineage only ever forgets its
 * oldest epochs. So if the two overlap at all, one of them starts with a shared
 * epoch, and we can walk forward from there. */
static struct parting find_parting(const struct lineage *own,
                                   const struct lineage *other)
{
    if (own->n_epochs == 0 || other->n_epochs == 0) {
        return (struct parting){};
    }
    struct parting p = {true, 0, find_epoch(other, own->epochs[0].id)};

    if (p.other == other->n_epochs) {
        p = (struct parting){true, find_epoch(own, other->epochs[0].id), 0};
    }
    if (p.own == own->n_epochs) {
        return (struct parting){};
    }
    while (p.own + 1 < own->n_epochs && p.other + 1 < other->n_epochs &&
           own->epochs[p.own + 1].id == other->epochs[p.other + 1].id) {
        p.own++;
        p.other++;
    }
    return p;
}

/* --- two logs of one cluster --- */

/* Return whether `l` went on with another epoch after its epoch number `i`, at
 * a log index up to `commit`. */
static bool has_left_epoch(const struct lineage *l, size_t i, uint64_t commit)
{
    return i + 1 < l->n_epochs && l->epochs[i + 1].first_index <= commit;
}

/* Return whether the epochs show that one log continues the other. A node that
 * has missed more epochs than a lineage holds looks just like one that has
 * diverged, so we do not let it pass. */
static bool epochs_agree(const struct seat_report *a,
                         const struct seat_report *b)
{
    struct parting p = find_parting(&a->lineage, &b->lineage);

    if (!p.is_known) {
        return a->lineage.n_epochs == 0 || b->lineage.n_epochs == 0;
    }
    return !has_left_epoch(&a->lineage, p.own, b->commit) &&
           !has_left_epoch(&b->lineage, p.other, a->commit);
}

/* Return whether two machines are running with the same member id. A node that
 * merely finds another member's files on its disk does not count. It does not
 * run with them, and reports an empty member list. */
static bool are_same_member(const struct seat_report *a,
                            const struct seat_report *b)
{
    return a->id == b->id && a->members.n > 0 && b->members.n > 0 &&
           strcmp(a->url, b->url) != 0;
}

bool reports_on_one_line(const struct seat_report *a,
                         const struct seat_report *b)
{
    if (!reports_same_cluster(a, b)) {
        return false;
    }
    if (!report_has_history(a) || !report_has_history(b)) {
        return true;
    }
    /* If the data has no epochs, only raft itself can notice that the logs have
     * diverged. The node that notices it sets is_disputed. */
    return a->is_disputed == b->is_disputed && !are_same_member(a, b) &&
           epochs_agree(a, b);
}

int reports_order_logs(const struct seat_report *a, const struct seat_report *b)
{
    if (a->last_term != b->last_term) {
        return a->last_term > b->last_term ? 1 : -1;
    }
    return (a->last_index > b->last_index) - (a->last_index < b->last_index);
}

/* --- writes that the other node lacks --- */

/* If `r` was recovered or restored from the cluster of `old`, return the record
 * of that event. Otherwise return NULL. */
static const struct lineage_parent *find_parent(const struct seat_report *r,
                                                const struct seat_report *old)
{
    for (size_t i = 0; i < r->lineage.n_parents; i++) {
        if (r->lineage.parents[i].cluster == short_id(old)) {
            return &r->lineage.parents[i];
        }
    }
    return nullptr;
}

/* Return whether `child` was recovered or restored from exactly the state that
 * `r` is in now. */
static bool is_at_parent_of(const struct seat_report *r,
                            const struct seat_report *child)
{
    const struct lineage_parent *parent = find_parent(child, r);

    if (parent == nullptr || r->revision == 0 ||
        parent->revision != r->revision) {
        return false;
    }
    return parent->sum == 0 || r->sum == 0 || parent->sum == r->sum;
}

static struct own_writes all_writes(const struct seat_report *r)
{
    if (!was_written(r)) {
        return no_writes;
    }
    if (r->lineage.n_epochs == 0 || r->lineage.has_earlier_writes) {
        return uncounted_writes;
    }
    return (struct own_writes){.n = count_writes(&r->lineage, 0)};
}

static struct own_writes writes_without_epochs(const struct seat_report *r,
                                               const struct seat_report *other)
{
    if (reports_on_one_line(r, other)) {
        return r->revision > other->revision ? uncounted_writes : no_writes;
    }
    return is_at_parent_of(r, other) ? no_writes : all_writes(r);
}

struct own_writes report_own_writes(const struct seat_report *r,
                                    const struct seat_report *other)
{
    struct parting p = find_parting(&r->lineage, &other->lineage);

    if (!p.is_known) {
        return writes_without_epochs(r, other);
    }
    /* Raft has found that the logs conflict, but the epochs do not show where.
     * We have to assume that none of the writes are shared. */
    if (r->is_disputed != other->is_disputed &&
        reports_same_cluster(r, other) && epochs_agree(r, other)) {
        return all_writes(r);
    }
    uint64_t shared = min_u64(r->lineage.epochs[p.own].n_writes,
                              other->lineage.epochs[p.other].n_writes);

    return (struct own_writes){.n = count_writes(&r->lineage, p.own) - shared};
}

bool report_has_unsure_writes(const struct seat_report *r,
                              const struct seat_report *other)
{
    struct parting p = find_parting(&r->lineage, &other->lineage);

    if (r->n_unsure == 0 || !p.is_known) {
        return r->n_unsure > 0;
    }
    const struct epoch *own = &r->lineage.epochs[p.own];
    uint64_t n_there = other->lineage.epochs[p.other].n_writes;

    if (p.own + 1 < r->lineage.n_epochs || own->term != r->last_term) {
        return true;
    }
    /* The log of `r` ends in the last shared epoch. Both nodes got that epoch's
     * entries from the same leader, so we can compare the counts to see whether
     * `other` has all of them. */
    return n_there < own->n_writes || n_there - own->n_writes < r->n_unsure;
}

bool report_lacks_entries(const struct seat_report *r,
                          const struct seat_report *other)
{
    return other->commit > r->last_index && reports_on_one_line(r, other);
}

bool report_lacks_writes(const struct seat_report *r,
                         const struct seat_report *other)
{
    return report_lacks_entries(r, other) && report_own_writes(other, r).n > 0;
}

/* --- recoveries and restores --- */

/* If the nodes share no epoch, we only count a recovery or restore that started
 * from the cluster of `other`. An unrelated cluster must not win just because
 * it was once recovered. */
bool report_was_recovered(const struct seat_report *r,
                          const struct seat_report *other)
{
    struct parting p = find_parting(&r->lineage, &other->lineage);
    const struct lineage_parent *parent = find_parent(r, other);

    if (p.is_known) {
        return has_epoch_since(&r->lineage, p.own + 1, EPOCH_RECOVERY);
    }
    return seat_is_parent(&other->cluster, &r->cluster) ||
           (parent != nullptr && parent->is_recovered);
}

bool report_was_restored(const struct seat_report *r,
                         const struct seat_report *other)
{
    struct parting p = find_parting(&r->lineage, &other->lineage);

    if (p.is_known) {
        return has_epoch_since(&r->lineage, p.own + 1, EPOCH_RESTORE);
    }
    return find_parent(r, other) != nullptr && !report_was_recovered(r, other);
}

/* --- what a recovery has seen --- */

struct mark report_mark(const struct seat_report *r)
{
    const struct epoch *last = lineage_last(&r->lineage);

    if (last == nullptr) {
        return (struct mark){.cluster = short_id(r),
                             .revision = r->revision,
                             .last_index = r->last_index};
    }
    return (struct mark){.epoch = last->id,
                         .n_writes = last->n_writes,
                         .last_index = r->last_index};
}

/* A node does not sync its commit index. So after a restart, the writes that it
 * has not applied may include confirmed ones. */
static bool has_unsure_writes_after(const struct mark *m,
                                    const struct seat_report *r)
{
    return r->n_unsure > 0 && r->last_index > m->last_index;
}

/* How a node compares with a mark that a recovery has recorded. */
enum match {
    MATCH_NONE,   /* it has another history, or was recovered or restored */
    MATCH_LATER,  /* it has the history that was given up, and later writes */
    MATCH_WITHIN, /* it has had no write since; elections do not matter */
};

static enum match match_mark(const struct lineage *recovered,
                             const struct mark *m, const struct seat_report *r)
{
    const struct lineage *l = &r->lineage;

    if (m->epoch == 0) {
        bool is_within = m->cluster == short_id(r) &&
                         r->revision <= m->revision &&
                         !has_unsure_writes_after(m, r);

        return is_within ? MATCH_WITHIN : MATCH_NONE;
    }
    size_t at = find_epoch(l, m->epoch);
    size_t own = find_epoch(recovered, m->epoch);

    if (at == l->n_epochs || has_epoch_since(l, at + 1, EPOCH_RECOVERY) ||
        has_epoch_since(l, at + 1, EPOCH_RESTORE)) {
        return MATCH_NONE;
    }
    if (l->epochs[at].n_writes <= m->n_writes && count_writes(l, at + 1) == 0 &&
        !has_unsure_writes_after(m, r)) {
        return MATCH_WITHIN;
    }
    /* A mark of the recovered history itself says nothing about what the
     * operator thinks of writes that came after it. */
    bool is_own = own < recovered->n_epochs &&
                  recovered->epochs[own].n_writes >= m->n_writes;

    return is_own ? MATCH_NONE : MATCH_LATER;
}

/* Return whether a recovery of `r` since the histories diverged has a mark that
 * `other` matches at least as well as `least`. */
static bool has_mark(const struct seat_report *r,
                     const struct seat_report *other, enum match least)
{
    const struct lineage *l = &r->lineage;
    struct parting p = find_parting(l, &other->lineage);

    for (size_t i = 0; i < l->n_marks; i++) {
        size_t at = find_epoch(l, l->marks[i].recovery);
        bool is_since_parting = at < l->n_epochs && (!p.is_known || at > p.own);

        if (is_since_parting && match_mark(l, &l->marks[i], other) >= least) {
            return true;
        }
    }
    return false;
}

bool report_was_chosen(const struct seat_report *r,
                       const struct seat_report *other)
{
    return has_mark(r, other, MATCH_LATER);
}

/* --- giving up files --- */

bool report_may_yield(const struct seat_report *r,
                      const struct seat_report *other)
{
    if (!report_has_history(r)) {
        bool has_no_entry =
            !cluster_identity_has_id(&r->cluster) || r->is_loaded;

        /* Otherwise the files are damaged. A majority of their cluster has all
         * their writes, and with a recovery the operator has accepted the loss.
         * A restore does not count, because it may be just a trial. */
        return has_no_entry || reports_same_cluster(r, other) ||
               report_was_recovered(other, r);
    }
    if (reports_on_one_line(r, other)) {
        return !report_lacks_entries(other, r);
    }
    if (r->is_founding || has_mark(other, r, MATCH_WITHIN)) {
        return true;
    }
    return report_own_writes(r, other).n == 0 &&
           !report_has_unsure_writes(r, other);
}
