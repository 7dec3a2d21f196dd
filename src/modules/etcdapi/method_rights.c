/* Checks the rights that a request needs (see method_rights.h). They come from
 * users and roles (src/modules/auth/access.h).
 *
 * The `rules` table maps each method to a function that checks its requests. A
 * method that is not in the table needs the right to change members. */

#include "src/modules/etcdapi/method_rights.h"

#include "proto/etcd.pb-c.h"
#include "proto/pb_table.h"
#include "proto/pb_wire.h"
#include "src/kv/lease_rights.h"
#include "src/kv/users.h"
#include "src/machine/machine.h"

/* Field numbers of the requests whose fields we read. */
enum {
    REQUEST_SUBJECT = 1, /* the key or name in most requests */
    LEASE_REQUEST_ID = 1,
    LEASE_REQUEST_KEYS = 2,
    ELECTION_REQUEST_LEADER = 1, /* in ProclaimRequest and ResignRequest */
};

static const struct bytes NO_END = {nullptr, 0};

/* Together, these give the range of all keys. An end of one 0 byte means that
 * there is no upper limit. */
static const struct bytes FIRST = {(const uint8_t *)"", 0};
static const struct bytes LAST = {(const uint8_t *)"", 1};

static void note_denial(const struct rpc_call *rpc, struct access_wish wish)
{
    struct denial *d = api_of(rpc)->denial;

    if (d == nullptr || d->wish.right != 0) {
        return;
    }
    buf_append(&d->keys, wish.key.data, wish.key.len);
    buf_append(&d->keys, wish.end.data, wish.end.len);
    d->wish = wish;
    d->wish.key.data = (const uint8_t *)buf_cstr(&d->keys);
    d->wish.end.data = d->wish.key.data + wish.key.len;
}

/* Return whether the client has `right` for a range of keys. Unlike check, this
 * does not count as a reason to refuse the request. */
static bool has_right(const struct rpc_call *rpc, enum access_right right,
                      struct bytes key, struct bytes end)
{
    return access_check(api_of(rpc)->o.access, &rpc->client, right, key, end) ==
           ACCESS_GRANTED;
}

/* Check whether the client has `right` for a range of keys. Like etcd, we only
 * report "no such user" for calls that need the root role. Other calls are
 * simply denied. */
static enum access_verdict check(const struct rpc_call *rpc,
                                 enum access_right right, struct bytes key,
                                 struct bytes end)
{
    enum access_verdict v =
        access_check(api_of(rpc)->o.access, &rpc->client, right, key, end);

    if (v != ACCESS_GRANTED) {
        note_denial(rpc, (struct access_wish){right, key, end, nullptr});
    }
    return v == ACCESS_NO_SUCH_USER && right < ACCESS_MEMBERS ? ACCESS_DENIED
                                                              : v;
}

/* Combine two verdicts. Returns the first refusal, or ACCESS_GRANTED if neither
 * refuses. */
static enum access_verdict both(enum access_verdict a, enum access_verdict b)
{
    return a != ACCESS_GRANTED ? a : b;
}

/* Return whether users and roles decide what the client may do. */
static bool has_users_on(const struct rpc_call *rpc)
{
    return access_goes_by_users(api_of(rpc)->o.access, &rpc->client);
}

/* --- access to the keys of a lease ---
 *
 * A write that revokes a lease, or attaches a key to it, needs no check here.
 * The store checks it when it applies the write (kvstore_check_leases). */

struct lease_check {
    const struct rpc_call *rpc;
    enum access_right right;
    enum access_verdict verdict;
};

static bool has_right_for(void *arg, struct bytes key)
{
    struct lease_check *lc = arg;

    if (has_right(lc->rpc, lc->right, key, NO_END)) {
        return true;
    }
    /* The key may belong to somebody else, so the refusal must not name it. */
    note_denial(lc->rpc,
                (struct access_wish){.right = lc->right,
                                     .action = "use all keys of this lease"});
    lc->verdict = check(lc->rpc, lc->right, key, NO_END);
    return false;
}

/* Check that the client has `right` for every key attached to a lease. We can
 * skip the keys if it has that right for the whole store. */
static enum access_verdict check_lease(const struct rpc_call *rpc, int64_t id,
                                       enum access_right right)
{
    const struct etcdapi *a = api_of(rpc);
    struct access_stamp stamp = access_stamp_of(&rpc->client, right);
    struct lease_check lc = {rpc, right, ACCESS_GRANTED};
    struct key_test test = {
        .kind = KEY_TEST_CLIENT,
        .name = {(const uint8_t *)&stamp, sizeof(stamp)},
        .passes = has_right_for,
        .arg = &lc,
    };

    return has_right(rpc, right, FIRST, LAST) ||
                   kvstore_test_lease_keys(machine_store(a->node), id, &test)
               ? ACCESS_GRANTED
               : lc.verdict;
}

/* --- access to keys --- */

static enum access_verdict check_op(const struct rpc_call *rpc,
                                    const struct txn_op *op);

static enum access_verdict check_txn(const struct rpc_call *rpc,
                                     const struct txn *t)
{
    const struct txn_ops *branches[] = {&t->success, &t->failure};
    enum access_verdict v = ACCESS_GRANTED;

    /* A refusal names the first right that is missing. We begin with the
     * operations, because a client that makes a conditional write needs to hear
     * that it may not write, and not that it may not read. */
    for (size_t k = 0; k < ARRAY_LEN(branches); k++) {
        for (size_t i = 0; i < branches[k]->n; i++) {
            v = both(v, check_op(rpc, &branches[k]->items[i]));
        }
    }
    for (size_t i = 0; i < t->n_compares; i++) {
        const struct txn_compare *c = &t->compares[i];

        v = both(v, check(rpc, ACCESS_READ, c->key, c->range_end));
    }
    return v;
}

static enum access_verdict check_op(const struct rpc_call *rpc,
                                    const struct txn_op *op)
{
    const struct txn_delete *d = &op->delete;
    const struct txn_put *p = &op->put;
    enum access_verdict v = ACCESS_GRANTED;

    switch (op->kind) {
    case TXN_OP_NONE:
        break;
    case TXN_OP_RANGE:
        return check(rpc, ACCESS_READ, op->range.key, op->range.range_end);
    case TXN_OP_PUT:
        v = p->prev_kv ? check(rpc, ACCESS_READ, p->key, NO_END) : v;
        return both(v, check(rpc, ACCESS_WRITE, p->key, NO_END));
    case TXN_OP_DELETE:
        v = d->prev_kv ? check(rpc, ACCESS_READ, d->key, d->range_end) : v;
        return both(v, check(rpc, ACCESS_WRITE, d->key, d->range_end));
    case TXN_OP_TXN:
        return check_txn(rpc, op->txn);
    }
    return v;
}

/* Check a request that consists of one operation. We let a malformed request
 * pass, because its handler will reject it. */
static enum access_verdict check_only_op(const struct rpc_call *rpc,
                                         struct bytes in, enum txn_op_kind kind)
{
    struct txn_op op;

    return txn_op_decode(kind, in, &op) < 0 ? ACCESS_GRANTED
                                            : check_op(rpc, &op);
}

static enum access_verdict of_range(const struct rpc_call *rpc, struct bytes in)
{
    return check_only_op(rpc, in, TXN_OP_RANGE);
}

static enum access_verdict of_put(const struct rpc_call *rpc, struct bytes in)
{
    return check_only_op(rpc, in, TXN_OP_PUT);
}

static enum access_verdict of_delete(const struct rpc_call *rpc,
                                     struct bytes in)
{
    return check_only_op(rpc, in, TXN_OP_DELETE);
}

/* Let everyone pass, except clients with an invalid or expired token. The error
 * makes them log in again. */
static enum access_verdict no_wrong_token(const struct rpc_call *rpc,
                                          struct bytes in)
{
    (void)in;
    return has_users_on(rpc) &&
                   access_check_any(api_of(rpc)->o.access, &rpc->client,
                                    ACCESS_READ) == ACCESS_WRONG_USER
               ? ACCESS_WRONG_USER
               : ACCESS_GRANTED;
}

static enum access_verdict of_txn(const struct rpc_call *rpc, struct bytes in)
{
    struct txn t;
    enum access_verdict v;

    if (txn_decode(in, &t) < 0) {
        return ACCESS_GRANTED;
    }
    v = both(no_wrong_token(rpc, in), check_txn(rpc, &t));
    txn_release(&t);
    return v;
}

/* Check that the client may write some key. `action` is what it wants to do. */
static enum access_verdict check_writer(const struct rpc_call *rpc,
                                        const char *action)
{
    enum access_verdict v =
        access_check_any(api_of(rpc)->o.access, &rpc->client, ACCESS_WRITE);

    if (v != ACCESS_GRANTED) {
        note_denial(
            rpc, (struct access_wish){.right = ACCESS_WRITE, .action = action});
    }
    return v == ACCESS_NO_SUCH_USER ? ACCESS_DENIED : v;
}

/* Staged parts take room, even if they write nothing. So their sender must be
 * allowed to write some key. */
static enum access_verdict of_txn_part(const struct rpc_call *rpc,
                                       struct bytes in)
{
    struct command_part part;

    if (command_part_decode(in, &part) < 0) {
        return ACCESS_GRANTED;
    }
    enum access_verdict v = of_txn(rpc, part.txn);

    return v != ACCESS_GRANTED
               ? v
               : check_writer(
                     rpc, "send large transactions without the right to write");
}

/* We check each watch by itself, and cancel only those that are not allowed
 * (see watch_refusal). But a client that we could not identify yet has to open
 * a new stream, because we identify it only once per stream. */
static enum access_verdict of_watch(const struct rpc_call *rpc, struct bytes in)
{
    (void)in;
    if (access_has_viewer(api_of(rpc)->o.access)) {
        /* Its token opens all keys or none. */
        return access_check_any(api_of(rpc)->o.access, &rpc->client,
                                ACCESS_READ);
    }
    return rpc->client.user == ACCESS_USER_NOT_YET ? ACCESS_NOT_YET
                                                   : ACCESS_GRANTED;
}

enum access_verdict method_rights_check_watch(const struct rpc_call *rpc,
                                              struct bytes key,
                                              struct bytes end)
{
    return check(rpc, ACCESS_READ, key, end);
}

/* Check whether the client may take a backup. Being able to read all keys is
 * not enough, because a backup contains password hashes. */
static enum access_verdict back_up(const struct rpc_call *rpc, struct bytes in)
{
    (void)in;
    return check(rpc, ACCESS_BACKUP, FIRST, NO_END);
}

bool may_back_up(const struct rpc_call *rpc)
{
    return check(rpc, ACCESS_BACKUP, FIRST, NO_END) == ACCESS_GRANTED;
}

/* --- access to leases --- */

/* If users are enabled, the client must have logged in or shown a certificate.
 * Like etcd, we accept a certificate even if it does not name a user. */
static enum access_verdict known(const struct rpc_call *rpc, struct bytes in)
{
    enum access_verdict v;

    (void)in;
    if (!has_users_on(rpc) && !access_has_viewer(api_of(rpc)->o.access)) {
        return ACCESS_GRANTED;
    }
    v = access_check_any(api_of(rpc)->o.access, &rpc->client, ACCESS_READ);
    return v == ACCESS_NO_SUCH_USER ? ACCESS_GRANTED : v;
}

/* Unlike etcd, we give leases only to users who may write some key. Others have
 * no use for them, and could fill the store with them. */
static enum access_verdict check_any_write(const struct rpc_call *rpc,
                                           struct bytes in)
{
    (void)in;
    return check_writer(rpc, "use leases without the right to write");
}

/* The first two fields in a lease request. */
struct lease_request {
    int64_t id;
    bool with_keys;
};

static struct lease_request lease_in(struct bytes in)
{
    static const struct pb_member members[] = {
        PB_MEMBER(LEASE_REQUEST_ID, PB_NUMBER, struct lease_request, id),
        PB_MEMBER(LEASE_REQUEST_KEYS, PB_FLAG, struct lease_request, with_keys),
        PB_END};
    struct lease_request r = {};

    /* If the request is malformed, its handler will reject it later. */
    return pb_table_decode(members, in, &r) == 0 ? r : (struct lease_request){};
}

/* Like etcd, we require write access to every key attached to the lease. */
static enum access_verdict write_its_keys(const struct rpc_call *rpc,
                                          struct bytes in)
{
    enum access_verdict v = check_any_write(rpc, in);

    return v != ACCESS_GRANTED
               ? v
               : check_lease(rpc, lease_in(in).id, ACCESS_WRITE);
}

static enum access_verdict of_time_to_live(const struct rpc_call *rpc,
                                           struct bytes in)
{
    struct lease_request r = lease_in(in);
    enum access_verdict v = known(rpc, in);

    return r.with_keys ? both(v, check_lease(rpc, r.id, ACCESS_READ)) : v;
}

bool may_read_lease(const struct rpc_call *rpc, int64_t id)
{
    return !access_limits_keys(api_of(rpc)->o.access) ||
           check_lease(rpc, id, ACCESS_READ) == ACCESS_GRANTED;
}

/* --- access to locks and elections --- */

static struct bytes first_field(struct bytes in)
{
    struct pb_reader r = pb_reader_of(in);
    struct pb_field f;
    struct bytes found = FIRST;

    while (pb_next(&r, &f) > 0) {
        if (f.number == REQUEST_SUBJECT && f.wire == PB_BYTES) {
            found = f.bytes;
        }
    }
    return found;
}

/* Check that the client has `right` for the lock or election `name`, which
 * means for all keys that start with "NAME/". Like etcd, we always require read
 * access to these keys as well. */
static enum access_verdict check_name(const struct rpc_call *rpc,
                                      struct bytes name,
                                      enum access_right right)
{
    enum access_verdict v;
    struct bytes from;
    struct bytes end;
    AUTO_BUF b = {};

    buf_append(&b, name.data, name.len);
    buf_append_byte(&b, '/');
    buf_append(&b, name.data, name.len);
    buf_append_byte(&b, '/' + 1);
    from = (struct bytes){b.data, name.len + 1};
    end = (struct bytes){b.data + name.len + 1, name.len + 1};
    v = both(check(rpc, ACCESS_READ, from, end), check(rpc, right, from, end));
    return v;
}

static enum access_verdict check_key_write(const struct rpc_call *rpc,
                                           struct bytes in)
{
    return check(rpc, ACCESS_WRITE, first_field(in), NO_END);
}

static enum access_verdict check_name_write(const struct rpc_call *rpc,
                                            struct bytes in)
{
    return check_name(rpc, first_field(in), ACCESS_WRITE);
}

static enum access_verdict check_name_read(const struct rpc_call *rpc,
                                           struct bytes in)
{
    return check_name(rpc, first_field(in), ACCESS_READ);
}

bool may_read_name(const struct rpc_call *rpc, struct bytes name)
{
    return !access_limits_keys(api_of(rpc)->o.access) ||
           check_name(rpc, name, ACCESS_READ) == ACCESS_GRANTED;
}

/* Check that the client may read and write the key in the request's
 * `leader.key` field. If `leader` occurs twice, protobuf merges the two. We
 * have to do the same, or we could check the wrong key. */
static enum access_verdict write_leader_key(const struct rpc_call *rpc,
                                            struct bytes in)
{
    static const struct pb_member leader[] = {
        {.number = LEADER_KEY, .kind = PB_DATA}, PB_END};
    static const struct pb_member request[] = {
        {.number = ELECTION_REQUEST_LEADER,
         .kind = PB_MESSAGE,
         .members = leader},
        PB_END};
    struct bytes key = FIRST;

    return pb_table_decode(request, in, &key) < 0
               ? ACCESS_GRANTED
               : both(check(rpc, ACCESS_READ, key, NO_END),
                      check(rpc, ACCESS_WRITE, key, NO_END));
}

bool may_write_name(const struct rpc_call *rpc, struct bytes name)
{
    return !access_limits_keys(api_of(rpc)->o.access) ||
           check_name(rpc, name, ACCESS_WRITE) == ACCESS_GRANTED;
}

/* --- access to users and roles --- */

static enum access_verdict root_only(const struct rpc_call *rpc,
                                     struct bytes in)
{
    (void)in;
    return check(rpc, ACCESS_ROOT, FIRST, NO_END);
}

/* Only a command that has the secret can sign a login. */
static enum access_verdict secret_only(const struct rpc_call *rpc,
                                       struct bytes in)
{
    return both(root_only(rpc, in), access_client_has_secret(&rpc->client)
                                        ? ACCESS_GRANTED
                                        : ACCESS_DENIED);
}

static const struct user *user_of(const struct rpc_call *rpc)
{
    return has_users_on(rpc)
               ? users_by_id(kvstore_users(machine_store(api_of(rpc)->node)),
                             rpc->client.user)
               : nullptr;
}

/* A user may look up its own roles and their permissions. Anything else needs
 * the root role. */
static enum access_verdict of_user_get(const struct rpc_call *rpc,
                                       struct bytes in)
{
    const struct user *user = user_of(rpc);

    return user != nullptr && key_compare(user->base.name, first_field(in)) == 0
               ? ACCESS_GRANTED
               : root_only(rpc, in);
}

static enum access_verdict of_role_get(const struct rpc_call *rpc,
                                       struct bytes in)
{
    const struct user *user = user_of(rpc);

    return user != nullptr && user_has_role(user, first_field(in))
               ? ACCESS_GRANTED
               : root_only(rpc, in);
}

/* --- table of access checks for all methods --- */

static enum access_verdict everybody(const struct rpc_call *, struct bytes in)
{
    (void)in;
    return ACCESS_GRANTED;
}

/* Check an Alarm request. Listing alarms needs no special right, because
 * `etcdctl endpoint health` does it. */
static enum access_verdict of_alarm(const struct rpc_call *rpc, struct bytes in)
{
    Etcd__AlarmRequest *m = rpc_unpack(rpc, in);
    bool is_list =
        m == nullptr || m->action == ETCD__ALARM_REQUEST__ALARM_ACTION__GET;

    if (m != nullptr) {
        protobuf_c_message_free_unpacked(&m->base, nullptr);
    }
    return is_list ? known(rpc, in) : check(rpc, ACCESS_MEMBERS, FIRST, NO_END);
}

/* Who may get as far as the check of a method, which decodes the request. */
enum door {
    DOOR_LOGIN,  /* only clients that have a login */
    DOOR_ANYONE, /* some requests need no login */
};

/* The access check for each method. The method name alone is enough to find it,
 * because no two services use the same name. */
static const struct {
    const char *method;
    enum access_verdict (*check)(const struct rpc_call *rpc, struct bytes in);
    bool is_for_keys; /* skip the check if all keys are open to everybody */
    enum door door;
} rules[] = {
    {"Range", of_range, true, DOOR_LOGIN},
    {"RangeStream", of_range, true, DOOR_LOGIN},
    {"Put", of_put, true, DOOR_LOGIN},
    {"DeleteRange", of_delete, true, DOOR_LOGIN},
    {"Txn", of_txn, true, DOOR_LOGIN},
    {"LargeTxn", of_txn, true, DOOR_LOGIN},
    {"CheckLargeTxn", of_txn, true, DOOR_LOGIN},
    {"TxnPart", of_txn_part, true, DOOR_LOGIN},
    {"Compact", root_only, true, DOOR_LOGIN},
    {"Watch", of_watch, true, DOOR_ANYONE},
    {"LeaseGrant", check_any_write, true, DOOR_LOGIN},
    {"LeaseRevoke", check_any_write, true, DOOR_LOGIN},
    {"LeaseKeepAlive", write_its_keys, true, DOOR_LOGIN},
    {"LeaseTimeToLive", of_time_to_live, true, DOOR_ANYONE},
    {"LeaseLeases", known, true, DOOR_ANYONE},
    {"Lock", check_name_write, true, DOOR_LOGIN},
    {"Unlock", check_key_write, true, DOOR_LOGIN},
    {"Campaign", check_name_write, true, DOOR_LOGIN},
    {"Proclaim", write_leader_key, true, DOOR_LOGIN},
    {"Resign", write_leader_key, true, DOOR_LOGIN},
    {"Leader", check_name_read, true, DOOR_LOGIN},
    {"Observe", check_name_read, true, DOOR_LOGIN},
    {"MemberList", known, true, DOOR_ANYONE},
    {"Status", known, true, DOOR_ANYONE},
    {"Hash", root_only, true, DOOR_LOGIN},
    {"HashKV", root_only, true, DOOR_LOGIN},
    {"Snapshot", back_up, true, DOOR_LOGIN},
    {"OwnSnapshot", back_up, true, DOOR_LOGIN},
    {"BackupStored", back_up, true, DOOR_LOGIN},
    {"Alarm", of_alarm, false, DOOR_ANYONE},
    {"Authenticate", everybody, true, DOOR_ANYONE},
    {"AuthStatus", no_wrong_token, true, DOOR_ANYONE},
    {"AuthEnable", root_only, false, DOOR_LOGIN},
    {"AuthDisable", root_only, false, DOOR_LOGIN},
    {"UserAdd", root_only, false, DOOR_LOGIN},
    {"UserDelete", root_only, false, DOOR_LOGIN},
    {"UserChangePassword", root_only, false, DOOR_LOGIN},
    {"UserGrantRole", root_only, false, DOOR_LOGIN},
    {"UserRevokeRole", root_only, false, DOOR_LOGIN},
    {"LoginAdd", secret_only, false, DOOR_LOGIN},
    {"LoginsEnd", root_only, false, DOOR_LOGIN},
    {"LoginRemove", root_only, false, DOOR_LOGIN},
    {"Logout", known, false, DOOR_LOGIN},
    {"UserList", root_only, false, DOOR_LOGIN},
    {"UserGet", of_user_get, false, DOOR_LOGIN},
    {"RoleAdd", root_only, false, DOOR_LOGIN},
    {"RoleDelete", root_only, false, DOOR_LOGIN},
    {"RoleGrantPermission", root_only, false, DOOR_LOGIN},
    {"RoleRevokePermission", root_only, false, DOOR_LOGIN},
    {"RoleList", root_only, false, DOOR_LOGIN},
    {"RoleGet", of_role_get, false, DOOR_LOGIN},
    {"Check", everybody, true, DOOR_ANYONE},
};

enum access_verdict method_rights_check(const struct rpc_call *rpc,
                                        struct bytes message)
{
    size_t i = 0;

    while (i < ARRAY_LEN(rules) &&
           strcmp(rules[i].method, rpc->method->name) != 0) {
        i++;
    }
    if (i == ARRAY_LEN(rules)) {
        return check(rpc, ACCESS_MEMBERS, FIRST, NO_END);
    }
    if (rules[i].is_for_keys && !access_limits_keys(api_of(rpc)->o.access)) {
        return ACCESS_GRANTED;
    }
    enum access_verdict v =
        rules[i].door == DOOR_LOGIN
            ? access_check_known(api_of(rpc)->o.access, &rpc->client)
            : ACCESS_GRANTED;

    return v != ACCESS_GRANTED ? v : rules[i].check(rpc, message);
}
