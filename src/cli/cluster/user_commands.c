/* `raftexample user add` and `raftexample user remove`.
 *
 * We sign a user's certificate here, with the cluster's secret, so its key
 * never travels. The cluster only learns the fingerprint. One request creates
 * the user, sets its rights and records the login, so the command can be
 * repeated wherever it was interrupted. */

#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>
#include <time.h>
#include <uv.h>

#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/base/json.h"
#include "src/base/text.h"
#include "src/cli/cluster/user_files.h"
#include "src/cli/cluster/user_members.h"
#include "src/cli/commands.h"
#include "src/cli/terminal.h"
#include "src/client/cluster_calls.h"
#include "src/client/json_field.h"
#include "src/kv/kvstore.h"
#include "src/kv/users.h"
#include "src/modules/tls/pem_text.h"
#include "src/modules/tls/secret.h"
#include "src/modules/tls/tls.h"
#include "src/os/private_stdout.h"
#include "src/os/time_text.h"
#include "src/server/text_file.h"

#define DAY_S      (UINT64_C(24) * 60 * 60)
#define LIFETIME_S (365 * DAY_S)

#define PASSWORD_BYTES 16

static_assert(4 * COMMAND_PREFIXES_MAX <= AUTH_PERMISSIONS_MAX,
              "each prefix of --read and --write can take two permissions");

/* A login that we are creating. */
struct adding {
    const struct command_line *c;
    const char *name;
    struct text_set urls;
    struct buf cas;     /* what clients must trust, in PEM form */
    struct buf request; /* AuthLoginAddRequest, in JSON */
    struct user_file ca;
    struct user_file own; /* NAME.pem, or the CA for browsers */
    uint64_t end_s;
    char password[2 * PASSWORD_BYTES + 1];
};

/* Return the secret with which we have logged in. It is valid until our next
 * request. */
static const struct secret *secret_of(const struct adding *a)
{
    return tls_secret(*a->c->to.loaded);
}

/* Send a change of users. If the member refuses it, *why says for which
 * reason. */
static int post(const struct command_line *c, const char *target,
                struct buf *body, enum refusal *why, struct errmsg *em)
{
    const struct http_call call = {
        .method = "POST", .target = target, .body = buf_cstr(body)};
    struct http_answer a;
    int rc = cluster_call(&c->to, &call, &a, em);

    if (rc == 0 && json_field(buf_bytes(&a.body), "header").len == 0) {
        rc = errmsg_text(em, ERR_MALFORMED, CLUSTER_NOT_A_MEMBER, c->to.url);
    }
    *why = a.refusal;
    http_answer_release(&a);
    return rc;
}

/* --- checking the arguments of user add --- */

static bool is_safe_file_name(const char *name)
{
    for (const char *p = name; *p != '\0'; p++) {
        if (!isalnum((unsigned char)*p) && strchr("._-@", *p) == NULL) {
            return false;
        }
    }
    return isalnum((unsigned char)name[0]) && strlen(name) <= SECRET_NAME_MAX;
}

/* Some file systems ignore the case of names, so we do too. */
static int check_name(const char *name, struct errmsg *em)
{
    struct bytes given = text_bytes(name);

    if (!is_safe_file_name(name)) {
        return errmsg_text(em, ERR_USAGE,
                           "a user's name is also that of its file: begin with "
                           "a letter or digit, and use at most %d letters, "
                           "digits and . _ - @",
                           SECRET_NAME_MAX);
    }
    if (text_alike(given, ROOT_NAME)) {
        return errmsg_text(em, ERR_USAGE,
                           "root is whoever has the secret: choose another "
                           "name, and add --admin");
    }
    if (text_alike(given, "ca") || text_alike(given, "browser-ca")) {
        return errmsg_text(em, ERR_USAGE,
                           "%s.pem is the file of the CA: choose another name",
                           name);
    }
    return 0;
}

static int check_prefixes(const struct prefix_list *list, struct errmsg *em)
{
    for (size_t i = 0; i < list->n; i++) {
        const char *prefix = list->items[i];
        const char *star = strchr(prefix, '*');

        if (star != NULL && star[1] != '\0') {
            return errmsg_text(em, ERR_USAGE,
                               "%s: a * can only be at the end of a prefix",
                               prefix);
        }
        if (prefix[0] == '-' || strstr(prefix, ",/") != NULL) {
            return errmsg_text(em, ERR_USAGE,
                               "%s: write one prefix, such as /shop/, after "
                               "each --read and --write",
                               prefix);
        }
    }
    return 0;
}

static int check_arguments(const struct command_line *c, struct errmsg *em)
{
    int rc = check_name(c->words[1], em);

    if (rc == 0 && c->to.tls.secret == NULL) {
        return errmsg_text(em, ERR_USAGE,
                           "this command signs with the cluster's secret: set "
                           "RAFTEXAMPLE_SECRET or --secret to its file");
    }
    if (rc == 0 && c->admin && c->reads.n + c->writes.n > 0) {
        return errmsg_text(em, ERR_USAGE,
                           "--admin allows all keys: leave out either it, or "
                           "--read and --write");
    }
    if (rc == 0 && c->password && c->lifetime_s != 0) {
        return errmsg_text(em, ERR_USAGE,
                           "a password does not expire: leave out --for, and "
                           "end it with raftexample user remove");
    }
    rc = rc < 0 ? rc : check_prefixes(&c->reads, em);
    return rc < 0 ? rc : check_prefixes(&c->writes, em);
}

/* --- the user's rights --- */

static void put_permission(struct buf *b, const char *type, struct bytes key,
                           struct bytes end)
{
    buf_printf(b, "%s{\"permType\":\"%s\"",
               b->data[b->len - 1] == '[' ? "" : ",", type);
    json_field_put_base64(b, ",", "key", key);
    json_field_put_base64(b, ",", "range_end", end);
    buf_append_byte(b, '}');
}

static void put_all_below(struct buf *b, const char *type, struct bytes prefix)
{
    static const struct bytes lowest = {(const uint8_t *)"", 1};
    struct buf end = {0};

    put_permission(b, type, prefix.len == 0 ? lowest : prefix,
                   key_end_of_prefix(&end, prefix));
    buf_release(&end);
}

/* /web stands for the key /web and the folder /web/, so that it does not open
 * /webhooks. Whoever wants that writes a * at the end. */
static void put_prefix(struct buf *b, const char *type, const char *prefix)
{
    struct bytes key = text_bytes(prefix);

    if (text_ends_in(prefix, "*")) {
        put_all_below(b, type, (struct bytes){key.data, key.len - 1});
    } else if (text_ends_in(prefix, "/")) {
        put_all_below(b, type, key);
    } else {
        char *folder = xasprintf("%s/", prefix);

        put_permission(b, type, key, text_bytes(""));
        put_all_below(b, type, text_bytes(folder));
        xfree(folder);
    }
}

static void put_rights(struct buf *b, const struct command_line *c)
{
    buf_printf(b, ",\"admin\":%s,\"permissions\":[",
               c->admin ? "true" : "false");
    for (size_t i = 0; i < c->reads.n; i++) {
        put_prefix(b, "READ", c->reads.items[i]);
    }
    for (size_t i = 0; i < c->writes.n; i++) {
        put_prefix(b, "READWRITE", c->writes.items[i]);
    }
    buf_append_byte(b, ']');
}

/* --- the two kinds of login --- */

/* A node can have the secret and still present a certificate of another CA. Our
 * --cacert then has that CA, and the user needs it too. */
static int collect_cas(struct adding *a, struct errmsg *em)
{
    const char *path = a->c->to.tls.ca;
    struct pem_summary given;
    struct buf text = {0};
    int rc = path == NULL ? 0 : text_file_read_raw(path, MiB, &text, em);

    pem_summarize(buf_bytes(&text), &given);
    secret_put_cas(secret_of(a), &a->cas);
    if (!user_file_has_ca(&given, secret_of(a))) {
        buf_append(&a->cas, given.cas.data, given.cas.len);
    }
    pem_summary_release(&given);
    buf_release(&text);
    return rc;
}

static void put_login_head(const struct adding *a, struct buf *text)
{
    char end[TIME_TEXT_SIZE];

    time_text_print((int64_t)a->end_s, end);
    buf_printf(text,
               "# The login of %s to a raftexample cluster, valid until %s.\n"
               "# Keep it private, and set RAFTEXAMPLE_LOGIN to its path.\n",
               a->name, end);
    for (size_t i = 0; i < a->urls.n; i++) {
        buf_printf(text, LOGIN_FILE_URL " %s\n", a->urls.items[i]);
    }
}

static int prepare_certificate(struct adding *a, struct errmsg *em)
{
    uint64_t now_s = (uint64_t)time(NULL);
    const struct secret_holder holder = {
        .kind = CERTIFIED_USER,
        .name = a->name,
        .begin_s = now_s - min_u64(now_s, DAY_S), /* clocks may be behind */
        .end_s = now_s + (a->c->lifetime_s ? a->c->lifetime_s : LIFETIME_S),
    };
    uint8_t fingerprint[CERTIFIED_FINGERPRINT];
    char *path = xasprintf("%s.pem", a->name);
    struct buf text = {0};

    a->end_s = holder.end_s;
    put_login_head(a, &text);
    secret_issue(secret_of(a), &holder, &text, fingerprint);
    buf_append(&text, a->cas.data, a->cas.len);
    json_field_put_base64(&a->request, ",", "fingerprint",
                          (struct bytes){fingerprint, sizeof(fingerprint)});
    buf_printf(&a->request,
               ",\"issuer\":\"%s\",\"issued\":%" PRIu64 ",\"end\":%" PRIu64,
               secret_ca_name(secret_of(a), 0), now_s, a->end_s);
    int rc =
        user_file_prepare(&a->own, path, buf_bytes(&text), secret_of(a), em);

    buf_release(&text);
    xfree(path);
    return rc;
}

/* A browser trusts a CA for all sites. So it gets a copy that is valid only for
 * the members, or else the secret would allow attacks on any site. */
static int prepare_browser_ca(struct adding *a, struct errmsg *em)
{
    struct text_set hosts = {0};
    struct buf text = {0};
    int rc = user_members_hosts(a->c, &hosts, em);

    if (rc == 0) {
        secret_put_limited_cas(secret_of(a), (const char *const *)hosts.items,
                               hosts.n, &text);
        rc = user_file_prepare(&a->own, USER_FILE_BROWSER_CA, buf_bytes(&text),
                               secret_of(a), em);
    }
    text_set_release(&hosts);
    buf_release(&text);
    return rc;
}

static int prepare_password(struct adding *a, struct errmsg *em)
{
    uint8_t bytes[PASSWORD_BYTES];
    int rc = uv_random(NULL, NULL, bytes, sizeof(bytes), 0, NULL);

    if (rc < 0) {
        return errmsg_set(em, rc, "make a random password");
    }
    for (size_t i = 0; i < sizeof(bytes); i++) {
        (void)snprintf(a->password + 2 * i, 3, "%02x", bytes[i]);
    }
    buf_printf(&a->request, ",\"password\":\"%s\"", a->password);
    return prepare_browser_ca(a, em);
}

/* --- user add --- */

/* Build the request, and write the files under temporary names. */
static int prepare(struct adding *a, struct errmsg *em)
{
    int rc = user_members_urls(a->c, &a->urls, em);

    if (rc == 0 && secret_of(a) == NULL) {
        return errmsg_text(em, ERR_USAGE,
                           "%s: the secret only logs in over TLS: start the "
                           "nodes with --secret, and use https://",
                           a->c->to.url);
    }
    rc = rc < 0 ? rc : collect_cas(a, em);
    if (rc < 0) {
        return rc;
    }
    buf_printf(&a->request, "{\"name\":\"%s\"", a->name);
    put_rights(&a->request, a->c);
    rc = a->c->password ? prepare_password(a, em) : prepare_certificate(a, em);
    buf_append_byte(&a->request, '}');
    return rc < 0 ? rc
                  : user_file_prepare(&a->ca, USER_FILE_CA, buf_bytes(&a->cas),
                                      secret_of(a), em);
}

static int record(struct adding *a, struct errmsg *em)
{
    enum refusal why;
    int rc = post(a->c, "/v3/auth/login/add", &a->request, &why, em);

    if (why == REFUSAL_NO_USER) {
        return errmsg_text(em, ERR_USAGE,
                           "%s is a new user, and needs rights: add --read "
                           "PREFIX, --write PREFIX or --admin",
                           a->name);
    }
    return cluster_was_interrupted(rc)
               ? errmsg_add_advice(em, rc, "; repeat the command")
               : rc;
}

/* Returns false if we cannot find out. */
static bool are_users_off(const struct command_line *c)
{
    Etcd__AuthStatusResponse *status;
    bool are_off = cluster_post(&c->to, "/v3/auth/status", "{}",
                                &etcd__auth_status_response__descriptor,
                                &status, NULL) == 0 &&
                   !status->enabled;

    cluster_free(status);
    return are_off;
}

/* Passwords are only checked while users are enabled. */
static void warn_that_users_are_off(void)
{
    log_warn(&command_logger,
             "users are not enabled yet, so passwords do not work, and a "
             "member with --insecure needs no login: users are enabled "
             "when all members run without --insecure and --client-ca");
}

static const char *verb_for(const struct user_file *f)
{
    return f->replaces ? "replaced" : "wrote";
}

static void report(const struct adding *a)
{
    char end[TIME_TEXT_SIZE];

    if (a->c->password) {
        (void)printf("user: %s\npassword: %s\n", a->name, a->password);
        (void)printf("%s %s: import it into the browser, and open %s/\n",
                     verb_for(&a->own), a->own.path,
                     a->urls.n > 0 ? a->urls.items[0] : a->c->to.url);
    } else {
        time_text_print((int64_t)a->end_s, end);
        (void)printf("%s %s: the login of %s, valid until %s; use it with "
                     "RAFTEXAMPLE_LOGIN=%s\n",
                     verb_for(&a->own), a->own.path, a->name, end, a->own.path);
    }
    if (!a->ca.is_current) {
        (void)printf("%s %s: the CA for other programs, such as curl\n",
                     verb_for(&a->ca), a->ca.path);
    }
    if (!a->c->password && a->own.replaces) {
        (void)printf("older logins work until they expire; to end them, run "
                     "raftexample user remove %s --old\n",
                     a->name);
    }
}

int user_add(const struct command_line *c, struct errmsg *em)
{
    struct adding a = {.c = c, .name = c->words[1]};
    int rc = check_arguments(c, em);

    if (rc == 0 && c->password) {
        rc = private_stdout_ensure(em);
    }
    rc = rc < 0 ? rc : prepare(&a, em);
    rc = rc < 0 ? rc : record(&a, em);
    /* We ask now, while we still have our connection to this member. */
    bool needs_warning = rc == 0 && are_users_off(c);

    if (rc == 0) {
        /* A running program may pick up the file at once. */
        user_members_await(c, &a.urls);
        rc = user_file_install(&a.ca, em);
    }
    rc = rc < 0 ? rc : user_file_install(&a.own, em);
    if (rc == 0) {
        report(&a);
    }
    if (rc == 0 && needs_warning) {
        warn_that_users_are_off();
    }
    user_file_release(&a.own);
    user_file_release(&a.ca);
    buf_release(&a.request);
    buf_release(&a.cas);
    text_set_release(&a.urls);
    return rc;
}

/* --- user remove --- */

/* Send a request whose only field is a name. */
static int post_name(const struct command_line *c, const char *target,
                     const char *field, const char *name, enum refusal *why,
                     struct errmsg *em)
{
    struct buf body = {0};

    buf_printf(&body, "{\"%s\":", field);
    (void)json_put_text(&body, name);
    buf_append_byte(&body, '}');
    int rc = post(c, target, &body, why, em);

    buf_release(&body);
    return rc;
}

/* A user only has a role of its own if it was given --read or --write. */
static int delete_own_role(const struct command_line *c, struct errmsg *em)
{
    char *role = xasprintf(OWN_ROLE_PREFIX "%s", c->words[1]);
    enum refusal why;
    int rc = post_name(c, "/v3/auth/role/delete", "role", role, &why, em);

    xfree(role);
    return why == REFUSAL_NO_ROLE ? 0 : rc;
}

/* We delete the role first. If we are interrupted, the user is left without
 * rights, and the command can be repeated. */
static int remove_logins(const struct command_line *c, struct errmsg *em)
{
    const char *target = c->old ? "/v3/auth/login/end" : "/v3/auth/user/delete";
    enum refusal why = REFUSAL_OTHER;
    int rc = c->old ? 0 : delete_own_role(c, em);

    rc = rc < 0 ? rc : post_name(c, target, "name", c->words[1], &why, em);
    if (why == REFUSAL_NO_USER) {
        return errmsg_text(em, ERR_NOT_FOUND,
                           "there is no user %s: raftexample rights lists the "
                           "users",
                           c->words[1]);
    }
    return rc;
}

int user_remove(const struct command_line *c, struct errmsg *em)
{
    const char *name = c->words[1];
    struct text_set urls = {0};

    if (strcmp(name, ROOT_NAME) == 0) {
        return errmsg_text(em, ERR_USAGE,
                           "root is whoever has the secret: to lock somebody "
                           "out, replace the secret");
    }
    int rc = user_members_urls(c, &urls, em);

    rc = rc < 0 ? rc : remove_logins(c, em);
    if (rc == 0) {
        user_members_await(c, &urls);
        (void)printf("user %s %s\n", name,
                     c->old ? "has only its newest login file now"
                            : "is removed, and its logins have ended");
    }
    text_set_release(&urls);
    return rc;
}
