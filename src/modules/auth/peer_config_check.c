/* Compares our access rules with those of the other members (see
 * peer_config_check.h). A set of kinds is a bit mask, in which bit `k` stands
 * for enum hello_rule_kind `k`. */

#include "src/modules/auth/peer_config_check.h"

#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/base/flag_names.h"
#include "src/base/warning.h"
#include "src/modules/auth/access.h"
#include "src/node/machine_services.h"
#include "src/node/storage/note_files.h"

#define NOTE_RULES "access-rules" /* holds a set of kinds */

/* Files reach the machines one after another, so we warn only about a
 * difference that has lasted this long. */
#define PATIENCE_MS 10000

static const struct {
    const char *name;
    const char *flag;
} kinds[N_HELLO_RULE_KINDS] = {
    [HELLO_TOKENS] = {"token file", "--tokens"},
    [HELLO_CLIENT_CRL] = {"list of revoked clients", "--client-crl"},
    [HELLO_PEER_CRL] = {"list of revoked members", "--peer-crl"},
};

/* What another member has told us last. */
struct report {
    uint64_t id;
    struct hello_rules rules;
};

struct peer_rules {
    struct peer_rules_options o;
    struct report *reports;
    size_t n_reports;
    size_t cap;

    /* The kinds that the cluster used before our start. We clear this once we
     * have heard enough members. */
    unsigned remembered;
    unsigned lacking; /* the kinds for which we refuse clients */
    /* Why we refuse clients, and what to do. Empty if we serve them. */
    struct errmsg cause;
    struct errmsg remedy;

    uint64_t agreed_ms;       /* when we last saw no difference */
    struct errmsg difference; /* a difference that has lasted, or empty */

    uint64_t noted; /* the value that we last tried to put into the note */
    bool is_saving;
    int save_rc;
    struct errmsg save_em;
};

/* --- refusing clients --- */

static unsigned own_kinds(const struct peer_rules *p)
{
    unsigned set = 0;

    for (unsigned k = 0; k < N_HELLO_RULE_KINDS; k++) {
        set |= p->o.own->sums[k] != 0 ? 1u << k : 0;
    }
    return set;
}

/* Return whether a kind has any effect. We have no token file, but members of
 * 0.9 may still protect the keys with one. Users replace it. */
static bool matters(const struct peer_rules *p, unsigned kind)
{
    return kind != HELLO_TOKENS || !access_has_users_on(p->o.access);
}

static bool most_others_have(const struct peer_rules *p, unsigned kind)
{
    size_t n_with = 0;

    for (size_t i = 0; i < p->n_reports; i++) {
        n_with += p->reports[i].rules.sums[kind] != 0;
    }
    return 2 * n_with > p->n_reports;
}

/* Return whether we have heard from half of the other members. We only know who
 * they are after we have applied our log. */
static bool has_heard_enough(const struct peer_rules *p)
{
    const char *why;

    return raftnode_is_up_to_date(p->o.node, &why) &&
           2 * p->n_reports + 1 >= roster_size(raftnode_roster(p->o.node));
}

static void explain_lack(struct peer_rules *p, unsigned kind)
{
    if (most_others_have(p, kind)) {
        (void)errmsg_text(&p->cause, 0,
                          "this member refuses clients, because it has no %s, "
                          "and most other members have one",
                          kinds[kind].name);
    } else {
        (void)errmsg_text(
            &p->cause, 0,
            "this member refuses clients until it hears from the "
            "others, because it has no %s, and the cluster had one",
            kinds[kind].name);
    }
    if (kind == HELLO_TOKENS) {
        (void)errmsg_text(
            &p->remedy, 0,
            "give each client a user, and enable users at another member");
        return;
    }
    (void)errmsg_text(&p->remedy, 0,
                      "copy the file from another member, and restart this one "
                      "with %s",
                      flag_names_in(kinds[kind].flag).text);
}

/* Decide whether we serve clients. */
static void decide(struct peer_rules *p)
{
    const struct logger *lg = raftnode_logger(p->o.node);
    const struct errmsg old_cause = p->cause;
    bool was_suspended = p->lacking != 0;

    if (p->remembered != 0 && has_heard_enough(p)) {
        p->remembered = 0;
    }
    p->lacking = 0;
    p->cause.text[0] = '\0';
    for (unsigned k = 0; k < N_HELLO_RULE_KINDS; k++) {
        if (p->o.own->sums[k] == 0 && matters(p, k) &&
            ((p->remembered >> k & 1) != 0 || most_others_have(p, k))) {
            p->lacking |= 1u << k;
            explain_lack(p, k);
        }
    }
    if (strcmp(p->cause.text, old_cause.text) == 0) {
        return;
    }
    if (p->lacking == 0) {
        access_suspend(p->o.access, nullptr);
        log_info(lg, "this member serves clients again");
        return;
    }
    char *why = xasprintf("%s: %s", p->cause.text, p->remedy.text);

    access_suspend(p->o.access, why);
    xfree(why);
    if (!was_suspended) {
        /* We have let in the requests that wait for a leader. */
        raftnode_refuse_queued(p->o.node, ERR_AUTH_OLD);
    }
}

/* --- what the members tell us --- */

/* Return the report of a member. Returns NULL if we have too many already. */
static struct report *report_of(struct peer_rules *p, uint64_t id)
{
    for (size_t i = 0; i < p->n_reports; i++) {
        if (p->reports[i].id == id) {
            return &p->reports[i];
        }
    }
    if (p->n_reports == MEMBERS_MAX) {
        return nullptr;
    }
    p->reports =
        xgrow(p->reports, &p->cap, p->n_reports + 1, sizeof(*p->reports));
    p->reports[p->n_reports] = (struct report){.id = id};
    return &p->reports[p->n_reports++];
}

/* Return whether `id` is a member. Until we are up to date, our list of members
 * may be old or empty, so we assume that it is. */
static bool may_be_member(const struct peer_rules *p, uint64_t id)
{
    const char *why;

    return roster_has(raftnode_roster(p->o.node), id) ||
           !raftnode_is_up_to_date(p->o.node, &why);
}

void peer_rules_hear(struct peer_rules *p, const struct hello *its)
{
    /* A process sends no release while it waits to become a node. */
    if (its->release == 0 || its->id == raftnode_id(p->o.node)) {
        return;
    }
    struct report *r = report_of(p, its->id);

    if (r != nullptr) {
        r->rules = its->rules;
        decide(p);
    }
}

static void forget_former_members(struct peer_rules *p)
{
    size_t n = 0;

    for (size_t i = 0; i < p->n_reports; i++) {
        if (may_be_member(p, p->reports[i].id)) {
            p->reports[n++] = p->reports[i];
        }
    }
    p->n_reports = n;
}

/* --- warning about other differences --- */

/* Return whether both members announce secrets, and not the same ones. It does
 * not matter which of them signs. */
static bool trust_other_secrets(const struct hello_rules *a,
                                const struct hello_rules *b)
{
    const uint64_t *x = a->secrets;
    const uint64_t *y = b->secrets;

    return x[0] != 0 && y[0] != 0 &&
           (min_u64(x[0], x[1]) != min_u64(y[0], y[1]) ||
            max_u64(x[0], x[1]) != max_u64(y[0], y[1]));
}

/* Describe in `out` how a connected member's rules differ from ours. Returns
 * false if all agree with us. */
static bool find_difference(const struct peer_rules *p, struct errmsg *out)
{
    for (size_t i = 0; i < p->n_reports; i++) {
        const struct report *r = &p->reports[i];

        if (!raftnode_is_connected(p->o.node, r->id)) {
            continue;
        }
        if (trust_other_secrets(p->o.own, &r->rules)) {
            (void)errmsg_text(
                out, 0, "member %s trusts other secrets (%s) than this member",
                raftnode_name(p->o.node, r->id).text,
                flag_names_in("--secret").text);
            return true;
        }
        for (unsigned k = 0; k < N_HELLO_RULE_KINDS; k++) {
            uint64_t own = p->o.own->sums[k];
            uint64_t its = r->rules.sums[k];

            if (own != its && matters(p, k)) {
                (void)errmsg_text(out, 0, "member %s has %s %s (%s)%s",
                                  raftnode_name(p->o.node, r->id).text,
                                  its == 0   ? "no"
                                  : own == 0 ? "a"
                                             : "another",
                                  kinds[k].name,
                                  flag_names_in(kinds[k].flag).text,
                                  its == 0   ? ", but this member has one"
                                  : own == 0 ? ", but this member has none"
                                             : " than this member");
                return true;
            }
        }
    }
    return false;
}

static void compare(struct peer_rules *p, uint64_t now_ms)
{
    struct errmsg found;

    if (p->lacking != 0 || !find_difference(p, &found)) {
        p->agreed_ms = now_ms;
        p->difference.text[0] = '\0';
    } else if (p->agreed_ms == 0) {
        p->agreed_ms = now_ms; /* this is the first tick */
    } else if (now_ms - p->agreed_ms >= PATIENCE_MS) {
        p->difference = found;
    }
}

void peer_rules_add_warnings(const struct peer_rules *p,
                             struct warning_list *list)
{
    if (p->lacking != 0) {
        warning_add_with_remedy(list, WARNING_ACCESS_RULES_MISSING,
                                p->remedy.text, "%s", p->cause.text);
    }
    if (p->difference.text[0] != '\0') {
        warning_add(list, WARNING_ACCESS_RULES_DIFFER, "%s",
                    p->difference.text);
    }
}

/* --- the note --- */

static void write_note(void *arg)
{
    struct peer_rules *p = arg;

    p->save_rc =
        note_write(p->o.fs, p->o.dir, NOTE_RULES, p->noted, &p->save_em);
}

static void on_note_written(void *arg)
{
    struct peer_rules *p = arg;

    p->is_saving = false;
    if (p->save_rc < 0) {
        log_warn(
            raftnode_logger(p->o.node),
            "%s: a restart would forget which access rules the cluster has",
            p->save_em.text);
    }
}

static void maybe_save(struct peer_rules *p)
{
    unsigned used = own_kinds(p) | p->lacking | p->remembered;

    if (used != p->noted && !p->is_saving) {
        p->noted = used;
        p->is_saving = true;
        raftnode_work(&p->o.worker, false, write_note, on_note_written, p);
    }
}

/* --- start and ticks --- */

struct peer_rules *peer_rules_new(const struct peer_rules_options *o)
{
    struct peer_rules *p = xcalloc(1, sizeof(*p));
    struct errmsg em;

    p->o = *o;
    if (note_read(o->fs, o->dir, NOTE_RULES, &p->noted, &em) < 0) {
        log_warn(raftnode_logger(o->node), "%s", em.text);
        p->noted = UINT64_MAX; /* the cluster may use any kind */
    }
    p->remembered = (unsigned)(p->noted & ((1u << N_HELLO_RULE_KINDS) - 1));
    decide(p);
    maybe_save(p);
    return p;
}

void peer_rules_free(struct peer_rules *p)
{
    if (p != nullptr) {
        xfree(p->reports);
        xfree(p);
    }
}

void peer_rules_tick(struct peer_rules *p, uint64_t now_ms)
{
    forget_former_members(p);
    decide(p);
    compare(p, now_ms);
    maybe_save(p);
}
