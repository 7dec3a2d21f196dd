/* Points from a refusal to the changelog.
 *
 * Release 0.9 refuses some settings and requests that 0.8 accepted. A script
 * that has worked for months then fails, and its owner may not think of the
 * upgrade. So each of these refusals ends with one of the texts below, which
 * names the step of the changelog that mends the script.
 *
 * They are macros because many of the messages are constants. */

#ifndef SRC_BASE_UPGRADE_STEP_H
#define SRC_BASE_UPGRADE_STEP_H

/* `anchor` is the step's heading, as a link spells it.
 * tests/releases/test_changelog.py checks that the heading exists. */
#define UPGRADE_STEP(anchor) " (coming from 0.8? See CHANGELOG.md#" anchor ")"

#define SEE_BACK_UP_FIRST        UPGRADE_STEP("back-up-first")
#define SEE_PROTECT_OPEN_PORTS   UPGRADE_STEP("protect-open-ports")
#define SEE_REMOVE_OLD_SETTINGS  UPGRADE_STEP("remove-old-settings")
#define SEE_CHECK_TOKEN_PREFIXES UPGRADE_STEP("check-token-prefixes")
#define SEE_CHECK_CERTIFICATES   UPGRADE_STEP("check-certificates")
#define SEE_CHECK_AWS_PROFILES   UPGRADE_STEP("check-aws-profiles")
#define SEE_RUN_INIT             UPGRADE_STEP("run-init")
#define SEE_GIVE_A_URL           UPGRADE_STEP("give-a-url")
#define SEE_LOG_IN               UPGRADE_STEP("log-in")
#define SEE_CHECK_IMPORTS        UPGRADE_STEP("check-imports")
#define SEE_CHECK_UNDOS          UPGRADE_STEP("check-undos")
#define SEE_CHECK_READS          UPGRADE_STEP("check-reads")
#define SEE_CHECK_WRITES         UPGRADE_STEP("check-writes")
#define SEE_CHECK_LOCKS          UPGRADE_STEP("check-locks")
#define SEE_CHECK_RECOVERIES     UPGRADE_STEP("check-recoveries")

#endif /* SRC_BASE_UPGRADE_STEP_H */
