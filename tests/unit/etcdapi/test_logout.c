/* Check that a logout survives accidents. A user logs in and out at random
 * members, while these crash, are cut off, and catch up from snapshots.
 *
 * Once a logout is confirmed, no member may read or write for its token any
 * more. All other tokens must still work at the end. */

#include "tests/lib/property.h"
#include "tests/unit/etcdapi/logins.h"

enum {
    N_MEMBERS = 3,
    N_TOKENS = 8,
    N_STEPS = 40,
};

struct token {
    const char *text;
    struct rig_call *logout; /* NULL if we have not tried to log out */
};

struct trial {
    struct property *p;
    struct etcd_rig *rig;
    struct token tokens[N_TOKENS];
    /* Calls that began after the logout of their token was confirmed. */
    struct rig_call *late_calls[N_STEPS];
    size_t n_late_calls;
};

static bool has_succeeded(const struct rig_call *call)
{
    return call != NULL && call->is_over && call->status == RPC_OK;
}

static void use_token(struct trial *t, uint64_t at, const struct token *token)
{
    bool is_late = has_succeeded(token->logout);
    struct rig_call *call = property_chance(t->p, 50)
                                ? put(t->rig, at, "/app/a", 0)
                                : get(t->rig, at, "/app/a", "");

    property_note(t->p, "%s at %" PRIu64 " with %s", call->call.method->name,
                  at, token->text);
    if (is_late) {
        t->late_calls[t->n_late_calls++] = call;
    }
}

static void cause_accident(struct trial *t, uint64_t at)
{
    enum sim_crash_mode mode =
        property_chance(t->p, 50) ? SIM_CRASH_DROP : SIM_CRASH_TORN;
    bool is_cut = property_chance(t->p, 40);

    if (property_chance(t->p, 30)) {
        property_note(t->p, "crash %" PRIu64, at);
        rig_crash_node(t->rig, at, mode);
    } else {
        property_note(t->p, "%s %" PRIu64, is_cut ? "cut off" : "connect", at);
        sim_isolate(t->rig->c, at, is_cut);
    }
}

static void take_step(struct trial *t)
{
    struct token *token = &t->tokens[property_below(t->p, N_TOKENS)];
    uint64_t at = property_between(t->p, 1, N_MEMBERS);

    t->rig->token = token->text;
    if (property_chance(t->p, 30)) {
        cause_accident(t, at);
    } else if (token->logout == NULL && property_chance(t->p, 25)) {
        property_note(t->p, "log out %s at %" PRIu64, token->text, at);
        token->logout = simple(t->rig, at, "Logout");
    } else {
        use_token(t, at, token);
    }
    /* Without a pause, the next step meets this one halfway. */
    if (property_chance(t->p, 70)) {
        rig_run(t->rig, (unsigned)property_below(t->p, 10));
    }
}

static void check_token(struct etcd_rig *rig, const struct token *token)
{
    rig->token = token->text;
    for (uint64_t at = 1; at <= N_MEMBERS; at++) {
        if (token->logout == NULL) {
            (void)rig_answer(get(rig, at, "/app/a", ""));
        } else if (has_succeeded(token->logout)) {
            rig_expect_error(get(rig, at, "/app/a", ""), RPC_UNAUTHENTICATED,
                             BAD_TOKEN);
        }
    }
}

SLOW_PROPERTY(test_logouts_survive_accidents, 250)
{
    struct trial t = {.p = p,
                      .rig = RIG(.n = N_MEMBERS, .seed = p->seed,
                                 .snapshot_count = 5, .catchup_entries = 2)};

    turn_on(t.rig);
    for (size_t i = 0; i < N_TOKENS; i++) {
        log_in(t.rig, 1, "ann", "word");
        t.tokens[i].text = t.rig->token;
        rig_run(t.rig, 10); /* logins of the same second share a token */
    }
    for (int i = 0; i < N_STEPS; i++) {
        take_step(&t);
    }
    for (uint64_t at = 1; at <= N_MEMBERS; at++) {
        sim_isolate(t.rig->c, at, false);
    }
    rig_run(t.rig, 5 * SIM_ELECTION_TICKS);
    for (size_t i = 0; i < t.n_late_calls; i++) {
        property_note(p, "late call %zu", i);
        PROPERTY_CHECK(p, !has_succeeded(t.late_calls[i]));
    }
    for (size_t i = 0; i < N_TOKENS; i++) {
        check_token(t.rig, &t.tokens[i]);
    }
}
