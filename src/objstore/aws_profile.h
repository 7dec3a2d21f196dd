/* Reads a profile from the two files of the AWS CLI (aws_file.h).
 *
 * We get the endpoint and the keys that the CLI gets, or we refuse. There is
 * one exception. The CLI overlooks two forms that people write to name their
 * own store: a section [x] in place of [profile x], and `endpoint_url` below
 * `s3 =` in a profile. If we overlooked them too, the data would go to Amazon.
 * So we read them where the CLI finds nothing else. */

#ifndef SRC_OBJSTORE_AWS_PROFILE_H
#define SRC_OBJSTORE_AWS_PROFILE_H

#include "src/objstore/aws_file.h"

struct aws_section {
    const struct aws_file *file;
    const char *name;
    /* The CLI overlooks this section, and the file has another one for the
     * profile. We take no values from it. */
    bool is_shadowed;
};

/* Must not be moved after aws_profile_select. */
struct aws_profile {
    struct aws_file credentials;
    struct aws_file config;
    /* The sections of the profile. The first one that has a key gives its
     * value. Each file has at most one that the CLI reads, and one that it
     * overlooks. */
    struct aws_section sections[4];
    size_t n_sections;
};

struct aws_profile_keys {
    struct aws_setting id;
    struct aws_setting secret;
    struct aws_setting token;
};

/* Find the sections of the profile `name`, after the caller has parsed both
 * files. There may be none. Returns ERR_INVALID if they are ambiguous. */
MUST_CHECK int aws_profile_select(struct aws_profile *p, const char *name,
                                  struct errmsg *em);
void aws_profile_release(struct aws_profile *p);

/* Look up `key`. All results are valid until the profile is released. */
struct aws_setting aws_profile_get(const struct aws_profile *p,
                                   const char *key);

/* Look up `key` below `s3 =`. */
struct aws_setting aws_profile_get_s3(const struct aws_profile *p,
                                      const char *key);

/* Find the endpoint for `service`, which is "s3" or "sts". out->value is NULL
 * if the profile leaves it to Amazon. Returns ERR_INVALID if we cannot tell. */
MUST_CHECK int aws_profile_endpoint(const struct aws_profile *p,
                                    const char *service,
                                    struct aws_setting *out, struct errmsg *em);

/* Find the keys, which all come from one section. out->id.value is NULL if the
 * profile has none. Returns ERR_INVALID if the CLI would log in by a method
 * that we lack. */
MUST_CHECK int aws_profile_keys(const struct aws_profile *p,
                                struct aws_profile_keys *out,
                                struct errmsg *em);

#endif /* SRC_OBJSTORE_AWS_PROFILE_H */
