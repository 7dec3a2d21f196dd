/* Finds the content in an encoded snapshot as its bytes arrive, and feeds it to
 * the state machine. We rely on the content coming first, as it does in all our
 * releases and in etcd. If there is a preface (proto/raftpb.h), we skip it. The
 * state machine reads it from the file later. */

#include "src/node/loop/snapshot_tap.h"

#include "src/base/alloc.h"
#include "src/node/state.h"

struct snapshot_tap {
    struct raft_file_tap base;
    struct machine_image *image; /* owned; NULL once handed over */
    int (*feed)(struct machine_image *image, struct bytes piece, bool is_last);
    void (*free_image)(struct machine_image *image);
    uint64_t off;      /* number of bytes received so far */
    uint64_t front_at; /* offset of the content's protobuf tag and length */
    uint8_t front[RAFT_SNAPSHOT_FRONT_MAX];
    uint64_t begin; /* offset of the content; 0 until `front` is complete */
    uint64_t len;
    bool has_failed;
};

static struct snapshot_tap *tap_of(struct raft_file_tap *base)
{
    return container_of(base, struct snapshot_tap, base);
}

/* Collect the content's tag and length in t->front. We go byte by byte, because
 * they may be split across two pieces. */
static void add_to_front(struct snapshot_tap *t, uint8_t byte)
{
    size_t n = (size_t)(t->off - t->front_at);
    uint64_t begin;

    t->front[n++] = byte;
    if (raft_snapshot_find_data((struct bytes){t->front, n}, &begin, &t->len)) {
        t->begin = t->front_at + begin;
    } else if (n == sizeof(t->front)) {
        t->has_failed = true;
    }
}

/* Process some bytes from the start of `piece`, and return how many we used. */
static size_t take_bytes(struct snapshot_tap *t, struct bytes piece)
{
    uint64_t end = t->begin + t->len;

    if (t->off < t->front_at) {
        return (size_t)min_u64(piece.len, t->front_at - t->off);
    }
    if (t->begin == 0) {
        add_to_front(t, piece.data[0]);
        return 1;
    }
    if (t->off >= end) {
        return piece.len;
    }
    if (t->off == t->begin && piece.data[0] == RAFT_PREFACE_MARK) {
        t->front_at = end;
        t->begin = 0;
        return 1;
    }
    piece.len = (size_t)min_u64(piece.len, end - t->off);
    t->has_failed = t->feed(t->image, piece, t->off + piece.len == end) < 0;
    return piece.len;
}

static void feed_piece(struct raft_file_tap *base, struct bytes piece)
{
    struct snapshot_tap *t = tap_of(base);

    while (piece.len > 0 && !t->has_failed) {
        size_t n = take_bytes(t, piece);

        t->off += n;
        piece = (struct bytes){piece.data + n, piece.len - n};
    }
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
    /* We have memory for only one state in addition to the current one, so we
     * do not read ahead while another received snapshot is pending. */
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
    /* Check that we read the right field. If protobuf data repeats a field,
     * only the last occurrence counts. */
    if (t->has_failed || t->len == 0 || t->begin != snap->file_off) {
        t->free_image(image);
        return NULL;
    }
    ASSERT(t->len == snap->file_len);
    ASSERT(t->off >= t->begin + t->len);
    return image;
}
