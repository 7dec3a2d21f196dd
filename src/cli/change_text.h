/* Changes in a form for people:
 *
 *   2026-12-22 14:02:07  anna  /config/version  2.14.0 -> 2.15.0
 *   2026-12-22 14:02:09  -     /config/new  new: 5
 *   2026-12-22 14:02:11  anna  /config/app.yaml
 *       port: 80
 *     - level: info
 *     + level: debug
 *
 * Control characters in keys and values are escaped, because a terminal would
 * execute them. */

#ifndef SRC_CLI_CHANGE_TEXT_H
#define SRC_CLI_CHANGE_TEXT_H

#include "src/base/common.h"

struct buf;
struct change_line;

/* Append the text of a change, with its newline. The time is in the time zone
 * of the process. */
void change_text_put(struct buf *b, const struct change_line *l);

/* Append the same for a terminal. Deleted keys and lines are red, and new ones
 * are green. */
void change_text_put_colored(struct buf *b, const struct change_line *l);

/* Append the key and the values of a change, without its time and author. */
void change_text_put_key(struct buf *b, const struct change_line *l);

/* Append a line about a key that an undo does not change:
 *
 *   kept: /config/a was written by ben at 2026-12-22 14:20:05 */
void change_text_put_kept(struct buf *b, const struct change_line *l);

/* Append the time `second`, counted from 1970, as a local time such as
 * "2026-12-22 14:02:07". In the hour that is repeated at the end of summer
 * time, the offset follows, so that the time can be typed back. */
void change_text_put_time(struct buf *b, int64_t second);

/* Add a name in quotes to a list such as `"a", "b"`, which has room for `size`
 * bytes. Does nothing if the list has this name, or is full. */
void change_text_add_name(char *list, size_t size, struct bytes name);

#endif /* SRC_CLI_CHANGE_TEXT_H */
