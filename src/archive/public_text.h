/* Makes a message about an archive fit for pages that need no login.
 *
 * The names of an archive's files contain checksums of the history (names.h).
 * Whoever knows the checksums before and after a write can test guesses of the
 * written value. Errors name such files, and /status and /readyz repeat errors.
 */

#ifndef SRC_ARCHIVE_PUBLIC_TEXT_H
#define SRC_ARCHIVE_PUBLIC_TEXT_H

/* Replace each checksum in the file names within `text` by "*", in place. The
 * result is a pattern that a shell still expands to the same file. This also
 * works for a name whose end was cut off. */
void archive_hide_sums(char *text);

#endif /* SRC_ARCHIVE_PUBLIC_TEXT_H */
