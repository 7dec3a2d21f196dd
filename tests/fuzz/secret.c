/* Goal: any file of --secret is read, or refused with a reason that does not
 * quote it. Method: the input is the file. */

#include "src/modules/tls/secret.h"

#include "src/server/text_file.h"
#include "tests/fuzz/lib/fuzz.h"

/* No word or number in our messages has as many hex digits in a row. */
#define QUOTE_MIN 8

static void check_message(const char *text)
{
    ASSERT(*text != '\0');
    for (; *text != '\0'; text++) {
        ASSERT(strspn(text, "0123456789abcdefABCDEF") < QUOTE_MIN);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    struct buf text = {0};
    struct errmsg em = {{0}};
    struct secret *s = NULL;
    int rc;

    buf_append(&text, data, len);
    rc = text_file_decode("file", &text, &em);
    rc = rc < 0 ? rc : secret_parse("file", buf_bytes(&text), nullptr, &s, &em);
    if (rc < 0) {
        ASSERT(s == NULL);
        check_message(em.text);
    } else {
        ASSERT(len >= 2 * SECRET_BYTES);
        ASSERT(strlen(secret_ca_name(s, 0)) == SECRET_CA_NAME_SIZE - 1);
        ASSERT(secret_ca_name(s, SECRET_LINES_MAX) == NULL);
    }
    secret_free(s);
    buf_release(&text);
    return 0;
}
