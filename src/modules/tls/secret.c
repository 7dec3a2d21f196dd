/* See secret.h. */

/* Include OpenSSL first: it uses names that src/base/banned.h forbids. */
#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/hmac.h>
#include <openssl/rand.h>
#include <openssl/sha.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include "src/modules/tls/secret.h"

#include <ctype.h>
#include <errno.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/base/text.h"
#include "src/modules/tls/certificate.h"
#include "src/modules/tls/name_field.h"
#include "src/server/redact_secrets.h"
#include "src/server/text_file.h"

#define DIGITS ((size_t)2 * SECRET_BYTES)

/* The size of the largest file that we read as a secret, in bytes. */
#define SECRET_FILE_MAX 4096

static_assert(SECRET_NAME_MAX == CERTIFICATE_NAME_MAX, "a name must fit");

static const char *const units[] = {
    [CERTIFIED_NODE] = "raftexample node",
    [CERTIFIED_USER] = "raftexample user",
    [CERTIFIED_ROOT] = "raftexample root",
};

struct authority {
    EVP_PKEY *key;
    X509 *cert;
    uint64_t id;
    struct secret_name name;
    uint8_t digest[SHA256_DIGEST_LENGTH]; /* of its line in the file */
};

struct secret {
    struct authority lines[SECRET_LINES_MAX];
    size_t n;
};

/* --- deriving the CA --- */

/* The secret is random, so one HMAC is enough to derive a private key.
 *
 * Changing anything here would make all existing logins invalid. */
static void derive_scalar(struct bytes digits,
                          uint8_t out[SHA256_DIGEST_LENGTH])
{
    static const char purpose[] = "raftexample ca 1";
    uint8_t lower[DIGITS];

    ASSERT(digits.len == sizeof(lower));
    for (size_t i = 0; i < digits.len; i++) {
        lower[i] = (uint8_t)tolower(digits.data[i]);
    }
    const uint8_t *mac =
        HMAC(EVP_sha256(), lower, (int)digits.len, (const uint8_t *)purpose,
             strlen(purpose), out, nullptr);
    ASSERT(mac != nullptr);
    out[0] &= 0x7f; /* stay below the order of the curve */
    OPENSSL_cleanse(lower, sizeof(lower));
}

/* We pass the key to OpenSSL as an ECPrivateKey [RFC 5915] without its public
 * half, which OpenSSL then computes. */
static EVP_PKEY *derive_key(struct bytes digits)
{
    enum {
        KEY_AT = 7,
        CURVE_AT = KEY_AT + 32
    };
    static const uint8_t version[] = {0x30, 0x31, 2, 1, 1, 0x04, 32};
    static const uint8_t p256[] = {0xa0, 0x0a, 0x06, 0x08, 0x2a, 0x86,
                                   0x48, 0xce, 0x3d, 0x03, 0x01, 0x07};
    uint8_t der[CURVE_AT + sizeof(p256)];
    const uint8_t *p = der;

    memcpy(der, version, sizeof(version));
    derive_scalar(digits, der + KEY_AT);
    memcpy(der + CURVE_AT, p256, sizeof(p256));

    EVP_PKEY *key = d2i_PrivateKey(EVP_PKEY_EC, nullptr, &p, sizeof(der));
    ASSERT(key != nullptr);
    OPENSSL_cleanse(der, sizeof(der));
    return key;
}

/* An import asks this for every checksum in its input. So we compute only the
 * public key, without OpenSSL's slow decoders and without a certificate. */
uint64_t secret_id_of(struct bytes digits)
{
    uint8_t scalar[SHA256_DIGEST_LENGTH];
    uint8_t encoded[65];

    derive_scalar(digits, scalar);
    EC_GROUP *curve = EC_GROUP_new_by_curve_name(NID_X9_62_prime256v1);
    EC_POINT *point = EC_POINT_new(curve);
    BIGNUM *key = BN_bin2bn(scalar, sizeof(scalar), nullptr);
    bool ok = point != nullptr && key != nullptr &&
              EC_POINT_mul(curve, point, key, nullptr, nullptr, nullptr) == 1 &&
              EC_POINT_point2oct(curve, point, POINT_CONVERSION_UNCOMPRESSED,
                                 encoded, sizeof(encoded), nullptr) > 0;

    ASSERT(ok);
    BN_clear_free(key);
    EC_POINT_free(point);
    EC_GROUP_free(curve);
    OPENSSL_cleanse(scalar, sizeof(scalar));
    return secret_id_of_key(encoded + 1);
}

/* The CA is named after the start of its public key. Verifiers look up a CA by
 * its name, so two secrets must not share one. It is valid from 1970 to the end
 * of 9999, so no clock can be too wrong for it. */
static struct authority derive_authority(struct bytes digits)
{
    struct authority a = {.key = derive_key(digits)};
    uint8_t point[65];
    int ok = EVP_PKEY_get_octet_string_param(a.key, "pub", point, sizeof(point),
                                             &(size_t){});

    ASSERT(ok == 1);
    a.id = secret_id_of_key(point + 1);
    a.name = secret_name_of(a.id);
    a.cert =
        certificate_new(&(struct certificate_spec){.use = CERTIFICATE_OF_CA,
                                                   .name = a.name.text,
                                                   .end_s = SECRET_END_S},
                        a.key, nullptr, a.key);
    return a;
}

/* Return the CA of a line. We take it from `known` if we can, which may be
 * NULL. */
static struct authority authority_of(struct bytes digits,
                                     const struct secret *known)
{
    uint8_t digest[SHA256_DIGEST_LENGTH];
    const uint8_t *done = SHA256(digits.data, digits.len, digest);

    ASSERT(done != nullptr);
    for (size_t i = 0; known != nullptr && i < known->n; i++) {
        if (memcmp(known->lines[i].digest, digest, sizeof(digest)) == 0) {
            (void)EVP_PKEY_up_ref(known->lines[i].key);
            (void)X509_up_ref(known->lines[i].cert);
            return known->lines[i];
        }
    }
    struct authority a = derive_authority(digits);

    memcpy(a.digest, digest, sizeof(digest));
    return a;
}

/* --- the file --- */

void secret_generate(struct buf *out)
{
    uint8_t bytes[SECRET_BYTES];
    int ok = RAND_priv_bytes(bytes, sizeof(bytes));

    ASSERT(ok == 1);
    for (size_t i = 0; i < sizeof(bytes); i++) {
        buf_printf(out, "%02x", bytes[i]);
    }
    buf_append_byte(out, '\n');
    OPENSSL_cleanse(bytes, sizeof(bytes));
}

static bool is_hex(struct bytes text)
{
    for (size_t i = 0; i < text.len; i++) {
        if (!isxdigit(text.data[i])) {
            return false;
        }
    }
    return true;
}

/* Return why `line` is not a secret, or NULL if it is one. */
static const char *find_flaw(struct bytes line)
{
    if (!is_hex(line)) {
        return "this is not a secret, which has only hex digits: copy the file "
               "that raftexample secret FILE has made";
    }
    if (line.len < DIGITS) {
        return "the secret is too short: copy the whole file that raftexample "
               "secret FILE has made";
    }
    if (line.len > DIGITS) {
        return "the secret is too long: each secret has 64 hex digits, on a "
               "line of its own";
    }
    return nullptr;
}

static int add_lines(struct secret *s, const char *path, struct bytes text,
                     const struct secret *known, struct errmsg *em)
{
    for (size_t number = 1; text.len > 0; number++) {
        struct bytes line = text_cut(&text, '\n');

        if (line.len == 0 || line.data[0] == '#') {
            continue;
        }
        const char *flaw = find_flaw(line);

        if (flaw != nullptr) {
            return errmsg_text(em, ERR_INVALID, "%s, line %zu: %s", path,
                               number, flaw);
        }
        if (s->n == SECRET_LINES_MAX) {
            return errmsg_text(em, ERR_INVALID,
                               "%s, line %zu: the file can only hold the old "
                               "and the new secret: delete the others",
                               path, number);
        }
        s->lines[s->n++] = authority_of(line, known);
    }
    if (s->n == 0) {
        return errmsg_text(em, ERR_INVALID,
                           "%s has no secret: copy the file that raftexample "
                           "secret FILE has made",
                           path);
    }
    return 0;
}

int secret_parse(const char *path, struct bytes text,
                 const struct secret *known, struct secret **out,
                 struct errmsg *em)
{
    struct secret *s = xcalloc(1, sizeof(*s));
    int rc = add_lines(s, path, text, known, em);

    if (rc < 0) {
        secret_free(s);
        return rc;
    }
    *out = s;
    return 0;
}

/* Return whether a file with this mode is open to all users by mistake.
 * Kubernetes and Docker make secrets readable for everybody in the container on
 * purpose, either with mode 444 or on a read-only file system. */
static bool is_exposed(const char *path, mode_t mode)
{
    struct statvfs fs;

    return S_ISREG(mode) && (mode & (S_IROTH | S_IWOTH)) != 0 &&
           (mode & (S_IWUSR | S_IWGRP | S_IWOTH)) != 0 &&
           (statvfs(path, &fs) < 0 || (fs.f_flag & ST_RDONLY) == 0);
}

static int read_file(const char *path, struct buf *text, struct errmsg *em)
{
    struct stat st;
    int rc = stat(path, &st) < 0 ? -errno : 0;

    if (rc < 0 && secrets_may_be_content(path)) {
        return errmsg_text(em, rc, "the secret: %s: " SECRETS_KEY_ADVICE,
                           strerror(-rc));
    }
    if (rc < 0) {
        return errmsg_text(em, rc, "%s: %s", path, strerror(-rc));
    }
    if (is_exposed(path, st.st_mode)) {
        return errmsg_text(em, ERR_INVALID,
                           "%s holds the secret, but all users may open it: "
                           "run chmod o= %s",
                           path, path);
    }
    rc = text_file_read(path, SECRET_FILE_MAX, text, em);
    /* text_file_read adds a line break to an empty text. */
    if (rc >= 0 && S_ISFIFO(st.st_mode) && text_is(buf_bytes(text), "\n")) {
        return errmsg_text(
            em, ERR_INVALID,
            "%s: the pipe is empty, or was already read: use a file", path);
    }
    return rc;
}

int secret_load(const char *path, struct secret **out, struct errmsg *em)
{
    return secret_load_sharing(path, nullptr, out, em);
}

int secret_load_sharing(const char *path, const struct secret *known,
                        struct secret **out, struct errmsg *em)
{
    AUTO_BUF text = {};
    int rc = read_file(path, &text, em);

    if (rc >= 0) {
        rc = secret_parse(path, buf_bytes(&text), known, out, em);
        OPENSSL_cleanse(text.data, text.len);
    }
    return rc;
}

void secret_free(struct secret *s)
{
    for (size_t i = 0; s != nullptr && i < s->n; i++) {
        X509_free(s->lines[i].cert);
        EVP_PKEY_free(s->lines[i].key);
    }
    xfree(s);
}

const char *secret_ca_name(const struct secret *s, size_t line)
{
    return line < s->n ? s->lines[line].name.text : nullptr;
}

uint64_t secret_line_id(const struct secret *s, size_t line)
{
    return s != nullptr && line < s->n ? s->lines[line].id : 0;
}

/* --- issuing certificates --- */

static X509 *sign(const struct secret *s, const struct secret_holder *h,
                  EVP_PKEY *key)
{
    ASSERT(h->kind != CERTIFIED_BY_OWN_CA);
    struct certificate_spec spec = {
        .use = h->kind == CERTIFIED_NODE ? CERTIFICATE_OF_NODE
                                         : CERTIFICATE_OF_CLIENT,
        .name = h->name,
        .unit = units[h->kind],
        .hosts = h->hosts,
        .n_hosts = h->n_hosts,
        .begin_s = h->begin_s,
        .end_s = h->end_s,
    };

    return certificate_new(&spec, key, s->lines[0].cert, s->lines[0].key);
}

void secret_issue(const struct secret *s, const struct secret_holder *h,
                  struct buf *out, uint8_t fingerprint[CERTIFIED_FINGERPRINT])
{
    EVP_PKEY *key = certificate_new_key();
    X509 *cert = sign(s, h, key);
    int ok = X509_digest(cert, EVP_sha256(), fingerprint, nullptr);

    ASSERT(ok == 1);
    certificate_put_key(out, key);
    certificate_put(out, cert);
    X509_free(cert);
    EVP_PKEY_free(key);
}

void secret_issue_to(const struct secret *s, const struct secret_holder *h,
                     SSL_CTX *const *contexts, size_t n)
{
    EVP_PKEY *key = certificate_new_key();
    X509 *cert = sign(s, h, key);

    for (size_t i = 0; i < n; i++) {
        int ok = SSL_CTX_use_cert_and_key(contexts[i], cert, key, nullptr, 1);

        ASSERT(ok == 1);
    }
    X509_free(cert);
    EVP_PKEY_free(key);
}

/* --- verifying certificates --- */

void secret_put_cas(const struct secret *s, struct buf *out)
{
    for (size_t i = 0; i < s->n; i++) {
        certificate_put(out, s->lines[i].cert);
    }
}

void secret_put_chain(const struct secret *s, struct buf *out)
{
    if (s->n == 2) {
        const struct certificate_spec spec = {.use = CERTIFICATE_OF_CA,
                                              .name = s->lines[0].name.text,
                                              .end_s = SECRET_END_S};
        X509 *cert = certificate_new(&spec, s->lines[0].key, s->lines[1].cert,
                                     s->lines[1].key);

        certificate_put(out, cert);
        X509_free(cert);
    }
    certificate_put(out, s->lines[s->n - 1].cert);
}

void secret_put_limited_cas(const struct secret *s, const char *const *hosts,
                            size_t n_hosts, struct buf *out)
{
    ASSERT(n_hosts > 0);
    for (size_t i = 0; i < s->n; i++) {
        const struct authority *a = &s->lines[i];
        const struct certificate_spec spec = {.use = CERTIFICATE_OF_CA,
                                              .name = a->name.text,
                                              .hosts = hosts,
                                              .n_hosts = n_hosts,
                                              .end_s = SECRET_END_S};
        X509 *cert = certificate_new(&spec, a->key, nullptr, a->key);

        certificate_put(out, cert);
        X509_free(cert);
    }
}

void secret_trust(const struct secret *s, SSL_CTX *ctx)
{
    for (size_t i = 0; i < s->n; i++) {
        int ok =
            X509_STORE_add_cert(SSL_CTX_get_cert_store(ctx), s->lines[i].cert);

        ASSERT(ok == 1);
    }
}

void secret_request(const struct secret *s, SSL_CTX *ctx)
{
    for (size_t i = 0; i < s->n; i++) {
        int ok = SSL_CTX_add_client_CA(ctx, s->lines[i].cert);

        ASSERT(ok == 1);
    }
}

/* We check the signature, because another CA that the port trusts could sign a
 * certificate with the same issuer and unit. */
static bool has_signed(const struct secret *s, X509 *cert, const X509 *signer)
{
    bool is_signed = false;

    for (size_t i = 0; i < s->n && !is_signed; i++) {
        is_signed =
            signer == s->lines[i].cert ||
            (X509_NAME_cmp(X509_get_issuer_name(cert),
                           X509_get_subject_name(s->lines[i].cert)) == 0 &&
             X509_verify(cert, s->lines[i].key) == 1);
    }
    ERR_clear_error();
    return is_signed;
}

uint64_t secret_issuer_of(const X509 *cert)
{
    const X509_NAME *issuer = X509_get_issuer_name(cert);

    return X509_NAME_entry_count(issuer) == 1
               ? secret_id_of_name(name_field(issuer, NID_commonName))
               : 0;
}

/* Return the kind that `cert` claims to be. Without a known unit, it counts as
 * a user's. Such a certificate opens nothing unless the cluster has recorded
 * it. */
static enum certified_kind claimed_kind(const X509 *cert)
{
    struct bytes unit =
        name_field(X509_get_subject_name(cert), NID_organizationalUnitName);

    if (secret_issuer_of(cert) == 0) {
        return CERTIFIED_BY_OWN_CA;
    }
    return text_is(unit, units[CERTIFIED_NODE])   ? CERTIFIED_NODE
           : text_is(unit, units[CERTIFIED_ROOT]) ? CERTIFIED_ROOT
                                                  : CERTIFIED_USER;
}

bool secret_is_self_issued(const X509 *cert)
{
    enum certified_kind kind = claimed_kind(cert);

    return kind == CERTIFIED_NODE || kind == CERTIFIED_ROOT;
}

/* A secret can be dropped between a handshake and this call. Its certificates
 * must not pass for those of the operator's CA then, which need no record. So
 * we give them the kind with the fewest rights. */
enum certified_kind secret_kind_of(const struct secret *s, X509 *cert,
                                   const X509 *signer)
{
    enum certified_kind kind =
        s == nullptr ? CERTIFIED_BY_OWN_CA : claimed_kind(cert);

    if (kind == CERTIFIED_BY_OWN_CA || kind == CERTIFIED_USER) {
        return kind;
    }
    return has_signed(s, cert, signer) ? kind : CERTIFIED_USER;
}
