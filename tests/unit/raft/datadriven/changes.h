/* Configuration changes as text: "v1 l2 r3 u4" adds voter 1 and learner 2,
 * removes node 3 and updates node 4 [raft-rules TR-6]. */

#ifndef TESTS_UNIT_RAFT_DATADRIVEN_CHANGES_H
#define TESTS_UNIT_RAFT_DATADRIVEN_CHANGES_H

#include "proto/raftpb.h"
#include "src/base/buf.h"

struct changes {
    struct conf_change_single *items;
    size_t n;
};

/* Parse `text` into *c, which changes_release frees. On an error, *c is empty
 * and the message is appended to `out`. */
MUST_CHECK int changes_parse(const char *text, struct changes *c,
                             struct buf *out);
void changes_release(struct changes *c);

#endif /* TESTS_UNIT_RAFT_DATADRIVEN_CHANGES_H */
