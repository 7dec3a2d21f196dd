/* The survey already has the numbers that we print. We make one more request
 * for the names of prefixes and clients, because not everybody may see them
 * (docs/status-fields.md). */

#include "src/cli/cluster/status_usage.h"

#include <inttypes.h>

#include "src/base/json_field.h"
#include "src/base/size_text.h"
#include "src/base/text.h"
#include "src/cli/common/key_text.h"
#include "src/client/cluster_calls.h"

/* Return the JSON array of a member's clients, or an empty string if we don't
 * have it. For the member that we asked directly, the array is in its response
 * `names`. */
static struct bytes clients_of(const struct survey *s,
                               const struct node_status *st, struct bytes names)
{
    return json_field(st == s->own ? names : buf_bytes(&st->json), "clients");
}

static void put_prefixes(struct buf *b, struct bytes names, uint64_t total)
{
    struct bytes items = json_field(names, "prefixes");
    struct bytes item;
    AUTO_BUF name = {};
    AUTO_BUF base64 = {};

    for (bool is_first = true; json_field_take_item(&items, &item);
         is_first = false) {
        uint64_t bytes = json_field_u64(item, "bytes");

        if (is_first) {
            buf_printf(b, "\nSHARE  SIZE          KEYS       PREFIX%s\n",
                       json_field_is_true(names, "prefixes_estimated")
                           ? " (estimated from a sample)"
                           : "");
        }
        buf_reset(&name);
        buf_reset(&base64);
        if (!json_field_string(item, "prefix", &name) &&
            json_field_string(item, "prefix_base64", &base64)) {
            (void)text_get_base64(&name, buf_bytes(&base64));
        }
        buf_printf(b, "%3.0f %%  %-12s  %-9" PRIu64 "  ",
                   100 * (double)bytes / (double)max_u64(total, bytes + 1),
                   size_text_of(bytes).text, json_field_u64(item, "keys"));
        key_text_put(b, buf_bytes(&name));
        buf_append_byte(b, '\n');
    }
}

static void put_clients(struct buf *b, const struct node_status *st,
                        struct bytes clients)
{
    struct bytes json = buf_bytes(&st->json);
    struct bytes item;
    char address[64];

    buf_printf(b,
               "\nMember %s: watches %" PRIu64 ", connections %" PRIu64
               " of %" PRIu64 ".\n",
               st->label, json_field_u64(json, "watches"),
               json_field_u64(json, "connections"),
               json_field_u64(json, "connection_limit"));
    while (json_field_take_item(&clients, &item)) {
        json_field_shown(item, "address", address, sizeof(address));
        buf_printf(b, "  client %s: connections %" PRIu64 ", memory %s\n",
                   address, json_field_u64(item, "connections"),
                   size_text_of(json_field_u64(item, "bytes")).text);
    }
}

/* Append the tables. We leave out any that would only show that the cluster is
 * empty or idle. */
static void put_tables(struct buf *b, const struct survey *s,
                       struct bytes names, const char *why_not)
{
    struct bytes own = buf_bytes(&s->own->json);
    uint64_t bytes = json_field_u64(own, "data_bytes");
    size_t len = b->len;

    if (bytes > 0 || json_field_u64(own, "leases") > 0) {
        buf_printf(b,
                   "\nStore: keys %" PRIu64 ", leases %" PRIu64
                   ", size %s of %s.\n",
                   json_field_u64(own, "keys"), json_field_u64(own, "leases"),
                   size_text_of(bytes).text,
                   size_text_of(json_field_u64(own, "data_limit")).text);
        put_prefixes(b, names, bytes);
    }
    for (size_t i = 0; i < s->n_members; i++) {
        const struct node_status *st = s->members[i].status;

        if (st != nullptr &&
            (json_field_u64(buf_bytes(&st->json), "watches") > 0 ||
             json_field_u64(buf_bytes(&st->json), "connections") > 1)) {
            put_clients(b, st, clients_of(s, st, names));
        }
    }
    if (b->len > len && why_not != nullptr) {
        buf_printf(b, "\nPrefixes and clients are not shown: %s\n", why_not);
    }
}

/* Append a field with a JSON value, or with null if `value` is empty. */
static void put_field(struct buf *b, const char *name, struct bytes value)
{
    buf_printf(b, ",\"%s\":", name);
    key_text_put_json(b, value.len > 0 ? value : text_bytes("null"));
    b->len--; /* remove the line feed */
}

static void put_fields(struct buf *b, const struct survey *s,
                       struct bytes names)
{
    static const char *const of_store[] = {"keys", "leases", "data_bytes",
                                           "data_limit"};
    static const char *const of_member[] = {"watches", "connections",
                                            "connection_limit"};
    const char *comma = "";

    for (size_t i = 0; i < ARRAY_LEN(of_store); i++) {
        put_field(b, of_store[i],
                  json_field(buf_bytes(&s->own->json), of_store[i]));
    }
    put_field(b, "prefixes", json_field(names, "prefixes"));
    put_field(b, "prefixes_estimated", json_field(names, "prefixes_estimated"));
    buf_append_str(b, ",\"use\":[");
    for (size_t i = 0; i < s->n_members; i++) {
        const struct node_status *st = s->members[i].status;

        if (st == nullptr) {
            continue;
        }
        buf_printf(b, "%s{\"id\":\"%" PRI_MEMBER "\"", comma, st->id);
        for (size_t k = 0; k < ARRAY_LEN(of_member); k++) {
            put_field(b, of_member[k],
                      json_field(buf_bytes(&st->json), of_member[k]));
        }
        put_field(b, "clients", clients_of(s, st, names));
        buf_append_byte(b, '}');
        comma = ",";
    }
    buf_append_byte(b, ']');
}

void status_put_use(struct buf *b, const struct survey *s,
                    const struct endpoint *to, bool is_json)
{
    static const struct http_call call = {
        .method = "GET",
        .target = "/",
        .fields = "Accept: application/vnd.raftexample.use+json\r\n"
                  "X-Consistency: local\r\n",
    };
    struct endpoint asked = *to;
    AUTO(http_answer_release) struct http_answer a = {};
    struct errmsg why;

    if (s->leader == nullptr) {
        asked.login = nullptr; /* a login would fail without a leader */
    }
    int rc = cluster_call(&asked, &call, &a, &why);
    if (is_json) {
        put_fields(b, s, buf_bytes(&a.body));
    } else {
        put_tables(b, s, buf_bytes(&a.body), rc < 0 ? why.text : nullptr);
    }
}
