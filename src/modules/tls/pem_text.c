/* See pem_text.h. */

/* Include OpenSSL first: it uses names that src/base/banned.h forbids. */
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>

#include "src/modules/tls/pem_text.h"

#include <limits.h>

#include "src/base/text.h"
#include "src/modules/tls/certificate.h"
#include "src/modules/tls/name_field.h"
#include "src/modules/tls/secret.h"
#include "src/server/redact_secrets.h"

/* Append the common name, in a form that is safe to print. */
static void put_name(struct buf *out, const X509 *cert)
{
    struct bytes name = name_field(X509_get_subject_name(cert), NID_commonName);

    name.len = min_size(name.len, CERTIFICATE_NAME_MAX);
    text_put_shown(out, name);
}

static void add_certificate(struct pem_summary *s, const uint8_t *der, long len)
{
    X509 *cert = d2i_X509(nullptr, &der, len);

    if (cert == nullptr) {
        return;
    }
    s->is_from_secret |= secret_issuer_of(cert) != 0;
    if (X509_check_ca(cert) != 0) {
        put_name(&s->ca_names, cert);
        buf_append_byte(&s->ca_names, '\n');
        certificate_put(&s->cas, cert);
    } else if (s->holder.len == 0) {
        put_name(&s->holder, cert);
        s->begin_s = certificate_time_s(X509_get0_notBefore(cert));
        s->end_s = certificate_time_s(X509_get0_notAfter(cert));
    }
    X509_free(cert);
}

/* We read the raw blocks, so that OpenSSL never asks for a passphrase. */
void pem_summarize(struct bytes text, struct pem_summary *out)
{
    *out = (struct pem_summary){};
    if (text.len == 0) {
        return;
    }
    ASSERT(text.len <= INT_MAX);
    BIO *in = BIO_new_mem_buf(text.data, (int)text.len);
    char *label;
    char *header;
    uint8_t *der;
    long len;

    ASSERT(in != nullptr);
    while (PEM_read_bio(in, &label, &header, &der, &len) == 1) {
        if (strcmp(label, PEM_STRING_X509) == 0) {
            add_certificate(out, der, len);
        }
        out->has_key |= strstr(label, "PRIVATE KEY") != nullptr;
        OPENSSL_free(label);
        OPENSSL_free(header);
        OPENSSL_clear_free(der, (size_t)len);
    }
    BIO_free(in);
    ERR_clear_error();
}

void pem_summary_release(struct pem_summary *s)
{
    buf_release(&s->holder);
    buf_release(&s->ca_names);
    buf_release(&s->cas);
}

bool pem_summary_has_ca(const struct pem_summary *s, const char *name)
{
    for (struct bytes rest = buf_bytes(&s->ca_names); rest.len > 0;) {
        if (text_is(text_cut(&rest, '\n'), name)) {
            return true;
        }
    }
    return false;
}

static bool has_word(struct bytes text, const char *word)
{
    return memmem(text.data, text.len, word, strlen(word)) != nullptr;
}

const char *pem_explain_mishap(struct bytes text)
{
    char start[32];

    for (struct bytes rest = text; rest.len > 0;) {
        struct bytes line = text_cut(&rest, '\n');

        if (has_word(line, "-----BEGIN ") && has_word(line, "-----END ")) {
            return ": its lines have been joined into one, so copy it again "
                   "with its line breaks";
        }
        if (has_word(line, "-----BEGIN") &&
            (!text_starts_with(text_trim(line), "-----BEGIN ") ||
             text_starts_with(rest, "\n") || text_starts_with(rest, "\r\n"))) {
            return ": a mail or chat program seems to have changed its lines, "
                   "so send it as a file";
        }
    }
    (void)snprintf(start, sizeof(start), "%.*s",
                   (int)min_size(text.len, sizeof(start)),
                   text.len == 0 ? "" : (const char *)text.data);
    return strchr(start, '-') == nullptr && secrets_has_key(start)
               ? ": it seems to be in base64, so decode it with base64 -d"
               : "";
}
