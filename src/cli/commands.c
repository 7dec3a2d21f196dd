/* The table of commands, their help, and the code that runs them. commands.h
 * has the contract. */

#include "src/cli/commands.h"

#include "src/base/log.h"
#include "src/cli/health.h"
#include "src/server/environment.h"
#include "src/server/threads.h"

#define LOOKUP_THREADS 4 /* default size of libuv's thread pool */

struct cli_command {
    const char *name; /* one word or two */
    const char *arguments;
    const char *what;
    /* Set for commands on a running cluster. */
    struct command_form form;
    int (*call)(const struct command_line *c, struct errmsg *em);
    /* Set for commands that create a member from files. */
    int (*make)(const struct member_line *l, const struct logger *lg,
                struct errmsg *em);
    /* Flag that only this command has, or NULL. */
    const char *own_flag;
    const char
        *flag_help; /* help for flags that not all commands have, or NULL */
};

#define FORCE_HELP                                                             \
    "  --force                  change the members even if writes then stop, " \
    "because too\n"                                                            \
    "                           few voters are connected"
#define ARCHIVE_HELP "\nARCHIVE is the archive directory of a cluster."
#define MOMENT_HELP                                                            \
    "\n\nMOMENT is a time, such as 14:02 or \"2026-12-21 14:02\", a "          \
    "revision, "                                                               \
    "or 10m for\n10 minutes ago."
#define JSON_HELP "  --json                   print one JSON object per line"
static const char force_help[] = FORCE_HELP;
static const char add_help[] =
    "  --copy                   add a copy, which gets no vote until it is "
    "promoted\n" FORCE_HELP;

static const struct cli_command commands[] = {
    {"backup",
     "URL FILE|DIR|- [--keep N]",
     "save the state of a running cluster in a new file, or write it to stdout",
     {.n_words = 2, .tries_all = true, .flags = "--keep"},
     backup_run,
     NULL,
     NULL,
     "  --keep N                 delete all but the last N backups in DIR"},
    {"changes",
     "URL|ARCHIVE [/PREFIX] [--since MOMENT] [--json]",
     "show the changes of keys, with their times and authors",
     {.n_words = 1,
      .n_optional = 1,
      .has_prefix = true,
      .flags = "--since --json"},
     changes_run,
     NULL,
     NULL,
     "  --since MOMENT           show the changes after this moment "
     "(10m)\n" JSON_HELP MOMENT_HELP ARCHIVE_HELP},
    {"blame",
     "URL /KEY [--at MOMENT]",
     "show who wrote each line of a value, and when",
     {.n_words = 1, .n_optional = 1, .has_prefix = true, .flags = "--at"},
     blame_run,
     NULL,
     NULL,
     "  --at MOMENT              show the value at this moment" MOMENT_HELP},
    {"undo",
     "URL /PREFIX --to MOMENT [--by AUTHOR] [--from ARCHIVE]\n"
     "                   [--dry-run] [--yes] [--json]",
     "restore the keys that begin with /PREFIX to an earlier state",
     {.n_words = 1,
      .n_optional = 1,
      .has_prefix = true,
      .flags = "--to --by --from --dry-run --yes --json"},
     undo_run,
     NULL,
     NULL,
     "  --to MOMENT              restore the state at this moment\n"
     "  --by AUTHOR              undo only the changes of this author since "
     "then, and keep\n"
     "                           the keys that others have written later; - "
     "for "
     "changes\n"
     "                           without an author\n"
     "  --from ARCHIVE           read the old values from the archive of the "
     "cluster, if its\n"
     "                           members do not have them any more\n"
     "  --dry-run                only show what would change\n"
     "  --yes                    do not ask for confirmation\n" JSON_HELP
         MOMENT_HELP},
    {"export",
     "URL|ARCHIVE [/PREFIX] [--at MOMENT]",
     "write keys to stdout, one JSON object per line",
     {.n_words = 1, .n_optional = 1, .has_prefix = true, .flags = "--at"},
     export_run,
     NULL,
     NULL,
     "  --at MOMENT              write their state at this moment" MOMENT_HELP
         ARCHIVE_HELP},
    {"import",
     "URL FILE|- [--from /PREFIX/ --to /PREFIX/] [--missing]\n"
     "                     [--dry-run] [--yes]",
     "set the keys in a file that export has written",
     {.n_words = 2, .flags = "--from --to --missing --dry-run --yes"},
     import_run,
     NULL,
     NULL,
     "  --from /A/ --to /B/      replace /A/ at the beginning of the keys by "
     "/B/\n"
     "  --missing                set only keys that do not exist\n"
     "  --dry-run                only show what would change\n"
     "  --yes                    overwrite keys that were written after the "
     "export, without\n"
     "                           asking; this is the default if there is no "
     "terminal"},
    {"restore",
     "FILE|ARCHIVE|- --id N --cluster ID=URL,... [--data-dir DIR]\n"
     "                      [--at MOMENT] [--without-users]",
     "create a member of a new cluster from a backup of raftexample or etcd, "
     "or from\n      the directory of --archive",
     {0},
     NULL,
     restore_run,
     "--without-users",
     "  --at MOMENT           restore the archive to this moment: "
     "\"2026-12-21 14:02\",\n"
     "                        14:02:30, or 10m for 10 minutes ago (the latest "
     "state)\n"
     "  --without-users       do not restore the users and roles of etcd: "
     "all clients can\n"
     "                        then read and write all keys"},
    {"recover",
     "DIR --id N --cluster ID=URL,... [--data-dir DIR]\n"
     "                      [--uncommitted]",
     "create a member of a new cluster from the data of a stopped member, "
     "after the\n      majority of the old cluster was lost",
     {0},
     NULL,
     recover_run,
     "--uncommitted",
     "  --uncommitted         include the last entries of the log, which may "
     "not be\n"
     "                        committed"},
    {"member list",
     "URL",
     "list the members",
     {.n_words = 1},
     member_list,
     NULL,
     NULL,
     NULL},
    {"member add",
     "URL ID PEER-URL [--copy] [--force]",
     "add a member, and print the command that starts it",
     {.n_words = 3, .flags = "--copy --force"},
     member_add,
     NULL,
     NULL,
     add_help},
    {"member remove",
     "URL ID [--force]",
     "remove a member, whose process then exits",
     {.n_words = 2, .flags = "--force"},
     member_remove,
     NULL,
     NULL,
     force_help},
    {"member promote",
     "URL ID [--force]",
     "give a copy a vote, and wait until it votes",
     {.n_words = 2, .flags = "--force"},
     member_promote,
     NULL,
     NULL,
     force_help},
    {"member demote",
     "URL ID [--force]",
     "take the vote from a member, which remains as a copy",
     {.n_words = 2, .flags = "--force"},
     member_demote,
     NULL,
     NULL,
     force_help},
    {"member replace",
     "URL OLD-ID NEW-ID PEER-URL [--force]",
     "replace a member by a new one with the same role",
     {.n_words = 4, .flags = "--force"},
     member_replace,
     NULL,
     NULL,
     force_help},
    {"move-leader",
     "URL ID",
     "make this member the leader",
     {.n_words = 2},
     move_leader,
     NULL,
     NULL,
     NULL},
    {"check-downgrade",
     "URL 0.3|0.4",
     "list the keys that an earlier release would not find; the exit status is "
     "0 if\n      there are none",
     {.n_words = 2},
     check_downgrade,
     NULL,
     NULL,
     NULL},
    {"rights",
     "URL",
     "show who may do what",
     {.n_words = 1},
     rights_run,
     NULL,
     NULL,
     NULL},
    /* commands_run passes this command to health_run. */
    {"health",
     "[URL] [--alive]",
     "check whether a member serves its clients; the exit status is 0 if it "
     "does",
     {0},
     NULL,
     NULL,
     "--alive",
     "  --alive                  also accept a member that has no leader\n"
     "\n"
     "Without URL, the member on this machine is checked. Add the flags with "
     "which it\n"
     "runs, such as --port. In its container, no flags are needed."},
};

/* --- names and help of commands --- */

/* Return 1 or 2, the number of arguments that name command `c`, or 0 if they
 * name another. */
static int match(const struct cli_command *c, int argc, char *const *argv)
{
    const char *second = strchr(c->name, ' ');
    size_t len = second == NULL ? strlen(c->name) : (size_t)(second - c->name);

    if (strlen(argv[1]) != len || memcmp(argv[1], c->name, len) != 0) {
        return 0;
    }
    if (second == NULL) {
        return 1;
    }
    return argc > 2 && strcmp(argv[2], second + 1) == 0 ? 2 : 0;
}

static void print_command(FILE *out, const struct cli_command *c)
{
    (void)fprintf(out, "  raftexample %s %s\n      %s\n", c->name, c->arguments,
                  c->what);
}

/* Return whether command `c` is in the group `word`, such as "member". */
static bool is_in_group(const struct cli_command *c, const char *word)
{
    size_t len = strlen(word);

    return strncmp(c->name, word, len) == 0 && c->name[len] == ' ';
}

/* Return the first command of a group such as "member", or NULL. */
static const struct cli_command *find_group(const char *word)
{
    for (size_t i = 0; i < ARRAY_LEN(commands); i++) {
        if (is_in_group(&commands[i], word)) {
            return &commands[i];
        }
    }
    return NULL;
}

/* Print the commands of a group such as "member", or all if `group` is NULL. */
static void print_commands(FILE *out, const char *group)
{
    for (size_t i = 0; i < ARRAY_LEN(commands); i++) {
        if (group == NULL || is_in_group(&commands[i], group)) {
            print_command(out, &commands[i]);
        }
    }
}

/* Print an example of a command that creates a member. */
static void print_example(FILE *out, const struct cli_command *c)
{
    (void)fprintf(out,
                  "example for a cluster of one member:\n"
                  "  raftexample %s %.*s --id 1 --cluster "
                  "1=http://127.0.0.1:9021\n",
                  c->name, (int)strcspn(c->arguments, " |"), c->arguments);
}

static void print_flags(const struct cli_command *c)
{
    if (c->make == NULL) {
        (void)puts(
            "\n"
            "URL is the client URL of any member, with http or https. Of "
            "a list URL,URL,...\n"
            "the first healthy member is used.\n"
            "  --cacert FILE            CA of the server's certificate "
            "(the CAs of this machine)\n"
            "  --cert FILE, --key FILE  certificate of this client, if "
            "the server requires one\n"
            "  --token TOKEN            access token (the variable "
            "RAFTEXAMPLE_TOKEN)\n"
            "  --env-file FILE          read the variables below from a "
            "file with mode 600\n"
            "Variables: RAFTEXAMPLE_USER=NAME:PASSWORD, or "
            "RAFTEXAMPLE_USER and\n"
            "RAFTEXAMPLE_PASSWORD; RAFTEXAMPLE_TOKEN; "
            "RAFTEXAMPLE_CACERT,\n"
            "RAFTEXAMPLE_CLIENT_CERT and RAFTEXAMPLE_CLIENT_KEY in "
            "place of the flags");
        if (c->flag_help != NULL) {
            (void)puts(c->flag_help);
        }
        return;
    }
    (void)puts("\n"
               "  --id N                id of the member to create\n"
               "  --cluster ID=URL,...  peer URLs of all members of the new "
               "cluster\n"
               "  --data-dir DIR        where to create its directories (.)");
    if (c->own_flag != NULL) {
        (void)puts(c->flag_help);
    }
    (void)puts(
        "\n"
        "Run this command for each member, with the same source and the same "
        "--cluster.\n"
        "Then start each member with these flags. Existing data is never "
        "changed.\n");
    print_example(stdout, c);
}

/* Report an unknown command, and print those that exist. */
static int print_unknown_command(int argc, char *const *argv)
{
    bool is_group = find_group(argv[1]) != NULL;

    if (!is_group) {
        (void)fprintf(stderr, "raftexample: %s: no such command\n", argv[1]);
    } else if (argc > 2) {
        (void)fprintf(stderr, "raftexample %s: %s: no such command\n", argv[1],
                      argv[2]);
    } else {
        (void)fprintf(stderr, "raftexample %s: a command is missing\n",
                      argv[1]);
    }
    (void)fputs("usage:\n", stderr);
    print_commands(stderr, is_group ? argv[1] : NULL);
    if (!is_group) {
        (void)fputs("  raftexample --help\n      show the flags of a member\n",
                    stderr);
    }
    return 2;
}

static bool has_help_flag(int argc, char *const *argv)
{
    for (int i = 2; i < argc; i++) {
        if (strcmp(argv[i], "--help") == 0 || strcmp(argv[i], "-h") == 0) {
            return true;
        }
    }
    return false;
}

/* --- running commands --- */

static int print_failure(const struct cli_command *c, const struct errmsg *em)
{
    (void)fprintf(stderr, "raftexample %s: %s\n", c->name, em->text);
    return 1;
}

static int print_usage_error(const struct cli_command *c,
                             const struct errmsg *em)
{
    (void)fprintf(stderr, "raftexample %s: %s\nusage:\n", c->name, em->text);
    print_command(stderr, c);
    if (c->make != NULL) {
        print_example(stderr, c);
    }
    return 2;
}

static void print_line(void *ctx, enum log_level level, const char *line)
{
    (void)ctx;
    (void)fprintf(stderr, "%s: %s\n", log_level_name(level), line);
}

/* Choose the first healthy member in the list of URLs or, if there is none, the
 * first one that responds. */
static void choose_member(struct command_line *line)
{
    struct endpoint to = line->to;
    struct errmsg why;

    for (int alive = 0; alive < 2; alive++) {
        for (size_t i = 0; i < line->n_urls; i++) {
            to.url = line->urls[i];
            if (health_check(&to, alive != 0, &why) == 0) {
                line->to.url = to.url;
                return;
            }
        }
    }
}

static int run_call(const struct cli_command *c, int argc, char *const *argv)
{
    struct command_line line;
    struct errmsg em = {{0}};
    struct addr addr;
    int status;

    if (command_line_parse(argv, (size_t)argc, &c->form, options_environment,
                           NULL, &line, &em) < 0) {
        return print_usage_error(c, &em);
    }
    if (line.n_urls > 1 && !c->form.tries_all) {
        choose_member(&line);
    }
    status = endpoint_addr(&line.to, &addr, &em) < 0 || c->call(&line, &em) < 0
                 ? print_failure(c, &em)
                 : 0;
    command_line_release(&line);
    return status;
}

static int run_make(const struct cli_command *c, int argc, char *const *argv)
{
    const struct logger lg = {.level = LOG_WARN, .sink = print_line};
    struct errmsg em = {{0}};
    struct member_line line;
    int status;

    environment_check(environ, &lg);
    if (member_line_parse(argv, (size_t)argc, c->own_flag, options_environment,
                          NULL, &line, &em) < 0) {
        status = print_usage_error(c, &em);
    } else {
        status = c->make(&line, &lg, &em) < 0 ? print_failure(c, &em) : 0;
    }
    member_line_release(&line);
    return status;
}

/* Return whether libuv can create the threads in which it looks up host names.
 * Otherwise, libuv would abort. */
static bool has_threads(void)
{
    struct errmsg em = {{0}};
    bool ok = threads_check(LOOKUP_THREADS, &em) == 0;

    if (!ok) {
        (void)fprintf(stderr, "raftexample: %s\n", em.text);
    }
    return ok;
}

int commands_run(int argc, char **argv)
{
    const struct cli_command *group;

    if (argc < 2 || argv[1][0] == '-' || options_typographic(argv[1]) != NULL) {
        return -1;
    }
    for (size_t i = 0; i < ARRAY_LEN(commands); i++) {
        const struct cli_command *c = &commands[i];
        int n = match(c, argc, argv);

        if (n > 0 && has_help_flag(argc, argv)) {
            (void)puts("usage:");
            print_command(stdout, c);
            print_flags(c);
            return 0;
        }
        if (n > 0 && c->make == NULL && !has_threads()) {
            return 1;
        }
        if (n > 0 && c->call == NULL && c->make == NULL) {
            return health_run(argv + 1 + n, (size_t)(argc - 1 - n));
        }
        if (n > 0) {
            return (c->call != NULL ? run_call : run_make)(c, argc - 1 - n,
                                                           argv + 1 + n);
        }
    }
    group = find_group(argv[1]);
    if (group != NULL && has_help_flag(argc, argv)) {
        (void)puts("usage:");
        print_commands(stdout, argv[1]);
        print_flags(group);
        return 0;
    }
    return print_unknown_command(argc, argv);
}
