/* Remembers the settings that this process was started with.
 *
 * We change some of them for our own needs: we ignore SIGPIPE, narrow the
 * umask, and set variables for the libraries that we use. A program that we run
 * for the user must behave as if the user had started it directly, so it gets
 * the original settings back. */

#ifndef SRC_OS_INHERITED_H
#define SRC_OS_INHERITED_H

/* Note the environment, and which signals are ignored or blocked. Call this
 * before you change any of them. Only the first call has an effect. */
void inherited_save(void);

/* Put those settings and the umask back, and remove all signal handlers. Call
 * this between fork and exec. */
void inherited_restore(void);

#endif /* SRC_OS_INHERITED_H */
