/* Searches text instead of parsing it, because the setting is not valid. */

#include "src/server/secrets.h"

#include "src/base/text.h"

#define LONG_PASSWORD 64 /* longer than any mistyped port */

bool secrets_has_key(const char *value)
{
    static const char *const marks[] = {
        "-----BEGIN ",          /* PEM */
        "LS0tLS1CRUdJTi",       /* PEM in base64 */
        "AGE-SECRET-KEY-",      /* age */
        "QUdFLVNFQ1JFVC1LRVkt", /* age in base64 */
        "IyBjcmVhdGVkOi",       /* "# created:" of age-keygen in base64 */
    };

    for (size_t i = 0; i < ARRAY_LEN(marks); i++) {
        if (strstr(value, marks[i]) != NULL) {
            return true;
        }
    }
    return false;
}

/* Return whether a word with a colon may begin a login. A URL or a time without
 * an @ has only digits or a path after its last colon. */
static bool may_be_login(const char *word, size_t len)
{
    struct bytes text = {(const uint8_t *)word, len};
    const char *rest = (const char *)text_find_last(text, ':') + 1;

    rest += strspn(rest, "0123456789");
    return memchr(word, '@', len) != NULL ||
           (rest < word + len && *rest != '/');
}

/* Return where the first login may begin, or the end of the text. */
static const char *find_login(const char *text)
{
    while (*text != '\0') {
        size_t len = strcspn(text, " \"");
        const char *colon = memchr(text, ':', len);

        if (colon != NULL && may_be_login(text, len)) {
            return strncmp(colon, "://", 3) == 0 ? colon + 3 : text;
        }
        text += max_size(len, 1);
    }
    return text;
}

/* Return the end of a login, or NULL if it is none. A password can have any
 * character, so this is the last @, unless the message has cut that off. */
static const char *end_of_login(const char *login)
{
    const char *at = strrchr(login, '@');
    const char *colon = login + strcspn(login, ": \"");

    return at == NULL && *colon == ':' &&
                   strcspn(colon + 1, ": \"") >= LONG_PASSWORD
               ? colon + strcspn(colon, " \"")
               : at;
}

const char *secrets_hide_logins(struct errmsg *em)
{
    const char *login = find_login(em->text);
    const char *end = end_of_login(login);

    if (end != NULL) {
        (void)errmsg_text(em, 0, "%.*s***%s", (int)(login - em->text), em->text,
                          end);
    }
    return em->text;
}
