/* Checks request headers against a table (see headers.h).
 *
 * We usually ignore a header that does not apply to the request, because many
 * clients send the same headers every time. But some headers are "binding": if
 * we ignored them, we would perform a different write than the client intended.
 * In that case we refuse the request.
 *
 * When a request deletes a folder, all headers are binding. A client could
 * easily assume that X-Search or X-Limit restricts what is deleted. */

#include "httpapi/headers.h"

#include "src/base/text.h"

/* The kinds of requests. */
enum {
    READ = 1 << 0, /* GET and HEAD */
    PUT = 1 << 1,
    DELETE = 1 << 2, /* deletes a key or removes a member */
    POST = 1 << 3,   /* adds a member, or calls etcd's API */
    UNDO = 1 << 4,   /* a POST whose headers ask for an undo */
    FOLDER = 1 << 5, /* DELETE with X-Recursive */
    ANY = (1 << 6) - 1,
};

static const struct header {
    const char *name;
    unsigned kinds; /* bit mask of the requests that it applies to */
    bool is_switch; /* "false" or "0" is the same as leaving it out */
    /* If this is set, we refuse a write that the header does not apply to. The
     * text goes into the error message, and says where the header is allowed.
     * Only use it for names that begin with X (see has_x_field). */
    const char *only_with;
} headers[] = {
    {"Authorization", ANY, false, NULL},
    {"Content-Type", ANY, false, NULL},
    {"If-Match", READ | PUT | DELETE, false, NULL},
    {"If-None-Match", READ | PUT | DELETE, false, NULL},
    {"Last-Event-ID", READ, false, NULL},
    {"Prefer", PUT, false, NULL},
    {"X-After", READ, false, NULL},
    {"X-Consistency", READ, false, NULL},
    {"X-Delimiter", READ, false, NULL},
    {"X-Dry-Run", UNDO | FOLDER, true, "an undo or the deletion of a folder"},
    {"X-Force", POST | DELETE, true, NULL},
    {"X-Limit", READ, false, NULL},
    {"X-Prefix", READ | UNDO | FOLDER, false,
     "GET, an undo, or DELETE with X-Recursive"},
    {"X-Recursive", UNDO | FOLDER, true, "DELETE"},
    {"X-Revision", READ | UNDO | FOLDER, false, NULL},
    {"X-Search", READ, false, NULL},
    {"X-Since", READ | UNDO, false, NULL},
    {"X-Sizes", READ, true, NULL},
    {"X-TTL", PUT, false, NULL},
    {"X-Undo-By", UNDO, false, "POST"},
    {"X-Undo-Key-To", UNDO, false, "POST"},
    {"X-Undo-To", UNDO, false, "POST"},
    {"X-Until", READ | UNDO, false, NULL},
    {"X-Versions", READ, false, NULL},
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

static unsigned kind_of_request(const struct http_head *h)
{
    if (text_is(h->method, "POST")) {
        return api_headers_select_undo(h) ? UNDO : POST;
    }
    if (text_is(h->method, "DELETE")) {
        return api_header_is_on(h, "X-Recursive") ? FOLDER : DELETE;
    }
    return text_is(h->method, "PUT") ? PUT : READ;
}

/* Look a header up in our table. Returns NULL if we do not know it, or if it is
 * an on/off header that is switched off. */
static const struct header *find_header(const struct http_field *f)
{
    for (size_t i = 0; i < ARRAY_LEN(headers); i++) {
        if (text_alike(f->name, headers[i].name)) {
            return headers[i].is_switch && is_off(f->value) ? NULL
                                                            : &headers[i];
        }
    }
    return NULL;
}

static bool has_x_field(const struct http_head *h)
{
    for (size_t i = 0; i < h->n_fields; i++) {
        struct bytes name = h->fields[i].name;

        if (name.len > 0 && (*name.data == 'X' || *name.data == 'x')) {
            return true;
        }
    }
    return false;
}

bool api_headers_check(const struct http_head *h,
                       char why[API_HEADERS_WHY_SIZE])
{
    /* Fast path for a plain PUT: without an X- header, there is nothing to
     * refuse. */
    if (!has_x_field(h)) {
        return true;
    }
    unsigned kind = kind_of_request(h);
    for (size_t i = 0; i < h->n_fields && kind != READ; i++) {
        const struct header *row = find_header(&h->fields[i]);

        if (row == NULL || (row->kinds & kind) != 0) {
            continue;
        }
        if (row->only_with != NULL) {
            (void)snprintf(why, API_HEADERS_WHY_SIZE,
                           "%s requires %s, so nothing was changed", row->name,
                           row->only_with);
            return false;
        }
        if (kind == FOLDER) {
            (void)snprintf(
                why, API_HEADERS_WHY_SIZE,
                "%s cannot be used with X-Recursive, so nothing was deleted",
                row->name);
            return false;
        }
    }
    return true;
}
