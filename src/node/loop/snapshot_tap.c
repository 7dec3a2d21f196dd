/* Finds the content in the bytes of an encoded snapshot, and feeds it to the
 * state machine. All releases, and etcd, encode the content first. */

#include "src/node/loop/snapshot_tap.h"

#include "src/base/alloc.h"
#include "src/node/state.h"

struct snapshot_tap {
    struct raft_file_tap base;
    struct machine_image *image; /* owned; NULL when it was taken */
    int (*feed)(struct machine_image *image, struct bytes piece, bool is_last);
    void (*free_image)(struct machine_image *image);
    uint64_t off;   /* number of bytes so far */
    uint64_t begin; /* place of the content; valid if `off` is not 0 */
    uint64_t len;
    bool has_failed;
};

static struct snapshot_tap *tap_of(struct raft_file_tap *base)
{
    return container_of(base, struct snapshot_tap, base);
}

static void feed_piece(struct raft_file_tap *base, struct bytes piece)
{
    struct snapshot_tap *t = tap_of(base);

    if (t->off == 0 && !raft_snapshot_find_data(piece, &t->begin, &t->len)) {
        t->has_failed = true;
    }
    uint64_t end = t->begin + t->len;
    uint64_t from = max_u64(t->off, t->begin);
    uint64_t to = min_u64(t->off + piece.len, end);

    if (!t->has_failed && from < to) {
        struct bytes content = {piece.data + (from - t->off),
                                (size_t)(to - from)};

        t->has_failed = t->feed(t->image, content, to == end) < 0;
    }
    t->off += piece.len;
}

static void close_tap(struct raft_file_tap *base)
{
    struct snapshot_tap *t = tap_of(base);

    t->free_image(t->image);
    xfree(t);
}

void raftnode_tap_snapshot(struct raftnode *rn, struct raft_file *file,
                           uint64_t len)
{
    /* The memory has room for only one state beside the current one. */
    if (rn->machine.begin_feeding == NULL ||
        rn->receive.state != RECEIVE_NONE) {
        return;
    }
    struct machine_image *image =
        rn->machine.begin_feeding(rn->machine.ctx, len);

    if (image != NULL) {
        struct snapshot_tap *t = xmalloc(sizeof(*t));

        *t = (struct snapshot_tap){.base = {feed_piece, close_tap},
                                   .image = image,
                                   .feed = rn->machine.feed,
                                   .free_image = rn->machine.free_image};
        file->tap = &t->base;
    }
}

struct machine_image *snapshot_tap_take_image(const struct raft_snapshot *snap)
{
    if (snap->file == NULL || snap->file->tap == NULL) {
        return NULL;
    }
    struct snapshot_tap *t = tap_of(snap->file->tap);
    struct machine_image *image = t->image;

    t->image = NULL;
    /* If an encoding repeats a field, the last one counts. */
    if (t->has_failed || t->len == 0 || t->begin != snap->file_off) {
        t->free_image(image);
        return NULL;
    }
    ASSERT(t->len == snap->file_len);
    ASSERT(t->off >= t->begin + t->len);
    return image;
}
