/* Goal: any content of a log's lock file is either ignored, or gives a sync
 * mark that is written and read back unchanged. Method: the input as the file,
 * once as it is and once with the right checksum. */

#include "wal/sync_mark.h"

#include <inttypes.h>

#include "src/base/buf.h"
#include "src/base/crc32c.h"
#include "tests/fuzz/lib/fuzz.h"
#include "tests/lib/sim_vfs.h"

static void try_text(struct bytes text)
{
    struct sync_mark w = sync_mark_parse(text);
    struct sim_vfs *disk = sim_vfs_new();
    struct vfs_file *lock;
    struct sync_mark back;

    ASSERT(w.commit <= w.last_index);
    ASSERT(vfs_open(sim_vfs_base(disk), "lock",
                    VFS_READ | VFS_WRITE | VFS_CREATE, &lock) == 0);
    ASSERT(sync_mark_write(lock, &w) == 0);
    ASSERT(sync_mark_read(".", lock, &back, NULL) == 0);
    ASSERT(back.exists == w.exists);
    ASSERT(back.segment.seq == w.segment.seq);
    ASSERT(back.segment.index == w.segment.index);
    ASSERT(back.offset == w.offset);
    ASSERT(back.crc == w.crc);
    ASSERT(back.last_index == w.last_index);
    ASSERT(back.commit == w.commit);
    (void)vfs_close(lock);
    sim_vfs_free(disk);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    struct buf line = {0};

    len = min_size(len, 4096);
    try_text((struct bytes){data, len});
    buf_append(&line, data, len);
    buf_printf(&line, " %08" PRIx32 "\n", crc32c(0, data, len));
    try_text(buf_bytes(&line));
    buf_release(&line);
    return 0;
}
