/* See prefixes.h. The keys are first reduced to a sorted array of samples, in
 * which each folder is a run. choose_prefixes then descends into large runs. */

#include "src/kv/prefixes.h"

#include "src/base/alloc.h"
#include "src/base/buf.h"
#include "src/base/rng.h"
#include "src/base/text.h"
#include "src/kv/state.h"

/* Number of samples of a large store. */
#define SAMPLES 2048
/* Further samples are taken where folders end, up to this depth. Each depth has
 * its own limit, so that many small folders do not hide a higher one. */
#define DEPTHS            8
#define SAMPLES_PER_DEPTH 256
/* Only this many bytes of a key are examined. */
#define NAME_BYTES 128

static struct bytes first_bytes(struct bytes key, size_t n)
{
    return (struct bytes){key.data, min_size(key.len, n)};
}

/* Return the length of the folder of `key` that is directly below its first
 * `len` bytes, or 0 if there is none. Keys that are in no folder at all are
 * grouped by their first word, such as "session:" or "/job". */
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
        if (text_find(text_bytes(":-_."), (char)key.data[i - 1]) != NULL ||
            (key.data[i] >= '0' && key.data[i] <= '9')) {
            return i;
        }
    }
    return end;
}

/* --- sampling the keys --- */

/* Return how many of the `n` keys from position `at` on one sample stands for.
 * Stop at the end of a folder. Otherwise, a folder with a few large values
 * could be missed among a million small ones. n_ends counts these stops. */
static size_t keys_of_sample(const struct tree_node *root, size_t at, size_t n,
                             unsigned n_ends[DEPTHS])
{
    struct bytes first = item_key(tree_item_at(root, at));
    struct bytes last = item_key(tree_item_at(root, at + n - 1));
    size_t len = subfolder_len(first, 0);
    unsigned depth = 0;
    struct buf end = {0};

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
    buf_release(&end);
    return n;
}

/* Return the samples, which the caller frees. The name of each is a key. */
static struct kv_prefix *take_samples(const struct tree_node *root, size_t *n)
{
    size_t n_keys = tree_count(root);
    size_t step = n_keys <= KV_PREFIXES_EXACT_KEYS ? 1 : n_keys / SAMPLES;
    struct kv_prefix *samples = NULL;
    unsigned n_ends[DEPTHS] = {0};
    size_t cap = 0;
    struct rng rng;

    rng_seed(&rng, 1);
    for (size_t at = 0, len; at < n_keys; at += len) {
        len = min_size(step, n_keys - at);
        if (len > 1) {
            len = keys_of_sample(root, at, len, n_ends);
        }
        /* Draw the key, because large and small values may alternate. */
        const struct item *item =
            tree_item_at(root, at + (size_t)rng_below(&rng, len));

        samples = xgrow(samples, &cap, *n + 1, sizeof(*samples));
        samples[(*n)++] =
            (struct kv_prefix){item_key(item), len, len * space_of_item(item)};
    }
    return samples;
}

/* --- choosing the prefixes --- */

/* A folder, with its run of samples. */
struct folder {
    struct kv_prefix sum;
    const struct kv_prefix *begin;
    const struct kv_prefix *end;
};

/* Find the next subfolder of `f`, from sub->end on. Returns false at the
 * end. */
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

/* Return the folder as we report it. A folder of a single key is named by that
 * key, because "/my-" would only be a riddle for "/my-key". */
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

/* Add `f`, its subfolders, or both. The first level at which keys differ
 * usually names kinds of data, so such a folder (`is_top`) is replaced by its
 * subfolders if the large ones take most of it. A deeper folder is replaced
 * only by a subfolder that takes nearly all of it. */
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
