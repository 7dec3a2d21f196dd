/* See client_cert.h. */

#include "src/net/client_cert.h"

#include "src/base/alloc.h"
#include "src/base/text.h"

struct certified *certified_new(enum certified_kind kind, struct bytes name)
{
    struct certified *c = xcalloc(1, sizeof(*c) + name.len + 1);

    ASSERT(name.len > 0);
    c->kind = kind;
    memcpy(c->name, name.data, name.len);
    return c;
}

struct certified *certified_copy(const struct certified *c)
{
    if (c == nullptr) {
        return nullptr;
    }
    struct certified *copy = certified_new(c->kind, text_bytes(c->name));

    copy->secret = c->secret;
    memcpy(copy->fingerprint, c->fingerprint, sizeof(c->fingerprint));
    return copy;
}
