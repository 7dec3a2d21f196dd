/* Shows the progress of long work in a line on stderr, if that is a
 * terminal. */

#ifndef SRC_BACKUP_PROGRESS_BAR_H
#define SRC_BACKUP_PROGRESS_BAR_H

#include "src/base/common.h"

struct progress_bar {
    const char *what; /* such as "reading"; borrowed */
    uint64_t next_ms; /* time of the next update */
    bool is_shown;
};

void progress_bar_begin(struct progress_bar *p, const char *what);

/* Show numbers of `unit`, such as "keys". `total` is 0 if it is unknown. */
void progress_bar_count(struct progress_bar *p, uint64_t done, uint64_t total,
                        const char *unit);

/* Show numbers of bytes, in MiB. */
void progress_bar_show(struct progress_bar *p, uint64_t done, uint64_t total);

/* Remove the progress line from the terminal. */
void progress_bar_end(struct progress_bar *p);

#endif /* SRC_BACKUP_PROGRESS_BAR_H */
