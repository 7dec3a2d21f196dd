/* Keeps track of when certificates expire, and warns the operator in time. We
 * watch the certificates in our own files, and the ones that other members
 * present to us.
 *
 * We log one warning 30 days before a certificate expires, and then a warning
 * every day from 7 days before. Certificate revocation lists (CRLs) are
 * normally renewed every few days, so we only warn about a CRL once it has
 * expired. /metrics shows when each certificate expires.
 *
 * There is no I/O here. tls_files.c and tls_conn.c read the certificates, and
 * the caller passes in the time. */

#ifndef SRC_MODULES_TLS_CERT_EXPIRY_H
#define SRC_MODULES_TLS_CERT_EXPIRY_H

#include "src/base/common.h"
#include "src/base/log.h"
#include "src/base/warning.h"

struct buf;

enum cert_kind {
    CERT_OWN, /* our certificate, or a CA certificate sent with it */
    CERT_CA,  /* CA certificate that we trust */
    CERT_MEMBER,
    CERT_LIST, /* revocation list; it expires at its nextUpdate time */
};

struct cert_end {
    enum cert_kind kind;
    const char *port;    /* "client" or "peer"; static */
    const char *source;  /* the file, or the URL of the member */
    const char *subject; /* for a revocation list, this is its issuer */
    uint64_t end_s;      /* expiry, in seconds since 1970 */
};

struct cert_entry {
    struct cert_end end; /* its source and subject point to the strings below */
    char *source;        /* owned */
    char *subject;       /* owned */
    unsigned logged;     /* last warning that we logged; see due_line */
    uint64_t shown_s;    /* CERT_MEMBER only: when we last saw it */
};

/* All certificates that we watch. Initialize this with {}. */
struct cert_expiry {
    /* Set this if you log the warnings of cert_expiry_add_warnings when they
     * begin. cert_expiry_log then only adds reminders and errors to them. */
    bool only_reminds;
    struct cert_entry *entries;
    size_t n;
};

void cert_expiry_release(struct cert_expiry *w);

/* Forget the certificates that we read from files for `port`. Call this when
 * the files are reloaded, and then add the new certificates with
 * cert_expiry_add. */
void cert_expiry_begin(struct cert_expiry *w, const char *port);

/* Start watching a certificate. `end` is copied.
 *
 * Old CA certificates often stay in a file after they have been renewed. So if
 * a file has several certificates with the same subject, we only watch the one
 * that expires last. */
void cert_expiry_add(struct cert_expiry *w, const struct cert_end *end);

/* Record that a member has presented this certificate. We forget it if we do
 * not see it again within CERT_SHOWN_S seconds. */
#define CERT_SHOWN_S (UINT64_C(60) * 60)
void cert_expiry_shown(struct cert_expiry *w, const struct cert_end *end,
                       uint64_t now_s);

/* Log each warning that is due. */
void cert_expiry_log(struct cert_expiry *w, uint64_t now_s,
                     const struct logger *lg);

/* Add a warning to `list` for each certificate in our files that has expired or
 * will soon, and for each expired revocation list. We skip the certificates of
 * other members, because they report those themselves. */
void cert_expiry_add_warnings(const struct cert_expiry *w, uint64_t now_s,
                              struct warning_list *list);

/* Append a metric to `b` that shows when each certificate expires. */
void cert_expiry_put_metrics(const struct cert_expiry *w, struct buf *b);

/* Format a Unix time like "2026-12-21 11:16 UTC". */
#define CERT_DATE_MAX 40
const char *cert_date(uint64_t s, char out[CERT_DATE_MAX]);

#endif /* SRC_MODULES_TLS_CERT_EXPIRY_H */
