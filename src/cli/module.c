/* This is the entry point for all commands. It looks up the command in the
 * table, parses its arguments, runs it, and reports any error. */

#include "src/server/module.h"

#include <time.h>
#include <uv.h>

#include "src/base/alloc.h"
#include "src/base/text.h"
#include "src/cli/commands.h"
#include "src/cli/common/signals.h"
#include "src/cli/common/progress_line.h"
#include "src/cli/jobs/job.h"
#include "src/cli/local_time.h"
#include "src/cli/terminal.h"
#include "src/client/cluster_calls.h"
#include "src/client/error_text.h"
#include "src/client/etcd_detection.h"
#include "src/os/memory_guard.h"
#include "src/server/redact_secrets.h"
#include "src/server/typo.h"

/* --- running a command --- */

/* Choose the member with which the command begins. If a URL leads to the wrong
 * cluster, we remove it, because some commands go through the list again. */
static int choose_member(struct command_line *line, struct errmsg *em)
{
    for (;;) {
        struct url_check check;
        size_t i;
        int rc = endpoint_choice_make(&line->choice, &line->to, line->urls,
                                      line->n_urls, &i, &check, em);

        if (rc < 0 || check.owner == nullptr) {
            return rc;
        }
        (void)fprintf(stderr,
                      "raftexample %s: skipping " ENDPOINT_CHOICE_FOREIGN "\n",
                      line->command->name, line->urls[i], check.owner);
        endpoint_choice_release(&line->choice);
        xfree(line->urls[i]);
        line->n_urls--;
        memmove(line->urls + i, line->urls + i + 1,
                (line->n_urls - i) * sizeof(*line->urls));
    }
}

/* Print which cluster the command is about to change, and where its URL came
 * from. */
static void name_cluster(const struct command_line *line)
{
    const struct credentials *found = &line->credentials;
    const char *url = line->to.url;

    if (line->url_source == URL_FROM_VARIABLE) {
        bool is_from_file = found->env_file.values[CLIENT_URL] != nullptr;

        (void)fprintf(stderr, "cluster: %s (from %s)\n", url,
                      found->has_url_of_login ? found->login_path
                      : is_from_file          ? found->env_path
                                              : client_variables[CLIENT_URL]);
    } else {
        (void)fprintf(stderr, "cluster: %s%s\n", url,
                      line->url_source == URL_FROM_NODE
                          ? " (the node on this machine)"
                          : "");
    }
}

static bool is_stdin(const char *path)
{
    return path != nullptr &&
           (strcmp(path, "-") == 0 || strcmp(path, "/dev/stdin") == 0);
}

/* Read the keys from the --archive-key file. We do this only once per command,
 * because the file may be a pipe. */
static int read_keys(struct command_line *line, struct errmsg *em)
{
    const char *path = line->archive_key;

    if (line->command->with_url == backup_run) {
        return age_keys_read_for_writing(path, &line->keys, em);
    }
    if (is_stdin(path) && (is_stdin(line->words[0]) || is_stdin(line->from))) {
        return errmsg_text(em, ERR_USAGE,
                           "the key and the backup cannot both come from "
                           "stdin: write --archive-key <(COMMAND)");
    }
    return age_keys_read(path, &line->keys, em);
}

/* Run a command against a URL. Some commands need our own HTTP API. Against a
 * real etcd they fail with confusing errors about the URL or the key, so we
 * replace those with a clear message. */
static int run_with_url(struct command_line *line, struct errmsg *em)
{
    const struct cli_command *c = line->command;
    int rc = line->has_name
                 ? member_find_id(&line->to, line->words[1], &line->ids[1], em)
                 : 0;

    rc = rc < 0 ? rc : c->with_url(line, em);
    if (c->on_etcd != nullptr && real_etcd_has_refused(&line->to, rc)) {
        return errmsg_text(em, ERR_REFUSED,
                           "%s runs etcd, and this command works only with "
                           "raftexample: %s",
                           line->to.url, c->on_etcd);
    }
    return rc;
}

static int run_parsed(struct command_line *line, struct errmsg *em)
{
    const struct cli_command *c = line->command;
    struct errmsg news;
    int rc = local_time_check(line, (int64_t)time(nullptr), em);

    rc = rc < 0 ? rc : read_keys(line, em);
    if (rc == 0 && line->n_urls > 1 && !c->tries_all && !line->follow) {
        rc = choose_member(line, em);
    }
    if (rc < 0) {
        return rc;
    }
    if (line->n_urls > 0 && credentials_expire_soon(&line->to, &news)) {
        log_warn(&command_logger, "%s", news.text);
    }
    if (c->names_cluster) {
        name_cluster(line);
    }
    ASSERT(line->n_urls == 0 || c->with_url != nullptr);
    return line->n_urls > 0 ? run_with_url(line, em) : c->without_url(line, em);
}

static int exit_status(int rc)
{
    switch (rc) {
    case ERR_USAGE:
        return 2;
    case ERR_ANSWER_IS_NO:
        return 3;
    default:
        return rc < 0 ? 1 : rc;
    }
}

/* Run a command, and return its exit status. After a usage error, we append a
 * short usage text to `help`. */
static int run_command(const struct cli_command *c, int argc, char *const *argv,
                       struct buf *help)
{
    struct command_line line;
    struct errmsg em = {{0}};
    char title[64];

    (void)snprintf(title, sizeof(title), "raftexample %s", c->name);
    interruption_init();
    job_reap_all_children();
    int rc = command_line_parse(c, argc, argv, options_environment, nullptr,
                                &line, &em);

    if (!c->runs_for_long && !line.follow) {
        memory_guard_start(title);
    }
    if (c->prepare != nullptr) {
        c->prepare(&line);
    }
    rc = rc < 0 ? ERR_USAGE : env_file_export(&line.credentials.env_file, &em);
    rc = rc < 0 ? rc : run_parsed(&line, &em);
    progress_line_clear();
    if (rc < 0 && em.text[0] != '\0') {
        error_text_print(line.to.long_text, title,
                         rc == ERR_USAGE ? secrets_hide_logins(&em) : em.text);
    }
    command_line_release(&line);
    if (rc == ERR_USAGE) {
        help_put_command(help, c, false);
    }
    return exit_status(rc);
}

/* --- finding a command --- */

/* Look up the command named by the first one or two arguments, or return NULL.
 * Sets *is_group if the first argument starts a two-word command, as "member"
 * does. */
static const struct cli_command *find_command(int argc, char *const *argv,
                                              bool *is_group)
{
    size_t len = strlen(argv[1]);

    for (const struct cli_command *c = cli_commands; c->name != nullptr; c++) {
        if (strncmp(c->name, argv[1], len) != 0 ||
            len != strcspn(c->name, " ")) {
            continue;
        }
        if (c->name[len] == '\0' ||
            (argc > 2 && strcmp(c->name + len + 1, argv[2]) == 0)) {
            return c;
        }
        *is_group = true;
    }
    return nullptr;
}

/* Return the name of the command that the user probably meant by `typed`, or
 * NULL if none is similar. */
static const char *find_similar(const char *typed)
{
    struct typo t = {.typed = text_bytes(typed)};

    for (const struct cli_command *c = cli_commands; c->name != nullptr; c++) {
        struct bytes rest =
            text_bytes(c->other_names == nullptr ? "" : c->other_names);
        struct bytes name;

        while (text_take_element(&rest, &name)) {
            if (text_alike(name, typed)) {
                return c->name;
            }
        }
        typo_compare(&t, c->name);
    }
    return t.meant;
}

static void report_unknown(int argc, char *const *argv, bool is_group)
{
    char two[100];
    const char *meant;

    (void)snprintf(two, sizeof(two), "%s %s", argv[1], argc > 2 ? argv[2] : "");
    meant = is_group ? nullptr : find_similar(argv[1]);
    meant = meant != nullptr ? meant : find_similar(two);
    (void)fprintf(stderr, "raftexample: %s: no such command: %s%s%s\n",
                  is_group ? two : argv[1],
                  meant == nullptr ? "raftexample --help lists them"
                                   : "did you mean \"",
                  meant == nullptr ? "" : meant, meant == nullptr ? "" : "\"?");
}

static bool has_help_flag(int argc, char *const *argv)
{
    for (int i = 2; i < argc && strcmp(argv[i], "--") != 0; i++) {
        if (strcmp(argv[i], "--help") == 0 || strcmp(argv[i], "-help") == 0 ||
            strcmp(argv[i], "-h") == 0) {
            return true;
        }
    }
    return false;
}

/* Implements module.run. Returns -1 if the first argument is not a command.
 * That includes a flag typed with a typographic dash, which the server's parser
 * will report. */
static int run(int argc, char **argv)
{
    bool wants_help = has_help_flag(argc, argv);
    const struct cli_command *c;
    bool is_group = false;
    AUTO_BUF help = {};
    int status = wants_help ? 0 : 2;

    if (argc < 2 || argv[1][0] == '-' ||
        options_typographic(argv[1]) != nullptr) {
        return -1;
    }
    c = find_command(argc, argv, &is_group);
    if (c != nullptr && wants_help) {
        help_put_command(&help, c, true);
    } else if (c != nullptr) {
        status = run_command(c, argc, argv, &help);
    } else if (is_group && (argc == 2 || argv[2][0] == '-')) {
        help_put_list(&help, argv[1]);
    } else if (wants_help && strcmp(argv[1], "commands") == 0) {
        help_put_list(&help, nullptr);
    } else {
        report_unknown(argc, argv, is_group);
        status = 2;
    }
    (void)fputs(buf_cstr(&help), status == 0 ? stdout : stderr);
    return status;
}

const struct module cli_module = {.usage = help_put_names, .run = run};
