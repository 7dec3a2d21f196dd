/* See deletion_loss.h. We list the keys with a search, which sends their sizes
 * in place of their values. */

#include "src/cli/keys/deletion_loss.h"

#include <inttypes.h>

#include "src/base/json_field.h"
#include "src/base/text.h"
#include "src/cli/common/change_line.h"
#include "src/cli/common/key_text.h"
#include "src/client/key_calls.h"
#include "src/client/real_etcd.h"
#include "src/kv/space.h"

static constexpr uint64_t NAMED_MAX = 20;

struct search {
    struct deletion_loss *loss;
    struct change_line line;
};

static int take_key(void *ctx, struct bytes text, struct errmsg *em)
{
    struct search *s = ctx;
    struct deletion_loss *loss = s->loss;

    if (!change_line_read(&s->line, text)) {
        return errmsg_text(
            em, ERR_MALFORMED,
            "the response has a line that is not a key: " CLUSTER_OTHER_URL);
    }
    loss->bytes +=
        SPACE_PER_KEY + s->line.key.len + json_field_u64(text, "size");
    if (s->line.is_leased && ++loss->n_leased <= NAMED_MAX) {
        buf_append_str(&loss->leased, "  ");
        key_text_put(&loss->leased, buf_bytes(&s->line.key));
        buf_append_byte(&loss->leased, '\n');
    }
    return 0;
}

int deletion_loss_find(const struct endpoint *to, struct bytes prefix,
                       struct deletion_loss *out, struct errmsg *em)
{
    struct search s = {.loss = out};
    const struct http_call call = {
        .method = "GET",
        .fields =
            "Accept: application/x-ndjson\r\nX-Search: *\r\nX-Sizes: true\r\n",
        .field = "X-Undo-Limit",
        .success = SUCCESS_LIST,
        .on_line = take_key,
        .ctx = &s};
    struct http_answer a;

    *out = (struct deletion_loss){.limit = UINT64_MAX};
    if (real_etcd_is_at(to)) {
        return 0;
    }
    change_line_init(&s.line);
    int rc = key_call_prefix(to, prefix, call, &a, em);

    if (!text_get_u64(buf_bytes(&a.field), UINT64_MAX, &out->limit)) {
        out->limit = UINT64_MAX;
    }
    http_answer_release(&a);
    change_line_release(&s.line);
    return rc;
}

void deletion_loss_release(struct deletion_loss *loss)
{
    buf_release(&loss->leased);
}

void deletion_loss_print_leased(const struct deletion_loss *loss)
{
    if (loss->n_leased == 0) {
        return;
    }
    (void)fputs("undo does not bring back keys with a TTL or a lease:\n",
                stderr);
    (void)fwrite(loss->leased.data, 1, loss->leased.len, stderr);
    if (loss->n_leased > NAMED_MAX) {
        (void)fprintf(stderr, "  and %" PRIu64 " more\n",
                      loss->n_leased - NAMED_MAX);
    }
}
