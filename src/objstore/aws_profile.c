/* Gives the sections of the AWS CLI's files their meaning (see aws_profile.h).
 *
 * Counterpart: botocore's configloader.py, credentials.py, and
 * ConfiguredEndpointProvider in configprovider.py. */

#include "src/objstore/aws_profile.h"

#include "src/base/text.h"

#define ENDPOINT "endpoint_url"
#define KEY_ID   "aws_access_key_id"

/* --- names of sections --- */

/* Move the next word of *text to `out`, and remove its quotes and backslashes
 * as a shell does. Returns false if there is none, or if a quote stays open. */
static bool take_word(const char **text, struct buf *out)
{
    const char *start = *text + strspn(*text, " \t");
    const char *c = start;
    char quote = '\0';

    buf_reset(out);
    for (; *c != '\0' && (quote != '\0' || strchr(" \t", *c) == nullptr); c++) {
        bool is_escape = *c == '\\' && c[1] != '\0' &&
                         (quote == '\0' ||
                          (quote == '"' && strchr("\"\\", c[1]) != nullptr));

        if (is_escape) {
            buf_append_byte(out, (uint8_t)c[1]);
            c++;
        } else if (*c == quote) {
            quote = '\0';
        } else if (quote == '\0' && (*c == '"' || *c == '\'')) {
            quote = *c;
        } else {
            buf_append_byte(out, (uint8_t)*c);
        }
    }
    *text = c;
    return c > start && quote == '\0';
}

/* Return whether `section` has the form [KIND NAME]. */
static bool is_section_of(const char *section, const char *kind,
                          const char *name)
{
    AUTO_BUF word = {};

    return text_starts_with(text_bytes(section), kind) &&
           take_word(&section, &word) && take_word(&section, &word) &&
           section[strspn(section, " \t")] == '\0' &&
           text_is(buf_bytes(&word), name);
}

/* Return whether the CLI reads this section of `f` for the profile `name`. */
static bool is_read(const struct aws_profile *p, const struct aws_file *f,
                    const char *section, const char *name)
{
    if (f == &p->credentials) {
        return strcmp(section, name) == 0;
    }
    return is_section_of(section, "profile", name) ||
           (strcmp(name, "default") == 0 && strcmp(section, name) == 0);
}

/* Return whether a person would take the section for that of the profile. */
static bool looks_like(const char *section, const char *name)
{
    struct bytes rest = text_bytes(section);
    struct bytes title = text_trim(text_cut(&rest, ']'));

    if (text_starts_with(title, "profile ")) {
        (void)text_cut(&title, ' ');
    }
    return text_is(text_trim(title), name);
}

/* --- selecting a profile --- */

static bool has_section_in(const struct aws_profile *p,
                           const struct aws_file *f)
{
    for (size_t i = 0; i < p->n_sections; i++) {
        if (p->sections[i].file == f) {
            return true;
        }
    }
    return false;
}

/* Add the section of `f` that the CLI reads, or the one that it overlooks. */
static int add_section(struct aws_profile *p, const struct aws_file *f,
                       const char *name, bool is_overlooked, struct errmsg *em)
{
    bool is_shadowed = has_section_in(p, f);
    size_t first = p->n_sections;

    for (size_t i = 0; i < f->n; i++) {
        const struct aws_setting *s = &f->settings[i];

        if (s->key[0] != '\0' ||
            is_read(p, f, s->section, name) == is_overlooked ||
            (is_overlooked && !looks_like(s->section, name))) {
            continue;
        }
        if (p->n_sections > first) {
            return aws_setting_refuse(
                s, "is for the same profile as another one: join them", em);
        }
        ASSERT(p->n_sections < ARRAY_LEN(p->sections));
        p->sections[p->n_sections++] =
            (struct aws_section){f, s->section, is_shadowed};
    }
    return 0;
}

/* A line that is indented by mistake becomes part of the value above it. It may
 * be the one that names the endpoint, so we refuse instead of skipping it. */
static int check_indentation(const struct aws_section *section,
                             struct errmsg *em)
{
    for (size_t i = 0; i < section->file->n; i++) {
        const struct aws_setting *s = &section->file->settings[i];

        if (s->is_continued && (strcmp(s->section, section->name) == 0 ||
                                strcmp(s->section, "DEFAULT") == 0)) {
            return aws_setting_refuse(
                s,
                "has a value, and indented lines below it: remove their "
                "indentation",
                em);
        }
    }
    return 0;
}

int aws_profile_select(struct aws_profile *p, const char *name,
                       struct errmsg *em)
{
    int rc = add_section(p, &p->credentials, name, false, em);

    rc = rc < 0 ? rc : add_section(p, &p->config, name, false, em);
    rc = rc < 0 ? rc : add_section(p, &p->credentials, name, true, em);
    rc = rc < 0 ? rc : add_section(p, &p->config, name, true, em);
    for (size_t i = 0; rc == 0 && i < p->n_sections; i++) {
        rc = check_indentation(&p->sections[i], em);
    }
    return rc;
}

void aws_profile_release(struct aws_profile *p)
{
    aws_file_release(&p->credentials);
    aws_file_release(&p->config);
    p->n_sections = 0;
}

/* --- looking up settings --- */

static struct aws_setting get_in(const struct aws_section *section,
                                 const char *key)
{
    if (section == nullptr) {
        return (struct aws_setting){.key = key};
    }
    return aws_file_get(section->file, section->name, key);
}

/* Look up `key` below `parent`. */
static struct aws_setting get_below(const struct aws_section *section,
                                    const char *parent, const char *key)
{
    struct aws_setting above = get_in(section, parent);

    if (above.value == nullptr) {
        return (struct aws_setting){.key = key};
    }
    return aws_file_get_below(section->file, &above, key);
}

/* Return the section that gives the value of `key`, or NULL. */
static const struct aws_section *section_with(const struct aws_profile *p,
                                              const char *key)
{
    for (size_t i = 0; i < p->n_sections; i++) {
        const struct aws_section *section = &p->sections[i];

        if (!section->is_shadowed && get_in(section, key).value != nullptr) {
            return section;
        }
    }
    return nullptr;
}

struct aws_setting aws_profile_get(const struct aws_profile *p, const char *key)
{
    return get_in(section_with(p, key), key);
}

struct aws_setting aws_profile_get_s3(const struct aws_profile *p,
                                      const char *key)
{
    return get_below(section_with(p, "s3"), "s3", key);
}

/* --- endpoints --- */

static bool has_text(struct aws_setting s)
{
    return s.value != nullptr && s.value[0] != '\0';
}

/* Find the endpoint that is indented below the key `service`. */
static int endpoint_below(const struct aws_section *section,
                          const char *service, struct aws_setting *out,
                          struct errmsg *em)
{
    struct aws_setting above = get_in(section, service);

    if (has_text(above)) {
        return aws_setting_refuse(
            &above, "has a value: put its settings in indented lines below it",
            em);
    }
    *out = get_below(section, service, ENDPOINT);
    return 0;
}

/* Find the endpoint in the section [services NAME] that `services` names. */
static int endpoint_of_services(const struct aws_profile *p,
                                const struct aws_setting *services,
                                const char *service, struct aws_setting *out,
                                struct errmsg *em)
{
    struct aws_section section = {.file = &p->config};

    /* We look at the keys, because the CLI refuses an empty section too. */
    for (size_t i = 0; i < p->config.n; i++) {
        const struct aws_setting *s = &p->config.settings[i];

        if (s->key[0] == '\0' ||
            !is_section_of(s->section, "services", services->value)) {
            continue;
        }
        if (section.name != nullptr && strcmp(section.name, s->section) != 0) {
            return aws_setting_refuse(services, "names two sections: join them",
                                      em);
        }
        section.name = s->section;
    }
    if (section.name == nullptr) {
        return aws_setting_refuse(services,
                                  "names a section [services NAME] that is "
                                  "missing or empty: correct the name",
                                  em);
    }
    return endpoint_below(&section, service, out, em);
}

/* We have found no endpoint. Refuse if one is in a section that we skip. */
static int check_shadowed(const struct aws_profile *p, const char *service,
                          struct errmsg *em)
{
    for (size_t i = 0; i < p->n_sections; i++) {
        const struct aws_section *section = &p->sections[i];
        const struct aws_setting places[] = {
            get_in(section, ENDPOINT), get_below(section, service, ENDPOINT)};

        for (size_t k = 0; section->is_shadowed && k < ARRAY_LEN(places); k++) {
            if (has_text(places[k])) {
                return aws_setting_refuse(
                    &places[k],
                    "is in a section that the AWS CLI does not read: move it "
                    "to the other section of the profile, or remove it",
                    em);
            }
        }
    }
    return 0;
}

int aws_profile_endpoint(const struct aws_profile *p, const char *service,
                         struct aws_setting *out, struct errmsg *em)
{
    struct aws_setting services = aws_profile_get(p, "services");
    struct aws_setting below = {};
    int rc = endpoint_below(section_with(p, service), service, &below, em);

    *out = (struct aws_setting){};
    if (rc == 0 && services.value != nullptr) {
        rc = endpoint_of_services(p, &services, service, out, em);
    }
    if (rc < 0) {
        return rc;
    }
    if (!has_text(*out)) {
        *out = aws_profile_get(p, ENDPOINT);
    }
    if (!has_text(*out)) {
        *out = below;
    }
    if (!has_text(*out)) {
        out->value = nullptr;
        return check_shadowed(p, service, em);
    }
    if (has_text(below) && strcmp(below.value, out->value) != 0) {
        return aws_setting_refuse(&below,
                                  "differs from the endpoint that the AWS CLI "
                                  "uses for this profile: remove one of them",
                                  em);
    }
    return 0;
}

/* --- keys --- */

/* Refuse if the CLI would log in by another method, and so as somebody else.
 * `source` is the section with the keys, or NULL. */
static int check_method(const struct aws_profile *p,
                        const struct aws_section *source, struct errmsg *em)
{
    static const struct {
        const char *key;
        bool is_preferred; /* even to the keys in the file `credentials` */
    } methods[] = {
        {"role_arn", true},       {"web_identity_token_file", true},
        {"sso_account_id", true}, {"sso_role_name", true},
        {"login_session", false}, {"credential_process", false},
    };
    bool is_in_credentials =
        source != nullptr && source->file == &p->credentials;

    for (size_t i = 0; i < ARRAY_LEN(methods); i++) {
        struct aws_setting s = aws_profile_get(p, methods[i].key);

        if (has_text(s) && (methods[i].is_preferred || !is_in_credentials)) {
            return aws_setting_refuse(
                &s,
                "is not supported: set AWS_ACCESS_KEY_ID and "
                "AWS_SECRET_ACCESS_KEY, or use a profile with plain keys",
                em);
        }
    }
    return 0;
}

int aws_profile_keys(const struct aws_profile *p, struct aws_profile_keys *out,
                     struct errmsg *em)
{
    const struct aws_section *source = section_with(p, KEY_ID);
    int rc = check_method(p, source, em);

    out->id = get_in(source, KEY_ID);
    out->secret = get_in(source, "aws_secret_access_key");
    out->token = get_in(source, "aws_security_token");
    if (out->token.value == nullptr) {
        out->token = get_in(source, "aws_session_token");
    }
    if (rc == 0 && source != nullptr &&
        (!has_text(out->id) || !has_text(out->secret))) {
        return aws_setting_refuse(
            &out->id,
            "needs a value, and aws_secret_access_key in the same section", em);
    }
    return rc;
}
