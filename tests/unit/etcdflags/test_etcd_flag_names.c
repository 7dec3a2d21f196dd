/* Goal: a node that was started with etcd's flags names these and etcdctl in
 * its messages, and changes no data. Method: log lines, errors and advice. */

#include "src/modules/etcdflags/etcd_flag_names.h"

#include <errno.h>

#include "src/base/alloc.h"
#include "src/base/flag_names.h"
#include "src/base/log.h"
#include "src/server/advice.h"
#include "src/server/options.h"
#include "tests/lib/test.h"

static const struct {
    const char *own;
    const char *etcd;
} lines[] = {
    {"--join is missing", "--initial-cluster-state=existing is missing"},
    {"--cluster has %-5s: 100%%", "--initial-cluster has %-5s: 100%%"},
    {"(--history)", "(--auto-compaction-retention)"},
    {"start it without --level or with --level 3, is --id right?",
     "start it without RAFTEXAMPLE_LEVEL or with RAFTEXAMPLE_LEVEL=3, is "
     "--name right?"},
    {"(--listen-peers, --host) --cert; --request-timeout",
     "(--listen-peer-urls, --listen-client-urls) --cert-file; "
     "RAFTEXAMPLE_REQUEST_TIMEOUT"},
    /* Flags that etcd also has are not replaced. */
    {"--data-dir, --wal-dir: a--join --joined -- --1 DELETED ---",
     "--data-dir, --wal-dir: a--join --joined -- --1 DELETED ---"},
    {"", ""},
};

TEST(test_words)
{
    for (size_t i = 0; i < ARRAY_LEN(lines); i++) {
        char *renamed = etcd_words_rename_flags(lines[i].own);

        assert_string_equal(renamed, lines[i].etcd);
        xfree(renamed);
    }
}

#define DATA "kept.--history, a new id, raftexample member add"

static void keep_line(void *ctx, enum log_level level, const char *line)
{
    (void)level;
    (void)errmsg_text(ctx, 0, "%s", line);
}

TEST(test_arguments_are_not_changed)
{
    struct errmsg line;
    struct errmsg em;
    struct logger lg = {LOG_INFO, keep_line, &line};

    flag_names_set(etcd_words_rename_flags);
    log_warn(&lg, "--cert: %s", DATA);
    assert_string_equal(line.text, "--cert-file: " DATA);
    log_warn_limited(&lg, &(struct log_limit){0}, 0, "--key: %s", DATA);
    assert_string_equal(line.text, "--key-file: " DATA);
    (void)errmsg_set(&em, ERR_INVALID, "--id %s", DATA);
    (void)errmsg_prefix(&em, 0, "--cluster");
    assert_string_equal(em.text,
                        "--initial-cluster: --name " DATA ": invalid value");
    flag_names_set(NULL);
}

TEST(test_advice_suits_operators_of_etcd)
{
    static const char *const unsuitable[] = {
        "member replace", "raftexample member add",
        "ID=URL",         "--cluster",
        "--join",         "--id",
        "--moved",        "RAFTEXAMPLE_MOVED",
        "--without-users"};
    char dir[] = "/nonexistent";
    struct options o = {.is_etcd = true, .wal_dir = dir, .snap_dir = dir};
    struct advisor a = server_advisor(&o);
    struct errmsg em = {DATA};

    flag_names_set(etcd_words_rename_flags);
    (void)advise(&a, SITUATION_LOG_TOO_SHORT, 0, &em);
    assert_string_equal(em.text, DATA ". If files of the log were deleted, run "
                                      "etcdctl member remove and member add");
    for (enum situation s = 0; s <= SITUATION_TLS_DIFFERS; s++) {
        em = (struct errmsg){"FACT"};
        (void)advise(&a, s, -EIO, &em);
        for_each_row (i, unsuitable) {
            assert_null(strstr(em.text, unsuitable[i]));
        }
    }
    flag_names_set(NULL);
}
