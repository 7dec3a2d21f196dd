/* Goal: any arguments of any command are accepted, or refused with a reason. An
 * accepted line has its required words, and URLs that a client can use.
 * Method: the first byte selects the command, and whether RAFTEXAMPLE_URL is
 * set. Each line of the rest is an argument. */

#include "src/base/alloc.h"
#include "src/base/text.h"
#include "src/cli/commands.h"
#include "src/cli/positional_args.h"
#include "tests/fuzz/lib/fuzz.h"

#define ARGS_MAX 16

static const char *find_variable(void *has_url, const char *name)
{
    return *(bool *)has_url && strcmp(name, "RAFTEXAMPLE_URL") == 0
               ? "db:1,db:2"
               : NULL;
}

static const struct cli_command *choose_command(size_t number)
{
    size_t n = 0;

    while (cli_commands[n].arguments != NULL) {
        n++;
    }
    return &cli_commands[number % n];
}

static void check(const struct command_line *c)
{
    struct endpoint to = c->to;
    struct addr addr;

    ASSERT(c->words[0] != NULL || c->command->arguments[0] == '[');
    ASSERT((c->n_urls > 0 ? c->command->with_url : c->command->without_url) !=
           NULL);
    if (words_need_program(c->command)) {
        ASSERT(c->program != NULL);
    }
    if (c->program != NULL) {
        ASSERT(c->program < c->argv + c->argc);
        ASSERT(c->prefix != NULL);
    }
    for (size_t i = 0; i < c->n_urls; i++) {
        to.url = c->urls[i];
        ASSERT(endpoint_addr(&to, &addr, NULL) == 0);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    /* --env-file would read any file of this machine. */
    if (size == 0 || memmem(data, size, "env-file", 8) != NULL) {
        return 0;
    }
    const struct cli_command *command = choose_command(data[0] / 2);
    bool has_url = data[0] % 2 == 1;
    struct bytes name = text_bytes(command->name);
    struct bytes rest = {data + 1, size - 1};
    char *argv[ARGS_MAX] = {xstrdup("raftexample")};
    struct errmsg em = {{0}};
    struct command_line c;
    int argc = 1;

    while (argc < ARGS_MAX && name.len + rest.len > 0) {
        struct bytes word =
            name.len > 0 ? text_cut(&name, ' ') : text_cut(&rest, '\n');

        argv[argc++] =
            xasprintf("%.*s", (int)word.len, (const char *)word.data);
    }
    if (command_line_parse(command, argc, argv, find_variable, &has_url, &c,
                           &em) == 0) {
        check(&c);
    } else {
        ASSERT(em.text[0] != '\0');
    }
    command_line_release(&c);
    while (argc > 0) {
        xfree(argv[--argc]);
    }
    return 0;
}
