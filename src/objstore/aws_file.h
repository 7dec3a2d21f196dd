/* Parses ~/.aws/config and ~/.aws/credentials as the AWS CLI does, which uses
 * Python's configparser. aws_profile.h gives the sections their meaning.
 *
 *     [section]
 *     key = value
 *     parent =
 *       key = value
 *
 * A line that is indented further than the key above it belongs to that key. A
 * comment takes a whole line. */

#ifndef SRC_OBJSTORE_AWS_FILE_H
#define SRC_OBJSTORE_AWS_FILE_H

#include "src/base/buf.h"
#include "src/base/err.h"

/* A line of a file, or an environment variable. The strings are borrowed. */
struct aws_setting {
    const char *path; /* NULL for a variable */
    size_t line;
    const char *section;
    const char *parent; /* the key under which the line is indented, or "" */
    const char *key;    /* "" in the line that begins a section */
    const char *value;  /* NULL if the setting was not found */
    /* The value goes on in indented lines, which we do not keep. */
    bool is_continued;
};

struct aws_file {
    char *path;      /* owned */
    struct buf text; /* the settings point into it */
    struct aws_setting *settings;
    size_t n;
    size_t cap;
};

/* Parse `content`, which may come from any editor (text_file.h). Returns
 * ERR_INVALID, and names the line, if the AWS CLI would refuse the file too, or
 * might understand it differently. Release *out even after an error. */
MUST_CHECK int aws_file_parse(const char *path, struct bytes content,
                              struct aws_file *out, struct errmsg *em);
void aws_file_release(struct aws_file *f);

/* Look up `key` in `section`, or else in [DEFAULT], which gives its values to
 * all sections. */
struct aws_setting aws_file_get(const struct aws_file *f, const char *section,
                                const char *key);

/* Look up `key` among the lines that are indented below `parent`. */
struct aws_setting aws_file_get_below(const struct aws_file *f,
                                      const struct aws_setting *parent,
                                      const char *key);

/* Return ERR_INVALID, with a message that says where `s` is set, and goes on
 * with `why`. It leaves out the value, which may be a secret. */
int aws_setting_refuse(const struct aws_setting *s, const char *why,
                       struct errmsg *em);

#endif /* SRC_OBJSTORE_AWS_FILE_H */
