/* Simulates both ends of a snapshot transfer (see sim_transfer.h). */

#include "tests/lib/sim_transfer.h"

#include "src/base/alloc.h"
#include "src/base/crc32c.h"
#include "src/node/storage/persist.h"
#include "tests/lib/sim_node.h"

/* --- the sender --- */

void sim_transfer_keep(struct sim_node *n, uint64_t to,
                       struct raft_snapshot *snap)
{
    raft_snapshot_unref(n->outgoing[to]);
    n->outgoing[to] = snap == NULL ? NULL : raft_snapshot_ref(snap);
}

int sim_transfer_read_again(struct sim_node *n, uint64_t to,
                            const struct raft_snapshot *sent, size_t offset)
{
    const struct raft_snapshot *kept = n->outgoing[to];
    size_t len;

    if (kept == NULL) {
        return 0;
    }
    uint8_t *want = raft_snapshot_marshal(sent, &len);
    uint8_t *got = xmalloc(len);
    int rc = 0;

    if (kept->whole_len == len && kept->file->crc == crc32c(0, want, len)) {
        rc = kept->file->ops->read(kept->file, got, len - offset, offset, NULL);
        if (rc == 0 && memcmp(got, want + offset, len - offset) != 0) {
            rc = ERR_CHANGED;
        }
    }
    xfree(got);
    xfree(want);
    return rc;
}

/* --- the receiver --- */

static void end_incoming(struct sim_incoming *in)
{
    if (in->file != NULL) {
        in->file->ops->close(in->file);
    }
    *in = (struct sim_incoming){0};
}

static void begin_or_resume(struct sim_node *n, struct bytes all)
{
    struct sim_incoming *in = &n->incoming;
    uint32_t crc = crc32c(0, all.data, all.len);

    if (in->file == NULL || in->crc != crc) {
        end_incoming(in);
        in->crc = crc;
        in->file = persist_new_file(n->storage, all.len);
        raftnode_tap_snapshot(n->node, in->file, all.len);
    }
}

static int append_pieces(struct sim_incoming *in, struct bytes all,
                         size_t piece)
{
    int rc = 0;

    while (rc == 0 && in->len < all.len) {
        size_t len = min_size(piece, all.len - in->len);

        rc = in->file->ops->append(in->file, all.data + in->len, len, NULL);
        in->len += len;
    }
    return rc;
}

int sim_transfer_receive(struct sim_node *n, struct raft_message *m,
                         size_t piece, size_t cut_at)
{
    struct sim_incoming *in = &n->incoming;
    struct raft_snapshot *received;
    size_t len;
    uint8_t *all = raft_snapshot_marshal(m->snapshot, &len);

    begin_or_resume(n, (struct bytes){all, len});
    int rc =
        append_pieces(in, (struct bytes){all, min_size(len, cut_at)}, piece);

    xfree(all);
    if (rc == 0 && in->len < len) {
        return ERR_PENDING;
    }
    if (rc == 0) {
        rc = raft_snapshot_decode_file(&in->file, 0, len, &received, NULL);
    }
    if (rc == 0) {
        raft_snapshot_unref(m->snapshot);
        m->snapshot = received;
    }
    end_incoming(in);
    return rc;
}

void sim_transfer_release(struct sim_node *n)
{
    for (uint64_t to = 1; to <= SIM_NODES_MAX; to++) {
        sim_transfer_keep(n, to, NULL);
    }
    end_incoming(&n->incoming);
}
