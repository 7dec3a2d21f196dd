/* Asks the other nodes in --members what they are waiting for, so that
 * `raftexample status` and the web pages can show it.
 *
 * The operator may be able to reach only one node. That node knows the state of
 * its cluster's members, but this is not enough. A node with conflicting data
 * is often not a member, and a process that is still waiting has no cluster. So
 * we request /status from every node in --members that is not connected to us.
 *
 * We only ask when somebody requests our status page, and we never delay the
 * page. It shows the latest answers, and says whether newer ones are on their
 * way. */

#include "src/modules/seats/seating.h"

#include "src/base/alloc.h"
#include "src/base/json.h"
#include "src/base/json_field.h"
#include "src/node/services.h"
#include "transport/transport.h"

#define ANSWER_MS 2000 /* how long we wait for a node to answer */

/* After asking all nodes, we pause for this long before we ask again. Otherwise
 * a client that polls the page would never see the round finish. */
#define PAUSE_MS 500

#define FORGET_MS 10000 /* we discard answers older than this */

struct roll_entry {
    struct roll_call *of;
    bool has_answered;
    struct buf reason; /* empty if the node is not waiting */
    struct buf cause;  /* as in the metric raftexample_waiting */
};

static uint64_t now_ms(void)
{
    return uv_hrtime() / 1000000;
}

static void forget(struct roll_entry *e)
{
    e->has_answered = false;
    buf_reset(&e->reason);
    buf_reset(&e->cause);
}

static void on_status(void *ctx, int status, struct bytes body)
{
    struct roll_entry *e = ctx;

    forget(e);
    if (status != 0) {
        e->has_answered = json_field_string(body, "waits_for", &e->reason);
        (void)json_field_string(body, "cause", &e->cause);
    }
    ASSERT(e->of->n_awaited > 0);
    e->of->n_awaited--;
    e->of->answered_ms = now_ms();
}

/* Return whether the node at `url` is a connected member of our cluster. If so,
 * the page already shows its status. */
static bool is_in_touch(const struct seating *g, const char *url)
{
    if (g->node == NULL) {
        return false;
    }
    const struct roster *roster = raftnode_roster(g->node);

    for (size_t i = 0; i < roster_size(roster); i++) {
        struct roster_member m = roster_at(roster, i);

        if (m.url != NULL && strcmp(m.url, url) == 0 &&
            raftnode_is_connected(g->node, m.id)) {
            return true;
        }
    }
    return false;
}

static void maybe_begin_round(struct seating *g)
{
    struct roll_call *rc = &g->roll_call;
    uint64_t age_ms = now_ms() - rc->answered_ms;

    if (rc->n_awaited > 0 || age_ms < PAUSE_MS) {
        return;
    }
    for (size_t i = 0; i < g->list.n; i++) {
        const char *url = g->list.items[i].url;
        struct roll_entry *e = &rc->entries[i];
        bool must_ask = strcmp(url, g->url) != 0 && !is_in_touch(g, url);

        if (!must_ask || age_ms > FORGET_MS) {
            forget(e);
        }
        if (must_ask) {
            rc->n_awaited++;
            calls_get(g, url, TRANSPORT_BRIEF_STATUS,
                      ANSWER_MS / g->o->tick_ms + 1, on_status, e);
        }
    }
}

static void put_node(struct buf *b, const char *name, const char *url,
                     struct bytes reason, struct bytes cause)
{
    buf_append_str(b, "{\"name\":");
    (void)json_put_text(b, name);
    buf_append_str(b, ",\"url\":");
    (void)json_put_text(b, url);
    buf_append_str(b, ",\"waits_for\":");
    (void)json_put_bytes(b, reason);
    buf_append_str(b, ",\"cause\":");
    (void)json_put_bytes(b, cause);
    buf_append_byte(b, '}');
}

void roll_call_init(struct seating *g)
{
    struct roll_call *rc = &g->roll_call;

    rc->entries = xcalloc(g->list.n, sizeof(*rc->entries));
    for (size_t i = 0; i < g->list.n; i++) {
        rc->entries[i].of = rc;
    }
}

void roll_call_put(void *ctx, struct buf *b)
{
    struct seating *g = ctx;
    /* While the data is loading, we run on a second thread, which must not send
     * requests. */
    bool may_call = g->net != NULL;

    if (may_call) {
        maybe_begin_round(g);
    }
    buf_append_str(b, ",\"listed\":[");
    put_node(b, seat_list_name(&g->list, g->url), g->url,
             text_bytes(g->status->reason),
             text_bytes(waiting_cause_word(g->status->cause)));
    for (size_t i = 0; i < g->list.n && may_call; i++) {
        const struct roll_entry *e = &g->roll_call.entries[i];
        const struct seat *seat = &g->list.items[i];

        if (e->has_answered && !is_in_touch(g, seat->url)) {
            buf_append_byte(b, ',');
            put_node(b, seat->name, seat->url, buf_bytes(&e->reason),
                     buf_bytes(&e->cause));
        }
    }
    buf_printf(b, "],\"asking_listed\":%s",
               may_call && g->roll_call.n_awaited > 0 ? "true" : "false");
}
