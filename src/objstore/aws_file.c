/* Parses the files of the AWS CLI (see aws_file.h). We split the text in place,
 * and then sort the settings to find those that occur twice. */

#include "src/objstore/aws_file.h"

#include <stdlib.h>

#include "src/base/alloc.h"
#include "src/base/text.h"
#include "src/server/text_file.h"

#define BLANKS   " \t"
#define DEFAULTS "DEFAULT"

struct parser {
    struct aws_file *f;
    size_t line;
    const char *section; /* NULL before the first one */
    /* Index of the last setting that is not below another one. Lines with more
     * than `indent` blanks belong to it, unless it begins a section. */
    size_t open;
    size_t indent;
};

int aws_setting_refuse(const struct aws_setting *s, const char *why,
                       struct errmsg *em)
{
    if (s->path == nullptr) {
        return errmsg_text(em, ERR_INVALID, "%s %s", s->key, why);
    }
    return errmsg_text(em, ERR_INVALID, "%s, line %zu: %s %s", s->path, s->line,
                       s->key[0] == '\0' ? "this section" : s->key, why);
}

/* --- lines --- */

static int refuse_line(const struct parser *p, const char *why,
                       struct errmsg *em)
{
    return errmsg_text(em, ERR_INVALID, "%s, line %zu: %s", p->f->path, p->line,
                       why);
}

static char *trim(char *text)
{
    size_t len = strlen(text);

    while (len > 0 && strchr(BLANKS, text[len - 1]) != nullptr) {
        text[--len] = '\0';
    }
    return text + strspn(text, BLANKS);
}

static void add(struct parser *p, const char *parent, const char *key,
                const char *value)
{
    struct aws_file *f = p->f;

    f->settings = xgrow(f->settings, &f->cap, f->n + 1, sizeof(*f->settings));
    f->settings[f->n++] = (struct aws_setting){.path = f->path,
                                               .line = p->line,
                                               .section = p->section,
                                               .parent = parent,
                                               .key = key,
                                               .value = value};
}

/* Add the setting in `line`, which is below the key `parent` unless that is "".
 * The AWS CLI is stricter there: only "=" ends a key, and its case matters. */
static int add_pair(struct parser *p, const char *parent, char *line,
                    struct errmsg *em)
{
    bool is_below = parent[0] != '\0';
    char *end = strpbrk(line, is_below ? "=" : "=:");

    if (end == nullptr || end == line) {
        return refuse_line(p, "write it as KEY = VALUE, or remove it", em);
    }
    *end = '\0';
    char *key = trim(line);

    for (uint8_t *c = (uint8_t *)key; *c != '\0'; c++) {
        /* Python takes a no-break space for a blank, so the line could have
         * another key or another parent than we see. */
        if (*c < ' ' || *c > '~') {
            return refuse_line(p,
                               "the key or its indentation has a character "
                               "that is not ASCII: type the line again",
                               em);
        }
        *c = is_below ? *c : text_lower(*c);
    }
    add(p, parent, key, trim(end + 1));
    return 0;
}

static int parse_line(struct parser *p, char *text, struct errmsg *em)
{
    size_t indent = strspn(text, BLANKS);
    char *line = trim(text);

    if (line[0] == '\0' || line[0] == '#' || line[0] == ';') {
        return 0;
    }
    struct aws_setting *open =
        p->f->n == 0 ? nullptr : &p->f->settings[p->open];

    if (open != nullptr && open->key[0] != '\0' && indent > p->indent) {
        if (open->value[0] == '\0') {
            return add_pair(p, open->key, line, em);
        }
        open->is_continued = true;
        return 0;
    }
    char *bracket = strrchr(line, ']');

    p->open = p->f->n;
    p->indent = indent;
    if (line[0] == '[' && bracket != nullptr && bracket > line + 1) {
        *bracket = '\0';
        p->section = line + 1;
        add(p, "", "", "");
        return 0;
    }
    if (p->section == nullptr) {
        return refuse_line(p, "begin with a section, such as [default]", em);
    }
    return add_pair(p, "", line, em);
}

static int parse_lines(struct aws_file *f, struct errmsg *em)
{
    struct parser p = {.f = f};
    int rc = 0;

    buf_append_byte(&f->text, '\0');
    for (char *rest = (char *)f->text.data; rc == 0 && *rest != '\0';) {
        char *line = rest;
        char *end = line + strcspn(line, "\r\n");

        rest = end + (*end != '\0') + (strncmp(end, "\r\n", 2) == 0);
        *end = '\0';
        /* Files that were joined can have a byte order mark in any line. */
        if (text_starts_with(text_bytes(line), TEXT_FILE_MARK)) {
            line += strlen(TEXT_FILE_MARK);
        }
        p.line++;
        rc = parse_line(&p, line, em);
    }
    return rc;
}

/* --- whole files --- */

static int compare_names(const struct aws_setting *a,
                         const struct aws_setting *b)
{
    int order = strcmp(a->section, b->section);

    order = order != 0 ? order : strcmp(a->parent, b->parent);
    return order != 0 ? order : strcmp(a->key, b->key);
}

static int compare_settings(const void *a, const void *b)
{
    const struct aws_setting *x = a;
    const struct aws_setting *y = b;
    int order = compare_names(x, y);

    return order != 0 ? order : (x->line > y->line) - (x->line < y->line);
}

/* Refuse a section or a key that occurs twice. Like the AWS CLI, we allow that
 * for [DEFAULT], and for keys below another key. */
static int check_repeats(struct aws_file *f, struct errmsg *em)
{
    if (f->n > 0) {
        qsort(f->settings, f->n, sizeof(*f->settings), compare_settings);
    }
    for (size_t i = 1; i < f->n; i++) {
        const struct aws_setting *s = &f->settings[i];
        bool may_repeat =
            s->parent[0] != '\0' ||
            (s->key[0] == '\0' && strcmp(s->section, DEFAULTS) == 0);

        if (!may_repeat && compare_names(s - 1, s) == 0) {
            return aws_setting_refuse(s, "occurs twice: remove one", em);
        }
    }
    return 0;
}

int aws_file_parse(const char *path, struct bytes content, struct aws_file *out,
                   struct errmsg *em)
{
    *out = (struct aws_file){.path = xstrdup(path)};
    buf_append(&out->text, content.data, content.len);
    int rc = text_file_to_utf8(path, &out->text, em);

    rc = rc < 0 ? rc : parse_lines(out, em);
    return rc < 0 ? rc : check_repeats(out, em);
}

void aws_file_release(struct aws_file *f)
{
    xfree(f->path);
    xfree(f->settings);
    buf_release(&f->text);
    *f = (struct aws_file){};
}

/* --- looking up settings --- */

/* Return the last setting with these names. */
static struct aws_setting find(const struct aws_file *f, const char *section,
                               const char *parent, const char *key)
{
    struct aws_setting wanted = {
        .section = section, .parent = parent, .key = key};

    for (size_t i = f->n; i-- > 0;) {
        if (compare_names(&f->settings[i], &wanted) == 0) {
            return f->settings[i];
        }
    }
    return wanted;
}

struct aws_setting aws_file_get(const struct aws_file *f, const char *section,
                                const char *key)
{
    struct aws_setting own = find(f, section, "", key);

    return own.value != nullptr ? own : find(f, DEFAULTS, "", key);
}

struct aws_setting aws_file_get_below(const struct aws_file *f,
                                      const struct aws_setting *parent,
                                      const char *key)
{
    return find(f, parent->section, parent->key, key);
}
