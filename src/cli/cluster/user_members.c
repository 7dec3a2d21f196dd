/* See user_members.h. */

#include "src/cli/cluster/user_members.h"

#include <ctype.h>

#include "src/base/alloc.h"
#include "src/base/text.h"
#include "src/cli/terminal.h"
#include "src/client/cluster_calls.h"
#include "src/client/json_field.h"
#include "src/client/survey.h"

#define AWAIT_MS 1000 /* for each member */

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
        addr_parse_typed_url(text_bytes(text), &addr, NULL) < 0 ||
        (addr_is_loopback(&addr) && !takes_loopback)) {
        return;
    }
    addr.is_tls = true;
    addr_print_url(&addr, url);
    text_set_add(urls, url);
}

int user_members_urls(const struct command_line *c, struct text_set *out,
                      struct errmsg *em)
{
    Etcd__MemberListResponse *list;
    int rc = cluster_members(&c->to, &list, em);

    if (rc < 0) {
        return rc;
    }
    for (size_t i = 0; i < list->n_members; i++) {
        if (list->members[i]->n_clienturls > 0) {
            add_url(out, list->members[i]->clienturls[0], true);
        }
    }
    /* A given URL may be that of a load balancer. One on loopback is a tunnel
     * or the local node, and would lead nowhere on the user's machine. */
    for (size_t i = 0; i < c->n_urls; i++) {
        add_url(out, c->urls[i], out->n == 0);
    }
    cluster_free(list);
    return 0;
}

void user_members_await(const struct command_line *c,
                        const struct text_set *urls)
{
    /* This call begins with a linearizable read. */
    const struct http_call call = {.method = "POST",
                                   .target = "/v3/auth/status",
                                   .body = "{}",
                                   .silence_ms = AWAIT_MS};
    struct endpoint member = c->to;

    for (size_t i = 0; i < urls->n; i++) {
        struct http_answer answer;
        struct errmsg why;

        member.url = urls->items[i];
        /* The member that has confirmed a change has also applied it. */
        if (strcmp(member.url, c->to.url) == 0) {
            continue;
        }
        if (http_call(&member, &call, &answer, &why) < 0) {
            log_debug(&command_logger, "%s", why.text);
        }
        http_answer_release(&answer);
    }
}

/* --- hosts --- */

static void add_host(struct text_set *hosts, const char *host)
{
    for (const char *p = host; *p != '\0'; p++) {
        if (!isalnum((unsigned char)*p) && strchr(".-_:", *p) == NULL) {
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
    char *list = json_field_text(buf_bytes(&st->json), "certificate_hosts");
    char *rest = list;

    while (rest != NULL) {
        add_host(hosts, strsep(&rest, ","));
    }
    xfree(list);
}

static void guess_hosts(struct text_set *hosts, const struct listed_member *m)
{
    struct addr addr;

    if (addr_parse_url(text_bytes(m->url), &addr, NULL) == 0) {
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
    struct survey s;
    int rc = survey_take(&c->to, SURVEY_MS, &s, em);

    /* Every node has these two. They also make sure that the CA is limited for
     * both names and addresses. */
    add_host(out, "localhost");
    add_host(out, "127.0.0.1");
    for (size_t i = 0; rc == 0 && i < s.n_members; i++) {
        if (s.members[i].status != NULL) {
            add_reported_hosts(out, s.members[i].status);
        } else {
            guess_hosts(out, &s.members[i].listed);
        }
    }
    survey_release(&s);
    return rc;
}
