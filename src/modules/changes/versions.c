/* Lists the past versions of one key, for a GET with X-Versions. Each line has
 * a version's time, author and size, but not its value. */

#include <inttypes.h>

#include "httpapi/change_json.h"
#include "httpapi/httpapi.h"
#include "src/base/alloc.h"
#include "src/base/buf.h"
#include "src/kv/key_versions.h"
#include "src/machine/machine.h"
#include "src/machine/revision_times.h"
#include "src/modules/changes/requests.h"

struct versions {
    struct httpapi_lines lines;
    const struct raftnode *rn;
    struct moment at;
    uint64_t n_left;
    struct key_versions *reader; /* NULL until it is opened */
    char why[MOMENT_ERROR_SIZE];
};

/* A URL can stand for several keys, for example with or without
 * percent-encoding. Return the first of them that exists now. Failing that,
 * return the first that is still in the history. */
static struct bytes choose_key(const struct versions *v,
                               const struct kvstore *store)
{
    struct key_versions *reader;
    struct bytes value;
    struct bytes key;

    for (size_t i = 0; (key = httpapi_spelling(&v->lines, i)).len > 0; i++) {
        if (kvstore_get(store, key, &value)) {
            return key;
        }
    }
    for (size_t i = 0; (key = httpapi_spelling(&v->lines, i)).len > 0; i++) {
        if (key_versions_open(store, key, 0, &reader) == 0) {
            key_versions_close(reader);
            return key;
        }
    }
    return httpapi_spelling(&v->lines, 0);
}

static int begin(struct versions *v)
{
    const struct kvstore *store = machine_store(v->rn);
    uint64_t revision = 0;
    int rc = moment_find_state(&v->at, v->rn, &revision);

    if (rc == 0) {
        rc = key_versions_open(store, choose_key(v, store), revision,
                               &v->reader);
    }
    if (rc < 0) {
        v->lines.why = moment_error(&v->at, v->rn, rc, v->why);
        return rc;
    }
    (void)snprintf(v->lines.fields, sizeof(v->lines.fields),
                   "X-Revision: %" PRIu64 "\r\n",
                   key_versions_revision(v->reader));
    return 0;
}

static void put_version(const struct versions *v, const struct kv_change *c,
                        struct buf *out)
{
    struct revision_origin origin = machine_origin_of(v->rn, c->revision);

    buf_append_byte(out, '{');
    change_json_put_time(out, &origin);
    buf_printf(out, "\"revision\":%" PRIu64, c->revision);
    change_json_put_author(out, &origin);
    if (c->is_deletion) {
        buf_append_str(out, ",\"deleted\":true");
        buf_append_str(out, origin.is_expiry ? ",\"expired\":true" : "");
    } else {
        buf_printf(out, ",\"version\":%" PRIu64 ",\"size\":%zu",
                   c->pair.numbers.version, c->pair.value.len);
    }
    buf_append_str(out, "}\n");
}

static int versions_next(struct httpapi_lines *l, size_t *n, struct buf *out)
{
    struct versions *v = container_of(l, struct versions, lines);
    struct kv_change c;
    int rc = v->reader == nullptr ? begin(v) : 0;

    if (rc < 0) {
        return rc;
    }
    while (v->n_left > 0) {
        if (httpapi_piece_is_full(l->rope)) {
            return 1;
        }
        rc = key_versions_next(v->reader, n, &c);
        if (rc <= 0) {
            return rc == ERR_PENDING ? 1 : rc;
        }
        put_version(v, &c, out);
        v->n_left--;
    }
    return 0;
}

static void versions_free(struct httpapi_lines *l)
{
    AUTO_FREE struct versions *v = container_of(l, struct versions, lines);

    key_versions_close(v->reader);
}

struct httpapi_lines *changes_versions(struct raftnode *rn, uint64_t n,
                                       const struct moment *at)
{
    static const struct httpapi_lines_ops ops = {versions_next, versions_free};
    struct versions *v = xcalloc(1, sizeof(*v));

    v->lines.ops = &ops;
    v->lines.right = ACCESS_READ;
    v->lines.is_of_key = true;
    v->rn = rn;
    v->n_left = n;
    v->at = *at;
    return &v->lines;
}
