/* The one parser of all commands: words, and flags anywhere between them. The
 * row of a command in table.c says what it accepts. */

#ifndef SRC_CLI_COMMAND_LINE_H
#define SRC_CLI_COMMAND_LINE_H

#include "src/cli/local_node.h"
#include "src/client/credentials.h"
#include "src/server/flag.h"
#include "src/depot/age_keys.h"

#define COMMAND_WORDS_MAX 4
#define COMMAND_URLS_MAX  8

/* The address of a node on this machine that was started without --port. */
#define COMMAND_DEFAULT_URL "127.0.0.1:9121"

#define COMMAND_URL_ADVICE                                                     \
    "begin with the client URL of a member, such as localhost:12380, or set "  \
    "RAFTEXAMPLE_URL"

/* Error of a command that was typed wrongly, which ends with status 2. Only for
 * errmsg_text, because this code has no text of its own. */
#define ERR_USAGE (-20000)

/* Like ERR_USAGE, for status 3: with --exit-code, a key is missing or a
 * condition is false. */
#define ERR_ANSWER_IS_NO (-20001)

enum url_source {
    URL_TYPED,
    URL_FROM_VARIABLE, /* in the environment, or in --env-file */
    URL_FROM_NODE,     /* by --node-settings */
    URL_DEFAULT,
};

/* How long a command may wait, where 0 is a choice of its own. */
struct patience {
    bool is_limited;
    uint64_t ms;
};

/* A parsed command. Strings are borrowed from the arguments, the environment
 * and the file of --env-file, unless they are marked as owned. */
struct command_line {
    const struct cli_command *command;
    char *const *argv; /* the arguments of main */
    int argc;

    /* The words of command->arguments, in that order, or NULL. A URL is always
     * words[0], even if it comes from RAFTEXAMPLE_URL. */
    const char *words[COMMAND_WORDS_MAX];
    uint64_t ids[COMMAND_WORDS_MAX]; /* the words whose names end in ID */
    bool has_name;      /* words[1] is a name, from which ids[1] is looked up */
    const char *prefix; /* /PREFIX or /KEY, from a word or the URL; or NULL */
    /* The COMMAND after "--" and its arguments, ended by NULL. It is NULL if
     * there is no program to run. */
    char *const *program;

    char *urls[COMMAND_URLS_MAX]; /* those in words[0], with schemes; owned */
    size_t n_urls;                /* 0 if words[0] is a path, or is missing */
    struct endpoint to;           /* the member to call, one of `urls` */
    enum url_source url_source;
    struct credentials credentials;
    struct local_node node; /* --node-settings */
    /* The connection_flags that were typed, for a command that we suggest. */
    struct buf typed_connection;
    struct age_keys *keys; /* read from archive_key, or NULL; owned */

    /* With command->takes_member_flags: the flags for options_parse, after the
     * name of the program. The array is owned. */
    char **member_argv;
    int member_argc;

    /* Flags that only some commands have. NULL, 0 or false if not given. */
    const char *since;
    const char *at;
    const char *from;
    const char *until;
    const char *target; /* --to */
    const char *by;
    const char *host;
    const char *port;
    const char *may_restart;
    const char *prune;
    const char *etcd_snapshot;
    const char *archive_key; /* also from its variable */
    uint64_t keep;
    uint64_t ttl_s;
    uint64_t if_revision;
    uint64_t timeout_ms;
    struct patience patience; /* --timeout of lock */
    bool exit_code;
    bool if_missing;
    bool is_prefix; /* --prefix */
    bool is_exact;  /* --exact */
    bool folders;
    bool wait;
    bool json;
    bool follow;
    bool dry_run;
    bool yes;
    bool missing;
    bool copy;
    bool alive;
    bool verify;
    bool without_users;
    bool uncommitted;
    bool salvage;
    bool in_place;
    bool choose;
};

/* Run a command. Returns 0; or an error, whose text in `em` is printed unless
 * it is empty; or an exit status above 0. */
typedef int command_run(const struct command_line *c, struct errmsg *em);

enum argument_kind {
    ARGUMENT_TEXT,           /* checked by the command itself */
    ARGUMENT_URL,            /* client URLs of members */
    ARGUMENT_URL_OR_ARCHIVE, /* client URLs, an archive or a backup */
    ARGUMENT_KEY,            /* a key, or a prefix of keys */
    ARGUMENT_LOCATION,       /* a file, a directory, or an s3:// URL */
    ARGUMENT_MEMBER,         /* the id or the name of a member */
    ARGUMENT_NEW_ID,         /* the id of a member that has no name yet */
};

/* A word that cli_command.arguments may use. */
struct cli_argument {
    const char *name;
    enum argument_kind kind;
};

/* A row of the table of commands. */
struct cli_command {
    const char *heading; /* begins a section of --help; usually NULL */
    const char *name;    /* one word or two */
    /* Names from cli_arguments, optional ones in brackets, and then the
     * required flags. "-- COMMAND..." at the end stands for a program to run.
     */
    const char *arguments;
    /* A second form, which applies if exactly its words are given; or NULL. */
    const char *short_arguments;
    const char *summary;
    const char *example;      /* arguments; a test runs them */
    const char *details;      /* lines for --help, or NULL */
    const char *other_names;  /* what people type in its place, or NULL */
    const struct flag *flags; /* ends with a row without a name; or NULL */

    /* If with_url cannot work on a server that runs etcd itself: what to use
     * there. NULL if it works. */
    const char *on_etcd;

    /* Only the first word decides which function runs. Either may be NULL. */
    command_run *with_url;
    command_run *without_url;
    bool names_cluster; /* with_url deletes or restores, so stderr gets the URL
                         */
    bool prints_times;  /* prints local times, except with --json */
    bool tries_all;     /* with_url chooses among the URLs by itself */
    bool takes_member_flags; /* without_url accepts the flags of a server */
};

/* Rows for cli_command.flags. `f` is the field of struct command_line. */
#define COMMAND_FLAG(name, value, f, help, want, set)                          \
    {                                                                          \
        name, value, 0, help, want, set, offsetof(struct command_line, f), 1,  \
            UINT64_MAX                                                         \
    }
#define SWITCH(name, f, help)                                                  \
    COMMAND_FLAG(name, NULL, f, help, "true or false", flag_set_bool)
#define WORD(name, value, f, help)                                             \
    COMMAND_FLAG(name, value, f, help, "a value", command_line_set_word)
#define NUMBER(name, value, f, help)                                           \
    COMMAND_FLAG(name, value, f, help, "a whole number from 1", flag_set_number)
#define DURATION(name, f, help, set)                                           \
    COMMAND_FLAG(name, "T", f, help, "a duration such as 30s or 5m", set)
#define MOMENT(name, f, help)                                                  \
    COMMAND_FLAG(                                                              \
        name, "MOMENT", f, help,                                               \
        "a revision, or a time such as 14:02, \"2026-12-21 14:02\" or 10m",    \
        command_line_set_moment)
#define ENV_FILE                                                               \
    WORD("env-file", "FILE", credentials.env_path,                             \
         "read variables from this file, including AWS_* and TZ")
#define SETTINGS_FILE                                                          \
    WORD("env-file", "FILE", credentials.env_path,                             \
         "read the node's settings, or other variables, from this file")

/* Store a text that is not empty; one that is a time or a revision; the seconds
 * of a TTL; a struct patience. */
bool command_line_set_word(const struct flag *f, const char *v, void *field);
bool command_line_set_moment(const struct flag *f, const char *v, void *field);
bool command_line_set_ttl(const struct flag *f, const char *v, void *field);
bool command_line_set_patience(const struct flag *f, const char *v,
                               void *field);

/* The flags of all commands that take a URL. */
extern const struct flag connection_flags[];

/* Parse the arguments of main, which begin with the name of `command`. Returns
 * 0 or an error. Release *out, which must not move, even after an error. */
MUST_CHECK int command_line_parse(const struct cli_command *command, int argc,
                                  char *const *argv, options_getenv *env,
                                  void *env_ctx, struct command_line *out,
                                  struct errmsg *em);
void command_line_release(struct command_line *c);

/* Parse the flags of the member that a command creates. `env` must have the
 * variables of --env-file. The defaults of --id and --cluster would create a
 * cluster of one by accident, so we require both, unless there is --members or
 * --env-file has a node's settings. Returns 0 or ERR_USAGE. Release *out even
 * after an error. */
MUST_CHECK int command_line_member(const struct command_line *c,
                                   options_getenv *env, void *env_ctx,
                                   struct options *out, struct errmsg *em);

#endif /* SRC_CLI_COMMAND_LINE_H */
