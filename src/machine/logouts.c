/* See logouts.h. */

#include "src/machine/logouts.h"

#include "proto/pb_append.h"
#include "proto/pb_wire.h"
#include "src/base/alloc.h"
#include "src/kv/users.h"

static bool is_before(struct token_id a, struct token_id b)
{
    return a.user != b.user ? a.user < b.user : a.made_s < b.made_s;
}

/* Return the position at which `token` is, or would be inserted. */
static size_t position_of(const struct logouts *l, struct token_id token)
{
    size_t lo = 0;
    size_t hi = l->n;

    while (lo < hi) {
        size_t mid = lo + (hi - lo) / 2;

        if (is_before(l->items[mid], token)) {
            lo = mid + 1;
        } else {
            hi = mid;
        }
    }
    return lo;
}

/* If `user` has LOGOUTS_MAX tokens in the list, return the oldest. Otherwise
 * return NULL. */
static const struct token_id *oldest_if_full(const struct logouts *l,
                                             uint64_t user)
{
    size_t first = position_of(l, (struct token_id){.user = user});
    size_t last = first + LOGOUTS_MAX - 1;

    return last < l->n && l->items[last].user == user ? &l->items[first]
                                                      : nullptr;
}

bool logouts_cover(const struct logouts *l, struct token_id token)
{
    const struct token_id *oldest = oldest_if_full(l, token.user);
    size_t pos = position_of(l, token);

    return (oldest != nullptr && is_before(token, *oldest)) ||
           (pos < l->n && !is_before(token, l->items[pos]));
}

uint64_t logouts_free_time(const struct logouts *l, struct token_id wanted)
{
    const struct token_id *oldest = oldest_if_full(l, wanted.user);

    if (oldest != nullptr) {
        wanted.made_s = max_u64(wanted.made_s, oldest->made_s);
    }
    while (logouts_cover(l, wanted)) {
        wanted.made_s++;
    }
    return wanted.made_s;
}

static void insert(struct logouts *l, size_t pos, struct token_id token)
{
    l->items = xgrow(l->items, &l->cap, l->n + 1, sizeof(*l->items));
    memmove(l->items + pos + 1, l->items + pos,
            (l->n - pos) * sizeof(*l->items));
    l->items[pos] = token;
    l->n++;
}

void logouts_add(struct logouts *l, struct token_id token,
                 const struct users *users)
{
    if (users_by_id(users, token.user) == nullptr || logouts_cover(l, token)) {
        return;
    }
    const struct token_id *displaced = oldest_if_full(l, token.user);
    size_t n_kept = 0;

    for (size_t i = 0; i < l->n; i++) {
        if (&l->items[i] != displaced &&
            users_by_id(users, l->items[i].user) != nullptr) {
            l->items[n_kept++] = l->items[i];
        }
    }
    l->n = n_kept;
    insert(l, position_of(l, token), token);
    l->n_changes++;
}

void logouts_encode(const struct logouts *l, struct buf *out)
{
    for (size_t i = 0; i < l->n; i++) {
        pb_append_varint(out, l->items[i].user);
        pb_append_varint(out, l->items[i].made_s);
    }
}

void logouts_decode(struct logouts *l, struct bytes in)
{
    struct pb_reader r = pb_reader_of(in);
    struct token_id token;

    l->n = 0;
    l->n_changes++;
    while (pb_get_varint(&r, &token.user) && pb_get_varint(&r, &token.made_s) &&
           position_of(l, token) == l->n) {
        insert(l, l->n, token);
    }
}

void logouts_release(struct logouts *l)
{
    xfree(l->items);
    *l = (struct logouts){};
}
