/* This table lists all commands and their flags. It drives the parser and
 * --help, and through --help also the shell completions and docs/commands.md. A
 * test checks that the man page matches it. See struct cli_command for the
 * fields. */

#include "src/cli/commands.h"

/* clang-format off */

#define FLAGS(...) (const struct flag[]){__VA_ARGS__, {0}}

#define JSON SWITCH("json", json, "print one JSON object per line")
#define DRY_RUN SWITCH("dry-run", dry_run, "only show what would change")
#define IF_REVISION NUMBER("if-revision", "N", if_revision,                    \
                         "only if get --json would still print this revision")
#define EXIT_CODE SWITCH("exit-code", exit_code,                               \
                         "exit with 3 if a key is missing or a condition is false")
#define ARCHIVE_KEY WORD("archive-key", "FILE", archive_key,                   \
                         "decrypt with this key (RAFTEXAMPLE_ARCHIVE_KEY)")
#define FORCE SWITCH("force", to.forces_changes,                               \
                     "do it even if too few voters for writes remain connected")

#define PREFIXES(name, f, help)                                                \
    COMMAND_FLAG(name, "PREFIX", f, help, "a prefix such as /shop/, at most 64 times", \
                 command_line_add_prefix)

#define ABOUT_KEY "\nType the key without percent-encoding. Its first slash is a part of its name."
#define ABOUT_ARCHIVE "ARCHIVE is the directory or s3:// URL of --archive."
#define ABOUT_BACKUP "BACKUP is a backup of raftexample or etcd, in a file or a bucket."
#define ABOUT_NEW_MEMBER                                                       \
    "Give the node's settings with --env-file /etc/default/raftexample, or give its\n" \
    "flags: --data-dir, and either --members or --id and --cluster.\n"         \
    "With --members, run this command on one machine only, and start all nodes.\n" \
    "With --id and --cluster, run it for each member, with the same source and the\n" \
    "same --cluster. Existing data is never changed."

const struct cli_argument cli_arguments[] = {
    {"URL",            ARGUMENT_URL},
    {"URL|ARCHIVE",    ARGUMENT_URL_OR_ARCHIVE},
    {"URL|ARCHIVE|BACKUP", ARGUMENT_URL_OR_ARCHIVE},
    {"/KEY",           ARGUMENT_KEY},
    {"/PREFIX",        ARGUMENT_KEY},
    {"ARCHIVE|BACKUP", ARGUMENT_LOCATION},
    {"DIR",            ARGUMENT_LOCATION},
    {"FILE",           ARGUMENT_TEXT},
    {"FILE|-",         ARGUMENT_LOCATION},
    {"FILE|DIR|-",     ARGUMENT_LOCATION},
    {"FILE|ARCHIVE|-", ARGUMENT_LOCATION},
    {"ID",             ARGUMENT_MEMBER},
    {"OLD-ID",         ARGUMENT_MEMBER},
    {"NEW-ID",         ARGUMENT_NEW_ID},
    {"NAME",           ARGUMENT_TEXT},
    {"PEER-URL",       ARGUMENT_TEXT},
    {"VALUE",          ARGUMENT_TEXT},
    {"VALUE|-",        ARGUMENT_TEXT},
    {0},
};

const struct cli_command cli_commands[] = {
    {
        .heading = "Commands for keys",
        .name = "put",
        .arguments = "URL /KEY [VALUE|-]",
        .summary = "write a key",
        .example = "localhost:12380 /config/size large",
        .details = "Without a value, or with -, the value is read from stdin. Empty input is\n"
                   "refused: to write an empty value, give \"\" as VALUE.\n"
                   "A key that has a TTL needs --ttl again. A key with the lease of another client,\n"
                   "such as a lock or a registration, is never overwritten." ABOUT_KEY,
        .other_names = "set, write",
        .flags = FLAGS(
            DURATION("ttl", ttl_s, "delete the key after this time, such as 30s or 2h", command_line_set_ttl),
            SWITCH("if-missing", if_missing, "only if the key does not exist"),
            IF_REVISION,
            EXIT_CODE),
        .with_url = put_run,
    },
    {
        .name = "get",
        .arguments = "URL /KEY",
        .summary = "print the value of a key",
        .example = "localhost:12380 /config/size",
        .details = "Without --exit-code, the exit status is 1 if the key does not exist." ABOUT_KEY,
        .other_names = "read, cat, show",
        .flags = FLAGS(
            SWITCH("json", json, "print a JSON object that also has the revision"),
            EXIT_CODE),
        .with_url = get_run,
    },
    {
        .name = "ls",
        .arguments = "URL [/PREFIX]",
        .summary = "list the keys that begin with a prefix, or all keys",
        .example = "localhost:12380 /config/",
        .details = "On a terminal, the bytes of each folder follow the keys.\n"
                   "raftexample export prints the values, too.",
        .other_names = "list, keys, dir, du",
        .flags = FLAGS(
            SWITCH("folders", folders, "print the bytes of each folder, not the keys in it"),
            EXIT_CODE,
            JSON),
        .on_etcd = "use etcdctl get --prefix --keys-only PREFIX",
        .with_url = ls_run,
    },
    {
        .name = "watch",
        .arguments = "URL [/PREFIX]",
        .short_arguments = "URL /PREFIX -- COMMAND...",
        .summary = "print each change of keys as it happens, or run a command",
        .example = "localhost:12380 /config/",
        .details = "If the member fails, the command continues at another one, and prints each\n"
                   "change exactly once. Ctrl-C ends it.\n"
                   "COMMAND runs at the start and after changes, but never twice at a time. If it\n"
                   "fails, it is repeated.",
        .flags = FLAGS(JSON),
        .on_etcd = "use etcdctl watch --prefix PREFIX",
        .with_url = watch_run,
        .runs_for_long = true,
        .tries_all = true,
    },
    {
        .name = "del",
        .arguments = "URL /KEY",
        .summary = "delete a key, or all keys that begin with a prefix",
        .example = "localhost:12380 /config/size",
        .details = "raftexample undo brings deleted keys back, unless they had a TTL or a lease.\n"
                   "With --prefix, '/*' means all keys that begin with a slash.",
        .other_names = "delete, rm, remove",
        .flags = FLAGS(
            SWITCH("prefix", is_prefix, "count all keys that begin with /KEY, ask, and delete them"),
            SWITCH("yes", yes, "do not ask for confirmation"),
            SWITCH("no-undo", no_undo, "with --prefix: even if the keys are too large for an undo"),
            IF_REVISION,
            EXIT_CODE),
        .with_url = del_run,
        .names_cluster = true,
    },
    {
        .name = "lock",
        .arguments = "URL /KEY -- COMMAND...",
        .summary = "run a command while no other client has the same lock",
        .example = "localhost:12380 /locks/report -- date",
        .details = "The lock is renewed while COMMAND runs. If that fails, COMMAND and all that it\n"
                   "has started are ended before anybody else can get the lock.\n"
                   "COMMAND gets a fencing token in RAFTEXAMPLE_FENCE. It rises with each holder.\n"
                   "The exit status is that of COMMAND. It is 124 if --timeout has ended the wait,\n"
                   "and 125 if the lock was lost. With --timeout 0, a skipped run prints nothing.\n"
                   "For a cron job on several machines, use --timeout 0 --at-least 30s.",
        .other_names = "flock, elect",
        .flags = FLAGS(
            DURATION("timeout", patience, "wait at most this long; 0 does not wait (no limit)", command_line_set_patience),
            DURATION("ttl", ttl_s, "free the lock after this time if its holder dies (15s)", command_line_set_ttl),
            DURATION("at-least", at_least_s, "keep the lock this long, even if COMMAND ends sooner", command_line_set_ttl)),
        .with_url = lock_run,
        .runs_for_long = true,
        .tries_all = true,
    },
    {
        .name = "register",
        .arguments = "URL /KEY VALUE",
        .summary = "keep a key for as long as a service is healthy",
        .example = "localhost:12380 /services/web/1 10.0.0.11:8080 --check true",
        .details = "The key is removed when this command ends, or when its check fails. Renewing it\n"
                   "is no change, so it wakes no watcher. A key without a TTL is never overwritten.\n"
                   "The check is repeated after a fifth of the TTL, and has failed if it takes more\n"
                   "than a third." ABOUT_KEY,
        .other_names = "announce, service",
        .flags = FLAGS(
            WORD("check", "COMMAND", check, "keep the key only while this shell command succeeds"),
            DURATION("ttl", ttl_s, "drop a failed service within this time (15s)", command_line_set_ttl)),
        .with_url = register_run,
        .runs_for_long = true,
        .tries_all = true,
    },

    {
        .heading = "Commands for the history of keys",
        .name = "changes",
        .arguments = "URL|ARCHIVE [/PREFIX]",
        .summary = "show the changes of keys, with their times and authors",
        .example = "localhost:12380 /config/ --since 1h",
        .details = ABOUT_ARCHIVE,
        .other_names = "log, history, diff",
        .flags = FLAGS(
            MOMENT("since", since, "show the changes after this moment (10m)"),
            MOMENT("until", until, "show only the changes before this moment"),
            WORD("by", "AUTHOR", by, "show only the changes of this author; - for none"),
            SWITCH("follow", follow, "keep running, and show new changes as they happen"),
            ARCHIVE_KEY,
            JSON),
        .on_etcd = "use etcdctl watch --rev REVISION --prefix PREFIX",
        .with_url = changes_run,
        .without_url = changes_of_archive,
        .prints_times = true,
    },
    {
        .name = "blame",
        .arguments = "URL /KEY",
        .summary = "show who wrote each line of a value, and when",
        .example = "localhost:12380 /config/colour",
        .flags = FLAGS(MOMENT("at", at, "show the value at this moment"), JSON),
        .on_etcd = "etcd records no authors or times; use etcdctl get --rev REVISION KEY for an old value",
        .with_url = blame_run,
        .prints_times = true,
    },
    {
        .name = "undo",
        .arguments = "URL /PREFIX --to MOMENT",
        .summary = "put keys back as they were at an earlier moment",
        .example = "localhost:12380 /config/ --to 10m --dry-run",
        .details = "Keys that were created after the moment are deleted. With --by or --until, keys\n"
                   "that were written again later are kept.\n"
                   "/tea means that key and the folder /tea/. If /teapot has changed too, you must\n"
                   "choose with --exact or --prefix. '/*' means all keys.\n"
                   "Values are printed only to a terminal, or with --json.\n"
                   "SOURCE is the directory or s3:// URL of --archive, or a backup. A backup has\n"
                   "only one state, so it needs no --to.",
        .other_names = "revert, rollback",
        .flags = FLAGS(
            MOMENT("to", target, "restore the state at this moment"),
            SWITCH("exact", is_exact, "undo only the key with exactly this name"),
            SWITCH("prefix", is_prefix, "undo all keys that begin with this name"),
            MOMENT("until", until, "undo only the changes before this moment"),
            WORD("by", "AUTHOR", by, "undo only the changes of this author; - for none"),
            WORD("from", "SOURCE", from, "read old values that the members have forgotten"),
            ARCHIVE_KEY,
            DRY_RUN,
            SWITCH("yes", yes, "do not ask for confirmation"),
            JSON),
        .on_etcd = "save the old values with etcdctl get --rev REVISION --prefix PREFIX -w json, and set them with raftexample import",
        .with_url = undo_run,
        .names_cluster = true,
        .prints_times = true,
    },

    {
        .heading = "Commands for exports and backups",
        .name = "export",
        .arguments = "URL|ARCHIVE|BACKUP [/PREFIX]",
        .summary = "write keys to stdout as JSON lines, or to a folder as files",
        .example = "localhost:12380 /config/ >keys.jsonl",
        .details = "--into updates and deletes only the files that an export has made, or has found\n"
                   "equal. New files are readable by the owner and the group of DIR, but not by\n"
                   "others. Keys with a lease are no files.\n"
                   ABOUT_ARCHIVE "\n" ABOUT_BACKUP,
        .other_names = "dump",
        .flags = FLAGS(
            WORD("into", "DIR", into, "make this folder equal to the keys, with a file for each"),
            MOMENT("at", at, "write their state at this moment"),
            ARCHIVE_KEY),
        .on_etcd = "use etcdctl get --prefix PREFIX -w json, or export a file of raftexample backup",
        .with_url = export_run,
        .without_url = export_of_archive,
        .prepare = export_prepare,
    },
    {
        .name = "import",
        .arguments = "URL FILE|DIR|-",
        .summary = "set the keys in an export, or the files in a folder",
        .example = "localhost:12380 keys.jsonl --from /config/ --to /test/",
        .details = "FILE is the output of raftexample export, consul kv export or etcdctl get\n"
                   "-w json. Each file in DIR becomes a key below the prefix of --to.\n"
                   "An ordinary import is one transaction, and prints the command that undoes it.\n"
                   "It asks before it overwrites newer values or deletes keys, or needs --yes.\n"
                   "It leaves keys with a lease alone. --prune refuses an input without a key\n"
                   "below /PREFIX/. To prune all keys below /, write --prune '/*'.",
        .other_names = "load",
        .flags = FLAGS(
            WORD("from", "/A/", from, "replace /A/ at the beginning of the keys"),
            WORD("to", "/B/", target, "by /B/; without --from, put /B/ before all names"),
            SWITCH("missing", missing, "set only keys that do not exist"),
            COMMAND_FLAG("prune", "/PREFIX/", prune, "also delete the keys below /PREFIX/ that the input lacks",
                         "a value", command_line_add_prefix),
            DRY_RUN,
            SWITCH("yes", yes, "overwrite newer values, and delete keys, without asking"),
            SWITCH("json", json, "print the plan as one JSON object per key"),
            SWITCH("exit-code", exit_code, "exit with 3 if any key differs from the input")),
        .with_url = import_run,
        .names_cluster = true,
    },
    {
        .name = "backup",
        .arguments = "URL FILE|DIR|-",
        .summary = "save the state of a running cluster in a new file",
        .example = "localhost:12380 backup.db",
        .details = "FILE and DIR can be in a bucket: s3://BUCKET/NAME, s3://BUCKET/PREFIX/\n"
                   "The file of --archive-key may have only public keys (age1...), one on each line.\n"
                   "This machine then cannot read the backup, and each of the secret keys can.\n"
                   "URL may also be that of etcd, but --keep does not work there.",
        .other_names = "snapshot, save",
        .flags = FLAGS(
            NUMBER("keep", "N", keep, "delete all but the last N backups in DIR"),
            WORD("archive-key", "FILE", archive_key, "encrypt with this key (RAFTEXAMPLE_ARCHIVE_KEY)"),
            WORD("node-settings", "FILE", node.path, "take URL, certificate and key from a node's settings")),
        .with_url = backup_run,
    },
    {
        .name = "restore",
        .arguments = "FILE|ARCHIVE|-",
        .summary = "create a member of a new cluster from a backup or archive",
        .example = "backup.db --members http://127.0.0.1:9021",
        .details = "FILE is a backup of raftexample or etcd, which gzip may have packed.\n" ABOUT_ARCHIVE "\n" ABOUT_NEW_MEMBER,
        .flags = FLAGS(
            MOMENT("at", at, "restore the archive to this moment (the latest state)"),
            ARCHIVE_KEY,
            SETTINGS_FILE,
            WORD("etcd-snapshot", "FILE", etcd_snapshot, "create no member, but a snapshot file for etcd"),
            SWITCH("old-logins", old_logins, "bring back all credentials, even those removed later"),
            SWITCH("without-users", without_users, "leave out etcd's users: all clients can then use all keys")),
        .without_url = restore_run,
        .takes_member_flags = true,
    },
    {
        .name = "recover",
        .arguments = "DIR --id N --cluster ID=URL,...",
        .summary = "create a member of a new cluster after a majority is lost",
        .example = "old-data --id 1 --cluster 1=http://127.0.0.1:9021",
        .details = "With --members, raftexample recover DIR --in-place is all that you need.\n"
                   "After a split brain, --choose keeps the data of this node. It prints how many\n"
                   "writes it gives up, and on which machines. If those machines serve clients, it\n"
                   "refuses: stop them first, and add --force.\n"
                   "Without --members, DIR is the data directory of a stopped member.\n" ABOUT_NEW_MEMBER,
        .flags = FLAGS(
            SWITCH("salvage", salvage, "keep the intact part of damaged files, and lose the rest"),
            ARCHIVE_KEY,
            SETTINGS_FILE,
            SWITCH("in-place", in_place, "let the node that runs in DIR with --members continue alone"),
            SWITCH("choose", choose, "with --in-place: keep this data, and give up diverged writes"),
            SWITCH("force", to.forces_changes, "with --in-place: even if other nodes do not answer")),
        .without_url = recover_run,
        .takes_member_flags = true,
    },
    {
        .name = "archive",
        .arguments = "ARCHIVE|BACKUP",
        .summary = "show what an archive or a backup can restore, and check it",
        .example = "./archive --verify",
        .details = ABOUT_ARCHIVE " It is only read.\n" ABOUT_BACKUP "\n"
                   "A backup is always verified.",
        .other_names = "verify",
        .flags = FLAGS(
            SWITCH("verify", verify, "read all files, and list the damaged ones"),
            ARCHIVE_KEY,
            SETTINGS_FILE,
            JSON),
        .without_url = archive_or_backup_run,
        .prints_times = true,
    },
    {
        .name = "view",
        .arguments = "ARCHIVE|BACKUP",
        .summary = "open an archive or a backup for a browser, curl or etcdctl",
        .example = "./archive --port 12390",
        .details = ABOUT_ARCHIVE " It is only read.\n" ABOUT_BACKUP "\n"
                   "Clients need the token that this command prints.",
        .flags = FLAGS(
            MOMENT("at", at, "show the state at this moment (the latest state)"),
            ARCHIVE_KEY,
            SETTINGS_FILE,
            WORD("port", "PORT", port, "port to open (12390)"),
            WORD("host", "HOST", host, "address to open (127.0.0.1)")),
        .without_url = view_run,
        .prints_times = true,
    },

    {
        .heading = "Commands for the cluster",
        .name = "init",
        .arguments = "URL",
        .summary = "bootstrap a new cluster from empty nodes",
        .example = "localhost:12380",
        .details = "Start all nodes, and run this at one of them. It returns when the cluster\n"
                   "serves. If the cluster already exists, nothing is changed, and the exit status\n"
                   "is 0, too.",
        .other_names = "bootstrap, create, found",
        .flags = FLAGS(DURATION("timeout", timeout_ms, "give up after this time (1m)", flag_set_duration),
            SWITCH("force", to.forces_changes, "with fixed ids: even if a silent minority may have data")),
        .on_etcd = "start its members with --initial-cluster-state new",
        .with_url = init_run,
        .runs_for_long = true,
    },
    {
        .name = "status",
        .arguments = "URL",
        .summary = "show which members are up, and which may be restarted",
        .example = "localhost:12380 --may-restart 2 --wait",
        .details = "The exit status is 0 if all members are up and accept writes. With\n"
                   "--may-restart, it is 0 if writes continue while that member restarts.",
        .other_names = "info, state",
        .flags = FLAGS(
            WORD("may-restart", "ID", may_restart, "check whether the member with this id or name may restart"),
            SWITCH("wait", wait, "wait until the exit status is 0"),
            DURATION("timeout", timeout_ms, "end --wait after this time, such as 5m (never)", flag_set_duration),
            SWITCH("json", json, "print one JSON object")),
        .on_etcd = "use etcdctl endpoint status --cluster",
        .with_url = status_run,
        .runs_for_long = true,
    },
    {
        .name = "health",
        .arguments = "[URL]",
        .summary = "check whether one member serves its clients",
        .example = "localhost:12380",
        .details = "The exit status is 0 if it does. Without a URL, the member on this machine is\n"
                   "checked: add the flags with which it runs, such as --port. In its container, no\n"
                   "flags are needed.",
        .other_names = "ping",
        .flags = FLAGS(SWITCH("alive", alive, "also accept a member that has no leader")),
        .with_url = health_run,
        .without_url = health_here,
        .takes_member_flags = true,
    },
    {
        .name = "member list",
        .arguments = "URL",
        .summary = "list the members, and show which are down",
        .example = "localhost:12380",
        .details = "Other commands accept the name of a member in place of its ID.",
        .other_names = "members, member ls",
        .flags = FLAGS(JSON),
        .with_url = member_list,
    },
    {
        .name = "member add",
        .arguments = "URL NEW-ID PEER-URL",
        .summary = "add a member, and print the command that starts it",
        .example = "localhost:12380 4 http://127.0.0.1:42379",
        .other_names = "join",
        .flags = FLAGS(
            SWITCH("copy", copy, "add a non-voter (learner), until you promote it"),
            FORCE),
        .on_etcd = "use etcdctl member add",
        .with_url = member_add,
    },
    {
        .name = "member remove",
        .arguments = "URL ID",
        .summary = "remove a member from the cluster",
        .example = "localhost:12380 4",
        .other_names = "member rm, member del, member delete, leave",
        .flags = FLAGS(FORCE),
        .on_etcd = "use etcdctl member remove",
        .with_url = member_remove,
        .names_cluster = true,
    },
    {
        .name = "member demote",
        .arguments = "URL ID",
        .summary = "turn a voter into a non-voter (learner)",
        .example = "localhost:12380 3",
        .flags = FLAGS(FORCE),
        .on_etcd = "use etcdctl member remove, and then etcdctl member add --learner",
        .with_url = member_demote,
    },
    {
        .name = "member promote",
        .arguments = "URL ID",
        .summary = "turn a non-voter into a voter, and wait until it votes",
        .example = "localhost:12380 3",
        .flags = FLAGS(FORCE),
        .on_etcd = "use etcdctl member promote",
        .with_url = member_promote,
    },
    {
        .name = "member replace",
        .arguments = "URL OLD-ID NEW-ID PEER-URL",
        .short_arguments = "URL NAME PEER-URL",
        .summary = "replace a member by a new one with the same role",
        .example = "localhost:12380 3 5 http://127.0.0.1:52379",
        .details = "With --members, give the NAME of the dead member and the PEER-URL of the new\n"
                   "machine. With fixed ids, give both ids. After an interruption, repeat the\n"
                   "command.",
        .flags = FLAGS(FORCE),
        .on_etcd = "use etcdctl member remove, and then etcdctl member add",
        .with_url = member_replace,
        .names_cluster = true,
    },
    {
        .name = "move-leader",
        .arguments = "URL ID",
        .summary = "make a member the leader",
        .example = "localhost:12380 2",
        .with_url = move_leader,
    },
    {
        .name = "user add",
        .arguments = "URL NAME",
        .summary = "give a user a client certificate, in the login file NAME.pem",
        .example = "localhost:12380 shop --write /shop/ --read /config/",
        .details = "This needs the cluster's secret. It also writes ca.pem, for curl and etcdctl.\n"
                   "--read and --write can be repeated. /web means the key /web and the folder\n"
                   "/web/, and /web* means all keys that begin with /web.\n"
                   "Repeat the command for another login file. The older ones keep working until\n"
                   "you run user remove --old. To change the rights of a user, run user grant or\n"
                   "user revoke.",
        .other_names = "useradd, adduser, user create, user renew, login",
        .flags = FLAGS(
            PREFIXES("read", reads, "let the user read these keys"),
            PREFIXES("write", writes, "let the user read and write these keys"),
            SWITCH("admin", admin, "let the user do everything"),
            COMMAND_FLAG("for", "T", lifetime_s, "the login file expires after this time (never)",
                         "a duration such as 90d or 12h", command_line_set_lifetime),
            SWITCH("password", password, "print a password for the web page instead of a file")),
        .on_etcd = "use etcdctl user add",
        .with_url = user_add,
        .needs_secret = true,
    },
    {
        .name = "user grant",
        .arguments = "URL NAME",
        .summary = "give further rights to all credentials of a user",
        .example = "localhost:12380 shop --read /prices/",
        .details = "--read and --write can be repeated, and take prefixes as user add does.",
        .other_names = "grant, user allow",
        .flags = FLAGS(
            PREFIXES("read", reads, "let the user read these keys"),
            PREFIXES("write", writes, "let the user read and write these keys"),
            SWITCH("admin", admin, "let the user do everything")),
        .on_etcd = "use etcdctl role grant-permission",
        .with_url = user_grant,
    },
    {
        .name = "user revoke",
        .arguments = "URL NAME",
        .summary = "take rights away from all credentials of a user",
        .example = "localhost:12380 shop --read /prices/",
        .details = "Write each right as raftexample rights shows it.\n"
                   "To end a login file or a password, run user remove.",
        .other_names = "revoke, user deny",
        .flags = FLAGS(
            PREFIXES("read", reads, "take away the right to read these keys"),
            PREFIXES("write", writes, "take away the right to read and write these keys"),
            SWITCH("admin", admin, "leave the user only its rights for prefixes")),
        .on_etcd = "use etcdctl role revoke-permission",
        .with_url = user_revoke,
    },
    {
        .name = "user remove",
        .arguments = "URL NAME",
        .summary = "remove a user, whose credentials stop working at once",
        .example = "localhost:12380 shop",
        .other_names = "user rm, user del, user delete, userdel",
        .flags = FLAGS(
            WORD("file", "ID", file, "end only this login file; raftexample rights has the ids"),
            SWITCH("old", old, "keep the user and its newest login file, and end the others")),
        .with_url = user_remove,
        .names_cluster = true,
    },
    {
        .name = "rights",
        .arguments = "URL",
        .summary = "show the users with their rights, login files and passwords",
        .example = "localhost:12380",
        .other_names = "users, user list, user ls",
        .flags = FLAGS(JSON),
        .on_etcd = "use etcdctl user list and etcdctl role get",
        .with_url = rights_run,
    },
    {
        .name = "secret",
        .arguments = "FILE",
        .summary = "create the secret that gives a cluster mutual TLS (mTLS)",
        .example = "cluster.secret",
        .details = "Only you can read the new file. An existing file is never overwritten.",
        .without_url = secret_run,
    },

    /* This row is never run, because src/modules/etcdflags handles the command
     * before we search the table. etcd's flags need their own parser. */
    {
        .name = "etcd",
        .summary = "run a member with the flags and the directories of etcd",
    },
    {0},
};

/* clang-format on */
