/* Checks request headers against a table (see headers.h).
 *
 * A read ignores a header that does not apply to it. A write must not, because
 * it would then do something other than what the client has asked for. For
 * example, a DELETE with X-Revision would delete a newer value. */

#include "httpapi/headers.h"

#include "httpapi/routes.h"
#include "src/base/text.h"

/* The kinds of requests. */
enum {
    READ = 1 << 0,
    PUT = 1 << 1,
    DELETE = 1 << 2,   /* deletes one key */
    FOLDER = 1 << 3,   /* DELETE with X-Recursive */
    UNDO = 1 << 4,     /* a POST that undoes the changes of several keys */
    UNDO_KEY = 1 << 5, /* a POST with X-Undo-Key-To */
    MEMBER = 1 << 6,   /* changes a member, or founds the cluster (POST /) */
    CALL = 1 << 7,     /* any other POST, such as a call of etcd's API */
    UNDOS = UNDO | UNDO_KEY,
    ANY = (1 << 8) - 1,
};

/* If you add a name with a new first letter, also add it to may_be_refused. */
static const struct header {
    const char *name;
    unsigned kinds; /* bit mask of the requests that look at it */
    bool is_switch; /* "false" or "0" asks for nothing */
    /* Tells the client where the header is allowed. NULL if `kinds` is ANY. */
    const char *only_with;
} headers[] = {
    {"Authorization", ANY, false, nullptr},
    {"Content-Type", ANY, false, nullptr},
    /* For a member or an undo, routes.c answers a condition with 501. */
    {"If-Match", READ | PUT | DELETE | MEMBER | UNDOS, false,
     "GET, PUT or DELETE of a single key"},
    {"If-None-Match", READ | PUT | DELETE | MEMBER, false,
     "GET, PUT or DELETE of a single key"},
    {"Last-Event-ID", READ, false, "a watch"},
    /* A server is free to ignore a preference [RFC 7240 2]. */
    {"Prefer", ANY, false, nullptr},
    {"X-After", READ, false, "a list"},
    {"X-Consistency", READ, false, "GET"},
    {"X-Delimiter", READ, false, "a list"},
    {"X-Dry-Run", UNDOS | FOLDER, true, "an undo or the deletion of a folder"},
    {"X-Force", MEMBER, true, "a change of members"},
    {"X-Limit", READ, false, "a list"},
    {"X-Longer-Names", UNDO, true, "an undo of several keys"},
    {"X-Member", MEMBER, true, "a change of members"},
    {"X-Position", READ, false, "a list or a watch"},
    {"X-Prefix", READ | UNDOS | FOLDER, false,
     "GET, an undo, or DELETE with X-Recursive"},
    {"X-Recursive", UNDO | FOLDER, true, "DELETE"},
    {"X-Revision", READ | UNDOS | FOLDER, false,
     "GET, an undo, or DELETE with X-Recursive (for one key, use If-Match)"},
    {"X-Search", READ, false, "a list"},
    {"X-Since", READ | UNDOS, false,
     "GET, or an undo with X-Undo-By or X-Until"},
    {"X-Sizes", READ, true, "a list"},
    {"X-TTL", PUT, false, "PUT"},
    {"X-Undo-By", UNDOS, false, "POST"},
    {"X-Undo-Key-To", UNDOS, false, "POST"},
    {"X-Undo-To", UNDOS, false, "POST"},
    {"X-Until", READ | UNDOS, false, "GET or an undo"},
    {"X-Versions", READ, false, "GET"},
};

void api_headers_put_names(struct buf *b)
{
    for (size_t i = 0; i < ARRAY_LEN(headers); i++) {
        buf_printf(b, "%s, ", headers[i].name);
    }
}

static bool is_off(struct bytes value)
{
    return text_alike(value, "false") || text_is(value, "0");
}

bool api_header_is_on(const struct http_head *h, const char *name)
{
    for (size_t i = 0; i < h->n_fields; i++) {
        if (text_alike(h->fields[i].name, name) &&
            !is_off(h->fields[i].value)) {
            return true;
        }
    }
    return false;
}

bool api_headers_select_undo(const struct http_head *h)
{
    return http_head_count(h, "X-Undo-To") > 0 ||
           http_head_count(h, "X-Undo-Key-To") > 0 ||
           http_head_count(h, "X-Undo-By") > 0 ||
           http_head_count(h, "X-Until") > 0;
}

static unsigned kind_of_post(const struct http_head *h, const struct route *r)
{
    if (api_headers_select_undo(h)) {
        return http_head_count(h, "X-Undo-Key-To") > 0 ? UNDO_KEY : UNDO;
    }
    if (text_is(h->target, "/v3/kv/range") || text_is(h->target, "/v3/watch")) {
        return READ;
    }
    return r->id != 0 || text_is(h->target, "/") ? MEMBER : CALL;
}

static unsigned kind_of_request(const struct http_head *h,
                                const struct route *r)
{
    if (text_is(h->method, "POST")) {
        return kind_of_post(h, r);
    }
    if (text_is(h->method, "DELETE")) {
        return api_header_is_on(h, "X-Recursive") ? FOLDER
               : r->id != 0                       ? MEMBER
                                                  : DELETE;
    }
    return text_is(h->method, "PUT") ? PUT : READ;
}

/* Look a header up in our table. Returns NULL if we do not know it, or if it is
 * an on/off header that is switched off. */
static const struct header *find_header(const struct http_field *f)
{
    for (size_t i = 0; i < ARRAY_LEN(headers); i++) {
        if (text_alike(f->name, headers[i].name)) {
            return headers[i].is_switch && is_off(f->value) ? nullptr
                                                            : &headers[i];
        }
    }
    return nullptr;
}

/* Return whether a header begins like one that we might refuse. This spares a
 * plain PUT the search in our table. */
static bool may_be_refused(const struct http_head *h)
{
    for (size_t i = 0; i < h->n_fields; i++) {
        struct bytes name = h->fields[i].name;

        switch (name.len > 0 ? *name.data | 0x20 : 0) {
        case 'i':
        case 'l':
        case 'x':
            return true;
        default:
            break;
        }
    }
    return false;
}

/* Return whether a header that has a single value was sent several times. We
 * would use only one of the values. */
static bool is_sent_twice(const struct http_head *h, const struct header *row)
{
    return row->name[0] == 'X' && !row->is_switch &&
           http_head_count(h, row->name) > 1;
}

bool api_headers_check(const struct http_head *h, const struct route *r,
                       char why[API_HEADERS_WHY_SIZE])
{
    if (!may_be_refused(h)) {
        return true;
    }
    unsigned kind = kind_of_request(h, r);
    for (size_t i = 0; i < h->n_fields && kind != READ; i++) {
        const struct header *row = find_header(&h->fields[i]);

        if (row != nullptr && (row->kinds & kind) == 0) {
            (void)snprintf(why, API_HEADERS_WHY_SIZE,
                           "%s requires %s, so nothing was changed", row->name,
                           row->only_with);
            return false;
        }
        if (row != nullptr && is_sent_twice(h, row)) {
            (void)snprintf(why, API_HEADERS_WHY_SIZE,
                           "%s must be sent only once, so nothing was "
                           "changed",
                           row->name);
            return false;
        }
    }
    return true;
}
