/* Blocking work for connections, on threads of its own instead of libuv's pool.
 */

#include <signal.h>

#include "src/base/alloc.h"
#include "src/net/http_net.h"

struct own_work {
    uv_async_t ended;
    uv_thread_t thread;
    uv_work_t *req;
    uv_work_cb work;
    uv_after_work_cb done;
};

int http_start_thread(uv_thread_t *thread, uv_thread_cb run, void *arg)
{
    sigset_t all;
    sigset_t before;
    int rc;

    (void)sigfillset(&all);
    (void)pthread_sigmask(SIG_SETMASK, &all, &before);
    rc = uv_thread_create(thread, run, arg);
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    return rc;
}

static void run_own_work(void *arg)
{
    struct own_work *w = arg;

    w->work(w->req);
    (void)uv_async_send(&w->ended);
}

static void free_own_work(uv_handle_t *h)
{
    xfree(container_of(h, struct own_work, ended));
}

static void on_own_work_ended(uv_async_t *a)
{
    struct own_work *w = container_of(a, struct own_work, ended);

    (void)uv_thread_join(&w->thread);
    uv_close((uv_handle_t *)a, free_own_work);
    w->done(w->req, 0);
}

static bool work_on_own_thread(uv_loop_t *loop, uv_work_t *req, uv_work_cb work,
                               uv_after_work_cb done)
{
    struct own_work *w = xmalloc(sizeof(*w));

    *w = (struct own_work){.req = req, .work = work, .done = done};
    req->type = UV_UNKNOWN_REQ; /* which uv_cancel ignores */
    int rc = uv_async_init(loop, &w->ended, on_own_work_ended);

    ASSERT(rc == 0);
    rc = http_start_thread(&w->thread, run_own_work, w);
    if (rc < 0) {
        uv_close((uv_handle_t *)&w->ended, free_own_work);
    }
    return rc == 0;
}

void http_net_avoid_pool(struct http_net *net)
{
    net->own_work = work_on_own_thread;
}
