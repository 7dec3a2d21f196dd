/* What an archive can restore, and descriptions of its histories for users. */

#ifndef SRC_ARCHIVE_SPANS_H
#define SRC_ARCHIVE_SPANS_H

#include "src/archive/histories.h"

/* A time span that can be restored. `first` and `last` are revisions, `from`
 * and `to` are times. */
struct archive_span {
    uint64_t first;
    uint64_t last;
    uint64_t sum; /* checksum of the last point; 0 if unknown */
    int64_t from; /* 0 if the times of the revisions are unknown */
    int64_t to;
};

struct archive_spans {
    struct archive_span *items; /* sorted */
    size_t n;
    size_t cap;
};

/* Find the time spans that can be restored. Reads few files, and therefore only
 * knows the damage that was found before. If a reader has met some, pass the
 * revision that it reached as `stuck`. Otherwise pass 0. */
void spans_find(struct histories *all, size_t history, uint64_t stuck,
                struct archive_spans *out);
void spans_release(struct archive_spans *s);

/* Append "FROM to TO" for each span of time. */
void spans_print(const struct archive_spans *s, struct time_zone zone,
                 struct buf *b);

/* Return the head of the member with the lowest id above `id`, or NULL. Skips
 * members without a known URL. */
const struct file_head *histories_next_member(const struct histories *all,
                                              size_t history, uint64_t id);

/* Append a space and the members as ID=URL,... Appends nothing if no URL is
 * known. */
void histories_print_members(const struct histories *all, size_t history,
                             struct buf *b);

/* Append a short description of a history. */
void histories_print(struct histories *all, size_t history,
                     struct time_zone zone, struct buf *b);

#endif /* SRC_ARCHIVE_SPANS_H */
