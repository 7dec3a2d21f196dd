/* Receives a snapshot from a leader.
 *
 * First a worker thread reads the snapshot's content, so that the event loop
 * can carry on. Usually there is little left to do, because we read the content
 * while it was arriving. Then we pass the message to raft and
 * respond to the leader. Once the snapshot is on disk, its content replaces our
 * state (apply.c).
 *
 *   RECEIVE_NONE    -> RECEIVE_READING  a message arrived
 *   RECEIVE_READING -> RECEIVE_READ     the worker is done
 *   RECEIVE_READ    -> RECEIVE_STEPPED  raft has got the message
 *   RECEIVE_READ    -> RECEIVE_NONE     the content cannot be read, or does
 *                                       not fit the log; raft never gets it
 *   RECEIVE_STEPPED -> RECEIVE_NONE     the content has replaced the state, or
 *                                       raft does not use the snapshot
 *
 * If more snapshots arrive in the meantime, we keep the newest and handle it
 * next. We must not drop it, because a leader that runs etcd's raftexample
 * would never send it again.
 *
 * We pass the message to raft only after all queued entries are applied.
 * Otherwise an older membership change could overwrite the snapshot's
 * members. */

#include "src/node/loop/snapshot_receive.h"

#include "src/base/alloc.h"
#include "src/node/state.h"

/* --- reading a snapshot while it arrives --- */

/* A *tap* lets the state machine read a snapshot while its file is still
 * arriving. This is only an optimization. We use the result after the transport
 * has checked and synced the whole file, and has passed the message to the
 * node. If the early read fails, we read the file again and report any error.
 *
 * We find the content in the encoded snapshot as its bytes arrive. We rely on
 * the content coming first, as it does in all our releases and in etcd. If
 * there is a preface (proto/raftpb.h), we skip it. The state machine reads it
 * from the file later. */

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
    AUTO_FREE struct snapshot_tap *t = tap_of(base);

    t->free_image(t->image);
}

void raftnode_tap_snapshot(struct raftnode *rn, struct raft_file *file,
                           uint64_t len)
{
    /* We have memory for only one state in addition to the current one, so we
     * do not read ahead while another received snapshot is pending. */
    if (rn->machine.begin_feeding == nullptr ||
        rn->receive.state != RECEIVE_NONE) {
        return;
    }
    struct machine_image *image =
        rn->machine.begin_feeding(rn->machine.ctx, len);

    if (image != nullptr) {
        struct snapshot_tap *t = xmalloc(sizeof(*t));

        *t = (struct snapshot_tap){.base = {feed_piece, close_tap},
                                   .image = image,
                                   .feed = rn->machine.feed,
                                   .free_image = rn->machine.free_image};
        file->tap = &t->base;
    }
}

/* If the whole content of `snap` was read while it arrived (see
 * raftnode_tap_snapshot), return it. The caller owns the result. Otherwise
 * return NULL. */
static struct machine_image *take_tapped_image(const struct raft_snapshot *snap)
{
    if (snap->file == nullptr || snap->file->tap == nullptr) {
        return nullptr;
    }
    struct snapshot_tap *t = tap_of(snap->file->tap);
    struct machine_image *image = t->image;

    t->image = nullptr;
    /* Check that we read the right field. If protobuf data repeats a field,
     * only the last occurrence counts. */
    if (t->has_failed || t->len == 0 || t->begin != snap->file_off) {
        t->free_image(image);
        return nullptr;
    }
    ASSERT(t->len == snap->file_len);
    ASSERT(t->off >= t->begin + t->len);
    return image;
}

/* --- reading the content of a received snapshot --- */

static void read_content(void *arg)
{
    struct snapshot_receive *in = arg;

    in->rc = in->read(in->image, &in->em);
}

static void on_content_read(void *arg)
{
    struct snapshot_receive *in = arg;

    ASSERT(in->state == RECEIVE_READING);
    in->state = RECEIVE_READ;
}

/* Return whether the worker is free to read a snapshot. If we were the leader
 * until recently, it may still be busy with a snapshot that we meant to
 * send. */
static bool can_begin_reception(const struct raftnode *rn)
{
    return rn->receive.state == RECEIVE_NONE &&
           rn->early.state != EARLY_MEASURING;
}

static void begin_reception(struct raftnode *rn, const struct raft_message *m)
{
    struct snapshot_receive *in = &rn->receive;

    ASSERT(in->state == RECEIVE_NONE);
    catch_up_on_snapshot(rn);
    raft_message_copy(&in->m, m);
    in->snap = raft_snapshot_ref(m->snapshot);
    in->image = rn->machine.expect(rn->machine.ctx, in->snap,
                                   take_tapped_image(in->snap));
    in->read = rn->machine.read;
    in->state = RECEIVE_READING;
    raftnode_work(&rn->cfg.worker, false, read_content, on_content_read, in);
}

/* --- passing a received snapshot to raft --- */

static void forget_received(struct raftnode *rn)
{
    struct snapshot_receive *in = &rn->receive;

    raft_message_release(&in->m);
    rn->machine.free_image(in->image);
    raft_snapshot_unref(in->snap);
    in->image = nullptr;
    in->snap = nullptr;
    in->state = RECEIVE_NONE;
}

/* Pass the MsgSnap to raft, and return the result that its sender should get.
 * Returns ERR_PENDING if we first have to apply older entries. */
static int pass_to_raft(struct raftnode *rn)
{
    struct snapshot_receive *in = &rn->receive;
    int rc;

    ASSERT(in->state == RECEIVE_READ);
    if (in->rc >= 0) {
        /* More entries may have been committed since the message arrived. */
        in->rc = rawnode_check_log(rn->raw, &in->m, &in->em);
    }
    if (in->rc < 0) {
        log_warn(rn->lg, "snapshot of member %s refused: %s",
                 raftnode_name(rn, in->m.from).text, in->em.text);
        forget_received(rn);
        return ERR_REFUSED;
    }
    if (!list_is_empty(&rn->applying.queue)) {
        return ERR_PENDING;
    }
    rc = rawnode_step(rn->raw, &in->m);
    ASSERT(rc == 0);
    raft_message_release(&in->m);
    in->state = RECEIVE_STEPPED;
    return 0;
}

/* Return whether raft will ignore the snapshot in `m`, because it comes from an
 * old term or we have already committed its entries. */
static bool is_old(const struct raftnode *rn, const struct raft_message *m)
{
    struct hard_state hard = core_state(rn).hard;

    return m->term < hard.term || m->snapshot->index <= hard.commit;
}

int snapshot_receive_take(struct raftnode *rn, const struct raft_message *m)
{
    struct snapshot_receive *in = &rn->receive;

    if (m->snapshot == nullptr) {
        return ERR_REFUSED;
    }
    if (is_old(rn, m)) {
        return rawnode_step(rn->raw, m);
    }
    if (rn->is_draining) {
        return ERR_STOPPED; /* we are shutting down and need no snapshot */
    }
    /* A snapshot file must contain the cluster id. A leader that runs etcd's
     * example program does not send the id, so add it here. */
    if (m->snapshot->identity.level == 0 &&
        cluster_identity_has_id(&rn->membership.identity)) {
        m->snapshot->identity = rn->membership.identity;
    }
    if (can_begin_reception(rn)) {
        begin_reception(rn, m);
        return in->state == RECEIVE_READ ? pass_to_raft(rn) : ERR_PENDING;
    }
    if (in->next.type == RAFT_MSG_SNAP) {
        rn->peers.answer(rn->peers.ctx, in->next.from, ERR_REFUSED);
        raft_message_release(&in->next);
    }
    raft_message_copy(&in->next, m);
    return ERR_PENDING;
}

static void report_result(struct raftnode *rn, uint64_t from, int rc)
{
    if (rc != ERR_PENDING) {
        rn->peers.answer(rn->peers.ctx, from, rc);
    }
}

void snapshot_receive_progress(struct raftnode *rn)
{
    struct snapshot_receive *in = &rn->receive;

    if (in->state == RECEIVE_STEPPED && in->snap->refs == 1) {
        forget_received(rn); /* raft has dropped the snapshot */
    }
    if (in->next.type == RAFT_MSG_SNAP && can_begin_reception(rn)) {
        AUTO(raft_message_release) struct raft_message next = in->next;

        in->next = (struct raft_message){};
        report_result(rn, next.from, snapshot_receive_take(rn, &next));
    }
    if (in->state == RECEIVE_READ) {
        uint64_t from = in->m.from;

        report_result(rn, from, pass_to_raft(rn));
    }
}

struct machine_image *
snapshot_receive_take_image(struct raftnode *rn,
                            const struct raft_snapshot *snap)
{
    struct snapshot_receive *in = &rn->receive;
    struct machine_image *image = in->image;

    if (in->state != RECEIVE_STEPPED || in->snap != snap) {
        return nullptr;
    }
    in->image = nullptr;
    forget_received(rn);
    return image;
}

/* --- stopping the reception of a snapshot --- */

void snapshot_receive_stop(struct raftnode *rn)
{
    if (rn->receive.state == RECEIVE_READING && rn->receive.image != nullptr) {
        rn->machine.stop(rn->receive.image);
    }
}

void snapshot_receive_release(struct raftnode *rn)
{
    forget_received(rn);
    raft_message_release(&rn->receive.next);
}
