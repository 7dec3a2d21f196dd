/* Simulates clients that keep writing and reading during a scene, at any
 * machine whose node is running. Each write uses a new key. Each read asks for
 * the key of the last confirmed write, and must find it. */

#include "src/base/text.h"
#include "src/machine/machine.h"
#include "tests/sim/seats/world.h"

static void on_written(struct request *req, int rc)
{
    struct client *cl = container_of(req, struct client, request.base);
    struct computer *c = cl->computer;
    bool is_confirmed = rc == 0 && !process_is_dying(c);

    if (is_confirmed && c->world->truth.is_on) {
        truth_confirmed(c, cl->key, cl->sent_at);
    } else if (is_confirmed) {
        check_confirmed(c, (struct write){cl->key, cl->request.revision});
    }
    cl->key = 0;
}

static void on_read(struct request *req, int rc)
{
    struct client *cl = container_of(req, struct client, request.base);
    struct world *w = cl->computer->world;
    bool is_confirmed = false;

    for (size_t i = w->n_writes; i-- > 0 && !is_confirmed;) {
        is_confirmed = w->writes[i].key == cl->key;
    }
    if (rc == ERR_NOT_FOUND && is_confirmed) {
        fail(w, "durability", "member %" PRIu64 " does not find key %" PRIu64,
             cl->computer->id, cl->key);
    }
    w->counts->facts[FACT_READ] += rc == 0;
    cl->key = 0;
}

static void write_at(struct world *w, struct computer *c)
{
    static const uint8_t value[4096];
    struct client *cl = &c->writer;

    cl->key = ++w->last_key;
    cl->sent_at = w->now;
    kv_request_put(c->node, &cl->request,
                   (struct bytes){(const uint8_t *)&cl->key, sizeof(cl->key)},
                   (struct bytes){value, draw(w, 1, w->weather.value_bytes)},
                   false, on_written);
    raftnode_submit(c->node, &cl->request.base);
}

static void read_at(struct world *w, struct computer *c)
{
    struct client *cl = &c->reader;

    cl->key = w->writes[w->n_writes - 1].key;
    kv_request_get(c->node, &cl->request,
                   (struct bytes){(const uint8_t *)&cl->key, sizeof(cl->key)},
                   on_read);
    raftnode_submit(c->node, &cl->request.base);
}

static void on_client(struct world *w, struct computer *none, void *data)
{
    struct computer *usable[COMPUTERS];
    uint32_t n = 0;

    (void)none;
    (void)data;
    schedule(w, draw(w, 1, w->weather.think_ms) * MS, on_client, NULL, NULL);
    for_each_computer (c, w) {
        /* The checks need the id of the cluster, for which only nodes with
         * --members wait before they confirm a write. */
        if (c->node != NULL && !c->is_asleep && !c->drive->is_diverged &&
            !c->has_no_clients &&
            (c->waiting != NULL || c->drive->cluster != NULL)) {
            usable[n++] = c;
        }
    }
    if (n > 0 && !w->is_idle) {
        struct computer *c = usable[draw(w, 0, n - 1)];

        if (w->n_writes > 0 && c->reader.key == 0 && chance(w, 25)) {
            read_at(w, c);
        } else if (c->writer.key == 0) {
            write_at(w, c);
        }
        process_after_input(c);
    }
}

void clients_begin(struct world *w)
{
    schedule(w, 0, on_client, NULL, NULL);
}
