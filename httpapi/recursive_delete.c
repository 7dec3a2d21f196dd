/* Handles DELETE with X-Recursive, which deletes a whole folder. In a single
 * transaction, we delete every key that begins with the path, however the path
 * is percent-encoded. */

#include <inttypes.h>

#include "httpapi/call.h"
#include "proto/command.h"
#include "src/base/text.h"

static void on_folder_deleted(struct request *req, int rc)
{
    struct httpapi_call *call =
        container_of(req, struct httpapi_call, req.base);
    const struct txn_result *result = call->req.result;
    struct http_exchange *x = call->x;
    char fields[48];
    char body[48];
    size_t n = 0;

    if (rc < 0 || !result->succeeded) {
        call_finish(call, rc < 0 ? rc : ERR_CHANGED, 0, (struct bytes){});
        return;
    }
    for (size_t i = 0; i < result->n_responses; i++) {
        n += result->responses[i].n_deleted;
    }
    (void)snprintf(fields, sizeof(fields), "X-Revision: %" PRIu64 "\r\n",
                   result->revision);
    (void)snprintf(body, sizeof(body), "{\"deleted\":%zu}\n", n);
    call_record_outcome(call, 0);
    call_free(call);
    http_respond(x, &(struct http_response){.status = 200,
                                            .content_type = "application/json",
                                            .fields = fields,
                                            .body = text_bytes(body)});
}

void recursive_delete(struct httpapi_call *call)
{
    uint64_t last = min_u64(call->route.at.revision, INT64_MAX - 1);
    size_t n = call_n_spellings(call);
    struct txn_compare compares[SPELLINGS_MAX];
    struct txn_op ops[SPELLINGS_MAX];
    struct buf ends[SPELLINGS_MAX] = {};
    struct command c = {
        .kind = COMMAND_TXN,
        .author = call_author(call),
        .txn = {.compares = compares,
                .n_compares = last > 0 ? n : 0,
                .success = {ops, n}},
    };

    for (size_t i = 0; i < n; i++) {
        struct bytes key = call_spelling(call, i);
        struct bytes end;

        end = key_end_of_prefix(&ends[i], key);
        ops[i] = (struct txn_op){.kind = TXN_OP_DELETE,
                                 .delete = {.key = key, .range_end = end}};
        compares[i] = (struct txn_compare){.result = TXN_LESS,
                                           .target = TXN_MOD,
                                           .key = key,
                                           .range_end = end,
                                           .number = (int64_t)last + 1};
    }
    kv_request_command(call->api->node, &call->req, &c, on_folder_deleted);
    for (size_t i = 0; i < n; i++) {
        buf_release(&ends[i]);
    }
    raftnode_submit(call->api->node, &call->req.base);
}
