/* See certificate.h. */

/* Include OpenSSL first: it uses names that src/base/banned.h forbids. */
#include <openssl/bio.h>
#include <openssl/pem.h>
#include <openssl/rand.h>
#include <openssl/x509v3.h>

#include "src/modules/tls/certificate.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <strings.h>
#include <sys/socket.h>

#define DAY_S (UINT64_C(24) * 60 * 60)

static void must(int result)
{
    ASSERT(result > 0);
}

/* --- fields of a certificate --- */

static void set_serial(X509 *x)
{
    uint8_t bytes[16];
    BIGNUM *n;

    must(RAND_bytes(bytes, sizeof(bytes)));
    bytes[0] = (bytes[0] & 0x7f) | 0x40; /* positive, and of constant length */
    n = BN_bin2bn(bytes, sizeof(bytes), nullptr);
    must(BN_to_ASN1_INTEGER(n, X509_get_serialNumber(x)) != nullptr);
    BN_free(n);
}

uint64_t certificate_time_s(const ASN1_TIME *time)
{
    ASN1_TIME *epoch = ASN1_TIME_set(nullptr, 0);
    int days = 0;
    int seconds = 0;

    ASSERT(epoch != nullptr);
    (void)ASN1_TIME_diff(&days, &seconds, epoch, time);
    ASN1_TIME_free(epoch);
    return days < 0 || seconds < 0 ? 0
                                   : (uint64_t)days * DAY_S + (uint64_t)seconds;
}

/* We count in days, because a time_t of 32 bits ends in 2038. */
static void set_time(ASN1_TIME *t, uint64_t s)
{
    must(ASN1_TIME_adj(t, 0, (int)(s / DAY_S), (long)(s % DAY_S)) != nullptr);
}

static void add_to_name(X509_NAME *name, int nid, const char *text)
{
    must(X509_NAME_add_entry_by_NID(name, nid, MBSTRING_UTF8,
                                    (const unsigned char *)text, -1, -1, 0));
}

static void set_subject(X509 *x, const struct certificate_spec *spec)
{
    X509_NAME *name = X509_NAME_new();

    ASSERT(name != nullptr);
    if (spec->unit != nullptr) {
        add_to_name(name, NID_organizationalUnitName, spec->unit);
    }
    add_to_name(name, NID_commonName, spec->name);
    must(X509_set_subject_name(x, name));
    X509_NAME_free(name);
}

static void add_extension(X509 *x, X509 *issuer, int nid, const char *value)
{
    X509V3_CTX ctx;
    X509_EXTENSION *e;

    X509V3_set_ctx(&ctx, issuer, x, nullptr, nullptr, 0);
    e = X509V3_EXT_conf_nid(nullptr, &ctx, nid, value);
    ASSERT(e != nullptr);
    must(X509_add_ext(x, e, -1));
    X509_EXTENSION_free(e);
}

static bool is_repeated(const struct certificate_spec *spec, size_t i)
{
    for (size_t k = 0; k < i; k++) {
        if (strcmp(spec->hosts[k], spec->hosts[i]) == 0) {
            return true;
        }
    }
    return false;
}

static bool is_ip(int family, const char *host)
{
    struct in6_addr number;

    return inet_pton(family, host, &number) == 1;
}

static void add_hosts(X509 *x, const struct certificate_spec *spec)
{
    GENERAL_NAMES *names = GENERAL_NAMES_new();

    ASSERT(names != nullptr);
    for (size_t i = 0; i < spec->n_hosts; i++) {
        const char *host = spec->hosts[i];
        bool is_number = is_ip(AF_INET, host) || is_ip(AF_INET6, host);

        if (!is_repeated(spec, i)) {
            GENERAL_NAME *name =
                a2i_GENERAL_NAME(nullptr, nullptr, nullptr,
                                 is_number ? GEN_IPADD : GEN_DNS, host, 0);

            ASSERT(name != nullptr);
            must(sk_GENERAL_NAME_push(names, name));
        }
    }
    if (spec->n_hosts > 0) {
        must(X509_add1_ext_i2d(x, NID_subject_alt_name, names, 0, 0));
    }
    GENERAL_NAMES_free(names);
}

static bool has_host_below(const struct certificate_spec *spec,
                           const char *host)
{
    for (size_t i = 0; i < spec->n_hosts; i++) {
        for (const char *dot = strchr(spec->hosts[i], '.'); dot != nullptr;
             dot = strchr(dot + 1, '.')) {
            if (strcasecmp(dot + 1, host) == 0) {
                return true;
            }
        }
    }
    return false;
}

/* Let a CA vouch only for servers at its hosts. A permitted name also permits
 * all names below it [RFC 5280 4.2.1.10], so "app" would open the top-level
 * domain .app. We exclude those, unless one of them is a host itself. */
static void add_constraints(X509 *x, const struct certificate_spec *spec)
{
    AUTO_BUF list = {};

    buf_append_str(&list, "critical");
    for (size_t i = 0; i < spec->n_hosts; i++) {
        const char *host = spec->hosts[i];

        if (is_repeated(spec, i)) {
            continue;
        }
        if (is_ip(AF_INET, host)) {
            buf_printf(&list, ",permitted;IP:%s/255.255.255.255", host);
        } else if (is_ip(AF_INET6, host)) {
            buf_printf(&list, ",permitted;IP:%s/%s", host,
                       "ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff");
        } else {
            buf_printf(&list, ",permitted;DNS:%s", host);
            if (!has_host_below(spec, host)) {
                buf_printf(&list, ",excluded;DNS:.%s", host);
            }
        }
    }
    add_extension(x, x, NID_name_constraints, buf_cstr(&list));
    add_extension(x, x, NID_ext_key_usage, "serverAuth");
}

/* Strict clients require all of these extensions [RFC 5280 4.2.1]. */
static void add_extensions(X509 *x, X509 *issuer, enum certificate_use use)
{
    add_extension(x, issuer, NID_subject_key_identifier, "hash");
    if (issuer != x) {
        add_extension(x, issuer, NID_authority_key_identifier, "keyid");
    }
    if (use == CERTIFICATE_OF_CA) {
        add_extension(x, issuer, NID_basic_constraints,
                      "critical,CA:TRUE,pathlen:0");
        add_extension(x, issuer, NID_key_usage, "critical,keyCertSign");
        return;
    }
    add_extension(x, issuer, NID_basic_constraints, "critical,CA:FALSE");
    add_extension(x, issuer, NID_key_usage, "critical,digitalSignature");
    add_extension(x, issuer, NID_ext_key_usage,
                  use == CERTIFICATE_OF_NODE ? "serverAuth,clientAuth"
                                             : "clientAuth");
}

/* --- keys and certificates --- */

EVP_PKEY *certificate_new_key(void)
{
    EVP_PKEY *key = EVP_EC_gen("P-256");

    ASSERT(key != nullptr);
    return key;
}

X509 *certificate_new(const struct certificate_spec *spec, EVP_PKEY *key,
                      X509 *issuer, EVP_PKEY *issuer_key)
{
    X509 *x = X509_new();

    ASSERT(x != nullptr);
    issuer = issuer == nullptr ? x : issuer;
    must(X509_set_version(x, X509_VERSION_3));
    set_serial(x);
    set_time(X509_getm_notBefore(x), spec->begin_s);
    set_time(X509_getm_notAfter(x), spec->end_s);
    set_subject(x, spec);
    must(X509_set_issuer_name(x, X509_get_subject_name(issuer)));
    must(X509_set_pubkey(x, key));
    add_extensions(x, issuer, spec->use);
    if (spec->use == CERTIFICATE_OF_CA && spec->n_hosts > 0) {
        add_constraints(x, spec);
    } else {
        add_hosts(x, spec);
    }
    must(X509_sign(x, issuer_key, EVP_sha256()));
    return x;
}

/* --- PEM form --- */

static BIO *new_output(void)
{
    BIO *bio = BIO_new(BIO_s_mem());

    ASSERT(bio != nullptr);
    return bio;
}

static void move_output(BIO *from, struct buf *to)
{
    char *data = nullptr;
    long n = BIO_get_mem_data(from, &data);

    ASSERT(n > 0);
    buf_append(to, data, (size_t)n);
    BIO_free(from);
}

void certificate_put(struct buf *out, const X509 *cert)
{
    BIO *bio = new_output();

    must(PEM_write_bio_X509(bio, cert));
    move_output(bio, out);
}

void certificate_put_key(struct buf *out, const EVP_PKEY *key)
{
    BIO *bio = new_output();

    must(PEM_write_bio_PrivateKey(bio, key, nullptr, nullptr, 0, nullptr,
                                  nullptr));
    move_output(bio, out);
}
