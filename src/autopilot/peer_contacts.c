/* Maintains the list of nodes that we poll, and sends them our requests (see
 * peer_contacts.h). Their responses are stored by supervisor_answer. */

#include "src/autopilot/peer_contacts.h"

#include "src/base/alloc.h"
#include "src/base/text.h"
#include "src/autopilot/history_compare.h"

/* Limits for contacts that are not in --members: how many we keep, and for how
 * many election timeouts. */
#define CALLERS_MAX     64
#define CALLER_TIMEOUTS 60

/* A request times out after this long, or after two election timeouts if that
 * is longer. */
#define CALL_MS 2000

struct contact *contacts_meet(struct contacts *all, struct bytes url)
{
    struct contact **at = &all->self;
    char text[ADDR_URL_MAX];
    struct addr a;
    size_t n = 0;

    if (addr_parse_url(url, &a, nullptr) < 0 || a.is_unix) {
        return nullptr;
    }
    addr_print_url(&a, text);
    for (; *at != nullptr && strcmp((*at)->url, text) != 0; at = &(*at)->next) {
        if (++n == all->cfg->list->n + CALLERS_MAX) {
            return nullptr;
        }
    }
    if (*at == nullptr) {
        *at = xcalloc(1, sizeof(**at));
        memcpy((*at)->url, text, strlen(text));
        (*at)->seat = seat_list_find(all->cfg->list, text);
        (*at)->name = seat_list_name(all->cfg->list, (*at)->url);
    }
    (*at)->until = all->now + CALLER_TIMEOUTS * all->cfg->election_ticks;
    return *at;
}

void contacts_meet_members(struct contacts *all)
{
    const struct seat_list *members = &all->self->r.members;

    for (size_t i = 0; i < members->n; i++) {
        if (seat_list_find(all->cfg->list, members->items[i].url) == nullptr) {
            (void)contacts_meet(all, text_bytes(members->items[i].url));
        }
    }
}

void contacts_init(struct contacts *all, const struct supervisor_config *cfg)
{
    *all = (struct contacts){.cfg = cfg};
    (void)contacts_meet(all, text_bytes(cfg->url));
    ASSERT(all->self != nullptr);
    all->self->r = (struct seat_report){.state = SEAT_EMPTY,
                                        .process = cfg->process,
                                        .url = xstrdup(cfg->url),
                                        .cluster_name = cfg->cluster_name,
                                        .is_copy = cfg->is_copy,
                                        .awaits_init = cfg->awaits_init,
                                        .counts_writes = true};
    for (size_t i = 0; i < cfg->list->n; i++) {
        const struct seat *s = &cfg->list->items[i];

        (void)seat_list_add(&all->self->r.list, s->url, s->name);
        (void)contacts_meet(all, text_bytes(s->url));
    }
}

static void drop_contact(struct contact **at)
{
    AUTO_FREE struct contact *c = *at;

    *at = c->next;
    seat_report_release(&c->r);
    seat_report_release(&c->kept);
}

void contacts_release(struct contacts *all)
{
    while (all->self != nullptr) {
        drop_contact(&all->self);
    }
    xfree(all->in_touch.ids);
}

static bool has_expired(const struct contacts *all, const struct contact *c)
{
    bool is_awaited =
        c->kept.state != 0 || (c->had_data && all->self->r.state == SEAT_EMPTY);

    return c->seat == nullptr && !is_awaited && c->until < all->now;
}

void contacts_tick(struct contacts *all)
{
    all->self->known_at = ++all->now;
    for_each_contact (c, all) {
        while (c->next != nullptr && has_expired(all, c->next)) {
            drop_contact(&c->next);
        }
    }
}

static uint64_t call_from(struct contacts *all, const char *from,
                          const char *url, struct bytes post)
{
    const struct supervisor_config *cfg = all->cfg;

    cfg->seam.call(cfg->seam.ctx, ++all->n_calls, from, url, post,
                   max_u64(2 * cfg->election_ticks, CALL_MS / cfg->tick_ms));
    return all->n_calls;
}

uint64_t contacts_call(struct contacts *all, const char *url, struct bytes post)
{
    /* Nodes poll their callers. So we do not give our URL to a mere caller, or
     * the two of us would keep polling each other for ever. */
    const char *from = report_names(&all->self->r, url) ? all->cfg->url : "";

    return call_from(all, from, url, post);
}

static bool may_ask(const struct contacts *all, const struct contact *c)
{
    return c != nullptr && c != all->self && c->call == 0;
}

static void record_request(struct contacts *all, struct contact *c,
                           uint64_t call)
{
    c->call = call;
    c->asked_at = all->now;
    c->has_called = false; /* the response will have its news */
}

void contacts_ask(struct contacts *all, struct contact *c)
{
    if (may_ask(all, c)) {
        record_request(all, c, contacts_call(all, c->url, (struct bytes){}));
        c->must_notify = false;
    }
}

void contacts_ask_anonymously(struct contacts *all, struct contact *c)
{
    if (may_ask(all, c)) {
        record_request(all, c, call_from(all, "", c->url, (struct bytes){}));
    }
}

void contacts_ask_each_tick(struct contacts *all, struct contact *c)
{
    if (c->asked_at != all->now) {
        contacts_ask(all, c);
    }
}

void contacts_ask_if_due(struct contacts *all, struct contact *c)
{
    if (c->asked_at == 0 ||
        2 * (all->now - c->asked_at) >= all->cfg->election_ticks) {
        contacts_ask(all, c);
    }
}

void contacts_announce(struct contacts *all)
{
    for (struct contact *c = all->self->next; c != nullptr; c = c->next) {
        c->must_notify = true;
    }
}

/* Return whether we are waiting for the report of `c` to change. An empty node
 * depends on all others. A node with data only waits for them to load. */
static bool awaits_news(const struct contacts *all, const struct contact *c)
{
    return all->self->r.state == SEAT_EMPTY || report_is_loading(&c->r);
}

void contacts_follow_up(struct contacts *all)
{
    for (struct contact *c = all->self->next; c != nullptr; c = c->next) {
        if (c->call != 0) {
            continue;
        }
        if (c->must_notify) {
            contacts_ask(all, c);
        } else if (c->has_called && awaits_news(all, c)) {
            contacts_ask_anonymously(all, c);
        }
        c->has_called = false;
    }
}

void contacts_abandon_calls(struct contacts *all)
{
    for (struct contact *c = all->self->next; c != nullptr; c = c->next) {
        c->asked_at = c->call = 0;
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

const char *contact_failure(const struct contact *c)
{
    return c->r.state == 0 ? c->failure : "it is loading";
}

bool contact_has_lost_data(const struct contact *c)
{
    return c->kept.state != 0 && c->r.state != 0 &&
           !(report_has_files(&c->r) && reports_same_cluster(&c->r, &c->kept));
}
