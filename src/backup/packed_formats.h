/* Recognizes compressed files and archives, so that a command can tell the user
 * to unpack them first. */

#ifndef SRC_BACKUP_PACKED_FORMATS_H
#define SRC_BACKUP_PACKED_FORMATS_H

#include "src/base/common.h"

/* Given the first bytes of a file, return the program that packed it, such as
 * "zip". Returns NULL if we do not recognize the format. */
const char *packer_of(struct bytes head);

#endif /* SRC_BACKUP_PACKED_FORMATS_H */
