/* `raftexample health` checks whether a member can serve clients. It is meant
 * for containers that have no shell and no curl.
 *
 * Without arguments, we find the member's process in this container and read
 * its flags from /proc. */

#include "src/base/alloc.h"
#include "src/base/text.h"
#include "src/cli/commands.h"
#include "src/client/health.h"
#include "src/server/modules.h"

/* We use at most this many of the member's arguments. */
#define ARGS_MAX 256

/* We read at most this many bytes of a command line or environment. */
#define TEXT_MAX 65536

/* Maximum number of processes between process 1 and the member. */
#define DEPTH_MAX 4

/* The value of RAFTEXAMPLE_URL in the Dockerfile. */
#define URL_OF_IMAGE "127.0.0.1:9121"

/* --- finding the member in this container --- */

/* Read the file /proc/PID/NAME, and append a 0 byte. Returns its length, or 0
 * after an error. */
static size_t read_proc(unsigned long pid, const char *name, char *text)
{
    char path[64];
    FILE *f;
    size_t len = 0;

    (void)snprintf(path, sizeof(path), "/proc/%lu/%s", pid, name);
    f = fopen(path, "rb");
    if (f != nullptr) {
        len = fread(text, 1, TEXT_MAX, f);
        (void)fclose(f);
    }
    text[len] = '\0';
    return len;
}

/* Return whether any argument in the command line `text` ends with `a` or
 * `b`. */
static bool has_name(const char *text, size_t len, const char *a, const char *b)
{
    for (const char *at = text; at < text + len; at += strlen(at) + 1) {
        if (text_ends_in(at, a) || text_ends_in(at, b)) {
            return true;
        }
    }
    return false;
}

/* Search process `pid` and its descendants for the member. Returns its process
 * id, or 0 if there is none. `text` is scratch space. */
static unsigned long find_member(unsigned long pid, int depth, char *text)
{
    size_t len = read_proc(pid, "cmdline", text);
    bool is_member = has_name(text, len, "raftexample", "etcd");
    char name[64];
    char *children;
    char *at;
    unsigned long found = 0;

    /* We only descend through shells and processes that mention our program. If
     * process 1 is something else, such as systemd, we are not in the member's
     * container. */
    if (depth == DEPTH_MAX ||
        (!is_member && !has_name(text, len, "sh", "sh"))) {
        return 0;
    }
    children = xcalloc(1, TEXT_MAX + 1);
    (void)snprintf(name, sizeof(name), "task/%lu/children", pid);
    (void)read_proc(pid, name, children);
    at = children;
    for (unsigned long child = strtoul(at, &at, 10); child != 0 && found == 0;
         child = strtoul(at, &at, 10)) {
        found = find_member(child, depth + 1, text);
    }
    xfree(children);
    return found == 0 && is_member ? pid : found;
}

/* Copy the RAFTEXAMPLE_* and ETCD_* variables of process `pid` into our own
 * environment. */
static void take_environment(unsigned long pid, char *text)
{
    size_t len = read_proc(pid, "environ", text);

    for (char *at = text; at < text + len;) {
        char *next = at + strlen(at) + 1;
        char *value = strchr(at, '=');

        if (value != nullptr && (strncmp(at, "RAFTEXAMPLE_", 12) == 0 ||
                                 strncmp(at, "ETCD_", 5) == 0)) {
            *value = '\0';
            (void)setenv(at, value + 1, 1);
        }
        at = next;
    }
}

/* Read the member's command line into `text`, and return its length. `text`
 * must hold TEXT_MAX + 1 bytes, and each argument ends with a 0 byte. We also
 * copy the member's settings into our own environment.
 *
 * The member is either process 1, or was started by a shell or init program
 * that is process 1. If we find no member, we return the command line of
 * process 1. */
static size_t read_member(char *text)
{
    unsigned long pid = find_member(1, 0, text);

    if (pid != 0) {
        take_environment(pid, text);
    }
    return read_proc(pid == 0 ? 1 : pid, "cmdline", text);
}

/* --- the command "health" --- */

static int check_own(int argc, char *const *argv, bool alive, struct errmsg *em)
{
    AUTO(options_release) struct options o = {};

    return options_parse(argc, argv, options_environment, nullptr, &o, em) ==
                       OPTIONS_RUN &&
                   (o.given.members == nullptr || modules_check(&o, em) == 0)
               ? health_print_own(&o, alive, em)
               : ERR_USAGE;
}

static bool is_name(const char *path, const char *name)
{
    const char *slash = strrchr(path, '/');

    return strcmp(slash == nullptr ? path : slash + 1, name) == 0;
}

/* Skip past the program name in the command line `text`, and return the
 * member's first argument. The line may begin with an init program that starts
 * the member. Sets *is_etcd if the arguments are etcd-style flags. */
static char *skip_program(char *text, const char *end, bool *is_etcd)
{
    bool is_found = false;
    char *at = text;

    for (; at < end && !is_found; at += strlen(at) + 1) {
        *is_etcd = is_name(at, "etcd");
        is_found = *is_etcd || is_name(at, "raftexample");
    }
    if (at < end && !*is_etcd && strcmp(at, "etcd") == 0) {
        *is_etcd = true;
        at += sizeof("etcd");
    }
    return at;
}

/* Check the member in this container. */
static int check_first_process(bool alive, struct errmsg *em)
{
    static char words[][12] = {"raftexample", "etcd", "health", "--alive"};
    char *args[ARGS_MAX + 1] = {words[0], words[1], words[2], words[3]};
    AUTO_FREE char *text = xcalloc(1, TEXT_MAX + 1);
    const char *end = text + read_member(text);
    bool is_etcd = false;
    char *at = skip_program(text, end, &is_etcd);
    /* For etcd-style flags, we run the "etcd health" command from the etcdflags
     * module. It parses them and calls health_print_own. */
    int n = is_etcd ? 3 + alive : 1;

    for (; at < end && n < ARGS_MAX; at += strlen(at) + 1) {
        args[n++] = at;
    }
    args[n] = nullptr;
    return is_etcd ? modules_run(n, args) : check_own(n, args, alive, em);
}

int health_here(const struct command_line *c, struct errmsg *em)
{
    return c->member_argc == 1
               ? check_first_process(c->alive, em)
               : check_own(c->member_argc, c->member_argv, c->alive, em);
}

/* Our image sets RAFTEXAMPLE_URL to the default port on loopback. Return
 * whether that is the URL of `c`, and a member runs in this container. Its own
 * settings then know better which port it has, and whether it uses TLS. */
static bool has_url_of_image(const struct command_line *c)
{
    if (c->url_source != URL_FROM_VARIABLE ||
        strcmp(c->credentials.url, URL_OF_IMAGE) != 0) {
        return false;
    }
    AUTO_FREE char *text = xcalloc(1, TEXT_MAX + 1);

    return find_member(1, 0, text) != 0;
}

int health_run(const struct command_line *c, struct errmsg *em)
{
    struct endpoint to = c->to;

    if (has_url_of_image(c)) {
        return check_first_process(c->alive, em);
    }
    to.choice = nullptr; /* the answer must be that of the URL that we print */
    return health_print(&to, c->alive, em);
}
