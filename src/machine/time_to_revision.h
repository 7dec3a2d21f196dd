/* Clients can refer to a past state either by revision or by time
 * (src/os/time_text.h). We call both a moment. These functions parse a moment
 * and turn it into a revision.
 *
 * Call moment_find only after the node has applied all entries that the
 * response must include. */

#ifndef SRC_MACHINE_TIME_TO_REVISION_H
#define SRC_MACHINE_TIME_TO_REVISION_H

#include "src/base/common.h"
#include "src/base/err.h"
#include "src/os/time_text.h"

struct raftnode;

#define MOMENT_TEXT_SIZE 22

/* What moment_parse accepts, as the end of an error message. */
#define MOMENT_FORMS                                                           \
    "a revision number, a duration such as 10m, or a time with its zone, "     \
    "such as 14:02Z or 2026-12-21T14:02+01:00"

/* A revision or a time that a client has sent. All fields are 0 if the client
 * has sent neither. */
struct moment {
    uint64_t revision;
    int64_t second; /* seconds since 1970; only valid if is_time */
    bool is_time;
    /* The time is relative to the current time or date, like 10m or 14:02Z. */
    bool follows_clock;
    /* If we did not know the current time when we parsed a relative time, we
     * keep its text here and parse it again later. Otherwise this is empty. */
    char text[MOMENT_TEXT_SIZE];
    struct time_zone zone; /* the time zone that the client used */
};

/* Parse a revision, or a time such as 10m or 14:02Z. Returns false if `text` is
 * neither. That includes a date or a time of day without a zone, because the
 * client's zone may differ from ours.
 *
 * `now` is the current time in seconds since 1970. Pass 0 to have moment_find
 * look up the current time later. */
bool moment_parse(struct bytes text, int64_t now, struct moment *out);

/* Find the revision of the store at the time `m`. Returns
 * ERR_REVISION_COMPACTED if the time is too old, ERR_REVISION_FUTURE if it is
 * in the future, and ERR_TIME_UNCERTAIN if a clock was wrong. If `m` is a
 * revision, *revision is set to it without a check. */
MUST_CHECK int moment_find(const struct moment *m, const struct raftnode *rn,
                           uint64_t *revision);

/* Like moment_find, but for reading keys. If the client gave no moment,
 * *revision is set to the default: 0 for the current state, or the revision
 * that `raftexample view` is showing. */
MUST_CHECK int moment_find_state(const struct moment *m,
                                 const struct raftnode *rn, uint64_t *revision);

/* Explain to the client why a requested time or revision cannot be read.
 * Returns `out`, or NULL if `rc` is an unrelated error. */
#define MOMENT_ERROR_SIZE 320
const char *moment_error(const struct moment *m, const struct raftnode *rn,
                         int rc, char out[MOMENT_ERROR_SIZE]);

#endif /* SRC_MACHINE_TIME_TO_REVISION_H */
