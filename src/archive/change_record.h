/* Parses and prints the lines of archive files. Each line is a JSON object that
 * describes a change to a key or to the users, and the oldest line comes first.
 * The format is described in docs/dev/formats.md, "Archives".
 *
 * "Old format" below means the archives of releases 0.4 and 0.5
 * (legacy_format.h). */

#ifndef SRC_ARCHIVE_CHANGE_RECORD_H
#define SRC_ARCHIVE_CHANGE_RECORD_H

#include "src/base/buf.h"
#include "src/kv/kvstore.h"

/* A new cluster is at this revision until its first write. */
#define REVISION_OF_NOTHING 1

enum line_kind {
    LINE_PUT,
    LINE_DELETION,
    LINE_USERS, /* users or roles changed; has the complete new set */
    /* Not a change, only a timestamp. It promises that every change made before
     * `second` is in an earlier line. */
    LINE_MARK,
    /* In an old-format file, this means that earlier changes are missing.
     * chain_next also returns it each time it starts on a new file. */
    LINE_BEGIN,
};

struct line {
    enum line_kind kind;
    bool is_followed; /* the next change belongs to the same revision */
    bool is_expired;  /* the key was deleted because its lease ended */
    bool is_old;      /* old format, which does not record is_expired */
    /* When the change was made, in seconds since 1970, or 0 if unknown. If a
     * clock was wrong, we only know that it was between `second` and
     * `latest`. */
    int64_t second;
    int64_t latest;
    uint64_t revision;   /* revision of the store after this line */
    struct bytes by;     /* who made the change; empty if unknown */
    struct kv_pair pair; /* for a deletion, only the key is set */
    struct bytes users;  /* users and roles, in kvstore_save_users format */
    /* Checksum of the whole history up to and including this line
     * (src/kv/hash_point.h). Files store it only for LINE_USERS, and the old
     * format does not store it at all. It is 0 if it was not stored. */
    uint64_t sum;
};

static inline bool line_is_change(const struct line *l)
{
    return l->kind == LINE_PUT || l->kind == LINE_DELETION;
}

/* Append the line to `b` as JSON, followed by a newline. */
void line_print(struct buf *b, const struct line *l);

/* State that line_parse keeps between calls. Before the first call, zero the
 * struct and initialize `text`. */
struct line_memory {
    struct buf text; /* strings from the last line that had to be decoded */
    struct buf unescaped; /* lent to the JSON reader of each line */
    /* The last timestamp that we parsed, as quoted text and as a number. Most
     * lines repeat it, so this saves parsing it again. */
    uint8_t time[sizeof("\"2026-12-22T14:02:07Z\"") - 1];
    int64_t second;
};

void line_memory_release(struct line_memory *m);

/* Parse one line into *out. `text` must not include the newline. Returns false
 * if the line is not valid.
 *
 * The strings in *out point into `text` or `m`, so use them before the next
 * call. */
bool line_parse(struct bytes text, struct line_memory *m, struct line *out);

/* Serialize a line for use inside this process, for example to hand it to
 * another thread. line_pack appends the line to `b`. line_unpack takes the
 * first line off `in`, and returns false if `in` is empty. The strings in *out
 * point into `in`. */
void line_pack(struct buf *b, const struct line *l);
bool line_unpack(struct bytes *in, struct line *out);

#endif /* SRC_ARCHIVE_CHANGE_RECORD_H */
