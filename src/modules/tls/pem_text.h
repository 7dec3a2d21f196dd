/* Looks into text with keys and certificates in PEM form, such as a login file.
 * We verify nothing. Commands use the result only to explain an error, and to
 * recognize the files that they have written. */

#ifndef SRC_MODULES_TLS_PEM_TEXT_H
#define SRC_MODULES_TLS_PEM_TEXT_H

#include "src/base/buf.h"

struct pem_summary {
    bool has_key;
    bool is_from_secret; /* a certificate names a secret's CA as its issuer */
    /* The common name of the first certificate that is not a CA's, or "" if
     * there is none. It is valid between the two Unix times. */
    struct buf holder;
    uint64_t begin_s;
    uint64_t end_s;
    struct buf ca_names; /* common names of the CAs, each followed by '\n' */
    struct buf cas;      /* their certificates, in PEM form */
};

/* Summarize `text`. Damaged parts are left out. Release *out with
 * pem_summary_release. */
void pem_summarize(struct bytes text, struct pem_summary *out);
void pem_summary_release(struct pem_summary *s);

bool pem_summary_has_ca(const struct pem_summary *s, const char *name);

/* Return what has happened to `text` on its way, such as ": its lines have been
 * joined ...", so that OpenSSL finds nothing in it. Returns "" if we see
 * nothing of the kind. */
const char *pem_explain_mishap(struct bytes text);

#endif /* SRC_MODULES_TLS_PEM_TEXT_H */
