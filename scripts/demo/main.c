/* demo: writes the data of three nodes that have worked for an hour.
 *
 *   demo DIRECTORY URL URL URL
 *
 * scripts/cluster --demo starts the nodes on this data. The URLs are those of
 * --cluster.
 *
 * The clocks of the nodes are simulated. So the hour passes in a moment, and
 * the logs are those that real nodes would have written. */

#include <err.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/stat.h>
#include <time.h>

#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "scripts/demo/shop.h"

#define NODES 3

static void start(struct sim_cluster *c, char **urls)
{
    struct errmsg em = {{0}};

    for (uint64_t id = 1; id <= NODES; id++) {
        c->nodes[id].wall_s = (uint64_t)time(NULL) - SHOP_SECONDS;
        sim_move(c, id, urls[id - 1]);
    }
    for (uint64_t id = 1; id <= NODES; id++) {
        if (sim_start(c, id, false, &em) < 0) {
            errx(1, "node %" PRIu64 ": %s", id, em.text);
        }
    }
}

/* --- copying the simulated disks --- */

struct copy {
    struct vfs *from;
    const char *from_dir;
    const char *to_dir;
};

static void copy_file(const struct copy *c, const char *name)
{
    char *from = vfs_join(c->from_dir, name);
    char *to = vfs_join(c->to_dir, name);
    struct errmsg em = {{0}};
    uint8_t *data = NULL;
    size_t len = 0;
    FILE *f;

    if (vfs_read_file(c->from, from, SIZE_MAX, &data, &len, &em) < 0) {
        errx(1, "%s: %s", from, em.text);
    }
    f = fopen(to, "wb");
    if (f == NULL || fwrite(data, 1, len, f) != len || fclose(f) != 0) {
        err(1, "%s", to);
    }
    xfree(data);
    xfree(from);
    xfree(to);
}

static void copy_dir(struct vfs *from, const char *dir, const char *to)
{
    const struct copy c = {from, dir, to};
    struct vfs_names names;

    if (mkdir(to, 0700) < 0 || vfs_list_sorted(from, dir, &names) < 0) {
        err(1, "%s", to);
    }
    for (size_t i = 0; i < names.n; i++) {
        copy_file(&c, names.names[i]);
    }
    vfs_names_release(&names);
}

static void copy_disk(struct sim_node *n, const char *dir)
{
    struct vfs *disk = sim_vfs_base(n->disk);
    char to[4096];

    (void)snprintf(to, sizeof(to), "%s/raftexample-%" PRIu64, dir, n->id);
    copy_dir(disk, "wal", to);
    (void)snprintf(to, sizeof(to), "%s/raftexample-%" PRIu64 "-snap", dir,
                   n->id);
    copy_dir(disk, "snap", to);
}

int main(int argc, char **argv)
{
    struct sim_cluster c;

    if (argc != 2 + NODES) {
        errx(2, "usage: demo DIRECTORY URL URL URL");
    }
    sim_cluster_init(&c, &(struct sim_options){
                             .n = NODES,
                             .seed = (uint64_t)time(NULL),
                             .tick_ms = 1000,
                             .level = 3,
                             .level_is_default = true,
                             .history_ticks = UINT64_MAX / 2,
                             .history_bytes = GiB,
                         });
    start(&c, argv + 2);
    shop_open(&c);
    for (uint64_t id = 1; id <= NODES; id++) {
        sim_stop(&c, id);
        copy_disk(&c.nodes[id], argv[1]);
    }
    sim_cluster_release(&c);
    return 0;
}
