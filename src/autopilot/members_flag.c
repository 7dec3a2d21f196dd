/* Parses --members, and searches lists of nodes (see members_flag.h). */

#include "src/autopilot/members_flag.h"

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
    *l = (struct seat_list){};
}

/* --- parsing --- */

/* Like text_trim, but also removes line breaks, which a list from a YAML file
 * may contain. */
static struct bytes trim_lines(struct bytes v)
{
    while (v.len > 0 && v.data[0] <= ' ') {
        v.data++;
        v.len--;
    }
    while (v.len > 0 && v.data[v.len - 1] <= ' ') {
        v.len--;
    }
    return v;
}

/* A name must be a single word. It must not be a number, because commands
 * accept either a name or a member id in the same place. */
static bool is_valid_name(struct bytes name)
{
    bool is_number = true;

    if (name.len >= ADDR_HOST_MAX) {
        return false;
    }
    for (size_t i = 0; i < name.len; i++) {
        if (name.data[i] <= ' ' || name.data[i] == 0x7f) {
            return false;
        }
        is_number &= name.data[i] >= '0' && name.data[i] <= '9';
    }
    return !is_number;
}

/* Parse one entry of the form "[NAME=]URL". We append it to `l`, and store its
 * address at the same index in `addrs`. */
static int add_typed(struct seat_list *l, struct addr *addrs, struct bytes text,
                     struct errmsg *em)
{
    bool has_name = text_find(text, '=') != nullptr;
    struct bytes typed = text_bytes("");
    char name[ADDR_HOST_MAX] = "";
    char url[ADDR_URL_MAX];

    ASSERT(l->n < MEMBERS_MAX);
    struct addr *a = &addrs[l->n];

    if (has_name) {
        typed = text_trim(text_cut(&text, '='));
    }
    if (addr_parse_typed_url(text, a, em) < 0) {
        return errmsg_prefix(em, ERR_INVALID, "entry %zu", l->n + 1);
    }
    addr_print_url(a, url);
    if (a->is_unix || addr_is_any(a)) {
        return errmsg_text(em, ERR_INVALID, "other members cannot dial %s",
                           url);
    }
    if (has_name && !is_valid_name(typed)) {
        return errmsg_text(em, ERR_INVALID,
                           "the name of %s must be one word, and no number: "
                           "the cluster chooses the ids",
                           url);
    }
    ASSERT(typed.len < sizeof(name));
    memcpy(name, typed.data, typed.len);
    (void)seat_list_add(l, url, name);
    return 0;
}

/* Choose a name for entry `i` if the operator gave it none. We use the host. If
 * the host is a plain number, or occurs in several entries, we add the port. */
static const char *default_name(const struct seat_list *l,
                                const struct addr *addrs, size_t i)
{
    const char *host = addrs[i].host;
    const char *slashes = strstr(l->items[i].url, "//");
    bool needs_port = host[strspn(host, DIGITS)] == '\0';

    ASSERT(slashes != nullptr);
    for (size_t j = 0; j < l->n; j++) {
        needs_port |= j != i && strcmp(host, addrs[j].host) == 0;
    }
    return needs_port ? slashes + 2 : host;
}

/* Give entry `i` a default name if it has none. Then check that no earlier
 * entry has the same name or address. */
static int complete_seat(struct seat_list *l, const struct addr *addrs,
                         size_t i, struct errmsg *em)
{
    struct seat *s = &l->items[i];

    if (s->name[0] == '\0') {
        xfree(s->name);
        s->name = xstrdup(default_name(l, addrs, i));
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

/* Shorter URLs come first, so that db9 is before db10. */
static int compare_seats(const void *a, const void *b)
{
    const char *x = ((const struct seat *)a)->url;
    const char *y = ((const struct seat *)b)->url;

    if (strlen(x) != strlen(y)) {
        return (int)strlen(x) - (int)strlen(y);
    }
    return strcmp(x, y);
}

/* Append the comma-separated entries in `text`, skipping empty ones. */
static int add_all(struct seat_list *l, struct addr *addrs, struct bytes text,
                   struct errmsg *em)
{
    struct bytes item;

    while (l->n < MEMBERS_MAX && text_take_element(&text, &item)) {
        item = trim_lines(item);
        if (item.len > 0 && add_typed(l, addrs, item, em) < 0) {
            return ERR_INVALID;
        }
    }
    if (l->n == 0 || text.len > 0) {
        return errmsg_text(em, ERR_INVALID, "give 1 to %d URLs", MEMBERS_MAX);
    }
    return 0;
}

int seat_list_parse(const char *text, struct seat_list *out, struct errmsg *em)
{
    struct addr *addrs = xcalloc(MEMBERS_MAX, sizeof(*addrs));

    *out = (struct seat_list){};
    int rc = add_all(out, addrs, text_bytes(text), em);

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

/* --- reading a list --- */

const struct seat *seat_list_find(const struct seat_list *l, const char *url)
{
    for (size_t i = 0; i < l->n; i++) {
        if (strcmp(l->items[i].url, url) == 0) {
            return &l->items[i];
        }
    }
    return nullptr;
}

const struct seat *seat_list_find_id(const struct seat_list *l, uint64_t id)
{
    for (size_t i = 0; i < l->n; i++) {
        if (l->items[i].id == id) {
            return &l->items[i];
        }
    }
    return nullptr;
}

const char *seat_list_name(const struct seat_list *l, const char *url)
{
    const struct seat *s = seat_list_find(l, url);

    return s == nullptr ? url : s->name;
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
        if (i > 0) {
            buf_append_byte(out, ',');
        }
        buf_printf(out, "%s=%s", l->items[i].name, l->items[i].url);
    }
}
