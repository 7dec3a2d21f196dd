/* Decides what status pages may reveal (see server_disclosure.h). We ask
 * s->gate, which also checks ordinary client requests. */

#include "src/server/server_disclosure.h"

#include <inttypes.h>

#include "src/base/buf.h"
#include "src/machine/history_hash.h"

const struct access_client *disclosure_anybody(const struct server *s)
{
    static const struct access_client anybody = {.peer = "?"};

    return s->o->client_tls.ca != nullptr || s->o->exposes_metrics ? nullptr
                                                                   : &anybody;
}

bool disclosure_allows(const struct server *s,
                       const struct access_client *client,
                       enum access_right right)
{
    static const struct bytes all = {(const uint8_t *)"", 1};

    if (client == nullptr) {
        return false;
    }
    return http_gate_is_open(&s->gate) ||
           s->gate.check(s->gate.access, client, right, all, all) ==
               ACCESS_GRANTED;
}

void disclosure_put_point(const struct server *s,
                          const struct access_client *client, struct buf *b)
{
    struct point now = machine_point(s->host.node);

    if (now.sum == 0) {
        return;
    }
    buf_printf(b, ",\"point\":{\"revision\":%" PRIu64, now.revision);
    if (disclosure_allows(s, client, ACCESS_READ)) {
        buf_printf(b, ",\"sum\":\"%016" PRIx64 "\"", now.sum);
    }
    buf_append_byte(b, '}');
}
