/* Searches the archive for an earlier cluster with our members (see
 * archive_search.h).
 *
 * If we overlooked such a cluster, the nodes would start empty although their
 * data still exists. So if we cannot read something, or cannot tell whose it
 * is, we assume that it may be ours. */

#include "src/autopilot/archive_search.h"

#include <errno.h>

#include "src/archive/last_users.h"
#include "src/archive/redact.h"
#include "src/base/alloc.h"
#include "src/base/flag_names.h"
#include "src/base/secret_id.h"
#include "src/base/text.h"
#include "src/autopilot/members_flag.h"
#include "src/kv/users.h"

/* Set the message in s->why. As in other messages, flags are spelled the way
 * the operator has given them. */
PRINTF_LIKE(2, 3)
static void explain(struct archive_search *s, const char *fmt, ...)
{
    va_list ap;

    xfree(s->why);
    va_start(ap, fmt);
    s->why = flag_names_vasprintf(fmt, ap);
    va_end(ap);
}

/* --- whether there is a cluster --- */

/* Return whether any folder in the archive was written by one of our URLs. If a
 * folder records no URL, we assume that it is ours. */
static bool has_our_folder(const struct archive_search *s,
                           const struct catalog *all)
{
    for (size_t i = 0; i < all->n_folders; i++) {
        const struct catalog_folder *f = &all->folders[i];

        if (!f->is_named) {
            continue;
        }
        if (f->head.urls == nullptr ||
            seat_list_find(s->list, f->head.urls) != nullptr) {
            return true;
        }
    }
    return false;
}

/* Return 1 if the archive has data from our members, 0 if it certainly does
 * not, or an error if we cannot tell. */
static int search_catalog(const struct archive_search *s, struct catalog *all,
                          struct errmsg *em)
{
    if (all->unread != nullptr) {
        return errmsg_text(em, ERR_DAMAGED, "%s", all->unread);
    }
    if (has_our_folder(s, all)) {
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
static enum archive_search_result look(struct archive_search *s)
{
    struct catalog all;
    struct errmsg em;
    int rc = catalog_open(s->fs, nullptr, s->keys, s->archive, &all, &em);

    /* A missing directory is normal before the first start, because the node
     * creates it. Buckets are not created automatically, so a missing bucket
     * may be a typo. */
    if (rc == -ENOENT && !objstore_is_url(s->archive)) {
        rc = 0;
    } else if (rc == 0) {
        rc = search_catalog(s, &all, &em);
    }
    catalog_release(&all);
    if (rc < 0) {
        explain(s,
                "the archive may have the data of these members, and "
                "cannot be read: %s",
                em.text);
        return ARCHIVE_SEARCH_UNKNOWN;
    }
    return rc > 0 ? ARCHIVE_SEARCH_FOUND : ARCHIVE_SEARCH_NONE;
}

/* --- explaining why we cannot restore --- */

static void put_command(struct buf *out, const char *archive, const char *url,
                        const struct age_keys *keys)
{
    buf_append_str(out, "raftexample restore");
    text_put_shell_word(out, archive);
    buf_append_str(out, " --id 1 --cluster 1=");
    buf_append_str(out, url);
    age_keys_put_flag(out, keys);
    buf_append_str(out, " --data-dir DIR");
}

void archive_search_put_command(struct buf *out, const char *url,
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

static void refuse_restore(struct archive_search *s, int rc, const char *why)
{
    AUTO_BUF command = {};

    ASSERT(rc < 0);
    if (may_pass(rc)) {
        explain(s, "the restore has failed, and will be tried again: %s", why);
        return;
    }
    archive_search_put_command(&command, s->url, s->keys);
    explain(s,
            "the archive %s is not restored: %s. Choose a state with "
            "raftexample archive, stop this node, and run %s",
            s->archive, why, buf_cstr(&command));
}

/* Refuse to restore the files in the folder `path`, because they are not
 * encrypted although we have a key. Anybody with write access to the archive
 * could have forged them, so the operator has to decide. */
static void refuse_plain(struct archive_search *s, const char *path)
{
    AUTO_BUF command = {};

    put_command(&command, path, s->url, s->keys);
    explain(s,
            "the last files of the archive are not encrypted, so they "
            "may be forged. Unless a member wrote them, move them "
            "away. To restore them, stop this node, and run %s",
            buf_cstr(&command));
}

/* --- finding the last state --- */

static bool is_listed(const void *list, const char *urls)
{
    return seat_list_find(list, urls) != nullptr;
}

static struct archive_query query_of(const struct archive_search *s)
{
    return (struct archive_query){.fs = s->fs,
                                  .keys = s->keys,
                                  .dir = s->archive,
                                  .is_member = is_listed,
                                  .members = s->list};
}

/* Replay the archive into s->state. */
static enum archive_search_result read_state(struct archive_search *s)
{
    const struct archive_query q = query_of(s);
    struct errmsg em;
    int rc = archive_read(&q, &s->state, &em);

    s->has_replayed = true;
    if (rc == 0) {
        return ARCHIVE_SEARCH_FOUND;
    }
    if (s->state.is_plain) {
        refuse_plain(s, s->state.choices[0].dir);
    } else {
        refuse_restore(s, rc, em.text);
    }
    archive_state_release(&s->state);
    return ARCHIVE_SEARCH_UNUSABLE;
}

/* The restored cluster would trust a dropped secret again, although that may
 * have leaked. So we refuse our --secret if it has such a line. */
static bool accepts_secret(struct archive_search *s,
                           const struct last_users *last)
{
    const struct users *users = kvstore_users(s->state.store);

    for (size_t line = 0; line < ARRAY_LEN(s->rules.secrets); line++) {
        uint64_t id = s->rules.secrets[line];

        if ((users != nullptr && secret_set_has(&users->secrets.dropped, id)) ||
            last_users_have_dropped(last, id)) {
            explain(s,
                    "the archive %s is not restored: line %zu of --secret has "
                    "the secret \"%s\", which the cluster has dropped. Install "
                    "the cluster's present secret, or a new one from "
                    "raftexample secret",
                    s->archive, line + 1, secret_name_of(id).text);
            return false;
        }
    }
    return true;
}

/* Like read_state, but without the logins and rights that were removed later.
 * Our cluster may have been restored on other machines, and gone on there. */
static enum archive_search_result read_without_removed(struct archive_search *s)
{
    const struct archive_query q = query_of(s);
    AUTO(last_users_release) struct last_users last = {};
    AUTO_BUF removed = {};

    last_users_read(&q, &last);
    if (last.rc < 0) {
        refuse_restore(s, last.rc, last.why.text);
        return ARCHIVE_SEARCH_UNUSABLE;
    }
    if (read_state(s) != ARCHIVE_SEARCH_FOUND) {
        return ARCHIVE_SEARCH_UNUSABLE;
    }
    if (!accepts_secret(s, &last)) {
        archive_state_release(&s->state);
        return ARCHIVE_SEARCH_UNUSABLE;
    }
    const struct users *users = kvstore_users(s->state.store);
    bool has_secret = users != nullptr && users->secrets.trusted.n > 0;

    if (!last_users_apply(&last, &s->state, !has_secret, &removed)) {
        AUTO_FREE char *why =
            xasprintf("cannot tell which credentials were removed later: %s",
                      last.why.text);

        refuse_restore(s, ERR_REFUSED, why);
        archive_state_release(&s->state);
        return ARCHIVE_SEARCH_UNUSABLE;
    }
    if (removed.len > 0) {
        buf_printf(&s->state.notes,
                   "these credentials and rights were removed later, and are "
                   "left out:%s\n",
                   buf_cstr(&removed));
    }
    return ARCHIVE_SEARCH_FOUND;
}

/* Find out which state a restore would bring back, and store that in
 * s->plan. */
static enum archive_search_result plan_state(struct archive_search *s)
{
    const struct archive_query q = query_of(s);
    struct errmsg em;
    int rc = archive_plan(&q, &s->plan, &em);

    if (rc == 0) {
        return ARCHIVE_SEARCH_FOUND;
    }
    if (!s->may_restore) {
        return ARCHIVE_SEARCH_UNUSABLE;
    }
    if (rc != ERR_NOT_FOUND) {
        refuse_restore(s, rc, em.text);
        return ARCHIVE_SEARCH_UNUSABLE;
    }
    /* The newest series of files has no full backup yet, so a restore would use
     * the previous series. We have to replay that one to find out where it
     * ends. */
    enum archive_search_result result = read_state(s);

    s->plan = (struct archive_plan){.last = {s->state.revision, s->state.sum},
                                    .until = s->state.until};
    archive_state_release(&s->state);
    return result;
}

static enum archive_search_result find(struct archive_search *s)
{
    if (s->needs_state) {
        return read_without_removed(s);
    }
    enum archive_search_result result = look(s);

    if (result != ARCHIVE_SEARCH_FOUND) {
        return result;
    }
    return plan_state(s);
}

void archive_search_run(void *archive_search)
{
    struct archive_search *s = archive_search;

    ASSERT(!s->is_done);
    ASSERT(s->state.store == nullptr);
    /* Start with the message for a successful search. Any failure below
     * replaces it. */
    explain(s,
            "the archive %s may have the data of these members: "
            "start them with --if-empty restore, or with another "
            "--archive for an empty cluster",
            s->archive);
    s->result = find(s);
    /* Hide the checksums, because /readyz shows this text to everybody. */
    archive_hide_sums(s->why);
    __atomic_store_n(&s->is_done, true, __ATOMIC_RELEASE);
}

void archive_search_release(struct archive_search *s)
{
    archive_state_release(&s->state);
    xfree(s->why);
    s->why = nullptr;
}
