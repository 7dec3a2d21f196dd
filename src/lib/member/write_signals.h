/* A write to a closed connection raises SIGPIPE, and one beyond the limit for
 * file sizes raises SIGXFSZ. By default both end the process. A member does not
 * need them, because the write also returns an error.
 *
 * We must not simply ignore them, because the programs that our host starts
 * would inherit that, and their pipelines would never end. So we install a
 * handler that does nothing, which exec replaces with the default action. */

#ifndef SRC_LIB_MEMBER_WRITE_SIGNALS_H
#define SRC_LIB_MEMBER_WRITE_SIGNALS_H

/* Install that handler for each of the signals that has its default action. */
void write_signals_catch(void);

#endif /* SRC_LIB_MEMBER_WRITE_SIGNALS_H */
