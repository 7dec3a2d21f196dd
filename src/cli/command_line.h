/* All commands share this parser for their arguments. An argument is either a
 * flag or a positional argument, which we call a word. Flags may appear
 * anywhere between the words. Each command's row in command_table.c says which
 * words and flags it accepts. */

#ifndef SRC_CLI_COMMAND_LINE_H
#define SRC_CLI_COMMAND_LINE_H

#include "src/cli/local_node.h"
#include "src/client/credentials.h"
#include "src/client/endpoint_choice.h"
#include "src/server/flag.h"
#include "src/objstore/age_keys.h"

#define COMMAND_WORDS_MAX    4
#define COMMAND_URLS_MAX     8
#define COMMAND_PREFIXES_MAX 64

#define COMMAND_URL_ADVICE                                                     \
    "begin with the client URL of a member, such as localhost:12380, or set "  \
    "RAFTEXAMPLE_URL"

/* A command returns this error if it was invoked incorrectly, and the process
 * then exits with status 2. The code has no message of its own, so use it only
 * with errmsg_text. */
#define ERR_USAGE (-20000)

/* Like ERR_USAGE, but the process exits with status 3. With --exit-code,
 * commands return this if a key is missing or a condition is false. */
#define ERR_ANSWER_IS_NO (-20001)

enum url_source {
    URL_TYPED,
    URL_FROM_VARIABLE, /* from the environment or --env-file */
    URL_FROM_NODE,     /* from the settings of the node on this machine */
};

/* A timeout for which 0 is a valid value, and means "do not wait". */
struct patience {
    bool is_limited;
    uint64_t ms;
};

/* The values of a flag that may be repeated. They are borrowed. */
struct prefix_list {
    const char *items[COMMAND_PREFIXES_MAX];
    size_t n;
};

/* A parsed command. Strings are borrowed from the arguments, the environment
 * and the file of --env-file, unless they are marked as owned. */
struct command_line {
    const struct cli_command *command;
    char *const *argv; /* the arguments of main */
    int argc;

    /* The positional arguments, in the order of command->arguments. Missing
     * ones are NULL. The URL is always words[0], even if it came from
     * RAFTEXAMPLE_URL. */
    const char *words[COMMAND_WORDS_MAX];
    uint64_t ids[COMMAND_WORDS_MAX]; /* parsed member id, if words[i] is one */
    bool has_name; /* words[1] is a member's name; we look up ids[1] */
    /* The /PREFIX or /KEY argument, or NULL. It can also come from the path of
     * the URL. */
    const char *prefix;
    /* The program to run and its arguments, which follow "--". The array is
     * NULL-terminated. The pointer is NULL if there is no program. */
    char *const *program;

    char *urls[COMMAND_URLS_MAX];  /* words[0] split into full URLs; owned */
    size_t n_urls;                 /* 0 if words[0] is a path, or is missing */
    struct endpoint to;            /* the member to call, one of `urls` */
    struct endpoint_choice choice; /* of `to`, if there are several URLs */
    enum url_source url_source;
    struct credentials credentials;
    struct local_node node; /* the node on this machine */
    /* The connection flags that the user typed. We repeat them when we suggest
     * another command. */
    struct buf typed_connection;
    struct age_keys *keys; /* read from archive_key, or NULL; owned */

    /* If command->takes_member_flags is set, we collect the server flags here
     * for options_parse. As in argv, the first element is the program name. The
     * array is owned. */
    char **member_argv;
    int member_argc;

    /* Flags that only some commands have. NULL, 0 or false if not given. */
    const char *since;
    const char *at;
    const char *from;
    const char *into;
    const char *until;
    const char *target; /* --to */
    const char *by;
    const char *host;
    const char *port;
    const char *check;
    const char *file;
    const char *may_restart;
    const char *etcd_snapshot;
    const char *archive_key;  /* flag or RAFTEXAMPLE_ARCHIVE_KEY */
    struct prefix_list prune; /* a list, so that we can refuse a second one */
    struct prefix_list reads;
    struct prefix_list writes;
    uint64_t lifetime_s; /* --for */
    uint64_t keep;
    uint64_t ttl_s;
    uint64_t at_least_s;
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
    bool no_undo;
    bool yes;
    bool missing;
    bool copy;
    bool alive;
    bool verify;
    bool without_users;
    bool old_logins;
    bool salvage;
    bool in_place;
    bool choose;
    bool admin;
    bool password;
    bool old;
};

/* Run a command. Returns 0 on success, a negative error, or a positive exit
 * status. After an error, the caller prints the message in `em` unless it is
 * empty. */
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

/* Describes a placeholder, such as URL, that can appear in
 * cli_command.arguments. */
struct cli_argument {
    const char *name;
    enum argument_kind kind;
};

/* A row of the table of commands. */
struct cli_command {
    const char *heading; /* if set, starts a new section in --help */
    const char *name;    /* one word or two */
    /* The command's syntax. It lists names from cli_arguments, with optional
     * ones in brackets, and then any required flags. A final "-- COMMAND..."
     * stands for a program to run. */
    const char *arguments;
    /* An alternative syntax with fewer words, or NULL. We use it if the user
     * typed exactly that many words. */
    const char *short_arguments;
    const char *summary;
    const char *example;      /* example arguments; a test runs them */
    const char *details;      /* lines for --help, or NULL */
    const char *other_names;  /* names that users may try instead, or NULL */
    const struct flag *flags; /* last entry has no name; may be NULL */

    /* If the command does not work against a real etcd server, this tells the
     * user what to use instead. Otherwise it is NULL. */
    const char *on_etcd;

    /* We call with_url if the first word is a URL, and without_url otherwise.
     * Either may be NULL. */
    command_run *with_url;
    command_run *without_url;
    /* If set, we call this right after parsing, even if that has failed. */
    void (*prepare)(const struct command_line *c);
    /* Print the URL to stderr first, because the command deletes or restores
     * data. */
    bool names_cluster;
    /* The command may run or wait for a long time, and needs little memory. We
     * do not guard that, because others in its container may grow meanwhile. */
    bool runs_for_long;
    bool needs_secret;       /* always logs in with the cluster's secret */
    bool prints_times;       /* prints local times, except with --json */
    bool tries_all;          /* with_url picks one of the URLs itself */
    bool takes_member_flags; /* without_url accepts the flags of a server */
};

/* These macros build the entries of cli_command.flags. `f` names the field of
 * struct command_line that receives the value. */
#define COMMAND_FLAG(name, value, f, help, want, set)                          \
    {name, value,     0, help, want, set, offsetof(struct command_line, f),    \
     1,    UINT64_MAX}
#define SWITCH(name, f, help)                                                  \
    COMMAND_FLAG(name, nullptr, f, help, "true or false", flag_set_bool)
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

/* These functions parse a flag's value and store it in `field`. In order, they
 * accept a non-empty string, a time or revision, a TTL in seconds, and a
 * timeout for a struct patience. */
bool command_line_set_word(const struct flag *f, const char *v, void *field);
bool command_line_set_moment(const struct flag *f, const char *v, void *field);
bool command_line_set_ttl(const struct flag *f, const char *v, void *field);
bool command_line_set_patience(const struct flag *f, const char *v,
                               void *field);

/* These two append a prefix to a struct prefix_list, and parse the lifetime of
 * a login into seconds. */
bool command_line_add_prefix(const struct flag *f, const char *v, void *field);
bool command_line_set_lifetime(const struct flag *f, const char *v,
                               void *field);

/* Every command that takes a URL also accepts these flags. */
extern const struct flag connection_flags[];

/* Parse the arguments of main, where argv[1] is the name of `command`. Returns
 * 0 or an error. The caller must not move *out, and must release it even after
 * an error. */
MUST_CHECK int command_line_parse(const struct cli_command *command, int argc,
                                  char *const *argv, options_getenv *env,
                                  void *env_ctx, struct command_line *out,
                                  struct errmsg *em);
void command_line_release(struct command_line *c);

/* Parse the server flags for a command that creates a member. `env` must
 * include the variables from --env-file. Returns 0 or ERR_USAGE. Release *out
 * even after an error.
 *
 * We require both --id and --cluster, because their defaults would create a
 * one-node cluster by accident. They may be omitted if --members is given, or
 * if --env-file holds a node's settings. */
MUST_CHECK int command_line_member(const struct command_line *c,
                                   options_getenv *env, void *env_ctx,
                                   struct options *out, struct errmsg *em);

#endif /* SRC_CLI_COMMAND_LINE_H */
