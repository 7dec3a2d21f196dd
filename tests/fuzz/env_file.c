/* Goal: any file of --env-file is read, or refused with a reason, and no value
 * spans lines. Method: the input is the file. */

#include "src/client/env_file.h"

#include "src/server/text_file.h"
#include "tests/fuzz/lib/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    struct env_file f = {0};
    struct errmsg em = {{0}};
    int rc;

    (void)buf_append(&f.text, data, len);
    rc = text_file_decode("file", &f.text, &em);
    rc = rc < 0 ? rc : env_file_parse(&f, "file", &em);
    ASSERT(rc == 0 || em.text[0] != '\0');
    for (size_t i = 0; i < CLIENT_N_VARIABLES; i++) {
        ASSERT(f.values[i] == NULL || strchr(f.values[i], '\n') == NULL);
    }
    env_file_release(&f);
    return 0;
}
