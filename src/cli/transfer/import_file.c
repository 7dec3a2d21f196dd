/* Parses an export file (see import_file.h). We parse each object as a
 * change_line. Any extra fields tell us whether it came from etcd or Consul,
 * and so which parts we must decode from base64. */

#include "src/cli/transfer/import_file.h"

#include <inttypes.h>

#include "src/backup/packed_formats.h"
#include "src/base/text.h"
#include "src/cli/transfer/export_output.h"
#include "src/server/text_file.h"

#define FOLDER_ADVICE                                                          \
    "; to store a file such as YAML, JSON or .env as it is, import its "       \
    "folder: raftexample import DIR --to /PREFIX/"

enum format {
    FORMAT_OURS,
    FORMAT_CONSUL,
    FORMAT_ETCD,
};

struct reading {
    struct bytes text;
    import_key_cb *cb;
    void *ctx;
    struct import_notes *notes;
    struct errmsg *em;
    struct change_line line;
    uint64_t n_items; /* objects in the current array so far */
    uint64_t n_keys;
    enum format format; /* of all keys so far */
    bool has_values;    /* at least one key had the field "value" */

    /* See note_resemblance. */
    bool is_unlike_consul;
    const uint8_t *encoded_text; /* the first object with text in base64 */
};

/* What we learn from fields that only etcd and Consul write. */
struct foreign {
    struct reading *reading;
    bool is_consul;
    bool is_pair;     /* an element of etcd's "kvs" */
    bool is_response; /* the object around etcd's "kvs" */
    bool has_lease;   /* the field is there, even if it is 0 */
    struct bytes kvs;
    const char *response_field; /* a field that only a response may have */
    struct buf unknown;         /* the first unknown field's name, in quotes */
};

/* Report an error at position `at` in the input. etcdctl writes all keys on one
 * line, so we give the array index as well as the line number. */
static int refuse(const struct reading *g, const uint8_t *at, const char *what,
                  const char *why)
{
    uint64_t line = 1;
    char item[32] = "";

    for (const uint8_t *p = g->text.data; p < at; p++) {
        line += *p == '\n';
    }
    if (g->n_items > 0) {
        (void)snprintf(item, sizeof(item), ", item %" PRIu64, g->n_items);
    }
    return errmsg_text(g->em, ERR_MALFORMED, "line %" PRIu64 "%s: %s%s", line,
                       item, what, why);
}

/* --- one object of an import --- */

/* Return whether `name` is a field that `export`, `watch --json` or Consul
 * writes, but that means nothing for a write. */
static bool is_ignored(struct bytes name)
{
    return text_is(name, "created") || text_is(name, "event") ||
           text_is(name, "namespace") || text_is(name, "partition");
}

static void take_foreign(void *ctx, const struct json_member *m)
{
    struct foreign *f = ctx;
    struct import_notes *notes = f->reading->notes;

    if (text_is(m->name, "flags")) {
        f->is_consul = true;
        notes->n_flags += !text_is(m->value, "0");
    } else if (text_is(m->name, "mod_revision")) {
        f->is_pair = true;
        (void)text_get_u64(m->value, INT64_MAX, &f->reading->line.revision);
    } else if (text_is(m->name, "create_revision")) {
        f->is_pair = true;
    } else if (text_is(m->name, "lease")) {
        f->has_lease = true;
        notes->n_leases += !text_is(m->value, "0");
    } else if (text_is(m->name, "kvs") && !m->is_string) {
        f->is_response = true;
        f->kvs = m->value;
    } else if (text_is(m->name, "header")) {
        f->is_response = true;
    } else if (text_is(m->name, "count")) {
        f->response_field = "count";
    } else if (text_is(m->name, "more")) {
        f->response_field = "more";
        notes->is_partial |= text_is(m->value, "true");
    } else if (!is_ignored(m->name) && f->unknown.len == 0) {
        text_put_quoted(&f->unknown, m->name);
    }
}

/* Decode the base64 text in `b` in place. */
static bool decode(struct buf *b)
{
    AUTO_BUF text = *b;
    bool ok;

    *b = (struct buf){};
    ok = change_line_get_base64(b, buf_bytes(&text));
    return ok;
}

/* Decode the key and value of the current line. Returns an error message, or
 * NULL on success. */
static const char *decode_line(struct reading *g, const struct foreign *f)
{
    struct change_line *l = &g->line;

    if (!l->has_key) {
        return "\"key\" is missing";
    }
    if (f->is_response || (f->has_lease && !f->is_pair)) {
        return "\"lease\", \"header\" and \"kvs\" are only for the output of "
               "etcdctl: to make a key expire, write \"ttl\"";
    }
    g->has_values |= l->has_value;
    if (f->is_pair) { /* etcd leaves out an empty value */
        l->has_value = true;
    }
    if (!l->has_value) {
        return "\"value\" is missing";
    }
    if (f->is_pair && !l->has_base64 &&
        !(decode(&l->key) && decode(&l->value))) {
        return "\"key\" or \"value\" is not base64, although the other fields "
               "are those of etcdctl";
    }
    if (f->is_consul && !f->is_pair && !l->has_base64 && !decode(&l->value)) {
        return "\"value\" is not base64, although \"flags\" marks an export of "
               "Consul";
    }
    return l->key.len == 0 ? "the key is empty" : nullptr;
}

/* The format decides whether a value is base64. If it changes within a file,
 * somebody has probably added a key by hand, and we cannot tell what they
 * meant. Returns an error message, or NULL. */
static const char *check_format(struct reading *g, const struct foreign *f)
{
    enum format format = f->is_pair     ? FORMAT_ETCD
                         : f->is_consul ? FORMAT_CONSUL
                                        : FORMAT_OURS;

    if (g->n_keys++ == 0) {
        g->format = format;
    }
    if (format == g->format) {
        return nullptr;
    }
    if (format == FORMAT_ETCD || g->format == FORMAT_ETCD) {
        return "only some keys have the fields of etcdctl, which mean base64: "
               "put each format into a file of its own";
    }
    return "only some keys have \"flags\", which means Consul's values in "
           "base64: add it to all keys, or put each format into a file of its "
           "own";
}

/* `consul kv import` does not need the field "flags". Without it, such a file
 * is also valid in our format, but we would store its values still encoded. We
 * suspect that if the file is an array, no key begins with a slash, all values
 * are padded base64, and at least one of them decodes to text. */
static void note_resemblance(struct reading *g, const uint8_t *at)
{
    const struct change_line *l = &g->line;
    AUTO_BUF decoded = {};

    g->is_unlike_consul =
        g->is_unlike_consul || g->format != FORMAT_OURS || g->n_items == 0 ||
        l->has_base64 || l->revision > 0 || l->key.data[0] == '/' ||
        !change_line_get_base64(&decoded, buf_bytes(&l->value)) ||
        l->value.len < (decoded.len + 2) / 3 * 4;
    if (g->encoded_text == nullptr && decoded.len > 0 &&
        text_is_utf8(buf_bytes(&decoded))) {
        g->encoded_text = at;
    }
}

static int take_key(struct reading *g, const struct foreign *f,
                    const uint8_t *at)
{
    struct change_line *l = &g->line;
    const char *why = decode_line(g, f);
    int rc;

    why = why != nullptr ? why : check_format(g, f);
    if (why != nullptr) {
        return refuse(g, at, "", why);
    }
    note_resemblance(g, at);
    rc = g->cb(g->ctx, l, g->em);
    return l->problem[0] != '\0' ? refuse(g, at, "", l->problem) : rc;
}

static int read_values(struct reading *g, struct bytes text);

/* Handle the object at `at`, which we have read into g->line and `f`. */
static int take_object(struct reading *g, struct foreign *f, const uint8_t *at)
{
    struct change_line *l = &g->line;
    bool is_first = g->n_keys == 0;
    bool is_key = l->has_key || l->has_value;
    int rc;

    if (f->response_field != nullptr && !f->is_response &&
        f->unknown.len == 0) {
        text_put_quoted(&f->unknown, text_bytes(f->response_field));
    }
    if (l->problem[0] != '\0') {
        rc = refuse(g, at, "", l->problem);
    } else if (f->unknown.len > 0) {
        rc = refuse(g, at, "unknown field ", buf_cstr(&f->unknown));
        (void)errmsg_add_advice(g->em, rc,
                                ": a key has the fields \"key\", \"value\" and "
                                "perhaps \"ttl\"");
    } else if (f->is_response && !is_key && g->n_items == 0) {
        return f->kvs.len == 0 ? 0 : read_values(g, f->kvs);
    } else {
        rc = take_key(g, f, at);
    }
    if (rc < 0 && is_first && !is_key) {
        return errmsg_add_advice(g->em, rc, FOLDER_ADVICE);
    }
    return rc;
}

/* --- sequences and arrays of objects --- */

#define NOT_JSON "invalid JSON: "

/* Refuse the value at `at`, in which `r` has found a syntax error. We clear
 * that error, so that read_values does not report it again. */
static int refuse_syntax(const struct reading *g, struct json_reader *r,
                         const uint8_t *at)
{
    int rc = refuse(g, at, NOT_JSON, r->what);

    r->what = nullptr;
    return rc;
}

/* Refuse the next value, which is not an object. */
static int refuse_other(const struct reading *g, struct json_reader *r)
{
    const uint8_t *at = r->p;
    int rc = json_skip_value(r, nullptr) < 0
                 ? refuse_syntax(g, r, at)
                 : refuse(g, at, "", CHANGE_LINE_EXPECTED);

    return g->n_keys == 0 ? errmsg_add_advice(g->em, rc, FOLDER_ADVICE) : rc;
}

/* Take the next value, which must be an object. This is a json_item_fn. */
static int take_value(struct json_reader *r, void *reading)
{
    struct reading *g = reading;
    struct foreign f = {.reading = g};

    json_skip_space(r);
    const uint8_t *at = r->p;

    g->n_items += r->depth > 0;
    if (at == r->end || *at != '{') {
        return refuse_other(g, r);
    }
    int rc = change_line_take(&g->line, r, take_foreign, &f) < 0
                 ? refuse_syntax(g, r, at)
                 : take_object(g, &f, at);

    buf_release(&f.unknown);
    return rc;
}

/* Skip white space and byte order marks. If several files were concatenated,
 * there can be a mark before each one. */
static void skip_between_values(struct json_reader *r)
{
    json_skip_space(r);
    while (text_starts_with((struct bytes){r->p, (size_t)(r->end - r->p)},
                            TEXT_FILE_MARK)) {
        r->p += strlen(TEXT_FILE_MARK);
        json_skip_space(r);
    }
}

static int read_values(struct reading *g, struct bytes text)
{
    AUTO(json_release) struct json_reader r = {};
    int rc = 0;

    json_init(&r, text, nullptr);
    r.is_strict = true;
    for (skip_between_values(&r); rc == 0 && r.p < r.end;
         skip_between_values(&r)) {
        rc = *r.p == '[' ? json_take_items(&r, "[]", take_value, g)
                         : take_value(&r, g);
        g->n_items = 0;
    }
    if (rc < 0 && r.what != nullptr) {
        rc = refuse(g, r.p, NOT_JSON, r.what);
    }
    return rc;
}

/* --- the whole file --- */

static bool is_text(struct bytes text)
{
    return text_is_utf8(text) && text_find(text, '\0') == nullptr;
}

/* Make sure that g->text is UTF-8. PowerShell writes UTF-16 when you redirect
 * output to a file. We convert that into `copy`, and read the copy instead. */
static int check_encoding(struct reading *g, struct buf *copy)
{
    if (is_text(g->text)) {
        return 0;
    }
    buf_append(copy, g->text.data, g->text.len);
    int rc = text_file_to_utf8("", copy, nullptr);

    g->text = buf_bytes(copy);
    for (struct bytes rest = g->text; rest.len > 0;) {
        struct bytes line = text_cut(&rest, '\n');

        if (!is_text(line)) {
            return refuse(g, line.data, "this is not text in UTF-8: ",
                          "save the file in UTF-8");
        }
    }
    ASSERT(rc == 0); /* or else the loop has found the zero byte */
    return 0;
}

/* The JSON reader would refuse a failed export too, but less clearly. */
static int check_complete(const struct reading *g)
{
    for (struct bytes rest = g->text; rest.len > 0;) {
        struct bytes line = text_cut(&rest, '\n');

        if (text_starts_with(line, EXPORT_BROKEN_LINE)) {
            return refuse(g, line.data, "the file is incomplete: ",
                          "the export that wrote it has failed");
        }
    }
    return 0;
}

static int check_resemblance(const struct reading *g)
{
    if (g->is_unlike_consul || g->encoded_text == nullptr) {
        return 0;
    }
    return refuse(g, g->encoded_text,
                  "the values look like base64, as in a file for Consul: ",
                  "to decode them, import the output of jq 'map(.flags = 0)'; "
                  "to store them as they are, that of jq '.[]'");
}

int import_file_read(struct bytes text, import_key_cb *cb, void *ctx,
                     struct import_notes *notes, struct errmsg *em)
{
    struct reading g = {
        .text = text, .cb = cb, .ctx = ctx, .notes = notes, .em = em};
    const char *packer = packer_of(text);
    struct buf utf8 = {};
    int rc;

    *notes = (struct import_notes){};
    if (text.len == 0) {
        return 0;
    }
    if (packer != nullptr) {
        return refuse(&g, text.data,
                      "unpack this file first: it is packed with ", packer);
    }
    change_line_init(&g.line);
    rc = check_encoding(&g, &utf8);
    rc = rc < 0 ? rc : check_complete(&g);
    rc = rc < 0 || g.text.len == 0 ? rc : read_values(&g, g.text);
    rc = rc < 0 ? rc : check_resemblance(&g);
    change_line_release(&g.line);
    buf_release(&utf8);
    notes->is_consul = g.format == FORMAT_CONSUL;
    notes->lacks_values = g.format == FORMAT_ETCD && !g.has_values;
    return rc;
}
