/* Implements prefix_usage.h. We first take samples of the keys, in sorted
 * order, so that the samples from one folder are next to each other.
 * choose_prefixes then descends into the large folders. */

#include "src/kv/prefix_usage.h"

#include "src/base/alloc.h"
#include "src/base/buf.h"
#include "src/base/rng.h"
#include "src/base/text.h"
#include "src/kv/state.h"

/* How many evenly spaced samples we take from a large store. */
#define SAMPLES 2048
/* We take extra samples where folders end, up to DEPTHS levels deep. Each depth
 * has a separate limit, so that many small subfolders cannot use up the samples
 * for the folders above them. */
#define DEPTHS            8
#define SAMPLES_PER_DEPTH 256
/* We only look at this many bytes at the start of each key. */
#define NAME_BYTES 128

static struct bytes first_bytes(struct bytes key, size_t n)
{
    return (struct bytes){key.data, min_size(key.len, n)};
}

/* The first `len` bytes of `key` name a folder. Return the length of the prefix
 * that names the next folder down, or 0 if there is none.
 *
 * If a key is not in any folder, we treat its first word as a folder, such as
 * "session:" or "/job". */
static size_t subfolder_len(struct bytes key, size_t len)
{
    size_t end = min_size(key.len, NAME_BYTES);

    for (size_t i = len; i < end; i++) {
        if (key.data[i] == '/') {
            return i + 1;
        }
    }
    if (len > 1 || len == end) {
        return 0;
    }
    for (size_t i = len + 1; i < end; i++) {
        if (text_find(text_bytes(":-_."), (char)key.data[i - 1]) != nullptr ||
            (key.data[i] >= '0' && key.data[i] <= '9')) {
            return i;
        }
    }
    return end;
}

/* --- sampling the keys --- */

/* Decide how many keys the next sample represents, starting at position `at`.
 * That is normally `n`, but we stop early where a folder ends. Otherwise we
 * could miss a folder with a few large values among a million small values.
 * n_ends counts these early stops for each depth. */
static size_t keys_of_sample(const struct tree_node *root, size_t at, size_t n,
                             unsigned n_ends[DEPTHS])
{
    struct bytes first = item_key(tree_item_at(root, at));
    struct bytes last = item_key(tree_item_at(root, at + n - 1));
    size_t len = subfolder_len(first, 0);
    unsigned depth = 0;
    AUTO_BUF end = {};

    for (; len > 0 && key_begins_with(last, first_bytes(first, len)); depth++) {
        len = subfolder_len(first, len);
    }
    if (len == 0 || depth >= DEPTHS || n_ends[depth] == SAMPLES_PER_DEPTH) {
        return n;
    }
    n_ends[depth]++;
    n = tree_count_below(root,
                         key_end_of_prefix(&end, first_bytes(first, len))) -
        at;
    return n;
}

/* Sample the keys, and return an array of *n samples that the caller must free.
 * Each sample has a whole key as its name. */
static struct kv_prefix *take_samples(const struct tree_node *root, size_t *n)
{
    size_t n_keys = tree_count(root);
    size_t step = n_keys <= KV_PREFIXES_EXACT_KEYS ? 1 : n_keys / SAMPLES;
    struct kv_prefix *samples = nullptr;
    unsigned n_ends[DEPTHS] = {};
    size_t cap = 0;
    struct rng rng;

    rng_seed(&rng, 1);
    for (size_t at = 0, len; at < n_keys; at += len) {
        len = min_size(step, n_keys - at);
        if (len > 1) {
            len = keys_of_sample(root, at, len, n_ends);
        }
        /* Pick a key at random, because large and small values may alternate in
         * a regular pattern. */
        const struct item *item =
            tree_item_at(root, at + (size_t)rng_below(&rng, len));

        samples = xgrow(samples, &cap, *n + 1, sizeof(*samples));
        samples[(*n)++] =
            (struct kv_prefix){item_key(item), len, len * quota_of_item(item)};
    }
    return samples;
}

/* --- choosing the prefixes --- */

/* A folder, and the range of samples that are inside it. */
struct folder {
    struct kv_prefix sum;
    const struct kv_prefix *begin;
    const struct kv_prefix *end;
};

/* Advance `sub` to the next subfolder of `f`. The search starts at sub->end.
 * Returns false if there are no more subfolders. */
static bool next_subfolder(const struct folder *f, struct folder *sub)
{
    const struct kv_prefix *p = sub->end;
    size_t len = 0;

    while (p < f->end && (len = subfolder_len(p->name, f->sum.name.len)) == 0) {
        p++;
    }
    if (p == f->end) {
        return false;
    }
    *sub = (struct folder){.sum.name = first_bytes(p->name, len), .begin = p};
    for (; p < f->end && key_begins_with(p->name, sub->sum.name); p++) {
        sub->sum.n_keys += p->n_keys;
        sub->sum.bytes += p->bytes;
    }
    sub->end = p;
    return true;
}

/* Return the prefix to report for a folder. If it is just the first word of a
 * single key, we report that key instead, because "/my-key" is clearer than
 * "/my-". */
static struct kv_prefix prefix_of_folder(const struct folder *f)
{
    struct kv_prefix p = f->sum;

    if (p.n_keys == 1 && p.name.data[p.name.len - 1] != '/') {
        p.name = first_bytes(f->begin->name, NAME_BYTES);
    }
    return p;
}

static void insert_prefix(struct kv_prefixes *out, struct kv_prefix p)
{
    for (size_t i = 0; i < out->n; i++) {
        if (p.bytes > out->items[i].bytes) {
            struct kv_prefix smaller = out->items[i];

            out->items[i] = p;
            p = smaller;
        }
    }
    if (out->n < KV_PREFIXES_MAX) {
        out->items[out->n++] = p;
    }
}

/* Add `f`, its subfolders, or both to the result.
 *
 * `is_top` is true down to the first level at which the keys differ. Subfolders
 * there usually hold different kinds of data, so we report them instead of `f`
 * if the large ones make up most of it. Further down, we only replace `f` with
 * a subfolder that makes up nearly all of it. */
static void choose_prefixes(const struct folder *f, bool is_top,
                            struct kv_prefixes *out)
{
    uint64_t bytes = f->sum.bytes;
    uint64_t large = is_top ? bytes / 8 : bytes / 10 * 9;
    uint64_t explained = 0;
    bool is_root = f->sum.name.len <= 1;
    struct folder sub = {.end = f->begin};

    while (next_subfolder(f, &sub)) {
        explained += sub.sum.bytes >= large ? sub.sum.bytes : 0;
    }
    bool is_named = f->sum.name.len > 0 && explained <= bytes / 2;
    if (is_named) {
        insert_prefix(out, prefix_of_folder(f));
    }
    for (sub.end = f->begin; next_subfolder(f, &sub);) {
        if (sub.sum.bytes >= (is_top && !is_named ? bytes / 100 : large)) {
            choose_prefixes(&sub, is_root || (is_top && sub.sum.bytes == bytes),
                            out);
        }
    }
}

void kvstore_largest_prefixes(const struct kvstore *s, struct kv_prefixes *out)
{
    const struct kv_state *st = s->state;
    size_t n = 0;
    struct kv_prefix *samples = take_samples(
        kv_state_is_changing(st) ? st->shown.moment->view.keys : st->tree.root,
        &n);
    struct folder all = {.begin = samples};

    *out = (struct kv_prefixes){.n = 0};
    if (n == 0) {
        return;
    }
    for (all.end = samples; all.end < samples + n; all.end++) {
        all.sum.bytes += all.end->bytes;
        out->is_estimate |= all.end->n_keys > 1;
    }
    choose_prefixes(&all, true, out);
    for (size_t i = 0; i < out->n; i++) {
        out->items[i].bytes =
            min_u64(out->items[i].bytes, kvstore_data_bytes(s));
    }
    xfree(samples);
}
