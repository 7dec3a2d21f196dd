/* Finds the endpoint and the credentials for a bucket. We use the same
 * variables and files as the AWS CLI (docs/backup.md).
 *
 * We only ask a credential service if a setting names it. Unlike the CLI, we
 * therefore never fall back to the instance metadata service. */

#include <errno.h>

#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/depot/s3_client.h"
#include "src/server/flag.h"
#include "src/server/text_file.h"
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

    return value == NULL || value[0] == '\0' ? NULL : value;
}

static const char *either(const char *first, const char *second)
{
    return first != NULL ? first : second;
}

/* Copy `v` without its leading and trailing white space. Returns NULL if
 * nothing is left. */
static char *copy_trimmed(struct bytes v)
{
    while (v.len > 0 && v.data[v.len - 1] <= ' ') {
        v.len--;
    }
    v = text_trim(v);
    return v.len == 0 ? NULL : xasprintf("%.*s", (int)v.len, v.data);
}

static char *copy_variable(const struct s3 *s, const char *name)
{
    return copy_trimmed(text_bytes(either(variable(s, name), "")));
}

/* Return the name of the variable that selects the profile. */
static const char *profile_variable(const struct s3 *s)
{
    return variable(s, "AWS_PROFILE") != NULL ? "AWS_PROFILE"
                                              : "AWS_DEFAULT_PROFILE";
}

static const char *profile_name(const struct s3 *s)
{
    return either(variable(s, profile_variable(s)), "default");
}

/* Read our profile from ~/.aws/NAME, or from the file that `path_variable`
 * names. We append its settings to `out` as "key:value" lines, for s3_field.
 * Returns how many sections matched the profile. A missing file counts as
 * empty. */
static int read_profile(const struct s3 *s, const char *path_variable,
                        const char *name, struct buf *out, struct errmsg *em)
{
    const char *profile = profile_name(s);
    const char *given = variable(s, path_variable);
    char *path =
        given != NULL
            ? xstrdup(given)
            : xasprintf("%s/.aws/%s", either(variable(s, "HOME"), ""), name);
    int n_sections = 0;
    uint8_t *data = NULL;
    size_t len = 0;
    struct buf text = {0};
    bool is_inside = false;
    enum vfs_kind kind;
    int rc = vfs_read_file(s->fs, path, MiB, &data, &len, em);

    buf_append(&text, data, len);
    /* A service often may not enter its home directory, so we treat that like a
     * missing file. */
    if (rc == 0 || rc == -ENOENT ||
        (given == NULL && vfs_stat(s->fs, path, &kind) < 0)) {
        rc = text_file_decode(path, &text, em);
    }
    for (struct bytes rest = buf_bytes(&text); rest.len > 0;) {
        struct bytes line = text_cut(&rest, '\n');

        if (text_starts_with(line, "[")) {
            (void)text_cut(&line,
                           text_starts_with(line, "[profile ") ? ' ' : '[');
            is_inside = text_is(text_trim(text_cut(&line, ']')), profile);
            n_sections += is_inside;
        } else if (is_inside) {
            struct bytes key = text_trim(text_cut(&line, '='));

            buf_append(out, key.data, key.len);
            buf_append_byte(out, ':');
            buf_append(out, line.data, line.len);
            buf_append_byte(out, '\n');
        }
    }
    xfree(data);
    xfree(path);
    buf_release(&text);
    return rc < 0 ? rc : n_sections;
}

/* Read our profile from the credentials file and the config file. A named
 * profile must exist, even if the keys come from variables. Otherwise a typo
 * would send the data to the default endpoint. */
static int read_profiles(const struct s3 *s, struct buf *out, struct errmsg *em)
{
    *out = (struct buf){0};
    int in_credentials =
        read_profile(s, "AWS_SHARED_CREDENTIALS_FILE", "credentials", out, em);

    if (in_credentials < 0) {
        return in_credentials;
    }
    int in_config = read_profile(s, "AWS_CONFIG_FILE", "config", out, em);

    if (in_config < 0) {
        return in_config;
    }
    if (in_credentials + in_config == 0 &&
        strcmp(profile_name(s), "default") != 0) {
        return errmsg_text(
            em, ERR_INVALID,
            "%s=%s: there is no such profile in %s or %s: correct or unset the "
            "variable",
            profile_variable(s), profile_name(s),
            either(variable(s, "AWS_CONFIG_FILE"), "~/.aws/config"),
            either(variable(s, "AWS_SHARED_CREDENTIALS_FILE"),
                   "~/.aws/credentials"));
    }
    return 0;
}

/* Return a copy of `value`. If that is NULL, use the setting `key` from the
 * profile instead. Returns NULL if the result is empty. */
static char *setting(const char *value, const struct buf *profile,
                     const char *key)
{
    return copy_trimmed(value != NULL ? text_bytes(value)
                                      : s3_field(buf_bytes(profile), key));
}

/* --- values in quotes --- */

/* Like the AWS CLI, we do not strip quotes from a value. If we sent such a
 * value, the server would only say that the key or region is wrong. So we check
 * for quotes ourselves, and give a clear error. */

static bool is_in_quotes(struct bytes value)
{
    char *text = copy_trimmed(value);
    bool is = text != NULL && flag_is_quoted(text);

    xfree(text);
    return is;
}

static int check_variable_quotes(const struct s3 *s, const char *name,
                                 struct errmsg *em)
{
    if (!is_in_quotes(text_bytes(either(variable(s, name), "")))) {
        return 0;
    }
    return errmsg_text(em, ERR_INVALID,
                       "the value of %s has quotes around it: remove them",
                       name);
}

static int check_profile_quotes(const struct s3 *s, const struct buf *profile,
                                const char *key, struct errmsg *em)
{
    if (!is_in_quotes(s3_field(buf_bytes(profile), key))) {
        return 0;
    }
    return errmsg_text(
        em, ERR_INVALID,
        "the value of %s has quotes around it: remove them from the profile %s "
        "in %s or %s",
        key, profile_name(s),
        either(variable(s, "AWS_SHARED_CREDENTIALS_FILE"),
               "~/.aws/credentials"),
        either(variable(s, "AWS_CONFIG_FILE"), "~/.aws/config"));
}

/* Refuse endpoint settings that are in quotes. Other programs share these
 * files, so we check only the values that we will use. */
static int check_endpoint_quotes(const struct s3 *s, const struct buf *profile,
                                 struct errmsg *em)
{
    static const struct {
        const char *variable;
        const char *fallback; /* another variable */
        const char *key;
    } settings[] = {
        {"AWS_REGION", "AWS_DEFAULT_REGION", "region"},
        {"AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL", "endpoint_url"},
        {"AWS_S3_ADDRESSING_STYLE", NULL, "addressing_style"},
        {"AWS_CA_BUNDLE", NULL, "ca_bundle"},
    };
    int rc = 0;

    for (size_t i = 0; i < ARRAY_LEN(settings) && rc == 0; i++) {
        const char *name = settings[i].variable;

        if (variable(s, name) == NULL) {
            name = either(settings[i].fallback, name);
        }
        rc = variable(s, name) != NULL
                 ? check_variable_quotes(s, name, em)
                 : check_profile_quotes(s, profile, settings[i].key, em);
    }
    return rc;
}

/* Refuse credentials that are in quotes. We check the profile, or the variables
 * if `profile` is NULL. */
static int check_key_quotes(const struct s3 *s, const struct buf *profile,
                            struct errmsg *em)
{
    static const char *const names[][2] = {
        {"AWS_ACCESS_KEY_ID", "aws_access_key_id"},
        {"AWS_SECRET_ACCESS_KEY", "aws_secret_access_key"},
        {"AWS_SESSION_TOKEN", "aws_session_token"},
    };
    int rc = 0;

    for (size_t i = 0; i < ARRAY_LEN(names) && rc == 0; i++) {
        rc = profile == NULL
                 ? check_variable_quotes(s, names[i][0], em)
                 : check_profile_quotes(s, profile, names[i][1], em);
    }
    return rc;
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
        addr_parse_url((struct bytes){url.data, len}, out, NULL) == 0 ||
        addr_parse_url(text_bytes(with_port), out, NULL) == 0;

    xfree(with_port);
    *path = (struct bytes){url.data + len, url.len - len};
    path->len -= path->len > 0 && path->data[path->len - 1] == '/';
    return is_valid && !out->is_unix;
}

/* Work out the endpoint for S3, or for STS if `bucket` is "". Our error message
 * omits the URL, because it may contain a password. */
static int set_endpoint(const struct s3 *s, const struct buf *profile,
                        const char *bucket, struct s3_endpoint *out,
                        struct errmsg *em)
{
    bool is_s3 = bucket[0] != '\0';
    const char *own =
        variable(s, is_s3 ? "AWS_ENDPOINT_URL_S3" : "AWS_ENDPOINT_URL_STS");
    char *url = setting(either(own, variable(s, "AWS_ENDPOINT_URL")), profile,
                        "endpoint_url");
    char *style = setting(variable(s, "AWS_S3_ADDRESSING_STYLE"), profile,
                          "addressing_style");
    /* Decide whether the bucket name goes into the host name. By default we do
     * that only for AWS, and not for a name with dots, which AWS's certificates
     * do not cover. */
    bool is_in_host =
        is_s3 &&
        (style != NULL && strcmp(style, "auto") != 0
             ? strcmp(style, "virtual") == 0
             : url == NULL && bucket[strspn(bucket, NAME_CHARS)] == '\0');
    struct bytes path;

    /* A profile with a "services" setting may define its endpoint in a section
     * that we do not read. We must not send its data to AWS instead, so we fail
     * with an invalid URL. */
    if (url == NULL && s3_field(buf_bytes(profile), "services").len > 0) {
        url = xstrdup("");
    } else if (url == NULL) {
        url = xasprintf("https://%s.%s.amazonaws.com%s", is_s3 ? "s3" : "sts",
                        s->region,
                        strncmp(s->region, "cn-", 3) == 0 ? ".cn" : "");
    }
    bool is_valid = s3_parse_url(text_bytes(url), &out->addr, &path) &&
                    strpbrk(url, "?# \r\n") == NULL;
    if (is_valid && is_in_host) {
        struct addr a = out->addr;

        is_valid = snprintf(out->addr.host, ADDR_HOST_MAX, "%s.%s", bucket,
                            a.host) < ADDR_HOST_MAX;
        bucket = "";
    }
    out->path = xasprintf("%.*s%s%s", (int)path.len, path.data,
                          bucket[0] != '\0' ? "/" : "", bucket);
    xfree(url);
    xfree(style);
    return is_valid ? 0
                    : errmsg_text(em, ERR_INVALID,
                                  "set AWS_ENDPOINT_URL to a URL of the form "
                                  "https://HOST[:PORT]");
}

int s3_configure(struct s3 *s, const char *url, struct errmsg *em)
{
    const char *name = strncmp(url, "s3://", 5) == 0 ? url + 5 : "";
    int len = (int)strspn(name, NAME_CHARS "._ABCDEFGHIJKLMNOPQRSTUVWXYZ");
    struct buf profile;

    s->prefix =
        name[len] == '/' ? xasprintf("%s/", name + len + 1) : xstrdup("");
    char *path = xasprintf("/%.*s/%s", len, name, s->prefix);
    bool is_valid = (name[len] == '/' || name[len] == '\0') &&
                    strpbrk(name, "?\r\n") == NULL &&
                    strstr(path, "//") == NULL && strstr(path, "/./") == NULL &&
                    strstr(path, "/../") == NULL;

    xfree(path);
    /* The URL may contain keys, so we leave it out of the message. */
    if (!is_valid) {
        return errmsg_text(em, ERR_INVALID,
                           "the URL is not of the form s3://BUCKET/PREFIX: set "
                           "keys and endpoint with variables such as "
                           "AWS_ACCESS_KEY_ID and AWS_ENDPOINT_URL");
    }
    char *bucket = xasprintf("%.*s", len, name);
    int rc = read_profiles(s, &profile, em);

    rc = rc < 0 ? rc : check_endpoint_quotes(s, &profile, em);
    buf_append_str(&profile, "region: us-east-1\n"); /* the default */
    s->region = setting(
        either(variable(s, "AWS_REGION"), variable(s, "AWS_DEFAULT_REGION")),
        &profile, "region");
    s->ca_file = setting(variable(s, "AWS_CA_BUNDLE"), &profile, "ca_bundle");
    if (rc == 0 &&
        (s->region == NULL || strpbrk(s->region, "/.:@ ,\r\n") != NULL)) {
        rc = errmsg_text(em, ERR_INVALID,
                         "AWS_REGION is not the name of a region");
    }
    rc = rc < 0 ? rc : set_endpoint(s, &profile, bucket, &s->bucket, em);
    if (rc == 0 && variable(s, TOKEN_FILE) != NULL) {
        rc = set_endpoint(s, &profile, "", &s->sts, em);
    }
    buf_release(&profile);
    xfree(bucket);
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
        strpbrk(k.id, "\r\n") != NULL ||
        strpbrk(either(k.token, ""), "\r\n") != NULL) {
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

    *out = NULL;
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
    struct buf body = {0};
    const char *session = variable(s, "AWS_ROLE_SESSION_NAME");
    char *token;
    int rc = read_token(s, TOKEN_FILE, &token, em);

    if (rc < 0) {
        return rc;
    }
    char *target = xasprintf("%s/", s->sts.path);

    buf_append_str(&body,
                   "Action=AssumeRoleWithWebIdentity&Version=2011-06-15");
    if (variable(s, "AWS_ROLE_ARN") != NULL) { /* MinIO needs no role */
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
    buf_release(&body);
    xfree(target);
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
    char **field = NULL;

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
    if (field != NULL && *field == NULL && m->is_string) {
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
    if (take_keys(s, a.keys, NULL) < 0) {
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
        strpbrk(url, " \r\n") != NULL) {
        return errmsg_text(
            em, -EACCES, "set it to a URL of the form http://HOST[:PORT]/PATH");
    }
    if (token != NULL && strpbrk(token, "\r\n") != NULL) {
        return errmsg_text(em, -EACCES, "the token has more than one line");
    }
    char *fields =
        token == NULL ? xstrdup("") : xasprintf("Authorization: %s\r\n", token);

    x.target = path.len == 0 ? "/" : (const char *)path.data;
    x.fields = fields;
    int rc = s3_transmit(s, x, em);

    xfree(fields);
    return rc;
}

/* Log in at the agent [AWS SDKs and Tools, Container credential provider]. */
static int log_in_at_agent(struct s3 *s, struct errmsg *em)
{
    char *token;
    int rc = 0;

    if (variable(s, AGENT_TOKEN_FILE) != NULL) {
        rc = read_token(s, AGENT_TOKEN_FILE, &token, em);
    } else {
        token = copy_variable(s, AGENT_TOKEN);
    }
    rc = rc < 0 ? rc : call_agent(s, token, em);
    rc = rc < 0 ? rc : take_agent_keys(s, em);
    xfree(token);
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

int s3_find_keys(struct s3 *s, struct errmsg *em)
{
    struct buf profile;
    struct s3_keys k;

    if (variable(s, "AWS_ACCESS_KEY_ID") != NULL) {
        if (check_key_quotes(s, NULL, em) < 0) {
            return -EACCES;
        }
        k = (struct s3_keys){copy_variable(s, "AWS_ACCESS_KEY_ID"),
                             copy_variable(s, "AWS_SECRET_ACCESS_KEY"),
                             copy_variable(s, "AWS_SESSION_TOKEN")};
        return take_keys(s, k, em);
    }
    if (variable(s, TOKEN_FILE) != NULL) {
        return maybe_log_in(s, assume_role, em);
    }
    /* Read the files each time, because other programs renew the keys. */
    if (read_profiles(s, &profile, em) < 0 ||
        check_key_quotes(s, &profile, em) < 0) {
        buf_release(&profile);
        return -EACCES;
    }
    k = (struct s3_keys){setting(NULL, &profile, "aws_access_key_id"),
                         setting(NULL, &profile, "aws_secret_access_key"),
                         setting(NULL, &profile, "aws_session_token")};
    buf_release(&profile);
    if (k.id == NULL && variable(s, AGENT_URI) != NULL) {
        s3_keys_release(&k);
        return maybe_log_in(s, log_in_at_agent, em);
    }
    return take_keys(s, k, em);
}
