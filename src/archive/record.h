/* The lines of an archive: changes of keys and users as JSON objects, oldest
 * first (docs/formats.md, "Archives"). */

#ifndef SRC_ARCHIVE_RECORD_H
#define SRC_ARCHIVE_RECORD_H

#include "src/base/buf.h"
#include "src/kv/kvstore.h"

/* The revision of a cluster before its first write. */
#define REVISION_OF_NOTHING 1

enum line_kind {
    LINE_PUT,
    LINE_DELETION,
    LINE_USERS, /* all users and roles, as they are from now on */
    LINE_MARK,  /* all changes before this second are in earlier lines */
    LINE_BEGIN, /* only in the old form: earlier changes are missing */
};

struct line {
    enum line_kind kind;
    bool is_followed; /* another change of this revision follows */
    bool is_expired;  /* a deletion by the end of a lease */
    bool is_old;      /* from the old form, which lacks is_expired */
    int64_t second;   /* earliest possible time of the line; 0 if unknown */
    /* Latest possible time of the line; 0 if unknown. */
    int64_t latest;
    uint64_t revision;   /* revision of the store after this line */
    struct bytes by;     /* author of a change; empty if unknown */
    struct kv_pair pair; /* a deletion has only the key */
    struct bytes users;  /* from kvstore_save_users */
    /* Checksum after a LINE_USERS (src/kv/point.h); 0 in the old form. */
    uint64_t sum;
};

static inline bool line_is_change(const struct line *l)
{
    return l->kind == LINE_PUT || l->kind == LINE_DELETION;
}

/* Append the line as JSON, with a newline. */
void line_print(struct buf *b, const struct line *l);

/* What line_parse keeps from line to line. Begin with zeros, and with an
 * initialized buffer. */
struct line_memory {
    struct buf text; /* decoded parts of the last line */
    /* The last time, in its quotes. Most lines repeat it. */
    uint8_t time[sizeof("\"2026-12-22T14:02:07Z\"") - 1];
    int64_t second;
};

/* Parse a line of an archive, without its newline. *out refers to `text`, and
 * to `m` for decoded parts. Returns false if the text has another format. */
bool line_parse(struct bytes text, struct line_memory *m, struct line *out);

/* Convert a line of an archive to bytes and back, to pass it to another thread.
 * line_unpack removes the first line from `in`, or returns false if there is
 * none. *out refers to the memory of `in`. */
void line_pack(struct buf *b, const struct line *l);
bool line_unpack(struct bytes *in, struct line *out);

#endif /* SRC_ARCHIVE_RECORD_H */
