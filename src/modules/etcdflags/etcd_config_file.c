/* Parses etcd's configuration file (see etcd_config_file.h). libyaml loads the
 * whole document and resolves its aliases, and we then walk through the nodes.
 */

#include "src/modules/etcdflags/etcd_config_file.h"

#include <ctype.h>
#include <inttypes.h>
#include <yaml.h>

#include "src/base/bounds.h"
#include "src/base/buf.h"
#include "src/modules/etcdflags/etcd_flag_values.h"

#define NUMBER_SIZE 32

/* Maximum length of a value. Limiting the file's size is not enough, because a
 * YAML alias can repeat the same text many times. */
#define VALUE_MAX (1 * MiB)

/* YAML's merge key "<<" copies one section into another. We limit the number of
 * merges, because even a short file could ask for millions. */
#define MERGES_MAX 64

struct reader {
    yaml_document_t doc;
    etcd_file_cb *cb;
    void *ctx;
    struct errmsg *em;
    unsigned n_merges;
};

static int refuse_line(struct errmsg *em, const yaml_mark_t *at,
                       const char *why)
{
    return errmsg_text(em, ERR_INVALID, "line %zu: %s", at->line + 1, why);
}

/* --- one value in etcd's configuration file --- */

static bool is_one_of(const char *text, const char *const *words, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        if (strcasecmp(text, words[i]) == 0) {
            return true;
        }
    }
    return false;
}

/* Convert a whole number such as 8_589_934_592, 0x10, 0b11, 017 or 1e4 to
 * decimal digits. Returns false for other text. */
static bool get_number(const char *text, char out[NUMBER_SIZE])
{
    uint64_t v;

    if (!isdigit((unsigned char)text[0]) || strlen(text) >= NUMBER_SIZE) {
        return false;
    }
    if (!etcd_value_number(text, &v)) {
        char *end;
        double d = strtod(text, &end);

        if (text[strspn(text, "0123456789.eE+")] != '\0' || *end != '\0' ||
            d >= 1e18 || d != (double)(uint64_t)d) {
            return false;
        }
        v = (uint64_t)d;
    }
    (void)snprintf(out, NUMBER_SIZE, "%" PRIu64, v);
    return true;
}

/* Append a YAML scalar to `out`, in the form that a flag expects. Unless the
 * value is quoted, we turn `yes` into "true", `null` into nothing, and numbers
 * into decimal. */
static int put_scalar(struct reader *r, const yaml_node_t *node,
                      struct buf *out)
{
    static const char *const none[] = {"", "~", "null"};
    static const char *const yes[] = {"y", "yes", "on", "true"};
    static const char *const no[] = {"n", "no", "off", "false"};
    const char *text = (const char *)node->data.scalar.value;
    size_t len = node->data.scalar.length;
    char number[NUMBER_SIZE];

    if (strlen(text) != len) {
        return refuse_line(r->em, &node->start_mark,
                           "a text with a NUL character");
    }
    if (node->data.scalar.style != YAML_PLAIN_SCALAR_STYLE) {
        /* A YAML block ("|" or ">") ends in newlines, which we strip. */
        while (len > 0 && text[len - 1] == '\n') {
            len--;
        }
        buf_append(out, text, len);
    } else if (is_one_of(text, yes, ARRAY_LEN(yes))) {
        buf_append_str(out, "true");
    } else if (is_one_of(text, no, ARRAY_LEN(no))) {
        buf_append_str(out, "false");
    } else if (!is_one_of(text, none, ARRAY_LEN(none))) {
        buf_append_str(out, get_number(text, number) ? number : text);
    }
    return 0;
}

/* Append a value to `out`. The elements of a list are joined with commas. */
static int put_value(struct reader *r, const yaml_node_t *node, struct buf *out)
{
    int rc = 0;

    if (node->type == YAML_SCALAR_NODE) {
        return put_scalar(r, node, out);
    }
    if (node->type == YAML_MAPPING_NODE) {
        return refuse_line(r->em, &node->start_mark,
                           "a section inside another one is not supported");
    }
    for (const yaml_node_item_t *item = node->data.sequence.items.start;
         item < node->data.sequence.items.top && rc == 0; item++) {
        const yaml_node_t *value = yaml_document_get_node(&r->doc, *item);

        if (value->type != YAML_SCALAR_NODE) {
            return refuse_line(r->em, &value->start_mark,
                               "only text and numbers can be in a list");
        }
        buf_append_str(out, out->len == 0 ? "" : ",");
        rc = put_scalar(r, value, out);
    }
    return rc;
}

/* --- keys in etcd's configuration file --- */

/* Get a key in lower case, because etcd ignores the case of keys. */
static int get_key(struct reader *r, const yaml_node_t *node, struct buf *out)
{
    const char *text = (const char *)node->data.scalar.value;

    if (node->type != YAML_SCALAR_NODE || *text == '\0') {
        return refuse_line(r->em, &node->start_mark,
                           "the name of a key is missing");
    }
    for (; *text != '\0'; text++) {
        buf_append_byte(out, (uint8_t)tolower((unsigned char)*text));
    }
    return 0;
}

static int read_section(struct reader *r, const char *name,
                        const yaml_node_t *section);

static int read_pair(struct reader *r, const char *section,
                     const yaml_node_pair_t *pair)
{
    const yaml_node_t *name = yaml_document_get_node(&r->doc, pair->key);
    const yaml_node_t *value = yaml_document_get_node(&r->doc, pair->value);
    struct errmsg why = {{0}};
    AUTO_BUF key = {};
    AUTO_BUF text = {};
    int rc;

    buf_init(&text, VALUE_MAX);
    rc = get_key(r, name, &key);
    if (rc == 0 && value->type == YAML_MAPPING_NODE && section[0] == '\0') {
        rc = read_section(r, buf_cstr(&key), value);
    } else if (rc == 0) {
        rc = put_value(r, value, &text);
        if (rc == 0 && text.failed) {
            rc =
                refuse_line(r->em, &value->start_mark, "the value is too long");
        }
        if (rc == 0 && text.len > 0) {
            rc = r->cb(r->ctx, section, buf_cstr(&key), buf_cstr(&text), &why);
            rc = rc < 0 ? refuse_line(r->em, &name->start_mark, why.text) : 0;
        }
    }
    return rc;
}

static bool is_merge(struct reader *r, const yaml_node_pair_t *pair)
{
    const yaml_node_t *name = yaml_document_get_node(&r->doc, pair->key);

    return name->type == YAML_SCALAR_NODE &&
           name->data.scalar.style == YAML_PLAIN_SCALAR_STYLE &&
           strcmp((const char *)name->data.scalar.value, "<<") == 0;
}

/* Handle YAML's merge key "<<", which copies other sections into the section
 * `name`. In "<<: [*x, *y]" the keys of x win, so we read the list
 * backwards. */
static int merge(struct reader *r, const char *name, const yaml_node_t *value)
{
    int rc = 0;

    if (++r->n_merges > MERGES_MAX) {
        return refuse_line(r->em, &value->start_mark, "too many \"<<\"");
    }
    if (value->type == YAML_MAPPING_NODE) {
        return read_section(r, name, value);
    }
    if (value->type != YAML_SEQUENCE_NODE) {
        return refuse_line(r->em, &value->start_mark, "\"<<\" needs a section");
    }
    for (const yaml_node_item_t *item = value->data.sequence.items.top;
         item > value->data.sequence.items.start && rc == 0; item--) {
        rc = merge(r, name, yaml_document_get_node(&r->doc, item[-1]));
    }
    return rc;
}

/* Read a section. We handle the merge key "<<" first, so that the keys written
 * in the section itself override the merged ones. */
static int read_section(struct reader *r, const char *name,
                        const yaml_node_t *section)
{
    const yaml_node_pair_t *start = section->data.mapping.pairs.start;
    const yaml_node_pair_t *end = section->data.mapping.pairs.top;
    int rc = 0;

    for (const yaml_node_pair_t *pair = start; pair < end && rc == 0; pair++) {
        if (is_merge(r, pair)) {
            rc = merge(r, name, yaml_document_get_node(&r->doc, pair->value));
        }
    }
    for (const yaml_node_pair_t *pair = start; pair < end && rc == 0; pair++) {
        rc = is_merge(r, pair) ? 0 : read_pair(r, name, pair);
    }
    return rc;
}

/* --- reading etcd's configuration file --- */

/* Refuse tags such as "!name". They are for other programs, for example
 * Ansible's !vault. */
static int check_tags(struct reader *r)
{
    static const char *const known[] = {
        YAML_STR_TAG,  YAML_SEQ_TAG,  YAML_MAP_TAG,  YAML_INT_TAG,
        YAML_BOOL_TAG, YAML_NULL_TAG, YAML_FLOAT_TAG};

    for (const yaml_node_t *n = r->doc.nodes.start; n < r->doc.nodes.top; n++) {
        if (!is_one_of((const char *)n->tag, known, ARRAY_LEN(known))) {
            return refuse_line(r->em, &n->start_mark,
                               "a tag such as \"!name\" is not supported");
        }
    }
    return 0;
}

static int read_document(struct reader *r)
{
    const yaml_node_t *root = yaml_document_get_root_node(&r->doc);
    int rc = root == nullptr ? 0 : check_tags(r);

    if (rc < 0 || root == nullptr ||
        (root->type == YAML_SCALAR_NODE && root->data.scalar.length == 0)) {
        return rc;
    }
    return root->type == YAML_MAPPING_NODE
               ? read_section(r, "", root)
               : refuse_line(r->em, &root->start_mark,
                             "not of the form \"key: value\"");
}

/* Describe a syntax error in `em`. We have to count the lines ourselves,
 * because libyaml only gives a byte offset for an invalid character, and treats
 * the end of the file as an extra line. */
static int explain(const yaml_parser_t *p, struct bytes text, struct errmsg *em)
{
    bool has_offset = p->error == YAML_READER_ERROR;
    size_t end = has_offset ? min_size(p->problem_offset, text.len) : text.len;
    yaml_mark_t at = p->problem_mark;
    size_t line = 0;

    for (size_t i = 0; i < end; i++) {
        line += text.data[i] == '\n';
    }
    at.line = has_offset ? line : min_size(at.line, line);
    ASSERT(p->error != YAML_MEMORY_ERROR);
    return refuse_line(em, &at, p->problem);
}

int etcd_file_read(struct bytes text, etcd_file_cb *cb, void *ctx,
                   struct errmsg *em)
{
    struct reader r = {.cb = cb, .ctx = ctx, .em = em};
    yaml_parser_t parser;
    int rc = yaml_parser_initialize(&parser);

    ASSERT(rc != 0); /* the parser fails only if memory runs out */
    yaml_parser_set_input_string(&parser, text.data, text.len);
    if (yaml_parser_load(&parser, &r.doc) == 0) {
        rc = explain(&parser, text, em);
    } else {
        rc = read_document(&r);
        yaml_document_delete(&r.doc);
    }
    yaml_parser_delete(&parser);
    return rc;
}
