/* Sends requests to a bucket, and retries them after temporary errors.
 *
 * If a response is lost, the store may have executed the request all the same.
 * Repeating it is harmless for reads, deletions and plain uploads. Other
 * requests may be refused the second time because the first attempt has
 * succeeded. We tell the caller when that is possible (s->may_have_succeeded).
 *
 * We do not follow redirects. */

#include <errno.h>

#include "src/objstore/s3_client.h"

/* We double the pause after each failed attempt. All pauses add up to 4 s. */
#define TRIES          6
#define FIRST_PAUSE_MS 125u
#define TIMEOUTS_MAX   3 /* give up sooner if the server stays silent */

/* In this file, -EAGAIN and ERR_TIMED_OUT stand for temporary errors.
 * ERR_REFUSED means that our keys are unknown or have expired. */

/* We correct our clock if it is off by more than this. Stores tolerate 5 to 15
 * minutes. */
#define SKEW_MAX_S 120

/* --- sending a request once --- */

/* Return whether the request in `x` has succeeded. A 2xx status is not enough,
 * because S3 sends some errors after a 200. A server that is not S3 may also
 * accept a PUT without storing it, or answer a GET with some web page. See
 * struct s3_request for `end`. */
static bool is_success(const struct s3_exchange *x, const char *end)
{
    struct bytes head = buf_bytes(&x->head);
    struct bytes answer = buf_bytes(&x->answer);
    bool moves_content = strcmp(x->method, "PUT") == 0 ||
                         s3_field(text_bytes(x->fields), "range").len > 0;

    if (x->status / 100 != 2) {
        return false;
    }
    if (moves_content) {
        return s3_field(head, "etag").len > 0 ||
               s3_field(head, "content-range").len > 0;
    }
    return end == nullptr || s3_skip_past(&answer, end);
}

int s3_transmit(struct s3 *s, struct s3_exchange x, struct errmsg *em)
{
    buf_release(&s->x.head);
    buf_release(&s->x.answer);
    x.head = s->x.head;
    x.answer = s->x.answer;
    x.needs_new_connection = s->needs_new_connection;
    s->x = x;
    int rc = s->system.exchange(s->system.ctx, &s->x, em);

    if (rc < 0) {
        s->x.status = 0;
    }
    if (rc == 0 || rc == ERR_STOPPED || rc == ERR_TIMED_OUT) {
        return rc;
    }
    return rc == ERR_REFUSED ? -EIO : -EAGAIN;
}

int s3_send(struct s3 *s, struct s3_exchange x, const char *end,
            struct errmsg *em)
{
    int rc = s3_transmit(s, x, em);

    if (rc < 0) {
        return rc;
    }
    return is_success(&s->x, end) ? 0 : s3_explain_refusal(s, em);
}

/* --- signed requests --- */

static int try_request(struct s3 *s, const struct s3_request *r,
                       struct errmsg *em)
{
    AUTO_BUF target = {};
    AUTO_BUF fields = {};
    struct s3_exchange x = {.status = 0};

    s3_compose(s, r, &target, &fields, &x);
    return s3_send(s, x, r->end, em);
}

void s3_try_all(struct s3 *s, const struct s3_request *requests, size_t n,
                struct s3_exchange *out)
{
    struct buf targets[S3_PARALLEL_MAX] = {{0}};
    struct buf fields[S3_PARALLEL_MAX] = {{0}};

    ASSERT(n <= S3_PARALLEL_MAX);
    if (s3_find_keys(s, nullptr) < 0) {
        return;
    }
    for (size_t i = 0; i < n; i++) {
        s3_compose(s, &requests[i], &targets[i], &fields[i], &out[i]);
    }
    s->system.exchange_all(s->system.ctx, out, n);
    for (size_t i = 0; i < n; i++) {
        if (!is_success(&out[i], requests[i].end)) {
            out[i].status = 0;
        }
        buf_release(&targets[i]);
        buf_release(&fields[i]);
    }
}

/* Compare our clock with the Date header in the last response. If it is too far
 * off, we sign with the server's time from now on, and return true. */
static bool adopt_clock(struct s3 *s)
{
    struct bytes date = s3_field(buf_bytes(&s->x.head), "date");
    char text[32];
    struct tm tm = {};

    (void)snprintf(text, sizeof(text), "%.*s", (int)date.len, date.data);
    if (strptime(text, "%a, %d %b %Y %H:%M:%S", &tm) == nullptr) {
        return false;
    }
    int64_t skew_s = (int64_t)timegm(&tm) - s->system.now_s(s->system.ctx);
    bool differs = llabs(skew_s - s->skew_s) > SKEW_MAX_S;

    s->skew_s = differs ? skew_s : s->skew_s;
    return differs;
}

/* Return whether the store may have executed a request even though it failed.
 * Only a 3xx or 4xx status rules that out. A 5xx can come from a proxy that
 * gave up waiting. */
static bool leaves_doubt(const struct s3_exchange *x)
{
    return x->status < 300 || x->status >= 500;
}

/* Return whether completing a multipart upload has collided with another
 * writer. A PUT could simply be retried, but a multipart upload must start over
 * [AWS S3, CompleteMultipartUpload]. We cannot do that, because we no longer
 * have the parts. */
static bool is_lost_race(const struct s3 *s, const struct s3_request *r)
{
    return strcmp(r->method, "POST") == 0 &&
           s3_is_refusal(s, "ConditionalRequestConflict");
}

/* Try a request until it succeeds or fails for good. Returns -EAGAIN if we have
 * run out of tries. */
static int repeat_request(struct s3 *s, const struct s3_request *r,
                          struct errmsg *em)
{
    unsigned n_timeouts = 0;
    bool has_renewed = false;

    for (unsigned i = 1;; i++) {
        s->x.status = 0;
        if (objstore_check(&s->objstore, em) < 0) {
            return ERR_STOPPED;
        }
        int rc = s3_find_keys(s, em);
        bool is_sent = rc == 0;

        if (is_sent) {
            rc = try_request(s, r, em);
        }
        if (s->x.status >= 400 && s->x.status <= 403 && adopt_clock(s)) {
            rc = -EAGAIN;
        } else if (rc == ERR_REFUSED && s->renew_at != 0 && !has_renewed) {
            s->renew_at = 0;
            has_renewed = true;
            rc = -EAGAIN;
        } else if (rc == ERR_TIMED_OUT) {
            n_timeouts++;
            rc = -EAGAIN;
        } else if (is_lost_race(s, r)) {
            rc = -EIO;
        }
        s->needs_new_connection = rc == -EAGAIN;
        s->may_have_succeeded |=
            rc == -EAGAIN && is_sent && leaves_doubt(&s->x);
        if (rc != -EAGAIN || i == TRIES || n_timeouts == TIMEOUTS_MAX) {
            return rc;
        }
        s->system.sleep_ms(s->system.ctx, FIRST_PAUSE_MS << (i - 1));
    }
}

int s3_call(struct s3 *s, struct s3_request r, struct errmsg *em)
{
    s->may_have_succeeded = false;
    int rc = repeat_request(s, &r, em);

    if (rc == 0) {
        return 0;
    }
    if (rc == ERR_STOPPED) {
        return errmsg_set(em, rc, "%s", s->objstore.location);
    }
    if (rc == ERR_REFUSED) {
        rc = -EACCES;
    } else if (rc == -EAGAIN) {
        rc = -EIO;
    }
    if (r.name == nullptr) {
        return errmsg_prefix(em, rc, "LIST %s/", s->objstore.location);
    }
    return errmsg_prefix(em, rc, "%s %s/%s", r.method, s->objstore.location,
                         r.name);
}
