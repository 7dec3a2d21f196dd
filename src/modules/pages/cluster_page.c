/* Writes the cluster page (see cluster_page.h), from the latest answers that
 * the transport has got from our peers. */

#include "src/modules/pages/cluster_page.h"

#include <inttypes.h>

#include "src/base/json.h"
#include "src/base/text.h"
#include "src/node/services.h"
#include "src/verdict/verdict_json.h"
#include "transport/transport.h"

/* Pass on a field from the /status of a peer that is not ready yet. */
static void put_wait(void *b, const struct json_member *m)
{
    uint64_t n;

    if (m->is_string &&
        (text_is(m->name, "reason") || text_is(m->name, "cause"))) {
        buf_append_str(b, text_is(m->name, "cause") ? ",\"cause\":"
                                                    : ",\"waits_for\":");
        (void)json_put_bytes(b, m->value);
    } else if ((text_is(m->name, "transfer_bytes") ||
                text_is(m->name, "transferred")) &&
               text_get_u64(m->value, UINT64_MAX, &n)) {
        buf_printf(b, ",\"%.*s\":%" PRIu64, (int)m->name.len,
                   (const char *)m->name.data, n);
    }
}

/* Append a peer's response as the value of `status`. If the peer is not ready
 * yet, we append null, and the fields that say why. */
static void put_answer(struct buf *b, const struct transport_page *answer)
{
    if (answer->status == 200 && answer->body.len > 0) {
        (void)json_put_bytes(b, answer->body);
        return;
    }
    buf_append_str(b, "null");
    size_t len = b->len;

    if (answer->status == 503 && answer->body.len > 0 &&
        json_read_members(answer->body, put_wait, b) < 0) {
        b->len = len;
    }
}

void cluster_page_begin(const struct options *o, const struct raftnode *rn,
                        struct transport *t, struct bytes own, struct buf *b)
{
    const struct roster *roster = raftnode_roster(rn);
    struct buf ages = {0};
    bool is_asking = false;

    buf_printf(b, "{\"id\":\"%" PRIu64 "\",\"members\":[", o->id);
    for (size_t i = 0; i < roster_size(roster); i++) {
        uint64_t id = roster_at(roster, i).id;
        struct transport_page answer =
            id == o->id ? (struct transport_page){200, .body = own}
                        : transport_peer_page(t, id);

        buf_printf(b, "%s{\"id\":\"%" PRIu64 "\"", i == 0 ? "" : ",", id);
        if (o->given.members != NULL) {
            buf_append_str(b, ",\"name\":");
            (void)json_put_text(b, raftnode_name(rn, id).text);
        }
        buf_append_str(b, ",\"status\":");
        put_answer(b, &answer);
        buf_append_byte(b, '}');
        if (answer.status == 200 && id != o->id) {
            buf_printf(&ages, "%s\"%" PRIu64 "\":%" PRIu64,
                       ages.len > 0 ? "," : "", id, answer.age_ms);
        }
        is_asking |= answer.is_awaited;
    }
    buf_printf(b, "],\"ages_ms\":{%s},\"asking\":%s", buf_cstr(&ages),
               is_asking ? "true" : "false");
    buf_release(&ages);
}

void cluster_page_put_flags(const struct options *o, struct buf *b)
{
    const struct {
        bool is_set;
        const char *text;
    } flags[] = {
        {o->client_tls.secret != NULL, " --secret FILE"},
        {o->insecure, " --insecure"},
        {o->peer_tls.is_auto, " --peer-auto-tls"},
        {o->peer_tls.cert != NULL && !o->peer_tls.is_auto,
         " --peer-cert FILE --peer-key FILE"},
        {o->peer_tls.ca != NULL, " --peer-ca FILE"},
        {o->client_tls.is_auto, " --auto-tls"},
        {o->client_tls.cert != NULL && !o->client_tls.is_auto,
         " --cert FILE --key FILE"},
        {o->client_tls.ca != NULL, " --client-ca FILE"},
    };

    buf_append_str(b, ",\"protection\":\"");
    for (size_t i = 0; i < ARRAY_LEN(flags); i++) {
        buf_append_str(b, flags[i].is_set ? flags[i].text : "");
    }
    buf_append_byte(b, '"');
}

void cluster_page_end(struct buf *b)
{
    struct buf page = {0};

    buf_append(&page, b->data, b->len);
    buf_append_byte(&page, '}');
    buf_append_str(b, ",\"verdict\":");
    verdict_put_json(b, buf_bytes(&page), false);
    buf_append_str(b, "}\n");
    buf_release(&page);
}
