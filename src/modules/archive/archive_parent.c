/* Records the cluster's *parent*, which is the cluster that it was restored
 * from. A restore writes the parent to a file in the data directory. We pass it
 * from there to the state machine, which replicates it. Every member then puts
 * it into the headers of its archive files. */

#include "src/modules/archive/archive_internal.h"

#include <errno.h>

#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/base/endian.h"
#include "src/base/log.h"
#include "src/base/text.h"
#include "src/machine/parent_cluster.h"
#include "src/node/machine_services.h"

static void offer_parent(struct raftnode *node, const struct head_parent *noted)
{
    const uint8_t *digits = (const uint8_t *)noted->cluster;
    struct cluster_parent p = {.point = noted->point};
    uint64_t high;
    uint64_t low;

    if (text_get_hex((struct bytes){digits, 16}, &high) &&
        text_get_hex((struct bytes){digits + 16, 16}, &low)) {
        put_be(p.cluster.id, high, 8);
        put_be(p.cluster.id + 8, low, 8);
        machine_offer_parent(node, &p);
    }
}

void archive_load_parent(struct raftnode *node, struct vfs *fs,
                         const char *data_dir)
{
    char *path = vfs_join(data_dir, NOTE_PARENT);
    struct file_head head;
    struct errmsg em;
    uint8_t *text;
    size_t len;
    int rc = vfs_read_file(fs, path, MiB, &text, &len, &em);

    xfree(path);
    if (rc == -ENOENT) {
        return;
    }
    if (rc < 0) {
        log_warn(raftnode_logger(node),
                 "%s: an archive may not show from which cluster this one was "
                 "restored",
                 em.text);
        return;
    }
    if (file_head_parse((struct bytes){text, len}, &head)) {
        offer_parent(node, &head.parent);
    }
    file_head_release(&head);
    xfree(text);
}

void archive_update_parent(struct archive *a)
{
    const struct cluster_parent *p = machine_parent(a->o.node);

    if (p != nullptr) {
        a->needs_file |= a->head.parent.cluster[0] == '\0';
        cluster_id_print(&p->cluster, a->head.parent.cluster);
        a->head.parent.point = p->point;
    }
}
