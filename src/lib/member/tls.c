/* Encrypts the connections between members, using raftexample's tls module. */

#include "src/modules/tls/tls.h"

#include <time.h>

#include "src/base/alloc.h"
#include "src/base/text.h"
#include "src/lib/member/state.h"
#include "src/modules/tls/cert_expiry.h"
#include "src/modules/tls/http_tls.h"

struct member_tls {
    struct tls *tls;
    struct cert_expiry ends;
    const struct logger *lg;
    /* We keep the file names, so that we can reload the files when they change.
     * `own` is this member's address. */
    char *cert;
    char *key;
    char *ca;
    char *secret;
    struct addr own;
    const char *host; /* points into `own` */
};

static void close_tls(void *ctx)
{
    AUTO_FREE struct member_tls *t = ctx;

    tls_destroy(t->tls);
    cert_expiry_release(&t->ends);
    xfree(t->cert);
    xfree(t->key);
    xfree(t->ca);
    xfree(t->secret);
}

static uint64_t now_s(void)
{
    return (uint64_t)time(nullptr);
}

static int load_files(struct member_tls *t, bool insecure, struct errmsg *em)
{
    const struct tls_options to = {
        .cert = t->cert,
        .key = t->key,
        .ca = t->ca,
        .secret = t->secret,
        .hosts = &t->host,
        .n_hosts = 1,
        .covers_http = t->secret != nullptr,
        .allows_plain = t->secret != nullptr && insecure && t->ca == nullptr,
        .what = "peer",
        .lg = t->lg,
        .now_s = now_s,
        .ends = &t->ends,
        .member_host = t->own.host,
        .is_for_members = true,
    };

    bool has_files =
        t->cert != nullptr && t->key != nullptr && t->ca != nullptr;
    bool has_secret =
        t->secret != nullptr && t->cert == nullptr && t->key == nullptr;

    if (!has_files && !has_secret) {
        return errmsg_text(em, ERR_INVALID,
                           "tls needs the files tls_cert, tls_key and tls_ca, "
                           "or the file secret");
    }
    return tls_new(&to, &t->tls, em);
}

static void *open_tls(const struct etcdraft_member *m, struct errmsg *em)
{
    struct member_tls *t = xcalloc(1, sizeof(*t));

    t->lg = &m->lg;
    t->cert = member_absolute(m->o.tls_cert);
    t->key = member_absolute(m->o.tls_key);
    t->ca = member_absolute(m->o.tls_ca);
    t->secret = member_absolute(m->o.secret);
    t->host = t->own.host;
    if (addr_parse_url(text_bytes(m->url), &t->own, em) < 0 ||
        load_files(t, m->o.insecure != 0, em) < 0) {
        close_tls(t);
        return nullptr;
    }
    return t;
}

static const struct http_filter *get_filter(void *ctx)
{
    return tls_filter(((struct member_tls *)ctx)->tls);
}

static void refresh(void *ctx, struct http_net *net)
{
    struct member_tls *t = ctx;

    (void)tls_refresh(t->tls);
    tls_renew(t->tls);
    cert_expiry_log(&t->ends, now_s(), t->lg);
    while (http_tls_check(net, t->tls)) {
    }
}

const struct etcdraft_member_tls_ops *etcdraft_member_tls(void)
{
    static const struct etcdraft_member_tls_ops ops = {open_tls, get_filter,
                                                       refresh, close_tls};

    return &ops;
}
