/* Checks the file's mode, reads it whole, and cuts it into values in place. */

#include "src/client/env_file.h"

#include <errno.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#include "src/base/bounds.h"
#include "src/base/text.h"
#include "src/server/text_file.h"

#define FILE_MAX (64 * KiB)
#define PREFIX   "RAFTEXAMPLE_"

const char *const client_variables[CLIENT_N_VARIABLES] = {
    [CLIENT_URL] = PREFIX "URL",
    [CLIENT_TOKEN] = PREFIX "TOKEN",
    [CLIENT_USER] = PREFIX "USER",
    [CLIENT_PASSWORD] = PREFIX "PASSWORD",
    [CLIENT_CACERT] = PREFIX "CACERT",
    [CLIENT_CERT] = PREFIX "CLIENT_CERT",
    [CLIENT_KEY] = PREFIX "CLIENT_KEY",
    [CLIENT_ARCHIVE_KEY] = PREFIX "ARCHIVE_KEY",
};

/* --- lines --- */

/* Remove blanks from both ends of a text. */
static char *trim(char *text)
{
    size_t len;

    text += strspn(text, " \t");
    len = strlen(text);
    while (len > 0 && strchr(" \t", text[len - 1]) != NULL) {
        text[--len] = '\0';
    }
    return text;
}

/* Remove the quotes around a value. Returns NULL if the value has further
 * quotes or backslashes, which other programs read in different ways. */
static char *unquote(char *value)
{
    size_t len = strlen(value);
    bool is_quoted = len >= 2 && (*value == '\'' || *value == '"') &&
                     value[len - 1] == *value;
    const char *special = is_quoted && *value == '\'' ? "'" : "'\"\\";

    if (is_quoted) {
        value[len - 1] = '\0';
        value++;
    }
    return strpbrk(value, special) == NULL ? value : NULL;
}

/* Read a line. Error messages do not contain it, because it can have a
 * password. */
static int read_line(struct env_file *f, char *line, const char *path,
                     size_t number, struct errmsg *em)
{
    char *name = trim(line);
    char *value = strchr(name, '=');
    size_t i = 0;

    if (*name == '\0' || *name == '#' || *name == ';') {
        return 0;
    }
    if (value == NULL) {
        return errmsg_text(em, ERR_INVALID,
                           "%s: line %zu is not of the form NAME=VALUE", path,
                           number);
    }
    *value++ = '\0';
    name = trim(name);
    if (strncmp(name, PREFIX, strlen(PREFIX)) != 0) {
        return 0;
    }
    while (i < CLIENT_N_VARIABLES && strcmp(name, client_variables[i]) != 0) {
        i++;
    }
    if (i == CLIENT_N_VARIABLES) {
        return errmsg_text(em, ERR_INVALID,
                           "%s: line %zu: commands have no variable %s", path,
                           number, name);
    }
    value = unquote(trim(value));
    if (value == NULL) {
        return errmsg_text(em, ERR_INVALID,
                           "%s: line %zu: write the value of %s in single "
                           "quotes; it cannot contain single quotes itself",
                           path, number, name);
    }
    f->values[i] = value;
    return 0;
}

/* --- the file --- */

static int check_mode(const char *path, struct errmsg *em)
{
    struct statvfs fs;
    struct stat st;

    if (stat(path, &st) < 0) {
        return errmsg_set(em, -errno, "open %s", path);
    }
    if (!S_ISREG(st.st_mode) && !S_ISFIFO(st.st_mode)) {
        return errmsg_text(em, ERR_INVALID, "%s is not a regular file", path);
    }
    /* Kubernetes and Docker provide secrets that everybody in the container can
     * read, on a read-only file system or with mode 444. */
    if ((st.st_mode & (S_IRWXG | S_IRWXO)) == 0 ||
        (st.st_mode & (S_IWUSR | S_IWGRP | S_IWOTH)) == 0 ||
        (statvfs(path, &fs) == 0 && (fs.f_flag & ST_RDONLY) != 0)) {
        return 0;
    }
    return errmsg_text(em, ERR_INVALID,
                       "%s can have a password, but other users may open "
                       "it: run chmod 600 %s",
                       path, path);
}

/* Read the lines of f->text, each of which ends with '\n'. */
static int read_lines(struct env_file *f, const char *path, struct errmsg *em)
{
    struct bytes rest = buf_bytes(&f->text);
    int rc = 0;

    for (size_t number = 1; rest.len > 0 && rc == 0; number++) {
        char *line = (char *)f->text.data + (f->text.len - rest.len);
        size_t len = text_cut(&rest, '\n').len;

        line[len] = '\0';
        rc = read_line(f, line, path, number, em);
    }
    return rc;
}

int env_file_read(const char *path, struct env_file *out, struct errmsg *em)
{
    int rc = check_mode(path, em);

    *out = (struct env_file){0};
    if (rc == 0) {
        rc = text_file_read(path, FILE_MAX, &out->text, em);
    }
    return rc < 0 ? rc : read_lines(out, path, em);
}

void env_file_release(struct env_file *f)
{
    buf_release(&f->text);
}
