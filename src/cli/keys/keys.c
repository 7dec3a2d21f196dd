/* This file implements the commands get, put, del and ls. See
 * src/client/key_calls.h for how a typed name is matched to a stored key. */

#include <errno.h>
#include <inttypes.h>

#include <uv.h>

#include "httpapi/pair_json.h"
#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/base/size_text.h"
#include "src/base/text.h"
#include "src/cli/commands.h"
#include "src/cli/common/change_line.h"
#include "src/cli/common/executable_mark.h"
#include "src/cli/common/signals.h"
#include "src/cli/common/key_prefix.h"
#include "src/cli/common/key_text.h"
#include "src/cli/common/undo_advice.h"
#include "src/cli/terminal.h"
#include "src/base/json_field.h"
#include "src/client/key_calls.h"
#include "src/client/etcd_detection.h"
#include "src/kv/quota.h"

/* The state of one command, which acts on a single key or on a prefix. */
struct key_command {
    const struct command_line *c;
    struct bytes key;
    const char *shown; /* the key, escaped for use in messages */
    struct buf out;    /* text for stdout */
    bool answer_is_no; /* a key is missing, or a condition is false */
    const char *loss;  /* message about destroyed data, or NULL */
    bool is_for_good;  /* no undo can bring that data back */
    uint64_t revision; /* revision of our write, or 0 if not reported */
    /* The key's name as the cluster stores it, which may be percent-encoded
     * differently. It is empty unless we have looked it up. */
    struct buf stored;
};

/* Warn that our write has destroyed data, and print the command that undoes it.
 * We can include --yes, because undoing this one revision keeps all later
 * writes. A real etcd has no undo, so there we only print the warning. */
static void print_loss(const struct key_command *cmd)
{
    AUTO_BUF b = {};

    if (cmd->revision == 0 || cmd->is_for_good ||
        real_etcd_is_at(&cmd->c->to)) {
        (void)fprintf(stderr, "%s: %s\n", cmd->shown, cmd->loss);
        return;
    }
    undo_advice_begin(&b, cmd->c);
    buf_printf(&b, " --to %" PRIu64 " --until %" PRIu64 " --yes",
               cmd->revision - 1, cmd->revision);
    if (cmd->c->is_prefix) {
        undo_advice_put_prefix(&b, undo_advice_prefix_for(cmd->key));
    } else {
        undo_advice_put_key(&b, cmd->stored.len > 0 ? buf_bytes(&cmd->stored)
                                                    : cmd->key);
    }
    (void)fprintf(stderr, "%s: %s; to undo this, run:\n  %s\n", cmd->shown,
                  cmd->loss, buf_cstr(&b));
}

/* Set up the state for the command's key or prefix, call `run` on it, and print
 * the output. */
static int run_key_command(const struct command_line *c,
                           int (*run)(struct key_command *cmd,
                                      struct errmsg *em),
                           struct errmsg *em)
{
    struct key_command cmd = {.c = c};
    struct buf key = {};
    struct buf shown = {};
    int rc;

    key_text_get(&key, c->prefix != nullptr ? c->prefix : "");
    cmd.key = buf_bytes(&key);
    key_text_put(&shown, cmd.key);
    cmd.shown = buf_cstr(&shown);
    rc = run(&cmd, em);
    bool has_loss = rc == 0 && cmd.loss != nullptr;

    rc = rc < 0 ? rc : key_text_print(&cmd.out, em);
    if (has_loss) {
        print_loss(&cmd);
    }
    interruption_allow(); /* delete_keys has deferred the signals */
    buf_release(&key);
    buf_release(&shown);
    buf_release(&cmd.out);
    buf_release(&cmd.stored);
    if (cmd.answer_is_no && c->exit_code) {
        return ERR_ANSWER_IS_NO;
    }
    return terminal_allow_closed_pipe(rc);
}

/* Refuse an empty key, which usually comes from an unset shell variable. */
static int check_key(const struct key_command *cmd, struct errmsg *em)
{
    return cmd->key.len > 0 ? 0
                            : errmsg_text(em, ERR_USAGE, "the key is empty");
}

/* Report that a key does not exist. `how` is "" for a single key, or "that
 * begins with " for a prefix. curl users may expect config/a to mean /config/a,
 * so we add a hint about the slash. */
static int report_missing(struct key_command *cmd, const char *how,
                          struct errmsg *em)
{
    bool lacks_slash = cmd->key.data[0] != '/' && cmd->shown[0] != '$';

    cmd->answer_is_no = true;
    return errmsg_text(
        em, ERR_NOT_FOUND, "there is no key %s%s%s%s", how, cmd->shown,
        lacks_slash ? "; if the key begins with a slash, use /" : "",
        lacks_slash ? cmd->shown : "");
}

/* --- reading keys --- */

static void put_found(struct key_command *cmd, const Etcd__KeyValue *kv)
{
    struct bytes value = {kv->value.data, kv->value.len};
    struct buf json = {};

    if (cmd->c->json) {
        pair_json_put(&json,
                      &(struct kv_pair){
                          .key = {kv->key.data, kv->key.len},
                          .value = value,
                          .numbers = {.mod = (uint64_t)kv->mod_revision,
                                      .created = (uint64_t)kv->create_revision,
                                      .version = (uint64_t)kv->version}},
                      true);
        key_text_put_json(&cmd->out, buf_bytes(&json));
        buf_release(&json);
    } else if (uv_guess_handle(1) != UV_TTY) {
        buf_append(&cmd->out, value.data, value.len);
    } else {
        key_text_put_value(&cmd->out, value);
        if (value.len > 0 && value.data[value.len - 1] != '\n') {
            buf_append_byte(&cmd->out, '\n');
        }
    }
}

static int get_key(struct key_command *cmd, struct errmsg *em)
{
    Etcd__RangeResponse *r;
    int rc = check_key(cmd, em);

    rc = rc < 0 ? rc : key_get(&cmd->c->to, cmd->key, &r, em);
    if (rc < 0) {
        return rc;
    }
    if (r == nullptr) {
        return report_missing(cmd, "", em);
    }
    put_found(cmd, r->kvs[0]);
    cluster_free(r);
    return 0;
}

int get_run(const struct command_line *c, struct errmsg *em)
{
    return run_key_command(c, get_key, em);
}

/* --- listing keys and folders --- */

/* The state of `ls`. Keys arrive in sorted order, so we can add up one folder
 * at a time. */
struct listing {
    struct key_command *cmd;
    struct change_line line;
    bool has_size;     /* false unless we have asked for sizes */
    uint64_t size;     /* length of the value of `line` */
    size_t depth;      /* slashes in the prefix, not counting a leading one */
    struct buf *table; /* receives a row for each folder */
    bool has_rows;
    struct buf name; /* current folder, or a key outside any folder */
    bool is_folder;
    uint64_t n_keys;
    uint64_t bytes;
};

static void take_size(void *ctx, const struct json_member *m)
{
    struct listing *l = ctx;

    if (text_is(m->name, "size")) {
        l->has_size = text_get_u64(m->value, UINT64_MAX, &l->size);
    }
}

/* Finish the table row for l->name. A key that is not in a folder gets a row
 * only with --folders. */
static void end_row(struct listing *l)
{
    const struct command_line *c = l->cmd->c;
    struct buf json = {};

    if (l->n_keys > 0 && c->json) {
        pair_json_put_member(&json, '{', l->is_folder ? "folder" : "key",
                             buf_bytes(&l->name));
        buf_printf(&json, ",\"keys\":%" PRIu64 ",\"bytes\":%" PRIu64 "}",
                   l->n_keys, l->bytes);
        key_text_put_json(l->table, buf_bytes(&json));
        buf_release(&json);
    } else if (l->n_keys > 0 && (l->is_folder || c->folders)) {
        if (!l->has_rows) {
            buf_printf(l->table, "%sSIZE          KEYS       NAME\n",
                       c->folders ? "" : "\n");
        }
        l->has_rows = true;
        buf_printf(l->table, "%-12s  %-9" PRIu64 "  ",
                   size_text_of(l->bytes).text, l->n_keys);
        key_text_put(l->table, buf_bytes(&l->name));
        buf_append_byte(l->table, '\n');
    }
    l->n_keys = l->bytes = 0;
}

/* Add a key to its folder's totals. We find the folder name by counting slashes
 * rather than bytes, because the key may percent-encode the prefix
 * differently. */
static void add_to_row(struct listing *l, struct bytes key)
{
    struct bytes name = {key.data, 1};
    size_t depth = 0;

    while (name.len < key.len && depth <= l->depth) {
        depth += key.data[name.len++] == '/';
    }
    if (key_compare(name, buf_bytes(&l->name)) != 0) {
        end_row(l);
        buf_reset(&l->name);
        buf_append(&l->name, name.data, name.len);
        l->is_folder = depth > l->depth;
    }
    l->n_keys++;
    l->bytes += key.len + l->size;
}

static int list_key(void *ctx, struct bytes text, struct errmsg *em)
{
    struct listing *l = ctx;
    const struct command_line *c = l->cmd->c;
    struct buf *out = &l->cmd->out;

    if (!change_line_parse(&l->line, text, take_size, l) ||
        l->line.key.len == 0) {
        return errmsg_text(em, ERR_MALFORMED,
                           "%s did not send keys; " CLUSTER_OTHER_URL,
                           c->to.url);
    }
    if (l->has_size) {
        add_to_row(l, buf_bytes(&l->line.key));
    }
    if (!c->folders && c->json) {
        key_text_put_json(out, text);
    } else if (!c->folders) {
        key_text_put(out, buf_bytes(&l->line.key));
        buf_append_byte(out, '\n');
    }
    return out->len < 16 * KiB ? 0 : key_text_print(out, em);
}

/* Report that there were no keys to list. This is an error only with
 * --exit-code. */
static int report_empty_list(struct key_command *cmd, struct errmsg *em)
{
    int rc = cmd->key.len > 0
                 ? report_missing(cmd, "that begins with ", em)
                 : errmsg_text(em, ERR_NOT_FOUND, "there are no keys");

    cmd->answer_is_no = true;
    if (cmd->c->exit_code) {
        return rc;
    }
    if (cmd->key.len > 0) {
        (void)fprintf(stderr, "%s\n", em->text);
    }
    return 0;
}

/* We search for "*", because a search returns the keys without their values. */
#define LIST_FIELDS "Accept: application/x-ndjson\r\nX-Search: *\r\n"

/* List the key whose name was typed, if it exists and we may read it. Returns 1
 * if we have listed it. */
static int list_only_key(struct listing *l, bool has_sizes, struct errmsg *em)
{
    Etcd__RangeResponse *r;
    AUTO_BUF line = {};
    int rc = key_get(&l->cmd->c->to, l->cmd->key, &r, em);

    if (rc < 0 || r == nullptr) {
        return rc == ERR_PERMISSION_DENIED ? 0 : rc;
    }
    const Etcd__KeyValue *kv = r->kvs[0];

    pair_json_put_member(&line, '{', "key",
                         (struct bytes){kv->key.data, kv->key.len});
    buf_printf(&line, ",\"revision\":%" PRIi64, kv->mod_revision);
    buf_printf(&line, has_sizes ? ",\"size\":%zu}" : "}", kv->value.len);
    rc = list_key(l, buf_bytes(&line), em);
    cluster_free(r);
    return rc < 0 ? rc : 1;
}

/* The right for /web does not cover /webhooks, so the cluster refuses to list
 * the prefix /web. Its user can only mean the key and the folder of that name.
 */
static int list_name(struct listing *l, bool has_sizes, struct http_call call,
                     struct http_answer *a, struct errmsg *em)
{
    int n_listed = list_only_key(l, has_sizes, em);
    AUTO_BUF folder = {};

    buf_append(&folder, l->cmd->key.data, l->cmd->key.len);
    buf_append_byte(&folder, '/');
    http_answer_release(a);
    int rc = key_call_prefix(&l->cmd->c->to, buf_bytes(&folder), call, a, em);

    a->has_body |= n_listed > 0;
    return n_listed < 0 ? n_listed : rc;
}

static int list_keys(struct key_command *cmd, struct errmsg *em)
{
    const struct command_line *c = cmd->c;
    /* A script gets only the keys, unless it asks for sizes with --folders. */
    bool has_sizes = c->folders || (!c->json && uv_guess_handle(1) == UV_TTY);
    AUTO_BUF after = {}; /* folder rows, printed after the keys */
    struct listing l = {.cmd = cmd, .table = c->folders ? &cmd->out : &after};
    const struct http_call call = {
        .method = "GET",
        .fields = has_sizes ? LIST_FIELDS "X-Sizes: true\r\n" : LIST_FIELDS,
        .success = SUCCESS_LIST,
        .on_line = list_key,
        .ctx = &l};
    struct http_answer a;
    int rc;

    for (size_t i = 1; i < cmd->key.len; i++) {
        l.depth += cmd->key.data[i] == '/';
    }
    change_line_init(&l.line);
    rc = key_call_prefix(&c->to, cmd->key, call, &a, em);
    if (rc == ERR_PERMISSION_DENIED && cmd->key.len > 0 &&
        cmd->key.data[cmd->key.len - 1] != '/') {
        rc = list_name(&l, has_sizes, call, &a, em);
    }
    if (rc == 0 && !a.has_body) {
        rc = report_empty_list(cmd, em);
    }
    end_row(&l);
    buf_append(&cmd->out, after.data, after.len);
    http_answer_release(&a);
    change_line_release(&l.line);
    buf_release(&l.name);
    return rc;
}

int ls_run(const struct command_line *c, struct errmsg *em)
{
    return run_key_command(c, list_keys, em);
}

/* --- writing and deleting one key --- */

/* Set the key, the TTL and the condition of a write. */
static int begin_write(const struct key_command *cmd, struct key_write *w,
                       struct errmsg *em)
{
    const struct command_line *c = cmd->c;

    w->key = cmd->key;
    w->ttl_s = c->ttl_s;
    w->if_revision = c->if_revision;
    w->has_condition = c->if_missing || c->if_revision != 0;
    if (c->if_missing && c->if_revision != 0) {
        return errmsg_text(em, ERR_USAGE,
                           "--if-missing and --if-revision contradict each "
                           "other: leave out one of the two");
    }
    return check_key(cmd, em);
}

static int refuse_lease(const struct key_command *cmd, enum key_lease lease,
                        struct errmsg *em)
{
    if (lease == KEY_HELD) {
        return errmsg_text(
            em, ERR_REFUSED,
            "%s has the lease of another client, such as a lock or a "
            "registration, and was not "
            "changed: stop that client, or delete the key first",
            cmd->shown);
    }
    return errmsg_text(
        em, ERR_REFUSED,
        "%s has a TTL, and was not changed: add --ttl, or delete "
        "the key first if it should stay for good",
        cmd->shown);
}

static int finish_write(struct key_command *cmd, const struct key_write *w,
                        struct errmsg *em)
{
    struct key_change change;
    int rc = w->is_deletion ? key_write(&cmd->c->to, w, &change, em)
                            : key_put(&cmd->c->to, w, &change, em);

    cmd->revision = change.revision;
    if (change.obstacle != KEY_FREE) {
        return refuse_lease(cmd, change.obstacle, em);
    }
    cmd->answer_is_no = rc == ERR_CHANGED;
    if (rc == ERR_CHANGED && w->if_revision == 0) {
        return errmsg_text(em, rc, "%s exists already, and was not changed",
                           cmd->shown);
    }
    if (rc == ERR_CHANGED) {
        return errmsg_text(em, rc,
                           "%s does not have revision %" PRIu64
                           ", and was not changed: read it again",
                           cmd->shown, w->if_revision);
    }
    if (rc == 0 && change.n_keys == 0) {
        return report_missing(cmd, "", em);
    }
    buf_printf(&cmd->out, "%s is %s", cmd->shown,
               w->is_deletion ? "deleted" : "written");
    if (change.revision > 0) {
        buf_printf(&cmd->out, " at revision %" PRIu64, change.revision);
    }
    buf_append_byte(&cmd->out, '\n');
    return rc;
}

static int read_stdin(struct buf *b, struct errmsg *em)
{
    uint8_t piece[16 * KiB];
    size_t n;

    while (!b->failed && (n = fread(piece, 1, sizeof(piece), stdin)) > 0) {
        buf_append(b, piece, n);
    }
    if (b->failed) {
        return errmsg_set(em, ERR_TOO_LARGE, "the value");
    }
    if (ferror(stdin)) {
        return errmsg_set(em, -errno, "read stdin");
    }
    /* Empty input usually comes from an unset variable, or from a command in a
     * pipeline that has failed. */
    return b->len > 0 ? 0
                      : errmsg_text(em, ERR_REFUSED,
                                    "the input is empty, so nothing was "
                                    "written: to write an empty value, give "
                                    "\"\" after the key");
}

/* We are about to write the value "", which may be an unset variable in quotes.
 * Return a warning if that may erase an existing value, or else NULL. */
static const char *loss_by_empty_value(struct key_command *cmd)
{
    Etcd__RangeResponse *r;
    struct errmsg why;
    bool has_value;

    if (key_get(&cmd->c->to, cmd->key, &r, &why) < 0) {
        /* We may have permission to write the key but not to read it. */
        return "the value is now empty";
    }
    if (r == nullptr) {
        return nullptr;
    }
    has_value = r->kvs[0]->value.len > 0;
    buf_append(&cmd->stored, r->kvs[0]->key.data, r->kvs[0]->key.len);
    cluster_free(r);
    return has_value ? "the new value is empty, so the old value is erased"
                     : nullptr;
}

static int put_key(struct key_command *cmd, struct errmsg *em)
{
    const char *word = cmd->c->words[2];
    struct key_write w = {.is_deletion = false};
    AUTO_BUF value = {};
    int rc = begin_write(cmd, &w, em);

    buf_init(&value, VALUE_SIZE_LIMIT);
    if (rc == 0 && word == nullptr && uv_guess_handle(0) == UV_TTY) {
        rc = errmsg_text(em, ERR_USAGE,
                         "the value is missing: add it, or - to type it");
    } else if (rc == 0 && (word == nullptr || strcmp(word, "-") == 0)) {
        rc = read_stdin(&value, em);
        w.value = buf_bytes(&value);
    } else if (rc == 0) {
        w.value = text_bytes(word);
    }
    if (rc == 0 && w.value.len == 0 && !cmd->c->if_missing) {
        cmd->loss = loss_by_empty_value(cmd);
        cmd->is_for_good = w.ttl_s > 0; /* undo leaves such a key alone */
    }
    rc = rc < 0 ? rc : finish_write(cmd, &w, em);
    if (rc == 0 && cmd->key.data[0] != '/' && uv_guess_handle(2) == UV_TTY) {
        (void)fputs("note: curl finds only keys that begin with a slash\n",
                    stderr);
    }
    return rc;
}

int put_run(const struct command_line *c, struct errmsg *em)
{
    return run_key_command(c, put_key, em);
}

static int delete_key(struct key_command *cmd, struct errmsg *em)
{
    struct key_write w = {.is_deletion = true, .mark_suffix = FOLDER_MARK};
    int rc = begin_write(cmd, &w, em);

    rc = rc < 0 ? rc : finish_write(cmd, &w, em);
    if (rc == ERR_NOT_FOUND && cmd->key.data[cmd->key.len - 1] == '/') {
        (void)errmsg_text(em, rc,
                          "there is no key %s: to delete all keys that begin "
                          "with it, add --prefix",
                          cmd->shown);
    }
    return rc;
}

/* --- deleting all keys with a prefix --- */

/* Check the arguments, and replace KEY_PREFIX_ALL by the prefix that it stands
 * for. */
static int take_prefix(struct key_command *cmd, struct errmsg *em)
{
    const struct command_line *c = cmd->c;
    bool asks = !c->yes && uv_guess_handle(0) == UV_TTY;

    if (c->if_revision != 0) {
        return errmsg_text(em, ERR_USAGE,
                           "--if-revision works only for a single key");
    }
    if (text_is(cmd->key, "/") && !asks) {
        return errmsg_text(
            em, ERR_USAGE,
            "/ alone may come from an empty variable, so nothing was "
            "deleted: for all keys, write '" KEY_PREFIX_ALL "'");
    }
    if (c->prefix != nullptr && strcmp(c->prefix, KEY_PREFIX_ALL) == 0) {
        cmd->shown = "/";
        cmd->key = text_bytes("/");
    }
    return check_key(cmd, em);
}

/* An undo cannot bring back everything after `del --prefix`. It leaves out the
 * keys that had a lease. It also needs the deleted values, which the cluster
 * drops within seconds if they exceed its history. To find out what would be
 * lost, we list the keys with a search, which sends their sizes in place of
 * their values. */

struct deletion_loss {
    uint64_t n_leased;
    struct buf leased; /* a line for each of the first keys with a lease */
    uint64_t bytes;    /* of all keys, counted as for --max-data */
    uint64_t limit;    /* an undo can bring back this many bytes */
};

static constexpr uint64_t NAMED_MAX = 20;

struct search {
    struct deletion_loss *loss;
    struct change_line line;
};

static int count_key(void *ctx, struct bytes text, struct errmsg *em)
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

/* Look at the keys that begin with `prefix`. A real etcd and members of 0.9
 * tell us of no leases and no limit. Release out->leased in any case. */
static int find_deletion_loss(const struct endpoint *to, struct bytes prefix,
                              struct deletion_loss *out, struct errmsg *em)
{
    struct search s = {.loss = out};
    const struct http_call call = {
        .method = "GET",
        .fields =
            "Accept: application/x-ndjson\r\nX-Search: *\r\nX-Sizes: true\r\n",
        .field = "X-Undo-Limit",
        .success = SUCCESS_LIST,
        .on_line = count_key,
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

/* Print to stderr which keys have a lease, if any do. */
static void print_leased(const struct deletion_loss *loss)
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

/* Tell the user what an undo of the deletion of `n` keys would not bring back.
 * A script expects an undo, so we refuse if the keys are too large for one. */
static int check_undo(struct key_command *cmd, uint64_t n, struct errmsg *em)
{
    struct deletion_loss loss;
    int rc = find_deletion_loss(&cmd->c->to, cmd->key, &loss, em);
    bool is_too_large = loss.bytes > loss.limit && loss.n_leased < n;

    cmd->is_for_good = is_too_large || loss.n_leased >= n;
    if (rc == 0 && is_too_large) {
        (void)fprintf(
            stderr,
            "this deletion cannot be undone: the keys take %s, and the "
            "history has room for %s\n",
            size_text_of(loss.bytes).text, size_text_of(loss.limit).text);
    } else if (rc == 0) {
        print_leased(&loss);
    }
    buf_release(&loss.leased);
    if (rc == 0 && is_too_large && cmd->c->yes) {
        return errmsg_text(em, ERR_REFUSED,
                           "no keys were deleted: export them if you may need "
                           "them, and then add --no-undo");
    }
    return rc;
}

static int confirm_deletion(const struct key_command *cmd, uint64_t n,
                            struct errmsg *em)
{
    const char *keys = n == 1 ? "key that begins" : "keys that begin";
    struct errmsg question;

    if (uv_guess_handle(0) != UV_TTY) {
        return errmsg_text(em, ERR_REFUSED,
                           "there is no terminal to ask for confirmation: add "
                           "--yes to delete %" PRIu64 " %s with %s",
                           n, keys, cmd->shown);
    }
    (void)errmsg_text(&question, 0, "delete %" PRIu64 " %s with %s", n, keys,
                      cmd->shown);
    return terminal_confirm(question.text)
               ? 0
               : errmsg_text(em, ERR_REFUSED,
                             "cancelled: no keys were deleted");
}

static int delete_keys(struct key_command *cmd, struct errmsg *em)
{
    const struct command_line *c = cmd->c;
    struct key_change change;
    struct key_count count;
    int rc = take_prefix(cmd, em);

    rc = rc < 0 ? rc : key_count(&c->to, cmd->key, &count, em);
    if (rc == 0 && count.n_keys == 0) {
        return report_missing(cmd, "that begins with ", em);
    }
    cmd->is_for_good = c->no_undo;
    if (rc == 0 && !c->no_undo) {
        rc = check_undo(cmd, count.n_keys, em);
    }
    if (rc == 0 && !c->yes) {
        rc = confirm_deletion(cmd, count.n_keys, em);
    }
    interruption_defer(); /* until we have printed the undo */
    rc = rc < 0 ? rc
                : key_delete_counted(&c->to, cmd->key, &count, !c->yes, &change,
                                     em);
    if (rc == 0 && change.n_keys > 0) {
        cmd->loss = "all keys with this prefix are deleted";
        cmd->revision = change.revision;
    }
    if (rc == 0) {
        buf_printf(&cmd->out,
                   "%" PRIu64 " %s deleted at revision %" PRIu64 "\n",
                   change.n_keys, change.n_keys == 1 ? "key is" : "keys are",
                   change.revision);
    }
    return rc != ERR_CHANGED
               ? rc
               : errmsg_text(
                     em, rc,
                     "some of the keys were written after they were "
                     "counted, so none were deleted: repeat the command");
}

int del_run(const struct command_line *c, struct errmsg *em)
{
    return run_key_command(c, c->is_prefix ? delete_keys : delete_key, em);
}
