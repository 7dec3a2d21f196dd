/* See closing.h. */

#include "src/modules/auth/closing.h"

#include "proto/command.h"
#include "proto/hello.h"
#include "src/kv/kvstore.h"
#include "src/machine/machine.h"
#include "src/modules/auth/logins.h"
#include "src/node/services.h"

#define PAUSE_MS 100

void closing_start(struct closing *c, struct raftnode *node)
{
    c->node = node;
    machine_announce_closed(node);
}

/* Only release 0.9 and later announce that they are closed, so such members can
 * also apply AUTH_CLOSE. */
static bool are_all_closed(const struct raftnode *node)
{
    const struct roster *members = raftnode_roster(node);
    struct hello h;

    for (size_t i = 0; i < roster_size(members); i++) {
        if (!raftnode_peer_hello(node, roster_at(members, i).id, &h) ||
            !h.is_closed) {
            return false;
        }
    }
    return true;
}

/* We ignore the result. If users are still off, closing_step tries again. */
static void on_done(struct request *req, int rc)
{
    (void)rc;
    container_of(req, struct closing, req.base)->is_waiting = false;
}

static void propose(struct closing *c)
{
    uint8_t key[LOGIN_SECRET_SIZE];
    struct command command = {
        .kind = COMMAND_AUTH,
        .auth = {.kind = AUTH_CLOSE, .token_key = {key, sizeof(key)}},
    };

    logins_make_secret(key);
    kv_request_command(c->node, &c->req, &command, on_done);
    c->is_waiting = true;
    raftnode_submit(c->node, &c->req.base);
}

void closing_step(struct closing *c, uint64_t now_ms)
{
    if (c->node == NULL || c->is_waiting || now_ms < c->next_ms) {
        return;
    }
    const struct kvstore *store = machine_store(c->node);

    /* A new leader only knows all members once it has applied an entry of its
     * own term. */
    if (kvstore_has_users_on(store) || !kvstore_has_revisions(store) ||
        !raftnode_is_leader(c->node) ||
        raftnode_applied(c->node).term != raftnode_term(c->node)) {
        return;
    }
    c->next_ms = now_ms + PAUSE_MS;
    if (are_all_closed(c->node)) {
        propose(c);
    }
}

void closing_stop(struct closing *c)
{
    if (c->is_waiting) {
        raftnode_cancel(c->node, &c->req.base);
    }
    *c = (struct closing){0};
}
