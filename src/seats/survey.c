/* Asks other nodes for their reports, and sums them up. */

#include "src/seats/survey.h"

#include "src/base/alloc.h"
#include "src/base/text.h"
#include "src/seats/directory.h"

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
    xfree(c);
}

void contacts_release(struct contacts *all)
{
    while (all->self != NULL) {
        drop_contact(&all->self);
    }
}

void contacts_tick(struct contacts *all)
{
    all->self->known_at = ++all->now;
    for_each_contact (c, all) {
        while (c->next && c->next->seat == NULL && c->next->until < all->now) {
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

bool report_may_yield(const struct seat_report *own,
                      const struct seat_report *other)
{
    return !cluster_identity_has_id(&own->cluster) ||
           cluster_identity_same_id(&own->cluster, &other->cluster) ||
           seat_is_parent(&own->cluster, &other->cluster);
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
    if (a->r.last_term != b->r.last_term) {
        return a->r.last_term > b->r.last_term;
    }
    if (a->r.last_index != b->r.last_index) {
        return a->r.last_index > b->r.last_index;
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
    if (!report_may_yield(own, &c->r)) {
        if (c->seat != NULL && !report_may_yield(&c->r, own) &&
            (!s->stranger || c->r.members.n > s->stranger->r.members.n)) {
            s->stranger = c;
        }
        return;
    }
    if (c->r.leader != 0 && c->r.leader == c->r.id) {
        s->leader = !s->leader || c->r.term > s->leader->r.term ? c : s->leader;
    } else if (s->best == NULL || is_better(c, s->best)) {
        s->best = c;
    }
    s->child = seat_is_parent(&own->cluster, &c->r.cluster) ? c : s->child;
    s->closed = c->r.state == SEAT_CLOSED ? c : s->closed;
}

static void add_listed(struct survey *s, const struct seat_report *own,
                       const struct contact *c)
{
    if (seat_list_hash(&c->r.list) != seat_list_hash(&own->list) ||
        c->r.cluster_name != own->cluster_name) {
        s->differs = c;
    }
    if (!c->r.is_copy && (s->founder == NULL || c->seat < s->founder->seat)) {
        s->founder = c;
    }
    if ((s->objector == NULL || s->objector->r.restores) &&
        c->r.refusal != NULL && c->r.refusal[0] != '\0') {
        s->objector = c;
    }
}

struct survey survey_count(struct contacts *all)
{
    struct survey s = {.known_at = all->now};

    for_each_contact (c, all) {
        const struct seat *leader =
            seat_list_find_id(&c->r.members, c->r.leader);

        if (leader != NULL) {
            s.is_led_from_here |=
                contacts_meet(all, text_bytes(leader->url)) == all->self;
        }
        s.is_led |= c->r.leader != 0;
        if (c->asked_at == 0 ||
            2 * (all->now - c->asked_at) >= all->cfg->election_ticks) {
            contacts_ask(all, c);
        }
        s.known_at = min_u64(s.known_at, c->known_at);
        s.used = c->r.state > SEAT_EMPTY ? c : s.used;
        if (c->r.state == 0) {
            add_silent(&s, all->self, c);
        } else if (c->r.state >= SEAT_CLOSED) {
            add_with_data(&s, &all->self->r, c);
        } else if (c->r.is_disputed && report_may_yield(&all->self->r, &c->r)) {
            s.disputed = c;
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
