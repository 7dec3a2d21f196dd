/* `raftexample user add` creates a user, or gives one another login.
 *
 * We sign a user's certificate here, with the cluster's secret, so its key
 * never travels. The cluster only learns the fingerprint. One request creates
 * the user, sets its rights and records the login, so the command can be
 * repeated wherever it was interrupted. It never changes what the user's other
 * logins may do. */

#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/stat.h>
#include <time.h>
#include <uv.h>

#include "src/backup/temp_file.h"
#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/base/json_field.h"
#include "src/base/text.h"
#include "src/cli/cluster/rights.h"
#include "src/cli/cluster/user_calls.h"
#include "src/cli/cluster/user_members.h"
#include "src/cli/cluster/user_rights.h"
#include "src/cli/commands.h"
#include "src/cli/terminal.h"
#include "src/client/cluster_calls.h"
#include "src/modules/tls/pem_text.h"
#include "src/modules/tls/secret.h"
#include "src/modules/tls/tls.h"
#include "src/os/private_stdout.h"
#include "src/os/time_text.h"
#include "src/os/vfs.h"
#include "src/server/text_file.h"

#define PASSWORD_BYTES 16

#define USER_FILE_CA         "ca.pem"
#define USER_FILE_BROWSER_CA "browser-ca.pem"

/* Initialize this with {}, and release it with user_file_release. */
struct user_file {
    char *path;      /* owned */
    char *temporary; /* owned; NULL unless the file is ready to be installed */
    bool replaces;   /* an earlier version is at `path` */
    bool is_current; /* `path` is ca.pem, and already has the right CAs */
};

static_assert(4 * COMMAND_PREFIXES_MAX <= AUTH_PERMISSIONS_MAX,
              "each prefix of --read and --write can take two permissions");

/* A login that we are creating. */
struct adding {
    const struct command_line *c;
    const char *name;
    struct user_rights named; /* by the flags */
    struct user_members members;
    struct user_logins earlier;
    struct buf own_cas; /* CAs that do not come from the secret, in PEM form */
    struct buf request; /* AuthLoginAddRequest, in JSON */
    struct user_file ca;
    struct user_file own; /* NAME.pem, or the CA for browsers */
    struct user_file_id id;
    uint64_t end_s;
    char password[2 * PASSWORD_BYTES + 1];
};

/* Return the secret with which we have logged in. It is valid until our next
 * request. */
static const struct secret *secret_of(const struct adding *a)
{
    return tls_secret(*a->c->to.loaded);
}

/* --- checking the arguments of user add --- */

static bool is_safe_file_name(const char *name)
{
    for (const char *p = name; *p != '\0'; p++) {
        if (!isalnum((unsigned char)*p) && strchr("._-@", *p) == nullptr) {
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

static int check_arguments(const struct command_line *c, struct errmsg *em)
{
    int rc = check_name(c->words[1], em);

    if (rc == 0 && c->to.tls.secret == nullptr) {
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
    return rc < 0 ? rc : user_rights_check_flags(c, true, em);
}

/* --- the user's rights --- */

static void put_rights(struct buf *b, const struct user_rights *r)
{
    buf_printf(b, ",\"admin\":%s,\"permissions\":[",
               r->is_admin ? "true" : "false");
    for (size_t i = 0; i < r->own->n; i++) {
        buf_append_str(b, i == 0 ? "" : ",");
        user_rights_put_json(b, &r->own->permissions[i]);
    }
    buf_append_byte(b, ']');
}

/* Append the command `user verb` for those of `rights` that `others` lacks,
 * as a line of a choice. Appends nothing if there are none. */
static void put_change(struct buf *b, const struct adding *a, const char *verb,
                       const struct user_rights *rights,
                       const struct user_rights *others)
{
    size_t line = b->len;

    buf_append_str(b, "\n ");
    user_put_command(b, a->c, verb, a->name);
    size_t flags = b->len;

    user_rights_put_flags(b, rights, others);
    if (b->len == flags) {
        b->len = line;
    }
}

/* Append the command that was typed, for the user `name`. */
static void put_add(struct buf *b, const struct adding *a, const char *name)
{
    buf_append_str(b, "\n ");
    user_put_command(b, a->c, "add", name);
    buf_append_str(b, a->c->password ? " --password" : "");
    login_file_put_lifetime(b, a->c->lifetime_s);
}

/* Return a name such as "shop-2" that no user has. The caller must free it. */
static char *find_free_name(const struct adding *a)
{
    for (unsigned n = 2;; n++) {
        AUTO_FREE char *suffix = xasprintf("-%u", n);
        char *name = xasprintf("%.*s%s", SECRET_NAME_MAX - (int)strlen(suffix),
                               a->name, suffix);
        struct user_logins logins;
        struct errmsg em;

        if (rights_read_logins(&a->c->to, name, &logins, &em) < 0 ||
            !logins.exists) {
            return name;
        }
        xfree(name);
    }
}

/* Append the choices that change the rights `held`. */
static void put_changes(struct buf *b, const struct adding *a,
                        const struct user_rights *held,
                        const struct user_rights *none)
{
    AUTO_BUF grant = {};
    AUTO_BUF revoke = {};

    put_change(&grant, a, "grant", &a->named, none);
    put_change(&revoke, a, "revoke", held, &a->named);
    buf_printf(b, "\nto add your rights to these:%s", buf_cstr(&grant));
    if (revoke.len > 0 && !a->named.is_admin) {
        buf_printf(b, "\nto leave it only your rights:%s%s", buf_cstr(&revoke),
                   buf_cstr(&grant));
    }
}

/* Print what the user may have meant by rights that differ from `held`. A right
 * never expires, so we offer no grant to somebody who has typed --for. */
static void print_choices(const struct adding *a,
                          const struct user_rights *held)
{
    AUTO_FREE char *other_name = find_free_name(a);
    AUTO(user_rights_release) struct user_rights none = {};
    AUTO_BUF b = {};

    user_rights_init(&none, a->c);
    buf_printf(&b, "%s has:", a->name);
    user_rights_put(&b, held);
    if (a->c->lifetime_s == 0) {
        put_changes(&b, a, held, &none);
    }
    buf_append_str(&b, "\nfor a separate user with your rights:");
    put_add(&b, a, other_name);
    user_rights_put_flags(&b, &a->named, &none);
    buf_append_str(&b, "\nfor new credentials with the rights that it has:");
    put_add(&b, a, a->name);
    (void)fprintf(stderr, "%s\n", buf_cstr(&b));
}

/* The cluster refuses other rights, too, but cannot offer the choices. */
static int check_rights(const struct adding *a, struct errmsg *em)
{
    bool has_rights = user_rights_has_any(&a->named);
    AUTO(user_rights_release) struct user_rights held = {};
    int rc = user_rights_read(&held, a->c, em);

    if (rc == 0 && !held.exists && !has_rights) {
        rc = errmsg_text(em, ERR_USAGE,
                         "%s is a new user, and needs rights: add --read "
                         "PREFIX, --write PREFIX or --admin",
                         a->name);
    } else if (rc == 0 && held.exists && has_rights &&
               (held.is_admin != a->named.is_admin ||
                !roles_are_equal(held.own, a->named.own))) {
        print_choices(a, &held);
        rc = errmsg_text(
            em, ERR_REFUSED,
            "nothing was changed, because all credentials of a user share its "
            "rights, and yours differ: run one of the choices above");
    }
    return rc;
}

/* --- the files --- */

/* We write our files in the current directory: the login NAME.pem
 * (src/client/login_file.h), ca.pem, and browser-ca.pem.
 *
 * Each file is first written under a temporary name, before the cluster is
 * changed. So we never record a login that we cannot deliver, and nobody ever
 * sees half a file. */

#define FILE_MAX MiB

/* Return whether a file has the CA of one of these secrets. */
static bool user_file_has_ca(const struct pem_summary *pem,
                             const struct secret_set *secrets)
{
    for (size_t i = 0; i < secrets->n; i++) {
        if (pem_summary_has_ca(pem, secret_name_of(secrets->ids[i]).text)) {
            return true;
        }
    }
    return false;
}

static struct secret_set lines_of(const struct secret *s)
{
    struct secret_set set = {};

    for (size_t i = 0; i < SECRET_LINES_MAX; i++) {
        (void)secret_set_add(&set, secret_line_id(s, i));
    }
    return set;
}

/* The secrets whose files we may replace. */
struct known_secrets {
    struct secret_set present; /* the lines of our --secret */
    struct secret_set dropped;
};

/* Return whether `old` has a CA that we would lose, and that is not from an
 * earlier secret. Somebody has then added it to the file. */
static bool has_other_ca(const struct pem_summary *old,
                         const struct pem_summary *new)
{
    bool found = false;

    for (struct bytes rest = buf_bytes(&old->ca_names); rest.len > 0;) {
        struct bytes line = text_cut(&rest, '\n');
        AUTO_FREE char *name =
            xasprintf("%.*s", (int)line.len, (const char *)line.data);

        found |= !pem_summary_has_ca(new, name) &&
                 !text_starts_with(line, "raftexample ");
    }
    return found;
}

/* Set f->replaces and f->is_current, by comparing the file at f->path with its
 * new content. */
static void compare_with_old_file(struct user_file *f,
                                  const struct pem_summary *new,
                                  const struct known_secrets *s)
{
    struct pem_summary old;
    AUTO_BUF text = {};
    bool is_read = text_file_read_raw(f->path, FILE_MAX, &text, nullptr) == 0;

    pem_summarize(buf_bytes(&text), &old);
    f->replaces =
        is_read &&
        (user_file_has_ca(&old, &s->present) ||
         user_file_has_ca(&old, &s->dropped)) &&
        old.has_key == new->has_key &&
        bytes_equal(buf_bytes(&old.holder), buf_bytes(&new->holder)) &&
        (new->has_key || !has_other_ca(&old, new));
    f->is_current =
        f->replaces && strcmp(f->path, USER_FILE_CA) == 0 &&
        bytes_equal(buf_bytes(&old.ca_names), buf_bytes(&new->ca_names));
    pem_summary_release(&old);
}

static int check_place(struct user_file *f, const struct pem_summary *new,
                       const struct known_secrets *s, struct errmsg *em)
{
    struct stat st;

    if (lstat(f->path, &st) < 0) {
        return errno == ENOENT ? 0 : errmsg_set(em, -errno, "open %s", f->path);
    }
    if (S_ISREG(st.st_mode)) {
        compare_with_old_file(f, new, s);
    }
    if (f->replaces) {
        return 0;
    }
    return errmsg_text(em, -EEXIST,
                       "%s already exists, and is not from this command with "
                       "this secret: move it away, or run the command in "
                       "another directory",
                       f->path);
}

static int write_temporary(struct user_file *f, struct bytes text,
                           bool is_private, struct errmsg *em)
{
    struct vfs_file *file;
    int rc = temp_file_open(".", &f->temporary, &file, em);

    if (rc < 0) {
        return errmsg_set(em, rc, "write %s", f->path);
    }
    rc = vfs_pwrite(file, text.data, text.len, 0);
    rc = rc < 0 ? rc : vfs_sync_result(vfs_datasync(file));
    (void)vfs_close(file);
    if (!is_private) {
        (void)chmod(f->temporary, 0644); /* some file systems have no modes */
    }
    return rc < 0 ? errmsg_set(em, rc, "write %s", f->path) : 0;
}

/* Prepare the file `path` with the content `text`. If the file exists, it must
 * be an earlier version: it has a CA of `s`, and the certificate of the same
 * user if any. Otherwise we return -EEXIST. Only we can read a file with a
 * key. */
static int user_file_prepare(struct user_file *f, const char *path,
                             struct bytes text, const struct known_secrets *s,
                             struct errmsg *em)
{
    AUTO(pem_summary_release) struct pem_summary new = {};

    f->path = xstrdup(path);
    pem_summarize(text, &new);
    int rc = check_place(f, &new, s, em);

    if (rc == 0 && !f->is_current) {
        rc = write_temporary(f, text, new.has_key, em);
    }
    return rc;
}

/* Give a prepared file its name. Does nothing if f->is_current is set. */
static int user_file_install(struct user_file *f, struct errmsg *em)
{
    if (f->temporary == nullptr) {
        return 0;
    }
    int rc = vfs_rename(vfs_posix(), f->temporary, f->path);

    if (rc < 0) {
        return errmsg_set(em, rc, "write %s", f->path);
    }
    xfree(f->temporary);
    f->temporary = nullptr;
    return vfs_sync_names(vfs_posix(), ".", em);
}

/* Delete the file unless it was installed. */
static void user_file_release(struct user_file *f)
{
    if (f->temporary != nullptr) {
        (void)vfs_unlink(vfs_posix(), f->temporary);
    }
    xfree(f->temporary);
    xfree(f->path);
}

/* --- whose files we may replace --- */

/* The trial of a backup knows the secret and the logins of the original
 * cluster, and must not replace its files. A trial has another id and other
 * URLs. A cluster that has moved keeps its id, and one that was restored in
 * place keeps its URLs. */
static int check_replaced_file(const struct adding *a, struct errmsg *em)
{
    AUTO(login_file_release) struct login_file old = {};
    bool is_ours = login_file_read(a->own.path, &old, nullptr) < 0 ||
                   old.urls.len == 0 ||
                   old.cluster_id == cluster_id_of(a->members.list);

    for (struct bytes rest = buf_bytes(&old.urls); rest.len > 0;) {
        struct bytes url = text_cut(&rest, ',');

        for (size_t i = 0; i < a->members.urls.n; i++) {
            is_ours |= text_is(url, a->members.urls.items[i]);
        }
    }
    return is_ours ? 0
                   : errmsg_text(em, -EEXIST,
                                 "%s already exists, and has none of this "
                                 "cluster's URLs: move it away, or run the "
                                 "command in another directory",
                                 a->own.path);
}

static struct known_secrets secrets_for_login_file(const struct adding *a)
{
    return (struct known_secrets){lines_of(secret_of(a)), a->earlier.dropped};
}

/* A file of CAs has neither an id nor URLs. And if a staging cluster was
 * restored with a secret of its own, it has dropped the one that the original
 * still uses. So a restored cluster needs a sign that this directory is its
 * own: ca.pem has its present CA, or we are replacing another of its files. */
static struct known_secrets secrets_for_cas(const struct adding *a)
{
    struct known_secrets s = {.present = lines_of(secret_of(a))};
    AUTO(pem_summary_release) struct pem_summary ca = {};
    AUTO_BUF text = {};

    if (text_file_read_raw(USER_FILE_CA, FILE_MAX, &text, nullptr) == 0) {
        pem_summarize(buf_bytes(&text), &ca);
    }
    if (!a->members.is_restored || a->own.replaces ||
        user_file_has_ca(&ca, &s.present)) {
        s.dropped = a->earlier.dropped;
    }
    return s;
}

/* --- the two kinds of login --- */

/* A node can have the secret and still present a certificate of another CA. Our
 * --cacert then has that CA, and the user needs it too. */
static int collect_cas(struct adding *a, struct errmsg *em)
{
    const char *path = a->c->to.tls.ca;
    const struct secret_set present = lines_of(secret_of(a));
    struct pem_summary given;
    AUTO_BUF text = {};
    int rc = path == nullptr ? 0 : text_file_read_raw(path, MiB, &text, em);

    pem_summarize(buf_bytes(&text), &given);
    if (!user_file_has_ca(&given, &present)) {
        buf_append(&a->own_cas, given.cas.data, given.cas.len);
    }
    pem_summary_release(&given);
    return rc;
}

/* Append ", valid until TIME", unless the login has no end. */
static void put_end(struct buf *b, const struct adding *a)
{
    char end[TIME_TEXT_SIZE];

    if (a->end_s != SECRET_END_S) {
        time_text_print((int64_t)a->end_s, end);
        buf_printf(b, ", valid until %s", end);
    }
}

static void put_login_head(const struct adding *a, struct buf *text)
{
    buf_printf(text,
               "# The login of %s to a raftexample cluster, with the id %s",
               a->name, a->id.text);
    put_end(text, a);
    buf_append_str(
        text, ".\n# Keep it private, and set RAFTEXAMPLE_LOGIN to its path.\n");
    if (cluster_id_of(a->members.list) != NO_CLUSTER_ID) {
        buf_printf(text, LOGIN_FILE_CLUSTER " %016" PRIx64 "\n",
                   cluster_id_of(a->members.list));
    }
    for (size_t i = 0; i < a->members.urls.n; i++) {
        buf_printf(text, LOGIN_FILE_URL " %s\n", a->members.urls.items[i]);
    }
}

static int prepare_certificate(struct adding *a, struct errmsg *em)
{
    uint64_t now_s = (uint64_t)time(nullptr);
    const struct secret_holder holder = {
        .kind = CERTIFIED_USER,
        .name = a->name,
        .begin_s = now_s - min_u64(now_s, LOGIN_FILE_MARGIN_S),
        .end_s =
            a->c->lifetime_s == 0 ? SECRET_END_S : now_s + a->c->lifetime_s,
    };
    uint8_t fingerprint[CERTIFIED_FINGERPRINT];
    AUTO_FREE char *path = xasprintf("%s.pem", a->name);
    AUTO_BUF pem = {};
    AUTO_BUF text = {};

    secret_issue(secret_of(a), &holder, &pem, fingerprint);
    a->id = user_file_id_of(fingerprint);
    a->end_s = holder.end_s;
    put_login_head(a, &text);
    buf_append(&text, pem.data, pem.len);
    secret_put_chain(secret_of(a), &text);
    buf_append(&text, a->own_cas.data, a->own_cas.len);
    json_field_put_base64(&a->request, ",", "fingerprint",
                          (struct bytes){fingerprint, sizeof(fingerprint)});
    buf_printf(&a->request,
               ",\"issuer\":\"%s\",\"issued\":%" PRIu64 ",\"end\":%" PRIu64,
               secret_ca_name(secret_of(a), 0), now_s, a->end_s);
    const struct known_secrets known = secrets_for_login_file(a);
    int rc = user_file_prepare(&a->own, path, buf_bytes(&text), &known, em);

    if (rc == 0 && a->own.replaces) {
        rc = check_replaced_file(a, em);
    }
    return rc;
}

/* A browser trusts a CA for all sites. So it gets a copy that is valid only for
 * the members, or else the secret would allow attacks on any site. */
static int prepare_browser_ca(struct adding *a, struct errmsg *em)
{
    struct text_set hosts = {};
    AUTO_BUF text = {};
    int rc = user_members_hosts(a->c, &hosts, em);

    if (rc == 0) {
        const struct known_secrets known = secrets_for_cas(a);

        secret_put_limited_cas(secret_of(a), (const char *const *)hosts.items,
                               hosts.n, &text);
        rc = user_file_prepare(&a->own, USER_FILE_BROWSER_CA, buf_bytes(&text),
                               &known, em);
    }
    text_set_release(&hosts);
    return rc;
}

static int prepare_password(struct adding *a, struct errmsg *em)
{
    uint8_t bytes[PASSWORD_BYTES];
    int rc = uv_random(nullptr, nullptr, bytes, sizeof(bytes), 0, nullptr);

    if (rc < 0) {
        return errmsg_set(em, rc, "make a random password");
    }
    for (size_t i = 0; i < sizeof(bytes); i++) {
        (void)snprintf(a->password + 2 * i, 3, "%02x", bytes[i]);
    }
    buf_printf(&a->request, ",\"password\":\"%s\"", a->password);
    return prepare_browser_ca(a, em);
}

static int prepare_ca(struct adding *a, struct errmsg *em)
{
    const struct known_secrets known = secrets_for_cas(a);
    AUTO_BUF text = {};

    secret_put_cas(secret_of(a), &text);
    buf_append(&text, a->own_cas.data, a->own_cas.len);
    return user_file_prepare(&a->ca, USER_FILE_CA, buf_bytes(&text), &known,
                             em);
}

/* --- the command --- */

/* Build the request, and write the files under temporary names. */
static int prepare(struct adding *a, struct errmsg *em)
{
    int rc = user_members_find(a->c, &a->members, em);

    if (rc == 0 && secret_of(a) == nullptr) {
        return errmsg_text(em, ERR_USAGE,
                           "%s: the secret only logs in over TLS: start the "
                           "nodes with --secret, and use https://",
                           a->c->to.url);
    }
    rc = rc < 0 ? rc : check_rights(a, em);
    rc = rc < 0 ? rc : rights_read_logins(&a->c->to, a->name, &a->earlier, em);
    rc = rc < 0 ? rc : collect_cas(a, em);
    if (rc < 0) {
        return rc;
    }
    buf_printf(&a->request, "{\"name\":\"%s\"", a->name);
    put_rights(&a->request, &a->named);
    rc = a->c->password ? prepare_password(a, em) : prepare_certificate(a, em);
    buf_append_byte(&a->request, '}');
    return rc < 0 ? rc : prepare_ca(a, em);
}

static int record(struct adding *a, struct errmsg *em)
{
    enum refusal why;
    int rc = user_post(a->c, "login/add", &a->request, &why, em);

    if (why == REFUSAL_TOO_MANY_LOGINS) {
        return errmsg_text(em, rc,
                           "%s already has %d login files: end those that are "
                           "not in use with raftexample user remove %s --file "
                           "ID, or all but the newest with --old",
                           a->name, USER_CERTIFICATES_MAX, a->name);
    }
    return rc;
}

/* Returns false if we cannot find out. */
static bool are_users_off(const struct command_line *c)
{
    Etcd__AuthStatusResponse *status;
    bool are_off = cluster_post(&c->to, "/v3/auth/status", "{}",
                                &etcd__auth_status_response__descriptor,
                                &status, nullptr) == 0 &&
                   !status->enabled;

    cluster_free(status);
    return are_off;
}

/* Passwords are only checked while users are enabled. */
static void warn_that_users_are_off(void)
{
    log_warn(&command_logger,
             "users are not enabled yet, so passwords do not work, and a "
             "member with --insecure requires no credentials: users are "
             "enabled when all members run without --insecure and --client-ca");
}

static const char *verb_for(const struct user_file *f)
{
    return f->replaces ? "replaced" : "wrote";
}

static void report_earlier(const struct adding *a)
{
    const struct user_logins *earlier = &a->earlier;

    if (a->c->password) {
        if (earlier->has_password) {
            (void)printf("the earlier password of %s has ended\n", a->name);
        }
        return;
    }
    if (a->end_s == SECRET_END_S && earlier->n_files > 0 &&
        earlier->n_without_end == 0) {
        (void)printf("unlike the earlier files, this one does not expire; if "
                     "it should, remove it with raftexample user remove %s "
                     "--file %s, and add --for\n",
                     a->name, a->id.text);
    }
    if (earlier->n_valid > 0) {
        (void)printf("older login files keep working; to end them, run "
                     "raftexample user remove %s --old\n",
                     a->name);
    }
}

static void report(const struct adding *a)
{
    const struct text_set *urls = &a->members.urls;
    struct buf end = {};

    if (a->c->password) {
        (void)printf("user: %s\npassword: %s\n", a->name, a->password);
        (void)printf("%s %s: import it into the browser, and open %s/\n",
                     verb_for(&a->own), a->own.path,
                     urls->n > 0 ? urls->items[0] : a->c->to.url);
    } else {
        put_end(&end, a);
        (void)printf(
            "%s %s: the login file of %s%s; use it with RAFTEXAMPLE_LOGIN=%s\n",
            verb_for(&a->own), a->own.path, a->name, buf_cstr(&end),
            a->own.path);
    }
    buf_release(&end);
    if (!a->ca.is_current) {
        (void)printf("%s %s: the CA for other programs, such as curl\n",
                     verb_for(&a->ca), a->ca.path);
    }
    report_earlier(a);
}

int user_add(const struct command_line *c, struct errmsg *em)
{
    struct adding a = {.c = c, .name = c->words[1]};
    int rc = check_arguments(c, em);

    if (rc < 0) {
        return rc;
    }
    user_rights_of_flags(&a.named, c);
    if (c->password) {
        rc = private_stdout_ensure(em);
    }
    rc = rc < 0 ? rc : prepare(&a, em);
    rc = rc < 0 ? rc : record(&a, em);
    /* We ask now, while we still have our connection to this member. */
    bool needs_warning = rc == 0 && are_users_off(c);

    if (rc == 0) {
        /* A running program may pick up the file at once. */
        (void)user_members_await(c, &a.members, false);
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
    buf_release(&a.own_cas);
    user_members_release(&a.members);
    user_rights_release(&a.named);
    return rc;
}
