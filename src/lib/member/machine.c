/* Applying commands, and saving and loading the state of the program.
 *
 * A snapshot is taken in two steps. freeze_state() runs on the thread of the
 * node. It copies the whole state, or lets the program make a copy.
 * write_state() then writes the copy on another thread. The state of another
 * member is read in the opposite order: by read_state() on another thread, and
 * then by adopt_state(). */

#include "src/lib/member/machine.h"

#include <stdatomic.h>

#include "src/base/alloc.h"
#include "src/base/buf.h"
#include "src/base/crc32c.h"
#include "src/lib/member/entry.h"
#include "src/node/requests.h"
#include "src/node/state.h"

/* Longest time for applying commands in one iteration of the event loop. */
#define APPLY_NS UINT64_C(10000000)

struct program {
    struct etcdraft_member_options o;
    struct member_machine_options mo;
    struct raftnode *rn;
    struct buf answer; /* answer of the last command */
    struct buf moved;  /* copy of a command that is not aligned in memory */
    uint64_t last;     /* index of the last command in the state */
    uint64_t began_ns; /* start of this iteration of the event loop */
};

/* The state of the program, on its way to the disk or from there. */
struct image {
    struct machine_image base;
    struct program *p;
    uint64_t last;     /* index of the last command in the state */
    struct buf state;  /* the whole state, if the program cannot freeze it */
    void *frozen;      /* result of freeze(), or NULL */
    uint32_t crc;      /* checksum of the frozen state after the first write */
    int rc;            /* result of save() on the thread of the node */
    struct errmsg why; /* reason for `rc` */

    /* A state that is being loaded. */
    const struct raft_snapshot *snap;
    struct raft_snapshot_reader reader;
    void *prepared; /* result of prepare(), or NULL */
    atomic_bool is_stopped;
};

/* --- streams --- */

/* The bytes that a program writes as an answer or as its saved state, or the
 * saved state that it reads. Only one of `memory`, `sink` and `from` is used.
 * If none is set, written bytes are dropped. */
struct etcdraft_member_stream {
    struct buf *memory;
    int (*sink)(void *arg, struct bytes piece);
    void *sink_arg;
    struct raft_snapshot_reader *from;
    /* The stream fails when another thread sets this flag. Optional. */
    atomic_bool *is_stopped;
    int rc; /* first error, which all later calls return */
    struct errmsg em;
};

static bool can_go_on(struct etcdraft_member_stream *s)
{
    if (s->rc == 0 && s->is_stopped != NULL && atomic_load(s->is_stopped)) {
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
    if (to->from != NULL) {
        to->rc = errmsg_text(&to->em, ERR_INVALID,
                             "etcdraft_member_put needs a stream to write to");
    } else if (to->memory != NULL) {
        to->rc = buf_append(to->memory, data, len);
    } else if (to->sink != NULL) {
        to->rc = to->sink(to->sink_arg, (struct bytes){data, len});
    }
    return to->rc;
}

uint64_t etcdraft_member_left(const struct etcdraft_member_stream *from)
{
    return from->from == NULL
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

/* --- applying commands --- */

/* A member that has just joined may not know the first entries of the log. */
static int check_level(struct raftnode *rn, struct request *req)
{
    (void)req;
    return rn->membership.identity.level < CLUSTER_LEVEL_COMMANDS ? ERR_LEVEL
                                                                  : 0;
}

void member_init_write(struct raftnode *rn, struct request *req,
                       struct bytes command, request_cb *cb)
{
    request_init(req, REQUEST_WRITE, cb);
    req->level = CLUSTER_LEVEL_COMMANDS;
    req->read = check_level;
    req->id = raftnode_new_request_id(rn);
    req->entry = raft_entry_alloc(RAFT_ENTRY_NORMAL, ENTRY_HEAD + command.len);
    entry_put_head(req->entry->data, req->id);
    if (command.len > 0) {
        memcpy(req->entry->data + ENTRY_HEAD, command.data, command.len);
    }
}

static bool can_apply(void *ctx, const struct raft_entry *e)
{
    (void)ctx;
    return entry_has_head(raft_entry_data(e));
}

/* Return the bytes of the command, aligned as member.h promises. */
static const void *aligned(struct program *p, const struct raft_entry *e)
{
    const uint8_t *data = e->data + ENTRY_HEAD;

    if ((uintptr_t)data % sizeof(uint64_t) == 0) {
        return data;
    }
    buf_reset(&p->moved);
    (void)buf_append(&p->moved, data, e->len - ENTRY_HEAD);
    return p->moved.data == NULL ? data : p->moved.data;
}

static void apply_command(struct program *p, const struct raft_entry *e)
{
    uint64_t id = entry_number(e->data);
    bool is_awaited = proposals_find(&p->rn->proposals, id, e->term) != NULL;
    struct etcdraft_member_stream answer = {
        .memory = is_awaited ? &p->answer : NULL,
    };
    struct etcdraft_member_command c = {
        .data = aligned(p, e),
        .len = e->len - ENTRY_HEAD,
        .index = e->index,
        .answer = &answer,
    };
    struct request *req;

    buf_reset(&p->answer);
    if (e->index > p->o.applied) {
        p->o.apply(p->o.ctx, &c);
        if (p->mo.returned != NULL) {
            p->mo.returned(p->mo.ctx);
        }
    }
    p->last = e->index;
    req = proposals_applied(&p->rn->proposals, id, e->term);
    if (req != NULL) {
        p->mo.answer(req, buf_bytes(&p->answer));
        raftnode_finish(p->rn, req, 0);
    }
}

static bool apply(void *ctx, struct raft_entry *e, size_t *items)
{
    struct program *p = ctx;

    if (!entry_has_head(raft_entry_data(e))) {
        raftnode_fail(p->rn, RAFTNODE_FAILED,
                      "entry %" PRIu64
                      " is not a command of this library, or needs a newer "
                      "release",
                      e->index);
        return false;
    }
    apply_command(p, e);
    if (p->mo.now_ns != NULL && p->mo.now_ns() - p->began_ns > APPLY_NS) {
        *items = 0;
    }
    return false;
}

static void begin_turn(void *ctx)
{
    struct program *p = ctx;

    p->began_ns = p->mo.now_ns == NULL ? 0 : p->mo.now_ns();
}

/* --- saving the state --- */

static struct image *new_image(struct program *p)
{
    struct image *i = xcalloc(1, sizeof(*i));

    i->p = p;
    i->last = p->last;
    buf_init(&i->state, BUF_UNLIMITED);
    return i;
}

/* Let the program write its state, or its frozen copy `state`, to `s`. */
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

static struct machine_image *freeze_state(void *ctx)
{
    struct program *p = ctx;
    struct image *i = new_image(p);
    struct etcdraft_member_stream s = {.memory = &i->state};

    if (p->last < p->o.applied) {
        /* The state on disk is ahead of the node, which has not applied all of
         * its commands again. The node tries to save the state later. */
        i->rc = ERR_STOPPED;
    } else if (p->o.freeze != NULL) {
        i->frozen = p->o.freeze(p->o.ctx);
        if (i->frozen == NULL) {
            i->rc = errmsg_text(&i->why, ERR_INVALID,
                                "the program could not freeze its state");
        }
    } else {
        i->rc = save(p, p->o.ctx, &s, &i->why);
    }
    return &i->base;
}

/* Passes pieces of the state on, and measures them. */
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

/* Write the frozen state. This happens twice, because a snapshot file begins
 * with the length and the checksum of its content. */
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
    uint8_t head[ENTRY_HEAD];
    struct bytes state = buf_bytes(&i->state);
    int rc = i->rc;

    entry_put_head(head, i->last);
    rc = rc < 0 ? rc : etcdraft_member_put(&s, head, sizeof(head));
    if (rc == 0 && i->frozen != NULL) {
        rc = write_frozen(i, &s, &m);
    } else if (rc == 0) {
        rc = etcdraft_member_put(&s, state.data, state.len);
    }
    i->base.bytes = m.len;
    if (i->why.text[0] != '\0' && rc != ERR_STOPPED) {
        log_error(i->p->rn->lg, "%s", i->why.text);
    }
    return rc;
}

/* --- loading a state --- */

static struct machine_image *expect_state(void *ctx,
                                          const struct raft_snapshot *snap)
{
    struct image *i = new_image(ctx);

    i->snap = snap;
    i->reader.snap = snap;
    return &i->base;
}

static int read_head(struct image *i, struct etcdraft_member_stream *s,
                     struct errmsg *em)
{
    uint8_t head[ENTRY_HEAD];

    if (etcdraft_member_get(s, head, sizeof(head)) < 0) {
        *em = s->em;
        return s->rc;
    }
    if (!entry_has_head((struct bytes){head, sizeof(head)})) {
        return errmsg_text(em, ERR_MALFORMED,
                           "the saved state is not of this library, or needs a "
                           "newer release");
    }
    i->last = entry_number(head);
    return 0;
}

/* Return 0 if the program has read the whole state without an error. */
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
                           "the program has not read the last %" PRIu64
                           " bytes of the saved state",
                           etcdraft_member_left(s));
    }
    return 0;
}

/* Read the state after its head, with prepare() of the program. Without this
 * function, load() reads the state later, in adopt_state(). */
static int prepare(struct image *i, struct etcdraft_member_stream *s,
                   struct errmsg *em)
{
    const struct etcdraft_member_options *o = &i->p->o;

    if (o->prepare == NULL) {
        return 0;
    }
    i->prepared = o->prepare(o->ctx, s);
    return check_loaded(s, i->prepared != NULL, em);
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

    if (i == NULL) {
        return;
    }
    if (i->frozen != NULL) {
        i->p->o.thaw(i->p->o.ctx, i->frozen);
    }
    if (i->prepared != NULL) {
        i->p->o.discard(i->p->o.ctx, i->prepared);
    }
    buf_release(&i->state);
    xfree(i);
}

/* Put the state in `i` in the place of the present one. */
static int replace_state(struct program *p, struct image *i, struct errmsg *em)
{
    struct etcdraft_member_stream s = {.from = &i->reader};

    if (i->prepared != NULL) {
        p->o.adopt(p->o.ctx, i->prepared);
        i->prepared = NULL;
        return 0;
    }
    return check_loaded(&s, p->o.load(p->o.ctx, &s) == 0, em);
}

/* Return whether the program still has a state on disk that is at least as new
 * as the saved one in `i`. */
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

    if (i == NULL) { /* at the start of the node */
        struct etcdraft_member_stream s;

        image = expect_state(p, snap);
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
    free_image(image);
    return rc;
}

static void stop_image(struct machine_image *image)
{
    atomic_store(&((struct image *)image)->is_stopped, true);
}

/* --- start and end --- */

/* Connect the program to its node. Refuse a state on disk that has commands
 * which the log does not have. */
static int start(void *ctx, struct raftnode *rn,
                 const struct raftnode_recovered *found, struct errmsg *em)
{
    struct program *p = ctx;
    const struct raft_entries *log = &found->entries;
    uint64_t last = log->len > 0              ? log->items[log->len - 1]->index
                    : found->snapshot != NULL ? found->snapshot->index
                                              : 0;

    p->rn = rn;
    if (p->o.applied <= last) {
        return 0;
    }
    return errmsg_text(em, ERR_INVALID,
                       "the state of the program has command %" PRIu64
                       " (applied), but the log ends with entry %" PRIu64
                       ": is this the directory of another member?",
                       p->o.applied, last);
}

static void free_program(void *ctx)
{
    struct program *p = ctx;

    buf_release(&p->answer);
    buf_release(&p->moved);
    xfree(p);
}

struct machine member_machine(const struct member_machine_options *mo)
{
    struct program *p = xcalloc(1, sizeof(*p));

    p->o = *mo->program;
    p->mo = *mo;
    buf_init(&p->answer, BUF_UNLIMITED);
    buf_init(&p->moved, BUF_UNLIMITED);
    return (struct machine){
        .ctx = p,
        .start = start,
        .free = free_program,
        .level = CLUSTER_LEVEL_COMMANDS,
        .can_apply = can_apply,
        .apply = apply,
        .turn = begin_turn,
        .freeze = freeze_state,
        .write = write_state,
        .expect = expect_state,
        .read = read_state,
        .adopt = adopt_state,
        .stop = stop_image,
        .free_image = free_image,
    };
}
