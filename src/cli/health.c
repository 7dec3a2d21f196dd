/* raftexample health: check whether a member serves its clients. For containers
 * without a shell or curl. */

#include "src/base/alloc.h"
#include "src/cli/commands.h"
#include "src/cli/member_process.h"
#include "src/client/health.h"
#include "src/server/modules.h"

/* Maximum number of arguments of the member that are used. */
#define ARGS_MAX 256

static int check_own(int argc, char *const *argv, bool alive, struct errmsg *em)
{
    struct options o;
    int rc = options_parse(argc, argv, options_environment, NULL, &o, em) ==
                     OPTIONS_RUN
                 ? health_print_own(&o, alive, em)
                 : ERR_USAGE;

    options_release(&o);
    return rc;
}

static bool is_name(const char *path, const char *name)
{
    const char *slash = strrchr(path, '/');

    return strcmp(slash == NULL ? path : slash + 1, name) == 0;
}

/* Find the member's arguments in `text`, the command line of its process. This
 * may be an init program that starts the member. Returns whether the member's
 * program is called etcd. */
static bool split_process_line(char *text, size_t len, char **out, size_t *n)
{
    bool is_found = false;
    bool is_etcd = false;

    for (char *at = text; at < text + len && *n < ARGS_MAX;
         at += strlen(at) + 1) {
        if (is_found && *n == 0 && !is_etcd && strcmp(at, "etcd") == 0) {
            is_etcd = true;
        } else if (is_found) {
            out[(*n)++] = at;
        } else {
            is_etcd = is_name(at, "etcd");
            is_found = is_etcd || is_name(at, "raftexample");
        }
    }
    return is_etcd;
}

/* Check the member in this container. */
static int check_first_process(bool alive, struct errmsg *em)
{
    static char name[] = "raftexample";
    static char etcd[] = "etcd";
    static char health[] = "health";
    static char flag[] = "--alive";
    char *text = xcalloc(1, MEMBER_PROCESS_TEXT + 1);
    size_t len = member_process_read(text);
    char *found[ARGS_MAX];
    char *args[ARGS_MAX + 4] = {name};
    size_t n_found = 0;
    size_t n = 1;
    bool is_etcd = split_process_line(text, len, found, &n_found);
    int rc;

    /* Pass etcd's flags to the module etcdflags, which calls health_print_own.
     */
    if (is_etcd) {
        args[n++] = etcd;
        args[n++] = health;
        if (alive) {
            args[n++] = flag;
        }
    }
    for (size_t i = 0; i < n_found; i++) {
        args[n++] = found[i];
    }
    rc = is_etcd ? modules_run((int)n, args)
                 : check_own((int)n, args, alive, em);
    xfree(text);
    return rc;
}

int health_here(const struct command_line *c, struct errmsg *em)
{
    return c->member_argc == 1
               ? check_first_process(c->alive, em)
               : check_own(c->member_argc, c->member_argv, c->alive, em);
}

int health_run(const struct command_line *c, struct errmsg *em)
{
    return health_print(&c->to, c->alive, em);
}
