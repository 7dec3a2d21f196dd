/* Parses an export file (see import_file.h). We parse each object as a
 * change_line. Any extra fields tell us whether it came from etcd or Consul,
 * and so which parts we must decode from base64. */

#include "src/cli/copies/import_file.h"

#include <inttypes.h>

#include "src/backup/packer.h"
#include "src/base/text.h"
#include "src/cli/common/change_text.h"
#include "src/server/text_file.h"

#define BYTE_ORDER_MARK "\xef\xbb\xbf" /* written by programs on Windows */

struct reading {
    struct bytes text;
    import_key_cb *cb;
    void *ctx;
    struct import_notes *notes;
    struct errmsg *em;
    struct change_line line;
    uint64_t n_items;     /* objects in the current array so far */
    uint64_t n_pairs;     /* keys in etcd's format so far */
    bool has_pair_values; /* at least one of those keys had a value */
};

/* What we learn from fields that only etcd and Consul write. */
struct foreign {
    struct reading *reading;
    bool is_consul;
    bool is_pair;     /* an element of etcd's "kvs" */
    bool is_response; /* the object around etcd's "kvs" */
    struct bytes kvs;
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
        notes->n_leases += !text_is(m->value, "0");
    } else if (text_is(m->name, "kvs") && !m->is_string) {
        f->is_response = true;
        f->kvs = m->value;
    } else if (text_is(m->name, "header")) {
        f->is_response = true;
    } else if (text_is(m->name, "more")) {
        notes->is_partial |= text_is(m->value, "true");
    } else if (text_is(m->name, "created")) {
        /* Our exports have this field, but a write cannot choose it. */
    } else if (!f->is_response || !text_is(m->name, "count")) {
        change_text_add_name(notes->unknown, sizeof(notes->unknown), m->name);
    }
}

/* Decode the base64 text in `b` in place. */
static bool decode(struct buf *b)
{
    struct buf text = *b;
    bool ok;

    *b = (struct buf){0};
    ok = text_get_base64(b, buf_bytes(&text));
    buf_release(&text);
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
    if (f->is_pair) { /* etcd leaves out an empty value */
        g->n_pairs++;
        g->has_pair_values |= l->has_value;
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
    return l->key.len == 0 ? "the key is empty" : NULL;
}

static int read_values(struct reading *g, struct bytes text);

static int take_object(struct reading *g, struct bytes text)
{
    struct change_line *l = &g->line;
    struct foreign f = {.reading = g};
    const char *why;
    int rc;

    if (!change_line_parse(l, text, take_foreign, &f)) {
        return refuse(g, text.data, "", l->problem);
    }
    if (f.is_response && !l->has_key && !l->has_value && g->n_items == 0) {
        return f.kvs.len == 0 ? 0 : read_values(g, f.kvs);
    }
    why = decode_line(g, &f);
    if (why != NULL) {
        return refuse(g, text.data, "", why);
    }
    rc = g->cb(g->ctx, l, g->em);
    return l->problem[0] != '\0' ? refuse(g, text.data, "", l->problem) : rc;
}

/* --- sequences and arrays of objects --- */

#define NOT_JSON "invalid JSON: "

/* Take the next value, which must be an object. This is a json_item_fn. */
static int take_value(struct json_reader *r, void *reading)
{
    struct reading *g = reading;
    const uint8_t *at;

    json_skip_space(r);
    at = r->p;
    g->n_items += r->depth > 0;
    if (json_skip_value(r, NULL) < 0) {
        const char *why = r->what;

        r->what = NULL;
        return refuse(g, at, NOT_JSON, why);
    }
    return take_object(g, (struct bytes){at, (size_t)(r->p - at)});
}

/* Skip white space and byte order marks. If several files were concatenated,
 * there can be a mark before each one. */
static void skip_between_values(struct json_reader *r)
{
    json_skip_space(r);
    while (text_starts_with((struct bytes){r->p, (size_t)(r->end - r->p)},
                            BYTE_ORDER_MARK)) {
        r->p += strlen(BYTE_ORDER_MARK);
        json_skip_space(r);
    }
}

static int read_values(struct reading *g, struct bytes text)
{
    struct json_reader r;
    int rc = 0;

    json_init(&r, text, NULL);
    r.is_strict = true;
    for (skip_between_values(&r); rc == 0 && r.p < r.end;
         skip_between_values(&r)) {
        rc = *r.p == '[' ? json_take_items(&r, "[]", take_value, g)
                         : take_value(&r, g);
        g->n_items = 0;
    }
    if (rc < 0 && r.what != NULL) {
        rc = refuse(g, r.p, NOT_JSON, r.what);
    }
    json_release(&r);
    return rc;
}

/* PowerShell writes UTF-16 when you redirect output to a file. We convert such
 * a text into `utf8`, and read that instead. JSON begins with an ASCII
 * character, so a 0 byte shows the byte order even if there is no mark. */
static int convert_if_utf16(struct reading *g, struct buf *utf8)
{
    struct bytes text = g->text;

    if (text.len < 2) {
        return 0;
    }
    bool is_little = text_starts_with(text, "\xff\xfe") || text.data[1] == 0;
    bool is_big = text_starts_with(text, "\xfe\xff") || text.data[0] == 0;

    if (!is_little && !is_big) {
        return 0;
    }
    if (!text_file_from_utf16(text, is_little, utf8) ||
        memchr(utf8->data, 0, utf8->len) != NULL) {
        return refuse(g, text.data, "save the file in UTF-8: ",
                      "it begins like UTF-16, but is damaged or has another "
                      "encoding");
    }
    g->text = buf_bytes(utf8);
    return 0;
}

int import_file_read(struct bytes text, import_key_cb *cb, void *ctx,
                     struct import_notes *notes, struct errmsg *em)
{
    struct reading g = {
        .text = text, .cb = cb, .ctx = ctx, .notes = notes, .em = em};
    const char *packer = packer_of(text);
    struct buf utf8 = {0};
    int rc;

    *notes = (struct import_notes){0};
    if (text.len == 0) {
        return 0;
    }
    if (packer != NULL) {
        return refuse(&g, text.data,
                      "unpack this file first: it is packed with ", packer);
    }
    change_line_init(&g.line);
    rc = convert_if_utf16(&g, &utf8);
    rc = rc < 0 ? rc : read_values(&g, g.text);
    change_line_release(&g.line);
    buf_release(&utf8);
    notes->lacks_values = g.n_pairs > 0 && !g.has_pair_values;
    return rc;
}
