/* Takes this node's survey of its cluster, and writes the cluster page (see
 * cluster_page.h). Both come from the latest answers that the transport has got
 * from our peers. */

#include "src/modules/pages/cluster_page.h"

#include <inttypes.h>

#include "src/base/alloc.h"
#include "src/base/json.h"
#include "src/node/machine_services.h"
#include "src/diagnosis/diagnosis_json.h"
#include "transport/transport.h"

/* Return the latest response of member `id` to GET /status. */
static struct transport_page page_of(const struct cluster_sources *from,
                                     uint64_t id)
{
    return id == from->o->id ? (struct transport_page){200, .body = from->own}
                             : transport_peer_page(from->transport, id);
}

/* --- the survey --- */

/* A member responds with its status. If it is not ready yet, it responds with
 * 503, and says what it waits for. */
static void add_answer(struct survey *out, uint64_t id,
                       struct transport_page page)
{
    struct bytes none = text_bytes("");
    AUTO(json_index_release) struct json_index fields = {};

    json_index_read(page.status == 503 ? page.body : none, &fields);
    survey_add_answer(out, id, page.status == 200 ? page.body : none,
                      page.age_ms >= SURVEY_OVERDUE_MS,
                      survey_read_wait(&fields, "reason"));
    out->is_asking |= page.is_awaited;
}

void cluster_page_survey(const struct cluster_sources *from, struct survey *out)
{
    const struct roster *roster = raftnode_roster(from->node);

    *out = (struct survey){.wait = survey_wait_of("", "")};
    for (size_t i = 0; i < roster_size(roster); i++) {
        uint64_t id = roster_at(roster, i).id;

        add_answer(out, id, page_of(from, id));
    }
    if (from->add_listed != nullptr) {
        from->add_listed(from->ctx, out);
    }
    (void)survey_evaluate(out, from->o->id);
}

/* --- the page --- */

void cluster_page_put_wait(struct buf *b, const char *reason,
                           const struct survey_wait *wait)
{
    buf_printf(b, "\"%s\":", reason);
    (void)json_put_text(b, wait->reason);
    buf_printf(b,
               ",\"cause\":\"%s\",\"transfer_bytes\":%" PRIu64
               ",\"transferred\":%" PRIu64,
               survey_cause_word(wait->cause), wait->progress.total,
               wait->progress.done);
}

static void put_members(struct buf *b, const struct cluster_sources *from,
                        const struct survey *survey)
{
    AUTO_BUF ages = {};

    buf_append_str(b, ",\"members\":[");
    for (size_t i = 0; i < survey->n_answers; i++) {
        const struct survey_answer *a = &survey->answers[i];
        struct transport_page page = page_of(from, a->id);

        buf_printf(b, "%s{\"id\":\"%" PRIu64 "\"", i == 0 ? "" : ",", a->id);
        if (from->o->given.members != nullptr) {
            buf_append_str(b, ",\"name\":");
            (void)json_put_text(b, raftnode_name(from->node, a->id).text);
        }
        buf_append_str(b, ",\"status\":");
        if (page.status == 200 && page.body.len > 0) {
            (void)json_put_bytes(b, page.body);
        } else {
            buf_append_str(b, "null");
        }
        if (a->wait.reason[0] != '\0') {
            buf_append_byte(b, ',');
            cluster_page_put_wait(b, "waits_for", &a->wait);
        }
        buf_append_byte(b, '}');
        if (page.status == 200 && a->id != from->o->id) {
            buf_printf(&ages, "%s\"%" PRIu64 "\":%" PRIu64,
                       ages.len > 0 ? "," : "", a->id, page.age_ms);
        }
    }
    buf_printf(b, "],\"ages_ms\":{%s},\"asking\":%s", buf_cstr(&ages),
               survey->is_asking ? "true" : "false");
}

/* Return the flags that protect our ports, each after a space. The caller frees
 * the result. */
static char *port_flags_of(const struct options *o)
{
    const struct {
        bool is_set;
        const char *text;
    } flags[] = {
        {o->client_tls.secret != nullptr, " --secret FILE"},
        {o->insecure, " --insecure"},
        {o->peer_tls.is_auto, " --peer-auto-tls"},
        {o->peer_tls.cert != nullptr && !o->peer_tls.is_auto,
         " --peer-cert FILE --peer-key FILE"},
        {o->peer_tls.ca != nullptr, " --peer-ca FILE"},
        {o->client_tls.is_auto, " --auto-tls"},
        {o->client_tls.cert != nullptr && !o->client_tls.is_auto,
         " --cert FILE --key FILE"},
        {o->client_tls.ca != nullptr, " --client-ca FILE"},
    };
    AUTO_BUF b = {};

    for (size_t i = 0; i < ARRAY_LEN(flags); i++) {
        buf_append_str(&b, flags[i].is_set ? flags[i].text : "");
    }
    return xstrdup(buf_cstr(&b));
}

void cluster_page_put_verdict(struct buf *b, const struct survey *survey)
{
    buf_append_str(b, ",\"listed\":[");
    for (size_t i = 0; i < survey->n_listed; i++) {
        const struct survey_node *node = &survey->listed[i];

        buf_append_str(b, i == 0 ? "{\"name\":" : ",{\"name\":");
        (void)json_put_text(b, node->name);
        buf_append_str(b, ",\"url\":");
        (void)json_put_text(b, node->url);
        buf_append_byte(b, ',');
        cluster_page_put_wait(b, "waits_for", &node->wait);
        buf_append_byte(b, '}');
    }
    buf_printf(b, "],\"asking_listed\":%s,\"verdict\":",
               survey->is_asking_listed ? "true" : "false");
    diagnosis_put_json(b, survey, VERDICT_FOR_PAGE);
}

void cluster_page_begin(const struct cluster_sources *from, struct buf *b)
{
    AUTO(survey_release) struct survey survey = {};

    cluster_page_survey(from, &survey);
    survey.port_flags = port_flags_of(from->o);
    buf_printf(b, "{\"id\":\"%" PRIu64 "\",\"protection\":\"%s\"", from->o->id,
               survey.port_flags);
    put_members(b, from, &survey);
    cluster_page_put_verdict(b, &survey);
}
