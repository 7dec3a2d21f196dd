/* Goal: the search for credentials copes with any content, and finds the secret
 * behind any line of text. Method: the input is a file of an import. */

#include "src/cli/transfer/import_secrets.h"

#include "src/base/secret_id.h"
#include "src/base/text.h"
#include "src/modules/tls/secret.h"
#include "tests/fuzz/lib/fuzz.h"

#define SECRET                                                                 \
    "00112233445566778899aabbccddeeff00112233445566778899aabbccddeeff"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    AUTO(import_secrets_release) struct import_secrets s = {};
    const struct bytes name = text_bytes("cluster.secret");
    const struct bytes content = {data, len};
    AUTO_BUF file = {};

    buf_printf(&s.ca_names, "%s\n",
               secret_name_of(secret_id_of(text_bytes(SECRET))).text);
    (void)import_secrets_reason(import_secrets_find(&s, name, content));
    if (text_is_utf8(content)) {
        buf_append(&file, data, len);
        buf_append_str(&file, "\n" SECRET "\n");
        ASSERT(import_secrets_find(&s, name, buf_bytes(&file)) ==
               CREDENTIAL_LIVE_SECRET);
    }
    return 0;
}
