/* See secret_record.h. */

#include "src/modules/auth/secret_record.h"

#include "src/base/bounds.h"
#include "src/kv/users.h"
#include "src/machine/machine.h"
#include "src/node/members/members.h"
#include "src/node/machine_services.h"

/* What the connected voters announce. We leave out those without a secret. */
struct poll {
    struct hello_rules answers[MEMBERS_MAX];
    size_t n;
    size_t majority; /* of all voters */
};

static void take_poll(const struct raftnode *node,
                      const struct hello_rules *own, struct poll *p)
{
    const struct id_list *voters = raftnode_voters(node);
    struct hello h;

    p->n = 0;
    p->majority = voters->n / 2 + 1;
    for (size_t i = 0; i < voters->n && p->n < MEMBERS_MAX; i++) {
        if (voters->ids[i] == raftnode_id(node)) {
            h.rules = *own;
        } else if (!raftnode_peer_hello(node, voters->ids[i], &h)) {
            continue;
        }
        if (h.rules.secrets[0] != 0) {
            p->answers[p->n++] = h.rules;
        }
    }
}

static size_t count_without(const struct poll *p, uint64_t id)
{
    size_t n = 0;

    for (size_t i = 0; i < p->n; i++) {
        n += p->answers[i].secrets[0] != id && p->answers[i].secrets[1] != id;
    }
    return n;
}

/* A hello may be a few seconds old, and must not bring back a secret that was
 * just dropped. So that takes all voters that we hear. */
static bool is_accepted(const struct poll *p, const struct secret_record *r,
                        uint64_t id)
{
    size_t n_without = count_without(p, id);

    return p->n - n_without >= p->majority &&
           (n_without == 0 || !secret_set_has(&r->dropped, id));
}

bool secret_record_needs_change(const struct raftnode *node,
                                const struct hello_rules *own,
                                struct secret_set *trusted)
{
    const struct secret_record *r =
        &kvstore_users(machine_store(node))->secrets;
    struct poll p;

    /* Only release 0.10 makes a record. So if there is one, we need not wait to
     * hear from members that have not started since a restore. */
    if (r->trusted.n == 0 &&
        !members_run_release(node, AUTH_SECRETS_RELEASE, nullptr)) {
        return false;
    }
    take_poll(node, own, &p);
    *trusted = (struct secret_set){};
    for (size_t i = 0; i < r->trusted.n; i++) {
        if (count_without(&p, r->trusted.ids[i]) < p.majority) {
            (void)secret_set_add(trusted, r->trusted.ids[i]);
        }
    }
    for (size_t i = 0; i < p.n; i++) {
        for (size_t k = 0; k < SECRET_LINES_MAX; k++) {
            if (is_accepted(&p, r, p.answers[i].secrets[k])) {
                (void)secret_set_add(trusted, p.answers[i].secrets[k]);
            }
        }
    }
    return trusted->n > 0 && !secret_set_equal(trusted, &r->trusted);
}

bool secret_record_is_outdated(const struct users *u,
                               const struct hello_rules *own)
{
    return u != nullptr && u->secrets.trusted.n > 0 && own->secrets[0] != 0 &&
           !secret_set_has(&u->secrets.trusted, own->secrets[0]) &&
           !secret_set_has(&u->secrets.trusted, own->secrets[1]);
}
