/* We parse the settings file with the node's own parser, so that we get the
 * same defaults. See local_node.h. */

#include "src/cli/local_node.h"

#include "src/server/modules.h"

static const char *read_setting(void *ctx, const char *name)
{
    return env_file_get(ctx, name);
}

/* Return the path that the file n->path has in a variable, or NULL. */
static const char *find_path(const struct local_node *n, enum client_variable v)
{
    const char *path = n->settings.values[v];

    return path != nullptr && *path != '\0' ? path : nullptr;
}

int local_node_read(struct local_node *n, struct tls_files *tls,
                    struct errmsg *em)
{
    int rc = env_file_read(n->path, ENV_FILE_OF_RUNNING_NODE, &n->settings, em);

    if (rc < 0) {
        return rc;
    }
    local_node_use_file(n, &n->settings);
    if (tls->secret == nullptr && tls->ca == nullptr && tls->cert == nullptr) {
        tls->secret = find_path(n, CLIENT_SECRET);
    }
    return 0;
}

void local_node_use_file(struct local_node *n, struct env_file *file)
{
    n->env = read_setting;
    n->env_ctx = file;
}

void local_node_use_environment(struct local_node *n, options_getenv *env,
                                void *ctx)
{
    if (env(ctx, "RAFTEXAMPLE_MEMBERS") != nullptr ||
        env(ctx, "RAFTEXAMPLE_CLUSTER") != nullptr) {
        n->env = env;
        n->env_ctx = ctx;
    }
}

const char *local_node_archive_key(const struct local_node *n)
{
    return find_path(n, CLIENT_ARCHIVE_KEY);
}

static int parse_settings(struct local_node *n, struct options *out,
                          struct errmsg *em)
{
    static char program[] = "raftexample";
    char *const argv[] = {program, nullptr};

    if (options_parse(1, argv, n->env, n->env_ctx, out, em) != OPTIONS_RUN) {
        return ERR_INVALID;
    }
    /* With --members, this finds the machine's own entry in the list. */
    return modules_check(out, em);
}

/* The settings may not name the CA that issued the node's certificate, so we
 * trust that certificate directly. If the node requires client certificates, we
 * present the node's own. */
static void add_tls_files(struct tls_files *tls, const struct tls_files *node)
{
    if (tls->ca == nullptr) {
        /* With --auto-tls, clients don't verify the node's certificate. */
        tls->is_auto = node->is_auto;
        tls->ca = node->is_auto ? nullptr : node->cert;
    }
    if (tls->cert == nullptr && node->ca != nullptr) {
        tls->cert = node->cert;
        tls->key = node->key;
    }
}

int local_node_locate(struct local_node *n, struct tls_files *tls,
                      struct errmsg *em)
{
    AUTO(options_release) struct options o = {};
    int rc = parse_settings(n, &o, em);

    if (rc < 0) {
        return errmsg_prefix(em, rc, "the node's settings");
    }
    /* We connect to the URL that the node advertises rather than to its listen
     * address, because its certificate must be valid for that URL. */
    ASSERT(o.n_client_urls > 0);
    addr_print_url(&o.client_urls[0], n->url);
    if (o.client_urls[0].is_tls) {
        add_tls_files(tls, &o.client_tls);
    }
    return 0;
}

void local_node_release(struct local_node *n)
{
    env_file_release(&n->settings);
}
