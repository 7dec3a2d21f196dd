/* Goal: any files of the AWS CLI are read, or refused with a message of one
 * line, and the keys of a profile come from one file. Method: the input is the
 * file `config`, a form feed, and the file `credentials`. */

#include "src/objstore/aws_profile.h"

#include "src/base/text.h"
#include "tests/fuzz/lib/fuzz.h"

static bool succeeds(int rc, const struct errmsg *em)
{
    ASSERT(rc == 0 || (rc == ERR_INVALID && em->text[0] != '\0'));
    ASSERT(rc == 0 || strpbrk(em->text, "\r\n") == NULL);
    return rc == 0;
}

static void use(const struct aws_profile *p)
{
    struct aws_setting endpoint;
    struct aws_profile_keys keys;
    struct errmsg em = {{0}};

    if (succeeds(aws_profile_endpoint(p, "s3", &endpoint, &em), &em) &&
        endpoint.value != NULL) {
        ASSERT(strcmp(endpoint.key, "endpoint_url") == 0);
        ASSERT(endpoint.value[0] != '\0');
        ASSERT(strpbrk(endpoint.value, "\r\n") == NULL);
        ASSERT(!endpoint.is_continued);
    }
    if (succeeds(aws_profile_keys(p, &keys, &em), &em) &&
        keys.id.value != NULL) {
        ASSERT(keys.secret.path == keys.id.path);
        ASSERT(keys.token.value == NULL || keys.token.path == keys.id.path);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    struct bytes rest = {data, len};
    struct bytes config = text_cut(&rest, '\f');
    struct aws_profile p = {.n_sections = 0};
    struct errmsg em = {{0}};
    int rc = aws_file_parse("config", config, &p.config, &em);

    rc = rc < 0 ? rc : aws_file_parse("credentials", rest, &p.credentials, &em);
    rc = rc < 0 ? rc : aws_profile_select(&p, len % 2 ? "x" : "default", &em);
    if (succeeds(rc, &em)) {
        use(&p);
    }
    aws_profile_release(&p);
    return 0;
}
