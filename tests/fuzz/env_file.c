/* Goal: any file of --env-file is read, or refused with a reason, and no value
 * of a client's file spans lines. Method: the input is the file, which we read
 * as each of the two kinds. */

#include "src/client/env_file.h"

#include "src/base/text.h"
#include "src/client/systemd_env.h"
#include "src/server/text_file.h"
#include "tests/fuzz/lib/fuzz.h"

static void read_as_settings(struct bytes text)
{
    struct systemd_env e;
    struct errmsg em = {{0}};
    int rc = systemd_env_parse("file", text, &e, &em);

    ASSERT(rc == 0 || em.text[0] != '\0');
    for (struct bytes rest = buf_bytes(&e.pairs); rest.len > 0;) {
        struct bytes name = text_cut(&rest, '\0');

        ASSERT(name.len > 0);
        ASSERT(text_find(name, '=') == NULL); /* setenv would refuse it */
        ASSERT(rest.len > 0);
        struct bytes value = text_cut(&rest, '\0');

        ASSERT(text_is_utf8(value));
    }
    systemd_env_release(&e);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    struct env_file f = {0};
    struct errmsg em = {{0}};
    int rc;

    read_as_settings((struct bytes){data, len});
    buf_append(&f.text, data, len);
    rc = text_file_decode("file", &f.text, &em);
    rc = rc < 0 ? rc : env_file_parse(&f, "file", &em);
    ASSERT(rc == 0 || em.text[0] != '\0');
    for (size_t i = 0; i < CLIENT_N_VARIABLES; i++) {
        ASSERT(f.values[i] == NULL || strchr(f.values[i], '\n') == NULL);
    }
    env_file_release(&f);
    return 0;
}
