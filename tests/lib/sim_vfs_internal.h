/* The state of a disk in memory, shared by sim_vfs.c and sim_vfs_access.c.
 * Tests use sim_vfs.h instead. */

#ifndef TESTS_LIB_SIM_VFS_INTERNAL_H
#define TESTS_LIB_SIM_VFS_INTERNAL_H

#include "tests/lib/sim_vfs.h"

#define N_OPS 15
static_assert(SIM_CALLS_ALL == (1 << N_OPS) - 1, "one bit for each operation");

struct sim_vfs {
    struct vfs base;
    struct sim_disk disk;
    uint64_t epoch; /* handles of an earlier epoch are dead */
    uint64_t n_handles;
    uint64_t calls[N_OPS];
    uint64_t capacity;
    bool hides_space;
    bool lying;
    bool off;
    struct sim_fault fault; /* `ops` is 0 if there is none */
    bool has_failed;
};

/* Return the directory `path`, or NULL. */
struct sim_inode *sim_vfs_find_dir(const struct sim_vfs *v, const char *path);

/* Like vfs_rename, but without faults. */
int sim_vfs_rename(struct sim_vfs *v, const char *from, const char *to);

#endif /* TESTS_LIB_SIM_VFS_INTERNAL_H */
