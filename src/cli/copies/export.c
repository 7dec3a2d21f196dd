/* `raftexample export` prints keys as JSON lines, in the format of a key
 * listing (docs/http-api.md).
 *
 * A busy node aborts a listing if it has to keep too many old versions in
 * memory for it. We then request the remaining keys at the same revision. That
 * works as long as the revision is still in the node's history. */

#include <errno.h>
#include <inttypes.h>

#include "src/base/text.h"
#include "src/cli/commands.h"
#include "src/cli/common/change_line.h"
#include "src/cli/history/changes.h"

struct exporter {
    char at[HISTORY_MOMENT_SIZE]; /* value of X-Revision */
    struct buf last;              /* last line that was printed */
    uint64_t n_lines;
    bool can_resume; /* last response had keys and an X-Revision header */
};

static int print_line(void *ctx, struct bytes line, struct errmsg *em)
{
    struct exporter *e = ctx;

    if (fwrite(line.data, 1, line.len, stdout) != line.len ||
        putchar('\n') == EOF) {
        return errmsg_set(em, -errno, "stdout");
    }
    buf_reset(&e->last);
    buf_append(&e->last, line.data, line.len);
    e->n_lines++;
    return 0;
}

/* Append an X-After header, so that the listing resumes after the key in
 * `line`. Returns false if the line has no key. */
static bool put_after_field(struct buf *fields, struct bytes line)
{
    struct change_line l;
    bool has_key;

    change_line_init(&l);
    has_key = change_line_read(&l, line);
    if (has_key) {
        buf_append_str(fields, "X-After: {\"key_base64\":\"");
        text_put_base64(fields, buf_bytes(&l.key));
        buf_append_str(fields, "\"}\r\n");
    }
    change_line_release(&l);
    return has_key;
}

/* Request and print the keys that have not been printed yet. */
static int print_remaining(const struct command_line *c, struct exporter *e,
                           struct errmsg *em)
{
    struct http_call call = {
        .method = "GET",
        .field = "X-Revision",
        .on_line = print_line,
        .ctx = e,
    };
    uint64_t n_before = e->n_lines;
    uint64_t revision = 0;
    struct buf fields = {0};
    struct http_answer a;
    int rc;

    e->can_resume = false;
    if (n_before > 0 && !put_after_field(&fields, buf_bytes(&e->last))) {
        return errmsg_text(em, ERR_DAMAGED, CLUSTER_NOT_A_MEMBER, c->to.url);
    }
    buf_append_str(&fields, "Accept: application/x-ndjson\r\n");
    if (c->at != NULL || n_before > 0) {
        buf_printf(&fields, "X-Revision: %s\r\n", e->at);
    }
    call.fields = buf_cstr(&fields);
    rc = history_call(c, &call, &a, em);
    (void)text_get_u64(buf_bytes(&a.field), UINT64_MAX, &revision);
    if (e->n_lines > n_before && revision > 0) {
        (void)snprintf(e->at, sizeof(e->at), "%" PRIu64, revision);
        e->can_resume = true;
    }
    if (n_before > 0 && a.status == 410) {
        (void)errmsg_text(
            em, rc,
            "the export is incomplete, because writes have "
            "pushed revision %s out of the history: export "
            "smaller prefixes or an archive, or pause the writers",
            e->at);
    }
    http_answer_release(&a);
    buf_release(&fields);
    return rc;
}

int export_run(const struct command_line *c, struct errmsg *em)
{
    struct exporter e = {.at = ""};
    int rc = history_moment(&c->to, "--at", c->at, e.at, em);

    if (rc < 0) {
        return rc;
    }
    do {
        rc = print_remaining(c, &e, em);
    } while (rc < 0 && e.can_resume && !ferror(stdout));
    if (rc == 0 && fflush(stdout) != 0) {
        rc = errmsg_set(em, -errno, "stdout");
    }
    if (rc == 0) {
        history_explain_empty(NULL, history_prefix(c), e.n_lines > 0);
    }
    buf_release(&e.last);
    return rc;
}
