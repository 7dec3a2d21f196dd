/* Finds secrets in settings and messages (see redact_secrets.h). The setting is
 * invalid, so we cannot parse it, and search for patterns instead. */

#include "src/server/redact_secrets.h"

#include "src/base/text.h"

#define LONG_PASSWORD 64 /* too long to be a mistyped port number */
#define LONG_NAME     32
#define LONG_PATH     400 /* too long for a message */

bool secrets_has_key(const char *value)
{
    static const char *const marks[] = {
        "-----BEGIN ",          /* PEM */
        "LS0tLS1CRUdJTi",       /* PEM in base64 */
        "AGE-SECRET-KEY-",      /* age */
        "QUdFLVNFQ1JFVC1LRVkt", /* age in base64 */
        "IyBjcmVhdGVkOi",       /* "# created:" of age-keygen in base64 */
        "IyBUaGUgbG9naW4g",     /* "# The login " of user add in base64 */
    };

    for (size_t i = 0; i < ARRAY_LEN(marks); i++) {
        if (strstr(value, marks[i]) != nullptr) {
            return true;
        }
    }
    return false;
}

/* Hex and base64 have long runs without a slash or a dot, which the names of
 * files rarely have. */
bool secrets_may_be_content(const char *path)
{
    size_t len = strlen(path);
    bool has_long_run = false;

    for (size_t at = 0; at < len; at += strcspn(path + at, "/") + 1) {
        size_t n = strcspn(path + at, "/");

        has_long_run |= n >= LONG_NAME && memchr(path + at, '.', n) == nullptr;
    }
    return secrets_has_key(path) || len >= LONG_PATH ||
           (has_long_run && path[0] != '/');
}

/* Return whether a word that contains a colon could be the start of
 * USER:PASSWORD. We rule out plain URLs and times, which have no @ and only
 * digits or a path after their last colon. */
static bool may_be_login(const char *word, size_t len)
{
    struct bytes text = {(const uint8_t *)word, len};
    const char *rest = (const char *)text_find_last(text, ':') + 1;

    rest += strspn(rest, "0123456789");
    return memchr(word, '@', len) != nullptr ||
           (rest < word + len && *rest != '/');
}

/* Find the first place where USER:PASSWORD could begin. If there is none,
 * return the end of the text. */
static const char *find_login(const char *text)
{
    while (*text != '\0') {
        size_t len = strcspn(text, " \"");
        const char *colon = memchr(text, ':', len);

        if (colon != nullptr && may_be_login(text, len)) {
            return strncmp(colon, "://", 3) == 0 ? colon + 3 : text;
        }
        text += max_size(len, 1);
    }
    return text;
}

/* Find the end of USER:PASSWORD, or return NULL if `login` turns out to be
 * something else. A password can contain any character, so we take the last @.
 * If the message was truncated before the @, we still hide a long word after
 * the colon. */
static const char *end_of_login(const char *login)
{
    const char *at = strrchr(login, '@');
    const char *colon = login + strcspn(login, ": \"");

    return at == nullptr && *colon == ':' &&
                   strcspn(colon + 1, ": \"") >= LONG_PASSWORD
               ? colon + strcspn(colon, " \"")
               : at;
}

const char *secrets_hide_logins(struct errmsg *em)
{
    const char *login = find_login(em->text);
    const char *end = end_of_login(login);

    if (end != nullptr) {
        (void)errmsg_text(em, 0, "%.*s***%s", (int)(login - em->text), em->text,
                          end);
    }
    return em->text;
}
