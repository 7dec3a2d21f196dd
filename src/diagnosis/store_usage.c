/* Says how full the store is, and which writes it refuses (see parts.h). The
 * cause and the remedy are in the warnings of the members. */

#include "src/diagnosis/parts.h"

#include <inttypes.h>

#include "src/base/json_field.h"
#include "src/base/size_text.h"

#define FULL    "the store is full"
#define REFUSED "Writes that add data are refused."

/* Why writes lack room. */
struct shortage {
    enum diagnosis_severity severity; /* good if they do not */
    const char *fault;
    struct errmsg headline;
    struct errmsg effect; /* a sentence */
};

static const struct survey_member *find_warning(const struct survey *s,
                                                enum warning_code code)
{
    for (size_t i = 0; i < s->n_members; i++) {
        if (node_status_warns(s->members[i].status, code)) {
            return &s->members[i];
        }
    }
    return nullptr;
}

static bool is_full(const struct survey *s)
{
    for (size_t i = 0; i < s->n_members; i++) {
        if (s->members[i].status != nullptr && s->members[i].status->is_full) {
            return true;
        }
    }
    return false;
}

static struct shortage find_shortage(const struct survey *s,
                                     const struct diagnosis_store *store)
{
    const struct survey_member *disk = find_warning(s, WARNING_DISK_FULL);
    const struct survey_member *memory = find_warning(s, WARNING_MEMORY_FULL);
    uint64_t room = store->limit - min_u64(store->bytes, store->limit);
    struct shortage out = {DIAGNOSIS_BAD, FULL, .effect = {REFUSED}};

    if (find_warning(s, WARNING_ALARM_NOSPACE) != nullptr) {
        out.fault = "an alarm is on";
        (void)errmsg_text(&out.headline, 0, "The alarm NOSPACE is on");
    } else if (disk != nullptr || memory != nullptr) {
        const char *label = (disk != nullptr ? disk : memory)->listed.label;

        (void)errmsg_text(&out.headline, 0, "The %s of member %s is full",
                          disk != nullptr ? "disk" : "memory", label);
        (void)errmsg_text(&out.effect, 0,
                          "Member %s refuses writes that add data.", label);
    } else if (is_full(s)) {
        (void)errmsg_text(&out.headline, 0, "The store is full");
    } else if (find_warning(s, WARNING_LARGE_WRITE_REFUSED) != nullptr) {
        out.severity = DIAGNOSIS_WARN;
        out.fault = "the store had no room for a write";
        (void)errmsg_text(&out.headline, 0,
                          "The store had no room for a large write");
        (void)errmsg_text(&out.effect, 0,
                          "Smaller writes still work, because %s are free.",
                          size_text_of(room).text);
    } else {
        out = (struct shortage){.severity = DIAGNOSIS_GOOD};
    }
    return out;
}

static void put_share(struct diagnosis_store *store, uint64_t n_keys)
{
    buf_printf(&store->text, "%" PRIu64 " key%s", n_keys,
               n_keys == 1 ? "" : "s");
    if (store->limit > 0) {
        double percent = 100 * (double)store->bytes / (double)store->limit;

        if (percent > 0 && percent < 1) {
            buf_append_str(&store->text, ", less than 1 % of the limit");
        } else {
            buf_printf(&store->text, ", %.0f %% of the limit", percent);
        }
    }
    buf_append_byte(&store->text, '.');
}

void diagnosis_judge_store(const struct survey *s, struct diagnosis *v)
{
    struct diagnosis_store *store = &v->store;

    store->bytes = json_value_u64(node_status_field(s->own, "data_bytes"));
    store->limit = json_value_u64(node_status_field(s->own, "data_limit"));
    put_share(store, json_value_u64(node_status_field(s->own, "keys")));

    struct shortage lack = find_shortage(s, store);

    store->severity = lack.severity;
    if (lack.severity == DIAGNOSIS_GOOD) {
        if (node_status_warns(s->own, WARNING_DATA_NEAR_LIMIT)) {
            store->severity = DIAGNOSIS_WARN;
        }
        return;
    }
    /* Without a majority, no write works, whatever its size. A good headline
     * implies that there is one. */
    if (!diagnosis_can_write(s)) {
        return;
    }
    buf_printf(&store->text, " %s", lack.effect.text);
    if (v->severity == DIAGNOSIS_GOOD) {
        diagnosis_announce(v, lack.severity, lack.fault, "%s",
                           lack.headline.text);
    } else {
        diagnosis_explain(v, "%s.", lack.headline.text);
        v->severity =
            lack.severity == DIAGNOSIS_BAD ? DIAGNOSIS_BAD : v->severity;
    }
    diagnosis_explain(v, "%s", lack.effect.text);
}
