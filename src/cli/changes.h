/* Prints the changes of keys in a running cluster or an archive
 * (src/cli/archive_changes.c), as text or as lines of JSON. */

#ifndef SRC_CLI_CHANGES_H
#define SRC_CLI_CHANGES_H

#include "httpapi/change_json.h"
#include "src/base/err.h"
#include "src/cli/change_filter.h"
#include "src/cli/change_line.h"
#include "src/os/time_text.h"

struct command_line;
struct endpoint;
struct http_answer;
struct http_call;

/* Convert a time such as 14:02 or 10m to one with its date and zone, or copy a
 * revision. NULL becomes "". The node at `to` returns the current time; without
 * a URL, this machine does. If the members' clocks differ, --since begins at
 * the earliest possible time, and other flags are refused with ERR_INVALID. */
#define HISTORY_MOMENT_SIZE TIME_TEXT_ZONE_SIZE
MUST_CHECK int history_moment(const struct endpoint *to, const char *flag,
                              const char *text, char out[HISTORY_MOMENT_SIZE],
                              struct errmsg *em);

/* The changes that a command concerns, with moments from history_moment. */
struct history_period {
    char since[HISTORY_MOMENT_SIZE];
    char until[HISTORY_MOMENT_SIZE]; /* "" without --until */
    struct archive_moment start;     /* `since`, for archive_query.since */
    struct change_filter filter;     /* for --until and --by */
};

/* Read the period from c->target or c->since, and from c->until. */
MUST_CHECK int history_period(const struct command_line *c,
                              struct history_period *out, struct errmsg *em);

/* Return 1 if a member's clock is before `second`, 0 if not, or an error. */
MUST_CHECK int history_is_future(const struct endpoint *to, int64_t second,
                                 struct errmsg *em);

/* Return the beginning of the keys that the command selects: "" for all keys.
 */
const char *history_prefix(const struct command_line *c);

/* Return ERR_REFUSED if the member cannot list the keys with c->prefix.
 * Releases up to 0.3 list only keys that begin with a slash. If all keys are
 * requested, only print a warning. */
MUST_CHECK int history_check_prefix(const struct command_line *c,
                                    struct errmsg *em);

/* Send `call` for the keys that begin with c->prefix. With --exact, we send the
 * name byte for byte, so that it stands for no other spelling. A list then
 * still has the longer keys. A response that is not a list of JSON objects is
 * an error. */
MUST_CHECK int history_call(const struct command_line *c,
                            const struct http_call *call, struct http_answer *a,
                            struct errmsg *em);

/* Return false if it is certain that no key begins with c->prefix. */
bool history_has_keys(const struct command_line *c);

/* Print to stderr why a command lists nothing. The arguments are those of
 * change_filter_check. `f` is NULL for a list of keys. */
void history_explain_empty(const struct change_filter *f, const char *prefix,
                           bool has_keys);

struct history_printer {
    const char *heading;          /* title of the text, or NULL */
    struct change_filter *filter; /* NULL selects all lines */
    /* Unless this is empty, the filter sees only the lines of this key. */
    struct bytes only_key;
    /* Unless it is NULL, this is called for each key that counts in `n`. */
    void (*on_key)(void *ctx, struct bytes key);
    void *ctx;
    struct change_line line;
    struct buf out;
    uint64_t n;         /* lines selected */
    uint64_t n_created; /* lines without an old value */
    uint64_t n_deleted; /* lines without a new value */
    uint64_t shown_max;
    /* Lines of the current response so far, and how many of them an earlier,
     * interrupted response has already delivered. */
    uint64_t n_received;
    uint64_t n_repeated;
    /* Unless it is NULL, `source` must still belong to `cluster` when the first
     * line of a response arrives. */
    const struct endpoint *source;
    uint64_t cluster;
    /* Keys that an undo does not change, because another author wrote them
     * last. Keys written up to revision `kept_after` are ignored. */
    uint64_t n_kept;
    uint64_t kept_after;
    struct buf kept;
    bool is_json;
    bool has_color;
};

void history_printer_init(struct history_printer *p, bool is_json,
                          uint64_t shown_max);
void history_printer_release(struct history_printer *p);

/* Print a line (change_line.h). Implements http_call.on_line; `printer` is a
 * struct history_printer. */
MUST_CHECK int history_print(void *printer, struct bytes line,
                             struct errmsg *em);

/* Print a change from an archive as if a member had sent it. */
MUST_CHECK int history_print_change(struct history_printer *p,
                                    const struct kv_change *c,
                                    struct revision_origin origin,
                                    enum change_view view, struct errmsg *em);

/* Without --json, `raftexample undo` prints at most this many keys. */
#define HISTORY_SHOWN_MAX 50

/* Print how many lines were not shown, and p->kept. */
void history_print_rest(const struct history_printer *p);

/* Send a request, and print the lines of the response. *revision receives the
 * field X-Revision of the response. */
MUST_CHECK int history_call_and_print(const struct command_line *c,
                                      const char *method, const char *fields,
                                      struct history_printer *p,
                                      uint64_t *revision, struct errmsg *em);

/* Print the changes in a period, like history_call_and_print. */
MUST_CHECK int history_list(const struct command_line *c,
                            struct history_period *period,
                            struct history_printer *p, uint64_t *revision,
                            struct errmsg *em);

#endif /* SRC_CLI_CHANGES_H */
