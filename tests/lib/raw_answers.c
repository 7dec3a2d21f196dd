/* Parses HTTP/1.1 responses for tests (see raw_answers.h). */

#include "tests/lib/raw_answers.h"

#include <stdlib.h>
#include <strings.h>

#include "tests/lib/asserts.h"

const char *raw_field(const struct raw_answer *a, const char *name)
{
    static char value[256];
    size_t name_len = strlen(name);
    const char *p = (const char *)a->head.data;
    const char *end = p + a->head.len;

    while (p < end) {
        const char *eol = memmem(p, (size_t)(end - p), "\r\n", 2);

        assert_non_null(eol);
        if ((size_t)(eol - p) > name_len && p[name_len] == ':' &&
            strncasecmp(p, name, name_len) == 0) {
            const char *v = p + name_len + 1;

            v += *v == ' ' ? 1 : 0;
            (void)snprintf(value, sizeof(value), "%.*s", (int)(eol - v), v);
            return value;
        }
        p = eol + 2;
    }
    return NULL;
}

size_t raw_parse(struct bytes got, struct raw_answer *out, size_t max)
{
    size_t n = 0;
    size_t at = 0;

    while (n < max && at < got.len) {
        const uint8_t *p = got.data + at;
        const uint8_t *end = memmem(p, got.len - at, "\r\n\r\n", 4);
        struct raw_answer *a = &out[n];

        if (end == NULL) {
            break;
        }
        assert_memory_equal(p, "HTTP/1.", 7);
        *a = (struct raw_answer){
            .status = (int)strtol((const char *)p + 9, NULL, 10),
            .head = {p, (size_t)(end - p) + 2},
        };
        at += a->head.len + 2;
        const char *length = raw_field(a, "Content-Length");
        if (length != NULL) {
            a->body = (struct bytes){got.data + at,
                                     (size_t)strtoull(length, NULL, 10)};
            if (a->body.len > got.len - at) {
                break;
            }
            at += a->body.len;
        }
        n++;
    }
    return n;
}

void raw_statuses(struct bytes got, char *out, size_t size)
{
    struct raw_answer answers[300];
    size_t n = raw_parse(got, answers, ARRAY_LEN(answers));
    size_t len = 0;

    out[0] = '\0';
    for (size_t i = 0; i < n && len < size; i++) {
        len += (size_t)snprintf(out + len, size - len, "%s%d", i > 0 ? " " : "",
                                answers[i].status);
    }
}
