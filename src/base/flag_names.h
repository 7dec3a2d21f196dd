/* Translates the names of command-line flags in messages.
 *
 * If the process was started with etcd's flags, our messages must use etcd's
 * names for them. So the functions in log.h and err.h rename any flags in their
 * format string. They never touch the arguments, because those may be data,
 * such as a file name. */

#ifndef SRC_BASE_FLAG_NAMES_H
#define SRC_BASE_FLAG_NAMES_H

#include <stdarg.h>

#include "src/base/err.h"

/* Returns a copy of `text` with the flags renamed, which the caller must free.
 * It must leave printf conversions as they are, and be thread-safe. */
typedef char *flag_renamer(const char *text);

/* Use `fn` to rename flags in all messages from now on. NULL turns renaming
 * off. Call this before other threads start. */
void flag_names_set(flag_renamer *fn);

/* Format like vsnprintf, after renaming the flags in `fmt`. */
int flag_names_format(char *out, size_t size, const char *fmt, va_list ap)
    PRINTF_LIKE(3, 0);

/* Like flag_names_format, but return a new string, which the caller frees. */
char *flag_names_vasprintf(const char *fmt, va_list ap) PRINTF_LIKE(1, 0);

/* Rename the flags in `text`. Use this for a fixed text that you pass to a
 * message as an argument, since arguments are not renamed automatically. */
struct errmsg flag_names_in(const char *text);

#endif /* SRC_BASE_FLAG_NAMES_H */
