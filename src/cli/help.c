/* Generates the --help text for the commands from their table
 * (command_table.c). */

#include "src/cli/commands.h"

/* The descriptions of commands and flags start at this column. */
#define HELP_COLUMN 20

#define SCREEN_WIDTH 80

void help_put_names(struct buf *out)
{
    size_t line = 0; /* where the current line begins in `out` */

    for (const struct cli_command *c = cli_commands; c->name != nullptr; c++) {
        bool is_last = c[1].name == nullptr || c[1].heading != nullptr;
        size_t width = out->len - line + strlen(" ,") + strlen(c->name);

        if (c->heading != nullptr) {
            buf_printf(out, "%s:", c->heading);
        }
        if (c->heading != nullptr || width > SCREEN_WIDTH) {
            line = out->len + 1;
            buf_append_str(out, "\n ");
        }
        buf_printf(out, " %s%s", c->name, is_last ? "\n" : ",");
    }
    buf_append_str(
        out, "\nraftexample help commands    says what each command does\n"
             "raftexample COMMAND --help   shows an example and the flags of a "
             "command\n");
}

void help_put_list(struct buf *out, const char *group)
{
    size_t len = group == nullptr ? 0 : strlen(group);

    for (const struct cli_command *c = cli_commands; c->name != nullptr; c++) {
        if (group == nullptr && c->heading != nullptr) {
            buf_printf(out, "%s%s:\n", c == cli_commands ? "" : "\n",
                       c->heading);
        }
        if (group == nullptr ||
            (strncmp(c->name, group, len) == 0 && c->name[len] == ' ')) {
            buf_printf(out, "  %-*s%s\n", HELP_COLUMN - 2, c->name, c->summary);
        }
    }
    buf_append_str(out, "\nraftexample COMMAND --help shows an example "
                        "and the flags of a command.\n");
}

/* Append the help for each of `flags`. Returns true if any of them takes a
 * MOMENT value. */
static bool put_flags(struct buf *out, const struct flag *flags)
{
    bool has_moment = false;

    for (const struct flag *f = flags; f->name != nullptr; f++) {
        flag_put_help(out, f, HELP_COLUMN);
        has_moment |= f->set == command_line_set_moment;
    }
    return has_moment;
}

void help_put_command(struct buf *out, const struct cli_command *c,
                      bool is_whole)
{
    bool has_moment = false;

    buf_printf(out,
               "example: raftexample %s %s\nusage:   raftexample %s %s%s\n",
               c->name, c->example, c->name, c->arguments,
               is_whole ? "" : " (see --help)");
    if (!is_whole) {
        return;
    }
    if (c->short_arguments != nullptr) {
        buf_printf(out, "or:      raftexample %s %s\n", c->name,
                   c->short_arguments);
    }
    buf_printf(out, "         %s\n", c->summary);
    if (c->flags != nullptr) {
        buf_append_byte(out, '\n');
        has_moment = put_flags(out, c->flags);
    }
    if (c->details != nullptr) {
        buf_printf(out, "\n%s\n", c->details);
    }
    if (has_moment) {
        buf_append_str(out, "\nMOMENT is a time such as 14:02 or \"2026-12-21 "
                            "14:02\", a revision, or 10m for\n"
                            "10 minutes ago.\n");
    }
    if (c->with_url != nullptr) {
        buf_append_str(out, "\nURL is the client URL of any member, such as "
                            "localhost:12380 or https://db1:443.\n"
                            "Of a list URL,URL the first healthy member is "
                            "used. If you leave it out, it is\n"
                            "RAFTEXAMPLE_URL, or that of the node whose "
                            "settings are in --env-file.\n"
                            "HOST:PORT means https, unless HOST is localhost "
                            "and you have no TLS files.\n"
                            "RAFTEXAMPLE_USER=NAME:PASSWORD logs in.\n\n");
        (void)put_flags(out, connection_flags);
    }
}
