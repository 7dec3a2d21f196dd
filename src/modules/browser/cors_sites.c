/* Keeps the lists of allowed origins and host names, and checks requests
 * against them. See cors_sites.h. */

#include "src/modules/browser/cors_sites.h"

#include <strings.h>

#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/base/text.h"
#include "src/net/addr.h"
#include "src/net/http.h"

/* A list of strings. */
struct names {
    char **items;
    size_t n;
};

struct sites {
    struct names origins;
    struct names hosts;
    bool any_origin; /* --origins has "*" */
    bool any_host;
    bool (*is_known)(void *ctx, const char *name);
    void *is_known_ctx;
};

/* --- lists of host names and origins --- */

static bool equal(struct bytes a, struct bytes b)
{
    return a.len == b.len &&
           strncasecmp((const char *)a.data, (const char *)b.data, a.len) == 0;
}

static bool has(const struct names *n, struct bytes text)
{
    for (size_t i = 0; i < n->n; i++) {
        if (text_alike(text, n->items[i])) {
            return true;
        }
    }
    return false;
}

static void add(struct names *n, struct bytes text)
{
    if (!has(n, text)) {
        n->items = xrealloc_array(n->items, n->n + 1, sizeof(*n->items));
        n->items[n->n++] =
            xasprintf("%.*s", (int)text.len, (const char *)text.data);
    }
}

static void release(struct names *n)
{
    for (size_t i = 0; i < n->n; i++) {
        xfree(n->items[i]);
    }
    xfree(n->items);
}

const char *sites_show(struct bytes text, char out[SITES_SHOWN_MAX])
{
    size_t n = 0;

    for (; n < text.len && n < SITES_SHOWN_MAX - 1; n++) {
        char c = (char)text.data[n];
        bool is_plain = (c >= '-' && c <= ':') || (c >= 'A' && c <= '[') ||
                        c == ']' || c == '_' || (c >= 'a' && c <= 'z');

        out[n] = c;
        if (!is_plain) {
            out[n] = '?';
        }
    }
    out[n] = '\0';
    return out;
}

/* --- parsing of hosts and origins --- */

struct origin {
    struct bytes scheme;
    struct bytes host;
    unsigned port;
    unsigned usual_port; /* default port of the scheme; 0 if unknown */
};

/* Split "host" or "host:port". *host includes the brackets of an IPv6 address.
 * Returns false if the text is malformed. */
static bool split_host(struct bytes text, unsigned default_port,
                       struct bytes *host, unsigned *port)
{
    const uint8_t *p = text.data;
    const uint8_t *end;
    uint64_t given = default_port;

    if (text.len == 0) {
        return false; /* HTTP/1.0 requests may lack Host */
    }
    end = p + text.len;
    if (*p == '[') {
        const uint8_t *bracket = memchr(p, ']', text.len);

        p = bracket == nullptr ? end : bracket + 1;
    } else {
        while (p < end && *p != ':') {
            p++;
        }
    }
    *host = (struct bytes){text.data, (size_t)(p - text.data)};
    if (p < end && *p != ':') {
        return false;
    }
    if (end - p > 1 &&
        !text_get_u64((struct bytes){p + 1, (size_t)(end - p - 1)}, UINT16_MAX,
                      &given)) {
        return false;
    }
    *port = (unsigned)given;
    return host->len > 0;
}

/* Parse an Origin header. We reject "null", which a browser sends when it hides
 * the page's origin. */
static bool read_origin(struct bytes text, struct origin *out)
{
    const uint8_t *colon = text_find(text, ':');
    size_t len = colon == nullptr ? 0 : (size_t)(colon - text.data);

    if (len == 0 || text.len > SITES_ORIGIN_MAX || text.len < len + 3 ||
        memcmp(colon, "://", 3) != 0) {
        return false;
    }
    out->scheme = (struct bytes){text.data, len};
    out->usual_port = text_alike(out->scheme, "http")    ? 80
                      : text_alike(out->scheme, "https") ? 443
                                                         : 0;
    return split_host((struct bytes){colon + 3, text.len - len - 3},
                      out->usual_port, &out->host, &out->port);
}

static bool is_same_origin(const struct origin *a, const struct origin *b)
{
    return equal(a->scheme, b->scheme) && equal(a->host, b->host) &&
           a->port == b->port;
}

/* Return the host name from a Host header, without the port or a trailing
 * dot. */
static struct bytes name_of(struct bytes host)
{
    struct bytes name;
    unsigned port;

    if (!split_host(host, 0, &name, &port)) {
        return host;
    }
    if (name.len > 1 && name.data[name.len - 1] == '.') {
        name.len--;
    }
    return name;
}

/* Return whether the name is an IP address: digits and dots, or IPv6 in
 * brackets. */
static bool is_number(struct bytes name)
{
    size_t i = 0;

    while (i < name.len && (name.data[i] == '.' ||
                            (name.data[i] >= '0' && name.data[i] <= '9'))) {
        i++;
    }
    return i == name.len || name.data[0] == '[';
}

/* Return whether the name is localhost, or ends with .localhost. Browsers
 * always resolve these names to their own machine [RFC 6761 6.3]. */
static bool is_localhost(struct bytes name)
{
    static const char below[] = ".localhost";
    size_t len = sizeof(below) - 1;

    return text_alike(name, "localhost") ||
           (name.len > len &&
            text_alike((struct bytes){name.data + name.len - len, len}, below));
}

/* --- allowed origins and host names --- */

/* Return whether the text has the length and characters of a valid host
 * name. */
static bool is_name(struct bytes text)
{
    for (size_t i = 0; i < text.len; i++) {
        uint8_t c = text.data[i];

        if (!(c == '-' || c == '.' || c == '_' || (c >= '0' && c <= '9') ||
              (c >= 'A' && c <= 'Z') || (c >= 'a' && c <= 'z'))) {
            return false;
        }
    }
    return text.len < ADDR_HOST_MAX;
}

/* Parse one entry of --origins. We accept a trailing "/". */
static bool read_typed_origin(struct bytes text, struct origin *out)
{
    if (text.len > 0 && text.data[text.len - 1] == '/') {
        text.len--;
    }
    return read_origin(text, out) &&
           (is_name(out->host) || out->host.data[0] == '[');
}

static bool is_typed_origin(struct bytes text)
{
    struct origin o;

    return read_typed_origin(text, &o);
}

/* Return whether every element of a list is "*" or passes `is_good`. We skip
 * empty elements, but require at least one that is not empty. */
static bool is_list(struct bytes list, bool (*is_good)(struct bytes e))
{
    struct bytes e;
    size_t n = 0;

    while (text_take_element(&list, &e)) {
        if (e.len > 0 && !text_alike(e, "*") && !is_good(e)) {
            return false;
        }
        n += e.len > 0;
    }
    return n > 0;
}

bool sites_is_origin_list(const char *text)
{
    return is_list(text_bytes(text), is_typed_origin);
}

bool sites_is_host_list(const char *text)
{
    return is_list(text_bytes(text), is_name);
}

void sites_add_name(struct sites *s, const char *name)
{
    add(&s->hosts, text_bytes(name));
}

/* Allow an origin from --origins. We also accept its host as one of our own
 * names, because it may be a proxy in front of this node. */
static void add_origin(struct sites *s, struct bytes text)
{
    struct origin o;

    if (text_alike(text, "*")) {
        s->any_origin = true;
    } else if (read_typed_origin(text, &o)) {
        add(&s->origins, text);
        add(&s->hosts, o.host);
    }
}

void sites_add_origins(struct sites *s, const char *origins)
{
    struct bytes list = text_bytes(origins == nullptr ? "" : origins);
    struct bytes e;

    while (text_take_element(&list, &e)) {
        add_origin(s, e);
    }
}

struct sites *sites_new(const char *origins, const char *hosts)
{
    struct sites *s = xcalloc(1, sizeof(*s));
    struct bytes list;
    struct bytes e;

    sites_add_origins(s, origins);
    list = text_bytes(hosts == nullptr ? "" : hosts);
    while (text_take_element(&list, &e)) {
        if (text_alike(e, "*")) {
            s->any_host = true;
        } else if (e.len > 0) {
            add(&s->hosts, e);
        }
    }
    return s;
}

void sites_free(struct sites *s)
{
    if (s != nullptr) {
        release(&s->origins);
        release(&s->hosts);
        xfree(s);
    }
}

void sites_set_lookup(struct sites *s,
                      bool (*is_known)(void *ctx, const char *name), void *ctx)
{
    s->is_known = is_known;
    s->is_known_ctx = ctx;
}

bool sites_is_listed(const struct sites *s, struct bytes text)
{
    struct origin origin;
    struct origin listed;

    if (s->origins.n == 0 || !read_origin(text, &origin)) {
        return false;
    }
    for (size_t i = 0; i < s->origins.n; i++) {
        if (read_typed_origin(text_bytes(s->origins.items[i]), &listed) &&
            is_same_origin(&origin, &listed)) {
            return true;
        }
    }
    return false;
}

/* A browser shows scripts of other sites only those headers of a response that
 * we list here. scripts/lint/headers checks that none is missing. */
#define EXPOSED                                                                \
    "Access-Control-Expose-Headers: Allow, ETag, Preference-Applied, "         \
    "Retry-After, WWW-Authenticate, X-Parts, X-Position, X-Revision\r\n"
#define FOR_READER "Access-Control-Allow-Origin: %s\r\nVary: Origin\r\n" EXPOSED
static_assert(sizeof(FOR_READER) + SITES_ORIGIN_MAX <= SITES_FIELDS_MAX);

const char *sites_fields(const struct sites *s, const char *reader,
                         char out[SITES_FIELDS_MAX])
{
    if (s != nullptr && s->any_origin) {
        return "Access-Control-Allow-Origin: *\r\n" EXPOSED;
    }
    if (reader != nullptr) {
        (void)snprintf(out, SITES_FIELDS_MAX, FOR_READER, reader);
        return out;
    }
    return s != nullptr && s->origins.n > 0 ? "Vary: Origin\r\n" : "";
}

/* --- checking requests of browsers --- */

bool sites_is_plain(const struct http_head *h)
{
    return !h->is_for_page && is_number(name_of(h->host));
}

static bool is_known_name(const struct sites *s, struct bytes name)
{
    char text[ADDR_HOST_MAX];

    if (is_number(name) || is_localhost(name) || s->any_host ||
        has(&s->hosts, name)) {
        return true;
    }
    if (s->is_known == nullptr || name.len >= sizeof(text)) {
        return false;
    }
    memcpy(text, name.data, name.len);
    text[name.len] = '\0';
    return s->is_known(s->is_known_ctx, text);
}

/* Guess whether the request comes from a browser. A page's script can change
 * User-Agent, so we also look for Accept-Language. Node.js sends that header
 * too, but we can tell it apart because it also sends Sec-Fetch-Mode. */
static bool is_browser(const struct http_head *h)
{
    return h->is_for_page ||
           text_starts_with(http_head_field(h, "User-Agent"), "Mozilla/") ||
           (http_head_field(h, "Accept-Language").data != nullptr &&
            http_head_field(h, "Sec-Fetch-Mode").data == nullptr);
}

/* Return whether a browser addresses this node by an unknown host name. We skip
 * the check with TLS, because the browser has already verified the name against
 * our certificate. */
static bool is_misnamed(const struct sites *s, const struct site_request *r)
{
    return !r->is_tls && is_browser(r->head) &&
           !is_known_name(s, name_of(r->head->host));
}

static bool only_reads(const struct http_head *h)
{
    return text_alike(h->method, "GET") || text_alike(h->method, "HEAD") ||
           text_alike(h->method, "OPTIONS");
}

/* Return whether the user has simply followed a link to this node. That is
 * harmless, because the linking site cannot read the response. */
static bool is_visit(const struct http_head *h)
{
    return (text_alike(h->method, "GET") || text_alike(h->method, "HEAD")) &&
           text_alike(http_head_field(h, "Sec-Fetch-Mode"), "navigate") &&
           text_alike(http_head_field(h, "Sec-Fetch-Dest"), "document");
}

/* Return whether `text` is this node's own origin. We accept https even on a
 * connection without TLS, because a proxy may have terminated it. */
static bool is_own_origin(const struct site_request *r, struct bytes text)
{
    struct origin origin;
    struct bytes host;
    unsigned port;

    return read_origin(text, &origin) &&
           split_host(r->head->host, origin.usual_port, &host, &port) &&
           equal(origin.host, host) && origin.port == port &&
           (!r->is_tls || text_alike(origin.scheme, "https"));
}

static bool is_foreign(const struct site_request *r, struct bytes origin)
{
    struct bytes site = http_head_field(r->head, "Sec-Fetch-Site");

    if (site.len > 0) {
        return !text_alike(site, "same-origin") && !text_alike(site, "none") &&
               !is_visit(r->head);
    }
    return origin.len > 0 && !only_reads(r->head) && !is_own_origin(r, origin);
}

enum site_verdict sites_check(const struct sites *s,
                              const struct site_request *r)
{
    const struct http_head *h = r->head;
    struct bytes origin = {};

    if (h->is_for_page) {
        origin = http_head_field(h, "Origin");
    }
    if (s->any_origin || sites_is_listed(s, origin)) {
        return text_alike(h->method, "OPTIONS") && origin.len > 0 &&
                       http_head_field(h, "Access-Control-Request-Method").len >
                           0
                   ? SITE_PREFLIGHT
                   : SITE_GOOD;
    }
    if (is_misnamed(s, r)) {
        return SITE_MISNAMED;
    }
    return h->is_for_page && is_foreign(r, origin) ? SITE_FOREIGN : SITE_GOOD;
}
