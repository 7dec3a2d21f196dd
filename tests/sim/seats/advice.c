/* Simulates an operator who knows nothing except what the nodes print, and
 * follows their advice word for word. This checks the rule `advice` in
 * truth.h. */

#include <stdlib.h>

#include "src/base/alloc.h"
#include "tests/sim/seats/scenes.h"

#define STEPS_MAX 6
/* A history that is stopped often gets a last write, and then asks again. An
 * operator who kept changing sides would never finish, so ours stops a serving
 * history by choice only in the first steps. */
#define FICKLE_STEPS 3
/* How long the operator watches before each step, and before giving up. */
#define WATCH_MS   15000
#define DESPAIR_MS 90000

#define REFERRAL "follow the advice of "

/* --- reading --- */

/* Return the machines in a text such as "db1, db2". Other words end it. */
static unsigned read_names(struct world *w, const char *text)
{
    unsigned machines = 0;

    for (;;) {
        char *end;

        if (strncmp(text, "http://", 7) == 0) {
            text += 7;
        }
        if (strncmp(text, "db", 2) != 0) {
            return machines;
        }
        machines |= SEAT(w->names[strtoul(text + 2, &end, 16)]->number);
        text = end + strspn(end, ":0123456789");
        text += strspn(text, ", ");
    }
}

/* Return the text after the first `words`, or NULL if there are none. */
static const char *after(const char *text, const char *words)
{
    const char *at = strstr(text, words);

    return at == NULL ? NULL : at + strlen(words);
}

static const char *must_be_after(struct world *w, const char *text,
                                 const char *words)
{
    if (after(text, words) == NULL) {
        fail(w, "advice", "\"%s\" is missing in: %s", words, text);
    }
    return after(text, words);
}

/* Read a text such as "3 writes and up to 1 more on db1, db2". */
static struct announced read_loss(struct world *w, const char *text)
{
    const char *names = must_be_after(w, text, " on ");
    const char *more = after(text, " and up to ");
    struct announced loss = {strtoull(text, NULL, 10), read_names(w, names)};

    if (strncmp(text, "an unknown number", 17) == 0) {
        loss.n = UINT64_MAX;
    } else if (more != NULL && more < names) {
        loss.n += strtoull(more, NULL, 10);
    }
    return loss;
}

static void add_loss(struct announced *sum, struct announced loss)
{
    sum->n += min_u64(loss.n, UINT64_MAX - sum->n);
    sum->machines |= loss.machines;
}

struct announced advice_read_losses(struct world *w, const char *text)
{
    const char *end = text + strcspn(text, "(;");
    struct announced sum = {0};

    for (; text != NULL && text < end; text = after(text, " as well as ")) {
        add_loss(&sum, read_loss(w, text));
    }
    return sum;
}

/* Return what one way of a message gives up. */
static struct announced read_losses(struct world *w, const char *way)
{
    return advice_read_losses(w, must_be_after(w, way, ", and give up "));
}

static const char *message_of(const struct computer *c)
{
    return c->waiting == NULL ? "" : supervisor_status(c->waiting)->reason;
}

/* --- acting --- */

/* `text` is like "db1: raftexample recover DIR --in-place --choose". */
static void run_command(struct world *w, const char *text)
{
    struct computer *c = pick(w, read_names(w, text));
    const char *flags = must_be_after(w, text, "recover DIR --in-place");
    enum seat_recover request = SEAT_RECOVER_ASKED;

    if (strncmp(flags, " --choose --force", 17) == 0) {
        request = SEAT_RECOVER_CHOSEN_FORCED;
        count(w, FACT_ADVICE_FORCE);
    } else if (strncmp(flags, " --choose", 9) == 0) {
        request = SEAT_RECOVER_CHOSEN;
        count(w, FACT_ADVICE_CHOOSE);
    } else {
        count(w, FACT_ADVICE_RECOVER);
    }
    if (!recover_end(c, recover_send(c, request))) {
        fail(w, "advice", "db%x refuses the advised command", c->seat);
    }
}

/* `text` is like "db1, db2 for a moment, ..., and run on db3: COMMAND". Clients
 * have written since the message was made, so we go by the number that the
 * command announces, and return that. */
static uint64_t stop_and_run(struct world *w, const char *text)
{
    unsigned serving = read_names(w, text);
    const char *command = must_be_after(w, text, "run on ");
    struct computer *chosen = pick(w, read_names(w, command));
    size_t n_earlier = w->truth.n_consents;

    count(w, FACT_ADVICE_STOP);
    for_each_of (c, w, serving) {
        process_terminate(c);
    }
    run_command(w, command);
    start_all(w, serving);
    KEEP(w, chosen->node != NULL, 10000);
    return w->truth.n_consents > n_earlier ? w->truth.consents[n_earlier].n : 0;
}

static void restart_empty(struct world *w, unsigned machines)
{
    wipe_all(w, machines);
    start_all(w, machines);
}

static struct announced follow_referral(struct world *w, const char *text);

/* Follow a text such as "the data of db1, and give up 3 writes on db2 (STEP)".
 * Returns the loss that it announces. */
static struct announced follow_way(struct world *w, const char *way)
{
    unsigned kept = read_names(w, must_be_after(w, way, "the data of "));
    struct announced loss = read_losses(w, way);
    const char *step = must_be_after(w, way, " (");
    struct keys stay = truth_keys_of(w, kept);
    struct keys go = truth_keys_of(w, loss.machines);

    if (strncmp(step, REFERRAL, strlen(REFERRAL)) == 0) {
        return follow_referral(w, step + strlen(REFERRAL));
    }
    if (strncmp(step, "stop ", 5) == 0) {
        loss.n = stop_and_run(w, step + 5);
        return loss;
    }
    if (keys_count_missing(&go, &stay) > loss.n) {
        fail(w, "advice", "%" PRIu64 " writes would be lost, but it says: %s",
             keys_count_missing(&go, &stay), way);
    }
    if (strncmp(step, "run on ", 7) == 0) {
        run_command(w, step + 7);
    } else if (strncmp(step, "restart ", 8) == 0) {
        count(w, FACT_ADVICE_EMPTY);
        restart_empty(w, read_names(w, step + 8));
    } else {
        fail(w, "advice", "nobody can follow: %s", step);
    }
    return loss;
}

static bool is_step(struct world *w, const char *way, const char *verb)
{
    return strncmp(must_be_after(w, way, " ("), verb, strlen(verb)) == 0;
}

/* `text` is like "db1, which knows ...". Read the message of that machine, and
 * take the way that keeps its data. */
static struct announced follow_referral(struct world *w, const char *text)
{
    struct computer *c = pick(w, read_names(w, text));
    char *message = xstrdup(message_of(c));
    const char *way = must_be_after(w, message, ". Keep ");

    count(w, FACT_ADVICE_REFERRAL);
    trace(w, c, "** the operator reads: %s", message);
    if ((read_names(w, must_be_after(w, way, "the data of ")) &
         SEAT(c->number)) == 0) {
        way = must_be_after(w, message, ". Or keep ");
    }
    struct announced loss = follow_way(w, way);

    xfree(message);
    return loss;
}

/* Follow the message of `c` as step number `n_steps`, and return the loss that
 * it announces. */
static struct announced follow(struct computer *c, const char *message,
                               unsigned n_steps)
{
    struct world *w = c->world;
    const char *first = after(message, ". Keep ");

    if (after(message, "restart it with the --members") != NULL) {
        count(w, FACT_ADVICE_LIST);
        run_with(w, read_names(w, must_be_after(w, message, "asking ")),
                 c->flags.seats, c->flags.owner);
        return (struct announced){0};
    }
    if (after(message, "them away for an empty cluster") != NULL) {
        count(w, FACT_ADVICE_DELETE);
        restart_empty(w, read_names(w, message));
        return (struct announced){0};
    }
    if (first == NULL && after(message, REFERRAL) != NULL) {
        return follow_referral(w, after(message, REFERRAL));
    }
    if (first == NULL) {
        run_command(w, must_be_after(w, message, "run on "));
        return (struct announced){0};
    }
    const char *second = must_be_after(w, message, ". Or keep ");

    bool ends_service =
        is_step(w, first, "stop ") && !is_step(w, second, "stop ");

    if (ends_service && read_losses(w, first).n >= read_losses(w, second).n) {
        fail(w, "advice",
             "the first way ends the service, and saves no write: %s", message);
    }
    bool stays = n_steps > FICKLE_STEPS && is_step(w, second, "stop ");

    /* Our operator cannot bring back a disk that is lost. */
    if (is_step(w, first, "restore ") ||
        (!is_step(w, second, "restore ") && !stays && chance(w, 50))) {
        count(w, FACT_ADVICE_SECOND);
        return follow_way(w, second);
    }
    return follow_way(w, first);
}

/* --- the operator --- */

static unsigned find_advising(struct world *w, unsigned machines)
{
    unsigned advising = 0;

    for_each_of (c, w, machines) {
        if (after(message_of(c), ". Keep ") != NULL ||
            after(message_of(c), "run on ") != NULL ||
            after(message_of(c), REFERRAL) != NULL ||
            after(message_of(c), "restart it with the --members") != NULL ||
            after(message_of(c), "them away for an empty cluster") != NULL) {
            advising |= SEAT(c->number);
        }
    }
    return advising;
}

bool all_serve(struct world *w, unsigned machines)
{
    const struct computer *first = NULL;

    for_each_of (c, w, machines) {
        first = first != NULL ? first : c;
        if (!is_serving(c) || c->drive->cluster != first->drive->cluster ||
            raftnode_leader(c->node) != raftnode_leader(first->node) ||
            c->witness.revision != first->witness.revision) {
            return false;
        }
    }
    return true;
}

/* Wait until the machines serve, or one of them asks for something. Returns
 * that one, or NULL. */
static struct computer *await_advice(struct world *w, unsigned machines)
{
    run_ms(w, WATCH_MS);
    RUN_UNTIL(w, all_serve(w, machines) || find_advising(w, machines) != 0,
              DESPAIR_MS)
    if (all_serve(w, machines)) {
        return NULL;
    }
    if (find_advising(w, machines) == 0) {
        fail(w, "advice", "the machines %04x wait, and give none", machines);
    }
    return pick(w, find_advising(w, machines));
}

/* Old images may bring back writes that one of the first `n_earlier` consents
 * has already announced. The rule `kept` counts those when they go again. */
static void check_total(struct world *w, unsigned machines,
                        const struct keys *before, struct announced total,
                        size_t n_earlier)
{
    struct keys now = truth_keys_of(w, machines);

    for (size_t i = 0; i < n_earlier; i++) {
        for (size_t k = 0; k < ARRAY_LEN(now.bits); k++) {
            now.bits[k] |=
                w->truth.consents[i].keys.bits[k] & w->truth.given_up.bits[k];
        }
    }
    uint64_t n_lost = keys_count_missing(before, &now);

    if (n_lost > total.n) {
        fail(w, "advice", "%" PRIu64 " writes are lost, %" PRIu64 " announced",
             n_lost, total.n);
    }
}

unsigned follow_advice(struct world *w, unsigned machines)
{
    struct announced total = {0};
    size_t n_earlier = w->truth.n_consents;
    unsigned n_steps = 0;

    w->is_calm = true;
    end_accidents(w);
    start_all(w, machines);
    struct computer *c = await_advice(w, machines);
    struct keys before = {0};

    for (; c != NULL; c = await_advice(w, machines)) {
        char *message = xstrdup(message_of(c));
        struct keys now = truth_keys_of(w, machines);

        keys_unite(&before, &now);
        if (++n_steps > STEPS_MAX) {
            fail(w, "advice", "it does not lead to a cluster");
        }
        trace(w, c, "** the operator reads: %s", message);
        add_loss(&total, follow(c, message, n_steps));
        xfree(message);
    }
    check_total(w, machines, &before, total, n_earlier);
    w->is_idle = false;
    await_service(w, machines);
    return n_steps;
}
