/* Parses /status (see node_status.h). The page lists the members in one array,
 * but keeps further details in separate objects that are keyed by member id. We
 * merge both into struct listed_member. */

#include "src/diagnosis/node_status.h"

#include <inttypes.h>

#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/base/text.h"

#define READ_TEXT(value, out) json_value_shown(value, out, sizeof(out))

/* Use the JSON value `name` as the label if `is_named`, and otherwise the id.
 */
static void read_label(bool is_named, struct bytes name, uint64_t id,
                       char out[LABEL_SIZE])
{
    if (is_named) {
        json_value_shown(name, out, LABEL_SIZE);
    } else {
        (void)snprintf(out, LABEL_SIZE, "%" PRI_MEMBER, id);
    }
}

static bool is_true(const struct json_index *ix, const char *name)
{
    return text_is(json_index_find(ix, name), "true");
}

static struct listed_member read_member(struct bytes item)
{
    AUTO(json_index_release) struct json_index ix = {};

    json_index_read(item, &ix);
    struct bytes name = json_index_find(&ix, "name");
    struct listed_member m = {
        .id = json_value_u64(json_index_find(&ix, "id")),
        .is_named = name.len > 0,
        .is_copy = is_true(&ix, "copy"),
        .is_guest = is_true(&ix, "guest"),
        .is_long_silent = is_true(&ix, "long_silent"),
        .is_too_small = is_true(&ix, "too_small"),
        .is_awaited = is_true(&ix, "awaited"),
    };

    read_label(m.is_named, name, m.id, m.label);
    READ_TEXT(json_index_find(&ix, "url"), m.url);
    READ_TEXT(json_index_find(&ix, "role"), m.role);
    return m;
}

void node_status_read_members(struct bytes json, struct node_status *out)
{
    struct bytes item;
    size_t cap = 0;

    *out = (struct node_status){};
    while (out->n_members < MEMBERS_MAX && json_field_take_item(&json, &item)) {
        struct listed_member m = read_member(item);

        out->members = xgrow(out->members, &cap, out->n_members + 1, sizeof(m));
        out->members[out->n_members++] = m;
    }
}

/* Add the details from the "restart", "progress" and "clocks" objects to each
 * member. */
static void read_details(struct node_status *st)
{
    struct bytes restarts = node_status_field(st, "restart");
    struct bytes progress = node_status_field(st, "progress");

    for (size_t i = 0; i < st->n_members; i++) {
        struct listed_member *m = &st->members[i];
        struct bytes restart;
        struct bytes waits;
        char text[24];

        (void)snprintf(text, sizeof(text), "%" PRIu64, m->id);
        restart = json_field(restarts, text);
        waits = json_field(restart, "waits_for");
        m->is_safe = json_field_is_true(restart, "safe");
        m->is_unsafe = text_is(json_field(restart, "safe"), "false");
        m->is_cut_off = text_is(waits, "\"connection\"");
        m->is_connected = restart.len > 0 && !m->is_cut_off;
        m->is_behind =
            m->is_connected && waits.len > 0 && !text_is(waits, "\"majority\"");
        m->match = json_field_u64(json_field(progress, text), "match");
    }
}

struct bytes node_status_field(const struct node_status *st, const char *name)
{
    return json_index_find(&st->fields, name);
}

bool node_status_read(struct bytes json, struct node_status *out)
{
    struct buf copy = {};
    struct json_index fields;

    buf_append(&copy, json.data, json.len);
    json_index_read(buf_bytes(&copy), &fields);
    node_status_read_members(json_index_find(&fields, "members"), out);
    out->json = copy;
    out->fields = fields;
    read_details(out);
    out->id = json_value_u64(node_status_field(out, "id"));
    out->level = json_value_u64(node_status_field(out, "level"));
    out->term = json_value_u64(node_status_field(out, "term"));
    out->leader = json_value_u64(node_status_field(out, "leader"));
    out->commit = json_value_u64(node_status_field(out, "commit"));
    out->vacant = json_value_u64(node_status_field(out, "vacant"));
    out->is_healthy = is_true(&fields, "healthy");
    out->is_full = is_true(&fields, "full");
    out->has_seat = node_status_field(out, "seat").len > 0;
    READ_TEXT(node_status_field(out, "name"), out->name);
    READ_TEXT(node_status_field(out, "version"), out->version);
    READ_TEXT(node_status_field(out, "cluster"), out->cluster);
    READ_TEXT(node_status_field(out, "reason"), out->reason);
    READ_TEXT(node_status_field(out, "warning"), out->warning);
    read_label(out->has_seat, node_status_field(out, "name"), out->id,
               out->label);
    return out->id != 0 && out->n_members > 0;
}

bool node_status_warns(const struct node_status *st, enum warning_code code)
{
    struct bytes item;
    char text[64];

    if (st == nullptr) {
        return false;
    }
    struct bytes all = node_status_field(st, "warning_details");

    while (json_field_take_item(&all, &item)) {
        READ_TEXT(json_field(item, "code"), text);
        if (strcmp(text, warning_kind_of(code)->code) == 0) {
            return true;
        }
    }
    return false;
}

const struct listed_member *node_status_find(const struct node_status *st,
                                             uint64_t id)
{
    for (size_t i = 0; i < st->n_members; i++) {
        if (st->members[i].id == id) {
            return &st->members[i];
        }
    }
    return nullptr;
}

void node_status_release(struct node_status *st)
{
    xfree(st->members);
    json_index_release(&st->fields);
    buf_release(&st->json);
    *st = (struct node_status){};
}
