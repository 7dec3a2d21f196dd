/* Describes runs for the user: which times and revisions can be restored from
 * them, who their members were, and how large they are. */

#ifndef SRC_ARCHIVE_RESTORABLE_RANGES_H
#define SRC_ARCHIVE_RESTORABLE_RANGES_H

#include "src/archive/timelines.h"
#include "src/os/time_text.h"

/* The range that can be restored from a run. `first` and `last` are revisions,
 * and `from` and `to` are times. */
struct archive_span {
    uint64_t first;
    uint64_t last;
    int64_t from; /* 0 if we can only restore by revision */
    int64_t to;
};

/* Work out which range can be restored from a run, judging by its file names.
 * Returns false if nothing can, because there is no state to start from. */
bool run_span(const struct runs *all, const struct run *run,
              struct archive_span *out);

/* For each run that can be restored by time, append its range as "FROM to
 * TO". */
void runs_print_spans(const struct runs *all, const struct run_set *runs,
                      struct time_zone zone, struct buf *b);

/* Iterate over the members that wrote the run, in order of their ids. Returns
 * the header of the next member after `id`, or NULL at the end. We skip members
 * whose URL is unknown. */
const struct file_head *run_next_member(const struct run *run, uint64_t id);

/* Append a space and the members as ID=URL,... Appends nothing if no URL is
 * known. */
void run_print_members(const struct run *run, struct buf *b);

/* Append a short description of a run. */
void run_print(const struct runs *all, const struct run *run,
               struct time_zone zone, struct buf *b);

/* Return the size of the run's files. */
uint64_t run_bytes(const struct run *run);

#endif /* SRC_ARCHIVE_RESTORABLE_RANGES_H */
