/* Searches text instead of parsing it, because the setting is not valid. */

#include "src/server/secrets.h"

bool secrets_has_pem(const char *value)
{
    return strstr(value, "-----BEGIN ") != NULL ||
           strstr(value, "LS0tLS1CRUdJTi") != NULL;
}

const char *secrets_hide_logins(struct errmsg *em)
{
    static const char separators[] = " \"";

    for (char *word = em->text; *word != '\0';) {
        const char *at = memrchr(word, '@', strcspn(word, separators));
        const char *colon = strchr(word, ':');

        if (at != NULL && colon != NULL && colon < at) {
            const char *login =
                strncmp(colon, "://", 3) == 0 ? colon + 3 : word;

            (void)errmsg_text(em, 0, "%.*s***%s", (int)(login - em->text),
                              em->text, at);
        }
        word += strcspn(word, separators);
        word += strspn(word, separators);
    }
    return em->text;
}
