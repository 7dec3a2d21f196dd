/* Chooses the key for a request whose path can be percent-encoded in several
 * ways. See key_aliases.h. */

#include "httpapi/key_aliases.h"

#include "proto/command.h"
#include "proto/raftpb.h"
#include "src/base/alloc.h"
#include "src/kv/kvstore.h"

struct aliases *aliases_new(struct bytes target)
{
    struct spellings all;
    struct aliases *a;

    if (!spellings_init(&all, target)) {
        return nullptr;
    }
    a = xcalloc(1, sizeof(*a));
    a->all = all;
    return a;
}

void aliases_free(struct aliases *a)
{
    if (a != nullptr) {
        raft_entry_unref(a->entry);
        spellings_release(&a->all);
        xfree(a);
    }
}

/* --- aliases of one key --- */

bool aliases_next(struct aliases *a)
{
    if (a->chosen + 1 == a->all.n) {
        return false;
    }
    a->chosen++;
    return true;
}

bool aliases_find(struct aliases *a, const struct kvstore *store)
{
    size_t end = kvstore_has_revisions(store) ? a->all.n : 1;
    struct kv_pair pair;

    for (size_t i = 0; i < end; i++) {
        if (kvstore_get_pair(store, a->all.items[i], &pair)) {
            a->chosen = i;
            return true;
        }
    }
    return false;
}

/* Cut spelling `i` off after the first folder name in which the spellings
 * differ. For /a/straße/b/c, we return /a/straße/. Returns an empty string if
 * they only differ after the last slash. */
static struct bytes folder_of(const struct aliases *a, size_t i)
{
    struct bytes item = a->all.items[i];
    size_t common = aliases_common(a).len;
    const uint8_t *end = memchr(item.data + common, '/', item.len - common);

    return end == nullptr
               ? (struct bytes){nullptr, 0}
               : (struct bytes){item.data, (size_t)(end + 1 - item.data)};
}

static bool note_key(void *found, const struct kv_pair *)
{
    *(bool *)found = true;
    return false;
}

/* Return whether any stored key begins with folder_of(a, i). */
static bool has_folder(const struct aliases *a, size_t i,
                       const struct kvstore *store)
{
    struct bytes folder = folder_of(a, i);
    struct bytes after = {nullptr, 0};
    bool found = false;

    if (folder.len > 0) {
        (void)kvstore_list(store, folder, &after, kvstore_revision(store), 1,
                           note_key, &found);
    }
    return found;
}

/* Choose the name for a new key as key_aliases.h describes, and return its
 * index in a->all.items.
 *
 * We skip the client's own spelling, items[0], if no common program sends it,
 * because other clients would not find the key. */
static size_t choose_new(const struct aliases *a, const struct kvstore *store)
{
    size_t plain = a->all.plain;
    size_t i = a->all.is_common ? 0 : 1;

    if (has_folder(a, plain, store)) {
        return plain;
    }
    while (i < a->all.n && !has_folder(a, i, store)) {
        i++;
    }
    return i < a->all.n ? i : plain;
}

/* Return whether the key also exists under another spelling. We only look after
 * a->chosen, because that is the first spelling that exists. */
static bool has_other(const struct aliases *a, const struct kvstore *store)
{
    struct kv_pair pair;
    size_t i = a->chosen + 1;

    while (i < a->all.n && !kvstore_get_pair(store, a->all.items[i], &pair)) {
        i++;
    }
    return i < a->all.n;
}

bool aliases_choose(struct aliases *a, const struct kvstore *store)
{
    size_t before = a->chosen;
    bool had_others = a->has_others;

    if (aliases_find(a, store)) {
        a->has_others = has_other(a, store);
    } else {
        a->chosen = choose_new(a, store);
        a->has_others = false;
    }
    return a->chosen != before || a->has_others != had_others;
}

size_t aliases_prove(const struct aliases *a, struct txn_compare *out)
{
    size_t end = a->has_others ? a->chosen + 1 : a->all.n;
    size_t n = 0;

    for (size_t i = 0; i < end; i++) {
        bool is_other = i != a->chosen;

        if (is_other || a->has_others) {
            out[n++] = (struct txn_compare){
                .result = is_other ? TXN_EQUAL : TXN_NOT_EQUAL,
                .target = TXN_MOD,
                .key = a->all.items[i],
            };
        }
    }
    return n;
}

/* --- lists and watches --- */

struct bytes aliases_common(const struct aliases *a)
{
    struct bytes common = a->all.items[0];

    for (size_t i = 1; i < a->all.n; i++) {
        struct bytes other = a->all.items[i];
        size_t len = 0;

        while (len < common.len && len < other.len &&
               common.data[len] == other.data[len]) {
            len++;
        }
        common.len = len;
    }
    return common;
}

struct bytes aliases_prefix_of(const struct aliases *a, struct bytes key)
{
    for (size_t i = 0; i < a->all.n; i++) {
        if (key_begins_with(key, a->all.items[i])) {
            return a->all.items[i];
        }
    }
    return (struct bytes){nullptr, 0};
}

struct bytes aliases_after(const struct aliases *a, struct bytes key)
{
    struct bytes next = {nullptr, 0};

    for (size_t i = 0; i < a->all.n; i++) {
        struct bytes item = a->all.items[i];

        if (key_compare(item, key) > 0 &&
            (next.len == 0 || key_compare(item, next) < 0)) {
            next = item;
        }
    }
    return next;
}
