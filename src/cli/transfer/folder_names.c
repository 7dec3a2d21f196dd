/* Checks the names of files (see folder_names.h). */

#include "src/cli/transfer/folder_names.h"

#include <limits.h>
#include <strings.h>

#include "src/base/text.h"

/* We ignore case, because some file systems do. */
bool folder_name_is_reserved(struct bytes part)
{
    static const char *const names[] = {".git", FOLDER_LIST, FOLDER_STAGE};

    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        if (part.len == strlen(names[i]) &&
            strncasecmp((const char *)part.data, names[i], part.len) == 0) {
            return true;
        }
    }
    return false;
}

struct bytes folder_name_marked(struct bytes name)
{
    size_t len = name.len - min_size(name.len, strlen(FOLDER_MARK));
    bool is_mark =
        len > 0 &&
        text_is((struct bytes){name.data + len, name.len - len}, FOLDER_MARK);

    return (struct bytes){name.data, is_mark ? len : 0};
}

const char *folder_name_problem(struct bytes name)
{
    if (name.len == 0 || name.data[name.len - 1] == '/') {
        return "it ends in a slash";
    }
    if (text_find(name, '\0') != nullptr) {
        return "it has a zero byte";
    }
    if (name.len >= PATH_MAX) {
        return "it is too long for a path";
    }
    while (name.len > 0) {
        struct bytes part = text_cut(&name, '/');

        if (part.len == 0) {
            return "it has two slashes in a row";
        }
        if (text_is(part, ".") || text_is(part, "..")) {
            return "a part of it is . or ..";
        }
        if (part.len > NAME_MAX) {
            return "a part of it is too long for a file name";
        }
        if (folder_name_is_reserved(part) || folder_name_marked(part).len > 0) {
            return "the name is reserved for git or for the export itself";
        }
    }
    return nullptr;
}
