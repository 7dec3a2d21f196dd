/* Checks a member's health by requesting /health or /livez, without logging in
 * (see health.h). A member that rejects our TLS certificate has still
 * responded, so it counts as alive. */

#include "src/client/health.h"

#include "src/base/json_field.h"
#include "src/base/text.h"
#include "src/client/cluster_calls.h"
#include "src/client/error_text.h"
#include "src/client/etcd_detection.h"

/* Extract the reason for a failed check from a /health or /livez response into
 * *why. Returns false if the response gives no reason. */
static bool find_reason(const struct endpoint *to, struct buf *body,
                        struct errmsg *why)
{
    static const char failed[] = " failed: ";
    const char *at = strstr(buf_cstr(body), failed);
    AUTO_BUF reason = {};

    (void)json_field_string(buf_bytes(body), "reason", &reason);
    if (reason.len == 0 && at != nullptr) {
        buf_append_str(&reason, at + strlen(failed));
    }
    *why = error_text_quote(to->long_text, text_bytes(buf_cstr(&reason)));
    return why->text[0] != '\0';
}

static int check_within(const struct endpoint *to, bool alive,
                        uint64_t silence_ms, struct errmsg *em)
{
    struct endpoint anonymous = *to; /* health checks need no login */
    struct http_call c = {.method = "GET",
                          .target = alive ? "/livez" : "/health",
                          .silence_ms = silence_ms};
    AUTO(http_answer_release) struct http_answer a = {};
    struct errmsg why;
    int status;
    int rc;

    anonymous.login = nullptr;
    rc = http_call(&anonymous, &c, &a, em);
    status = a.status;
    if (http_call_is_tls_alert(rc)) {
        why = *em;
        rc = alive ? 0
                   : errmsg_text(em, rc,
                                 "%s; if the member has --listen-metrics, use "
                                 "that address, which needs no certificate",
                                 why.text);
    } else if (rc == 0 && status == 404 && alive && real_etcd_is_at(to)) {
        rc = 0; /* etcd 3.4 has no /livez, but it has just responded */
    } else if (rc == 0 && status != 200) {
        rc = find_reason(to, &a.body, &why)
                 ? errmsg_text(em, ERR_REFUSED, "%s: %s", to->url, why.text)
                 : errmsg_text(em, ERR_REFUSED, "%s answers %d%s", to->url,
                               status,
                               status == 404 ? ": it is not a member" : "");
    }
    return rc;
}

int health_check(const struct endpoint *to, bool alive, struct errmsg *em)
{
    return check_within(to, alive, 0, em);
}

size_t health_find(const struct endpoint *to, char *const *urls, size_t n,
                   bool alive, struct errmsg *why)
{
    static const uint64_t limits_ms[] = {HEALTH_BRIEF_MS, HEALTH_PATIENT_MS};
    struct endpoint member = *to;
    struct errmsg ignored;

    for (size_t round = 0; round < ARRAY_LEN(limits_ms); round++) {
        uint64_t limit_ms = n > 1 ? limits_ms[round] : 0;
        bool has_skipped = false;

        for (size_t i = 0; i < n; i++) {
            member.url = urls[i];
            member.long_text = i == 0 ? to->long_text : nullptr;
            int rc =
                check_within(&member, alive, limit_ms, i == 0 ? why : &ignored);

            if (rc == 0) {
                return i;
            }
            has_skipped |= rc == ERR_TIMED_OUT && n > 1;
        }
        if (!has_skipped) {
            break;
        }
    }
    return n;
}

bool health_passes(const struct endpoint *to, const char *url)
{
    struct endpoint member = *to;
    struct errmsg ignored;

    member.url = url;
    member.long_text = nullptr;
    return check_within(&member, false, HEALTH_PATIENT_MS, &ignored) == 0;
}

bool health_is_silent(const struct endpoint *to)
{
    struct errmsg ignored;

    return check_within(to, true, HEALTH_BRIEF_MS, &ignored) == ERR_TIMED_OUT;
}

int health_print(const struct endpoint *to, bool alive, struct errmsg *em)
{
    int rc = health_check(to, alive, em);

    if (rc == 0) {
        (void)printf("%s is %s\n", to->url, alive ? "alive" : "healthy");
    }
    return rc;
}

/* Choose the TLS files for talking to the local member. If it requires a client
 * certificate, we present root's or the member's. We do not verify the
 * server, because its certificate may not cover localhost. */
static struct tls_files client_files(const struct tls_files *own)
{
    struct tls_files f = {.is_auto = true};

    if (own->ca != nullptr && own->secret != nullptr) {
        f.secret = own->secret;
    } else if (own->ca != nullptr) {
        bool has_other = own->dial_cert != nullptr;

        f.dial_cert = has_other ? own->dial_cert : own->cert;
        f.dial_key = has_other ? own->dial_key : own->key;
    }
    return f;
}

int health_print_own(const struct options *o, bool alive, struct errmsg *em)
{
    bool has_metrics = addr_is_set(&o->metrics_addr);
    struct addr a = has_metrics ? o->metrics_addr : o->client_addr;
    char url[ADDR_URL_MAX];
    AUTO_BUF long_text = {};
    struct endpoint to = {.url = url,
                          .tls = client_files(&o->client_tls),
                          .ca_flag = "--cacert",
                          .long_text = &long_text};

    if (addr_is_any(&a)) {
        (void)snprintf(a.host, sizeof(a.host), "%s",
                       strchr(a.host, ':') != nullptr ? "::1" : "127.0.0.1");
    }
    addr_print_url(&a, url);
    int rc = health_print(&to, alive, em);

    if (rc < 0 && long_text.len > 0) {
        error_text_print(to.long_text, "raftexample health", em->text);
        em->text[0] = '\0';
    }
    return rc;
}
