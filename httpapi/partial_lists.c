/* Lists for clients that may read only some of the requested keys. Such a list
 * contains only names, no values.
 *
 * Most rights are for a folder or for a single key. The list contains this
 * name even if no such key exists. Other rights are for a range of keys, such
 * as those from /config/a to /config/n. The list then contains the names of the
 * stored keys in this range. */

#include <stdlib.h>

#include "httpapi/call.h"
#include "httpapi/pair_json.h"
#include "src/base/alloc.h"
#include "src/kv/cursor.h"

/* Maximum number of names that partial_list_add appends. */
#define STEP_NAMES 256

struct way {
    struct bytes name;
    bool is_key; /* `name` is a single key, not a folder */
};

struct ways {
    struct httpapi_call *call;
    struct bytes last; /* last name in the list so far; borrowed */
    struct way *items;
    size_t n;
    size_t cap;
    bool has_more; /* more names follow */
    int rc;        /* error of the cursor, or 0 */
};

static void add_way(struct ways *w, struct bytes name, bool is_key)
{
    w->items = xgrow(w->items, &w->cap, w->n + 1, sizeof(*w->items));
    w->items[w->n++] = (struct way){name, is_key};
}

/* Return the index of the first spelling that check_right checks. */
static size_t first_path(const struct httpapi_call *call)
{
    return call->aliases == NULL ? 0
                                 : spellings_first_common(&call->aliases->all);
}

/* --- comparison of key ranges --- */

/* Return whether a range contains a single key. `end` is then this key followed
 * by a 0 byte. */
static bool is_single_key(struct bytes from, struct bytes end)
{
    return end.len == from.len + 1 && end.data[from.len] == 0 &&
           memcmp(end.data, from.data, from.len) == 0;
}

/* Return whether all keys of a range begin with `prefix`, as `from` does. */
static bool ends_with_prefix(struct bytes prefix, struct bytes end)
{
    return (end.len > prefix.len && key_begins_with(end, prefix)) ||
           call_range_is_prefix(prefix, end);
}

static bool is_encoded(struct bytes path)
{
    struct buf b = {0};
    bool has_escapes = spellings_decode(&b, path).len < path.len;

    buf_release(&b);
    return has_escapes;
}

/* Return whether a range contains keys that begin with `path`. An encoded path
 * counts only if a bound of the range begins with it, because it may otherwise
 * be in the range by accident (check_decoded). */
static bool has_part(struct bytes path, struct bytes from, struct bytes end)
{
    if (key_begins_with(from, path)) {
        return true;
    }
    return key_is_in_range(path, from, end) &&
           (key_begins_with(end, path) || !is_encoded(path));
}

/* --- names of stored keys --- */

struct names {
    struct ways *w;
    struct bytes path;
    struct bytes end;    /* end of the range */
    size_t n;            /* names read so far */
    struct bytes folder; /* folder to skip, or empty */
};

static bool take_name(void *arg, const struct kv_pair *pair)
{
    struct names *names = arg;

    if (!key_begins_with(pair->key, names->path) ||
        !key_is_in_range(pair->key, names->path, names->end)) {
        return false;
    }
    if (names->n > STEP_NAMES) {
        names->w->has_more = true;
        return false;
    }
    names->n++;
    names->folder = call_folder_of(names->w->call, pair->key);
    add_way(names->w, names->folder.len > 0 ? names->folder : pair->key,
            names->folder.len == 0);
    return names->folder.len == 0;
}

/* Add the names of the stored keys from `from` to `end` that begin with
 * `path`. */
static void read_names(struct ways *w, struct bytes path, struct bytes from,
                       struct bytes end)
{
    struct names names = {.w = w, .path = path, .end = end};
    struct kv_cursor *cursor = w->call->cursor;
    int rc;

    kv_cursor_seek_from(cursor,
                        key_compare(from, w->last) < 0 ? w->last : from);
    do {
        if (names.folder.len > 0) {
            kv_cursor_seek_past(cursor, names.folder);
            names.folder.len = 0;
        }
        rc = kv_cursor_next(cursor, &(size_t){SIZE_MAX}, take_name, &names);
    } while (names.folder.len > 0);
    w->rc = rc < 0 ? rc : w->rc;
}

/* Replace the beginning `path` of a key by `other`. */
static struct bytes move_key(struct buf *b, struct bytes key, struct bytes path,
                             struct bytes other)
{
    (void)buf_append(b, other.data, other.len);
    (void)buf_append(b, key.data + path.len, key.len - path.len);
    return buf_bytes(b);
}

/* Add the names of the stored keys in a range. Only keys below `path` count, in
 * any spelling. */
static void read_range(struct ways *w, struct bytes path, struct bytes from,
                       struct bytes end)
{
    static const struct bytes open = {(const uint8_t *)"", 1};

    for (size_t i = 0; i < call_n_spellings(w->call); i++) {
        struct bytes other = call_spelling(w->call, i);
        struct buf first = {0};
        struct buf last = {0};

        read_names(
            w, other,
            key_begins_with(from, path) ? move_key(&first, from, path, other)
                                        : other,
            key_begins_with(end, path) ? move_key(&last, end, path, other)
                                       : open);
        buf_release(&first);
        buf_release(&last);
    }
}

/* --- list of names for a client with few rights --- */

static void add_range(void *arg, struct bytes from, struct bytes end)
{
    struct ways *w = arg;

    for (size_t i = first_path(w->call); i < call_n_spellings(w->call); i++) {
        struct bytes path = call_spelling(w->call, i);
        struct bytes folder = call_folder_of(w->call, from);

        if (!has_part(path, from, end)) {
            continue;
        }
        if (folder.len > 0 && ends_with_prefix(folder, end)) {
            add_way(w, folder, false);
        } else if (is_single_key(from, end)) {
            add_way(w, from, true);
        } else if (from.len > path.len && call_range_is_prefix(from, end)) {
            add_way(w, from, false);
        } else {
            read_range(w, path, from, end);
        }
    }
}

static int compare_ways(const void *a, const void *b)
{
    return key_compare(((const struct way *)a)->name,
                       ((const struct way *)b)->name);
}

/* Print up to STEP_NAMES names after w->last. Printing more could skip names,
 * because only a part of each range was read. */
static void print_ways(struct ways *w)
{
    struct httpapi_call *call = w->call;
    struct buf *out = &call->feed.text;
    size_t n = 0;

    for (size_t i = 0; i < w->n; i++) {
        const struct way *way = &w->items[i];

        if (key_compare(way->name, w->last) <= 0) {
            continue;
        }
        if (n == STEP_NAMES) {
            w->has_more = true;
            break;
        }
        pair_json_put_member(out, '{', way->is_key ? "key" : "folder",
                             way->name);
        (void)buf_append_str(out, "}\n");
        w->last = way->name;
        n++;
        if (call->route.limit > 0 && --call->route.limit == 0) {
            w->has_more = false;
            return;
        }
    }
}

int partial_list_add(struct httpapi_call *call)
{
    const struct http_gate *gate = call->api->o.listener.gate;
    struct ways w = {.call = call, .last = buf_bytes(&call->after)};
    struct buf last = {0};

    if (call_folder_of(call, w.last).len > 0) {
        w.last = call_folder_of(call, w.last);
    }
    gate->each_range(gate->access, &call->client, add_range, &w);
    if (w.n > 0) {
        qsort(w.items, w.n, sizeof(*w.items), compare_ways);
    }
    print_ways(&w);
    (void)buf_append(&last, w.last.data, w.last.len);
    buf_reset(&call->after);
    (void)buf_append(&call->after, last.data, last.len);
    buf_release(&last);
    xfree(w.items);
    return w.rc < 0 ? w.rc : w.has_more;
}

struct search {
    const struct httpapi_call *call;
    bool is_found;
};

static void find_range(void *arg, struct bytes from, struct bytes end)
{
    struct search *s = arg;

    for (size_t i = first_path(s->call); i < call_n_spellings(s->call); i++) {
        s->is_found |= has_part(call_spelling(s->call, i), from, end);
    }
}

bool partial_list_is_possible(const struct httpapi_call *call)
{
    const struct http_gate *gate = call->api->o.listener.gate;
    struct search s = {.call = call};

    if (call->route.op == ROUTE_LIST && call->route.delimiter != 0) {
        gate->each_range(gate->access, &call->client, find_range, &s);
    }
    return s.is_found;
}
