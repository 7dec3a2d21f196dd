/* If in doubt, reports a cluster: a folder without URLs counts as ours. */

#include "src/seats/old_cluster.h"

#include <errno.h>

#include "src/seats/list.h"

/* Look for our members in `dir`, which is the archive or a part of it. */
static enum old_cluster_result look(struct old_cluster *o, const char *dir)
{
    struct catalog all;
    struct errmsg em;
    int rc = catalog_open(o->fs, NULL, o->keys, dir, &all, &em);
    bool has = false;

    /* A node creates a missing directory, but not a missing bucket. */
    if (rc == -ENOENT && !depot_is_url(dir)) {
        rc = 0;
    } else if (rc == 0 && all.unread != NULL) {
        rc = errmsg_text(&em, ERR_DAMAGED, "%s", all.unread);
    }
    for (size_t i = 0; i < all.n_folders; i++) {
        const struct catalog_folder *f = &all.folders[i];

        has |= f->is_named && (f->head.urls == NULL ||
                               seat_list_find(o->list, f->head.urls) != NULL);
    }
    if (rc == 0 && !has && all.unpacked.n > 0) {
        rc = errmsg_text(&em, ERR_DAMAGED,
                         "%s was unpacked: run gzip on all such files",
                         all.unpacked.items[0].name);
    }
    catalog_release(&all);
    if (rc < 0) {
        (void)errmsg_text(&o->why, 0,
                          "the archive may have the data of these members, and "
                          "cannot be read: %s",
                          em.text);
        return OLD_CLUSTER_UNKNOWN;
    }
    (void)errmsg_text(&o->why, 0,
                      "the archive %s may have the data of these members: "
                      "start them with --if-empty restore, or with another "
                      "--archive for an empty cluster",
                      o->archive);
    return has ? OLD_CLUSTER_FOUND : OLD_CLUSTER_NONE;
}

static bool is_listed(const void *list, const char *urls)
{
    return seat_list_find(list, urls) != NULL;
}

static enum old_cluster_result read_state(struct old_cluster *o)
{
    const struct archive_query q = {.fs = o->fs,
                                    .keys = o->keys,
                                    .dir = o->archive,
                                    .is_member = is_listed,
                                    .members = o->list};
    struct errmsg em;
    int rc = archive_read(&q, &o->state, &em);
    enum old_cluster_result ours = rc == 0 && !o->state.is_damaged
                                       ? look(o, o->state.dir)
                                       : OLD_CLUSTER_NONE;

    if (ours == OLD_CLUSTER_FOUND) {
        return ours;
    }
    archive_state_release(&o->state);
    if (err_is_of_system(rc) || rc == ERR_CHANGED || rc == ERR_ARCHIVE_KEY) {
        (void)errmsg_text(&o->why, 0,
                          "the restore has failed, and will be tried again: %s",
                          em.text);
    } else if (ours == OLD_CLUSTER_NONE) {
        struct buf key_flag = {0};

        age_keys_put_flag(&key_flag, o->keys);
        (void)errmsg_text(
            &o->why, 0,
            "the archive %s is not restored: %.200s. Choose a state with "
            "raftexample archive, stop this node, and run %s%s%s --data-dir "
            "DIR",
            o->archive,
            rc < 0 ? em.text
                   : "its last changes are damaged, or of other members",
            /* As an argument, this keeps its flags (flag_names.h). */
            "raftexample restore ARCHIVE --id 1 --cluster 1=", o->url,
            buf_cstr(&key_flag));
        buf_release(&key_flag);
    }
    return OLD_CLUSTER_UNUSABLE;
}

void old_cluster_find(void *old_cluster)
{
    struct old_cluster *o = old_cluster;

    o->result = o->needs_state ? read_state(o) : look(o, o->archive);
    __atomic_store_n(&o->is_done, true, __ATOMIC_RELEASE);
}
