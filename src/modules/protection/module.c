/* The `protection` module shows how old the last backup is, and warns if there
 * has been no backup or archiving for two days.
 *
 * The etcdapi and archive modules record these times in server.protection. We
 * share them with the other members (protection.h). */

#include <inttypes.h>

#include "src/base/alloc.h"
#include "src/base/warning.h"
#include "src/modules/protection/protection.h"
#include "src/os/vfs.h"
#include "src/server/metric_text.h"
#include "src/server/module.h"
#include "src/server/server.h"

struct own {
    struct server *s;
    struct protection protection;
};

static int open_protection(struct server *s, void **out, struct errmsg *em)
{
    (void)em;
    if (s->o->fixed == NULL) { /* `raftexample view` needs no backups */
        struct own *own = xcalloc(1, sizeof(*own));

        own->s = s;
        *out = own;
    }
    return 0;
}

static void start(void *arg)
{
    struct own *own = arg;
    struct server *s = own->s;

    protection_init(&own->protection,
                    &(struct protection_options){
                        .node = s->host.node,
                        .fs = vfs_posix(),
                        .dir = s->o->snap_dir,
                        .worker = host_new_worker(&s->host, false),
                    });
}

/* Return our state, updated with any backups or archives that this process has
 * just made. We cannot wait for the next tick, because a script may ask for the
 * status right after its backup. */
static struct protection *current(struct own *own)
{
    protection_adopt(&own->protection, own->s->protection, server_wall_s());
    return &own->protection;
}

static void tick(void *own)
{
    protection_tick(current(own), server_wall_s());
}

static void put_metrics(void *arg, struct buf *body)
{
    const struct protection *p = current(arg);

    metric_put(body, "raftexample_last_backup_timestamp_seconds", "gauge",
               "When the last backup of the cluster was made, or 0.",
               p->known.backup);
    metric_put(body, "raftexample_newest_copy_age_seconds", "gauge",
               "Age of the last backup or of the end of the archive, whichever "
               "is newer. 0 if the cluster has never had a backup.",
               protection_age_s(p, server_wall_s()));
}

static void put_status(void *arg, struct buf *body)
{
    const struct protection *p = current(arg);

    buf_printf(body,
               ",\"protection\":{\"now\":%" PRIu64 ",\"last_backup\":%" PRIu64
               ",\"archived_until\":%" PRIu64 "}",
               server_wall_s(), p->known.backup, p->known.archive);
}

static void add_warnings(void *arg, struct warning_list *list)
{
    uint64_t age_s = protection_age_s(current(arg), server_wall_s());

    if (age_s > PROTECTION_AGE_MAX_S) {
        warning_add(list, WARNING_BACKUP_OLD,
                    "the newest backup or archived state is %" PRIu64
                    " days old",
                    age_s / 86400);
    }
}

const struct module protection_module = {
    .open = open_protection,
    .start = start,
    .metrics = put_metrics,
    .status = put_status,
    .warnings = add_warnings,
    .tick = tick,
    .stop = tick, /* also save a backup time that is brand new */
    .free = xfree,
};
