/* See login_file.h. */

#include "src/client/login_file.h"

#include <errno.h>
#include <inttypes.h>
#include <sys/stat.h>
#include <time.h>
#include <uv.h>

#include "src/base/bounds.h"
#include "src/base/text.h"
#include "src/modules/tls/secret.h"
#include "src/net/addr.h"
#include "src/os/time_text.h"
#include "src/server/redact_secrets.h"
#include "src/server/text_file.h"

#define FILE_MAX MiB

/* --- reading the file --- */

static int add_url(struct login_file *f, struct bytes url, size_t number,
                   struct errmsg *em)
{
    struct addr addr;

    /* A certificate only logs in over TLS. */
    if (addr_parse_url(url, &addr, nullptr) < 0 || !addr.is_tls ||
        text_find(url, ',') != nullptr || text_find(url, '\0') != nullptr) {
        return errmsg_text(em, ERR_INVALID,
                           "%s, line %zu: write one URL of the form "
                           "https://host:port",
                           f->path, number);
    }
    buf_printf(&f->urls, "%s%.*s", f->urls.len > 0 ? "," : "", (int)url.len,
               (const char *)url.data);
    return 0;
}

static int read_head(struct login_file *f, struct bytes text, struct errmsg *em)
{
    int rc = 0;

    for (size_t number = 1; text.len > 0 && rc == 0; number++) {
        struct bytes line = text_cut(&text, '\n');

        if (text_starts_with(line, LOGIN_FILE_URL)) {
            (void)text_cut(&line, ':');
            rc = add_url(f, text_trim(text_cut(&line, '\r')), number, em);
        } else if (text_starts_with(line, LOGIN_FILE_CLUSTER)) {
            uint64_t id;

            (void)text_cut(&line, ':');
            f->cluster_id =
                text_get_hex(text_trim(text_cut(&line, '\r')), &id) ? id : 0;
        }
    }
    (void)buf_cstr(&f->urls);
    return rc;
}

int login_file_parse(const char *path, struct bytes text,
                     struct login_file *out, struct errmsg *em)
{
    *out = (struct login_file){.path = path};
    pem_summarize(text, &out->pem);

    const char *missing = !out->pem.has_key          ? "key"
                          : out->pem.holder.len == 0 ? "user's certificate"
                          : out->pem.cas.len == 0    ? "CA"
                                                     : nullptr;

    if (missing != nullptr && *pem_explain_mishap(text) != '\0') {
        return errmsg_text(em, ERR_INVALID,
                           "%s cannot be used as a login file%s", path,
                           pem_explain_mishap(text));
    }
    if (missing != nullptr) {
        return errmsg_text(em, ERR_INVALID,
                           "%s is not a login file, because it has no %s: use "
                           "the whole file NAME.pem that raftexample user add "
                           "has written",
                           path, missing);
    }
    return read_head(out, text, em);
}

int login_file_read(const char *path, struct login_file *out, struct errmsg *em)
{
    AUTO_BUF text = {};
    struct stat st;
    int rc;

    *out = (struct login_file){};
    rc = stat(path, &st) < 0 ? -errno : 0;
    /* Do not print a key that was given in place of its path. */
    if (rc < 0 && secrets_may_be_content(path)) {
        return errmsg_text(
            em, ERR_INVALID,
            "--login and RAFTEXAMPLE_LOGIN take the path of a "
            "login file, not its content: there is no such file");
    }
    if (rc < 0) {
        return errmsg_set(em, rc, "open the login file %s", path);
    }
    if (!S_ISREG(st.st_mode)) {
        return errmsg_text(em, ERR_INVALID,
                           "the login file %s must be a regular file, because "
                           "it is read more than once",
                           path);
    }
    rc = text_file_read(path, FILE_MAX, &text, em);
    return rc < 0 ? rc : login_file_parse(path, buf_bytes(&text), out, em);
}

void login_file_release(struct login_file *f)
{
    buf_release(&f->urls);
    pem_summary_release(&f->pem);
}

/* --- explaining why a login does not work --- */

static bool has_expired(const struct login_file *f)
{
    return (uint64_t)time(nullptr) >= f->pem.end_s;
}

static uint64_t issued_s_of(const struct login_file *f)
{
    return min_u64(f->pem.begin_s + LOGIN_FILE_MARGIN_S, f->pem.end_s);
}

uint64_t login_file_last_third_s(const struct login_file *f)
{
    return f->pem.end_s - (f->pem.end_s - issued_s_of(f)) / 3;
}

void login_file_put_lifetime(struct buf *b, uint64_t lifetime_s)
{
    static const struct {
        unsigned seconds;
        char letter;
    } units[] = {{24 * 60 * 60, 'd'}, {60 * 60, 'h'}, {60, 'm'}, {1, 's'}};
    size_t i = 0;

    if (lifetime_s == 0) {
        return;
    }
    while (lifetime_s % units[i].seconds != 0) {
        i++;
    }
    buf_printf(b, " --for %" PRIu64 "%c", lifetime_s / units[i].seconds,
               units[i].letter);
}

/* Append `text` to the message, and then the arguments with which `user add`
 * issues a file like `f`. */
static int add_arguments(const struct login_file *f, const char *text,
                         struct errmsg *em)
{
    AUTO_BUF flag = {};

    if (f->pem.end_s != SECRET_END_S) {
        login_file_put_lifetime(&flag, f->pem.end_s - issued_s_of(f));
    }
    return errmsg_add_advice(em, ERR_AUTH_FAILED, "%s %.*s%s", text,
                             (int)f->pem.holder.len,
                             (const char *)f->pem.holder.data, buf_cstr(&flag));
}

static int advise(const struct login_file *f, struct errmsg *em)
{
    return add_arguments(
        f, ": ask an administrator for a new file from raftexample user add",
        em);
}

void login_file_explain_end(const struct login_file *f, struct errmsg *em)
{
    char end[TIME_TEXT_SIZE];

    time_text_print((int64_t)f->pem.end_s, end);
    (void)errmsg_text(em, 0, "the login file %s expires at %s", f->path, end);
    (void)advise(f, em);
}

static int report_expiry(const struct login_file *f, struct errmsg *em)
{
    char end[TIME_TEXT_SIZE];

    time_text_print((int64_t)f->pem.end_s, end);
    (void)errmsg_text(em, 0, "the login file %s expired at %s", f->path, end);
    return advise(f, em);
}

void login_file_explain_failure(const struct login_file *f, const char *url,
                                int rc, struct errmsg *em)
{
    /* With TLS 1.3, we send our request before the node has checked our
     * certificate. So we may see the connection end instead of the alert. */
    bool is_cut = rc == ERR_TLS_ALERT || rc == ERR_EOF || rc == UV_ECONNRESET ||
                  rc == UV_EPIPE;

    if (rc == ERR_TLS_UNKNOWN_CA || rc == ERR_TLS_ALERT_UNKNOWN_CA) {
        (void)errmsg_text(em, 0,
                          "%s: the login file %s is for another cluster, or "
                          "the secret of this one has been replaced",
                          url, f->path);
        (void)advise(f, em);
    } else if (rc == ERR_TLS_BAD_CERT && em != nullptr &&
               text_ends_in(em->text, SECRET_NEW_LOGIN_ADVICE)) {
        (void)add_arguments(f, "", em);
    } else if (is_cut && has_expired(f)) {
        (void)report_expiry(f, em);
    }
}

int login_file_explain_refusal(const struct login_file *f, const char *url,
                               struct errmsg *em)
{
    if (has_expired(f)) {
        return report_expiry(f, em);
    }
    (void)errmsg_text(em, 0,
                      "%s: the login file %s has been removed or replaced, or "
                      "the cluster was restored from an older backup",
                      url, f->path);
    return advise(f, em);
}
