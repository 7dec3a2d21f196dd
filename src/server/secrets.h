/* Recognizes secrets in settings where they do not belong. The error about such
 * a setting goes to a log, so it must not repeat them. */

#ifndef SRC_SERVER_SECRETS_H
#define SRC_SERVER_SECRETS_H

#include "src/base/err.h"

#define SECRETS_KEY_ADVICE "give the name of the file, not its content"

/* Return whether `value` has the content of a PEM file, or a key of age.
 * It may be in base64, as Kubernetes shows it. */
bool secrets_has_key(const char *value);

/* Replace USER:PASSWORD by *** in the message, and return its text. */
const char *secrets_hide_logins(struct errmsg *em);

#endif /* SRC_SERVER_SECRETS_H */
