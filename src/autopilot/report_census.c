/* Takes a census of the other nodes (see report_census.h). We first choose
 * which history to follow, and then go through the reports once. */

#include "src/autopilot/report_census.h"

#include "src/base/text.h"

bool report_has_data_of(const struct seat_report *r,
                        const struct seat_report *other)
{
    return r->state >= SEAT_CLOSED &&
           cluster_identity_same_id(&r->cluster, &other->cluster);
}

bool report_is_better(const struct seat_report *a, const struct seat_report *b)
{
    int order = reports_order_logs(a, b);

    if (order != 0) {
        return order > 0;
    }
    /* The node that recovers a cluster becomes a voter. So we prefer a node
     * without --copy, which was meant to vote anyway. */
    if (a->is_copy != b->is_copy) {
        return b->is_copy;
    }
    return strcmp(a->url, b->url) < 0;
}

bool census_can_elect(const struct census *s)
{
    return 2 * s->n_with_data > s->n_voters && s->has_candidate;
}

/* --- choosing the history to follow --- */

static const struct contact *find_any_history(const struct contacts *all)
{
    for_each_contact (c, all) {
        if (sides_heeds(all, c)) {
            return c;
        }
    }
    return nullptr;
}

static void choose_own_line(struct census *s, const struct contacts *all)
{
    s->line = all->self;
    if (report_has_history(&all->self->r)) {
        s->rival = sides_find_obstacle(all, &all->self->r);
    }
}

/* Follow our own history. We only switch to another one if it wins and we are
 * allowed to give up our data. */
static void choose_with_history(struct census *s, const struct contacts *all)
{
    const struct seat_report *own = &all->self->r;

    choose_own_line(s, all);
    if (s->rival == nullptr) {
        return;
    }
    const struct contact *winner = sides_find_winner(all);

    if (winner == nullptr || reports_on_one_line(own, contact_shown(winner)) ||
        !report_may_yield(own, contact_shown(winner))) {
        return;
    }
    s->line = winner;
    s->rival = nullptr;
}

/* Return whether we had stopped for the history in `r`. If our files were
 * damaged since, that is our only sign that they may have other writes. */
static bool has_stopped_for(const struct contacts *all,
                            const struct seat_report *r)
{
    for_each_contact (c, all) {
        if (reports_on_one_line(&c->kept, r)) {
            return true;
        }
    }
    return false;
}

/* We have no history of our own, so we follow the one that wins. */
static void choose_without_history(struct census *s, const struct contacts *all)
{
    const struct contact *winner = sides_find_winner(all);

    if (winner == nullptr) {
        s->line = find_any_history(all);
        if (s->line != nullptr) {
            s->rival = sides_find_obstacle(all, contact_shown(s->line));
        }
    } else if (report_may_yield(&all->self->r, contact_shown(winner)) &&
               !has_stopped_for(all, contact_shown(winner))) {
        s->line = winner;
    } else {
        /* Our files are damaged, and may have writes that the winner lacks. The
         * operator has to decide. */
        s->line = all->self;
        s->rival = winner;
    }
}

/* --- looking at one contact --- */

static void add_silent(struct census *s, const struct contact *self,
                       const struct contact *c)
{
    const struct seat *member = seat_list_find(&self->r.members, c->url);
    bool is_voter = member != nullptr && member->is_voter;

    if (self->seat != nullptr && c->seat != nullptr && c->seat > self->seat) {
        s->is_later_silent = true;
    }
    if (c->seat == nullptr && self->r.state != SEAT_EMPTY && !is_voter) {
        return;
    }
    if (s->n_silent++ == 0) {
        s->silent = c;
    }
}

static bool is_on_line(const struct census *s, const struct contact *c)
{
    if (s->line == nullptr || s->line == c) {
        return true;
    }
    return reports_on_one_line(contact_shown(s->line), &c->r);
}

static void keep_better(const struct contact **best, const struct contact *c)
{
    if (*best == nullptr || report_is_better(&c->r, &(*best)->r)) {
        *best = c;
    }
}

static void add_with_files(struct census *s, const struct contact *c)
{
    bool leads = c->r.leader != 0 && c->r.leader == c->r.id;

    if (report_is_loading(&c->r)) {
        s->closed = c;
    }
    if (!is_on_line(s, c)) {
        return;
    }
    if (c->r.state == SEAT_UNUSABLE) {
        keep_better(&s->unseated, c);
    } else if (!leads) {
        keep_better(&s->best, c);
    } else if (s->leader == nullptr || c->r.term > s->leader->r.term) {
        s->leader = c;
    }
}

static void add_listed(struct census *s, const struct seat_report *own,
                       const struct contact *c)
{
    if (seat_list_hash(&c->r.list) != seat_list_hash(&own->list) ||
        c->r.cluster_name != own->cluster_name) {
        s->differs = c;
    }
    if (c->r.state == SEAT_EMPTY && !c->r.is_copy &&
        (s->founder == nullptr || c->seat < s->founder->seat)) {
        s->founder = c;
    }
    if ((s->objector == nullptr || s->objector->r.restores) &&
        c->r.refusal != nullptr && c->r.refusal[0] != '\0') {
        s->objector = c;
    }
    s->awaits_init |= c->r.awaits_init;
    s->is_permitted |= c->r.has_permission;
}

/* Return whether the files of `r` forbid creating a new cluster. We make an
 * exception for a cluster that lost its leader while it was still being
 * created, because it has never confirmed a write. */
static bool prevents_founding(const struct seat_report *r)
{
    return r->state > SEAT_EMPTY && (!r->is_founding || r->leader != 0);
}

static void add_responding(struct census *s, struct contacts *all,
                           const struct contact *c)
{
    const struct seat *leader = seat_list_find_id(&c->r.members, c->r.leader);

    if (leader != nullptr) {
        s->is_led_from_here |=
            contacts_meet(all, text_bytes(leader->url)) == all->self;
    }
    s->is_led |= c->r.leader != 0;
    if (prevents_founding(&c->r)) {
        s->used = c;
    }
    if (report_has_files(&c->r)) {
        add_with_files(s, c);
    }
}

/* --- counting the voters --- */

/* If a member's disk was rolled back to the moment it joined, it has an id but
 * an empty log. It cannot vote until a leader has sent it the entries. */
static bool has_empty_log(const struct seat_report *r)
{
    return r->is_loaded && r->last_index == 0;
}

/* Find the node that has the data of member `id`. Returns NULL if none does. */
static const struct contact *
find_member(const struct census *s, const struct contacts *all, uint64_t id)
{
    for_each_contact (c, all) {
        if (c->r.id == id && report_has_data_of(&c->r, &s->best->r) &&
            !has_empty_log(&c->r) && is_on_line(s, c)) {
            return c;
        }
    }
    return nullptr;
}

static bool has_all_writes(const struct census *s, const struct contact *c)
{
    if (s->unseated != nullptr && report_lacks_writes(&c->r, &s->unseated->r)) {
        return false;
    }
    return !report_lacks_writes(&c->r, &s->best->r);
}

/* The voter `m` does not run. Look for a node that has its files all the same,
 * because the operator may then get them back. */
static void find_files_of(struct census *s, const struct contacts *all,
                          const struct seat *m)
{
    for_each_contact (c, all) {
        if (c->r.id != m->id || !report_has_history(&c->r) ||
            !is_on_line(s, c)) {
            continue;
        }
        if (strcmp(c->url, m->url) != 0) {
            s->misplaced = c;
        } else if (c->r.lost_index != 0) {
            s->n_rolled_back++;
        }
    }
}

static void count_voters(struct census *s, const struct contacts *all)
{
    for (size_t i = 0; i < s->best->r.members.n; i++) {
        const struct seat *m = &s->best->r.members.items[i];
        const struct contact *c = find_member(s, all, m->id);

        s->n_voters += m->is_voter;
        if (m->is_voter && c != nullptr) {
            s->n_with_data++;
            s->has_candidate |= has_all_writes(s, c);
        } else if (m->is_voter) {
            find_files_of(s, all, m);
        }
    }
}

/* --- all contacts --- */

static void count(struct census *s, struct contacts *all)
{
    s->known_at = all->counted_at = all->now;
    for_each_contact (c, all) {
        contacts_ask_if_due(all, c);
        s->known_at = min_u64(s->known_at, c->known_at);
        if (c->r.state == 0) {
            add_silent(s, all->self, c);
            continue;
        }
        if (c->seat != nullptr) {
            add_listed(s, &all->self->r, c);
        }
        if (!sides_is_stranger(all, &c->r)) {
            add_responding(s, all, c);
        }
    }
    if (s->best != nullptr) {
        count_voters(s, all);
    }
}

struct census census_count(struct contacts *all)
{
    struct census s = {};

    if (report_has_history(&all->self->r)) {
        choose_with_history(&s, all);
    } else {
        choose_without_history(&s, all);
    }
    count(&s, all);
    return s;
}

struct census census_count_own(struct contacts *all)
{
    struct census s = {};

    choose_own_line(&s, all);
    count(&s, all);
    return s;
}
