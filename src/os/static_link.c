/* Keeps a static program from loading shared libraries. Only `make STATIC=1`
 * links this file.
 *
 * Even in a static program, glibc loads the name services listed in
 * nsswitch.conf, and OpenSSL loads the providers and engines listed in
 * openssl.cnf. Such a module pulls the host's C library into our process. That
 * crashes, unless it is the same release that we were linked with.
 *
 * So we have the linker (--wrap) redirect both ways of loading a library to the
 * functions below. To their callers, it looks as if no module were
 * installed. */

#include <stdlib.h>

#include "src/base/common.h"
#include "src/os/inherited.h"

void *refuse_dlopen(const char *file, int mode) __asm__("__wrap_dlopen");

void *refuse_dlopen(const char *file, int mode)
{
    (void)file;
    (void)mode;
    return nullptr;
}

/* Make OpenSSL ignore the host's openssl.cnf, unless the user sets
 * OPENSSL_CONF. That file may take all algorithms from a module, as it does for
 * FIPS. We cannot load modules, so we would have no algorithms at all. The
 * programs that we run must not get this variable. */
__attribute__((constructor)) static void use_built_in_algorithms(void)
{
    inherited_save();
    int rc = setenv("OPENSSL_CONF", "/dev/null", false);

    ASSERT(rc == 0);
}

#ifdef __GLIBC__ /* musl has no modules */

#include <nss.h>

/* glibc uses an internal dlopen to load name services, character sets and
 * libidn, so we intercept that too. */
void *libc_dlopen(const char *file,
                  int mode) __asm__("__real___libc_dlopen_mode");
void *refuse_libc_dlopen(const char *file,
                         int mode) __asm__("__wrap___libc_dlopen_mode");

void *refuse_libc_dlopen(const char *file, int mode)
{
    /* Before 2.34, glibc cannot even read /etc/hosts without a module. */
    return __GLIBC_PREREQ(2, 34) ? nullptr : libc_dlopen(file, mode);
}

/* Resolve host names with the two services that are built into glibc, whatever
 * nsswitch.conf says. That file may not list them. It may also end with a
 * module that we cannot load. An unknown name would then look like a system
 * error, and a node would not wait for its name to appear. */
__attribute__((constructor)) static void use_built_in_services(void)
{
    int rc = __nss_configure_lookup("hosts", "files dns");

    ASSERT(rc == 0);
}

#endif
