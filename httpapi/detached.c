/* Some work, such as an undo, must not stop halfway just because the client has
 * left. We call such a request a detachable call.
 *
 * A detachable call normally sends its lines like any other call. If the client
 * disconnects or stops reading, we detach the call from the connection. It then
 * keeps running with the client's rights but without output, and we log its
 * result. */

#include <errno.h>

#include "httpapi/call.h"
#include "src/base/alloc.h"
#include "src/node/machine_services.h"

/* If the client of a detachable call reads nothing for this long, we disconnect
 * it and carry on without it. */
#define STALL_MS 5000

void httpapi_make_detachable(struct httpapi_lines *l)
{
    if (!call_is_detachable(l->call)) {
        list_push_back(&l->call->api->detachable, &l->call->detachable.link);
    }
}

bool httpapi_has_client(const struct httpapi_lines *l)
{
    return l->call->x != nullptr;
}

bool call_is_detachable(const struct httpapi_call *call)
{
    return !list_is_empty(&call->detachable.link);
}

void detached_begin(struct httpapi_call *call)
{
    call_record_outcome(call, -ECANCELED);
    call->detachable.peer = xstrdup(http_exchange_peer(call->x));
    call->detachable.certified = certified_copy(call->client.certified);
    call->client.peer = call->detachable.peer;
    call->client.certified = call->detachable.certified;

    rope_release(&call->feed);
    rope_init(&call->feed, nullptr);
    call->in_turn.payer = nullptr;
    call->x = nullptr;
    call->detachable.awaits_client = false;
    httpapi_lines_resume(call->lines);
}

void detached_end(struct httpapi_call *call, int rc)
{
    const struct logger *lg = call->api->o.lg;

    if (rc == 0) {
        log_info(lg, "finished the undo of the disconnected client %s",
                 call->detachable.peer);
    } else {
        log_error(lg, "the undo of the disconnected client %s has failed: %s",
                  call->detachable.peer,
                  call->lines->why != nullptr ? call->lines->why : err_str(rc));
    }
    call_stop_list(call);
    call_free(call);
}

static void tick_call(struct httpapi_call *call)
{
    struct detachable *l = &call->detachable;
    struct http_exchange *x = call->x;

    if (!l->awaits_client) {
        httpapi_lines_resume(call->lines);
        return;
    }
    l->waited_ms += raftnode_get_config(call->api->node)->tick_ms;
    if (l->waited_ms > STALL_MS) {
        detached_begin(call);
        http_stream_abort(x);
    }
}

void detached_turn(struct httpapi *api)
{
    if (list_is_empty(&api->detachable) ||
        api->detached_tick == raftnode_now(api->node)) {
        return;
    }
    api->detached_tick = raftnode_now(api->node);
    list_for_each (it, &api->detachable) {
        tick_call(container_of(it, struct httpapi_call, detachable.link));
    }
}

void detached_close(struct httpapi *api)
{
    list_for_each_safe (it, &api->detachable) {
        struct httpapi_call *call =
            container_of(it, struct httpapi_call, detachable.link);

        if (call->x == nullptr) {
            detached_end(call, ERR_STOPPED);
        }
    }
}
