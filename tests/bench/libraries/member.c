/* A counter on libetcdraft-member, whose leader sends the load. */

#include "src/lib/member/member.h"

#include "tests/bench/libraries/load.h"

static struct etcdraft_member *member;

static void apply(void *count, const struct etcdraft_member_command *c)
{
    *(uint64_t *)count += c->len;
}

static int save(void *count, struct etcdraft_member_stream *to)
{
    return etcdraft_member_put(to, count, sizeof(uint64_t));
}

static int load_state(void *count, struct etcdraft_member_stream *from)
{
    return etcdraft_member_get(from, count, sizeof(uint64_t));
}

static void send_next(void *ctx, const struct etcdraft_member_result *r)
{
    static const char command[COMMAND_SIZE];

    if (r != NULL) {
        load_count(r->error == 0 ? NULL : r->why);
    }
    etcdraft_member_write(member, command, sizeof(command), send_next, ctx);
}

static void on_leader(void *count, uint64_t id)
{
    for (int i = 0; i < load.in_flight && id == load.id; i++) {
        send_next(count, NULL);
    }
}

int main(int argc, char **argv)
{
    uint64_t count = 0;
    char members[200];

    load_read(argc, argv);
    (void)snprintf(members, sizeof(members), "1=%s,2=%s,3=%s",
                   load.addresses[0], load.addresses[1], load.addresses[2]);
    member = etcdraft_member_open(
        &(struct etcdraft_member_options){.id = load.id,
                                          .dir = load.dir,
                                          .members = members,
                                          .ctx = &count,
                                          .apply = apply,
                                          .save = save,
                                          .load = load_state,
                                          .leader = on_leader,
                                          .save_every = SAVE_EVERY});
    (void)etcdraft_member_run(member, -1);
    load_count(etcdraft_member_why(member));
    return 1;
}
