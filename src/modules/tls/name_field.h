/* Reads a field of a certificate's subject or issuer. OpenSSL 4 has deprecated
 * its own function for that. */

#ifndef SRC_MODULES_TLS_NAME_FIELD_H
#define SRC_MODULES_TLS_NAME_FIELD_H

#include <openssl/x509.h>

#include "src/base/text.h"

/* Return the bytes of the first field of the kind `nid`, which are empty if
 * there is none. They are borrowed from `name`, and may not be UTF-8. */
static inline struct bytes name_field(const X509_NAME *name, int nid)
{
    int at = X509_NAME_get_index_by_NID(name, nid, -1);

    if (at < 0) {
        return text_bytes("");
    }
    const ASN1_STRING *s =
        X509_NAME_ENTRY_get_data(X509_NAME_get_entry(name, at));

    return (struct bytes){ASN1_STRING_get0_data(s),
                          (size_t)ASN1_STRING_length(s)};
}

#endif /* SRC_MODULES_TLS_NAME_FIELD_H */
