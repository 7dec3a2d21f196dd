/* Reads --env-file (see env_file.h). */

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

/* --- variables --- */

/* Return the index of `name` in client_variables, or CLIENT_N_VARIABLES. */
static size_t find_variable(const char *name)
{
    size_t i = 0;

    while (i < CLIENT_N_VARIABLES && strcmp(name, client_variables[i]) != 0) {
        i++;
    }
    return i;
}

static bool is_only_of_nodes(const char *name)
{
    char variable[OPTIONS_VARIABLE_MAX];

    for (size_t i = 0; flag_at(i) != nullptr; i++) {
        options_variable(text_bytes(flag_at(i)->name), variable);
        if (strcmp(name, variable) == 0) {
            return find_variable(name) == CLIENT_N_VARIABLES;
        }
    }
    return false;
}

/* Remove the first string from a list of 0-terminated strings, and return
 * it. */
static const char *take_text(struct bytes *list)
{
    return (const char *)text_cut(list, '\0').data;
}

const char *env_file_get(const struct env_file *f, const char *name)
{
    const char *found = nullptr;

    for (struct bytes rest = buf_bytes(&f->pairs); rest.len > 0;) {
        bool is_match = strcmp(take_text(&rest), name) == 0;
        const char *value = take_text(&rest);

        found = is_match ? value : found;
    }
    return found;
}

/* Parse `text` into f->pairs. */
static int parse(struct env_file *f, struct buf *text, const char *path,
                 enum env_file_kind kind, struct errmsg *em)
{
    bool has_mark = text_starts_with(buf_bytes(text), TEXT_FILE_MARK);
    int rc = text_file_to_utf8(path, text, em);
    AUTO(systemd_env_release) struct systemd_env e = {.rest = buf_bytes(text)};
    bool is_strict = kind != ENV_FILE_OF_RUNNING_NODE;

    while (rc == 0 && systemd_env_next(&e)) {
        const char *name = buf_cstr(&e.name);
        /* systemd skips such a line. If we took a node's variable from it, we
         * might restore into a directory that the service does not use. */
        bool is_skipped = e.is_exported || (has_mark && e.line == 1);

        if (is_strict && e.doubt != nullptr) {
            rc = errmsg_text(em, ERR_INVALID, "%s: line %zu %s", path, e.line,
                             e.doubt);
        } else if (is_strict && is_skipped && is_only_of_nodes(name)) {
            rc = errmsg_text(
                em, ERR_INVALID,
                "%s: line %zu sets %s, but systemd ignores it: remove %s", path,
                e.line, name,
                e.is_exported ? "\"export\"" : "the file's byte order mark");
        } else if (is_strict || (!is_skipped && e.name.len > 0)) {
            buf_append(&f->pairs, name, e.name.len + 1);
            buf_append(&f->pairs, buf_cstr(&e.value), e.value.len + 1);
        }
    }
    return rc;
}

/* --- a node's settings --- */

static bool locates_node(const char *name)
{
    return strcmp(name, PREFIX "MEMBERS") == 0 ||
           strcmp(name, PREFIX "CLUSTER") == 0 ||
           strcmp(name, PREFIX "HOST") == 0 ||
           strcmp(name, PREFIX "PORT") == 0 ||
           strcmp(name, ENV_FILE_DATA_DIR) == 0;
}

/* Return the first name that matches, or NULL. */
static const char *find_name(struct bytes pairs,
                             bool (*matches)(const char *name))
{
    while (pairs.len > 0) {
        const char *name = take_text(&pairs);

        if (matches(name)) {
            return name;
        }
        (void)take_text(&pairs);
    }
    return nullptr;
}

static bool are_settings(struct bytes pairs, enum env_file_kind kind)
{
    if (kind == ENV_FILE_OF_CLIENT) {
        return find_name(pairs, locates_node) != nullptr;
    }
    return kind != ENV_FILE_OF_EITHER ||
           find_name(pairs, is_only_of_nodes) != nullptr;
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

/* The service resolves relative paths in its working directory, but a command
 * can run anywhere, so we make those paths absolute. */
static void resolve_paths(struct env_file *f)
{
    struct buf resolved = {};

    for (struct bytes rest = buf_bytes(&f->pairs); rest.len > 0;) {
        const char *name = take_text(&rest);
        const char *value = take_text(&rest);

        buf_append(&resolved, name, strlen(name) + 1);
        if (is_relative_path(name, value)) {
            buf_append_str(&resolved, ENV_FILE_SERVICE_DIR "/");
        }
        buf_append(&resolved, value, strlen(value) + 1);
    }
    buf_release(&f->pairs);
    f->pairs = resolved;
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
        if (env_file_get(f, rivals[i].setting) != nullptr) {
            (void)unsetenv(rivals[i].rival);
        }
    }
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

static bool is_unknown(const char *name)
{
    return strncasecmp(name, PREFIX, strlen(PREFIX)) == 0 &&
           find_variable(name) == CLIENT_N_VARIABLES;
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
    struct buf text = {};
    struct stat st;

    *out = (struct env_file){};
    if (stat(path, &st) < 0) {
        return errmsg_set(em, -errno, "open %s", path);
    }
    if (!S_ISREG(st.st_mode) && !S_ISFIFO(st.st_mode)) {
        return errmsg_text(em, ERR_INVALID, "%s is not a regular file", path);
    }
    int rc = text_file_read_raw(path, FILE_MAX, &text, em);

    if (rc == 0 && kind != ENV_FILE_OF_RUNNING_NODE &&
        has_no_words(buf_bytes(&text))) {
        rc = refuse_empty(path, em);
    }
    rc = rc < 0 ? rc : parse(out, &text, path, kind, em);
    buf_release(&text);
    if (rc < 0) {
        return rc;
    }
    out->is_of_node = are_settings(buf_bytes(&out->pairs), kind);
    if (out->is_of_node) {
        resolve_paths(out);
    }
    for (size_t i = 0; i < CLIENT_N_VARIABLES; i++) {
        out->values[i] = env_file_get(out, client_variables[i]);
    }
    if (out->is_of_node) {
        return 0;
    }
    const char *unknown = find_name(buf_bytes(&out->pairs), is_unknown);

    if (unknown != nullptr) {
        return errmsg_text(em, ERR_INVALID, "%s: commands have no variable %s",
                           path, unknown);
    }
    return out->pairs.len == 0 ? refuse_empty(path, em)
                               : check_mode(path, st.st_mode, em);
}

int env_file_export(const struct env_file *f, struct errmsg *em)
{
    struct bytes rest = buf_bytes(&f->pairs);

    if (f->is_of_node) {
        unset_rivals(f);
    }
    while (rest.len > 0) {
        const char *name = take_text(&rest);
        const char *value = take_text(&rest);
        bool is_private =
            !f->is_of_node && find_variable(name) < CLIENT_N_VARIABLES;

        if (!is_private && setenv(name, value, 1) < 0) {
            return errmsg_set(em, -errno, "set %s", name);
        }
    }
    tzset();
    return 0;
}

void env_file_release(struct env_file *f)
{
    buf_release(&f->pairs);
}
