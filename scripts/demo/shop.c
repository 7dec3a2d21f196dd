/* What happens in the shop. See shop.h. */

#include "scripts/demo/shop.h"

#include <err.h>
#include <inttypes.h>

#include "proto/command.h"
#include "src/base/alloc.h"
#include "src/base/buf.h"
#include "src/base/text.h"
#include "src/kv/kvstore.h"

#define MINUTE 60
#define OPENED 10 /* second in which the shop opens */
#define RULES  50
#define KINDS  9
#define SIZES  8

/* Weight of the rule 15, and timeout of the rule 16. Others have the usual
 * ones. */
struct routes {
    int weight;
    int timeout;
};

struct shop {
    struct sim_cluster *c;
    struct rng rng;
    uint64_t opened_at; /* seconds since 1970 */
    struct routes routes;
    size_t n_products; /* on sale so far */
    int stock[KINDS * SIZES];
};

/* --- writing keys --- */

static void on_answer(struct request *r, int rc)
{
    (void)r;
    if (rc < 0) {
        errx(1, "a write failed: %s", err_str(rc));
    }
}

/* Carry out a transaction of the client `who`. */
static void change(struct shop *s, const char *who, struct txn_op *ops,
                   size_t n)
{
    struct sim_node *leader = &s->c->nodes[sim_elect(s->c)];
    struct command cmd = {
        .kind = COMMAND_TXN,
        .txn = {.success = {ops, n}},
        .author = text_bytes(who),
    };
    struct kv_request req;

    kv_request_command(leader->node, &req, &cmd, on_answer);
    raftnode_submit(leader->node, &req.base);
    sim_settle(s->c);
}

static struct txn_op put_op(const char *key, const char *value)
{
    return (struct txn_op){
        .kind = TXN_OP_PUT,
        .put = {.key = text_bytes(key), .value = text_bytes(value)},
    };
}

static void put(struct shop *s, const char *who, const char *key,
                const char *value)
{
    struct txn_op op = put_op(key, value);

    change(s, who, &op, 1);
}

/* Write a key whose name and value are printed. */
static void put_number(struct shop *s, const char *who, const char *folder,
                       const char *name, double value, int digits)
{
    char key[64];
    char text[32];

    (void)snprintf(key, sizeof(key), "%s%s", folder, name);
    (void)snprintf(text, sizeof(text), "%.*f", digits, value);
    put(s, who, key, text);
}

/* --- configuration --- */

static void put_routes(struct shop *s, const char *who)
{
    struct buf b = {0};

    buf_append_str(&b, "{\n");
    for (int i = 0; i < RULES; i++) {
        buf_printf(&b,
                   "  \"rule-%03d\": {\n"
                   "    \"match\": {\n"
                   "      \"path\": \"/api/v%d/%s\",\n"
                   "      \"method\": \"GET\"\n"
                   "    },\n"
                   "    \"to\": \"backend-%d\",\n"
                   "    \"weight\": %d,\n"
                   "    \"timeout\": \"%ds\"\n"
                   "  }%s\n",
                   i, 1 + i / 25, i % 2 == 0 ? "items" : "orders", i % 4,
                   i == 15 ? s->routes.weight : 42,
                   i == 16 ? s->routes.timeout : 30, i + 1 == RULES ? "" : ",");
    }
    buf_append_str(&b, "}\n");
    put(s, who, "/config/gateway/routes.json", buf_cstr(&b));
    buf_release(&b);
}

static void configure(struct shop *s)
{
    put_routes(s, "anna");
    put(s, "anna", "/config/mailer/log-level", "info");
    put(s, "anna", "/config/shop.json",
        "{\n  \"name\": \"Coffee & Tea\",\n  \"currency\": \"EUR\",\n"
        "  \"free shipping from\": 39\n}\n");
    put(s, "deploy", "/deploy/web/version", "2.14.0");
    put(s, "deploy", "/deploy/api/version", "2.14.0");
}

/* --- prices and stock --- */

static const char *product(size_t i, char out[32])
{
    static const char *const kinds[KINDS] = {
        "espresso", "filter-coffee", "green-tea", "black-tea", "cocoa",
        "grinder",  "kettle",        "mug",       "scale"};
    static const char *const sizes[SIZES] = {
        "small", "medium", "large", "gift", "set", "refill", "travel", "pro"};

    (void)snprintf(out, 32, "%s-%s", kinds[i / SIZES % KINDS],
                   sizes[i % SIZES]);
    return out;
}

static double price(size_t i)
{
    return 4.90 + (double)(i * 37 % 90);
}

/* Add a product every 15 seconds, until the shop has all of them. */
static void stock_up(struct shop *s, int second)
{
    size_t i = s->n_products;
    char name[32];

    if (i < (size_t)KINDS * SIZES && (second - OPENED) % 15 == 0) {
        s->stock[i] = 40 + (int)rng_below(&s->rng, 60);
        put_number(s, "price-import", "/prices/", product(i, name), price(i),
                   2);
        put_number(s, "warehouse", "/stock/", name, s->stock[i], 0);
        s->n_products++;
    }
}

static void sell(struct shop *s)
{
    size_t i = rng_below(&s->rng, s->n_products);
    char name[32];

    s->stock[i] -= 1 + (int)rng_below(&s->rng, 3);
    put_number(s, "checkout", "/stock/", product(i, name), s->stock[i], 0);
}

/* --- customers --- */

static void log_in(struct shop *s)
{
    char key[32];

    (void)snprintf(key, sizeof(key), "/sessions/%05" PRIu64,
                   rng_below(&s->rng, 100000));
    put(s, "login", key, "eu");
}

static void lock_report(struct shop *s)
{
    struct txn_op op = put_op("/locks/nightly-report", "worker-2");

    op.put.ttl = SHOP_SECONDS;
    change(s, "worker-2", &op, 1);
}

/* --- the hour --- */

/* The accident: set all prices to 0. Nothing else in the hour changes nearly as
 * many keys at once, so that this is the tallest bar on the time axis. */
static void import_prices(struct shop *s)
{
    char name[32];

    for (size_t i = 0; i < s->n_products; i++) {
        put_number(s, "price-import", "/prices/", product(i, name), 0, 2);
    }
}

/* What people do once, and when. */
static void work(struct shop *s, int second)
{
    switch (second) {
    case OPENED:
        configure(s);
        break;
    case 13 * MINUTE + 12:
        s->routes.timeout = 10;
        put_routes(s, "carla");
        break;
    case 25 * MINUTE + 41:
        put(s, "deploy", "/deploy/web/version", "2.15.0");
        break;
    case 34 * MINUTE:
        import_prices(s);
        break;
    case 37 * MINUTE + 5:
        put(s, "anna", "/prices/espresso-large", "24.90");
        break;
    case 48 * MINUTE + 31:
        s->routes.weight = 5;
        put_routes(s, "ben");
        break;
    case 48 * MINUTE + 50:
        put(s, "anna", "/config/mailer/log-level", "debug");
        break;
    case 55 * MINUTE + 8:
        lock_report(s);
        break;
    case 57 * MINUTE + 20:
        put(s, "deploy", "/deploy/api/version", "2.15.0");
        break;
    default:
        break;
    }
}

void shop_open(struct sim_cluster *c)
{
    struct shop s = {.c = c, .routes = {42, 30}};

    rng_seed(&s.rng, 1);
    s.opened_at = c->nodes[1].wall_s;
    for (int second = 1; second < SHOP_SECONDS - 10; second++) {
        for (uint64_t id = 1; id <= c->o.n; id++) {
            c->nodes[id].wall_s = s.opened_at + (uint64_t)second;
        }
        sim_run(c, 1);
        if (second < OPENED) {
            continue;
        }
        work(&s, second);
        stock_up(&s, second);
        if (rng_below(&s.rng, 25) == 0) {
            sell(&s);
        }
        if (rng_below(&s.rng, 400) == 0) {
            log_in(&s);
        }
    }
}
