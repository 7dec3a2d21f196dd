/* Finds the endpoint and the credentials for a bucket. We use the same
 * variables and files as the AWS CLI (docs/archive.md).
 *
 * We only ask a credential service if a setting names it. Unlike the CLI, we
 * therefore never fall back to the instance metadata service. */

#include <errno.h>

#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/objstore/aws_profile.h"
#include "src/objstore/s3_client.h"
#include "src/server/flag.h"
#include "src/base/json.h"
#include "src/os/time_text.h"

#define NAME_CHARS "abcdefghijklmnopqrstuvwxyz0123456789-"
#define TOKEN_FILE "AWS_WEB_IDENTITY_TOKEN_FILE"
#define RENEW_S    1800 /* half of the default session duration */
#define RETRY_S    60

#define FORM_TYPE                                                              \
    "Content-Type: application/x-www-form-urlencoded; charset=utf-8\r\n"

#define AGENT_URI        "AWS_CONTAINER_CREDENTIALS_FULL_URI"
#define AGENT_TOKEN      "AWS_CONTAINER_AUTHORIZATION_TOKEN"
#define AGENT_TOKEN_FILE AGENT_TOKEN "_FILE"

/* Return the value of a variable, or NULL if it is missing or empty. */
static const char *variable(const struct s3 *s, const char *name)
{
    const char *value = s->system.variable(s->system.ctx, name);

    return value == nullptr || value[0] == '\0' ? nullptr : value;
}

static const char *either(const char *first, const char *second)
{
    return first != nullptr ? first : second;
}

/* Copy `v` without its leading and trailing white space. Returns NULL if
 * nothing is left. */
static char *copy_trimmed(struct bytes v)
{
    while (v.len > 0 && v.data[v.len - 1] <= ' ') {
        v.len--;
    }
    v = text_trim(v);
    return v.len == 0 ? nullptr : xasprintf("%.*s", (int)v.len, v.data);
}

static char *copy_variable(const struct s3 *s, const char *name)
{
    return copy_trimmed(text_bytes(either(variable(s, name), "")));
}

/* --- the profile --- */

/* Return the name of the variable that selects the profile. */
static const char *profile_variable(const struct s3 *s)
{
    return variable(s, "AWS_PROFILE") != nullptr ? "AWS_PROFILE"
                                                 : "AWS_DEFAULT_PROFILE";
}

static const char *profile_name(const struct s3 *s)
{
    return either(variable(s, profile_variable(s)), "default");
}

/* Parse ~/.aws/NAME, or the file that `path_variable` names. A missing file
 * counts as empty. */
static int read_file(const struct s3 *s, const char *path_variable,
                     const char *name, struct aws_file *out, struct errmsg *em)
{
    const char *given = variable(s, path_variable);
    AUTO_FREE char *path =
        given != nullptr
            ? xstrdup(given)
            : xasprintf("%s/.aws/%s", either(variable(s, "HOME"), ""), name);
    AUTO_FREE uint8_t *data = nullptr;
    size_t len = 0;
    enum vfs_kind kind;
    int rc = vfs_read_file(s->fs, path, MiB, &data, &len, em);

    if (rc == -ENOENT && given != nullptr &&
        (given[0] == '~' || strchr(given, '$') != nullptr)) {
        /* The AWS CLI expands such a path, and may find a file there. */
        rc = errmsg_text(em, ERR_INVALID,
                         "%s has a ~ or a $, which is not expanded: set it to "
                         "the full path",
                         path_variable);
    } else if (rc == 0 || rc == -ENOENT ||
               (given == nullptr && vfs_stat(s->fs, path, &kind) < 0)) {
        /* A service often may not enter its home directory, so we treat that
         * like a missing file. */
        rc = aws_file_parse(path, (struct bytes){data, len}, out, em);
    }
    return rc;
}

/* Read our profile, which the caller must release even after an error. A named
 * profile must exist, even if the keys come from variables. Otherwise a typo
 * would send the data to the default endpoint. */
static int read_profile(const struct s3 *s, struct aws_profile *out,
                        struct errmsg *em)
{
    const char *name = profile_name(s);

    *out = (struct aws_profile){.n_sections = 0};
    int rc = read_file(s, "AWS_SHARED_CREDENTIALS_FILE", "credentials",
                       &out->credentials, em);

    rc = rc < 0 ? rc
                : read_file(s, "AWS_CONFIG_FILE", "config", &out->config, em);
    rc = rc < 0 ? rc : aws_profile_select(out, name, em);
    if (rc == 0 && out->n_sections == 0 && strcmp(name, "default") != 0) {
        return errmsg_text(em, ERR_INVALID,
                           "%s=%s: there is no such profile in %s or %s: "
                           "correct or unset the variable",
                           profile_variable(s), name, out->config.path,
                           out->credentials.path);
    }
    return rc;
}

/* --- settings, from variables or from the profile --- */

/* Return the variable `name` if it is set, and otherwise `fallback`. */
static struct aws_setting variable_or(const struct s3 *s, const char *name,
                                      struct aws_setting fallback)
{
    const char *value = variable(s, name);

    if (value == nullptr || value[strspn(value, " \t\r\n")] == '\0') {
        return fallback;
    }
    return (struct aws_setting){.key = name, .value = value};
}

/* Copy the value of `from` to *out, which the caller must free. It is NULL if
 * the value is missing or empty.
 *
 * Like the AWS CLI, we do not strip quotes from a value. If we sent such a
 * value, the server would only say that the key or region is wrong. So we
 * refuse it here, with a clear error. */
static int copy_value(struct aws_setting from, char **out, struct errmsg *em)
{
    *out = copy_trimmed(text_bytes(either(from.value, "")));
    if (*out != nullptr && flag_is_quoted(*out)) {
        return aws_setting_refuse(&from, "has quotes around it: remove them",
                                  em);
    }
    return 0;
}

/* Return whether a switch is set to true, or was probably meant to be. */
static bool may_be_on(struct aws_setting s)
{
    return s.value != nullptr && strcasestr(s.value, "true") != nullptr;
}

/* --- endpoints --- */

bool s3_parse_url(struct bytes url, struct addr *out, struct bytes *path)
{
    struct bytes rest = url;
    bool is_tls = text_alike(text_cut(&rest, '/'), "https:");

    (void)text_cut(&rest, '/');
    size_t len = url.len - rest.len;

    len += text_cut(&rest, '/').len;
    char *with_port =
        xasprintf("%.*s:%d", (int)len, url.data, is_tls ? 443 : 80);
    bool is_valid =
        addr_parse_url((struct bytes){url.data, len}, out, nullptr) == 0 ||
        addr_parse_url(text_bytes(with_port), out, nullptr) == 0;

    xfree(with_port);
    *path = (struct bytes){url.data + len, url.len - len};
    path->len -= path->len > 0 && path->data[path->len - 1] == '/';
    return is_valid && !out->is_unix;
}

/* The profile and the variables name no endpoint, so it is Amazon's. Refuse the
 * switches that select another one than its ordinary endpoint. */
static int check_variants(const struct s3 *s, const struct aws_profile *p,
                          bool is_s3, struct errmsg *em)
{
    const struct aws_setting none = {};
    const struct aws_setting switches[] = {
        variable_or(s, "AWS_USE_FIPS_ENDPOINT",
                    aws_profile_get(p, "use_fips_endpoint")),
        variable_or(s, "AWS_USE_DUALSTACK_ENDPOINT",
                    aws_profile_get(p, "use_dualstack_endpoint")),
        is_s3 ? aws_profile_get_s3(p, "use_dualstack_endpoint") : none,
        is_s3 ? aws_profile_get_s3(p, "use_accelerate_endpoint") : none,
    };

    for (size_t i = 0; i < ARRAY_LEN(switches); i++) {
        if (may_be_on(switches[i])) {
            return aws_setting_refuse(
                &switches[i],
                is_s3 ? "is not supported: set AWS_ENDPOINT_URL_S3 to the "
                        "endpoint that you want"
                      : "is not supported: set AWS_ENDPOINT_URL_STS to the "
                        "endpoint that you want",
                em);
        }
    }
    return 0;
}

/* Find the setting that names the endpoint of S3 or STS. out->value is NULL if
 * we are to use Amazon's. */
static int find_endpoint(const struct s3 *s, const struct aws_profile *p,
                         bool is_s3, struct aws_setting *out, struct errmsg *em)
{
    const struct aws_setting ignores =
        variable_or(s, "AWS_IGNORE_CONFIGURED_ENDPOINT_URLS",
                    aws_profile_get(p, "ignore_configured_endpoint_urls"));
    int rc = 0;

    *out =
        variable_or(s, is_s3 ? "AWS_ENDPOINT_URL_S3" : "AWS_ENDPOINT_URL_STS",
                    variable_or(s, "AWS_ENDPOINT_URL", (struct aws_setting){}));
    if (out->value == nullptr) {
        rc = aws_profile_endpoint(p, is_s3 ? "s3" : "sts", out, em);
    }
    if (rc < 0) {
        return rc;
    }
    if (out->value == nullptr) {
        return check_variants(s, p, is_s3, em);
    }
    if (may_be_on(ignores)) {
        return aws_setting_refuse(&ignores,
                                  "is true, but an endpoint is set too: remove "
                                  "one of them",
                                  em);
    }
    return 0;
}

/* Decide whether the name of the bucket goes into the host name. By default we
 * do that only for Amazon, and not for a name with dots, which Amazon's
 * certificates do not cover. Returns 1 if it does. */
static int is_in_host(const struct s3 *s, const struct aws_profile *p,
                      const char *bucket, bool is_amazon, struct errmsg *em)
{
    struct aws_setting given = aws_profile_get_s3(p, "addressing_style");
    AUTO_FREE char *style = nullptr;

    if (given.value == nullptr) {
        given = aws_profile_get(p, "addressing_style");
    }
    int rc = copy_value(variable_or(s, "AWS_S3_ADDRESSING_STYLE", given),
                        &style, em);
    bool is = style != nullptr && strcmp(style, "auto") != 0
                  ? strcmp(style, "virtual") == 0
                  : is_amazon && bucket[strspn(bucket, NAME_CHARS)] == '\0';

    return rc < 0 ? rc : is;
}

/* Fill *out with the address of `bucket` at `url`. Returns false if the URL is
 * invalid. */
static bool place_bucket(const char *url, const char *bucket, bool is_virtual,
                         struct s3_endpoint *out)
{
    struct bytes path;
    bool is_valid = s3_parse_url(text_bytes(url), &out->addr, &path) &&
                    strpbrk(url, "?# \r\n") == nullptr;

    if (is_valid && is_virtual) {
        struct addr a = out->addr;

        is_valid = snprintf(out->addr.host, ADDR_HOST_MAX, "%s.%s", bucket,
                            a.host) < ADDR_HOST_MAX;
        bucket = "";
    }
    out->path = xasprintf("%.*s%s%s", (int)path.len, path.data,
                          bucket[0] != '\0' ? "/" : "", bucket);
    return is_valid;
}

/* Work out the endpoint for S3, or for STS if `bucket` is "". */
static int set_endpoint(const struct s3 *s, const struct aws_profile *p,
                        const char *bucket, struct s3_endpoint *out,
                        struct errmsg *em)
{
    bool is_s3 = bucket[0] != '\0';
    struct aws_setting given;
    AUTO_FREE char *url = nullptr;
    int rc = find_endpoint(s, p, is_s3, &given, em);

    rc = rc < 0 ? rc : copy_value(given, &url, em);
    if (rc == 0 && is_s3) {
        rc = is_in_host(s, p, bucket, url == nullptr, em);
    }
    if (rc >= 0 && url == nullptr) {
        given = (struct aws_setting){.key = "the region's endpoint"};
        url = xasprintf("https://%s.%s.amazonaws.com%s", is_s3 ? "s3" : "sts",
                        s->region,
                        strncmp(s->region, "cn-", 3) == 0 ? ".cn" : "");
    }
    if (rc >= 0 && !place_bucket(url, bucket, rc == 1, out)) {
        rc = aws_setting_refuse(
            &given, "is not a URL of the form https://HOST[:PORT]", em);
    }
    return rc < 0 ? rc : 0;
}

static int set_region(struct s3 *s, const struct aws_profile *p,
                      struct errmsg *em)
{
    struct aws_setting given = variable_or(
        s, "AWS_REGION",
        variable_or(s, "AWS_DEFAULT_REGION", aws_profile_get(p, "region")));

    given.value = either(given.value, "us-east-1");
    int rc = copy_value(given, &s->region, em);

    if (rc == 0 && (s->region == nullptr ||
                    strpbrk(s->region, "/.:@ ,#;\t\r\n") != nullptr)) {
        return aws_setting_refuse(
            &given, "is not the name of a region, such as us-east-1", em);
    }
    return rc;
}

/* Set the endpoint at which we log in with a web identity. */
static int set_login(struct s3 *s, const struct aws_profile *p,
                     struct errmsg *em)
{
    struct aws_setting role = aws_profile_get(p, "role_arn");

    /* The AWS CLI would prefer this role to the web identity. */
    if (role.value != nullptr && variable(s, "AWS_ACCESS_KEY_ID") == nullptr &&
        aws_profile_get(p, "web_identity_token_file").value == nullptr) {
        return aws_setting_refuse(
            &role, "is not supported: remove it, and set AWS_ROLE_ARN", em);
    }
    return set_endpoint(s, p, "", &s->sts, em);
}

int s3_configure(struct s3 *s, const char *url, struct errmsg *em)
{
    const char *name = strncmp(url, "s3://", 5) == 0 ? url + 5 : "";
    int len = (int)strspn(name, NAME_CHARS "._ABCDEFGHIJKLMNOPQRSTUVWXYZ");
    struct aws_profile profile;

    s->prefix =
        name[len] == '/' ? xasprintf("%s/", name + len + 1) : xstrdup("");
    char *path = xasprintf("/%.*s/%s", len, name, s->prefix);
    bool is_valid =
        (name[len] == '/' || name[len] == '\0') &&
        strpbrk(name, "?\r\n") == nullptr && strstr(path, "//") == nullptr &&
        strstr(path, "/./") == nullptr && strstr(path, "/../") == nullptr;

    xfree(path);
    /* The URL may contain keys, so we leave it out of the message. */
    if (!is_valid) {
        return errmsg_text(em, ERR_INVALID,
                           "the URL is not of the form s3://BUCKET/PREFIX: set "
                           "keys and endpoint with variables such as "
                           "AWS_ACCESS_KEY_ID and AWS_ENDPOINT_URL");
    }
    AUTO_FREE char *bucket = xasprintf("%.*s", len, name);
    int rc = read_profile(s, &profile, em);
    struct aws_setting ca =
        variable_or(s, "AWS_CA_BUNDLE", aws_profile_get(&profile, "ca_bundle"));

    rc = rc < 0 ? rc : copy_value(ca, &s->ca_file, em);
    rc = rc < 0 ? rc : set_region(s, &profile, em);
    rc = rc < 0 ? rc : set_endpoint(s, &profile, bucket, &s->bucket, em);
    if (rc == 0 && variable(s, TOKEN_FILE) != nullptr) {
        rc = set_login(s, &profile, em);
    }
    aws_profile_release(&profile);
    return rc;
}

/* --- credentials --- */

void s3_keys_release(struct s3_keys *k)
{
    xfree(k->id);
    xfree(k->secret);
    xfree(k->token);
}

/* Replace s->keys with `k`, taking ownership. If `k` is incomplete, or has line
 * breaks that would corrupt a header, we free it and return -EACCES. */
static int take_keys(struct s3 *s, struct s3_keys k, struct errmsg *em)
{
    if (either(k.id, "")[0] == '\0' || either(k.secret, "")[0] == '\0' ||
        strpbrk(k.id, "\r\n") != nullptr ||
        strpbrk(either(k.token, ""), "\r\n") != nullptr) {
        s3_keys_release(&k);
        return errmsg_text(em, -EACCES,
                           "no credentials: set AWS_ACCESS_KEY_ID and "
                           "AWS_SECRET_ACCESS_KEY, or AWS_PROFILE");
    }
    s3_keys_release(&s->keys);
    s->keys = k;
    return 0;
}

/* Read a token from the file named in the variable `name`. The caller must free
 * *out, which may be NULL. We read the file again for every login, because
 * Kubernetes rotates the token. */
static int read_token(const struct s3 *s, const char *name, char **out,
                      struct errmsg *em)
{
    uint8_t *data;
    size_t len;

    *out = nullptr;
    if (vfs_read_file(s->fs, variable(s, name), MiB, &data, &len, em) < 0) {
        return errmsg_prefix(em, -EACCES, "%s", name);
    }
    *out = copy_trimmed((struct bytes){data, len});
    xfree(data);
    return 0;
}

/* Logs in and stores temporary keys in s->keys. Returns the number of seconds
 * until we should renew them, or an error. */
typedef int login_fn(struct s3 *s, struct errmsg *em);

/* Log in with a web identity [AWS STS, AssumeRoleWithWebIdentity]. */
static int assume_role(struct s3 *s, struct errmsg *em)
{
    AUTO_BUF body = {};
    const char *session = variable(s, "AWS_ROLE_SESSION_NAME");
    char *token;
    int rc = read_token(s, TOKEN_FILE, &token, em);

    if (rc < 0) {
        return rc;
    }
    AUTO_FREE char *target = xasprintf("%s/", s->sts.path);

    buf_append_str(&body,
                   "Action=AssumeRoleWithWebIdentity&Version=2011-06-15");
    if (variable(s, "AWS_ROLE_ARN") != nullptr) { /* MinIO needs no role */
        s3_escape(&body, "&RoleArn=", variable(s, "AWS_ROLE_ARN"), "");
    }
    s3_escape(&body, "&RoleSessionName=", either(session, "raftexample"), "");
    s3_escape(&body, "&WebIdentityToken=", either(token, ""), "");
    struct s3_exchange x = {s->sts.addr, "POST", target, FORM_TYPE,
                            .body = buf_bytes(&body)};

    rc = s3_send(s, x, "</Credentials>", em);
    if (rc == 0) {
        struct bytes xml = buf_bytes(&s->x.answer);
        struct s3_keys k = {s3_xml_text(xml, "AccessKeyId"),
                            s3_xml_text(xml, "SecretAccessKey"),
                            s3_xml_text(xml, "SessionToken")};

        rc = take_keys(s, k, em);
    }
    xfree(token);
    return rc < 0 ? errmsg_prefix(em, rc, "log in with " TOKEN_FILE) : RENEW_S;
}

/* --- the agent of EKS Pod Identity --- */

struct agent_answer {
    struct s3_keys keys;
    int64_t expiry; /* 0 if unknown */
};

static void on_agent_member(void *ctx, const struct json_member *m)
{
    struct agent_answer *a = ctx;
    char **field = nullptr;

    if (text_is(m->name, "AccessKeyId")) {
        field = &a->keys.id;
    } else if (text_is(m->name, "SecretAccessKey")) {
        field = &a->keys.secret;
    } else if (text_is(m->name, "Token")) {
        field = &a->keys.token;
    } else if (text_is(m->name, "Expiration") &&
               !time_text_parse(m->value, 0, &a->expiry)) {
        a->expiry = 0;
    }
    if (field != nullptr && *field == nullptr && m->is_string) {
        *field = copy_trimmed(m->value);
    }
}

/* Store the keys from the agent's response, and return in how many seconds to
 * renew them. We aim for half of their lifetime. The response may contain
 * secrets, so our messages never quote it. */
static int take_agent_keys(struct s3 *s, struct errmsg *em)
{
    int64_t now = s->system.now_s(s->system.ctx) + s->skew_s;
    struct agent_answer a = {.expiry = 0};
    int status = s->x.status;

    if (status != 200) {
        return errmsg_text(em,
                           status >= 500 || status == 429 ? -EAGAIN : -EACCES,
                           "%s responds %d: check the token, and the role of "
                           "the service account",
                           s->x.to.host, status);
    }
    if (s->x.answer.len == 0 ||
        json_read_members(buf_bytes(&s->x.answer), on_agent_member, &a) < 0) {
        s3_keys_release(&a.keys);
        return errmsg_text(em, -EACCES, "the response is not a JSON object");
    }
    if (take_keys(s, a.keys, nullptr) < 0) {
        return errmsg_text(em, -EACCES, "the response has no valid keys");
    }
    return a.expiry <= now
               ? RETRY_S
               : (int)min_u64((uint64_t)(a.expiry - now) / 2, RENEW_S);
}

/* Ask the agent for keys. `token` may be NULL. We bypass any proxy, because the
 * agent runs on this machine. */
static int call_agent(struct s3 *s, const char *token, struct errmsg *em)
{
    const char *url = variable(s, AGENT_URI);
    struct s3_exchange x = {.method = "GET", .avoids_proxy = true};
    struct bytes path;

    if (!s3_parse_url(text_bytes(url), &x.to, &path) ||
        strpbrk(url, " \r\n") != nullptr) {
        return errmsg_text(
            em, -EACCES, "set it to a URL of the form http://HOST[:PORT]/PATH");
    }
    if (token != nullptr && strpbrk(token, "\r\n") != nullptr) {
        return errmsg_text(em, -EACCES, "the token has more than one line");
    }
    AUTO_FREE char *fields = token == nullptr
                                 ? xstrdup("")
                                 : xasprintf("Authorization: %s\r\n", token);

    x.target = path.len == 0 ? "/" : (const char *)path.data;
    x.fields = fields;
    return s3_transmit(s, x, em);
}

/* Log in at the agent [AWS SDKs and Tools, Container credential provider]. */
static int log_in_at_agent(struct s3 *s, struct errmsg *em)
{
    AUTO_FREE char *token = nullptr;
    int rc = 0;

    if (variable(s, AGENT_TOKEN_FILE) != nullptr) {
        rc = read_token(s, AGENT_TOKEN_FILE, &token, em);
    } else {
        token = copy_variable(s, AGENT_TOKEN);
    }
    rc = rc < 0 ? rc : call_agent(s, token, em);
    rc = rc < 0 ? rc : take_agent_keys(s, em);
    return rc < 0 ? errmsg_prefix(em, rc, "log in at " AGENT_URI) : rc;
}

/* --- choosing the credentials --- */

/* Log in if we have no keys, or if it is time to renew them. If a renewal
 * fails, we keep using the old keys until the store refuses them. */
static int maybe_log_in(struct s3 *s, login_fn *log_in, struct errmsg *em)
{
    int64_t now = s->system.now_s(s->system.ctx);
    bool has_keys = s->renew_at != 0;

    if (has_keys && now < s->renew_at) {
        return 0;
    }
    int rc = log_in(s, em);

    if (rc < 0 && !has_keys) {
        return rc;
    }
    s->renew_at = now + (rc < 0 ? RETRY_S : rc);
    return 0;
}

static int take_settings(struct s3 *s, const struct aws_profile_keys *from,
                         struct errmsg *em)
{
    struct s3_keys k = {};

    if (copy_value(from->id, &k.id, em) < 0 ||
        copy_value(from->secret, &k.secret, em) < 0 ||
        copy_value(from->token, &k.token, em) < 0) {
        s3_keys_release(&k);
        return -EACCES;
    }
    return take_keys(s, k, em);
}

int s3_find_keys(struct s3 *s, struct errmsg *em)
{
    const struct aws_setting none = {};
    struct aws_profile profile;
    struct aws_profile_keys keys;
    int rc;

    if (variable(s, "AWS_ACCESS_KEY_ID") != nullptr) {
        keys.id = variable_or(s, "AWS_ACCESS_KEY_ID", none);
        keys.secret = variable_or(s, "AWS_SECRET_ACCESS_KEY", none);
        keys.token = variable_or(s, "AWS_SESSION_TOKEN", none);
        return take_settings(s, &keys, em);
    }
    if (variable(s, TOKEN_FILE) != nullptr) {
        return maybe_log_in(s, assume_role, em);
    }
    /* Read the files each time, because other programs renew the keys. */
    if (read_profile(s, &profile, em) < 0 ||
        aws_profile_keys(&profile, &keys, em) < 0) {
        rc = -EACCES;
    } else if (keys.id.value == nullptr && variable(s, AGENT_URI) != nullptr) {
        rc = maybe_log_in(s, log_in_at_agent, em);
    } else {
        rc = take_settings(s, &keys, em);
    }
    aws_profile_release(&profile);
    return rc;
}
