/* Writes and reads the JSON that peer_absences.h describes. */

#include "src/modules/pages/peer_absences.h"

#include <inttypes.h>

#include "src/base/json.h"
#include "src/base/text.h"

/* We accept ages of up to a century, so that sums of times cannot overflow. */
#define AGE_MAX_MS (UINT64_C(100) * 365 * 24 * 60 * 60 * 1000)

void absence_put(struct buf *b, uint64_t id, struct period p, int64_t now_ms)
{
    buf_printf(b,
               "\"%" PRIu64 "\":{\"began\":%" PRIi64 ",\"ended\":%" PRIi64 "}",
               id, now_ms - p.begin_ms, now_ms - p.end_ms);
}

/* A search for a number in nested objects. */
struct search {
    const char *const *path; /* the names that lead to it, then NULL */
    bool is_found;
    uint64_t age_ms;
};

static void descend(void *ctx, const struct json_member *m)
{
    struct search *s = ctx;

    if (m->is_string || !text_is(m->name, s->path[0])) {
        return;
    }
    if (s->path[1] == nullptr) {
        s->is_found = text_get_u64(m->value, AGE_MAX_MS, &s->age_ms);
        return;
    }
    s->path++;
    if (json_read_members(m->value, descend, s) < 0) {
        s->is_found = false;
    }
    s->path--;
}

static bool find_age(struct bytes page, uint64_t id, const char *name,
                     int64_t *age_ms)
{
    char id_text[24];
    struct search s = {
        (const char *const[]){"absences", id_text, name, nullptr}, false, 0};

    (void)snprintf(id_text, sizeof(id_text), "%" PRIu64, id);
    if (json_read_members(page, descend, &s) < 0 || !s.is_found) {
        return false;
    }
    *age_ms = (int64_t)s.age_ms;
    return true;
}

bool absence_find(struct bytes page, uint64_t id, int64_t now_ms,
                  struct period *out)
{
    int64_t began;
    int64_t ended;

    if (!find_age(page, id, "began", &began) ||
        !find_age(page, id, "ended", &ended) || ended > began) {
        return false;
    }
    *out = (struct period){now_ms - began, now_ms - ended};
    return true;
}
