/* Shows a progress line on stderr during a long operation. If stderr is not a
 * terminal, we show nothing. */

#ifndef SRC_BACKUP_PROGRESS_BAR_H
#define SRC_BACKUP_PROGRESS_BAR_H

#include "src/base/common.h"

struct progress_bar {
    const char *what; /* such as "reading"; borrowed */
    uint64_t next_ms; /* time of the next update */
    bool is_shown;
};

void progress_bar_begin(struct progress_bar *p, const char *what);

/* Report that `done` of `total` items are finished. `unit` names the items,
 * such as "keys". Pass 0 for `total` if it is unknown. */
void progress_bar_count(struct progress_bar *p, uint64_t done, uint64_t total,
                        const char *unit);

/* Like progress_bar_count, but takes bytes and displays them as MiB. */
void progress_bar_show(struct progress_bar *p, uint64_t done, uint64_t total);

/* Remove the progress line from the terminal. */
void progress_bar_end(struct progress_bar *p);

#endif /* SRC_BACKUP_PROGRESS_BAR_H */
