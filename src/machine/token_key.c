/* Keeps the key that signs the tokens of users (see token_key.h). */

#include "src/machine/token_key.h"

#include "src/base/text.h"
#include "src/kv/users.h"
#include "src/machine/state.h"

struct bytes machine_token_key(const struct raftnode *rn)
{
    const struct kv_machine *m = machine_of(rn);

    return (struct bytes){m->token_key,
                          m->has_token_key ? sizeof(m->token_key) : 0};
}

const struct logouts *machine_logouts(const struct raftnode *rn)
{
    return &machine_of(rn)->logouts;
}

bool machine_needs_token_key(const struct raftnode *rn)
{
    const struct kv_machine *m = machine_of(rn);

    return kvstore_has_users_on(m->store) && !m->has_token_key;
}

void token_key_set(struct kv_machine *m, struct bytes in)
{
    static const uint8_t blank[TOKEN_KEY_SIZE]; /* as in a backup */
    struct bytes logouts = text_bytes("");

    m->has_token_key =
        in.len >= sizeof(blank) && memcmp(in.data, blank, sizeof(blank)) != 0;
    if (m->has_token_key) {
        memcpy(m->token_key, in.data, sizeof(blank));
        logouts =
            (struct bytes){in.data + sizeof(blank), in.len - sizeof(blank)};
    }
    logouts_decode(&m->logouts, logouts);
}

void token_key_apply(struct kv_machine *m, const struct command *c)
{
    if (!kvstore_has_users_on(m->store) || m->has_token_key) {
        return;
    }
    token_key_set(m, c->auth.token_key);
    if (kvstore_drop_users_secret(m->store)) {
        log_change(m->rn, "the key that signs tokens was replaced, because "
                          "older backups contain it: users log in again");
        steps_add(m, 0, c->second != 0);
        /* A restart would otherwise bring the old key back for a moment. */
        raftnode_schedule_snapshot(m->rn);
    }
}

/* All members must give the same answer. Snapshots keep logouts only with our
 * own key, so we ignore those that a log has for the key in data of 0.8. */
int token_key_check(const struct kv_machine *m, struct token_id token)
{
    bool has_ended = token.made_s != 0 && m->has_token_key &&
                     logouts_cover(&m->logouts, token);

    return has_ended ? ERR_AUTH_OLD : 0;
}

void token_key_save(const struct kv_machine *m, struct raft_snapshot *snap)
{
    if (m->has_token_key) {
        struct buf b = {};
        size_t len;

        buf_append(&b, m->token_key, sizeof(m->token_key));
        logouts_encode(&m->logouts, &b);
        snap->token_key = buf_detach(&b, &len);
        snap->token_key_len = (uint32_t)len;
    }
}
