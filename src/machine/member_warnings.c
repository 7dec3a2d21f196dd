/* Checks each member for problems (see member_warnings.h). Only the leader
 * warns about copies, because it decides whether they get data and a vote. */

#include "src/machine/member_warnings.h"

#include "src/base/buf.h"
#include "src/base/text.h"
#include "src/machine/clock_skew.h"
#include "src/machine/machine.h"
#include "src/node/members/members.h"
#include "src/node/member_roster.h"
#include "src/node/machine_services.h"

/* When two clocks differ, both members notice it. We always name the lower id
 * first, so that both produce the same text and it can be shown just once. */
static void warn_of_clock(const struct raftnode *rn, uint64_t id,
                          struct warning_list *list)
{
    uint64_t own = raftnode_id(rn);
    int64_t ms;

    if (!machine_clock_ahead(rn, id, &ms)) {
        return;
    }
    double seconds = (double)(ms < 0 ? -ms : ms) / 1000;
    bool is_first_ahead = (id < own) == (ms > 0);

    if (seconds > warning_kind_of(WARNING_CLOCK_DIFFERS)->harmless) {
        warning_add(list, WARNING_CLOCK_DIFFERS,
                    "the clock of member %s is %.0f s %s that of member %s, so "
                    "changes may get a wrong time",
                    raftnode_name(rn, min_u64(id, own)).text, seconds,
                    is_first_ahead ? "ahead of" : "behind",
                    raftnode_name(rn, max_u64(id, own)).text);
    }
}

/* Return the first voter that is not connected, or 0. */
static uint64_t find_absent_voter(const struct raftnode *rn)
{
    const struct id_list *voters = raftnode_voters(rn);

    for (size_t i = 0; i < voters->n; i++) {
        if (!raftnode_is_connected(rn, voters->ids[i])) {
            return voters->ids[i];
        }
    }
    return 0;
}

/* Warn about a copy that has no vote because the leader's --members does not
 * list it. The usual fix is to restart each voter with a new list. But if a
 * voter is already down, a restart could stop all writes, so we then suggest
 * replacing that voter instead. */
static void warn_of_unlisted(const struct raftnode *rn,
                             struct roster_member copy,
                             struct warning_list *list)
{
    uint64_t absent = find_absent_voter(rn);
    AUTO_BUF remedy = {};

    if (absent == 0 || copy.url == nullptr ||
        !raftnode_is_connected(rn, copy.id)) {
        warning_add(list, WARNING_COPY_NOT_LISTED,
                    "%s is a non-voter, because the leader's --members does "
                    "not give it a vote",
                    raftnode_name(rn, copy.id).text);
        return;
    }
    buf_printf(&remedy,
               "start %s or, if its machine is lost, run raftexample "
               "member replace",
               raftnode_name(rn, absent).text);
    text_put_shell_word(&remedy, raftnode_name(rn, absent).text);
    text_put_shell_word(&remedy, copy.url);
    warning_add_with_remedy(list, WARNING_REPLACEMENT_WAITS, buf_cstr(&remedy),
                            "the voter %s is not connected, and %s is a "
                            "non-voter that waits for a vote",
                            raftnode_name(rn, absent).text,
                            raftnode_name(rn, copy.id).text);
}

void member_warnings_add(const struct raftnode *rn, struct warning_list *list)
{
    const struct roster *roster = raftnode_roster(rn);

    for (size_t i = 0; i < roster_size(roster); i++) {
        struct roster_member m = roster_at(roster, i);

        warn_of_clock(rn, m.id, list);
        if (!raftnode_is_leader(rn)) {
            continue;
        }
        if (machine_lacks_room(rn, m.id)) {
            warning_add(list, WARNING_COPY_TOO_SMALL,
                        "member %s has too little memory for the data",
                        raftnode_name(rn, m.id).text);
        }
        if (raftnode_is_guest(rn, m.id)) {
            warn_of_unlisted(rn, m, list);
        }
    }
}
