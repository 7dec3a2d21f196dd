/* Taking users and roles from the store, as lines of the archive. See
 * archive_internal.h.
 *
 * A change of users and roles does not make a revision. Therefore each state of
 * them waits in a->users until the archive has all changes of keys that were
 * made before. It remains there, because the archive may have to write earlier
 * changes again.
 *
 * A process also writes its first state, even if there are no users. Otherwise,
 * readers could return users that only a copy of this node has had.
 *
 * The store does not have the time of a change of users. If a process ends
 * before it has archived such a change, the next process writes the change with
 * the time of its own start. */

#include "src/kv/users.h"

#include "src/base/bounds.h"
#include "src/modules/archive/archive_internal.h"

/* Memory for users and roles. If there are more, the oldest are dropped, but
 * never the last ones. */
#define USERS_MAX MiB

static void drop_oldest(struct archive *a)
{
    struct bytes in = buf_bytes(&a->users);
    struct bytes left = in;
    struct line l;

    while (left.len > USERS_MAX && line_unpack(&in, &l) && in.len > 0) {
        left = in;
    }
    a->users_put -= min_size(a->users_put, a->users.len - left.len);
    memmove(a->users.data, left.data, left.len);
    a->users.len = left.len;
}

void archive_note_users(struct archive *a)
{
    const struct kvstore *s = archive_store(a);
    uint64_t version = kvstore_users_version(s);
    struct buf users;
    int64_t now;

    if (version == a->users_version || !kvstore_has_revisions(s)) {
        return;
    }
    a->users_version = version;
    now = archive_earliest_now(a);
    buf_init(&users, BUF_UNLIMITED);
    kvstore_save_users(s, &users);
    line_pack(&a->users,
              &(struct line){.kind = LINE_USERS,
                             .revision = kvstore_revision(s),
                             .second = now == 0 ? (int64_t)a->o.now_s() : now,
                             .users = buf_bytes(&users)});
    drop_oldest(a);
    buf_release(&users);
}

/* Return the lines in a->users from the last one on that is not after
 * `revision`. */
static struct bytes users_since(const struct archive *a, uint64_t revision)
{
    struct bytes in = buf_bytes(&a->users);
    struct bytes found = in;
    struct bytes next = in;
    struct line l;

    while (line_unpack(&in, &l) && l.revision <= revision) {
        found = next;
        next = in;
    }
    return found;
}

void archive_put_users(struct archive *a, uint64_t revision)
{
    struct bytes in;
    struct line l;

    if (a->users_put == a->users.len) {
        return;
    }
    in = (struct bytes){a->users.data + a->users_put,
                        a->users.len - a->users_put};
    while (!a->is_inside && line_unpack(&in, &l) && l.revision < revision) {
        /* Readers ignore users from before the revision at which they begin. */
        l.revision = min_u64(max_u64(l.revision, a->begins_at), a->revision);
        line_pack(&a->lines, &l);
        a->users_put = a->users.len - in.len;
    }
}

void archive_repeat_users(struct archive *a, uint64_t revision)
{
    a->users_put = a->users.len - users_since(a, revision).len;
}

void archive_begin_with_users(struct archive *a, uint64_t since,
                              uint64_t revision)
{
    struct bytes in = users_since(a, since);
    struct buf lines = a->lines;
    struct line l;

    buf_init(&a->lines, BUF_UNLIMITED);
    while (a->users.len - in.len < a->users_put && line_unpack(&in, &l) &&
           l.revision <= revision) {
        line_pack(&a->lines, &l);
    }
    (void)buf_append(&a->lines, lines.data, lines.len);
    buf_release(&lines);
}
