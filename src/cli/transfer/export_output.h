/* Writes the lines of an export to stdout, in such a way that the output is
 * valid only if the export is complete.
 *
 * In `export | import --prune`, the import cannot see the export's exit status.
 * If the output ended between two lines, the import would delete all the keys
 * that were still to come. So a failed export ends with a broken line. */

#ifndef SRC_CLI_TRANSFER_EXPORT_OUTPUT_H
#define SRC_CLI_TRANSFER_EXPORT_OUTPUT_H

#include "src/base/err.h"

/* The last line of a failed export. It is not JSON, whatever follows it. */
#define EXPORT_BROKEN_LINE "{\"error\":\"this export has failed"

/* From now on, the process prints EXPORT_BROKEN_LINE when it exits or gets a
 * signal to end, until export_output_finish has succeeded. */
void export_output_begin(void);

/* Print `line` and a line feed. */
MUST_CHECK int export_output_line(struct bytes line, struct errmsg *em);

/* Return whether a reader such as head or a pager has closed stdout. */
bool export_output_is_closed(void);

/* Print what we have held back, which makes the export complete. */
MUST_CHECK int export_output_finish(struct errmsg *em);

#endif /* SRC_CLI_TRANSFER_EXPORT_OUTPUT_H */
