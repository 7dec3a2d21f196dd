/* If in doubt, reports a cluster: a folder without URLs counts as ours. */

#include "src/seats/old_cluster.h"

#include <errno.h>

#include "src/archive/public_text.h"
#include "src/base/text.h"
#include "src/seats/list.h"

/* Look for our members in the heads of the archive. */
static enum old_cluster_result look(struct old_cluster *o)
{
    struct catalog all;
    struct errmsg em;
    int rc = catalog_open(o->fs, NULL, o->keys, o->archive, &all, &em);
    bool has = false;

    /* A node creates a missing directory, but not a missing bucket. */
    if (rc == -ENOENT && !depot_is_url(o->archive)) {
        rc = 0;
    } else if (rc == 0 && all.unread != NULL) {
        rc = errmsg_text(&em, ERR_DAMAGED, "%s", all.unread);
    }
    for (size_t i = 0; i < all.n_folders; i++) {
        const struct catalog_folder *f = &all.folders[i];

        has |= f->is_named && (f->head.urls == NULL ||
                               seat_list_find(o->list, f->head.urls) != NULL);
    }
    if (rc == 0 && !has) {
        rc = catalog_check_keys(&all, &em);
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
    return has ? OLD_CLUSTER_FOUND : OLD_CLUSTER_NONE;
}

static bool is_listed(const void *list, const char *urls)
{
    return seat_list_find(list, urls) != NULL;
}

static struct archive_query query_of(const struct old_cluster *o)
{
    return (struct archive_query){.fs = o->fs,
                                  .keys = o->keys,
                                  .dir = o->archive,
                                  .is_member = is_listed,
                                  .members = o->list};
}

static void put_command(struct buf *out, const char *archive, const char *url,
                        const struct age_keys *keys)
{
    (void)buf_append_str(out, "raftexample restore");
    text_put_shell_word(out, archive);
    (void)buf_append_str(out, " --id 1 --cluster 1=");
    (void)buf_append_str(out, url);
    age_keys_put_flag(out, keys);
    (void)buf_append_str(out, " --data-dir DIR");
}

void old_cluster_put_command(struct buf *out, const char *url,
                             const struct age_keys *keys)
{
    put_command(out, "ARCHIVE", url, keys);
}

static enum old_cluster_result refuse_restore(struct old_cluster *o, int rc,
                                              const char *why)
{
    if (err_is_of_system(rc) || rc == ERR_CHANGED || rc == ERR_ARCHIVE_KEY) {
        (void)errmsg_text(&o->why, 0,
                          "the restore has failed, and will be tried again: %s",
                          why);
    } else {
        struct buf command = {0};

        old_cluster_put_command(&command, o->url, o->keys);
        (void)errmsg_text(
            &o->why, 0,
            "the archive %s is not restored: %.200s. Choose a state with "
            "raftexample archive, stop this node, and run %s",
            o->archive, why, buf_cstr(&command));
        buf_release(&command);
    }
    return OLD_CLUSTER_UNUSABLE;
}

/* The last run is plain, although we have a key. Only a person can know whether
 * it is genuine. `path` names it. */
static enum old_cluster_result refuse_plain(struct old_cluster *o,
                                            const char *path)
{
    struct buf command = {0};

    put_command(&command, path, o->url, o->keys);
    (void)errmsg_text(
        &o->why, 0,
        "the last files of the archive are not encrypted, so they "
        "may be forged. Unless a member wrote them, move them "
        "away. To restore them, stop this node, and run %s",
        buf_cstr(&command));
    buf_release(&command);
    return OLD_CLUSTER_UNUSABLE;
}

static enum old_cluster_result read_state(struct old_cluster *o)
{
    const struct archive_query q = query_of(o);
    struct errmsg em;
    int rc = archive_read(&q, &o->state, &em);

    o->has_replayed = true;
    if (rc == 0 && o->state.is_damaged) {
        rc = errmsg_text(&em, ERR_DAMAGED, "its last changes are damaged");
    }
    if (rc < 0) {
        enum old_cluster_result result =
            o->state.is_plain ? refuse_plain(o, o->state.choices[0].dir)
                              : refuse_restore(o, rc, em.text);

        archive_state_release(&o->state);
        return result;
    }
    return OLD_CLUSTER_FOUND;
}

/* Set o->plan to the state that a restore would bring. */
static enum old_cluster_result plan_state(struct old_cluster *o)
{
    const struct archive_query q = query_of(o);
    struct errmsg em;
    int rc = archive_plan(&q, &o->plan, &em);

    if (rc == 0) {
        return OLD_CLUSTER_FOUND;
    }
    if (!o->may_restore) {
        return OLD_CLUSTER_UNUSABLE;
    }
    if (rc != ERR_NOT_FOUND) {
        return refuse_restore(o, rc, em.text);
    }
    /* If the newest run has no base yet, a restore takes the previous one. */
    enum old_cluster_result result = read_state(o);

    o->plan = (struct archive_plan){.last = {o->state.revision, o->state.sum},
                                    .until = o->state.until};
    archive_state_release(&o->state);
    return result;
}

void old_cluster_find(void *old_cluster)
{
    struct old_cluster *o = old_cluster;

    /* A failure below replaces this reason. */
    (void)errmsg_text(&o->why, 0,
                      "the archive %s may have the data of these members: "
                      "start them with --if-empty restore, or with another "
                      "--archive for an empty cluster",
                      o->archive);
    o->result = o->needs_state ? read_state(o) : look(o);
    if (o->result == OLD_CLUSTER_FOUND && !o->needs_state) {
        o->result = plan_state(o);
    }
    archive_hide_sums(o->why.text); /* /readyz shows it to everybody */
    __atomic_store_n(&o->is_done, true, __ATOMIC_RELEASE);
}
