/* Asks other nodes for their reports, and sums them up. */

#include "src/seats/survey.h"

#include "src/base/alloc.h"
#include "src/base/text.h"

/* How many unlisted nodes are asked, and for how many election timeouts. */
#define CALLERS_MAX     64
#define CALLER_TIMEOUTS 60

/* Limit of a call, unless two election timeouts are longer. */
#define CALL_MS 2000

struct contact *contacts_meet(struct contacts *all, struct bytes url)
{
    struct contact **at = &all->self;
    char text[ADDR_URL_MAX];
    struct addr a;
    size_t n = 0;

    if (addr_parse_url(url, &a, NULL) < 0 || a.is_unix) {
        return NULL;
    }
    addr_print_url(&a, text);
    for (; *at != NULL && strcmp((*at)->url, text) != 0; at = &(*at)->next) {
        if (++n == all->cfg->list->n + CALLERS_MAX) {
            return NULL;
        }
    }
    if (*at == NULL) {
        *at = xcalloc(1, sizeof(**at));
        memcpy((*at)->url, text, strlen(text));
        (*at)->seat = seat_list_find(all->cfg->list, text);
        (*at)->name = seat_list_name(all->cfg->list, (*at)->url);
    }
    (*at)->until = all->now + CALLER_TIMEOUTS * all->cfg->election_ticks;
    return *at;
}

void contacts_init(struct contacts *all, const struct waiting_config *cfg)
{
    *all = (struct contacts){.cfg = cfg};
    (void)contacts_meet(all, text_bytes(cfg->url));
    ASSERT(all->self != NULL);
    all->self->r = (struct seat_report){.state = SEAT_EMPTY,
                                        .process = cfg->process,
                                        .url = xstrdup(cfg->url),
                                        .cluster_name = cfg->cluster_name,
                                        .is_copy = cfg->is_copy};
    for (size_t i = 0; i < cfg->list->n; i++) {
        const struct seat *s = &cfg->list->items[i];

        (void)seat_list_add(&all->self->r.list, s->url, s->name);
        (void)contacts_meet(all, text_bytes(s->url));
    }
}

static void drop_contact(struct contact **at)
{
    struct contact *c = *at;

    *at = c->next;
    seat_report_release(&c->r);
    seat_report_release(&c->kept);
    xfree(c);
}

void contacts_release(struct contacts *all)
{
    while (all->self != NULL) {
        drop_contact(&all->self);
    }
}

static bool has_expired(const struct contacts *all, const struct contact *c)
{
    return c->seat == NULL && c->kept.state == 0 && c->until < all->now;
}

void contacts_tick(struct contacts *all)
{
    all->self->known_at = ++all->now;
    for_each_contact (c, all) {
        while (c->next != NULL && has_expired(all, c->next)) {
            drop_contact(&c->next);
        }
    }
}

uint64_t contacts_call(struct contacts *all, const char *url, struct bytes post)
{
    const struct waiting_config *cfg = all->cfg;

    cfg->seam.call(cfg->seam.ctx, ++all->n_calls, url, post,
                   max_u64(2 * cfg->election_ticks, CALL_MS / cfg->tick_ms));
    return all->n_calls;
}

void contacts_ask(struct contacts *all, struct contact *c)
{
    if (c != NULL && c != all->self && c->call == 0) {
        c->call = contacts_call(all, c->url, (struct bytes){0});
        c->asked_at = all->now;
    }
}

void contacts_ask_if_due(struct contacts *all, struct contact *c)
{
    if (c->asked_at == 0 ||
        2 * (all->now - c->asked_at) >= all->cfg->election_ticks) {
        contacts_ask(all, c);
    }
}

void contact_forget(struct contact *c)
{
    seat_report_release(&c->r);
    c->known_at = 0;
}

const struct seat_report *contact_shown(const struct contact *c)
{
    return c->kept.state != 0 ? &c->kept : &c->r;
}

bool report_has_data_of(const struct seat_report *r,
                        const struct seat_report *other)
{
    return r->state >= SEAT_CLOSED &&
           cluster_identity_same_id(&r->cluster, &other->cluster);
}

/* Order survivors by their logs, and then by URL, alike on all nodes. A copy
 * needs a newer log, because the member that recovers a cluster votes in it. */
static bool is_better(const struct contact *a, const struct contact *b)
{
    enum relation relation = report_compare(&b->r, &a->r);

    if (relation != RELATION_SAME && relation != RELATION_RIVAL) {
        return relation == RELATION_AHEAD || relation == RELATION_SUCCESSOR;
    }
    return a->r.is_copy != b->r.is_copy ? b->r.is_copy
                                        : strcmp(a->url, b->url) < 0;
}

static void add_silent(struct survey *s, const struct contact *self,
                       const struct contact *c)
{
    const struct seat *member = seat_list_find(&self->r.members, c->url);

    s->is_later_silent |= self->seat && c->seat && c->seat > self->seat;
    if (c->seat || self->r.state == SEAT_EMPTY ||
        (member && member->is_voter)) {
        s->silent = s->n_silent++ == 0 ? c : s->silent;
    }
}

static void add_with_data(struct survey *s, const struct seat_report *own,
                          const struct contact *c)
{
    enum relation relation = report_compare(own, &c->r);

    if (relation == RELATION_RIVAL && c->seat != NULL &&
        (s->rival == NULL || is_better(c, s->rival))) {
        s->rival = c;
    }
    if (relation == RELATION_RIVAL || relation == RELATION_PREDECESSOR) {
        return;
    }
    s->child = relation == RELATION_SUCCESSOR ? c : s->child;
    if (c->r.state == SEAT_UNUSABLE) {
        if (s->unseated == NULL || is_better(c, s->unseated)) {
            s->unseated = c;
        }
        return;
    }
    if (c->r.leader != 0 && c->r.leader == c->r.id) {
        s->leader = !s->leader || c->r.term > s->leader->r.term ? c : s->leader;
    } else if (s->best == NULL || is_better(c, s->best)) {
        s->best = c;
    }
    s->closed = c->r.state == SEAT_CLOSED && c->r.commit == 0 ? c : s->closed;
}

static void add_listed(struct survey *s, const struct seat_report *own,
                       const struct contact *c)
{
    if (seat_list_hash(&c->r.list) != seat_list_hash(&own->list) ||
        c->r.cluster_name != own->cluster_name) {
        s->differs = c;
    }
    if (c->r.state == SEAT_EMPTY && !c->r.is_copy &&
        (s->founder == NULL || c->seat < s->founder->seat)) {
        s->founder = c;
    }
    if ((s->objector == NULL || s->objector->r.restores) &&
        c->r.refusal != NULL && c->r.refusal[0] != '\0') {
        s->objector = c;
    }
}

/* The files of a founding that has lost its leader have no confirmed write. */
static bool prevents_founding(const struct seat_report *r)
{
    return r->state > SEAT_EMPTY && (!r->is_founding || r->leader != 0);
}

struct survey survey_count(struct contacts *all)
{
    struct survey s = {.known_at = all->now};

    all->counted_at = all->now;
    for_each_contact (c, all) {
        const struct seat *leader =
            seat_list_find_id(&c->r.members, c->r.leader);

        if (leader != NULL) {
            s.is_led_from_here |=
                contacts_meet(all, text_bytes(leader->url)) == all->self;
        }
        s.is_led |= c->r.leader != 0;
        contacts_ask_if_due(all, c);
        s.known_at = min_u64(s.known_at, c->known_at);
        s.used = prevents_founding(&c->r) ? c : s.used;
        if (c->r.state == 0) {
            add_silent(&s, all->self, c);
        } else if (report_has_history(&c->r)) {
            add_with_data(&s, &all->self->r, c);
        }
        if (c->r.state != 0 && c->seat != NULL) {
            add_listed(&s, &all->self->r, c);
        }
    }
    for (size_t i = 0; s.best != NULL && i < s.best->r.members.n; i++) {
        const struct seat *m = &s.best->r.members.items[i];
        bool has_data = false;

        for_each_contact (c, all) {
            has_data |=
                c->r.id == m->id && report_has_data_of(&c->r, &s.best->r);
        }
        s.n_voters += m->is_voter;
        s.n_with_data += m->is_voter && has_data;
    }
    return s;
}
