/* Reports expiring certificates in the log and in /metrics (see
 * cert_expiry.h). */

#include "src/modules/tls/cert_expiry.h"

#include <inttypes.h>

#include "src/base/alloc.h"
#include "src/os/time_text.h"
#include "src/server/metric_text.h"

#define DAY_S        (UINT64_C(24) * 60 * 60)
#define EARLY_DAYS   30
#define LATE_DAYS    7
#define NO_LINE      0
#define EARLY_LINE   1
#define FIRST_OF_DAY 2

static void release_entry(struct cert_entry *e)
{
    xfree(e->source);
    xfree(e->subject);
}

void cert_expiry_release(struct cert_expiry *w)
{
    for (size_t i = 0; i < w->n; i++) {
        release_entry(&w->entries[i]);
    }
    xfree(w->entries);
    *w = (struct cert_expiry){};
}

static void remove_entry(struct cert_expiry *w, size_t i)
{
    release_entry(&w->entries[i]);
    w->n--;
    memmove(&w->entries[i], &w->entries[i + 1],
            (w->n - i) * sizeof(w->entries[0]));
}

/* --- the list of watched certificates --- */

/* Find the entry with the given subject, and with the same kind, port and
 * source as `end`. If `subject` is NULL, any subject matches. */
static struct cert_entry *find_certificate(const struct cert_expiry *w,
                                           const struct cert_end *end,
                                           const char *subject)
{
    for (size_t i = 0; i < w->n; i++) {
        const struct cert_end *e = &w->entries[i].end;

        if (e->kind == end->kind && strcmp(e->port, end->port) == 0 &&
            strcmp(e->source, end->source) == 0 &&
            (subject == nullptr || strcmp(e->subject, subject) == 0)) {
            return &w->entries[i];
        }
    }
    return nullptr;
}

/* Store a certificate in `e`, or in a new entry if `e` is NULL. Returns the
 * entry. */
static struct cert_entry *set_certificate(struct cert_expiry *w,
                                          struct cert_entry *e,
                                          const struct cert_end *end)
{
    if (e != nullptr && strcmp(e->subject, end->subject) == 0 &&
        e->end.end_s == end->end_s) {
        return e;
    }
    if (e == nullptr) {
        w->entries =
            xrealloc_array(w->entries, w->n + 1, sizeof(w->entries[0]));
        e = &w->entries[w->n++];
        *e = (struct cert_entry){};
    }
    release_entry(e);
    *e = (struct cert_entry){.end = *end,
                             .source = xstrdup(end->source),
                             .subject = xstrdup(end->subject)};
    e->end.source = e->source;
    e->end.subject = e->subject;
    return e;
}

void cert_expiry_begin(struct cert_expiry *w, const char *port)
{
    for (size_t i = w->n; i > 0; i--) {
        const struct cert_end *e = &w->entries[i - 1].end;

        if (e->kind != CERT_MEMBER && strcmp(e->port, port) == 0) {
            remove_entry(w, i - 1);
        }
    }
}

void cert_expiry_add(struct cert_expiry *w, const struct cert_end *end)
{
    struct cert_entry *e = find_certificate(w, end, end->subject);

    if (e == nullptr || end->end_s > e->end.end_s) {
        (void)set_certificate(w, e, end);
    }
}

void cert_expiry_shown(struct cert_expiry *w, const struct cert_end *end,
                       uint64_t now_s)
{
    ASSERT(end->kind == CERT_MEMBER);
    set_certificate(w, find_certificate(w, end, nullptr), end)->shown_s = now_s;
}

/* --- warnings and metrics --- */

/* Return which warning is due for this certificate, or NO_LINE if none is.
 * Later warnings have higher numbers, so the caller can tell whether it has
 * already logged this one. */
static unsigned due_line(const struct cert_end *end, uint64_t now_s)
{
    uint64_t end_s = end->end_s;

    if (end->kind == CERT_LIST) {
        return end_s > now_s
                   ? NO_LINE
                   : FIRST_OF_DAY + (unsigned)((now_s - end_s) / DAY_S);
    }
    if (end_s > now_s + EARLY_DAYS * DAY_S) {
        return NO_LINE;
    }
    if (end_s > now_s + LATE_DAYS * DAY_S) {
        return EARLY_LINE;
    }
    return FIRST_OF_DAY +
           (unsigned)((now_s + LATE_DAYS * DAY_S - end_s) / DAY_S);
}

/* Return whether we have already logged the same warning for an entry before
 * index `i`. This happens if the client port and the peer port use the same
 * file. */
static bool is_logged_for_another(const struct cert_expiry *w, size_t i)
{
    const struct cert_entry *e = &w->entries[i];

    for (size_t k = 0; k < i; k++) {
        const struct cert_entry *other = &w->entries[k];

        if (other->end.end_s == e->end.end_s && other->logged == e->logged &&
            strcmp(other->end.source, e->end.source) == 0 &&
            strcmp(other->end.subject, e->end.subject) == 0) {
            return true;
        }
    }
    return false;
}

static void warn_of_end(const struct cert_end *end, uint64_t now_s,
                        struct warning_list *list)
{
    static const char *const whose[] = {
        [CERT_OWN] = "the certificate in",
        [CERT_CA] = "the CA certificate in",
        [CERT_MEMBER] = "the certificate of the member at",
    };
    AUTO_FREE char *remedy = xasprintf("renew it (%s)", end->subject);
    char date[CERT_DATE_MAX];

    (void)cert_date(end->end_s, date);
    if (end->kind == CERT_LIST) {
        warning_add_with_remedy(
            list, WARNING_CERTIFICATE_EXPIRES, remedy,
            "the certificate revocation list (CRL) in %s expired on %s, so "
            "certificates that were revoked later are accepted",
            end->source, date);
    } else {
        warning_add_with_remedy(list, WARNING_CERTIFICATE_EXPIRES, remedy,
                                "%s %s %s on %s", whose[end->kind], end->source,
                                end->end_s <= now_s ? "expired" : "expires",
                                date);
    }
}

static bool stops_connections(const struct cert_end *end, uint64_t now_s)
{
    return end->kind != CERT_LIST && end->end_s <= now_s;
}

static void log_end(const struct cert_end *end, uint64_t now_s,
                    const struct logger *lg)
{
    AUTO(warning_list_release) struct warning_list list = {};
    AUTO_BUF line = {};

    warn_of_end(end, now_s, &list);
    log_at(lg, stops_connections(end, now_s) ? LOG_ERROR : LOG_WARN, "%s",
           warning_put(&list.items[0], &line));
}

void cert_expiry_log(struct cert_expiry *w, uint64_t now_s,
                     const struct logger *lg)
{
    for (size_t i = w->n; i > 0; i--) {
        const struct cert_entry *e = &w->entries[i - 1];

        if (e->end.kind == CERT_MEMBER && now_s > e->shown_s + CERT_SHOWN_S) {
            remove_entry(w, i - 1);
        }
    }
    for (size_t i = 0; i < w->n; i++) {
        struct cert_entry *e = &w->entries[i];
        unsigned due = due_line(&e->end, now_s);

        if (due > e->logged) {
            bool begins_warning = e->logged == NO_LINE &&
                                  e->end.kind != CERT_MEMBER &&
                                  !stops_connections(&e->end, now_s);

            e->logged = due;
            if (!(w->only_reminds && begins_warning) &&
                !is_logged_for_another(w, i)) {
                log_end(&e->end, now_s, lg);
            }
        }
    }
}

void cert_expiry_add_warnings(const struct cert_expiry *w, uint64_t now_s,
                              struct warning_list *list)
{
    for (size_t i = 0; i < w->n; i++) {
        const struct cert_end *end = &w->entries[i].end;

        if (end->kind != CERT_MEMBER && due_line(end, now_s) != NO_LINE) {
            warn_of_end(end, now_s, list);
        }
    }
}

const char *cert_date(uint64_t s, char out[CERT_DATE_MAX])
{
    char text[TIME_TEXT_SIZE]; /* 2026-12-21T11:16:00Z */

    time_text_print((int64_t)min_u64(s, INT64_MAX), text);
    (void)snprintf(out, CERT_DATE_MAX, "%.10s %.5s UTC", text, text + 11);
    return out;
}

void cert_expiry_put_metrics(const struct cert_expiry *w, struct buf *b)
{
    static const char name[] =
        "raftexample_certificate_expiry_timestamp_seconds";
    static const char *const kinds[] = {
        [CERT_OWN] = "own", [CERT_CA] = "ca", [CERT_MEMBER] = "member"};

    metric_head(b, name, "gauge",
                "When a certificate ends, in seconds since 1970.");
    for (size_t i = 0; i < w->n; i++) {
        const struct cert_end *end = &w->entries[i].end;

        if (end->kind == CERT_LIST) {
            continue; /* this metric is only for certificates */
        }
        buf_printf(b, "%s{kind=\"%s\",port=\"%s\",", name, kinds[end->kind],
                   end->port);
        metric_put_label(b, "source", end->source);
        buf_append_str(b, ",");
        metric_put_label(b, "subject", end->subject);
        buf_printf(b, "} %" PRIu64 "\n", end->end_s);
    }
}
