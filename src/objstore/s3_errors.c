/* Turns an error response from S3 or STS into an error code and a message.
 *
 * The status alone says little. Amazon responds 400 to an expired token, to a
 * disabled KMS key and to a slow upload, and each needs a different reaction.
 * So we go by the code in the body [AWS S3, Error responses], and use the
 * status only for codes that we do not know. */

#include <errno.h>

#include "src/base/alloc.h"
#include "src/objstore/s3_client.h"

#define QUOTE_MAX 140
/* We hide longer words in a server's message, because they may be tokens. */
#define WORD_MAX 36

struct refusal {
    /* We match this as a substring, because stores spell their error codes
     * differently. */
    const char *code;
    int rc;
    const char *advice; /* may be NULL */
    /* Some codes have many causes. If this is set, the row only applies if the
     * server's message contains it, ignoring case. */
    const char *message;
};

#define CONFLICT_ADVICE "another request has used this name at the same time"
#define SSE_C_ADVICE                                                           \
    "the store wants the key with which another program has encrypted the "    \
    "file (SSE-C): make a plain copy with `aws s3 cp --sse-c-copy-source`"

/* The first row that matches applies. */
static const struct refusal known[] = {
    /* Temporary errors. They must come before the "KMS" row, or a temporary KMS
     * failure would make a file count as unreadable. */
    {"SlowDown", -EAGAIN, .advice = "the store limits the rate of requests"},
    {"Throttl", -EAGAIN, .advice = "the store limits the rate of requests"},
    {"Timeout", .rc = -EAGAIN},
    {"Internal", .rc = -EAGAIN},
    {"KeyUnavailable", .rc = -EAGAIN},
    {"BadDigest", .rc = -EAGAIN}, /* the body was damaged in transit */
    {"SHA256Mismatch", .rc = -EAGAIN},
    {"IncompleteBody", .rc = -EAGAIN},
    {"IDPCommunication", .rc = -EAGAIN}, /* STS cannot reach the issuer */
    {"OperationAborted", -EAGAIN, .advice = CONFLICT_ADVICE},
    {"ConditionalRequestConflict", -EAGAIN, .advice = CONFLICT_ADVICE},

    /* The file is there, but the store cannot deliver it. */
    {"KMS", -EREMOTE,
     .advice = "the store cannot use the KMS key of the file: enable the key, "
               "cancel its deletion, or allow its use"},
    {"InvalidRequest", -EREMOTE, SSE_C_ADVICE, "encryption"},
    {"InvalidArgument", -EREMOTE, SSE_C_ADVICE, "encryption"}, /* Ceph */
    {"InvalidObjectState", -EREMOTE,
     .advice = "the file is in cold storage: bring it back with `aws s3api "
               "restore-object`, and try again when that has finished"},

    {"NoSuchKey", .rc = -ENOENT},
    {"NoSuchBucket", -ENOENT,
     .advice = "create the bucket, or correct its name"},
    {"NoSuchUpload", -EIO, .advice = "the store has discarded the upload"},
    {"PreconditionFailed", -EEXIST,
     .advice = "the file already exists: choose another name"},

    {"Skewed", -EACCES, .advice = "correct the clock of this machine"},
    {"Identity", -EACCES,
     .advice = "the role must trust the issuer of the token"},
    {"Token", ERR_REFUSED, .advice = "renew the credentials"},
    {"AccessKey", ERR_REFUSED, .advice = "correct the id of the access key"},
    {"Signature", -EACCES, .advice = "correct the secret key or AWS_REGION"},
    {"AccessDenied", -EACCES,
     "allow kms:Decrypt and kms:GenerateDataKey for the KMS key", "kms:"},
    {"AccessDenied", -EACCES, .advice = "allow this request in the policy"},
};

/* Find the row for the error document `xml`. Returns NULL if there is none. */
static const struct refusal *find_known(struct bytes xml, const char *code)
{
    AUTO_FREE char *message = s3_xml_text(xml, "Message");
    const struct refusal *found = nullptr;

    for (size_t i = 0; found == nullptr && i < ARRAY_LEN(known); i++) {
        const struct refusal *row = &known[i];

        if (strstr(code, row->code) != nullptr &&
            (row->message == nullptr ||
             strcasestr(message, row->message) != nullptr)) {
            found = row;
        }
    }
    return found;
}

static int error_of_status(int status)
{
    bool is_late_error = status < 300;
    bool is_server_error = status >= 500 && status != 501;

    if (status == 401 || status == 403 || status == 405) {
        return -EACCES;
    }
    if (is_late_error || is_server_error || status == 408 || status == 429) {
        return -EAGAIN;
    }
    return -EIO;
}

/* Return the advice for a response without a known code, or NULL. */
static const char *advise_on_status(int status, const char *code)
{
    if (status == 413) {
        return "the upload is too large for a proxy in front of the store: "
               "raise its limit above 8 MiB (client_max_body_size in nginx)";
    }
    if (code[0] == '\0' && status != 416 && status < 500) {
        return "check AWS_ENDPOINT_URL and the proxy: this is not S3";
    }
    return nullptr;
}

/* Append `before`, followed by the text of the response's <tag> element. Some
 * servers echo our request, so we leave out anything that may be a secret. */
static void put_quoted(const struct s3 *s, const char *before, const char *tag,
                       struct buf *out)
{
    AUTO_FREE char *text = s3_xml_text(buf_bytes(&s->x.answer), tag);
    const char *secrets[] = {s->keys.secret, s->keys.token};

    for (size_t i = 0; i < ARRAY_LEN(secrets); i++) {
        char *at = secrets[i] == nullptr || secrets[i][0] == '\0'
                       ? nullptr
                       : strstr(text, secrets[i]);

        *(at != nullptr ? at : text + strlen(text)) = '\0';
    }
    size_t end = out->len + QUOTE_MAX;

    for (struct bytes rest = text_bytes(text); rest.len > 0 && out->len < end;
         before = " ") {
        struct bytes word = text_cut(&rest, ' ');

        buf_append_str(out, before);
        text_put_shown(out, word.len > WORD_MAX ? text_bytes("...") : word);
    }
}

/* If we have asked in the wrong region, the response names the right one.
 * Return that region, or empty bytes. */
static struct bytes find_other_region(const struct s3 *s)
{
    struct bytes xml = buf_bytes(&s->x.answer);
    struct bytes region =
        s3_field(buf_bytes(&s->x.head), "x-amz-bucket-region");

    if (region.len == 0) {
        region = s3_xml_next(&xml, "Region");
    }
    if (s->x.status >= 403 || region.len > WORD_MAX ||
        text_is(region, s->region)) {
        return text_bytes("");
    }
    return region;
}

int s3_explain_refusal(const struct s3 *s, struct errmsg *em)
{
    struct bytes xml = buf_bytes(&s->x.answer);
    AUTO_FREE char *code = s3_xml_text(xml, "Code");
    const struct refusal *row = find_known(xml, code);
    int status = s->x.status;
    int rc = row != nullptr ? row->rc : error_of_status(status);
    const char *advice =
        row != nullptr ? row->advice : advise_on_status(status, code);
    struct bytes region = find_other_region(s);
    AUTO_BUF text = {};

    buf_printf(&text, "%s responds %d", s->x.to.host, status);
    put_quoted(s, " ", "Code", &text);
    if (advice == nullptr || strcmp(code, "AccessDenied") == 0) {
        /* The message may name the policy. */
        put_quoted(s, ", ", "Message", &text);
    }
    if (region.len > 0) {
        buf_append_str(&text, ": the region is wrong: set AWS_REGION to ");
        text_put_shown(&text, region);
    } else if (advice != nullptr) {
        buf_printf(&text, ": %s", advice);
    }
    errmsg_text(em, rc, "%s", buf_cstr(&text));
    return rc;
}

bool s3_is_refusal(const struct s3 *s, const char *code)
{
    struct bytes xml = buf_bytes(&s->x.answer);

    return s->x.status != 0 && text_is(s3_xml_next(&xml, "Code"), code);
}
