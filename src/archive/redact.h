/* Removes checksums from error messages, so that we can show them without a
 * login.
 *
 * The names of archive files contain checksums of the history (file_names.h).
 * Someone who knows the checksums before and after a write can test guesses of
 * the written value. Error messages include these names, and /status and
 * /readyz show them to anyone. */

#ifndef SRC_ARCHIVE_REDACT_H
#define SRC_ARCHIVE_REDACT_H

/* Find the names of archive files in `text`, and replace each checksum in them
 * with "*", in place. A shell still expands the result to the same file. This
 * also works if the end of a name was cut off. */
void archive_hide_sums(char *text);

#endif /* SRC_ARCHIVE_REDACT_H */
