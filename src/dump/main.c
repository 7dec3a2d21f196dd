/* The command line of raftexample-dump. dump.h describes the program. */

#include <stdio.h>

#include "src/dump/dump.h"
#include "src/os/memory_guard.h"
#include "src/os/private_stdout.h"
#include "src/os/vfs.h"

static void print(void *, struct bytes text)
{
    (void)fwrite(text.data, 1, text.len, stdout);
}

static int usage_error(const char *arg, const char *what)
{
    (void)fprintf(stderr, "raftexample-dump: %s: %s (see --help)\n", arg, what);
    return 2;
}

static int run(const struct dump_options *o)
{
    struct errmsg em = {{0}};

    memory_guard_start("raftexample-dump");
    int rc = private_stdout_ensure(&em);

    rc = rc < 0 ? rc : dump_run(o, &em);
    /* An incomplete dump, for example on a full disk, must not look
     * complete. */
    if (fflush(stdout) != 0 || ferror(stdout) != 0) {
        (void)fputs("raftexample-dump: the output could not be written\n",
                    stderr);
        return 1;
    }
    if (rc < 0) {
        (void)fprintf(stderr, "raftexample-dump: %s\n", em.text);
        return 1;
    }
    return 0;
}

int main(int argc, char **argv)
{
    struct dump_options o = {.fs = vfs_posix(), .write = print};

    for (int i = 1; i < argc; i++) {
        const char *arg = argv[i];

        /* Accept flags with one dash or two, as raftexample does. */
        if (arg[0] == '-' && arg[1] == '-') {
            arg++;
        }
        if (strcmp(arg, "-json") == 0) {
            o.json = true;
        } else if (strcmp(arg, "-help") == 0 || strcmp(arg, "-h") == 0) {
            (void)fputs(dump_usage, stdout);
            return 0;
        } else if (strcmp(arg, "-version") == 0) {
            (void)puts("raftexample-dump " RAFTEXAMPLE_VERSION);
            return 0;
        } else if (arg[0] == '-') {
            return usage_error(argv[i], "unknown flag");
        } else if (o.path != nullptr) {
            return usage_error(arg, "one argument too many");
        } else {
            o.path = arg;
        }
    }
    if (o.path == nullptr) {
        return usage_error("DIR", "this argument is missing");
    }
    return run(&o);
}
