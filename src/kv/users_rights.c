/* Decides which keys and leases a user may access. See users.h. */

#include <stdlib.h>

#include "src/base/alloc.h"
#include "src/base/text.h"
#include "src/kv/state.h"
#include "src/kv/users.h"

/* --- key ranges that a user may access --- */

static int compare_spans(const void *a, const void *b)
{
    return key_compare(((const struct span *)a)->from,
                       ((const struct span *)b)->from);
}

/* Return the key range that a permission covers. For a single key such as "a",
 * the range ends at "a\0", which is the next possible key. */
static struct span span_of(const struct permission *p)
{
    return (struct span){
        .from = p->key,
        .end = p->end.len == 0 ? (struct bytes){p->key.data, p->key.len + 1}
                               : p->end,
        .is_open = key_is_open_end(p->end),
    };
}

/* Sort the spans, and join those that overlap or touch. */
static void merge_spans(struct spans *s)
{
    size_t n = 0;

    if (s->n == 0) {
        return;
    }
    qsort(s->items, s->n, sizeof(*s->items), compare_spans);
    for (size_t i = 1; i < s->n; i++) {
        struct span *last = &s->items[n];
        const struct span *next = &s->items[i];

        if (!last->is_open && key_compare(last->end, next->from) < 0) {
            s->items[++n] = *next;
        } else if (next->is_open ||
                   (!last->is_open && key_compare(last->end, next->end) < 0)) {
            last->is_open = next->is_open;
            last->end = next->end;
        }
    }
    s->n = n + 1;
}

static void make_spans(const struct users *u, const struct user *user,
                       enum permission_right right, struct spans *out)
{
    size_t cap = 0;

    out->n = 0;
    for (size_t i = 0; i < user->roles.n; i++) {
        const struct role *role =
            users_find_role(u, user->roles.items[i]->name);

        for (size_t k = 0; role != nullptr && k < role->n; k++) {
            const struct permission *p = &role->permissions[k];

            if (p->right != right && p->right != PERMISSION_BOTH) {
                continue;
            }
            out->items =
                xgrow(out->items, &cap, out->n + 1, sizeof(*out->items));
            out->items[out->n++] = span_of(p);
        }
    }
    merge_spans(out);
}

/* Return whether one of the spans contains all keys from `key` up to `end`. */
static bool spans_have(const struct spans *s, struct bytes key,
                       struct bytes end)
{
    size_t lo = 0;
    size_t hi = s->n;

    while (lo < hi) { /* find the first span that begins after the key */
        size_t mid = lo + (hi - lo) / 2;

        if (key_compare(s->items[mid].from, key) <= 0) {
            lo = mid + 1;
        } else {
            hi = mid;
        }
    }
    if (lo == 0) {
        return false;
    }
    const struct span *span = &s->items[lo - 1];
    return span->is_open ||
           (key_compare(key, span->end) < 0 && !key_is_open_end(end) &&
            key_compare(end, span->end) <= 0);
}

static const struct spans *spans_of(const struct users *u, struct user *user,
                                    enum permission_right right)
{
    ASSERT(right != PERMISSION_BOTH);
    if (user->spans_at != u->revision) {
        make_spans(u, user, PERMISSION_READ, &user->spans[PERMISSION_READ]);
        make_spans(u, user, PERMISSION_WRITE, &user->spans[PERMISSION_WRITE]);
        user->spans_at = u->revision;
    }
    return &user->spans[right];
}

static bool permits(const struct users *u, struct user *user,
                    enum permission_right right, struct bytes key,
                    struct bytes end)
{
    if (user_is_root(user)) {
        return true;
    }
    if (key.len == 0) {
        /* An empty key means the lowest possible key, which is one 0 byte. */
        key = (struct bytes){(const uint8_t *)"", 1};
    }
    return spans_have(spans_of(u, user, right), key, end);
}

const struct spans *kvstore_spans(const struct kvstore *s, uint64_t id,
                                  enum permission_right right)
{
    struct user *user = user_by_id(s->state->users, id);

    return user == nullptr || user_is_root(user)
               ? nullptr
               : spans_of(s->state->users, user, right);
}

bool kvstore_permits(const struct kvstore *s, uint64_t id,
                     enum permission_right right, struct bytes key,
                     struct bytes end)
{
    struct user *user = user_by_id(s->state->users, id);

    return user != nullptr && permits(s->state->users, user, right, key, end);
}

/* --- rights of users to change leases --- */

struct lease_check {
    const struct users *users;
    struct user *user;
};

static bool may_write_key(void *arg, struct bytes key)
{
    const struct lease_check *c = arg;

    return permits(c->users, c->user, PERMISSION_WRITE, key, (struct bytes){});
}

static bool may_write_lease(const struct kvstore *s, struct user *user,
                            int64_t id)
{
    struct key_test test = {
        .kind = KEY_TEST_USER,
        .name = {(const uint8_t *)&user->id, sizeof(user->id)},
        .passes = may_write_key,
        .arg = &(struct lease_check){s->state->users, user},
    };

    return kvstore_test_lease_keys(s, id, &test);
}

static bool may_use_leases(const struct kvstore *s, struct user *user,
                           const struct txn *t)
{
    const struct txn_ops *branches[] = {&t->success, &t->failure};

    for (size_t k = 0; k < ARRAY_LEN(branches); k++) {
        for (size_t i = 0; i < branches[k]->n; i++) {
            const struct txn_op *op = &branches[k]->items[i];

            if ((op->kind == TXN_OP_PUT && op->put.lease != 0 &&
                 !may_write_lease(s, user, op->put.lease)) ||
                (op->kind == TXN_OP_TXN && !may_use_leases(s, user, op->txn))) {
                return false;
            }
        }
    }
    return true;
}

int kvstore_check_leases(const struct kvstore *s, const struct command *c)
{
    struct user *user = user_by_id(s->state->users, c->user);
    bool ok = true;

    /* A certificate has only its user's rights, even while users are off. */
    bool has_certificate = user != nullptr && user->n_certificates > 0;

    if (c->user == 0 || !(kvstore_has_users_on(s) || has_certificate)) {
        return 0;
    }
    if (user == nullptr) {
        return ERR_AUTH_OLD; /* the user was deleted or has a new password */
    }
    if (user_is_root(user)) {
        return 0;
    }
    if (c->kind == COMMAND_TXN) {
        ok = may_use_leases(s, user, &c->txn);
    } else if (c->kind == COMMAND_REVOKE) {
        for (size_t i = 0; i < c->revoke.n; i++) {
            ok = ok && may_write_lease(s, user, c->revoke.ids[i]);
        }
    }
    return ok ? 0 : ERR_PERMISSION_DENIED;
}

/* --- describing permissions, in log lines and lists --- */

void permission_put_keys(struct buf *b, const struct permission *p)
{
    text_put_quoted(b, p->key);
    if (key_is_open_end(p->end)) {
        buf_append_str(b, " and all keys after it");
    } else if (p->end.len > 0) {
        buf_append_str(b, " to ");
        text_put_quoted(b, p->end);
    }
}

void permission_put(struct buf *b, const struct permission *p)
{
    static const char *const rights[] = {
        [PERMISSION_READ] = "read ",
        [PERMISSION_WRITE] = "write ",
        [PERMISSION_BOTH] = "read and write ",
    };

    buf_append_str(b, p->right < ARRAY_LEN(rights) ? rights[p->right] : "use ");
    permission_put_keys(b, p);
}
