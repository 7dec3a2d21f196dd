/* Parses and compares lists of seats. */

#include "src/seats/list.h"

#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/base/crc32c.h"
#include "src/base/text.h"
#include "src/net/addr.h"

#define DIGITS "0123456789"

struct seat *seat_list_add(struct seat_list *l, const char *url,
                           const char *name)
{
    l->items = xrealloc_array(l->items, l->n + 1, sizeof(*l->items));
    l->items[l->n] = (struct seat){.url = xstrdup(url), .name = xstrdup(name)};
    return &l->items[l->n++];
}

void seat_list_release(struct seat_list *l)
{
    for (size_t i = 0; i < l->n; i++) {
        xfree(l->items[i].url);
        xfree(l->items[i].name);
    }
    xfree(l->items);
    *l = (struct seat_list){0};
}

/* Like text_trim, but also for the ends of lines. */
static struct bytes trim_lines(struct bytes v)
{
    while (v.len > 0 && (v.data[0] <= ' ' || v.data[v.len - 1] <= ' ')) {
        v.data += v.data[0] <= ' ';
        v.len--;
    }
    return v;
}

/* Append "[NAME=]URL" to `l`, and its address to `addrs`. */
static int add_typed(struct seat_list *l, struct addr *addrs, struct bytes text,
                     struct errmsg *em)
{
    bool has_name = text_find(text, '=') != NULL;
    struct bytes typed =
        text_trim(has_name ? text_cut(&text, '=') : text_bytes(""));
    struct addr *a = &addrs[l->n];
    char name[ADDR_HOST_MAX] = "";
    char url[ADDR_URL_MAX];

    if (addr_parse_typed_url(text, a, em) < 0) {
        return errmsg_prefix(em, ERR_INVALID, "entry %zu", l->n + 1);
    }
    addr_print_url(a, url);
    if (a->is_unix || addr_is_any(a)) {
        return errmsg_text(em, ERR_INVALID, "other members cannot dial %s",
                           url);
    }
    for (size_t i = 0; i < min_size(typed.len, sizeof(name) - 1); i++) {
        name[i] = (char)(typed.data[i] > ' ' ? typed.data[i] : 0x7f);
    }
    /* Commands accept a name in place of an id, so it cannot be a number. */
    if (has_name && (strspn(name, DIGITS) == typed.len ||
                     strcspn(name, "\x7f") < typed.len)) {
        return errmsg_text(em, ERR_INVALID,
                           "the name of %s must be one word, and no number: "
                           "the cluster chooses the ids",
                           url);
    }
    (void)seat_list_add(l, url, name);
    return 0;
}

/* Give seat `i` its default name, and compare it with the seats before it. */
static int complete_seat(struct seat_list *l, const struct addr *addrs,
                         size_t i, struct errmsg *em)
{
    struct seat *s = &l->items[i];
    const char *host = addrs[i].host;
    bool needs_port = host[strspn(host, DIGITS)] == '\0';

    for (size_t j = 0; j < l->n; j++) {
        needs_port |= j != i && strcmp(host, addrs[j].host) == 0;
    }
    if (s->name[0] == '\0') {
        xfree(s->name);
        s->name = xstrdup(needs_port ? strchr(s->url, '/') + 2 : host);
    }
    for (size_t j = 0; j < i; j++) {
        if (addr_compare(&addrs[i], &addrs[j]) == ADDR_SAME ||
            strcmp(s->name, l->items[j].name) == 0) {
            return errmsg_text(em, ERR_INVALID,
                               "%s=%s and %s=%s have the same name or address",
                               l->items[j].name, l->items[j].url, s->name,
                               s->url);
        }
    }
    return 0;
}

static int compare_seats(const void *a, const void *b)
{
    const char *x = ((const struct seat *)a)->url;
    const char *y = ((const struct seat *)b)->url;

    return strlen(x) == strlen(y) ? strcmp(x, y)
                                  : (int)strlen(x) - (int)strlen(y);
}

int seat_list_parse(const char *text, struct seat_list *out, struct errmsg *em)
{
    struct addr *addrs = xcalloc(MEMBERS_MAX, sizeof(*addrs));
    struct bytes rest = text_bytes(text);
    struct bytes item;
    int rc = 0;

    *out = (struct seat_list){0};
    while (rc == 0 && out->n < MEMBERS_MAX && text_take_element(&rest, &item)) {
        item = trim_lines(item);
        rc = item.len == 0 ? 0 : add_typed(out, addrs, item, em);
    }
    if (rc == 0 && (out->n == 0 || rest.len > 0)) {
        rc = errmsg_text(em, ERR_INVALID, "give 1 to %d URLs", MEMBERS_MAX);
    }
    for (size_t i = 0; rc == 0 && i < out->n; i++) {
        rc = complete_seat(out, addrs, i, em);
    }
    xfree(addrs);
    if (rc < 0) {
        seat_list_release(out);
        return rc;
    }
    qsort(out->items, out->n, sizeof(*out->items), compare_seats);
    return 0;
}

const struct seat *seat_list_find(const struct seat_list *l, const char *url)
{
    for (size_t i = 0; i < l->n; i++) {
        if (strcmp(l->items[i].url, url) == 0) {
            return &l->items[i];
        }
    }
    return NULL;
}

const struct seat *seat_list_find_id(const struct seat_list *l, uint64_t id)
{
    for (size_t i = 0; i < l->n; i++) {
        if (l->items[i].id == id) {
            return &l->items[i];
        }
    }
    return NULL;
}

const char *seat_list_name(const struct seat_list *l, const char *url)
{
    const struct seat *s = seat_list_find(l, url);

    return s == NULL ? url : s->name;
}

uint64_t seat_list_hash(const struct seat_list *l)
{
    uint32_t crc = 0;

    for (size_t i = 0; i < l->n; i++) {
        crc = crc32c(crc, l->items[i].url, strlen(l->items[i].url) + 1);
    }
    return (uint64_t)(l->n + 1) << 32 | crc;
}

void seat_list_print(const struct seat_list *l, struct buf *out)
{
    for (size_t i = 0; i < l->n; i++) {
        (void)buf_printf(out, "%s%s=%s", i == 0 ? "" : ",", l->items[i].name,
                         l->items[i].url);
    }
}
