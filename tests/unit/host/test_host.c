/* Goal: the host sets the options of the data directory alike for the server
 * and the library. Method: a disk in memory. test_persist_worker.c tests what
 * these options do. */

#include "src/host/host.h"

#include "tests/lib/sim_vfs.h"
#include "tests/lib/test.h"

TEST(test_lone_sync_may_take_half_the_time_between_heartbeats)
{
    struct sim_vfs *disk = sim_vfs_new();
    struct host h = {.id = 1, .tick_ms = 10, .heartbeat_ms = 30};
    struct persist_options o = {
        .fs = sim_vfs_base(disk), .wal_dir = "wal", .snap_dir = "snap"};
    struct raftnode_recovered found;
    struct errmsg em;

    assert_int_equal(host_open_data(&h, &o, &found, &em), 0);
    assert_int_equal(o.lone_sync_ns, 15000000);
    raftnode_recovered_release(&found);
    assert_int_equal(persist_close(h.persist, NULL), 0);
    sim_vfs_free(disk);
}
