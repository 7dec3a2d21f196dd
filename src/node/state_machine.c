/* Provides defaults for most optional functions of struct machine, so that the
 * node can call them without checking for NULL. */

#include "src/node/state_machine.h"

#include "proto/command.h"
#include "proto/raftpb.h"

static void ignore_new_level(void *, bool is_new)
{
    (void)is_new;
}

static int accept_request(void *, const struct request *)
{
    return 0;
}

static bool accept_entry(void *, const struct raft_entry *e)
{
    return !command_is_one(raft_entry_data(e));
}

static bool answer_nothing(void *, struct bytes question,
                           uint8_t out[MACHINE_ANSWER_SIZE])
{
    (void)question;
    (void)out;
    return false;
}

static void add_no_time(void *, struct raft_entry **entries, size_t n)
{
    (void)entries;
    (void)n;
}

static bool lead_at_once(void *)
{
    return true;
}

static bool answer_no(void *)
{
    return false;
}

static void do_nothing(void *)
{
}

static uint64_t charge_nothing(void *, const struct raft_entry *,
                               uint64_t backlog)
{
    (void)backlog;
    return 0;
}

static void describe_nothing(void *, struct raft_snapshot *)
{
}

/* Return the image that feed() has filled, if any. If `fed` is NULL, adopt()
 * will read the snapshot itself. */
static struct machine_image *
expect_nothing(void *, const struct raft_snapshot *, struct machine_image *fed)
{
    return fed;
}

static int read_nothing(struct machine_image *, struct errmsg *)
{
    return 0;
}

static void stop_nothing(struct machine_image *)
{
}

static bool accept_member(void *, uint64_t id, const struct hello *)
{
    (void)id;
    return true;
}

static void compare_nothing(void *, uint64_t index)
{
    (void)index;
}

static bool distrust_nobody(void *, uint64_t id)
{
    (void)id;
    return false;
}

void machine_fill_in(struct machine *m)
{
#define DEFAULT(field, function)                                               \
    (m->field = m->field == nullptr ? (function) : m->field)
    DEFAULT(begin_level_3, ignore_new_level);
    DEFAULT(check, accept_request);
    DEFAULT(can_apply, accept_entry);
    DEFAULT(apply_memory, charge_nothing);
    DEFAULT(answer, answer_nothing);
    DEFAULT(stamp, add_no_time);
    DEFAULT(lead, lead_at_once);
    DEFAULT(lacks_clocks, answer_no);
    DEFAULT(tick, do_nothing);
    DEFAULT(turn, do_nothing);
    DEFAULT(has_work, answer_no);
    DEFAULT(describe, describe_nothing);
    DEFAULT(expect, expect_nothing);
    DEFAULT(read, read_nothing);
    DEFAULT(stop, stop_nothing);
    DEFAULT(can_hold, accept_member);
    DEFAULT(has_room, accept_member);
    DEFAULT(compare, compare_nothing);
    DEFAULT(distrusts, distrust_nobody);
#undef DEFAULT
}
