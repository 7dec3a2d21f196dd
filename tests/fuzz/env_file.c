/* Goal: each line of --env-file is an assignment that setenv accepts, or we say
 * what is wrong with it. Method: the input is the file. */

#include "src/base/text.h"
#include "src/client/systemd_env.h"
#include "src/server/text_file.h"
#include "tests/fuzz/lib/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    struct buf text = {};
    struct errmsg em = {};

    buf_append(&text, data, len);
    int rc = text_file_to_utf8("file", &text, &em);
    struct systemd_env e = {.rest = buf_bytes(&text)};

    ASSERT(rc == 0 || em.text[0] != '\0');
    while (rc == 0 && systemd_env_next(&e)) {
        ASSERT(text_find(buf_bytes(&e.name), '=') == nullptr);
        if (e.doubt == nullptr) {
            ASSERT(e.name.len > 0);
            ASSERT(text_is_utf8(buf_bytes(&e.value)));
        }
    }
    systemd_env_release(&e);
    buf_release(&text);
    return 0;
}
