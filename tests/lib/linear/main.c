/* linear [-s STEPS] FILE...
 *
 * Checks whether the histories in the files are linearizable.
 * tests/lib/history_file.h describes the formats.
 *
 * For each file we print "FILE VERDICT". The verdict is "linearizable", "not",
 * or "undecided" if the search for some key needs more than STEPS steps.
 * Details go to stderr, including the line numbers of the operation at which
 * the search got stuck.
 *
 * The exit status is 0 if all files are linearizable, 2 if a file cannot be
 * read, and otherwise 1. */

#include <inttypes.h>

#include "tests/lib/history_file.h"

static const char *const verdict_names[] = {
    [LINEAR_OK] = "linearizable",
    [LINEAR_VIOLATION] = "not",
    [LINEAR_UNDECIDED] = "undecided",
};

static void explain(const char *path, const struct history_file *h,
                    const struct linear_report *r)
{
    size_t begins = h->ops[r->op].call_line;
    size_t ends = h->ops[r->op].return_line;

    (void)fprintf(stderr,
                  "%s: key %.*s: %s the operation of lines %zu to %zu\n", path,
                  (int)r->key.len, (const char *)r->key.data,
                  r->verdict == LINEAR_VIOLATION ? "no order explains"
                                                 : "undecided, got as far as",
                  begins, ends);
}

/* Check one file. Returns the exit status. */
static int judge_file(const char *path, uint64_t steps_max)
{
    struct history_file h;
    struct linear_report r;
    struct errmsg em;
    int status = 2;

    history_file_init(&h);
    if (history_file_load(&h, path, &em) < 0) {
        (void)fprintf(stderr, "%s\n", em.text);
    } else {
        linear_judge(h.linear, steps_max, &r);
        printf("%s %s\n", path, verdict_names[r.verdict]);
        (void)fprintf(stderr,
                      "%s: %zu operations, %zu keys, %" PRIu64
                      " steps, %" PRIu64 " for the worst key\n",
                      path, r.n_ops, r.n_keys, r.steps, r.steps_worst);
        if (r.verdict != LINEAR_OK) {
            explain(path, &h, &r);
        }
        status = r.verdict != LINEAR_OK;
    }
    history_file_release(&h);
    return status;
}

static int usage(void)
{
    (void)fprintf(stderr, "usage: linear [-s STEPS] FILE...\n");
    return 2;
}

int main(int argc, char **argv)
{
    uint64_t steps_max = LINEAR_STEPS_MAX;
    int first = 1;
    int worst = 0;

    if (argc > 2 && strcmp(argv[1], "-s") == 0) {
        char *end;
        steps_max = strtoull(argv[2], &end, 10);
        if (*end != 0 || steps_max == 0) {
            return usage();
        }
        first = 3;
    }
    if (first == argc) {
        return usage();
    }
    for (int i = first; i < argc; i++) {
        int status = judge_file(argv[i], steps_max);
        worst = status > worst ? status : worst;
    }
    return worst;
}
