/* Saves and loads the program's state.
 *
 * We take a snapshot in two steps. freeze_state() runs on the node's thread,
 * and either copies the whole state or asks the program to freeze it.
 * write_state() then writes that copy on a worker thread.
 *
 * Loading a state from another member works the other way round. read_state()
 * reads it on a worker thread, and adopt_state() then installs it on the node's
 * thread. */

#include "src/base/alloc.h"
#include "src/base/crc32c.h"
#include "src/base/size_text.h"
#include "src/lib/member/entry.h"
#include "src/lib/member/program.h"
#include "src/node/machine_services.h"

/* Holds the program's state while we save or load it. */
struct image {
    struct machine_image base;
    struct program *p;
    uint64_t last;     /* index of the last command in the state */
    struct buf head;   /* our header for the saved state (entry.h) */
    struct buf state;  /* output of save(), if there is no freeze() */
    void *frozen;      /* result of freeze(), or NULL */
    uint32_t crc;      /* checksum from the first pass of write_frozen */
    bool is_copy;      /* made by member_copy_state */
    int rc;            /* error from freezing or saving, or 0 */
    struct errmsg why; /* message for `rc` */

    /* The remaining fields are for loading a state. */
    const struct raft_snapshot *snap;
    struct raft_snapshot_reader reader;
    struct dedup_table once;
    void *prepared; /* result of prepare(), or NULL */
    atomic_bool is_stopped;
};

/* --- streams --- */

static bool can_go_on(struct etcdraft_member_stream *s)
{
    if (s->rc == 0 && s->is_stopped != nullptr && atomic_load(s->is_stopped)) {
        s->rc = errmsg_set(&s->em, ERR_STOPPED, "the member is being closed");
    }
    return s->rc == 0;
}

int etcdraft_member_put(struct etcdraft_member_stream *to, const void *data,
                        size_t len)
{
    if (!can_go_on(to) || len == 0) {
        return to->rc;
    }
    if (to->from != nullptr) {
        to->rc = errmsg_text(&to->em, ERR_INVALID,
                             "etcdraft_member_put needs a stream to write to");
    } else if (to->memory != nullptr) {
        to->rc = buf_append(to->memory, data, len);
    } else if (to->sink != nullptr) {
        to->rc = to->sink(to->sink_arg, (struct bytes){data, len});
    }
    return to->rc;
}

uint64_t etcdraft_member_left(const struct etcdraft_member_stream *from)
{
    return from->from == nullptr
               ? 0
               : raft_snapshot_data_len(from->from->snap) - from->from->pos;
}

int etcdraft_member_get(struct etcdraft_member_stream *from, void *data,
                        size_t len)
{
    uint8_t *p = data;

    if (can_go_on(from) && len > etcdraft_member_left(from)) {
        from->rc = errmsg_text(&from->em, ERR_MALFORMED,
                               "the saved state ends too early");
    }
    while (len > 0 && can_go_on(from)) {
        int64_t n = raft_snapshot_read(from->from, p, len, &from->em);

        if (n <= 0) {
            from->rc = n < 0 ? (int)n : ERR_EOF;
            break;
        }
        p += n;
        len -= (size_t)n;
    }
    return from->rc;
}

/* --- saving the state --- */

static struct image *new_image(struct program *p)
{
    struct image *i = xcalloc(1, sizeof(*i));

    i->p = p;
    i->last = p->last;
    return i;
}

/* Call the program's save() to write `state` to `s`. `state` is either the
 * program's `ctx` or a frozen copy. */
static int save(const struct program *p, void *state,
                struct etcdraft_member_stream *s, struct errmsg *em)
{
    int rc = p->o.save(state, s);

    if (s->rc < 0) {
        *em = s->em;
        return s->rc;
    }
    return rc == 0
               ? 0
               : errmsg_text(em, ERR_INVALID,
                             "the program could not save its state (%d)", rc);
}

static void put_head(const struct program *p, uint64_t last, struct buf *out)
{
    uint8_t head[ENTRY_HEAD + 8];

    entry_put_head(head, p->once.n == 0 ? ENTRY_PLAIN : ENTRY_ONCE, last);
    buf_append(out, head, ENTRY_HEAD);
    if (p->once.n > 0) {
        buf_append(out, head, 8); /* room for the length */
        dedup_encode(&p->once, out);
        put_be(out->data + ENTRY_HEAD, out->len - sizeof(head), 8);
    }
}

/* Freeze or copy the program's state.
 *
 * After a crash, a state on disk can be ahead of the node until the node has
 * replayed its log. Such a state does not match the snapshot's index, so we
 * fail, and the node tries again later. It is fine for a backup, because a new
 * group starts a new log. */
static struct machine_image *take_image(struct program *p, bool is_copy)
{
    struct image *i = new_image(p);
    struct etcdraft_member_stream s = {.memory = &i->state};
    bool is_ahead = raftnode_applied(p->rn).index < p->o.applied;

    i->is_copy = is_copy;
    member_end_batch(p->rn);
    put_head(p, is_ahead ? p->o.applied : p->last, &i->head);
    if ((is_ahead && !is_copy) || raftnode_why_failed(p->rn) != nullptr) {
        i->rc = ERR_STOPPED;
    } else if (p->o.freeze != nullptr) {
        i->frozen = p->o.freeze(p->o.ctx);
        if (i->frozen == nullptr) {
            i->rc = errmsg_text(&i->why, ERR_INVALID,
                                "the program could not freeze its state");
        }
    } else {
        i->rc = save(p, p->o.ctx, &s, &i->why);
    }
    return &i->base;
}

static struct machine_image *freeze_state(void *ctx)
{
    return take_image(ctx, false);
}

struct machine_image *member_copy_state(struct raftnode *rn)
{
    return take_image(raftnode_machine(rn)->ctx, true);
}

const char *member_explain_image(const struct machine_image *image)
{
    const char *why = ((const struct image *)image)->why.text;

    return why[0] == '\0' ? nullptr : why;
}

/* A sink that passes the data on to another sink, and computes its length and
 * checksum on the way. */
struct measure {
    int (*sink)(void *arg, struct bytes piece);
    void *arg;
    size_t len;
    uint32_t crc;
};

static int measure_piece(void *arg, struct bytes piece)
{
    struct measure *m = arg;

    m->len += piece.len;
    m->crc = crc32c(m->crc, piece.data, piece.len);
    return m->sink(m->arg, piece);
}

/* Call save() on the frozen state. We get here twice per snapshot, because the
 * file starts with the length and checksum of its content. Both passes must
 * produce the same bytes. */
static int write_frozen(struct image *i, struct etcdraft_member_stream *s,
                        const struct measure *m)
{
    int rc = save(i->p, i->frozen, s, &i->why);

    if (rc == 0 && i->base.bytes > 0 &&
        (m->len != i->base.bytes || m->crc != i->crc)) {
        rc = errmsg_text(&i->why, ERR_INVALID,
                         "the program has saved the same frozen state in two "
                         "different forms");
    }
    i->crc = m->crc;
    return rc;
}

static int write_state(void *image, int (*sink)(void *arg, struct bytes piece),
                       void *arg)
{
    struct image *i = image;
    struct measure m = {.sink = sink, .arg = arg};
    struct etcdraft_member_stream s = {
        .sink = measure_piece, .sink_arg = &m, .is_stopped = &i->is_stopped};
    struct bytes state = buf_bytes(&i->state);
    int rc =
        i->rc < 0 ? i->rc : etcdraft_member_put(&s, i->head.data, i->head.len);

    if (rc == 0 && i->frozen != nullptr) {
        rc = write_frozen(i, &s, &m);
    } else if (rc == 0) {
        rc = etcdraft_member_put(&s, state.data, state.len);
    }
    i->base.bytes = m.len;
    i->rc = rc;
    if (i->why.text[0] != '\0' && rc != ERR_STOPPED) {
        log_error(raftnode_logger(i->p->rn), "%s", i->why.text);
    }
    return rc;
}

/* After saving a state, update the count of consecutive failures. */
static void count_result(const struct image *i)
{
    if (i->rc == 0) {
        i->p->n_unsaved = 0;
    } else if (i->rc != ERR_STOPPED) {
        i->p->n_unsaved++;
        (void)errmsg_text(&i->p->unsaved, 0,
                          "the log grows, because the state is not saved: %s",
                          i->why.text[0] != '\0' ? i->why.text
                                                 : err_str(i->rc));
    }
}

static int drop_piece(void *, struct bytes piece)
{
    (void)piece;
    return 0;
}

uint64_t saved_sum(struct program *p)
{
    struct measure m = {.sink = drop_piece};
    struct etcdraft_member_stream s = {.sink = measure_piece, .sink_arg = &m};
    void *frozen = p->o.freeze == nullptr ? nullptr : p->o.freeze(p->o.ctx);
    struct errmsg em;
    bool ok = (p->o.freeze == nullptr || frozen != nullptr) &&
              save(p, frozen != nullptr ? frozen : p->o.ctx, &s, &em) == 0;

    if (frozen != nullptr) {
        p->o.thaw(p->o.ctx, frozen);
    }
    return ok ? ((uint64_t)m.len + 1) << 32 | m.crc : 0;
}

/* --- loading a state --- */

static struct machine_image *expect_state(void *ctx,
                                          const struct raft_snapshot *snap,
                                          struct machine_image *fed)
{
    struct image *i = new_image(ctx);

    ASSERT(fed == nullptr);
    i->snap = snap;
    i->reader.snap = snap;
    return &i->base;
}

static bool read_table(struct image *i, struct etcdraft_member_stream *s)
{
    uint8_t len[8];

    if (etcdraft_member_get(s, len, sizeof(len)) < 0 ||
        get_be(len, 8) > etcdraft_member_left(s)) {
        return false;
    }
    struct bytes table = {.len = (size_t)get_be(len, 8)};
    uint8_t *p = buf_reserve(&i->head, table.len + 1);

    table.data = p;
    return etcdraft_member_get(s, p, table.len) == 0 &&
           dedup_decode(table, &i->once);
}

static int read_head(struct image *i, struct etcdraft_member_stream *s,
                     struct errmsg *em)
{
    uint8_t head[ENTRY_HEAD] = {};

    if (etcdraft_member_get(s, head, sizeof(head)) < 0) {
        *em = s->em;
        return s->rc;
    }
    enum entry_mark mark = entry_mark_of((struct bytes){head, sizeof(head)});

    if (mark == ENTRY_UNKNOWN || (mark == ENTRY_ONCE && !read_table(i, s))) {
        return errmsg_text(em, ERR_MALFORMED,
                           "the saved state is not of this library, or needs a "
                           "newer release");
    }
    i->last = entry_number(head);
    return 0;
}

/* Check that the program has loaded the state without errors, and has read all
 * of it. `ok` is true if its callback reported success. */
static int check_loaded(const struct etcdraft_member_stream *s, bool ok,
                        struct errmsg *em)
{
    if (s->rc < 0) {
        *em = s->em;
        return s->rc;
    }
    if (!ok) {
        return errmsg_text(em, ERR_MALFORMED,
                           "the program could not load the saved state");
    }
    if (etcdraft_member_left(s) > 0) {
        return errmsg_text(em, ERR_MALFORMED,
                           "the program has not read the last %s of the "
                           "saved state",
                           size_text_of(etcdraft_member_left(s)).text);
    }
    return 0;
}

/* Call the program's prepare() to read the rest of the saved state. If it has
 * no prepare(), we do nothing, and adopt_state() calls load() later. */
static int prepare(struct image *i, struct etcdraft_member_stream *s,
                   struct errmsg *em)
{
    const struct etcdraft_member_options *o = &i->p->o;

    if (o->prepare == nullptr) {
        return 0;
    }
    i->prepared = o->prepare(o->ctx, s);
    return check_loaded(s, i->prepared != nullptr, em);
}

static int read_state(struct machine_image *image, struct errmsg *em)
{
    struct image *i = (struct image *)image;
    struct etcdraft_member_stream s = {.from = &i->reader,
                                       .is_stopped = &i->is_stopped};
    int rc = read_head(i, &s, em);

    return rc < 0 ? rc : prepare(i, &s, em);
}

static void free_image(struct machine_image *image)
{
    struct image *i = (struct image *)image;

    if (i == nullptr) {
        return;
    }
    if (i->snap == nullptr && !i->is_copy) {
        count_result(i);
    }
    if (i->frozen != nullptr) {
        i->p->o.thaw(i->p->o.ctx, i->frozen);
    }
    if (i->prepared != nullptr) {
        i->p->o.discard(i->p->o.ctx, i->prepared);
    }
    dedup_release(&i->once);
    buf_release(&i->head);
    buf_release(&i->state);
    xfree(i);
}

/* Replace the program's current state with the state in `i`. */
static int replace_state(struct program *p, struct image *i, struct errmsg *em)
{
    struct etcdraft_member_stream s = {.from = &i->reader};
    int rc = 0;

    member_set_caller(p->rn);
    if (i->prepared != nullptr) {
        p->o.adopt(p->o.ctx, i->prepared);
        i->prepared = nullptr;
    } else {
        rc = check_loaded(&s, p->o.load(p->o.ctx, &s) == 0, em);
    }
    member_set_caller(nullptr);
    const char *why = raftnode_why_failed(p->rn);

    return why == nullptr ? rc : errmsg_text(em, ERR_INVALID, "%s", why);
}

/* Return true if the program's own state on disk is at least as new as the
 * saved state in `i`, so that we need not load it. */
static bool is_kept(const struct program *p, const struct image *i)
{
    return p->o.applied > 0 && p->o.applied >= i->last;
}

static int adopt_state(void *ctx, const struct raft_snapshot *snap,
                       struct machine_image *image, struct errmsg *em)
{
    struct program *p = ctx;
    struct image *i = (struct image *)image;
    int rc = 0;

    member_end_batch(p->rn);
    if (i == nullptr) { /* the node is starting */
        struct etcdraft_member_stream s;

        image = expect_state(p, snap, nullptr);
        i = (struct image *)image;
        s = (struct etcdraft_member_stream){.from = &i->reader};
        rc = read_head(i, &s, em);
        if (rc == 0 && !is_kept(p, i)) {
            rc = prepare(i, &s, em);
        }
    }
    if (rc == 0 && !is_kept(p, i)) {
        rc = replace_state(p, i, em);
    }
    p->last = i->last;
    dedup_release(&p->once);
    p->once = i->once;
    i->once = (struct dedup_table){};
    free_image(image);
    return rc;
}

static void stop_image(struct machine_image *image)
{
    atomic_store(&((struct image *)image)->is_stopped, true);
}

void saved_connect(struct machine *m)
{
    m->freeze = freeze_state;
    m->write = write_state;
    m->expect = expect_state;
    m->read = read_state;
    m->adopt = adopt_state;
    m->stop = stop_image;
    m->free_image = free_image;
}
