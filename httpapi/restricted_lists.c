/* Produces a list for a client that may read only some of the keys that it
 * asked for. Such a list has names but no values, and shows the client where it
 * has access.
 *
 * Most rights cover one folder or one key. We list that name even if nothing is
 * stored there. Other rights cover a range of keys, such as /config/a to
 * /config/n. For those, we list the names of the keys that are stored in the
 * range. */

#include <stdlib.h>

#include "httpapi/call.h"
#include "httpapi/pair_json.h"
#include "src/base/alloc.h"
#include "src/kv/range_cursor.h"

/* Maximum number of names that we append in one call to partial_list_add. */
#define STEP_NAMES 256

/* A key or folder that we may show in the list. */
struct way {
    struct bytes name;
    bool is_key; /* `name` is a single key, not a folder */
};

struct ways {
    struct httpapi_call *call;
    struct bytes last; /* the last name that we have listed; borrowed */
    struct way *items;
    size_t n;
    size_t cap;
    bool has_more; /* more names follow */
    int rc;        /* error from the cursor, or 0 */
};

static void add_way(struct ways *w, struct bytes name, bool is_key)
{
    w->items = xgrow(w->items, &w->cap, w->n + 1, sizeof(*w->items));
    w->items[w->n++] = (struct way){name, is_key};
}

/* Return the index of the first spelling to consider. Like check_right in
 * rights.c, we skip the client's own spelling if no common program sends it. */
static size_t first_path(const struct httpapi_call *call)
{
    return call->aliases == nullptr
               ? 0
               : spellings_first_common(&call->aliases->all);
}

/* --- comparing key ranges --- */

/* Return whether the range [from, end) holds exactly one key. That is the case
 * if `end` is `from` followed by a zero byte. */
static bool is_single_key(struct bytes from, struct bytes end)
{
    return end.len == from.len + 1 && end.data[from.len] == 0 &&
           memcmp(end.data, from.data, from.len) == 0;
}

/* Given a range that starts inside the folder `prefix` and ends at `end`,
 * return whether the whole range stays inside that folder. */
static bool ends_with_prefix(struct bytes prefix, struct bytes end)
{
    return (end.len > prefix.len && key_begins_with(end, prefix)) ||
           call_range_is_prefix(prefix, end);
}

static bool is_encoded(struct bytes path)
{
    AUTO_BUF b = {};

    return spellings_decode(&b, path).len < path.len;
}

/* Return whether the range [from, end) includes any keys that begin with
 * `path`.
 *
 * A percent-encoded path can fall into a range by accident (see check_decoded
 * in rights.c). So we only accept such a path if `from` or `end` begins with
 * it. */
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
    size_t n;            /* number of names that we have read so far */
    struct bytes folder; /* subfolder to skip next, or empty */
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

/* Read the stored keys in the range [from, end), and collect the names of those
 * that begin with `path`. */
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

/* `key` begins with `path`. Build a copy in `b` that begins with `other`
 * instead, and return it. */
static struct bytes move_key(struct buf *b, struct bytes key, struct bytes path,
                             struct bytes other)
{
    buf_append(b, other.data, other.len);
    buf_append(b, key.data + path.len, key.len - path.len);
    return buf_bytes(b);
}

/* Collect the names of the stored keys that are in the range [from, end) and
 * under `path`. We repeat this for every spelling of the path, and respell the
 * bounds of the range to match. */
static void read_range(struct ways *w, struct bytes path, struct bytes from,
                       struct bytes end)
{
    static const struct bytes open = {(const uint8_t *)"", 1};

    for (size_t i = 0; i < call_n_spellings(w->call); i++) {
        struct bytes other = call_spelling(w->call, i);
        AUTO_BUF first = {};
        AUTO_BUF last = {};

        read_names(
            w, other,
            key_begins_with(from, path) ? move_key(&first, from, path, other)
                                        : other,
            key_begins_with(end, path) ? move_key(&last, end, path, other)
                                       : open);
    }
}

/* --- building the list --- */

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

/* Print the next names after w->last, but no more than STEP_NAMES. We have only
 * read that far into each range, so printing more could leave gaps in the
 * list. */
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
        buf_append_str(out, "}\n");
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
    AUTO_BUF last = {};

    if (call_folder_of(call, w.last).len > 0) {
        w.last = call_folder_of(call, w.last);
    }
    gate->each_range(gate->access, &call->client, add_range, &w);
    if (w.n > 0) {
        qsort(w.items, w.n, sizeof(*w.items), compare_ways);
    }
    print_ways(&w);
    buf_append(&last, w.last.data, w.last.len);
    buf_reset(&call->after);
    buf_append(&call->after, last.data, last.len);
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
