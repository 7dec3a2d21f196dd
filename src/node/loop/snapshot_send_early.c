/* Sends a snapshot from memory (see snapshot_send_early.h).
 *
 * The transport reads snapshots on a separate thread, through struct raft_file.
 * We give each transfer a virtual file that encodes the frozen state on
 * demand. */

#include "src/node/loop/snapshot_send_early.h"

#include "src/base/alloc.h"
#include "src/base/buf.h"
#include "src/base/crc32c.h"
#include "src/node/loop/snapshot_send.h"
#include "src/node/state.h"

/* --- measuring the content --- */

static int count_piece(void *arg, struct bytes piece)
{
    struct early_snapshot *early = arg;
    uint32_t *crc = early->len < early->image->preface_len ? &early->preface_crc
                                                           : &early->crc;

    early->len += piece.len;
    *crc = crc32c(*crc, piece.data, piece.len);
    return 0;
}

static void measure_content(void *arg)
{
    struct early_snapshot *early = arg;
    struct machine_cursor *c =
        early->cursors->open(early->image, count_piece, early);

    do {
        early->rc = early->cursors->advance(c);
    } while (early->rc > 0);
    early->cursors->close(c);
}

static void on_content_measured(void *arg)
{
    struct early_snapshot *early = arg;

    ASSERT(early->state == EARLY_MEASURING);
    early->state = early->rc == 0 ? EARLY_READY : EARLY_NONE;
}

bool early_snapshot_is_possible(const struct raftnode *rn)
{
    const struct snapshot_take *take = &rn->take;

    return rn->machine.cursors != nullptr && take->state == TAKE_SAVING &&
           !take->is_done && !take->is_abandoned &&
           take->snap->identity.level >= CLUSTER_LEVEL_COMMANDS &&
           raftnode_is_leader(rn) && !raftnode_distrusts(rn, rn->id);
}

bool early_snapshot_begin(struct raftnode *rn)
{
    struct early_snapshot *early = &rn->early;

    ASSERT(early->state == EARLY_NONE);
    ASSERT(early_snapshot_is_possible(rn));
    if (rn->receive.state == RECEIVE_READING) {
        return false;
    }
    early->state = EARLY_MEASURING;
    early->cursors = rn->machine.cursors;
    early->image = rn->take.image;
    early->len = 0;
    early->crc = early->preface_crc = 0;
    raftnode_work(&rn->cfg.worker, false, measure_content, on_content_measured,
                  early);
    return true;
}

bool early_snapshot_is_ready(const struct raftnode *rn)
{
    return rn->early.state == EARLY_READY && early_snapshot_is_possible(rn) &&
           snapshot_send_fits(rn, rn->take.snap);
}

/* --- the file of one transfer --- */

/* Flags for early_file.use. */
#define FILE_ENCODES   1U /* the reading thread is using the frozen state */
#define FILE_WITHDRAWN 2U /* the frozen state must not be used again */

struct early_file {
    struct raft_file base;
    struct list link; /* in early.files while we may use the frozen state */
    unsigned use;     /* FILE_* flags; accessed atomically */
    /* The snapshot on disk, or NULL. We set this before we set
     * FILE_WITHDRAWN. */
    struct raft_snapshot *saved;

    /* The encoded snapshot consists of `front`, then `len` bytes of content,
     * then `back`. If the content starts with a preface (proto/raftpb.h), we
     * insert `middle` between the preface and the rest. */
    struct buf front;
    uint64_t len;
    uint64_t preface_len;
    struct buf middle;
    struct buf back;

    /* Only the reading thread uses the following fields. */
    const struct machine_cursor_ops *cursors;
    struct machine_image *image;   /* borrowed */
    struct machine_cursor *cursor; /* NULL before the first read */
    struct buf piece;              /* bytes that `cursor` produced last */
    uint64_t piece_at;             /* offset of `piece` in the content */
};

static struct early_file *early_file_of(struct raft_file *f)
{
    return container_of(f, struct early_file, base);
}

static int keep_piece(void *arg, struct bytes piece)
{
    return buf_append(arg, piece.data, piece.len);
}

/* Encode until f->piece contains the byte at `off`. A resumed transfer may ask
 * for earlier bytes, and then we start over from the beginning. */
static int seek_piece(struct early_file *f, uint64_t off)
{
    int rc = 1;

    if (f->cursor == nullptr || off < f->piece_at) {
        f->cursors->close(f->cursor);
        f->cursor = f->cursors->open(f->image, keep_piece, &f->piece);
        f->piece_at = 0;
        buf_reset(&f->piece);
    }
    while (rc >= 0 && off >= f->piece_at + f->piece.len) {
        ASSERT(rc > 0); /* we never read past the measured length */
        f->piece_at += f->piece.len;
        buf_reset(&f->piece);
        rc = f->cursors->advance(f->cursor);
    }
    return rc < 0 ? rc : 0;
}

static int encode_content(struct early_file *f, uint8_t *p, size_t len,
                          uint64_t off, struct errmsg *em)
{
    for (size_t done = 0; done < len;) {
        int rc = seek_piece(f, off + done);

        if (rc < 0) {
            return errmsg_set(em, rc, "encode the snapshot");
        }
        size_t at = (size_t)(off + done - f->piece_at);
        size_t n = min_size(len - done, f->piece.len - at);

        memcpy(p + done, f->piece.data + at, n);
        done += n;
    }
    return 0;
}

static int read_early_content(struct early_file *f, uint8_t *p, size_t len,
                              uint64_t off, struct errmsg *em)
{
    unsigned unused = 0;

    if (__atomic_compare_exchange_n(&f->use, &unused, FILE_ENCODES, false,
                                    __ATOMIC_ACQUIRE, __ATOMIC_ACQUIRE)) {
        int rc = encode_content(f, p, len, off, em);

        __atomic_and_fetch(&f->use, ~FILE_ENCODES, __ATOMIC_RELEASE);
        return rc;
    }
    if (f->saved == nullptr) {
        return errmsg_text(em, ERR_NO_SNAPSHOT, "its file was not saved");
    }
    uint64_t at = off < f->preface_len
                      ? f->saved->preface_off + off
                      : f->saved->file_off + (off - f->preface_len);

    return f->saved->file->ops->read(f->saved->file, p, len, at, em);
}

static int read_early_file(struct raft_file *base, uint8_t *p, size_t len,
                           uint64_t off, struct errmsg *em)
{
    struct early_file *f = early_file_of(base);
    uint64_t middle_at = f->front.len + f->preface_len;
    uint64_t data_at = middle_at + f->middle.len;
    uint64_t back_at = f->front.len + f->middle.len + f->len;
    int rc = 0;

    ASSERT(off + len <= back_at + f->back.len);
    while (rc == 0 && len > 0) {
        size_t n = len;

        if (off < f->front.len) {
            n = min_size(len, f->front.len - (size_t)off);
            memcpy(p, f->front.data + off, n);
        } else if (off < middle_at) {
            n = (size_t)min_u64(len, middle_at - off);
            rc = read_early_content(f, p, n, off - f->front.len, em);
        } else if (off < data_at) {
            n = (size_t)min_u64(len, data_at - off);
            memcpy(p, f->middle.data + (off - middle_at), n);
        } else if (off < back_at) {
            n = (size_t)min_u64(len, back_at - off);
            rc =
                read_early_content(f, p, n, off - data_at + f->preface_len, em);
        } else {
            memcpy(p, f->back.data + (off - back_at), n);
        }
        p += n;
        off += n;
        len -= n;
    }
    return rc;
}

static void close_early_file(struct raft_file *base)
{
    AUTO_FREE struct early_file *f = early_file_of(base);

    list_remove(&f->link);
    raft_snapshot_unref(f->saved);
    f->cursors->close(f->cursor);
    buf_release(&f->piece);
    buf_release(&f->front);
    buf_release(&f->middle);
    buf_release(&f->back);
}

static const struct raft_file_ops EARLY_FILE_OPS = {
    .read = read_early_file,
    .close = close_early_file,
};

static void append_front(struct buf *b, uint64_t len)
{
    uint8_t *front = buf_reserve(b, RAFT_SNAPSHOT_FRONT_MAX);
    uint8_t *end = raft_snapshot_encode_front((size_t)len, front);

    buf_commit(b, (size_t)(end - front));
}

/* Encode the fields before and after the content, and compute the checksum of
 * the whole file. */
static void frame_content(struct early_file *f,
                          const struct raft_snapshot *snap,
                          const struct early_snapshot *measured)
{
    size_t back_len = raft_snapshot_back_size(snap);
    uint64_t data_len = f->len - f->preface_len;

    append_front(&f->front, f->preface_len > 0 ? f->preface_len : data_len);
    (void)raft_snapshot_encode_back(snap, buf_reserve(&f->back, back_len));
    buf_commit(&f->back, back_len);

    uint32_t crc = crc32c(0, f->front.data, f->front.len);

    if (f->preface_len > 0) {
        append_front(&f->middle, data_len);
        crc = crc32c_combine(crc, measured->preface_crc, f->preface_len);
        crc = crc32c(crc, f->middle.data, f->middle.len);
    }
    crc = crc32c_combine(crc, measured->crc, data_len);
    f->base.crc = crc32c(crc, f->back.data, f->back.len);
}

struct raft_snapshot *early_snapshot_open(struct raftnode *rn)
{
    struct early_snapshot *early = &rn->early;
    struct raft_snapshot *snap = raft_snapshot_head(rn->take.snap);
    struct early_file *f = xcalloc(1, sizeof(*f));

    ASSERT(early->state == EARLY_READY);
    f->base.ops = &EARLY_FILE_OPS;
    f->len = early->len;
    f->preface_len = early->image->preface_len;
    f->cursors = early->cursors;
    f->image = early->image;
    frame_content(f, snap, early);
    list_init(&f->link);
    list_push_back(&early->files, &f->link);

    snap->file = &f->base;
    snap->preface_off = f->front.len;
    snap->preface_len = f->preface_len;
    snap->file_off = f->front.len + f->preface_len + f->middle.len;
    snap->file_len = f->len - f->preface_len;
    snap->whole_len = snap->file_off + snap->file_len + f->back.len;
    return snap;
}

bool early_snapshot_is_in_use(const struct raftnode *rn)
{
    return rn->early.state == EARLY_MEASURING ||
           !list_is_empty(&rn->early.files);
}

/* --- the end of saving --- */

/* Open the saved file so that the transfer `f` can continue from it. If we
 * cannot open it, or if its size or checksum differs, f->saved stays NULL. */
static void open_saved(struct raftnode *rn, struct early_file *f)
{
    const struct raft_snapshot *snap = rn->take.snap;
    struct raft_snapshot *saved;

    if (rn->disk.open_snapshot(rn->disk.ctx, snap->term, snap->index, &saved,
                               nullptr) < 0) {
        return;
    }
    if (saved->preface_len == f->preface_len &&
        saved->file_len == f->len - f->preface_len &&
        saved->file->crc == f->base.crc) {
        f->saved = saved;
    } else {
        raft_snapshot_unref(saved);
    }
}

bool early_snapshot_end(struct raftnode *rn, bool is_saved)
{
    if (rn->early.state == EARLY_MEASURING) {
        return false;
    }
    rn->early.state = EARLY_NONE;
    list_for_each_safe (it, &rn->early.files) {
        struct early_file *f = container_of(it, struct early_file, link);
        unsigned use = __atomic_load_n(&f->use, __ATOMIC_RELAXED);

        if (is_saved && (use & FILE_WITHDRAWN) == 0) {
            open_saved(rn, f);
        }
        use = __atomic_or_fetch(&f->use, FILE_WITHDRAWN, __ATOMIC_ACQ_REL);
        if ((use & FILE_ENCODES) == 0) {
            list_remove(&f->link);
        }
    }
    return list_is_empty(&rn->early.files);
}

void early_snapshot_release(struct raftnode *rn)
{
    /* When the simulator crashes a node, a running measurement never
     * finishes. */
    rn->early.state = EARLY_NONE;
    bool has_ended = early_snapshot_end(rn, false);

    ASSERT(has_ended);
}
