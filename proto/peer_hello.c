/* Prints, parses and checks the hello, the HTTP header in which a node
 * describes itself (see peer_hello.h). */

#include "proto/peer_hello.h"

#include <inttypes.h>

#include "src/base/endian.h"
#include "src/base/text.h"

/* --- printing and parsing of a hello --- */

void cluster_id_print(const struct cluster_identity *c,
                      char out[CLUSTER_ID_TEXT_SIZE])
{
    static_assert(CLUSTER_ID_SIZE == 16, "the id is printed as two numbers");
    (void)snprintf(out, CLUSTER_ID_TEXT_SIZE, "%016" PRIx64 "%016" PRIx64,
                   get_be(c->id, 8), get_be(c->id + 8, 8));
}

static void replace_char(char *text, char old, char new)
{
    while ((text = strchr(text, old)) != nullptr) {
        *text = new;
    }
}

/* Append to the text in `out`, which has HELLO_TEXT_SIZE bytes. */
PRINTF_LIKE(2, 3)
static void put(char *out, const char *fmt, ...)
{
    size_t len = strlen(out);
    va_list ap;

    va_start(ap, fmt);
    int n = vsnprintf(out + len, HELLO_TEXT_SIZE - len, fmt, ap);
    va_end(ap);
    ASSERT(n > 0 && len + (size_t)n < HELLO_TEXT_SIZE);
}

static void put_optional(char *out, const char *name, uint64_t v)
{
    if (v > 0) {
        put(out, "%s%" PRIu64, name, v);
    }
}

static void put_ids(char *out, const char *name,
                    const uint64_t ids[HELLO_AWAITS_MAX])
{
    for (size_t i = 0; i < HELLO_AWAITS_MAX && ids[i] != 0; i++) {
        put(out, "%s%" PRIx64, i == 0 ? name : ",", ids[i]);
    }
}

void hello_print(const struct hello *h, char out[HELLO_TEXT_SIZE])
{
    char id[CLUSTER_ID_TEXT_SIZE];

    out[0] = '\0';
    put(out, "takes=%" PRIu64 " process=%016" PRIx64 " level=%" PRIu64,
        h->takes, h->process, h->cluster.level);
    if (cluster_identity_has_id(&h->cluster)) {
        cluster_id_print(&h->cluster, id);
        put(out, " identity=%s", id);
    }
    if (h->client_url[0] != '\0') {
        put(out, " client=%s", h->client_url);
    }
    put_ids(out, " awaits=", h->awaits);
    put_optional(out, " data=", h->max_data);
    put_optional(out, " binds=", h->binds > 0);
    if (h->name[0] != '\0') {
        char *name = out + strlen(out) + strlen(" name=");

        put(out, " name=%s", h->name);
        replace_char(name, ' ', ',');
    }
    put_optional(out, " named=", h->named);
    if (h->checked > 0) {
        put(out, " checked=%" PRIu64 " sum=%" PRIu64, h->checked, h->sum);
    }
    if (h->more_urls[0] != '\0') {
        put(out, " clients=%s", h->more_urls);
    }
    put_optional(out, " keys=", h->keys);
    put_optional(out, " room=", h->room);
    put_optional(out, " release=", h->release);
    put_optional(out, " disk=", h->disk);
    put_optional(out, " delay=", h->delay_us);
    put_optional(out, " offer=", h->offer_us);
    put_optional(out, " turn=", h->ticket);
    put_optional(out, " list=", h->list);
    put_optional(out, " listed=", h->is_listed);
    put_optional(out, " kept=", h->kept);
    put_ids(out, " peers=", h->peers.ids);
    put_ids(out, " theirs=", h->peers.kept);
    put_optional(out, " bucket=", h->upload.bucket);
    put_optional(out, " uploaded=", h->upload.revision);
    put_optional(out, " gap=", h->upload.gap);
    put_optional(out, " version=", h->version);
    put_optional(out, " first=", h->first_sum);
    put_optional(out, " behind=", h->is_behind);
    put_optional(out, " archive=", h->archive.place);
    put_optional(out, " key=", h->archive.key);
    put_optional(out, " backup=", h->protection.backup);
    put_optional(out, " archived=", h->protection.archive);
    put_optional(out, " recorded=", h->recorded);
    put_optional(out, " history=", h->history);
    put_optional(out, " init=", h->init);
    put_optional(out, " closed=", h->is_closed);
    put_optional(out, " tokens=", h->rules.sums[HELLO_TOKENS]);
    put_optional(out, " crl=", h->rules.sums[HELLO_CLIENT_CRL]);
    put_optional(out, " peercrl=", h->rules.sums[HELLO_PEER_CRL]);
    put_optional(out, " written=", h->protection.first_write);
    put_optional(out, " signs=", h->rules.secrets[0]);
    put_optional(out, " trusts=", h->rules.secrets[1]);
    put_optional(out, " restored=", h->restored);
}

/* Remove `word` from the front of *in. Returns false if *in does not begin with
 * it. */
static bool hello_skip(struct bytes *in, const char *word)
{
    size_t len = strlen(word);

    if (!text_starts_with(*in, word)) {
        return false;
    }
    in->data += len;
    in->len -= len;
    return true;
}

/* Consume one hex digit from *in, and shift it into *out. Returns false if
 * there is none. */
static bool take_digit(struct bytes *in, uint64_t *out)
{
    int digit = in->len == 0 ? -1 : text_hex_digit(in->data[0]);

    if (digit < 0) {
        return false;
    }
    *out = *out << 4 | (unsigned)digit;
    in->data++;
    in->len--;
    return true;
}

static bool take_decimal(struct bytes *in, uint64_t *out)
{
    return text_take_u64(in, UINT64_C(999999999999999999), out);
}

/* Read an optional numeric field. Returns false only if the name is present but
 * no valid number follows it. */
static bool take_optional(struct bytes *in, const char *name, uint64_t *out)
{
    return !hello_skip(in, name) || take_decimal(in, out);
}

/* Read a comma-separated list of hex ids. We keep the first HELLO_AWAITS_MAX
 * and drop the rest. */
static bool hello_take_ids(struct bytes *in, uint64_t ids[HELLO_AWAITS_MAX])
{
    size_t n = 0;

    do {
        uint64_t id = 0;

        while (id >> 60 == 0 && take_digit(in, &id)) {
        }
        if (id == 0) {
            return false;
        }
        if (n < HELLO_AWAITS_MAX) {
            ids[n++] = id;
        }
    } while (hello_skip(in, ","));
    return true;
}

/* Read exactly `len` bytes, written as hexadecimal digits. */
static bool hello_take_hex(struct bytes *in, uint8_t *out, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        uint64_t byte = 0;

        if (!take_digit(in, &byte) || !take_digit(in, &byte)) {
            return false;
        }
        out[i] = (uint8_t)byte;
    }
    return true;
}

/* Read text up to the next space into `out`. If the text is too long, we skip
 * it and leave `out` unchanged. */
static void hello_take_word(struct bytes *in, char *out, size_t size)
{
    size_t len = 0;

    while (len < in->len && in->data[len] > ' ') {
        len++;
    }
    if (len < size) {
        memcpy(out, in->data, len);
    }
    in->data += len;
    in->len -= len;
}

static bool hello_take_fields(struct bytes in, struct hello *h)
{
    uint8_t process[8];

    if (!hello_skip(&in, "takes=") || !take_decimal(&in, &h->takes) ||
        h->takes == 0 || !hello_skip(&in, " process=") ||
        !hello_take_hex(&in, process, sizeof(process)) ||
        !hello_skip(&in, " level=") || !take_decimal(&in, &h->cluster.level)) {
        return false;
    }
    h->process = get_be(process, sizeof(process));
    if (hello_skip(&in, " identity=") &&
        !hello_take_hex(&in, h->cluster.id, sizeof(h->cluster.id))) {
        return false;
    }
    if (hello_skip(&in, " client=")) {
        hello_take_word(&in, h->client_url, sizeof(h->client_url));
    }
    if (hello_skip(&in, " awaits=") && !hello_take_ids(&in, h->awaits)) {
        return false;
    }
    if (!take_optional(&in, " data=", &h->max_data) ||
        !take_optional(&in, " binds=", &h->binds)) {
        return false;
    }
    if (hello_skip(&in, " name=")) {
        hello_take_word(&in, h->name, sizeof(h->name));
        replace_char(h->name, ',', ' ');
    }
    if (!take_optional(&in, " named=", &h->named)) {
        return false;
    }
    if (hello_skip(&in, " checked=") &&
        (!take_decimal(&in, &h->checked) || !hello_skip(&in, " sum=") ||
         !take_decimal(&in, &h->sum))) {
        return false;
    }
    if (hello_skip(&in, " clients=")) {
        hello_take_word(&in, h->more_urls, sizeof(h->more_urls));
    }
    return take_optional(&in, " keys=", &h->keys) &&
           take_optional(&in, " room=", &h->room) &&
           take_optional(&in, " release=", &h->release) &&
           take_optional(&in, " disk=", &h->disk) &&
           take_optional(&in, " delay=", &h->delay_us) &&
           take_optional(&in, " offer=", &h->offer_us) &&
           take_optional(&in, " turn=", &h->ticket) &&
           take_optional(&in, " list=", &h->list) &&
           take_optional(&in, " listed=", &h->is_listed) &&
           take_optional(&in, " kept=", &h->kept) &&
           (!hello_skip(&in, " peers=") || hello_take_ids(&in, h->peers.ids)) &&
           (!hello_skip(&in, " theirs=") ||
            hello_take_ids(&in, h->peers.kept)) &&
           take_optional(&in, " bucket=", &h->upload.bucket) &&
           take_optional(&in, " uploaded=", &h->upload.revision) &&
           take_optional(&in, " gap=", &h->upload.gap) &&
           take_optional(&in, " version=", &h->version) &&
           take_optional(&in, " first=", &h->first_sum) &&
           take_optional(&in, " behind=", &h->is_behind) &&
           take_optional(&in, " archive=", &h->archive.place) &&
           take_optional(&in, " key=", &h->archive.key) &&
           take_optional(&in, " backup=", &h->protection.backup) &&
           take_optional(&in, " archived=", &h->protection.archive) &&
           take_optional(&in, " recorded=", &h->recorded) &&
           take_optional(&in, " history=", &h->history) &&
           take_optional(&in, " init=", &h->init) &&
           take_optional(&in, " closed=", &h->is_closed) &&
           take_optional(&in, " tokens=", &h->rules.sums[HELLO_TOKENS]) &&
           take_optional(&in, " crl=", &h->rules.sums[HELLO_CLIENT_CRL]) &&
           take_optional(&in, " peercrl=", &h->rules.sums[HELLO_PEER_CRL]) &&
           take_optional(&in, " written=", &h->protection.first_write) &&
           take_optional(&in, " signs=", &h->rules.secrets[0]) &&
           take_optional(&in, " trusts=", &h->rules.secrets[1]) &&
           take_optional(&in, " restored=", &h->restored) &&
           (in.len == 0 || in.data[0] == ' ');
}

int hello_parse(struct bytes text, struct hello *out)
{
    *out = (struct hello){};
    if (text.len == 0 || hello_take_fields(text, out)) {
        return 0;
    }
    *out = (struct hello){};
    return ERR_MALFORMED;
}

/* --- checks of the hello of another node --- */

/* Return whether a member is still waiting for its cluster's id. This can
 * happen because the id is only created after the cluster has started. */
static bool hello_is_new(const struct cluster_identity *c)
{
    return c->level > 0 && !cluster_identity_has_id(c);
}

static bool is_awaited(const struct hello *by, uint64_t id)
{
    for (size_t i = 0; i < HELLO_AWAITS_MAX && by->awaits[i] != 0; i++) {
        if (by->awaits[i] == id) {
            return true;
        }
    }
    return false;
}

/* Return whether `other` must refuse the node `h` because `h` has no cluster
 * id. We make an exception for the nodes listed in other->awaits. */
static bool is_stranger(const struct hello *h, const struct hello *other)
{
    return hello_is_new(&h->cluster) && other->cluster.level >= 2 &&
           cluster_identity_has_id(&other->cluster) &&
           !is_awaited(other, h->id);
}

/* Return whether the node `h` is too old to read the log of a cluster at
 * feature level `level`. */
static bool is_too_old(const struct hello *h, uint64_t level)
{
    return level >= 3 && h->takes < 3;
}

/* A missing release number can mean two things. A process of any release sends
 * none while it has no node (src/host/peers.c), and then sends neither a level
 * nor `binds`. Otherwise the sender runs a release up to 0.8. Those either have
 * no such number, or put it behind a word at which we stop reading. */
bool hello_is_outdated(const struct hello *h)
{
    return h->release == 0 ? h->cluster.level > 0 || h->binds > 0
                           : h->release < HELLO_RELEASE_MIN;
}

enum hello_verdict hello_check(const struct hello *self,
                               const struct hello *peer)
{
    const struct cluster_identity *own = &self->cluster;
    const struct cluster_identity *its = &peer->cluster;

    if (hello_is_outdated(peer)) {
        return HELLO_OUTDATED;
    }
    if (own->level < 2 && its->level < 2) {
        return HELLO_WELCOME;
    }
    if (is_stranger(peer, self)) {
        return HELLO_PEER_IS_NEW;
    }
    if (is_stranger(self, peer)) {
        return HELLO_SELF_IS_NEW;
    }
    if (cluster_identity_has_id(own) && cluster_identity_has_id(its) &&
        !cluster_identity_same_id(own, its)) {
        return HELLO_OTHER_CLUSTER;
    }
    if (is_too_old(peer, own->level)) {
        return HELLO_PEER_IS_OLD;
    }
    return is_too_old(self, its->level) ? HELLO_SELF_IS_OLD : HELLO_WELCOME;
}
