/* Writes a verdict as JSON. diagnosis_json.h describes the format. */

#include "src/diagnosis/diagnosis_json.h"

#include <inttypes.h>

#include "src/base/alloc.h"
#include "src/base/json.h"
#include "src/base/json_field.h"
#include "src/base/text.h"

/* Append a comma, and a field whose value is a string. */
static void put_string(struct buf *b, const char *name, struct bytes value)
{
    buf_printf(b, ",\"%s\":", name);
    (void)json_put_bytes(b, value.len > 0 ? value : text_bytes(""));
}

/* Begin an object with its field "severity". */
static void begin_object(struct buf *b, enum diagnosis_severity severity)
{
    buf_printf(b, "{\"severity\":\"%s\"", diagnosis_severity_name(severity));
}

static void put_progress(struct buf *b, struct survey_progress p)
{
    if (p.total == 0) {
        buf_append_str(b, ",\"progress\":null");
        return;
    }
    buf_printf(b, ",\"progress\":{\"done\":%" PRIu64 ",\"total\":%" PRIu64 "}",
               p.done, p.total);
}

/* Append the fields that only the member itself can tell us. */
static void put_own_words(struct buf *b, const struct node_status *st)
{
    AUTO_FREE char *url = json_value_text(node_status_field(st, "client_url"));

    put_string(b, "version", text_bytes(st->version));
    if (url[0] != '\0') {
        put_string(b, "client_url", text_bytes(url));
    }
}

/* Append the field "name". A page shows it in place of the id, so every member
 * needs one. A script has the id, and gets the member's --name if we know it.
 */
static void put_name(struct buf *b, const struct survey_member *m,
                     enum diagnosis_reader reader)
{
    if (reader == VERDICT_FOR_SCRIPT && m->status != nullptr) {
        put_string(b, "name", text_bytes(m->status->name));
    } else if (reader != VERDICT_FOR_SCRIPT || m->listed.is_named) {
        put_string(b, "name", text_bytes(m->listed.label));
    }
}

void diagnosis_put_members(struct buf *b, const struct survey *s,
                           const struct diagnosis *v,
                           enum diagnosis_reader reader)
{
    static const char *const restarts[] = {
        [SURVEY_RESTART_UNKNOWN] = "null",
        [SURVEY_RESTART_SAFE] = "true",
        [SURVEY_RESTART_UNSAFE] = "false",
    };

    buf_append_str(b, ",\"members\":[");
    for (size_t i = 0; i < s->n_members; i++) {
        const struct survey_member *m = &s->members[i];
        const struct diagnosis_member *judged = &v->members[i];
        bool is_self = m->status == s->own;

        buf_append_str(b, i == 0 ? "" : ",");
        begin_object(b, judged->severity);
        buf_printf(b,
                   ",\"id\":\"%" PRI_MEMBER "\",\"is_self\":%s"
                   ",\"state\":\"%s\",\"safe_to_restart\":%s",
                   m->listed.id, is_self ? "true" : "false",
                   survey_state_name(m->state), restarts[m->restart]);
        put_name(b, m, reader);
        put_string(b, "role", text_bytes(m->role));
        put_string(b, "text", buf_bytes(&judged->text));
        put_string(b, "peer_url", text_bytes(m->listed.url));
        put_progress(b, judged->progress);
        if (judged->has_lag) {
            buf_printf(b, ",\"lag\":%" PRIu64, judged->lag);
        } else {
            buf_append_str(b, ",\"lag\":null");
        }
        if (m->status != nullptr &&
            (is_self || reader != VERDICT_FOR_STRANGER)) {
            put_own_words(b, m->status);
        }
        buf_append_byte(b, '}');
    }
    buf_append_byte(b, ']');
}

void diagnosis_put_advice(struct buf *b, const struct diagnosis *v)
{
    buf_append_str(b, ",\"advice\":[");
    for (size_t i = 0; i < v->n_advice; i++) {
        buf_append_str(b, i == 0 ? "{\"text\":" : ",{\"text\":");
        (void)json_put_bytes(b, buf_bytes(&v->advice[i].text));
        put_string(b, "command", buf_bytes(&v->advice[i].command));
        buf_append_byte(b, '}');
    }
    buf_append_byte(b, ']');
}

static void put_warnings(struct buf *b, const struct diagnosis *v,
                         enum diagnosis_reader reader)
{
    const char *comma = "";

    buf_append_str(b, ",\"warnings\":[");
    for (size_t i = 0; i < v->n_warnings; i++) {
        const struct diagnosis_warning *w = &v->warnings[i];

        if (reader == VERDICT_FOR_STRANGER && !w->is_own) {
            continue;
        }
        buf_printf(b, "%s{\"code\":\"%s\"", comma, w->code);
        put_string(b, "text", buf_bytes(&w->text));
        put_string(b, "remedy", buf_bytes(&w->remedy));
        buf_append_byte(b, '}');
        comma = ",";
    }
    buf_append_byte(b, ']');
}

static void put_store(struct buf *b, const struct diagnosis_store *store)
{
    buf_append_str(b, ",\"store\":");
    begin_object(b, store->severity);
    buf_printf(b, ",\"bytes\":%" PRIu64 ",\"limit\":%" PRIu64, store->bytes,
               store->limit);
    put_string(b, "text", buf_bytes(&store->text));
    buf_append_byte(b, '}');
}

static void put_protection(struct buf *b, const struct diagnosis_protection *p)
{
    buf_append_str(b, ",\"protection\":");
    begin_object(b, p->severity);
    put_string(b, "archive", buf_bytes(&p->archive));
    put_string(b, "backup", buf_bytes(&p->backup));
    put_string(b, "text", buf_bytes(&p->text));
    put_string(b, "advice", text_bytes(p->advice));
    buf_append_byte(b, '}');
}

void diagnosis_put_json(struct buf *b, const struct survey *s,
                        enum diagnosis_reader reader)
{
    AUTO(diagnosis_release) struct diagnosis v = {};

    diagnosis_judge(s, nullptr, &v);
    begin_object(b, v.severity);
    put_string(b, "headline", buf_bytes(&v.headline));
    put_string(b, "detail", buf_bytes(&v.detail));
    put_progress(b, v.progress);
    diagnosis_put_members(b, s, &v, reader);
    diagnosis_put_advice(b, &v);
    put_warnings(b, &v, reader);
    if (s->own != nullptr) {
        put_store(b, &v.store);
        put_protection(b, &v.protection);
    } else {
        buf_append_str(b, ",\"store\":null,\"protection\":null");
    }
    buf_append_byte(b, '}');
}
