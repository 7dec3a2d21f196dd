/* Parses --env-file (see env_file.h). We may have to parse the file once just
 * to learn which kind it is. A pipe cannot be read twice, so we load the whole
 * file into memory first. */

#include "src/client/env_file.h"

#include <errno.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <time.h>

#include "src/base/bounds.h"
#include "src/base/text.h"
#include "src/client/systemd_env.h"
#include "src/server/flag.h"
#include "src/server/text_file.h"

#define FILE_MAX (64 * KiB)
#define PREFIX   "RAFTEXAMPLE_"
#define BLANKS   " \t"
#define NAME_CHARACTERS                                                        \
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_.-"

const char *const client_variables[CLIENT_N_VARIABLES] = {
    [CLIENT_URL] = PREFIX "URL",
    [CLIENT_TOKEN] = PREFIX "TOKEN",
    [CLIENT_USER] = PREFIX "USER",
    [CLIENT_PASSWORD] = PREFIX "PASSWORD",
    [CLIENT_LOGIN] = PREFIX "LOGIN",
    [CLIENT_SECRET] = PREFIX "SECRET",
    [CLIENT_CACERT] = PREFIX "CACERT",
    [CLIENT_CERT] = PREFIX "CLIENT_CERT",
    [CLIENT_KEY] = PREFIX "CLIENT_KEY",
    [CLIENT_ARCHIVE_KEY] = PREFIX "ARCHIVE_KEY",
};

/* --- values in a client's file --- */

/* Remove blanks from both ends of a text. */
static char *trim(char *text)
{
    size_t len;

    text += strspn(text, BLANKS);
    len = strlen(text);
    while (len > 0 && strchr(BLANKS, text[len - 1]) != NULL) {
        text[--len] = '\0';
    }
    return text;
}

/* Remove a comment, which begins with a # after a blank, and trim the rest. */
static char *cut_comment(char *text)
{
    for (char *at = text; *at != '\0'; at++) {
        if (strchr(BLANKS, *at) != NULL && at[1] == '#') {
            *at = '\0';
            break;
        }
    }
    return trim(text);
}

/* `text` starts with a quote. Return the string up to the closing quote.
 * Returns NULL if that is missing, or if anything but a comment follows it. */
static char *unquote(char *text)
{
    char *end = strchr(text + 1, text[0]);

    if (end == NULL || *cut_comment(end + 1) != '\0') {
        return NULL;
    }
    *end = '\0';
    return text + 1;
}

/* Parse the value after an equals sign. Returns NULL if shells and other
 * programs would read it differently.
 *
 * Passwords often contain a $, so if `is_login` is set, we take it literally.
 * At worst, the login fails. */
static char *read_value(char *text, bool is_login)
{
    char *first = text + strspn(text, BLANKS);
    char *value;

    if (*first == '\'') {
        return unquote(first);
    }
    if (*first == '"') {
        value = unquote(first);
        return value != NULL && strpbrk(value, is_login ? "\\" : "\\$`") == NULL
                   ? value
                   : NULL;
    }
    value = cut_comment(text);

    bool has_syntax = strpbrk(value, is_login ? "'\"\\" : "'\"\\$`;") != NULL;
    bool has_second_variable =
        strchr(value + strcspn(value, BLANKS), '=') != NULL;

    return has_syntax || has_second_variable ? NULL : value;
}

/* --- lines of a client's file --- */

/* Return whether a line might set a variable that our commands use. If not, as
 * with PATH=$PATH:/opt, it does not matter whether we can parse the value. */
static bool affects_commands(const char *line)
{
    static const char *const prefixes[] = {
        PREFIX,   "AWS_",       "SSL_CERT_",   "TZ",
        "TMPDIR", "HTTP_PROXY", "HTTPS_PROXY", "NO_PROXY"};

    while (*line != '\0') {
        for (size_t i = 0; i < ARRAY_LEN(prefixes); i++) {
            if (strncasecmp(line, prefixes[i], strlen(prefixes[i])) == 0) {
                return true;
            }
        }
        line += strcspn(line, BLANKS ";");
        line += strspn(line, BLANKS ";");
    }
    return false;
}

/* Parse the variable name before an equals sign, skipping any "export". Returns
 * NULL if the name is invalid. */
static char *read_name(char *text)
{
    char *name = trim(text);
    struct bytes first_word = {(uint8_t *)name, strcspn(name, BLANKS)};

    if (text_is(first_word, "export")) {
        name = trim(name + first_word.len);
    }
    return *name != '\0' && name[strspn(name, NAME_CHARACTERS)] == '\0' ? name
                                                                        : NULL;
}

/* Return the index of `name` in client_variables, or CLIENT_N_VARIABLES. */
static size_t find_variable(const char *name)
{
    size_t i = 0;

    while (i < CLIENT_N_VARIABLES && strcmp(name, client_variables[i]) != 0) {
        i++;
    }
    return i;
}

/* Read a line that is neither empty nor a comment. Error messages do not
 * contain the line, because it can have a password. */
static int read_line(struct env_file *f, char *line, const char *path,
                     size_t number, struct errmsg *em)
{
    bool is_needed = affects_commands(line);
    const char *name = read_name(strsep(&line, "="));

    if (name == NULL || line == NULL) {
        return errmsg_text(em, ERR_INVALID,
                           "%s: line %zu is not of the form NAME=VALUE", path,
                           number);
    }
    size_t i = find_variable(name);
    bool is_login =
        i == CLIENT_USER || i == CLIENT_PASSWORD || i == CLIENT_TOKEN;
    const char *value = read_value(line, is_login);

    if (i == CLIENT_N_VARIABLES &&
        strncasecmp(name, PREFIX, strlen(PREFIX)) == 0) {
        return errmsg_text(em, ERR_INVALID,
                           "%s: line %zu: commands have no variable %s", path,
                           number, name);
    }
    if (value == NULL && is_needed) {
        return errmsg_text(em, ERR_INVALID,
                           "%s: line %zu: write the value of %s in single "
                           "quotes, with one variable on each line; nothing in "
                           "a value is expanded",
                           path, number, name);
    }
    if (i < CLIENT_N_VARIABLES) {
        f->values[i] = value;
    } else if (value != NULL) {
        buf_append(&f->others, name, strlen(name) + 1);
        buf_append(&f->others, value, strlen(value) + 1);
    }
    return 0;
}

/* --- a client's file --- */

static int check_mode(const char *path, mode_t mode, struct errmsg *em)
{
    struct statvfs fs;

    /* We accept a private file, and also a read-only one. Kubernetes and Docker
     * make secrets readable for everybody in the container, either with mode
     * 444 or on a read-only file system. */
    if ((mode & (S_IRWXG | S_IRWXO)) == 0 ||
        (mode & (S_IWUSR | S_IWGRP | S_IWOTH)) == 0 ||
        (statvfs(path, &fs) == 0 && (fs.f_flag & ST_RDONLY) != 0)) {
        return 0;
    }
    return errmsg_text(em, ERR_INVALID,
                       "%s can have a password, but other users may open "
                       "it: run chmod 600 %s",
                       path, path);
}

int env_file_parse(struct env_file *f, const char *path, struct errmsg *em)
{
    struct bytes rest = buf_bytes(&f->text);
    int rc = 0;

    for (size_t number = 1; rest.len > 0 && rc == 0; number++) {
        char *line = (char *)f->text.data + (f->text.len - rest.len);
        size_t len = text_cut(&rest, '\n').len;

        line[len] = '\0';
        line = trim(line);
        if (*line != '\0' && *line != '#' && *line != ';') {
            rc = read_line(f, line, path, number, em);
        }
    }
    return rc;
}

/* --- a node's settings --- */

/* Remove the first string from a list of 0-terminated strings, and return
 * it. */
static const char *take_text(struct bytes *list)
{
    return (const char *)text_cut(list, '\0').data;
}

static bool is_only_of_nodes(const char *name)
{
    char variable[OPTIONS_VARIABLE_MAX];

    for (size_t i = 0; flag_at(i) != NULL; i++) {
        options_variable(text_bytes(flag_at(i)->name), variable);
        if (strcmp(name, variable) == 0) {
            return find_variable(name) == CLIENT_N_VARIABLES;
        }
    }
    return false;
}

static bool locates_node(const char *name)
{
    return strcmp(name, PREFIX "MEMBERS") == 0 ||
           strcmp(name, PREFIX "CLUSTER") == 0 ||
           strcmp(name, PREFIX "HOST") == 0 ||
           strcmp(name, PREFIX "PORT") == 0 ||
           strcmp(name, ENV_FILE_DATA_DIR) == 0;
}

static bool has_variable(struct bytes pairs, bool (*matches)(const char *name))
{
    bool found = false;

    while (pairs.len > 0 && !found) {
        found = matches(take_text(&pairs));
        (void)take_text(&pairs);
    }
    return found;
}

static bool are_settings(struct bytes pairs, enum env_file_kind kind)
{
    if (kind == ENV_FILE_OF_CLIENT) {
        return has_variable(pairs, locates_node);
    }
    return kind != ENV_FILE_OF_EITHER || has_variable(pairs, is_only_of_nodes);
}

static bool is_relative_path(const char *name, const char *value)
{
    bool is_path = strcmp(name, ENV_FILE_DATA_DIR) == 0 ||
                   strcmp(name, ENV_FILE_WAL_DIR) == 0 ||
                   strcmp(name, PREFIX "CERT") == 0 ||
                   strcmp(name, PREFIX "KEY") == 0 ||
                   find_variable(name) == CLIENT_SECRET ||
                   find_variable(name) == CLIENT_ARCHIVE_KEY;

    return is_path && value[0] != '\0' && value[0] != '/';
}

/* Copy a node's settings into `f`. The service resolves relative paths in its
 * working directory, but a command can run anywhere, so we make those paths
 * absolute. */
static void take_settings(struct env_file *f, const struct systemd_env *e)
{
    for (struct bytes rest = buf_bytes(&e->pairs); rest.len > 0;) {
        const char *name = take_text(&rest);
        const char *value = take_text(&rest);

        buf_append(&f->others, name, strlen(name) + 1);
        if (is_relative_path(name, value)) {
            buf_append_str(&f->others, ENV_FILE_SERVICE_DIR "/");
        }
        buf_append(&f->others, value, strlen(value) + 1);
    }
    for (size_t i = 0; i < CLIENT_N_VARIABLES; i++) {
        f->values[i] = env_file_get(f, client_variables[i]);
    }
    buf_append(&f->warnings, e->warnings.data, e->warnings.len);
}

/* Decide whether f->text holds a node's settings, and record that in
 * f->is_of_node. If it does, parse it. */
static int maybe_read_settings(struct env_file *f, const char *path,
                               enum env_file_kind kind, struct errmsg *em)
{
    struct systemd_env e;
    int rc = systemd_env_parse(path, buf_bytes(&f->text), &e, em);

    f->is_of_node = are_settings(buf_bytes(&e.pairs), kind);
    if (f->is_of_node) {
        take_settings(f, &e);
    }
    systemd_env_release(&e);
    return f->is_of_node ? rc : 0;
}

/* The operator's shell may have AWS_ variables that the service never sees.
 * Unset them if they would override or conflict with the node's settings. */
static void unset_rivals(const struct env_file *f)
{
    static const struct {
        const char *setting;
        const char *rival;
    } rivals[] = {
        {"AWS_ACCESS_KEY_ID", "AWS_SESSION_TOKEN"},
        {"AWS_ACCESS_KEY_ID", "AWS_PROFILE"},
        {"AWS_ACCESS_KEY_ID", "AWS_DEFAULT_PROFILE"},
        {"AWS_PROFILE", "AWS_ACCESS_KEY_ID"},
        {"AWS_SHARED_CREDENTIALS_FILE", "AWS_ACCESS_KEY_ID"},
        {"AWS_ENDPOINT_URL", "AWS_ENDPOINT_URL_S3"},
        {"AWS_DEFAULT_REGION", "AWS_REGION"},
    };

    for (size_t i = 0; i < ARRAY_LEN(rivals); i++) {
        if (env_file_get(f, rivals[i].setting) != NULL) {
            (void)unsetenv(rivals[i].rival);
        }
    }
}

/* --- both kinds --- */

/* Return whether a text has only white space, or a byte order mark. */
static bool has_no_words(struct bytes text)
{
    for (size_t i = 0; i < text.len; i++) {
        if (text.data[i] > ' ' && text.data[i] <= '~') {
            return false;
        }
    }
    return true;
}

static bool sets_variables(const struct env_file *f)
{
    for (size_t i = 0; i < CLIENT_N_VARIABLES; i++) {
        if (f->values[i] != NULL) {
            return true;
        }
    }
    return f->others.len > 0;
}

/* An empty file often means that the program that should have filled it has
 * failed. We refuse it, because the command would otherwise fall back to the
 * environment and might reach the wrong cluster. */
static int refuse_empty(const char *path, struct errmsg *em)
{
    return errmsg_text(em, ERR_INVALID,
                       "%s is empty, or sets no variable: add lines of the "
                       "form NAME=VALUE, or leave out --env-file",
                       path);
}

int env_file_read(const char *path, enum env_file_kind kind,
                  struct env_file *out, struct errmsg *em)
{
    struct stat st;

    *out = (struct env_file){0};
    if (stat(path, &st) < 0) {
        return errmsg_set(em, -errno, "open %s", path);
    }
    if (!S_ISREG(st.st_mode) && !S_ISFIFO(st.st_mode)) {
        return errmsg_text(em, ERR_INVALID, "%s is not a regular file", path);
    }
    int rc = text_file_read_raw(path, FILE_MAX, &out->text, em);

    if (rc == 0 && kind != ENV_FILE_OF_RUNNING_NODE &&
        has_no_words(buf_bytes(&out->text))) {
        return refuse_empty(path, em);
    }
    if (rc == 0) {
        rc = maybe_read_settings(out, path, kind, em);
    }
    if (rc < 0 || out->is_of_node) {
        return rc;
    }
    rc = check_mode(path, st.st_mode, em);
    rc = rc < 0 ? rc : text_file_decode(path, &out->text, em);
    rc = rc < 0 ? rc : env_file_parse(out, path, em);
    return rc < 0 || sets_variables(out) ? rc : refuse_empty(path, em);
}

const char *env_file_get(const struct env_file *f, const char *name)
{
    const char *found = NULL;

    for (struct bytes rest = buf_bytes(&f->others); rest.len > 0;) {
        bool is_match = strcmp(take_text(&rest), name) == 0;
        const char *value = take_text(&rest);

        found = is_match ? value : found;
    }
    return found;
}

int env_file_export(const struct env_file *f, struct errmsg *em)
{
    struct bytes rest = buf_bytes(&f->others);

    if (f->is_of_node) {
        unset_rivals(f);
    }
    while (rest.len > 0) {
        const char *name = take_text(&rest);
        const char *value = take_text(&rest);

        if (setenv(name, value, 1) < 0) {
            return errmsg_set(em, -errno, "set %s", name);
        }
    }
    tzset();
    return 0;
}

void env_file_release(struct env_file *f)
{
    buf_release(&f->text);
    buf_release(&f->others);
    buf_release(&f->warnings);
}
