/* Compares the beginning of a file with the magic bytes of common formats. */

#include "src/backup/packed_formats.h"

#include "src/backup/gzip.h"

const char *packer_of(struct bytes head)
{
    static const struct {
        const char *program;
        size_t offset;
        const char *magic;
    } packers[] = {
        {"gzip", 0, GZIP_MAGIC}, {"bzip2", 0, "BZh"},
        {"xz", 0, "\3757zXZ"},   {"zstd", 0, "\x28\xb5\x2f\xfd"},
        {"zip", 0, "PK\3\4"},    {"tar", 257, "ustar"},
    };

    for (size_t i = 0; i < ARRAY_LEN(packers); i++) {
        size_t at = packers[i].offset;
        size_t len = strlen(packers[i].magic);

        /* tar's magic "ustar" also occurs in ordinary text ("mustard"), so we
         * require a 0 byte before it. */
        if (head.len >= at + len &&
            memcmp(head.data + at, packers[i].magic, len) == 0 &&
            (at == 0 || head.data[at - 1] == 0)) {
            return packers[i].program;
        }
    }
    return nullptr;
}
