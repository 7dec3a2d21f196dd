/* See watch_follow.h. The appointment is kept from inside the source's request,
 * by call_limit.extend, so that a watch stays open across renewals. */

#include "src/client/watch_follow.h"

#include "src/base/alloc.h"
#include "src/os/platform.h"

int follow_end(struct follow *f, int result, const struct errmsg *em)
{
    ASSERT(result != 0);
    f->result = result;
    if (result < 0) {
        f->why = *em;
    }
    return ERR_STOPPED;
}

/* We move on if our member fails a request of a callback, or if our first
 * member is back. The source knows nothing of that, so we end its request. */
static bool has_moved(const struct follow *f)
{
    return f->cluster->n_moves != f->n_moves;
}

bool follow_is_open(const struct follow *f)
{
    return f->has_answered && !has_moved(f);
}

static int tell_caller(struct follow *f, enum follow_kind kind,
                       struct bytes json, struct errmsg *em)
{
    if (f->on_event != nullptr) {
        return f->on_event(f->ctx, kind, json, em);
    }
    return kind == FOLLOW_PUT || kind == FOLLOW_DELETE ? FOLLOW_STOP : 0;
}

int follow_report(struct follow *f, enum follow_kind kind, struct bytes json,
                  struct errmsg *em)
{
    f->has_answered = true;
    int rc = tell_caller(f, kind, json, em);

    if (rc != 0) {
        return follow_end(f, rc, em);
    }
    if (kind == FOLLOW_REACHED && !has_moved(f)) {
        retrier_note_progress(f->cluster);
    }
    return has_moved(f) ? errmsg_text(em, ERR_EOF, "we have left the member")
                        : 0;
}

/* --- the appointment --- */

static void maybe_call_on_due(struct follow *f)
{
    if (platform_uptime_ms() >= f->due_ms) {
        f->result = f->on_due == nullptr
                        ? FOLLOW_DUE
                        : f->on_due(f->ctx, &f->due_ms, &f->why);
    }
}

/* Return the time until the appointment, as a call_limit.time_ms. */
static uint64_t time_until_due(const struct follow *f)
{
    uint64_t now_ms = platform_uptime_ms();

    if (f->due_ms == RETRIER_NO_END) {
        return RETRIER_NO_END;
    }
    return f->due_ms > now_ms ? f->due_ms - now_ms : 1;
}

/* Implements call_limit.extend. */
static uint64_t keep_appointment(void *ctx)
{
    struct follow *f = ctx;

    maybe_call_on_due(f);
    return f->result != 0 || has_moved(f) ? 0 : time_until_due(f);
}

/* --- the loop --- */

static int call_source(struct follow *f, struct errmsg *em)
{
    const struct call_limit limit = {.time_ms = time_until_due(f),
                                     .wake_fd = f->cluster->limit.wake_fd,
                                     .extend = keep_appointment,
                                     .ctx = f};
    struct endpoint to = f->cluster->to;
    char *url = xstrdup(to.url); /* a callback may move on, and free to.url */

    to.url = url;
    to.limit = &limit;
    to.position = &f->position;
    int rc = f->source(f, &to, em);

    xfree(url);
    if (rc < 0 && rc != ERR_STOPPED && f->has_answered && f->result == 0 &&
        !has_moved(f)) {
        f->why = *em;
        f->result = tell_caller(f, FOLLOW_BROKEN, (struct bytes){}, &f->why);
    }
    f->has_answered = false;
    return rc;
}

/* Follow at the current member, and move on if it fails. */
static void follow_member(struct follow *f)
{
    struct errmsg em = {{0}};
    int rc = retrier_check(f->cluster, f->due_ms, &em);

    f->n_moves = f->cluster->n_moves;
    if (rc == 0) {
        rc = call_source(f, &em);
    }
    if (rc == 0 || f->result != 0 || has_moved(f)) {
        return;
    }
    rc = retrier_move_on(f->cluster, rc, RETRIER_NO_END, &em);
    if (rc < 0) {
        (void)follow_end(f, rc, &em);
    }
}

int follow_run(struct follow *f, struct errmsg *em)
{
    f->result = 0;
    f->n_moves_at_start = f->cluster->n_moves;
    while (f->result == 0) {
        maybe_call_on_due(f);
        if (f->result == 0) {
            follow_member(f);
        }
    }
    if (f->result < 0) {
        *em = f->why;
    }
    return f->result;
}
