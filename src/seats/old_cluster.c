/* Searches the archive for an earlier cluster with our members (see
 * old_cluster.h).
 *
 * If we overlooked such a cluster, the nodes would start empty although their
 * data still exists. So if we cannot read something, or cannot tell whose it
 * is, we assume that it may be ours. */

#include "src/seats/old_cluster.h"

#include <errno.h>

#include "src/archive/public_text.h"
#include "src/base/alloc.h"
#include "src/base/flag_names.h"
#include "src/base/text.h"
#include "src/seats/list.h"

/* Set the message in o->why. As in other messages, flags are spelled the way
 * the operator has given them. */
PRINTF_LIKE(2, 3)
static void explain(struct old_cluster *o, const char *fmt, ...)
{
    va_list ap;

    va_start(ap, fmt);
    size_t size = (size_t)flag_names_format(NULL, 0, fmt, ap) + 1;
    va_end(ap);

    xfree(o->why);
    o->why = xmalloc(size);
    va_start(ap, fmt);
    (void)flag_names_format(o->why, size, fmt, ap);
    va_end(ap);
}

/* --- whether there is a cluster --- */

/* Return whether any folder in the archive was written by one of our URLs. If a
 * folder records no URL, we assume that it is ours. */
static bool has_our_folder(const struct old_cluster *o,
                           const struct catalog *all)
{
    for (size_t i = 0; i < all->n_folders; i++) {
        const struct catalog_folder *f = &all->folders[i];

        if (!f->is_named) {
            continue;
        }
        if (f->head.urls == NULL ||
            seat_list_find(o->list, f->head.urls) != NULL) {
            return true;
        }
    }
    return false;
}

/* Return 1 if the archive has data from our members, 0 if it certainly does
 * not, or an error if we cannot tell. */
static int search_catalog(const struct old_cluster *o, struct catalog *all,
                          struct errmsg *em)
{
    if (all->unread != NULL) {
        return errmsg_text(em, ERR_DAMAGED, "%s", all->unread);
    }
    if (has_our_folder(o, all)) {
        return 1;
    }
    int rc = catalog_check_keys(all, em);

    if (rc < 0) {
        return rc;
    }
    if (all->unpacked.n > 0) {
        return errmsg_text(em, ERR_DAMAGED,
                           "%s was unpacked: run gzip on all such files",
                           all->unpacked.items[0].name);
    }
    return 0;
}

/* Search the archive for our members. We only need the files' headers for
 * that. */
static enum old_cluster_result look(struct old_cluster *o)
{
    struct catalog all;
    struct errmsg em;
    int rc = catalog_open(o->fs, NULL, o->keys, o->archive, &all, &em);

    /* A missing directory is normal before the first start, because the node
     * creates it. Buckets are not created automatically, so a missing bucket
     * may be a typo. */
    if (rc == -ENOENT && !depot_is_url(o->archive)) {
        rc = 0;
    } else if (rc == 0) {
        rc = search_catalog(o, &all, &em);
    }
    catalog_release(&all);
    if (rc < 0) {
        explain(o,
                "the archive may have the data of these members, and "
                "cannot be read: %s",
                em.text);
        return OLD_CLUSTER_UNKNOWN;
    }
    return rc > 0 ? OLD_CLUSTER_FOUND : OLD_CLUSTER_NONE;
}

/* --- explaining why we cannot restore --- */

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

/* Return whether the error may be temporary, so that it is worth trying
 * again. */
static bool may_pass(int rc)
{
    return err_is_of_system(rc) || rc == ERR_CHANGED || rc == ERR_ARCHIVE_KEY;
}

static void refuse_restore(struct old_cluster *o, int rc, const char *why)
{
    struct buf command = {0};

    ASSERT(rc < 0);
    if (may_pass(rc)) {
        explain(o, "the restore has failed, and will be tried again: %s", why);
        return;
    }
    old_cluster_put_command(&command, o->url, o->keys);
    explain(o,
            "the archive %s is not restored: %s. Choose a state with "
            "raftexample archive, stop this node, and run %s",
            o->archive, why, buf_cstr(&command));
    buf_release(&command);
}

/* Refuse to restore the files in the folder `path`, because they are not
 * encrypted although we have a key. Anybody with write access to the archive
 * could have forged them, so the operator has to decide. */
static void refuse_plain(struct old_cluster *o, const char *path)
{
    struct buf command = {0};

    put_command(&command, path, o->url, o->keys);
    explain(o,
            "the last files of the archive are not encrypted, so they "
            "may be forged. Unless a member wrote them, move them "
            "away. To restore them, stop this node, and run %s",
            buf_cstr(&command));
    buf_release(&command);
}

/* --- finding the last state --- */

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

/* Replay the archive into o->state. */
static enum old_cluster_result read_state(struct old_cluster *o)
{
    const struct archive_query q = query_of(o);
    struct errmsg em;
    int rc = archive_read(&q, &o->state, &em);

    o->has_replayed = true;
    if (rc == 0 && o->state.is_damaged) {
        rc = errmsg_text(&em, ERR_DAMAGED, "its last changes are damaged");
    }
    if (rc == 0) {
        return OLD_CLUSTER_FOUND;
    }
    if (o->state.is_plain) {
        refuse_plain(o, o->state.choices[0].dir);
    } else {
        refuse_restore(o, rc, em.text);
    }
    archive_state_release(&o->state);
    return OLD_CLUSTER_UNUSABLE;
}

/* Find out which state a restore would bring back, and store that in
 * o->plan. */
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
        refuse_restore(o, rc, em.text);
        return OLD_CLUSTER_UNUSABLE;
    }
    /* The newest series of files has no full backup yet, so a restore would use
     * the previous series. We have to replay that one to find out where it
     * ends. */
    enum old_cluster_result result = read_state(o);

    o->plan = (struct archive_plan){.last = {o->state.revision, o->state.sum},
                                    .until = o->state.until};
    archive_state_release(&o->state);
    return result;
}

static enum old_cluster_result find(struct old_cluster *o)
{
    if (o->needs_state) {
        return read_state(o);
    }
    enum old_cluster_result result = look(o);

    if (result != OLD_CLUSTER_FOUND) {
        return result;
    }
    return plan_state(o);
}

void old_cluster_find(void *old_cluster)
{
    struct old_cluster *o = old_cluster;

    ASSERT(!o->is_done);
    ASSERT(o->state.store == NULL);
    /* Start with the message for a successful search. Any failure below
     * replaces it. */
    explain(o,
            "the archive %s may have the data of these members: "
            "start them with --if-empty restore, or with another "
            "--archive for an empty cluster",
            o->archive);
    o->result = find(o);
    /* Hide the checksums, because /readyz shows this text to everybody. */
    archive_hide_sums(o->why);
    __atomic_store_n(&o->is_done, true, __ATOMIC_RELEASE);
}

void old_cluster_release(struct old_cluster *o)
{
    archive_state_release(&o->state);
    xfree(o->why);
    o->why = NULL;
}
