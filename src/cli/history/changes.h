/* Helpers for the commands that list changes to keys, such as `changes` and
 * `undo`. They parse the time flags, request the changes from a running
 * cluster, and print them as text or JSON lines. archive_changes.c uses the
 * same printer for archives. */

#ifndef SRC_CLI_HISTORY_CHANGES_H
#define SRC_CLI_HISTORY_CHANGES_H

#include "httpapi/change_json.h"
#include "src/base/err.h"
#include "src/cli/common/change_line.h"
#include "src/cli/common/change_text.h"
#include "src/cli/history/change_filter.h"
#include "src/os/time_text.h"

struct command_line;
struct endpoint;
struct http_answer;
struct http_call;

/* Convert the value `text` of `flag` into a form that we can send to a member.
 * A time such as 14:02 or 10m becomes a full time with date and zone. A
 * revision is copied, and NULL becomes "".
 *
 * We get the current time from the member at `to`, or from this machine if
 * there is no URL. If the members' clocks disagree, the result may be
 * uncertain. For --since we then use the earliest possible time, and for other
 * flags we return ERR_INVALID. */
#define HISTORY_MOMENT_SIZE TIME_TEXT_ZONE_SIZE
MUST_CHECK int history_moment(const struct endpoint *to, const char *flag,
                              const char *text, char out[HISTORY_MOMENT_SIZE],
                              struct errmsg *em);

/* The period that a command covers. history_moment fills in both strings. */
struct history_period {
    char since[HISTORY_MOMENT_SIZE];
    char until[HISTORY_MOMENT_SIZE]; /* "" without --until */
    struct archive_moment start; /* parsed `since`, for archive_query.since */
    struct change_filter filter; /* for --until and --by */
};

/* Fill in the period from the flags. It starts at --to or --since, or by
 * default ten minutes ago, and ends at --until. */
MUST_CHECK int history_period(const struct command_line *c,
                              struct history_period *out, struct errmsg *em);

/* Return 1 if `second` is still in the future by the cluster's clock, 0 if it
 * is not, or a negative error. */
MUST_CHECK int history_is_future(const struct endpoint *to, int64_t second,
                                 struct errmsg *em);

/* Return the key prefix that the command applies to, or "" for all keys. */
const char *history_prefix(const struct command_line *c);

/* Send `call` for the keys that begin with c->prefix. The response must be a
 * list of JSON objects, or we return an error.
 *
 * With --exact, we send the name byte for byte, so that it does not match other
 * percent-encodings of the same name. A list can still include longer keys that
 * start with that name. */
MUST_CHECK int history_call(const struct command_line *c,
                            const struct http_call *call, struct http_answer *a,
                            struct errmsg *em);

/* Called for a JSON line, which has no line feed. An error ends the list. */
typedef int history_line_cb(void *ctx, struct bytes line, struct errmsg *em);

/* Read the archive or backup of the command, and call `cb` for each key that
 * begins with c->prefix. The lines are those of a member's list of keys. */
MUST_CHECK int history_list_archive(const struct command_line *c,
                                    history_line_cb *cb, void *ctx,
                                    struct errmsg *em);

/* Return whether any key begins with c->prefix. If we cannot find out, we
 * return true. */
bool history_has_keys(const struct command_line *c);

/* Print to stderr why a command had nothing to list. See change_filter_check
 * for the arguments. Pass NULL for `f` if the command lists keys rather than
 * changes. */
void history_explain_empty(const struct change_filter *f, const char *prefix,
                           bool has_keys);

struct history_printer {
    const char *heading; /* printed before the first line, or NULL */
    /* What the progress line says that we are doing, or NULL to show none. */
    const char *activity;
    struct change_filter *filter; /* NULL selects all lines */
    /* If this is not empty, we skip the lines for all other keys before
     * filtering. */
    struct bytes only_key;
    /* Optional callback. We call it with the key of each line that we count in
     * `n`. */
    void (*on_key)(void *ctx, struct bytes key);
    void *ctx;
    struct change_line line;
    struct change_time last_time;
    struct buf out;
    uint64_t n;         /* lines that passed the filter */
    uint64_t n_created; /* lines without an old value */
    uint64_t n_deleted; /* lines without a new value */
    uint64_t shown_max;
    /* If a response breaks off, we repeat the request and skip the lines that
     * we have already seen. n_received counts the lines in the current
     * response, and n_repeated is how many of them to skip. */
    uint64_t n_received;
    uint64_t n_repeated;
    /* An undo leaves a key alone if its last change is not being undone, or
     * because of its lease. We count those keys in n_kept, and collect their
     * text in `kept` to print at the end. We skip keys that were last written
     * at or before revision `kept_after`. */
    uint64_t n_kept;
    uint64_t kept_after;
    struct buf kept;
    uint64_t n_overwritten; /* keys that it leaves alone for a later change */
    bool is_json;
    bool has_color;
    bool hides_values; /* in text; JSON always has them */
};

void history_printer_init(struct history_printer *p, bool is_json,
                          uint64_t shown_max);
void history_printer_release(struct history_printer *p);

/* Print one JSON line from a member (src/cli/common/change_line.h). This is an
 * http_call.on_line callback, and `printer` is a struct history_printer. */
MUST_CHECK int history_print(void *printer, struct bytes line,
                             struct errmsg *em);

/* Print a change from an archive as if a member had sent it. */
MUST_CHECK int history_print_change(struct history_printer *p,
                                    const struct kv_change *c,
                                    struct revision_origin origin,
                                    enum change_view view, struct errmsg *em);

/* Without --json, `raftexample undo` prints at most this many keys. */
#define HISTORY_SHOWN_MAX 50

/* Print how many lines we left out, and then the keys collected in p->kept. */
void history_print_rest(const struct history_printer *p);

/* Send a request, and print the lines of the response. On success, *revision is
 * set from the X-Revision response header. */
MUST_CHECK int history_call_and_print(const struct command_line *c,
                                      const char *method, const char *fields,
                                      struct history_printer *p,
                                      uint64_t *revision, struct errmsg *em);

/* Request the changes in `period` and print them. Sets *revision like
 * history_call_and_print. */
MUST_CHECK int history_list(const struct command_line *c,
                            struct history_period *period,
                            struct history_printer *p, uint64_t *revision,
                            struct errmsg *em);

#endif /* SRC_CLI_HISTORY_CHANGES_H */
