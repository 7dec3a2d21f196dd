/* Health checks. See health.h. */

#include "src/cli/health.h"

#include "src/base/alloc.h"
#include "src/base/text.h"
#include "src/cli/command_line.h"
#include "src/cli/member_process.h"
#include "src/server/modules.h"

/* Maximum number of arguments of the member that are used. */
#define ARGS_MAX 256

/* --- health request to one member --- */

/* Copy the text between `begin` and `end` to *why. Returns false if `begin` is
 * not in the response. */
static bool find_reason(const char *body, const char *begin, char end,
                        struct errmsg *why)
{
    const char *at = strstr(body, begin);

    if (at != NULL) {
        at += strlen(begin);
        (void)errmsg_text(why, 0, "%.*s", (int)strcspn(at, (char[]){end, 0}),
                          at);
    }
    return at != NULL;
}

/* Return whether the member has refused the certificate of this client. */
static bool refuses_certificate(const struct errmsg *em)
{
    return strstr(em->text, "remote error: tls: ") != NULL;
}

int health_check(const struct endpoint *to, bool alive, struct errmsg *em)
{
    struct endpoint anonymous = *to; /* health checks need no login */
    struct http_call c = {.method = "GET",
                          .target = alive ? "/livez" : "/health"};
    struct http_answer a;
    struct errmsg why;
    int status;
    int rc;

    anonymous.login = NULL;
    rc = http_call(&anonymous, &c, &a, em);
    status = a.status;
    if (rc < 0 && refuses_certificate(em)) {
        why = *em;
        rc = alive ? 0
                   : errmsg_text(em, rc,
                                 "%s; if the member has --listen-metrics, use "
                                 "that address, which needs no certificate",
                                 why.text);
    } else if (rc == 0 && status != 200) {
        const char *body = buf_cstr(&a.body);

        rc = find_reason(body, "\"reason\":\"", '"', &why) ||
                     find_reason(body, " failed: ", '\n', &why)
                 ? errmsg_text(em, ERR_REFUSED, "%s: %s", to->url, why.text)
                 : errmsg_text(em, ERR_REFUSED, "%s answers %d%s", to->url,
                               status,
                               status == 404 ? ": it is not a member, or its "
                                               "release has no health checks"
                                             : "");
    }
    http_answer_release(&a);
    return rc;
}

static int print_health(const struct endpoint *to, bool alive)
{
    struct errmsg em = {{0}};

    if (health_check(to, alive, &em) < 0) {
        (void)fprintf(stderr, "raftexample health: %s\n", em.text);
        return 1;
    }
    (void)printf("%s is %s\n", to->url, alive ? "alive" : "healthy");
    return 0;
}

static int print_health_usage_error(const struct errmsg *em)
{
    (void)fprintf(stderr, "raftexample health: %s (see --help)\n", em->text);
    return 2;
}

/* --- health of the member on this machine --- */

/* Return the TLS files for requests to the member on this machine. They include
 * the member's certificate if clients need one. The server is not verified,
 * because its certificate may lack localhost. */
static struct tls_files client_files(const struct tls_files *own)
{
    struct tls_files f = {.is_auto = true};

    if (own->ca != NULL) {
        bool has_other = own->dial_cert != NULL;

        f.dial_cert = has_other ? own->dial_cert : own->cert;
        f.dial_key = has_other ? own->dial_key : own->key;
    }
    return f;
}

int health_run_own(const struct options *o, bool alive)
{
    bool has_metrics = addr_is_set(&o->metrics_addr);
    struct addr a = has_metrics ? o->metrics_addr : o->client_addr;
    char url[ADDR_URL_MAX];
    struct endpoint to = {
        .url = url, .tls = client_files(&o->client_tls), .ca_flag = "--cacert"};

    if (addr_is_any(&a)) {
        (void)snprintf(a.host, sizeof(a.host), "%s",
                       strchr(a.host, ':') != NULL ? "::1" : "127.0.0.1");
    }
    addr_print_url(&a, url);
    return print_health(&to, alive);
}

static int run_own(char **args, size_t n, bool alive)
{
    struct options o;
    struct errmsg em = {{0}};
    int status = options_parse((int)n, args, options_environment, NULL, &o,
                               &em) == OPTIONS_RUN
                     ? health_run_own(&o, alive)
                     : print_health_usage_error(&em);

    options_release(&o);
    return status;
}

/* --- arguments of the command "health" --- */

/* Return whether one of the arguments is a URL: neither a flag nor its
 * value. */
static bool has_url(char *const *args, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        if (args[i][0] != '-') {
            return true;
        }
        i += i + 1 < n && options_takes_next(args[i], args[i + 1]);
    }
    return false;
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
static int run_first_process(bool alive)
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
    int status;

    /* Pass etcd's flags to the module etcdflags, which calls health_run_own. */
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
    status = is_etcd ? modules_run((int)n, args) : run_own(args, n, alive);
    xfree(text);
    return status;
}

int health_run(char *const *args, size_t n)
{
    static char name[] = "raftexample";
    char **rest = xcalloc(n + 1, sizeof(*rest)); /* rest[0]: program's name */
    struct command_line line;
    struct errmsg em = {{0}};
    bool alive = false;
    size_t n_rest = 0;
    int status;

    rest[0] = name;
    for (size_t i = 0; i < n; i++) {
        if (strcmp(args[i], "--alive") == 0) {
            alive = true;
        } else {
            rest[++n_rest] = args[i];
        }
    }
    if (!has_url(rest + 1, n_rest)) {
        status = n_rest == 0 ? run_first_process(alive)
                             : run_own(rest, n_rest + 1, alive);
    } else if (command_line_parse(rest + 1, n_rest,
                                  &(struct command_form){.n_words = 1},
                                  options_environment, NULL, &line, &em) < 0) {
        status = print_health_usage_error(&em);
    } else {
        status = print_health(&line.to, alive);
        command_line_release(&line);
    }
    xfree(rest);
    return status;
}
