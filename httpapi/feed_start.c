/* Starts and cancels lists and watches. lists.c and watches.c produce their
 * output, and response_feed.c sends it.
 *
 * Before we start, we wait until the node has applied everything that was
 * committed when the request arrived. This makes the response linearizable. A
 * client can skip the wait by asking for a local read. */

#include <errno.h>

#include "httpapi/call.h"
#include "src/kv/kvstore.h"
#include "src/machine/epochs.h"
#include "src/machine/machine.h"
#include "src/node/machine_services.h"

static void begin_feed(struct httpapi_call *call)
{
    static const struct route_answer rolled_back = {
        .status = 410,
        .text = "the cluster was rolled back or restored, and has lost changes "
                "that you have seen: read the keys again"};
    const struct raftnode *node = call->api->node;

    if (call->route.has_position &&
        !log_position_is_in(call->route.position, machine_lineage(node),
                            raftnode_applied(node).index)) {
        call_record_outcome(call, ERR_REVISION_COMPACTED);
        call_refuse(call, &rolled_back);
        return;
    }
    call->state = CALL_FEEDING;
    call->is_streaming = false;
    call->detachable.awaits_client = false;
    rope_reset(&call->feed);
    if (call_is_list(call)) {
        lists_begin(call);
    } else {
        watches_begin(call);
    }
}

static void on_feed_read(struct request *req, int rc)
{
    struct httpapi_call *call =
        container_of(req, struct httpapi_call, req.base);

    if (rc < 0) {
        call_finish(call, rc, 0, (struct bytes){});
    } else {
        begin_feed(call);
    }
}

void feed_submit(struct httpapi_call *call)
{
    struct raftnode *node = call->api->node;

    if (!call_is_list(call) && !route_is_of_past(&call->route) &&
        machine_shown_revision(node) != 0) {
        /* This node shows its clients a fixed revision from the past. We refuse
         * the watch, because it would start by sending the latest values. */
        call_finish(call, ERR_READ_ONLY, 0, (struct bytes){});
    } else if (call->route.local &&
               kvstore_has_revisions(machine_store(node))) {
        begin_feed(call);
    } else {
        kv_request_read(node, &call->req, on_feed_read);
        raftnode_submit(node, &call->req.base);
    }
}

void feed_cancel(struct httpapi_call *call)
{
    if (call_is_list(call)) {
        call_stop_list(call);
        call_free_lines(call);
        call_record_outcome(call, -ECANCELED);
    } else {
        watcher_stop(&call->watcher);
    }
}
