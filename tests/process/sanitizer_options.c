/* The default options of the program that tests run under sanitizers.
 *
 * Many tests expect a command to fail, and would not notice that a sanitizer
 * has ended it. So each report goes to a file in the directory REPORTS, where
 * tests/conftest.py finds it. We cannot use ASAN_OPTIONS for this, because
 * tests start commands with an empty environment, too. */

const char *__asan_default_options(void);
const char *__ubsan_default_options(void);

const char *__asan_default_options(void)
{
    /* By default, the sanitizer lowers the limit for core files. A test checks
     * that the jobs of our commands inherit their limits unchanged. */
    return "log_path=" REPORTS "/address:disable_coredump=0";
}

const char *__ubsan_default_options(void)
{
    return "log_path=" REPORTS "/undefined:print_stacktrace=1";
}
