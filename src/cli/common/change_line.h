/* A node sends lists of keys, versions, changes and undo results as one JSON
 * object per line (docs/http-api.md). This parses such a line, which always
 * describes a single key. */

#ifndef SRC_CLI_COMMON_CHANGE_LINE_H
#define SRC_CLI_COMMON_CHANGE_LINE_H

#include "src/base/json.h"

#define CHANGE_LINE_EXPECTED                                                   \
    "an object such as {\"key\":\"/a\",\"value\":\"b\"} is expected"

struct change_line {
    struct buf key;
    struct buf value;
    struct buf before;
    struct buf time; /* 2026-12-22T14:02:30Z */
    struct buf by;
    /* change_line_reset zeroes the fields from here to `problem`. */
    bool has_key;
    bool has_value;
    bool has_before;
    bool has_base64; /* at least one field was base64-encoded */
    bool is_expiry;  /* the key was deleted because its lease expired */
    bool is_kept;    /* undo leaves this key unchanged */
    bool is_leased;  /* the key has or had a lease */
    uint64_t revision;
    uint64_t version;
    uint64_t ttl;     /* in seconds, or 0 if there is none */
    bool has_expired; /* the key's lease has ended */
    char problem[80]; /* what is wrong with the line, or "" */
};

void change_line_init(struct change_line *l);
void change_line_release(struct change_line *l);

/* Forget the last line, but keep its memory. */
void change_line_reset(struct change_line *l);

/* Like text_get_base64, but accept line breaks. The program base64 writes one
 * after every 76 characters. */
bool change_line_get_base64(struct buf *out, struct bytes text);

/* Read a line, and pass its unknown fields to `other`, which may be NULL.
 * Returns false if l->problem is set. */
bool change_line_parse(struct change_line *l, struct bytes text,
                       json_member_cb *other, void *ctx);

/* Like change_line_parse, for the object that comes next in a document. Returns
 * an error if that is not valid JSON. Other mistakes only set l->problem. */
MUST_CHECK int change_line_take(struct change_line *l, struct json_reader *json,
                                json_member_cb *other, void *ctx);

/* Read a line, ignoring unknown fields. Returns false if it is not a JSON
 * object with a key. */
static inline bool change_line_read(struct change_line *l, struct bytes text)
{
    return change_line_parse(l, text, nullptr, nullptr) && l->has_key;
}

#endif /* SRC_CLI_COMMON_CHANGE_LINE_H */
