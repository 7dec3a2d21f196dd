/* Looks up the fields of an HTTP head, and checks the head as a whole. */

#include "src/net/http_head.h"

#include <ctype.h>

#include "src/base/text.h"

/* Return the number of fields with this name, and set *value to the value of
 * the first one. */
static size_t find_field(const struct http_head *h, const char *name,
                         struct bytes *value)
{
    size_t len = strlen(name);
    size_t n = 0;

    *value = (struct bytes){nullptr, 0};
    for (size_t i = 0; i < h->n_fields; i++) {
        if (h->fields[i].name.len == len &&
            text_alike(h->fields[i].name, name) && n++ == 0) {
            *value = h->fields[i].value;
        }
    }
    return n;
}

struct bytes http_head_field(const struct http_head *h, const char *name)
{
    struct bytes value;

    (void)find_field(h, name, &value);
    return value;
}

bool http_take_element(struct bytes *list, struct bytes *out)
{
    bool is_quoted = false;
    size_t n = 0;

    if (list->data == nullptr) {
        return false;
    }
    while (n < list->len && (is_quoted || list->data[n] != ',')) {
        is_quoted ^= list->data[n] == '"';
        n++;
    }
    *out = text_trim((struct bytes){list->data, n});
    if (n == list->len) {
        *list = (struct bytes){};
    } else {
        *list = (struct bytes){list->data + n + 1, list->len - n - 1};
    }
    return true;
}

bool http_head_has_element(const struct http_head *h, const char *name,
                           const char *element)
{
    size_t len = strlen(name);

    for (size_t i = 0; i < h->n_fields; i++) {
        struct bytes list = h->fields[i].value;
        struct bytes e;

        if (h->fields[i].name.len != len ||
            !text_alike(h->fields[i].name, name)) {
            continue;
        }
        while (http_take_element(&list, &e)) {
            if (text_alike(text_trim(text_cut(&e, ';')), element)) {
                return true;
            }
        }
    }
    return false;
}

/* Return whether there is a tab in the white space after a field value. We read
 * past the end of `value`, so it must point into the original header line. */
static bool has_tab_after(struct bytes value)
{
    if (value.len == 0) {
        return false;
    }
    const uint8_t *p = value.data + value.len;
    while (*p == ' ') {
        p++;
    }
    return *p == '\t';
}

/* Check Content-Length and Transfer-Encoding. llhttp has already refused a
 * malformed or repeated Content-Length, and messages with both fields. */
static bool check_framing(struct http_syntax *s, const struct http_head *h)
{
    struct bytes length = http_head_field(h, "content-length");
    struct bytes coding;
    size_t n_codings = find_field(h, "transfer-encoding", &coding);

    /* llhttp 8 refuses a tab after these values, but some releases of llhttp 9
     * accept it. We always refuse it. */
    if (has_tab_after(length) || has_tab_after(coding)) {
        return http_syntax_refuse(s, 400, HTTP_BAD_FRAMING);
    }
    if (length.len > 1 && length.data[0] == '0') {
        return http_syntax_refuse(s, 400, "Content-Length with a leading zero");
    }
    if (n_codings > 0 && h->minor == 0) {
        return http_syntax_refuse(s, 400, "Transfer-Encoding in HTTP/1.0");
    }
    if (n_codings > 1 || (n_codings == 1 && !h->chunked)) {
        return http_syntax_refuse(s, 400, HTTP_BAD_FRAMING);
    }
    return n_codings == 0 || text_alike(coding, "chunked") ||
           http_syntax_refuse(s, 501,
                              "only the transfer coding chunked is supported");
}

/* Return how many bytes at the start of `v` are valid in a host name [RFC 3986
 * 3.2.2]. */
static size_t host_name_len(struct bytes v)
{
    size_t n = 0;

    while (n < v.len && v.data[n] != '\0' &&
           (isalnum(v.data[n]) || strchr("-._~%!$&'()*+,;=", v.data[n]))) {
        n++;
    }
    return n;
}

/* Return whether `v` is a valid Host header: a name or an address in brackets,
 * with an optional port. An empty value is also valid [RFC 9112 3.2]. */
static bool is_valid_host(struct bytes v)
{
    size_t n = host_name_len(v);

    if (v.len > 0 && v.data[0] == '[') {
        const uint8_t *close = text_find(v, ']');

        n = close == nullptr ? 0 : (size_t)(close - v.data) + 1;
        for (size_t i = 1; i + 1 < n; i++) {
            struct bytes c = {v.data + i, 1};

            if (*c.data != ':' && host_name_len(c) == 0) {
                return false;
            }
        }
    }
    if (n < v.len && v.data[n] == ':') {
        n++;
        while (n < v.len && isdigit(v.data[n])) {
            n++;
        }
    }
    return n == v.len;
}

bool http_head_check(struct http_syntax *s, struct http_head *h)
{
    struct bytes expect = http_head_field(h, "expect");
    struct bytes host;
    size_t n_hosts = find_field(h, "host", &host);

    if (!check_framing(s, h)) {
        return false;
    }
    if (s->response) {
        return true;
    }
    if (n_hosts > 1 || (n_hosts == 0 && h->minor > 0)) {
        return http_syntax_refuse(
            s, 400, n_hosts > 1 ? "more than one Host" : "no Host");
    }
    if (!is_valid_host(host) || !is_valid_host(h->host)) {
        return http_syntax_refuse(s, 400,
                                  "Host is not a host name with a port");
    }
    h->host = h->host.len > 0 ? h->host : host;
    if (expect.data != nullptr && h->minor > 0) {
        if (!text_alike(expect, "100-continue")) {
            return http_syntax_refuse(s, 417,
                                      "only 100-continue can be expected");
        }
        h->expect_continue = h->chunked || h->content_length > 0;
    }
    return true;
}

bool http_head_allows_keep_alive(const struct http_head *h)
{
    bool keep = h->minor > 0;

    for (size_t i = 0; i < h->n_fields; i++) {
        struct bytes options = h->fields[i].value;
        struct bytes option;

        if (!text_alike(h->fields[i].name, "connection") &&
            !text_alike(h->fields[i].name, "proxy-connection")) {
            continue;
        }
        while (text_take_element(&options, &option)) {
            if (text_alike(option, "close")) {
                return false;
            }
            keep |= text_alike(option, "keep-alive");
        }
    }
    return keep;
}
