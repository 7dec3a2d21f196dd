/* Writes a verdict (diagnosis.h) as JSON for the web pages, which only display
 * it. A node serves it as the field "verdict" of these documents:
 *
 * - At the client port, GET / with the Accept header CLUSTER_PAGE_TYPE.
 * - At the peer port and the metrics port, GET /status?verdict. That document
 *   has no other fields to rely on.
 *
 * A node that is waiting serves both too, with status 503. It also serves the
 * HTML of the pages then.
 *
 *    {"severity":"warn",
 *     "headline":"Member b is fetching its data",
 *     "detail":"It has 80.0 MiB of 170.0 MiB. Writes stop if a voter fails.",
 *     "progress":{"done":83886080,"total":178257920},
 *     "members":[
 *       {"id":"4","name":"b","role":"learner","is_self":false,
 *        "state":"catching-up","severity":"warn",
 *        "text":"fetching its data, 80.0 MiB of 170.0 MiB",
 *        "safe_to_restart":true,"progress":{"done":83886080,"total":178257920},
 *        "lag":null,"peer_url":URL,"version":"0.9.0","client_url":URL}],
 *     "advice":[{"text":"Start b on its machine.","command":"systemctl ..."}],
 *     "warnings":[{"code":"backup_old","text":"members a, c: ...",
 *                  "remedy":"run raftexample backup"}],
 *     "store":{"severity":"good","bytes":1024,"limit":4096,
 *              "text":"3 keys, 25 % of the limit."},
 *     "protection":{"severity":"warn","archive":"no archive",
 *                   "backup":"no backup",
 *                   "text":"no archive, and no backup.",
 *                   "advice":"If all disks are lost, so is the data. ..."}}
 *
 * - A `severity` is "good", "warn", "bad" or "unknown". That of the headline is
 *   "good" only if `raftexample status` exits with 0. It is "unknown" while
 *   answers are outstanding, as in the first moment after a page was opened.
 * - `headline` has no full stop. `detail` is whole sentences, or "".
 * - `progress` counts bytes, and is null unless data is in transit.
 * - `members` is empty, and `store` and `protection` are null, while the node
 *   itself waits or fetches its data.
 * - `name` is the id if the members have no names. `role` is "leader", "voter",
 *   "learner", "copy" or "leaving". `state` is a word of `raftexample status`:
 *   up, catching-up, unhealthy, waiting, unreachable, down, not-started or
 *   unknown.
 * - A member's `text` is all that a page needs to say about it, such as "up,
 *   safe to restart". `safe_to_restart` and `lag` are null if we cannot tell.
 *   `version` and `client_url` are missing if we do not know them.
 * - `advice` is what to do now, in order. A `command` may be "".
 * - The `text` of a warning names the members that it comes from. `code` and
 *   `remedy` may be "". */

#ifndef SRC_DIAGNOSIS_DIAGNOSIS_JSON_H
#define SRC_DIAGNOSIS_DIAGNOSIS_JSON_H

#include "src/diagnosis/diagnosis.h"

enum diagnosis_reader {
    VERDICT_FOR_PAGE,
    /* A page whose reader could not ask the other members directly. We leave
     * out what these say about themselves, such as their warnings and
     * versions. */
    VERDICT_FOR_STRANGER,
    VERDICT_FOR_SCRIPT, /* raftexample status --json */
};

/* Judge `s`, and append the verdict to `b`. */
void diagnosis_put_json(struct buf *b, const struct survey *s,
                        enum diagnosis_reader reader);

/* Append a comma and the field "members". `v` is the verdict on `s`. */
void diagnosis_put_members(struct buf *b, const struct survey *s,
                           const struct diagnosis *v,
                           enum diagnosis_reader reader);

/* Append a comma and the field "advice". */
void diagnosis_put_advice(struct buf *b, const struct diagnosis *v);

#endif /* SRC_DIAGNOSIS_DIAGNOSIS_JSON_H */
