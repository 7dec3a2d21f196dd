/* Operators sometimes put a key or a password into the wrong setting. Our error
 * message then goes to a log, so it must not repeat the secret. These functions
 * find such secrets and hide them. */

#ifndef SRC_SERVER_REDACT_SECRETS_H
#define SRC_SERVER_REDACT_SECRETS_H

#include "src/base/err.h"

#define SECRETS_KEY_ADVICE "give the name of the file, not its content"

/* Return whether `value` contains the text of a PEM file or an age key. We also
 * recognize them in base64, which is how Kubernetes shows secrets. */
bool secrets_has_key(const char *value);

/* Return whether `path`, which names no file, could be the content of one. We
 * must not repeat it in a message then. */
bool secrets_may_be_content(const char *path);

/* Replace any USER:PASSWORD in the message with ***. Returns the message
 * text. */
const char *secrets_hide_logins(struct errmsg *em);

#endif /* SRC_SERVER_REDACT_SECRETS_H */
