/* Points from a refusal to the changelog.
 *
 * A release may refuse settings and requests that the last one accepted. A
 * script that has worked for months then fails, and its owner may not think of
 * the upgrade. So each of these refusals ends with one of the texts below,
 * which names the step of the changelog that mends the script.
 *
 * They are macros because many of the messages are constants. */

#ifndef SRC_BASE_UPGRADE_STEP_H
#define SRC_BASE_UPGRADE_STEP_H

/* `from` is the last release that did not need the step. `anchor` is the step's
 * heading, as a link spells it. tests/releases/test_changelog.py checks that
 * the changelog has this heading under the next release. */
#define UPGRADE_STEP(from, anchor)                                             \
    " (coming from " from "? See CHANGELOG.md#" anchor ")"

#define SEE_BACK_UP_FIRST       UPGRADE_STEP("0.8", "back-up-first")
#define SEE_PROTECT_OPEN_PORTS  UPGRADE_STEP("0.8", "protect-open-ports")
#define SEE_REMOVE_OLD_SETTINGS UPGRADE_STEP("0.8", "remove-old-settings")
#define SEE_CHECK_CERTIFICATES  UPGRADE_STEP("0.8", "check-certificates")
#define SEE_CHECK_AWS_PROFILES  UPGRADE_STEP("0.8", "check-aws-profiles")
#define SEE_RUN_INIT            UPGRADE_STEP("0.8", "run-init")
#define SEE_GIVE_A_URL          UPGRADE_STEP("0.8", "give-a-url")
#define SEE_LOG_IN              UPGRADE_STEP("0.8", "log-in")
#define SEE_CHECK_IMPORTS       UPGRADE_STEP("0.8", "check-imports")
#define SEE_CHECK_UNDOS         UPGRADE_STEP("0.8", "check-undos")
#define SEE_CHECK_READS         UPGRADE_STEP("0.8", "check-reads")
#define SEE_CHECK_WRITES        UPGRADE_STEP("0.8", "check-writes")
#define SEE_CHECK_LOCKS         UPGRADE_STEP("0.8", "check-locks")
#define SEE_CHECK_RECOVERIES    UPGRADE_STEP("0.8", "check-recoveries")
#define SEE_SPLIT_LARGE_FOLDERS UPGRADE_STEP("0.9", "split-large-folders")
#define SEE_GIVE_TIMES_A_ZONE   UPGRADE_STEP("0.9", "give-times-a-zone")
#define SEE_CHECK_REDIRECTIONS  UPGRADE_STEP("0.9", "check-redirections")
#define SEE_CHECK_PURPOSES      UPGRADE_STEP("0.9", "check-purposes")
#define SEE_GIVE_TRIALS_A_PORT  UPGRADE_STEP("0.9", "give-trials-a-port")
#define SEE_SHORTEN_THE_LIST    UPGRADE_STEP("0.9", "shorten-the-list")
#define SEE_REPLACE_TOKENS      UPGRADE_STEP("0.9", "replace-tokens")
#define SEE_GRANT_RIGHTS        UPGRADE_STEP("0.9", "grant-rights")
#define SEE_CONFIRM_LOGINS      UPGRADE_STEP("0.9", "confirm-logins")
#define SEE_CHECK_FOLDERS       UPGRADE_STEP("0.9", "check-folders")
#define SEE_SPELL_OUT_ALL_KEYS  UPGRADE_STEP("0.9", "spell-out-all-keys")
#define SEE_KEEP_TTLS           UPGRADE_STEP("0.9", "keep-ttls")
#define SEE_CONFIRM_DELETIONS   UPGRADE_STEP("0.9", "confirm-deletions")

#endif /* SRC_BASE_UPGRADE_STEP_H */
