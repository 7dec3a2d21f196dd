/* We treat the prefix as a key if that key exists now, or if the undo would
 * bring it back. See undo_overlap.h. */

#include "src/cli/history/undo_overlap.h"

#include <inttypes.h>

#include "src/base/text.h"
#include "src/cli/command_line.h"
#include "src/cli/common/key_text.h"
#include "src/cli/common/undo_advice.h"
#include "src/client/key_calls.h"

/* --- finding an overlap --- */

/* Return whether the undo is limited to a prefix. It is not with --exact, or if
 * it covers all keys. */
static bool has_prefix(const struct undo *u)
{
    return u->prefix.text.len > 0;
}

/* Implements history_printer.on_key. */
static void take_key(void *ctx, struct bytes key)
{
    struct undo_overlap *o = ctx;

    if (key_prefix_of(&o->undo->prefix, key).len == key.len) {
        buf_reset(&o->key);
        buf_append(&o->key, key.data, key.len);
    } else if (o->n_longer++ == 0) {
        buf_append(&o->longer, key.data, key.len);
    }
}

void undo_overlap_init(struct undo_overlap *o, const struct undo *u,
                       struct history_printer *p)
{
    *o = (struct undo_overlap){.undo = u};
    if (has_prefix(u)) {
        p->on_key = take_key;
        p->ctx = o;
    }
}

void undo_overlap_release(struct undo_overlap *o)
{
    buf_release(&o->key);
    buf_release(&o->longer);
}

/* Ask the cluster whether a key with exactly the prefix's name exists, and if
 * so, set o->key. We ignore errors, because a missing note is no reason to stop
 * the undo. */
static bool find_present_key(struct undo_overlap *o)
{
    const struct undo *u = o->undo;
    Etcd__RangeResponse *r;
    struct errmsg em;

    if (key_get(&u->c->to, u->prefix.text, &r, &em) < 0 || r == NULL) {
        return false;
    }
    buf_append(&o->key, r->kvs[0]->key.data, r->kvs[0]->key.len);
    cluster_free(r);
    return true;
}

/* --- the note about an overlap --- */

static void put_flag(struct buf *b, const char *flag, const char *value)
{
    if (value != NULL && value[0] != '\0') {
        text_put_shell_word(b, flag);
        text_put_shell_word(b, value);
    }
}

/* Append the current command, leaving out its prefix. We print times with their
 * full date, because a relative time such as 10m would mean something else when
 * the user runs it. */
static void put_command(struct buf *b, const struct undo *u)
{
    const struct command_line *c = u->c;

    undo_advice_begin(b, c);
    put_flag(b, "--to", u->period.since);
    put_flag(b, "--until", u->period.until);
    put_flag(b, "--by", c->by);
    put_flag(b, "--from", c->from);
    put_flag(b, "--archive-key", c->from != NULL ? c->archive_key : NULL);
    buf_append_str(b, c->dry_run ? " --dry-run" : "");
    buf_append_str(b, c->yes ? " --yes" : "");
    buf_append_str(b, c->json ? " --json" : "");
}

static void print_note(const struct undo_overlap *o)
{
    struct buf text = {0};
    struct buf for_key = {0};
    struct buf for_prefix = {0};

    key_text_put(&text, buf_bytes(&o->key));
    buf_append_str(&text, " is a key, but also a prefix, so this undo "
                          "includes ");
    key_text_put(&text, buf_bytes(&o->longer));
    if (o->n_longer > 1) {
        buf_printf(&text, " and %" PRIu64 " more", o->n_longer - 1);
    }
    put_command(&for_key, o->undo);
    undo_advice_put_key(&for_key, buf_bytes(&o->key));
    put_command(&for_prefix, o->undo);
    undo_advice_put_prefix(&for_prefix, o->undo->prefix.text);
    (void)fprintf(stderr,
                  "note: %s\n"
                  "for only this key:\n  %s\n"
                  "for all keys that begin with it, as now:\n  %s\n",
                  buf_cstr(&text), buf_cstr(&for_key), buf_cstr(&for_prefix));
    buf_release(&text);
    buf_release(&for_key);
    buf_release(&for_prefix);
}

void undo_overlap_report(struct undo_overlap *o)
{
    if (o->n_longer > 0 && (o->key.len > 0 || find_present_key(o))) {
        print_note(o);
    }
}

/* Return whether a silent dry run is worth its cost. It transfers all values,
 * which can be a lot for a whole folder. So we skip it for a prefix that ends
 * in a slash, unless a key has exactly that name. */
static bool is_worth_looking(struct undo_overlap *o)
{
    struct bytes name = o->undo->prefix.text;

    if (!has_prefix(o->undo)) {
        return false;
    }
    return name.data[name.len - 1] != '/' || find_present_key(o);
}

int undo_overlap_look_ahead(struct undo *u, struct errmsg *em)
{
    struct history_printer p;
    struct undo_overlap o;
    int rc = 0;

    history_printer_init(&p, false, 0);
    undo_overlap_init(&o, u, &p);
    if (is_worth_looking(&o)) {
        rc = u->request(u, true, &p, em);
    }
    if (rc == 0) {
        undo_overlap_report(&o);
    }
    undo_overlap_release(&o);
    history_printer_release(&p);
    return rc;
}
