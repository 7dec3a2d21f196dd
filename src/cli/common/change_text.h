/* Formats changes as human-readable text:
 *
 *   2026-12-22 14:02:07  anna  /config/version  2.14.0 -> 2.15.0
 *   2026-12-22 14:02:09  -     /config/new  new: 5
 *   2026-12-22 14:02:11  anna  /config/app.yaml
 *       port: 80
 *     - level: info
 *     + level: debug
 *
 * We escape control characters in keys and values, because a terminal would
 * execute them. */

#ifndef SRC_CLI_COMMON_CHANGE_TEXT_H
#define SRC_CLI_COMMON_CHANGE_TEXT_H

#include "src/os/time_text.h"

struct buf;
struct change_line;

#define CHANGE_TIME_SIZE 40

/* The time of the previous change in a list. Most changes repeat it, and
 * converting it to local time is slow. Initialize this with zeros. */
struct change_time {
    char utc[TIME_TEXT_SIZE]; /* as in change_line.time; empty at first */
    char local[CHANGE_TIME_SIZE];
};

/* Append a change as text, ending in a newline. The time is shown in the local
 * time zone. */
void change_text_put(struct buf *b, const struct change_line *l,
                     struct change_time *last);

/* Like change_text_put, but say only whether the key is new, changed or
 * deleted. */
void change_text_put_without_values(struct buf *b, const struct change_line *l,
                                    struct change_time *last);

/* Like change_text_put, but with terminal colors. Deleted keys and lines are
 * red, and new ones are green. */
void change_text_put_colored(struct buf *b, const struct change_line *l,
                             struct change_time *last);

/* Append the key and the values of a change, without its time and author. */
void change_text_put_key(struct buf *b, const struct change_line *l);

/* Like change_text_put_key, but never cut a long diff or a long line. */
void change_text_put_whole(struct buf *b, const struct change_line *l);

/* Append a line about a key that an undo does not change:
 *
 *   kept: /config/a was written by ben at 2026-12-22 14:20:05 */
void change_text_put_kept(struct buf *b, const struct change_line *l);

/* Append the Unix time `second` as a local time such as "2026-12-22 14:02:07".
 * One hour occurs twice when daylight saving time ends. In that hour we add the
 * UTC offset, so that the user can paste the time into a command. */
void change_text_put_time(struct buf *b, int64_t second);

/* Add a quoted name to a list such as `"a", "b"`. The buffer `list` holds
 * `size` bytes. Does nothing if the name is already there or does not fit. */
void change_text_add_name(char *list, size_t size, struct bytes name);

#endif /* SRC_CLI_COMMON_CHANGE_TEXT_H */
