/* What the runs of an archive can restore, and their descriptions for users. */

#ifndef SRC_ARCHIVE_SPANS_H
#define SRC_ARCHIVE_SPANS_H

#include "src/archive/runs.h"
#include "src/os/time_text.h"

/* The moments of a run that can be restored. `first` and `last` are revisions,
 * `from` and `to` are times. */
struct archive_span {
    uint64_t first;
    uint64_t last;
    int64_t from; /* 0 if no second can be restored */
    int64_t to;
};

/* Find the span of a run by the names of its files. Returns false if the run
 * has no state to begin with. */
bool run_span(const struct runs *all, const struct run *run,
              struct archive_span *out);

/* Append "FROM to TO" for each of these runs that has a span of time. */
void runs_print_spans(const struct runs *all, const struct run_set *runs,
                      struct time_zone zone, struct buf *b);

/* Return the head of the member with the lowest id above `id`, or NULL. Skips
 * members without a known URL. */
const struct file_head *run_next_member(const struct run *run, uint64_t id);

/* Append a space and the members as ID=URL,... Appends nothing if no URL is
 * known. */
void run_print_members(const struct run *run, struct buf *b);

/* Append a short description of a run. */
void run_print(const struct runs *all, const struct run *run,
               struct time_zone zone, struct buf *b);

/* Return the size of the run's files. */
uint64_t run_bytes(const struct run *run);

#endif /* SRC_ARCHIVE_SPANS_H */
