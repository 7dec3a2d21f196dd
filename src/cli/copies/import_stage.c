/* See import_stage.h. The cluster ignores a piece that it has already. So after
 * any doubt we simply send the piece again, perhaps to another member. */

#include "src/cli/copies/import_stage.h"

#include "src/cli/common/interruption.h"
#include "src/cli/common/progress_line.h"
#include "src/os/platform.h"

struct piece {
    const struct import_parts *parts;
    const struct endpoint *to;
    struct buf body;
    int result;
};

bool import_is_refusal(int rc)
{
    return rc == ERR_REFUSED || rc == ERR_AUTH_FAILED ||
           rc == ERR_PERMISSION_DENIED || rc == ERR_TOO_LARGE ||
           rc == ERR_NOT_FOUND || rc == ERR_CHANGED;
}

static int send_piece(struct piece *p, struct errmsg *em)
{
    Etcd__TxnResponse *r;
    int rc =
        cluster_post(p->to, import_parts_target(p->parts), buf_cstr(&p->body),
                     &etcd__txn_response__descriptor, &r, em);

    if (rc == 0 && !r->succeeded) {
        rc =
            errmsg_text(em, ERR_CHANGED,
                        "the cluster has dropped what was sent so far, because "
                        "the import has stalled for a minute, or rights have "
                        "changed: repeat the import");
    }
    cluster_free(r);
    return rc;
}

/* Implements roaming_attempt. Returns 0 if another attempt would not help. */
static int attempt(void *piece, struct errmsg *em)
{
    struct piece *p = piece;

    p->result = interruption_is_pending()
                    ? errmsg_text(em, ERR_STOPPED, "interrupted")
                    : send_piece(p, em);
    return p->result == ERR_STOPPED || import_is_refusal(p->result) ? 0
                                                                    : p->result;
}

int import_stage(const struct import_parts *parts, struct roaming *cluster,
                 struct errmsg *em)
{
    struct piece p = {.parts = parts, .to = &cluster->to};
    int rc = 0;

    for (size_t i = 0; i < parts->pieces.n && rc == 0; i++) {
        meter_count(&progress_line, "sending", i, parts->pieces.n, "pieces");
        buf_reset(&p.body);
        import_parts_encode_piece(parts, i, &p.body);
        rc = roaming_repeat(cluster, platform_uptime_ms() + IMPORT_REPEAT_MS,
                            attempt, &p, em);
        rc = rc < 0 ? rc : p.result;
    }
    buf_release(&p.body);
    return rc;
}

void import_stage_cancel(const struct import_parts *parts,
                         const struct endpoint *to)
{
    struct piece p = {.parts = parts, .to = to};
    struct errmsg ignored;

    if (parts->pieces.n > 0) {
        import_parts_encode_cancel(parts, &p.body);
        (void)send_piece(&p, &ignored);
    }
    buf_release(&p.body);
}
