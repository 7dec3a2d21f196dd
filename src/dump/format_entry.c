/* Decodes a log entry, and prints its fields for a dump (see format.h). For
 * transactions, we use the field names from command.proto. */

#include "src/dump/format.h"

#include <inttypes.h>
#include <stdio.h>

#include "proto/attributes.h"
#include "proto/command.h"
#include "proto/peer_hello.h"
#include "src/kv/gob.h"
#include "src/os/time_text.h"

/* --- transactions in a dump --- */

/* Append a key, and the exclusive end of the range if there is one. */
static void format_keys(struct out *o, const char *words, struct bytes key,
                        struct bytes range_end)
{
    out_base64(o, "key", words, key);
    out_maybe_base64(o, "range_end", " to ", range_end);
}

static void format_compare(struct out *o, const char *words,
                           const struct txn_compare *c)
{
    static const struct out_label results[] = {
        [TXN_EQUAL] = {"EQUAL", " = "},
        [TXN_GREATER] = {"GREATER", " > "},
        [TXN_LESS] = {"LESS", " < "},
        [TXN_NOT_EQUAL] = {"NOT_EQUAL", " != "},
    };
    static const struct out_label targets[] = {
        [TXN_VERSION] = {"version", "version"},
        [TXN_CREATE] = {"create_revision", "created"},
        [TXN_MOD] = {"mod_revision", "mod"},
        [TXN_VALUE] = {"value", "value"},
        [TXN_LEASE] = {"lease", "lease"},
    };
    struct out_label result = c->result < ARRAY_LEN(results)
                                  ? results[c->result]
                                  : (struct out_label){"UNKNOWN", " ? "};
    struct out_label target = c->target < ARRAY_LEN(targets)
                                  ? targets[c->target]
                                  : (struct out_label){nullptr, "?"};

    out_open(o, "", words, "{");
    out_words(o, "%s of ", target.words);
    format_keys(o, "", c->key, c->range_end);
    out_string(o, "result", nullptr, result.name);
    if (c->target == TXN_VALUE) {
        out_base64(o, target.name, result.words, c->value);
    } else if (c->target == TXN_LEASE) {
        out_id(o, target.name, result.words, (uint64_t)c->number);
    } else {
        out_signed(o, target.name, result.words, c->number);
    }
    if (target.name == nullptr) {
        out_number(o, "target", nullptr, c->target);
    }
    out_close(o, "}");
}

static void format_range(struct out *o, const struct txn_range *r)
{
    format_keys(o, "range ", r->key, r->range_end);
    out_maybe_signed(o, "limit", r->limit);
    out_maybe_signed(o, "revision", r->revision);
    out_maybe_number(o, "sort_order", nullptr, r->order);
    out_maybe_number(o, "sort_target", nullptr, r->target);
    out_maybe_flag(o, "serializable", r->serializable);
    out_maybe_flag(o, "keys_only", r->keys_only);
    out_maybe_flag(o, "count_only", r->count_only);
    out_maybe_signed(o, "min_mod_revision", r->min_mod);
    out_maybe_signed(o, "max_mod_revision", r->max_mod);
    out_maybe_signed(o, "min_create_revision", r->min_create);
    out_maybe_signed(o, "max_create_revision", r->max_create);
}

static void format_put(struct out *o, const struct txn_put *p)
{
    out_base64(o, "key", "put ", p->key);
    out_base64(o, "value", " = ", p->value);
    out_maybe_id(o, "lease", ", lease ", (uint64_t)p->lease);
    out_maybe_flag(o, "prev_kv", p->prev_kv);
    out_maybe_flag(o, "ignore_value", p->ignore_value);
    out_maybe_flag(o, "ignore_lease", p->ignore_lease);
    out_maybe_number(o, "ttl", ", ttl ", p->ttl);
}

static void format_txn(struct out *o, const struct txn *t);

static void format_op(struct out *o, const char *words, const struct txn_op *op)
{
    static const char *const names[] = {
        [TXN_OP_RANGE] = "range",
        [TXN_OP_PUT] = "put",
        [TXN_OP_DELETE] = "delete_range",
        [TXN_OP_TXN] = "txn",
    };

    out_open(o, "", words, "{");
    out_open(o, names[op->kind], nullptr, "{");
    switch (op->kind) {
    case TXN_OP_NONE:
        out_words(o, "nothing");
        break;
    case TXN_OP_RANGE:
        format_range(o, &op->range);
        break;
    case TXN_OP_PUT:
        format_put(o, &op->put);
        break;
    case TXN_OP_DELETE:
        format_keys(o, "delete ", op->delete.key, op->delete.range_end);
        out_maybe_flag(o, "prev_kv", op->delete.prev_kv);
        break;
    case TXN_OP_TXN:
        out_words(o, "(txn");
        format_txn(o, op->txn);
        out_words(o, ")");
        break;
    }
    out_close(o, op->kind == TXN_OP_NONE ? "}" : "}}");
}

static void format_ops(struct out *o, const char *name, const char *words,
                       const struct txn_ops *ops)
{
    out_open(o, name, nullptr, "[");
    for (size_t i = 0; i < ops->n; i++) {
        format_op(o, i == 0 ? words : "; ", &ops->items[i]);
    }
    out_close(o, "]");
}

static void format_txn(struct out *o, const struct txn *t)
{
    out_open(o, "compare", nullptr, "[");
    for (size_t i = 0; i < t->n_compares; i++) {
        format_compare(o, i == 0 ? " if " : " and ", &t->compares[i]);
    }
    out_close(o, "]");
    format_ops(o, "success", " then ", &t->success);
    format_ops(o, "failure", " else ", &t->failure);
}

/* --- other commands in a dump --- */

static void format_leases(struct out *o, const struct command_revoke *c)
{
    char id[17];

    out_open(o, "leases", nullptr, "[");
    for (size_t i = 0; i < c->n; i++) {
        out_id(o, "", " ", (uint64_t)c->ids[i]);
    }
    out_close(o, "]");
    out_maybe_number(o, "only_in_term", ", only in term ", c->term);
    if (c->n_times == 0) {
        return;
    }
    /* c->times holds pairs of a lease id and its remaining time. */
    out_open(o, "left_ms", nullptr, "{");
    for (size_t i = 0; i < c->n_times; i += 2) {
        (void)snprintf(id, sizeof(id), "%016" PRIx64, c->times[i]);
        out_words(o, "; %s", id);
        out_number(o, id, " has ", c->times[i + 1]);
        out_words(o, " ms left");
    }
    out_close(o, "}");
}

/* Append a COMMAND_REVOKE. This command also serves other purposes than
 * revoking leases, and we then print the purpose, too. */
static void format_revoke(struct out *o, const struct command *c)
{
    const char *purpose = nullptr;

    switch (command_revoke_purpose(c)) {
    case REVOKE_LEASES:
    case REVOKE_LEASE_TIMES:
        break;
    case REVOKE_DENIAL:
        purpose = "permission_denied";
        break;
    case REVOKE_PROMISE:
        purpose = "promise";
        break;
    case REVOKE_SEED:
        purpose = "seed";
        break;
    case REVOKE_PARENT:
        purpose = "parent";
        break;
    case REVOKE_EPOCH:
        purpose = "epoch";
        break;
    case REVOKE_CLOCK_STEP:
        purpose = "clock_step";
        break;
    }
    if (purpose != nullptr) {
        out_string(o, "purpose", " as ", purpose);
    }
    format_leases(o, &c->revoke);
}

/* Append a change of users or roles, without its secrets. */
static void format_auth(struct out *o, const struct auth_change *c)
{
    static const char *const names[] = {
        [AUTH_ENABLE] = "enable",
        [AUTH_DISABLE] = "disable",
        [AUTH_USER_ADD] = "user_add",
        [AUTH_USER_DELETE] = "user_delete",
        [AUTH_USER_PASSWORD] = "user_password",
        [AUTH_USER_GRANT] = "user_grant",
        [AUTH_USER_REVOKE] = "user_revoke",
        [AUTH_ROLE_ADD] = "role_add",
        [AUTH_ROLE_DELETE] = "role_delete",
        [AUTH_ROLE_GRANT] = "role_grant",
        [AUTH_ROLE_REVOKE] = "role_revoke",
        [AUTH_CLOSE] = "close",
        [AUTH_LOGIN_ADD] = "login_add",
        [AUTH_LOGINS_END] = "logins_end",
        [AUTH_TOKEN_KEY] = "token_key",
        [AUTH_LOGOUT] = "logout",
        [AUTH_LOGIN_ISSUE] = "login_issue",
        [AUTH_LOGIN_REMOVE] = "login_remove",
        [AUTH_SECRETS] = "secrets",
    };
    bool known = c->kind > 0 && c->kind < ARRAY_LEN(names);

    out_string(o, "change", " ", known ? names[c->kind] : "unknown");
    out_maybe_base64(o, "name", " ", c->name);
    out_maybe_base64(o, "role", ", role ", c->role);
    out_maybe_base64(o, "key", ", keys ", c->key);
    out_maybe_base64(o, "range_end", " to ", c->range_end);
    out_maybe_number(o, "right", nullptr, c->right);
    out_maybe_number(o, "permissions", ", permissions ", c->n_permissions);
    out_maybe_number(o, "admin", ", admin ", c->is_admin);
    out_maybe_base64(o, "fingerprint", nullptr, c->certificate.fingerprint);
    out_maybe_base64(o, "issuer", ", signed by ", c->certificate.issuer);
    out_maybe_number(o, "end", ", until ", c->certificate.end_s);
    out_maybe_number(o, "secrets", ", secrets ", c->n_secrets);
}

static void format_part(struct out *o, const struct command_part *p)
{
    struct txn t;

    out_number(o, "number", " ", p->number);
    out_id(o, "transaction", " of ", p->id);
    out_maybe_number(o, "last", ", last ", p->is_last);
    out_maybe_number(o, "cancels", ", cancels ", p->cancels);
    if (p->txn.len > 0 && txn_decode(p->txn, &t) == 0) {
        format_txn(o, &t);
        txn_release(&t);
    }
}

static void format_command_content(struct out *o, const struct command *c)
{
    switch (c->kind) {
    case COMMAND_NONE:
        break;
    case COMMAND_TXN:
        format_txn(o, &c->txn);
        break;
    case COMMAND_PART:
        format_part(o, &c->part);
        break;
    case COMMAND_GRANT:
        out_id(o, "lease", " ", (uint64_t)c->grant.id);
        out_number(o, "ttl", ", ttl ", c->grant.ttl);
        break;
    case COMMAND_REVOKE:
        format_revoke(o, c);
        break;
    case COMMAND_COMPACTION:
        out_number(o, "revision", " to revision ", c->compact_to);
        break;
    case COMMAND_LEVEL:
        out_number(o, "level", " ", c->level);
        break;
    case COMMAND_RESTORED:
        out_number(o, "revision", ", goes on at revision ", c->goes_on_at);
        break;
    case COMMAND_MAX_DATA:
        out_number(o, "bytes", " ", c->max_data);
        out_words(o, " bytes");
        break;
    case COMMAND_AUTH:
        format_auth(o, &c->auth);
        break;
    case COMMAND_ALARM:
        out_number(o, "member", nullptr, c->alarm.member);
        out_number(o, "alarm", " ", c->alarm.kind);
        out_number(o, "on", nullptr, c->alarm.is_on);
        out_words(o, " of member %" PRIu64 " %s", c->alarm.member,
                  c->alarm.is_on ? "on" : "off");
        break;
    }
}

/* --- cluster id and member attributes in a dump --- */

void format_identity(struct out *o, const struct cluster_identity *c)
{
    char id[CLUSTER_ID_TEXT_SIZE];

    out_maybe_number(o, "level", ", level ", c->level);
    if (c->level != 0 && cluster_identity_has_id(c)) {
        cluster_id_print(c, id);
        out_string(o, "cluster", " of cluster ", id);
    }
}

void format_attributes(struct out *o, struct bytes attributes)
{
    struct member_attributes m;
    size_t n = 0;

    for (; attributes_take(&attributes, &m); n++) {
        if (n == 0) {
            out_open(o, "names", nullptr, "[");
        }
        out_open(o, "", nullptr, "{");
        out_number(o, "id", ", ", m.id);
        out_bytes(o, "name", " is ", m.name);
        out_bytes(o, "client_urls", " at ", m.client_urls);
        out_maybe_number(o, "release", " with release 0.", m.abilities.release);
        out_maybe_number(o, "max_data", " and max_data ", m.abilities.max_data);
        out_maybe_number(o, "room", nullptr, m.abilities.room);
        out_maybe_number(o, "disk", nullptr, m.abilities.disk);
        out_close(o, "}");
    }
    out_close(o, n > 0 ? "]" : "");
}

/* --- payloads of log entries in a dump --- */

static void format_type(struct out *o, const char *name, uint64_t request_id)
{
    out_string(o, "type", ": ", name);
    out_maybe_id(o, "id", nullptr, request_id);
}

/* In the text format, append the request id, unless it is 0. */
static void format_request_id(struct out *o, uint64_t request_id)
{
    if (request_id != 0) {
        out_words(o, " (request %016" PRIx64 ")", request_id);
    }
}

static void format_origin(struct out *o, uint64_t second, struct bytes author)
{
    char time[TIME_TEXT_SIZE];

    if (second != 0) {
        time_text_print((int64_t)min_u64(second, INT64_MAX), time);
        out_string(o, "time", ", at ", time);
    }
    if (author.len > 0) {
        out_bytes(o, "by", ", by ", author);
    }
}

static bool format_write(struct out *o, struct bytes data)
{
    struct kv_command c;

    if (gob_decode(data, &c) < 0) {
        return false;
    }
    format_type(o, "put", c.id);
    out_bytes(o, "key", " ", c.key);
    out_bytes(o, "value", " = ", c.value);
    format_origin(o, c.second, (struct bytes){});
    format_request_id(o, c.id);
    return true;
}

static bool format_command(struct out *o, struct bytes data)
{
    static const char *const names[] = {
        [COMMAND_TXN] = "txn",
        [COMMAND_GRANT] = "lease_grant",
        [COMMAND_REVOKE] = "lease_revoke",
        [COMMAND_COMPACTION] = "compaction",
        [COMMAND_LEVEL] = "level",
        [COMMAND_RESTORED] = "restored",
        [COMMAND_MAX_DATA] = "max_data",
        [COMMAND_AUTH] = "auth",
        [COMMAND_ALARM] = "alarm",
        [COMMAND_PART] = "txn_part",
    };
    struct command c;

    static_assert(ARRAY_LEN(names) == COMMAND_LAST + 1, "each has a name");
    if (command_decode(data, &c) < 0) {
        return false;
    }
    format_type(o, names[c.kind], c.id);
    format_command_content(o, &c);
    format_origin(o, c.second, c.author);
    format_request_id(o, c.id);
    command_release(&c);
    return true;
}

static void format_node(struct out *o, uint64_t change, uint64_t node)
{
    static const char *const names[] = {
        [CONF_CHANGE_ADD_NODE] = "add_node",
        [CONF_CHANGE_REMOVE_NODE] = "remove_node",
        [CONF_CHANGE_UPDATE_NODE] = "update_node",
        [CONF_CHANGE_ADD_LEARNER_NODE] = "add_learner_node",
    };

    out_string(o, "change", " ",
               change < ARRAY_LEN(names) ? names[change] : "unknown");
    out_number(o, "node", " ", node);
}

/* Append the payload of a ConfChange, which adds, changes or removes one
 * member. */
static bool format_conf_change(struct out *o, struct bytes data)
{
    struct conf_change c;
    struct cluster_identity identity;

    if (conf_change_decode(data, &c) < 0) {
        return false;
    }
    format_type(o, "conf_change", c.id);
    format_node(o, c.type, c.node_id);
    out_bytes(o, "context", c.context.len > 0 ? " " : nullptr, c.context);
    format_request_id(o, c.id);
    identity = conf_change_identity(data);
    format_identity(o, &identity);
    format_attributes(o, conf_change_attributes(data));
    return true;
}

/* Append the payload of a ConfChangeV2, which may change several members. */
static bool format_conf_change_v2(struct out *o, struct bytes data)
{
    struct conf_change_v2 c;

    if (conf_change_v2_decode(data, &c) < 0) {
        return false;
    }
    format_type(o, "conf_change_v2", 0);
    out_number(o, "transition", " transition ", c.transition);
    out_words(o, ":");
    out_open(o, "changes", nullptr, "[");
    for (size_t i = 0; i < c.n_changes; i++) {
        out_open(o, "", nullptr, "{");
        format_node(o, c.changes[i].type, c.changes[i].node_id);
        out_close(o, "}");
    }
    out_close(o, "]");
    out_bytes(o, "context", nullptr, c.context);
    conf_change_v2_release(&c);
    return true;
}

/* Append the payload of an entry. Returns false if the type is unknown, or the
 * payload cannot be decoded. */
static bool format_payload(struct out *o, uint64_t type, struct bytes data)
{
    /* An empty ConfChangeV2 has a meaning: leave the joint configuration. */
    if (type == RAFT_ENTRY_CONF_CHANGE_V2) {
        return format_conf_change_v2(o, data);
    }
    if (data.len == 0) {
        /* An empty entry is either a new leader's first entry, or stands in for
         * a refused membership change. */
        format_type(o, "empty", 0);
        return true;
    }
    if (type == RAFT_ENTRY_CONF_CHANGE) {
        return format_conf_change(o, data);
    }
    return type == RAFT_ENTRY_NORMAL &&
           (command_is_one(data) ? format_command(o, data)
                                 : format_write(o, data));
}

void format_entry(struct out *o, const struct raft_entry *e)
{
    struct bytes data = raft_entry_data(e);

    out_number(o, "index", "entry ", e->index);
    out_number(o, "term", ", term ", e->term);
    if (!format_payload(o, e->type, data)) {
        format_type(o, "unknown", 0);
        out_number(o, "entry_type", " payload of type ", e->type);
        out_hex(o, "data_hex", data);
        out_bytes(o, nullptr, ": ", data);
    }
}
