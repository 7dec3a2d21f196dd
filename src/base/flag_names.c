/* Renames flags in messages (see flag_names.h). The renamer is a global
 * variable, because a process has only one command line. Our libraries never
 * set it. */

#include "src/base/flag_names.h"

#include "src/base/alloc.h"

static flag_renamer *renamer;

void flag_names_set(flag_renamer *fn)
{
    renamer = fn;
}

int flag_names_format(char *out, size_t size, const char *fmt, va_list ap)
{
    AUTO_FREE char *renamed = nullptr;
    int len;

    if (renamer != nullptr) {
        renamed = renamer(fmt);
        fmt = renamed;
    }
    len = vsnprintf(out, size, fmt, ap);
    return len;
}

char *flag_names_vasprintf(const char *fmt, va_list ap)
{
    va_list again;

    va_copy(again, ap);
    size_t size = (size_t)flag_names_format(nullptr, 0, fmt, ap) + 1;
    char *text = xmalloc(size);

    (void)flag_names_format(text, size, fmt, again);
    va_end(again);
    return text;
}

struct errmsg flag_names_in(const char *text)
{
    AUTO_FREE char *renamed = renamer != nullptr ? renamer(text) : nullptr;
    struct errmsg out;

    (void)snprintf(out.text, sizeof(out.text), "%s",
                   renamed != nullptr ? renamed : text);
    return out;
}
