/* Goal: any login file is read, or refused with a reason, and yields only URLs
 * with TLS. Method: the input is the file. */

#include "src/client/login_file.h"

#include "src/base/text.h"
#include "src/modules/tls/pem_text.h"
#include "src/net/addr.h"
#include "tests/fuzz/lib/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    struct login_file f;
    struct errmsg em = {{0}};
    int rc = login_file_parse("file", (struct bytes){data, len}, &f, &em);

    fuzz_use(text_bytes(pem_explain_mishap((struct bytes){data, len})));
    ASSERT(rc == 0 || em.text[0] != '\0');
    for (struct bytes rest = buf_bytes(&f.urls); rest.len > 0;) {
        struct addr addr;
        int parsed = addr_parse_url(text_cut(&rest, ','), &addr, NULL);

        ASSERT(parsed == 0);
        ASSERT(addr.is_tls);
    }
    if (rc == 0) {
        ASSERT(text_is_utf8(buf_bytes(&f.pem.holder)));
        (void)login_file_explain_refusal(&f, "https://db1:12380", &em);
    }
    login_file_release(&f);
    return 0;
}
