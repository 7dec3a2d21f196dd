/* Keeps a static program from loading shared libraries. Only `make STATIC=1`
 * links this file.
 *
 * Even in a static program, glibc loads the name services that nsswitch.conf
 * lists, and OpenSSL the providers and engines of openssl.cnf. Such a module
 * brings the C library of the host into the process, which crashes unless that
 * library is the release that we were linked with.
 *
 * So the linker (--wrap) redirects both ways of loading a library to the
 * functions below. To their callers, no module seems to be installed. */

#include <stdlib.h>

#include "src/base/common.h"

void *refuse_dlopen(const char *file, int mode) __asm__("__wrap_dlopen");

void *refuse_dlopen(const char *file, int mode)
{
    (void)file;
    (void)mode;
    return NULL;
}

/* Read an openssl.cnf only if the user names it. The file of the host may take
 * all algorithms from a module, as for FIPS, which would leave us with none. */
__attribute__((constructor)) static void use_built_in_algorithms(void)
{
    int rc = setenv("OPENSSL_CONF", "/dev/null", false);

    ASSERT(rc == 0);
}

#ifdef __GLIBC__ /* musl has no modules */

#include <nss.h>

/* glibc has its own dlopen for name services, character sets and libidn. */
void *libc_dlopen(const char *file,
                  int mode) __asm__("__real___libc_dlopen_mode");
void *refuse_libc_dlopen(const char *file,
                         int mode) __asm__("__wrap___libc_dlopen_mode");

void *refuse_libc_dlopen(const char *file, int mode)
{
    /* Before 2.34, glibc cannot even read /etc/hosts without a module. */
    return __GLIBC_PREREQ(2, 34) ? NULL : libc_dlopen(file, mode);
}

/* Look up hosts with the two services that are built into glibc. The list in
 * nsswitch.conf may lack them. And if it ends with a missing module, an unknown
 * name is reported as a system error, so a node would not wait for its name. */
__attribute__((constructor)) static void use_built_in_services(void)
{
    int rc = __nss_configure_lookup("hosts", "files dns");

    ASSERT(rc == 0);
}

#endif
