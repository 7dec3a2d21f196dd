/* Answers browsers and commands while the node waits (see startup_page.h). */

#include "src/modules/pages/startup_page.h"

#include "src/modules/pages/cluster_page.h"
#include "src/modules/pages/web_ui.h"

void startup_page_put(const struct startup_page *w, struct buf *b)
{
    AUTO(survey_release)
    struct survey survey = {.wait = survey_wait_of(w->reason, w->cause)};

    survey.wait.progress =
        (struct survey_progress){w->transfers.done_bytes, w->transfers.bytes};
    if (w->add_listed != nullptr) {
        w->add_listed(w->ctx, &survey);
    }
    buf_append_byte(b, '{');
    cluster_page_put_wait(b, "message", &survey.wait);
    cluster_page_put_verdict(b, &survey);
    buf_append_str(b, "}\n");
}

/* Append a web page. We add the reason for clients that run no scripts, because
 * every 503 of a waiting node has it. */
static void put_html(struct buf *b, struct bytes html, const char *reason)
{
    buf_append(b, html.data, html.len);
    buf_append_str(b, "<noscript>");
    for (const char *c = reason; *c != '\0'; c++) {
        if (*c == '<' || *c == '&') {
            buf_append_str(b, *c == '<' ? "&lt;" : "&amp;");
        } else {
            buf_append_byte(b, (uint8_t)*c);
        }
    }
    buf_append_str(b, "</noscript>\n");
}

bool startup_page_take(const struct startup_page *w, bool is_client_port,
                       struct http_exchange *x, const struct http_head *h)
{
    struct bytes accept = http_head_field(h, "Accept");
    bool is_root = text_is(h->target, "/");
    const char *type = "application/json";
    struct buf b = {};

    if (!text_is(h->method, "GET")) {
        return false;
    }
    if ((is_root && text_is(accept, CLUSTER_PAGE_TYPE)) ||
        (!is_client_port && text_is(h->target, TRANSPORT_VERDICT))) {
        startup_page_put(w, &b);
    } else if ((is_root || text_is(h->target, "/?cluster")) &&
               page_is_for_browser(accept)) {
        type = "text/html; charset=utf-8";
        put_html(&b, is_root && is_client_port ? keys_page() : live_page(),
                 w->reason);
    } else {
        return false;
    }
    http_respond(x, &(struct http_response){
                        .status = 503,
                        .content_type = type,
                        .fields = PAGE_FIELDS,
                        .body = buf_bytes(&b),
                    });
    buf_release(&b);
    return true;
}
