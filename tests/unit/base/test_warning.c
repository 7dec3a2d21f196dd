/* Goal: the table of warnings, the alert rules and the manual agree. Method:
 * we pair each rule with the warnings for the same trouble, and read the two
 * documents. A new rule or warning fails the test until it has a row here. */

#include "src/base/warning.h"

#include "src/base/buf.h"
#include "tests/lib/test.h"

#define RULE_BEGINS "- alert: Raftexample"

static const struct {
    const char *rule; /* NULL if no rule is about this warning */
    enum warning_code code;
    bool has_same_threshold;
} pairs[] = {
    {"Archive", WARNING_ARCHIVE_INCOMPLETE, false},
    {"ArchiveBehind", WARNING_ARCHIVE_INCOMPLETE, false},
    {"ArchiveGap", WARNING_ARCHIVE_INCOMPLETE, false},
    {"BackupOld", WARNING_BACKUP_OLD, false},
    {"CertificateEndsSoon", WARNING_CERTIFICATE_EXPIRES, false},
    {"CertificateEndsThisWeek", WARNING_CERTIFICATE_EXPIRES, false},
    {"ClientHoldsTooMuchMemory", WARNING_CLIENTS_REFUSED, true},
    {"ClocksDiffer", WARNING_CLOCK_DIFFERS, true},
    {"ConnectionsNearLimit", WARNING_CONNECTIONS_NEAR_LIMIT, true},
    {"DataNearLimit", WARNING_DATA_NEAR_LIMIT, true},
    {"DataNearLimit", WARNING_STORE_FULL, false},
    {"DiskFull", WARNING_DISK_FULL, false},
    {"Errors", WARNING_ERRORS_LOGGED, true},
    {"FailedProposals", WARNING_WRITES_FAIL, true},
    {"ListsDiffer", WARNING_COPY_NOT_LISTED, false},
    {"LoginExpires", WARNING_LOGIN_EXPIRES, false},
    {"ManyLeaderChanges", WARNING_LEADER_CHANGES, true},
    {"MemberDisconnected", WARNING_MEMBER_DISCONNECTED, false},
    {"MemberDown", WARNING_MEMBER_DISCONNECTED, false},
    {"MemberDown", WARNING_REPLACEMENT_WAITS, false},
    {"MemoryShort", WARNING_MEMORY_SHORT, false},
    {"NotReady", WARNING_COPY_TOO_SMALL, false},
    {"PendingProposals", WARNING_WRITES_PENDING, true},
    {"Settings", WARNING_ACCESS_FILE_INVALID, false},
    {"Settings", WARNING_ACCESS_RULES_DIFFER, false},
    {"Settings", WARNING_ACCESS_RULES_MISSING, false},
    {"Settings", WARNING_ARCHIVE_NOT_ENCRYPTED, false},
    {"Settings", WARNING_INSECURE, false},
    {"Settings", WARNING_OTHER_CLUSTER, false},
    {"SlowFsync", WARNING_SYNCS_SLOW, false},
    {"SnapshotFails", WARNING_SNAPSHOTS_FAIL, true},
    {"TwoSecrets", WARNING_SECRET_CHANGING, false},
    {"Unhealthy", WARNING_ALARM_CORRUPT, false},
    {"Unhealthy", WARNING_ALARM_NOSPACE, false},
    {NULL, WARNING_LARGE_WRITE_REFUSED, false},
    {NULL, WARNING_MEMORY_FULL, false},
};

static const char *const rules_without_warning[] = {
    /* The node is not healthy or waits, and it gives the reason for that. */
    "DiskHangs",
    "NoLeader",
    "TwoHistories",
    "Waiting",
    /* No process is left to say so, or it has no record of earlier ones. */
    "AllMembersGone",
    "Restarts",
    /* The cluster has already healed. */
    "Replaced",
    /* This stops nothing, and is normal between distant members. */
    "SlowCommit",
};

static const char *read_document(const char *path, struct buf *out)
{
    FILE *f = fopen(path, "r");
    char part[4096];

    assert_non_null(f);
    for (size_t n; (n = fread(part, 1, sizeof(part), f)) > 0;) {
        buf_append(out, part, n);
    }
    (void)fclose(f);
    return buf_cstr(out);
}

static bool is_known_rule(const char *name)
{
    for (size_t i = 0; i < ARRAY_LEN(pairs); i++) {
        if (pairs[i].rule != NULL && strcmp(pairs[i].rule, name) == 0) {
            return true;
        }
    }
    for (size_t i = 0; i < ARRAY_LEN(rules_without_warning); i++) {
        if (strcmp(rules_without_warning[i], name) == 0) {
            return true;
        }
    }
    return false;
}

TEST(test_each_rule_has_a_warning_or_a_reason)
{
    struct buf rules = {0};
    const char *at = read_document("docs/monitoring/alerts.yml", &rules);
    char name[64];

    while ((at = strstr(at, RULE_BEGINS)) != NULL) {
        at += strlen(RULE_BEGINS);
        (void)snprintf(name, sizeof(name), "%.*s", (int)strcspn(at, "\n"), at);
        if (!is_known_rule(name)) {
            fail_msg("the rule %s has no row", name);
        }
    }
    buf_release(&rules);
}

TEST(test_rules_have_the_thresholds_of_the_table)
{
    struct buf rules = {0};
    const char *all = read_document("docs/monitoring/alerts.yml", &rules);
    char text[96];

    for_each_row (i, pairs) {
        if (pairs[i].rule == NULL) {
            continue;
        }
        (void)snprintf(text, sizeof(text), RULE_BEGINS "%s\n", pairs[i].rule);
        const char *rule = strstr(all, text);

        assert_non_null(rule);
        if (pairs[i].has_same_threshold) {
            (void)snprintf(text, sizeof(text), " > %g\n",
                           warning_kind_of(pairs[i].code)->harmless);
            const char *threshold = strstr(rule, text);

            assert_non_null(threshold);
            assert_true(threshold < strstr(rule, "labels:"));
        }
    }
    buf_release(&rules);
}

TEST(test_each_warning_is_paired_and_documented)
{
    struct buf manual = {0};
    const char *page = read_document("docs/monitoring.md", &manual);
    bool is_paired[N_WARNING_CODES] = {false};
    char text[64];

    for_each_row (i, pairs) {
        is_paired[pairs[i].code] = true;
    }
    for (enum warning_code code = 0; code < N_WARNING_CODES; code++) {
        assert_non_null(warning_kind_of(code)->code);
        (void)snprintf(text, sizeof(text), "`%s`", warning_kind_of(code)->code);
        assert_contains(page, text);
        assert_true(is_paired[code]);
    }
    buf_release(&manual);
}

TEST(test_a_list_has_each_warning_once)
{
    struct warning_list list = {0};
    struct buf line = {0};

    warning_add(&list, WARNING_MEMBER_DISCONNECTED, "member %d", 2);
    warning_add(&list, WARNING_MEMBER_DISCONNECTED, "member %d", 2);
    warning_add_with_remedy(&list, WARNING_STORE_FULL, "remedy", "cause");
    assert_int_equal(list.n, 2);
    assert_null(warning_find(&list, WARNING_DISK_FULL));
    assert_string_equal(
        warning_put(warning_find(&list, WARNING_STORE_FULL), &line),
        "cause: remedy");
    buf_release(&line);
    warning_list_release(&list);
}
