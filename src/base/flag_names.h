/* The names by which messages refer to flags.
 *
 * A process that was started with the flags of etcd must name those flags in
 * its messages. The functions of log.h and err.h therefore rename the flags in
 * their format. They never change an argument, because it may be data, such as
 * the name of a file. */

#ifndef SRC_BASE_FLAG_NAMES_H
#define SRC_BASE_FLAG_NAMES_H

#include <stdarg.h>

#include "src/base/err.h"

/* Returns a copy of `text` with other names of flags, owned by the caller. It
 * must keep the conversions of printf as they are, and be thread-safe. */
typedef char *flag_renamer(const char *text);

/* Rename flags in all later messages of the process, or in none if `fn` is
 * NULL. Call this before other threads start. */
void flag_names_set(flag_renamer *fn);

/* Format like vsnprintf, after renaming the flags in `fmt`. */
int flag_names_format(char *out, size_t size, const char *fmt, va_list ap)
    PRINTF_LIKE(3, 0);

/* Rename the flags in a fixed text that becomes an argument of a message. */
struct errmsg flag_names_in(const char *text);

#endif /* SRC_BASE_FLAG_NAMES_H */
