/* Goal: any content of the note `seat` leaves the directory usable, and a seat
 * that is then recorded is read back. Method: the input as the note, once as it
 * is and once with the right checksum. */

#include <inttypes.h>

#include "src/base/crc32c.h"
#include "src/base/text.h"
#include "src/autopilot/directory.h"
#include "tests/fuzz/lib/fuzz.h"
#include "tests/lib/sim_vfs.h"

static void open_with(struct bytes note)
{
    struct sim_vfs *disk = sim_vfs_new();
    struct seat_dir_config cfg = {
        .fs = sim_vfs_base(disk), .data_dir = "d", .wal_dir = "d"};
    struct seat_dir d;

    sim_vfs_put(disk, "d/raftexample-1/0.wal", text_bytes("log"));
    sim_vfs_put(disk, "d/raftexample-1-snap/seat", note);
    ASSERT(seat_dir_open(&d, &cfg, NULL) == 0);
    ASSERT(d.state == SEAT_DIR_USABLE);
    ASSERT(seat_dir_set_url(&d, "http://a:1", NULL) == 0);
    ASSERT(strcmp(d.url, "http://a:1") == 0);
    seat_dir_close(&d);
    sim_vfs_free(disk);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    struct buf note = {0};

    len = min_size(len, 65536);
    open_with((struct bytes){data, len});
    buf_append(&note, data, len);
    buf_printf(&note, "\n%08" PRIx32 "\n", crc32c(0, data, len));
    open_with(buf_bytes(&note));
    buf_release(&note);
    return 0;
}
