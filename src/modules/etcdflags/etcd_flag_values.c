/* Parses values in Go's syntax (see etcd_flag_values.h). We strip underscores,
 * prefixes and signs, and leave the rest to strtoull and text_get_duration. */

#include "src/modules/etcdflags/etcd_flag_values.h"

#include <ctype.h>
#include <errno.h>

#include "src/base/text.h"

#define DIGITS_MAX 70 /* for 64 binary digits and their prefix */

static int base_of(const char *digits)
{
    switch (digits[0] == '0' ? tolower((unsigned char)digits[1]) : 0) {
    case 'x':
        return 16;
    case 'o':
        return 8;
    case 'b':
        return 2;
    default:
        return digits[0] == '0' && digits[1] != '\0' ? 8 : 10;
    }
}

bool etcd_value_number(const char *text, uint64_t *out)
{
    char digits[DIGITS_MAX] = "";
    size_t n = 0;
    size_t prefix;
    int base;
    char *end;

    for (; *text != '\0' && n + 1 < sizeof(digits); text++) {
        if (*text != '_') {
            digits[n++] = *text;
        }
    }
    base = base_of(digits);
    prefix = base != 10 && isalpha((unsigned char)digits[1]) ? 2 : 0;
    if (*text != '\0' || !isxdigit((unsigned char)digits[prefix])) {
        return false;
    }
    errno = 0;
    *out = strtoull(digits + prefix, &end, base);
    return errno == 0 && *end == '\0';
}

bool etcd_value_duration(const char *text, double *ms)
{
    bool is_negative = text[0] == '-';

    if (!text_get_duration(text_bytes(text + (is_negative || text[0] == '+')),
                           ms)) {
        return false;
    }
    *ms = is_negative ? 0 : *ms;
    return true;
}

const char *etcd_value_level(const char *text)
{
    static const struct {
        const char *etcd;
        const char *own;
    } levels[] = {
        {"debug", "debug"},  {"info", "info"},   {"warn", "warn"},
        {"warning", "warn"}, {"error", "error"}, {"dpanic", "error"},
        {"panic", "error"},  {"fatal", "error"},
    };

    for (size_t i = 0; i < ARRAY_LEN(levels); i++) {
        if (strcasecmp(text, levels[i].etcd) == 0) {
            return levels[i].own;
        }
    }
    return nullptr;
}
