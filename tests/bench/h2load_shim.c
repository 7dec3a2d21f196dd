/* Gives h2load the two things that it lacks for our benchmark, when it is
 * loaded with LD_PRELOAD: a client certificate, and a different key in each
 * request. */

#include <dlfcn.h>
#include <openssl/ssl.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

/* The key of a request lies within this many bytes. */
constexpr ssize_t HEAD_BYTES = 64;

/* Present the certificate in the file CLIENT_CERT, with the key in
 * CLIENT_KEY. */
SSL_CTX *SSL_CTX_new(const SSL_METHOD *method)
{
    typeof(SSL_CTX_new) *real = dlsym(RTLD_NEXT, "SSL_CTX_new");
    SSL_CTX *ctx = real(method);

    if (SSL_CTX_use_certificate_chain_file(ctx, getenv("CLIENT_CERT")) != 1 ||
        SSL_CTX_use_PrivateKey_file(ctx, getenv("CLIENT_KEY"),
                                    SSL_FILETYPE_PEM) != 1) {
        abort();
    }
    return ctx;
}

/* h2load reads the body of each request from its file. We replace each # near
 * the beginning with a random digit. */
ssize_t pread(int fd, void *buf, size_t len, off_t offset)
{
    ssize_t n = syscall(SYS_pread64, fd, buf, len, offset);
    char *body = buf;

    for (ssize_t i = 0; offset == 0 && i < n && i < HEAD_BYTES; i++) {
        if (body[i] == '#') {
            body[i] = (char)('0' + random() % 10);
        }
    }
    return n;
}
