/* Recognizes requests that have come through a proxy. See gate.h. */

#include "src/net/gate.h"

#include "src/base/text.h"
#include "src/net/http.h"

static bool contains(struct bytes name, const char *part)
{
    size_t len = strlen(part);

    for (size_t i = 0; i + len <= name.len; i++) {
        if (text_alike((struct bytes){name.data + i, len}, part)) {
            return true;
        }
    }
    return false;
}

/* Forwarded, Via and CDN-Loop are the standard proxy headers. We also match
 * substrings, to catch X-Forwarded-For, X-Real-IP, CF-Connecting-IP and the
 * like. We ignore the values, because the client could have forged them. */
void gate_note_field(struct access_client *c, struct bytes name)
{
    if (text_alike(name, "Via") || text_alike(name, "CDN-Loop") ||
        contains(name, "forwarded") || contains(name, "-ip") ||
        contains(name, "x-envoy-")) {
        c->is_local = false;
    }
}

void gate_note_head(struct access_client *c, const struct http_head *h)
{
    for (size_t i = 0; c->is_local && i < h->n_fields; i++) {
        gate_note_field(c, h->fields[i].name);
    }
}
