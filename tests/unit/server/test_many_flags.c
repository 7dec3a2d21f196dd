/* Goal: a flag on the command line hides its own variable and no other, however
 * many flags there are. Method: a module with 200 flags, each of which is given
 * together with RAFTEXAMPLE_ID. */

#include "src/server/flag.h"
#include "src/server/module.h"
#include "tests/lib/parse_flags.h"

#define N_FLAGS 200

static struct flag flags[N_FLAGS + 1];
static const struct module module = {.flags = flags};
const struct module *const modules[] = {&module, NULL};

TEST(test_no_flag_hides_the_variable_of_another)
{
    static char names[N_FLAGS][16];

    for (int i = 0; i < N_FLAGS; i++) {
        (void)snprintf(names[i], sizeof(names[i]), "--flag-%d", i);
        flags[i] =
            (struct flag){names[i] + 2, NULL, 0, "", FLAG_BOOL(log_json)};
    }
    for (int i = 0; i < N_FLAGS; i++) {
        const char *const args[] = {"--cluster=http://a:1,http://b:1", names[i],
                                    NULL};
        struct options o;

        assert_int_equal(
            parse_env(args, (struct fake_env){"RAFTEXAMPLE_ID", "2"}, &o, NULL),
            OPTIONS_RUN);
        assert_int_equal(o.id, 2);
        options_release(&o);
    }
}
