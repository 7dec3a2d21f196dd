/* The default options of the program that tests run under sanitizers.
 *
 * Many tests expect a command to fail, and would not notice that a sanitizer
 * has ended it. So each report goes to a file in the directory REPORTS, where
 * tests/conftest.py finds it. We cannot use ASAN_OPTIONS for this, because
 * tests start commands with an empty environment, too. */

const char *__asan_default_options(void);
const char *__ubsan_default_options(void);
void __wrap___sanitizer_set_report_fd(void *fd);

/* The symbolizer of clang is in a package that we would need for nothing
 * else. */
#define SYMBOLIZER ":external_symbolizer_path=/usr/bin/addr2line"

/* By default, the sanitizer lowers the limit for core files. A test checks that
 * the jobs of our commands inherit their limits unchanged. */
#define SAME_LIMITS ":disable_coredump=0"

/* To return memory to the system, the allocator would read the clock. Tests
 * replace the clock by a library, which may call the allocator in turn. */
#define NO_CLOCK ":allocator_release_to_os_interval_ms=-1"

const char *__asan_default_options(void)
{
    return "log_path=" REPORTS "/report" SYMBOLIZER SAME_LIMITS NO_CLOCK;
}

const char *__ubsan_default_options(void)
{
    return "log_path=" REPORTS "/report:print_stacktrace=1";
}

/* A node sends the reports to its stderr, where a user would look for them. The
 * linker gives it this function instead, so that they stay in our files. */
void __wrap___sanitizer_set_report_fd(void *fd)
{
    (void)fd;
}
