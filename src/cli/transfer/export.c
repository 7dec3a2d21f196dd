/* `raftexample export` prints keys as JSON lines, in the format of a key
 * listing (docs/http-api.md). With --into, it writes them as files instead
 * (export_folder.h). The keys come from a cluster, an archive or a backup.
 *
 * A busy node aborts a listing if it has to keep too many old versions in
 * memory for it. We then request the remaining keys at the same revision. That
 * works as long as the revision is still in the node's history. */

#include <inttypes.h>

#include "src/base/text.h"
#include "src/cli/commands.h"
#include "src/cli/common/change_line.h"
#include "src/cli/common/key_prefix.h"
#include "src/cli/common/key_text.h"
#include "src/cli/common/progress_line.h"
#include "src/cli/transfer/export_folder.h"
#include "src/cli/transfer/export_output.h"
#include "src/cli/history/changes.h"
#include "src/os/private_stdout.h"

/* Calls `cb` with a JSON line for each key that the command selects. All lines
 * are from one revision. A cluster refuses unless its history contains
 * *position, which it then advances. */
typedef int key_source(const struct command_line *c,
                       struct log_position *position, history_line_cb *cb,
                       void *ctx, struct errmsg *em);

/* --- reading the keys from a cluster --- */

struct exporter {
    history_line_cb *cb;
    void *ctx;
    char at[HISTORY_MOMENT_SIZE]; /* value of X-Revision */
    struct buf last;              /* last line that we have passed on */
    uint64_t n_lines;
    bool can_resume; /* last response had keys and an X-Revision header */
    bool has_cb_failed;
};

static int pass_line(void *ctx, struct bytes line, struct errmsg *em)
{
    struct exporter *e = ctx;
    int rc = e->cb(e->ctx, line, em);

    e->has_cb_failed = rc < 0;
    buf_reset(&e->last);
    buf_append(&e->last, line.data, line.len);
    e->n_lines++;
    return rc;
}

/* Append an X-After header, so that the listing resumes after the key in
 * `line`. Returns false if the line has no key. */
static bool put_after_field(struct buf *fields, struct bytes line)
{
    AUTO(change_line_release) struct change_line l = {};
    bool has_key;

    change_line_init(&l);
    has_key = change_line_read(&l, line);
    if (has_key) {
        buf_append_str(fields, "X-After: {\"key_base64\":\"");
        text_put_base64(fields, buf_bytes(&l.key));
        buf_append_str(fields, "\"}\r\n");
    }
    return has_key;
}

/* Request the keys that we have not passed on yet. */
static int list_remaining(const struct command_line *c, struct exporter *e,
                          struct errmsg *em)
{
    struct http_call call = {
        .method = "GET",
        .field = "X-Revision",
        .on_line = pass_line,
        .ctx = e,
    };
    uint64_t n_before = e->n_lines;
    uint64_t revision = 0;
    struct buf fields = {};
    struct http_answer a;
    int rc;

    e->can_resume = false;
    if (n_before > 0 && !put_after_field(&fields, buf_bytes(&e->last))) {
        return errmsg_text(em, ERR_DAMAGED, CLUSTER_NOT_A_MEMBER, c->to.url);
    }
    buf_append_str(&fields, "Accept: application/x-ndjson\r\n");
    if (c->at != nullptr || n_before > 0) {
        buf_printf(&fields, "X-Revision: %s\r\n", e->at);
    }
    call.fields = buf_cstr(&fields);
    rc = history_call(c, &call, &a, em);
    (void)text_get_u64(buf_bytes(&a.field), UINT64_MAX, &revision);
    if (e->n_lines > n_before && revision > 0) {
        (void)snprintf(e->at, sizeof(e->at), "%" PRIu64, revision);
        e->can_resume = true;
    }
    if (n_before > 0 && a.status == 410 && a.refusal != REFUSAL_ROLLED_BACK) {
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

/* Implements key_source. */
static int list_cluster(const struct command_line *c,
                        struct log_position *position, history_line_cb *cb,
                        void *ctx, struct errmsg *em)
{
    struct exporter e = {.cb = cb, .ctx = ctx};
    struct command_line line = *c;
    int rc = history_moment(&c->to, "--at", c->at, e.at, em);

    if (rc < 0) {
        return rc;
    }
    line.to.position = position; /* also ties e.at to one history */
    do {
        rc = list_remaining(&line, &e, em);
    } while (rc < 0 && e.can_resume && !e.has_cb_failed);
    buf_release(&e.last);
    return rc;
}

/* Implements key_source. */
static int list_archive(const struct command_line *c, struct log_position *,
                        history_line_cb *cb, void *ctx, struct errmsg *em)
{
    return history_list_archive(c, cb, ctx, em);
}

/* --- printing the keys --- */

static int print_line(void *n_keys, struct bytes line, struct errmsg *em)
{
    meter_count(&progress_line, "exporting", ++*(uint64_t *)n_keys, 0, "keys");
    return export_output_line(line, em);
}

static int print_keys(const struct command_line *c, key_source *source,
                      struct errmsg *em)
{
    uint64_t n_keys = 0;
    int rc = private_stdout_ensure(em);

    progress_line_yield_to_output();
    rc = rc < 0 ? rc
                : source(c, &(struct log_position){}, print_line, &n_keys, em);
    progress_line_clear();
    rc = rc < 0 ? rc : export_output_finish(em);
    if (rc == 0) {
        history_explain_empty(nullptr, history_prefix(c), n_keys > 0);
    }
    return rc;
}

/* --- writing the keys as files --- */

struct collector {
    struct key_prefix prefix;
    struct change_line line;
    struct export_folder *f;
    struct buf leased; /* a line for each key that we leave out */
};

static int collect_line(void *collector, struct bytes line, struct errmsg *em)
{
    struct collector *k = collector;
    struct change_line *l = &k->line;

    if (!change_line_read(l, line) || !l->has_value) {
        return errmsg_text(em, ERR_DAMAGED,
                           "the list of keys has a line without a key or a "
                           "value, so nothing was changed");
    }
    struct bytes prefix = key_prefix_of(&k->prefix, buf_bytes(&l->key));

    /* The list for "/" also has the keys that do not begin with a slash. */
    if (prefix.data == nullptr) {
        return 0;
    }
    struct bytes name = {l->key.data + prefix.len, l->key.len - prefix.len};

    k->f->has_any_key = true;
    /* Locks and registrations come and go, and belong to no deployment. */
    if (l->ttl > 0 || l->has_expired) {
        buf_append_str(&k->leased, "no file, because it has a lease: ");
        key_text_put(&k->leased, buf_bytes(&l->key));
        buf_append_byte(&k->leased, '\n');
    } else {
        folder_tree_add_key(&k->f->tree, name, buf_bytes(&l->value));
        meter_count(&progress_line, "reading", k->f->tree.n_keys, 0, "keys");
    }
    return 0;
}

/* If we find no keys, either a deployment has deleted them, or this is not the
 * cluster from which the files are. To find out, we ask again, with the
 * position that the last export has saved. */
static int collect(const struct command_line *c, key_source *source,
                   struct collector *k, struct errmsg *em)
{
    struct export_folder *f = k->f;
    int rc = source(c, &f->position, collect_line, k, em);

    if (rc < 0 || f->tree.n_keys > 0 || c->at != nullptr ||
        f->position.epoch == 0 || f->tree.position.epoch == 0) {
        return rc;
    }
    f->position = f->tree.position;
    buf_reset(&k->leased);
    rc = source(c, &f->position, collect_line, k, em);
    f->is_same_history = rc == 0;
    return rc == 0
               ? 0
               : errmsg_prefix(em, rc,
                               "%s %s, but the files in %s "
                               "stay, because this may not be the cluster "
                               "that they are from",
                               export_folder_why_empty(f), c->prefix, f->path);
}

static void print_result(const struct export_folder *f)
{
    (void)printf("files in %s: %" PRIu64 " written, %" PRIu64
                 " deleted, %" PRIu64 " unchanged\n",
                 f->path, f->n_written, f->n_deleted, f->n_unchanged);
}

static int write_files(const struct command_line *c, key_source *source,
                       struct errmsg *em)
{
    struct export_folder f;
    struct collector k = {.f = &f};
    int rc = export_folder_open(&f, c->into, c->prefix, em);

    key_prefix_init(&k.prefix, c->prefix);
    change_line_init(&k.line);
    rc = rc < 0 ? rc : collect(c, source, &k, em);
    rc = rc < 0 ? rc : export_folder_write(&f, em);
    progress_line_clear();
    (void)fputs(buf_cstr(&k.leased), stderr);
    (void)fputs(buf_cstr(&f.tree.problems), stderr);
    if (rc == 0) {
        print_result(&f);
    }
    buf_release(&k.leased);
    change_line_release(&k.line);
    key_prefix_release(&k.prefix);
    export_folder_close(&f);
    return rc;
}

static int write_folder(const struct command_line *c, key_source *source,
                        struct errmsg *em)
{
    int rc;

    if (c->prefix == nullptr || !text_ends_in(c->prefix, "/")) {
        return errmsg_text(em, ERR_USAGE,
                           "--into needs a prefix that ends in a slash, such "
                           "as %s/",
                           c->prefix == nullptr ? "/config" : c->prefix);
    }
    rc = write_files(c, source, em);
    /* If another export has created the folder meanwhile, we can now wait for
     * our turn there. */
    return rc == ERR_CHANGED ? write_files(c, source, em) : rc;
}

/* --- the command "export" --- */

void export_prepare(const struct command_line *c)
{
    if (c->into == nullptr) {
        export_output_begin();
    }
}

int export_run(const struct command_line *c, struct errmsg *em)
{
    return c->into != nullptr ? write_folder(c, list_cluster, em)
                              : print_keys(c, list_cluster, em);
}

int export_of_archive(const struct command_line *c, struct errmsg *em)
{
    if (c->into != nullptr) {
        return write_folder(c, list_archive, em);
    }
    int rc = print_keys(c, list_archive, em);

    return export_output_is_closed() ? 0 : rc;
}
