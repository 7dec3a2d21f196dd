/* Defines --if-empty, and passes `raftexample init` on to a node with fixed ids
 * (src/node/policy/bootstrap.h). With --members, src/modules/autopilot takes
 * the request instead. */

#include "src/base/alloc.h"
#include "src/modules/init/request.h"
#include "src/node/policy/bootstrap.h"
#include "src/server/flag.h"
#include "src/server/module.h"
#include "src/server/server.h"

struct init {
    struct server *s;
    enum init_permission announced; /* what we last told the peers */
};

static bool set_if_empty(const struct flag *, const char *v, void *field)
{
    static const char *const words[] = {[IF_EMPTY_FOUND] = "found",
                                        [IF_EMPTY_RESTORE] = "restore",
                                        [IF_EMPTY_WAIT] = "wait"};

    for (size_t i = 0; i < ARRAY_LEN(words); i++) {
        if (strcmp(v, words[i]) == 0) {
            *(enum if_empty *)field = (enum if_empty)i;
            return true;
        }
    }
    return false;
}

static const struct flag flags[] = {
    {"if-empty", "found|restore|wait", FOR_CLUSTER,
     "how to bootstrap (wait; found on loopback)", "found, restore or wait",
     FLAG_OWN(set_if_empty, if_empty)},
    {0},
};

static int settle(struct options *o, struct errmsg *em)
{
    if (o->if_empty == IF_EMPTY_RESTORE && o->given.members == nullptr) {
        return errmsg_text(em, ERR_INVALID,
                           "--if-empty restore needs --members");
    }
    if (o->if_empty == IF_EMPTY_RESTORE && o->archive == nullptr) {
        return errmsg_text(em, ERR_INVALID,
                           "--if-empty restore needs --archive");
    }
    return 0;
}

static int open_init(struct server *s, void **own, struct errmsg *)
{
    if (s->o->given.members == nullptr) {
        struct init *in = xcalloc(1, sizeof(*in));

        in->s = s;
        *own = in;
        s->awaits_init = init_is_required(s->o);
    }
    return 0;
}

/* Peers only see our hello every few seconds, so we send it as soon as the
 * permission changes. */
static void announce(void *own)
{
    struct init *in = own;
    enum init_permission current = bootstrap_permission(in->s->host.node);

    if (current != in->announced) {
        in->announced = current;
        transport_announce(in->s->host.transport);
    }
}

static bool take(void *own, struct http_exchange *x, const struct http_head *h)
{
    const struct init *in = own;
    struct raftnode *rn = in->s->host.node;

    if (!init_is_request(h)) {
        return false;
    }
    if (init_answer(in->s->o, x, h, bootstrap_may_be_new(rn),
                    raftnode_explain_no_leader(rn))) {
        bootstrap_permit(rn, init_requested(h));
        announce(own);
    }
    return true;
}

static void free_init(void *own)
{
    xfree(own);
}

const struct module init_module = {
    .flags = flags,
    .settle = settle,
    .open = open_init,
    .take = take,
    .tick = announce,
    .free = free_init,
};
