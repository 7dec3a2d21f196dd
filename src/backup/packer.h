/* Recognizes packed files, so that a command can say why it cannot read one. */

#ifndef SRC_BACKUP_PACKER_H
#define SRC_BACKUP_PACKER_H

#include "src/base/common.h"

/* Return the program that has packed a file with these first bytes, such as
 * "zip", or NULL. */
const char *packer_of(struct bytes head);

#endif /* SRC_BACKUP_PACKER_H */
