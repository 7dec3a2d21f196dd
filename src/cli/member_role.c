/* Roles of members. See member_role.h. */

#include "src/cli/member_role.h"

#include "src/base/common.h"
#include "src/base/json.h"
#include "src/base/text.h"

struct search {
    uint64_t id;        /* the member to find */
    uint64_t node;      /* the member that sent the JSON */
    uint64_t now;       /* id in the JSON object that is being read */
    const char *result; /* role, or NULL if not found */
};

/* --- reading JSON arrays of objects --- */

struct objects {
    json_member_cb *cb;
    void *ctx;
};

static int read_object(struct json_reader *r, void *ctx)
{
    const struct objects *to = ctx;
    const uint8_t *from = r->p;
    int rc = json_skip_value(r, NULL);

    return rc == 0
               ? json_read_members((struct bytes){from, (size_t)(r->p - from)},
                                   to->cb, to->ctx)
               : rc;
}

/* Call `cb` for each member of each JSON object in the array. */
static void read_objects(struct bytes array, json_member_cb *cb,
                         struct search *s)
{
    struct objects to = {cb, s};
    struct json_reader r;

    json_init(&r, array, NULL);
    if (json_take_items(&r, "[]", read_object, &to) < 0) {
        s->result = NULL;
    }
    json_release(&r);
}

/* Return the value as an id, or 0 if it is none. */
static uint64_t id_of(const struct json_member *m)
{
    uint64_t id = 0;

    (void)text_get_u64(m->value, UINT64_MAX, &id);
    return id;
}

/* --- /status: {..., "members": [{"id": 7, "role": ROLE, "copy": true}]} --- */

static void take_role(void *ctx, const struct json_member *m)
{
    static const char *const roles[] = {"voter", "learner", "leaving"};
    struct search *s = ctx;

    if (text_is(m->name, "id")) {
        s->now = id_of(m);
    }
    for (size_t i = 0; i < ARRAY_LEN(roles); i++) {
        if (text_is(m->name, "role") && s->now == s->id &&
            text_is(m->value, roles[i])) {
            s->result = roles[i];
        }
    }
    if (text_is(m->name, "copy") && s->now == s->id) {
        s->result = "copy";
    }
}

static void take_status(void *ctx, const struct json_member *m)
{
    if (text_is(m->name, "members")) {
        read_objects(m->value, take_role, ctx);
    }
}

/* --- status page: {"id": NODE, "members": [{"id": ID, "status": TEXT}]} --- */

static void take_answer(void *ctx, const struct json_member *m)
{
    struct search *s = ctx;

    if (text_is(m->name, "id")) {
        s->now = id_of(m);
    } else if (text_is(m->name, "status") && s->now == s->node) {
        if (json_read_members(m->value, take_status, s) < 0) {
            s->result = NULL;
        }
    }
}

static void take_page(void *ctx, const struct json_member *m)
{
    struct search *s = ctx;

    if (text_is(m->name, "id")) {
        s->node = id_of(m);
    } else if (text_is(m->name, "members")) {
        read_objects(m->value, take_answer, s);
    }
}

const char *member_role(struct bytes page, uint64_t id)
{
    struct search s = {.id = id};

    return json_read_members(page, take_page, &s) < 0 ? NULL : s.result;
}
