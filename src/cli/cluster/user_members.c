/* See user_members.h. */

#include "src/cli/cluster/user_members.h"

#include <ctype.h>

#include "src/base/alloc.h"
#include "src/base/json_field.h"
#include "src/base/text.h"
#include "src/cli/terminal.h"
#include "src/client/cluster_calls.h"
#include "src/client/status_calls.h"

#define AWAIT_MS 1000 /* for each call to a member */

static void text_set_add(struct text_set *set, const char *text)
{
    for (size_t i = 0; i < set->n; i++) {
        if (strcmp(set->items[i], text) == 0) {
            return;
        }
    }
    set->items = xrealloc_array(set->items, set->n + 1, sizeof(*set->items));
    set->items[set->n++] = xstrdup(text);
}

void text_set_release(struct text_set *set)
{
    for (size_t i = 0; i < set->n; i++) {
        xfree(set->items[i]);
    }
    xfree(set->items);
}

/* --- URLs --- */

/* While a cluster is being closed, a member may announce http:// for a port
 * that also accepts TLS. So we always write https://. */
static void add_url(struct text_set *urls, const char *text,
                    bool takes_loopback)
{
    char url[ADDR_URL_MAX];
    struct addr addr;

    if (urls->n == COMMAND_URLS_MAX ||
        !text_starts_with(text_bytes(text), "http") ||
        addr_parse_typed_url(text_bytes(text), &addr, nullptr) < 0 ||
        (addr_is_loopback(&addr) && !takes_loopback)) {
        return;
    }
    addr.is_tls = true;
    addr_print_url(&addr, url);
    text_set_add(urls, url);
}

int user_members_find(const struct command_line *c, struct user_members *out,
                      struct errmsg *em)
{
    struct cluster_origin origin;
    int rc = cluster_members_and_origin(&c->to, NO_CLUSTER_ID, &out->list,
                                        &origin, em);

    if (rc < 0) {
        return rc;
    }
    out->is_restored = origin.has_parents;
    for (size_t i = 0; i < out->list->n_members; i++) {
        if (out->list->members[i]->n_clienturls > 0) {
            add_url(&out->urls, out->list->members[i]->clienturls[0], true);
        }
    }
    /* A given URL may be that of a load balancer. One on loopback is a tunnel
     * or the local node, and would lead nowhere on the user's machine. */
    for (size_t i = 0; i < c->n_urls; i++) {
        add_url(&out->urls, c->urls[i], out->urls.n == 0);
    }
    return 0;
}

void user_members_release(struct user_members *m)
{
    cluster_free(m->list);
    text_set_release(&m->urls);
}

/* --- waiting for a change --- */

static bool confirms_at_once(const struct command_line *c,
                             const Etcd__Member *m)
{
    /* This call begins with a linearizable read. */
    const struct http_call call = {.method = "POST",
                                   .target = "/v3/auth/status",
                                   .body = "{}",
                                   .silence_ms = AWAIT_MS};
    struct endpoint member = c->to;
    AUTO(text_set_release) struct text_set secure = {};
    AUTO(http_answer_release) struct http_answer a = {};
    struct errmsg why;

    if (text_starts_with(text_bytes(c->to.url), "https:")) {
        add_url(&secure, m->clienturls[0], true);
    }
    member.url = secure.n > 0 ? secure.items[0] : m->clienturls[0];
    if (http_call(&member, &call, &a, &why) < 0) {
        log_debug(&command_logger, "%s", why.text);
    }
    struct bytes header = json_field(buf_bytes(&a.body), "header");
    /* A member that refuses the login that we have just removed knows of that.
     */
    return json_field_u64(header, "member_id") == m->id ||
           a.refusal == REFUSAL_ENDED;
}

/* Return whether the member `m` has applied all changes so far. If we have
 * removed our own credentials, and it applies that during our call, it may just
 * close the connection. So we ask twice. */
static bool confirms(const struct command_line *c, const Etcd__Member *m)
{
    for (int i = 0; i < 2; i++) {
        if (confirms_at_once(c, m)) {
            return true;
        }
    }
    return false;
}

static void warn_of_member(const Etcd__Member *m)
{
    AUTO_BUF name = {};

    text_put_shown(&name, text_bytes(m->name));
    buf_append_str(&name, " at ");
    text_put_shown(&name, text_bytes(m->clienturls[0]));
    log_warn(
        &command_logger,
        "member %s has not confirmed this. If it runs, but is cut off from "
        "the others, it allows reads of its old data by the old rights, "
        "until it hears from them or you stop it",
        buf_cstr(&name));
}

bool user_members_await(const struct command_line *c,
                        const struct user_members *m, bool warns)
{
    bool have_all = true;

    for (size_t i = 0; i < m->list->n_members; i++) {
        const Etcd__Member *member = m->list->members[i];
        /* The member that has confirmed a change has also applied it. One
         * without a URL has never served. */
        bool has_it = (m->list->header != nullptr &&
                       member->id == m->list->header->member_id) ||
                      member->n_clienturls == 0 || confirms(c, member);

        if (!has_it && warns) {
            warn_of_member(member);
        }
        have_all &= has_it;
    }
    return have_all;
}

/* --- hosts --- */

static void add_host(struct text_set *hosts, const char *host)
{
    for (const char *p = host; *p != '\0'; p++) {
        if (!isalnum((unsigned char)*p) && strchr(".-_:", *p) == nullptr) {
            return;
        }
    }
    if (*host != '\0') {
        text_set_add(hosts, host);
    }
}

static void add_reported_hosts(struct text_set *hosts,
                               const struct node_status *st)
{
    AUTO_FREE char *list =
        json_field_text(buf_bytes(&st->json), "certificate_hosts");
    char *rest = list;

    while (rest != nullptr) {
        add_host(hosts, strsep(&rest, ","));
    }
}

static void guess_hosts(struct text_set *hosts, const struct listed_member *m)
{
    struct addr addr;

    if (addr_parse_url(text_bytes(m->url), &addr, nullptr) == 0) {
        add_host(hosts, addr_server_name(&addr));
    }
    log_warn(&command_logger,
             "member %s does not answer: if browsers refuse it later, repeat "
             "this command",
             m->label);
}

int user_members_hosts(const struct command_line *c, struct text_set *out,
                       struct errmsg *em)
{
    AUTO(survey_release) struct survey s = {};
    int rc = survey_take(&c->to, SURVEY_MS, &s, em);

    /* Every node has these two. They also make sure that the CA is limited for
     * both names and addresses. */
    add_host(out, "localhost");
    add_host(out, "127.0.0.1");
    for (size_t i = 0; rc == 0 && i < s.n_members; i++) {
        if (s.members[i].status != nullptr) {
            add_reported_hosts(out, s.members[i].status);
        } else {
            guess_hosts(out, &s.members[i].listed);
        }
    }
    return rc;
}
