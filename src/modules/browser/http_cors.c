/* Applies the rules in cors_sites.h to each HTTP request. We add CORS headers,
 * answer preflight requests, and send the error response if a request is
 * refused. */

#include "httpapi/headers.h"
#include "httpapi/routes.h"
#include "src/base/alloc.h"
#include "src/base/text.h"
#include "src/modules/browser/cors_sites.h"
#include "src/net/http_server.h"

/* Answer a CORS preflight request. We list the allowed headers by name as well
 * as with "*", because "*" does not cover Authorization, and older browsers do
 * not support it. */
static void answer_preflight(struct http_exchange *x)
{
    AUTO_BUF b = {};

    buf_append_str(&b, "Access-Control-Allow-Methods: " ROUTE_ALLOW
                       "\r\nAccess-Control-Allow-Headers: ");
    api_headers_put_names(&b);
    buf_append_str(&b, "*\r\nAccess-Control-Max-Age: 600\r\n");
    http_respond(
        x, &(struct http_response){.status = 204, .fields = buf_cstr(&b)});
}

static void refuse_site(struct http_exchange *x, struct bytes origin)
{
    char shown[SITES_SHOWN_MAX];
    char text[200];

    (void)snprintf(text, sizeof(text),
                   "a page of %s may not send this request: to allow it, add "
                   "the site to --origins",
                   origin.len > 0 ? sites_show(origin, shown) : "another site");
    http_exchange_refuse(x, 403, text);
}

static void refuse_name(struct http_exchange *x, struct bytes host)
{
    char shown[SITES_SHOWN_MAX];
    char text[200];

    (void)snprintf(text, sizeof(text),
                   "%s is not known as a name of this node: to allow it, add "
                   "the name to --hosts",
                   sites_show(host, shown));
    http_exchange_refuse(x, 421, text);
}

/* Add CORS headers that allow pages from `origin` to read the response. */
static void set_reader(const struct sites *s, struct http_exchange *x,
                       struct bytes origin)
{
    char reader[SITES_ORIGIN_MAX + 1];
    char fields[SITES_FIELDS_MAX];

    (void)snprintf(reader, sizeof(reader), "%.*s", (int)origin.len,
                   (const char *)origin.data);
    x->gate_fields = xstrdup(sites_fields(s, reader, fields));
}

static bool admit(struct sites *sites, struct http_exchange *x,
                  const struct http_head *h)
{
    struct site_request r = {.head = h, .is_tls = http_exchange_has_tls(x)};
    struct bytes origin = {};

    if (sites_is_plain(h)) {
        return true;
    }
    if (h->is_for_page) {
        origin = http_head_field(h, "Origin");
    }
    if (sites_is_listed(sites, origin)) {
        set_reader(sites, x, origin);
    }
    switch (sites_check(sites, &r)) {
    case SITE_GOOD:
        return true;
    case SITE_PREFLIGHT:
        answer_preflight(x);
        return false;
    case SITE_FOREIGN:
        refuse_site(x, origin);
        return false;
    case SITE_MISNAMED:
        refuse_name(x, h->host);
        return false;
    }
    UNREACHABLE();
}

void sites_fill_gate(struct sites *s, struct http_gate *gate)
{
    gate->sites = s;
    gate->admit = admit;
    gate->fields = sites_fields(s, nullptr, nullptr);
}
