/* Matches key names against a search (see search.h). We split each word at its
 * "*" characters, and look for the parts from left to right. Taking the first
 * match for each part is always good enough, so we never backtrack. */

#include "httpapi/search.h"

#include "src/base/text.h"

static bool begins_alike(const uint8_t *text, struct bytes part)
{
    for (size_t i = 0; i < part.len; i++) {
        if (text_lower(text[i]) != text_lower(part.data[i])) {
            return false;
        }
    }
    return true;
}

/* Find the first occurrence of `part` in *text, and advance *text past it.
 * Returns false if there is none. */
static bool skip_past(struct bytes *text, struct bytes part)
{
    for (size_t i = 0; i + part.len <= text->len; i++) {
        if (begins_alike(text->data + i, part)) {
            size_t end = i + part.len;

            *text = (struct bytes){text->data + end, text->len - end};
            return true;
        }
    }
    return false;
}

bool search_matches(struct bytes words, struct bytes name)
{
    while (words.len > 0) {
        struct bytes word = text_cut(&words, ' ');
        struct bytes rest = name;

        while (word.len > 0) {
            if (!skip_past(&rest, text_cut(&word, '*'))) {
                return false;
            }
        }
    }
    return true;
}
