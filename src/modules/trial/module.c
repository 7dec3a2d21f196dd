/* The `trial` module keeps the trial of a backup from starting at an address of
 * the original cluster (src/backup/trial_restore.h).
 *
 * Any other node records its --cluster-name beside its data, in case somebody
 * recovers a trial from a copy of these files. */

#include "src/backup/trial_restore.h"
#include "src/base/alloc.h"
#include "src/machine/epochs.h"
#include "src/os/vfs.h"
#include "src/server/module.h"
#include "src/server/server.h"

struct own {
    struct server *s;
    bool has_original; /* the files name the clients of another cluster */
    bool is_recorded;  /* we have begun to write the files */
    struct raftnode_worker worker;
    /* The worker writes `served` to the files, and sets `rc` and `em`. */
    struct original served;
    int rc;
    struct errmsg em;
};

static int open_trial(struct server *s, void **out, struct errmsg *em)
{
    if (s->o->fixed != nullptr) { /* `raftexample view` has no files */
        return 0;
    }
    const char *name = s->o->cluster_name == nullptr ? "" : s->o->cluster_name;
    AUTO(original_release) struct original from = {};
    /* If the directory cannot be read, opening the data explains that better
     * than we could. */
    bool is_read = original_read(vfs_posix(), s->o->snap_dir, nullptr, &from,
                                 nullptr) == 0;
    int rc = trial_check(&from, s->o, em);
    bool is_current = from.client_urls == nullptr && from.name != nullptr &&
                      strcmp(from.name, name) == 0;

    if (is_read && !is_current && !trial_is(&from, s->o)) {
        struct own *own = xcalloc(1, sizeof(*own));

        own->s = s;
        own->has_original = from.client_urls != nullptr;
        own->worker = host_new_worker(&s->host, false);
        own->served.name = xstrdup(name);
        *out = own;
    }
    return rc;
}

static void write_files(void *arg)
{
    struct own *own = arg;

    own->rc = original_write(vfs_posix(), own->s->o->snap_dir, &own->served,
                             &own->em);
}

static void on_files_written(void *arg)
{
    struct own *own = arg;

    if (own->rc < 0) {
        log_warn(own->s->lg, "%s: the next start tries again", own->em.text);
    }
}

/* Return whether the data now belongs to a cluster with our name. A copy of one
 * member's files does not become ready without a recovery. A trial may be
 * started once without its name, so a restored cluster has only replaced the
 * original when a client has written to it. */
static bool serves_under_our_name(const struct own *own)
{
    if (!own->s->is_ready) {
        return false;
    }
    const struct epoch *e = lineage_last(machine_lineage(own->s->host.node));

    return !own->has_original || (e != nullptr && e->n_writes > 0);
}

static void tick(void *arg)
{
    struct own *own = arg;

    if (!own->is_recorded && serves_under_our_name(own)) {
        own->is_recorded = true;
        raftnode_work(&own->worker, false, write_files, on_files_written, own);
    }
}

static void free_trial(void *arg)
{
    AUTO_FREE struct own *own = arg;

    original_release(&own->served);
}

const struct module trial_module = {
    .open = open_trial,
    .tick = tick,
    .stop = tick, /* the first write may be brand new */
    .free = free_trial,
};
