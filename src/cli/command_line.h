/* Parsing the arguments of commands: positional arguments, and flags anywhere
 * between them. */

#ifndef SRC_CLI_COMMAND_LINE_H
#define SRC_CLI_COMMAND_LINE_H

#include "src/client/env_file.h"
#include "src/client/http_call.h"

#define COMMAND_WORDS_MAX 4
#define COMMAND_URLS_MAX  8

/* All strings in the structs below are borrowed from the arguments, the
 * environment, and the file of --env-file. */

/* Arguments of a command that calls a running cluster. */
struct command_line {
    const char *words[COMMAND_WORDS_MAX]; /* positional arguments, or NULL */
    struct endpoint to;                   /* server, at first urls[0] */
    const char *urls[COMMAND_URLS_MAX];   /* the URLs in words[0] */
    size_t n_urls;
    const char *env_path;     /* --env-file, or NULL */
    struct env_file env_file; /* its content */
    struct login login;       /* user and password; used if to.login is set */

    /* Flags that only some commands have. NULL if not given. */
    const char *prefix; /* beginning of the keys to use */
    const char *keep;
    const char *since;
    const char *at;
    const char *from;
    const char *until; /* --to */
    const char *by;
    bool json;
    bool dry_run;
    bool yes;
    bool missing;
    bool copy;
};

/* Positional arguments and flags that a command accepts. */
struct command_form {
    size_t n_words;    /* required arguments, at least 1 */
    size_t n_optional; /* optional arguments */
    bool tries_all;    /* the command itself chooses one of the URLs */
    bool has_prefix;   /* accepts a key prefix, in the URL or after it */
    const char *flags; /* extra flags of the command, such as "--json --to" */
};

/* Parse the `n` arguments after the name of the command. Overwrites the commas
 * in a list of URLs. Credentials and files of TLS that no flag sets come from
 * the file of --env-file or, if it has none, from the environment (env_file.h).
 * Returns 0 or an error. After success, release *out, which must not move. */
MUST_CHECK int command_line_parse(char *const *args, size_t n,
                                  const struct command_form *form,
                                  options_getenv *env, void *env_ctx,
                                  struct command_line *out, struct errmsg *em);
void command_line_release(struct command_line *c);

/* Set the credentials and files of TLS that c->to lacks, as command_line_parse
 * does. Release *c after success. */
MUST_CHECK int command_line_credentials(struct command_line *c,
                                        options_getenv *env, void *env_ctx,
                                        struct errmsg *em);

/* Arguments of a command that creates the directory of a member. */
struct member_line {
    const char *from; /* file or directory to read the state from */
    bool own_flag;    /* --without-users or --uncommitted was given */
    bool is_start;    /* the caller is a starting server, not an operator */
    /* Last log entry in `from`. Only used if `origin` is set. */
    struct entry_id at;
    const char *origin; /* value for new_cluster.origin, or NULL */
    struct options o;
};

/* Parse one positional argument and the flags of a server. `own_flag` is a
 * further flag, or NULL. Requires --id and --cluster: their defaults would
 * create a cluster of one member. Release *out even after an error. */
MUST_CHECK int member_line_parse(char *const *args, size_t n,
                                 const char *own_flag, options_getenv *env,
                                 void *env_ctx, struct member_line *out,
                                 struct errmsg *em);
void member_line_release(struct member_line *l);

/* Parse a member id: a decimal number from 1. */
MUST_CHECK int command_line_id(const char *text, uint64_t *out,
                               struct errmsg *em);

#endif /* SRC_CLI_COMMAND_LINE_H */
