/* See auto_enable.h. We propose one change at a time. */

#include "src/modules/auth/auto_enable.h"

#include "proto/command.h"
#include "src/base/log.h"
#include "src/base/text.h"
#include "src/kv/kvstore.h"
#include "src/machine/machine.h"
#include "src/modules/auth/logins.h"
#include "src/modules/auth/secret_record.h"
#include "src/node/machine_services.h"

#define PAUSE_MS 100

void auto_enable_start(struct auto_enable *k, struct raftnode *node,
                       const struct hello_rules *own)
{
    k->node = node;
    k->own = own;
}

static void on_done(struct request *req, int rc)
{
    struct auto_enable *k = container_of(req, struct auto_enable, req.base);

    k->is_waiting = false;
    if (rc == 0) { /* after a failure, we try again when the pause has ended */
        k->next_ms = 0;
    }
}

static void propose(struct auto_enable *k, struct auth_change change)
{
    struct command command = {.kind = COMMAND_AUTH, .auth = change};

    kv_request_command(k->node, &k->req, &command, on_done);
    k->is_waiting = true;
    raftnode_submit(k->node, &k->req.base);
}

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

static void take_step_to_close(struct auto_enable *k, const struct users *u)
{
    uint8_t key[LOGIN_SECRET_SIZE];

    for (size_t i = 0; u != nullptr && i < u->users.n; i++) {
        const struct user *user =
            container_of(u->users.items[i], struct user, base);

        if (user->password.len > 0 && user->password_secret == 0) {
            struct buf name = {};

            text_put_shown(&name, user->base.name);
            log_info(raftnode_logger(k->node),
                     "removing the password of %s, because it was not set with "
                     "the secret",
                     buf_cstr(&name));
            buf_release(&name);
            propose(k, (struct auth_change){.kind = AUTH_USER_PASSWORD,
                                            .name = user->base.name});
            return;
        }
    }
    logins_make_secret(key);
    propose(k, (struct auth_change){.kind = AUTH_CLOSE,
                                    .token_key = {key, sizeof(key)}});
}

void auto_enable_step(struct auto_enable *k, uint64_t now_ms)
{
    if (k->node == nullptr || k->is_waiting || now_ms < k->next_ms) {
        return;
    }
    const struct kvstore *store = machine_store(k->node);
    struct secret_set trusted;

    /* A new leader only knows all members once it has applied an entry of its
     * own term. */
    if (!kvstore_has_revisions(store) || !raftnode_is_leader(k->node) ||
        raftnode_applied(k->node).term != raftnode_term(k->node)) {
        return;
    }
    k->next_ms = now_ms + PAUSE_MS;
    if (!kvstore_has_users_on(store)) {
        if (are_all_closed(k->node)) {
            take_step_to_close(k, kvstore_users(store));
        }
    } else if (secret_record_needs_change(k->node, k->own, &trusted)) {
        propose(k, (struct auth_change){.kind = AUTH_SECRETS,
                                        .secrets = trusted.ids,
                                        .n_secrets = trusted.n});
    }
}

void auto_enable_stop(struct auto_enable *k)
{
    if (k->is_waiting) {
        raftnode_cancel(k->node, &k->req.base);
    }
    *k = (struct auto_enable){};
}
