/* Every source of old values lists all keys that begin with the name, so we
 * only have to sort these keys. See undo_overlap.h. */

#include "src/cli/history/undo_overlap.h"

#include <inttypes.h>

#include "httpapi/key_aliases.h"
#include "src/base/text.h"
#include "src/cli/command_line.h"
#include "src/cli/common/key_text.h"
#include "src/cli/common/progress_line.h"
#include "src/cli/common/undo_advice.h"

/* The keys that the undo would change if its name were a prefix. */
struct overlap {
    const struct undo *undo;
    struct buf key;    /* the key with exactly this name, as it is stored */
    bool has_folder;   /* some key is in the folder of this name */
    struct buf longer; /* the first of the other keys */
    uint64_t n_longer;
};

/* Implements history_printer.on_key. */
static void take_key(void *ctx, struct bytes key)
{
    struct overlap *o = ctx;
    struct bytes name = key_prefix_of(&o->undo->prefix, key);

    if (name.len == key.len) {
        buf_reset(&o->key);
        buf_append(&o->key, key.data, key.len);
    } else if (!aliases_is_longer_name(name, key)) {
        o->has_folder = true;
    } else if (o->n_longer++ == 0) {
        buf_append(&o->longer, key.data, key.len);
    }
}

/* Print the command for `meaning`. `put_name` ends it with `name`. */
static void print_choice(const struct undo *u, const char *meaning,
                         void (*put_name)(struct buf *b, struct bytes name),
                         struct bytes name)
{
    AUTO_BUF command = {};

    undo_put_command(&command, u->c, &u->period);
    put_name(&command, name);
    (void)fprintf(stderr, "for %s:\n  %s\n", meaning, buf_cstr(&command));
}

static void print_choices(const struct overlap *o)
{
    const struct undo *u = o->undo;
    struct bytes name = u->prefix.text;
    struct buf folder = {};

    print_choice(u, "only this key", undo_advice_put_key,
                 o->key.len > 0 ? buf_bytes(&o->key) : name);
    if (o->has_folder) {
        buf_append(&folder, name.data, name.len);
        buf_append_byte(&folder, '/');
        print_choice(u, "only the folder", undo_advice_put_prefix,
                     buf_bytes(&folder));
        buf_release(&folder);
    }
    print_choice(u, "all keys that begin with this name",
                 undo_advice_put_prefix, name);
}

static int refuse(const struct overlap *o, struct errmsg *em)
{
    AUTO_BUF others = {};

    key_text_put(&others, buf_bytes(&o->longer));
    if (o->n_longer > 1) {
        buf_printf(&others, " and %" PRIu64 " more", o->n_longer - 1);
    }
    print_choices(o);
    return errmsg_text(em, ERR_REFUSED,
                       "nothing was undone, because this name may or may not "
                       "include %s: run one of the commands above",
                       buf_cstr(&others));
}

int undo_overlap_check(struct undo *u, struct errmsg *em)
{
    struct bytes name = u->prefix.text; /* empty for --exact, and for / */
    struct overlap o = {.undo = u};
    struct history_printer p;
    int rc;

    if (u->c->is_prefix || name.len == 0 || name.data[name.len - 1] == '/') {
        return 0;
    }
    history_printer_init(&p, false, 0);
    p.activity = "comparing";
    p.on_key = take_key;
    p.ctx = &o;
    u->takes_longer_names = true;
    rc = u->request(u, true, &p, em);
    progress_line_clear();
    u->takes_longer_names = false;
    if (rc == 0 && o.n_longer > 0) {
        rc = refuse(&o, em);
    } else if (rc == ERR_PERMISSION_DENIED) {
        rc = 0; /* a user without rights for longer names cannot mean them */
    }
    buf_release(&o.key);
    buf_release(&o.longer);
    history_printer_release(&p);
    return rc;
}
