/* Adds advice for operators to a node's error messages (see advice.h). The
 * situations are explained in src/base/advice.h. */

#include "src/server/advice.h"

#include <errno.h>

#include "proto/init.h"
#include "src/base/buf.h"
#include "src/base/flag_names.h"
#include "src/base/text.h"
#include "src/node/peer_list.h"
#include "src/node/storage/note_files.h"
#include "src/os/vfs.h"
#include "src/server/options.h"

/* Messages have a fixed size, and a truncated path could name the wrong
 * directory. If a path is longer than this, we describe it in words instead. */
#define ARGUMENT_MAX 180

static const char *replace_command(const struct options *o)
{
    return o->is_etcd ? "etcdctl member remove and member add"
                      : "raftexample member replace";
}

static bool is_of_device(int rc)
{
    return rc == -EIO || rc == -ENODEV || rc == -ENXIO || rc == -ESTALE;
}

/* Return what the operator can do about a file system error, or NULL if we have
 * no advice. */
static const char *remedy(int rc)
{
    switch (rc) {
    case -ENOSPC:
        return "free space";
    case -EDQUOT:
        return "raise the quota or free space";
    case -EFBIG:
        return "raise the limit of file sizes (ulimit -f)";
    case -EROFS:
        return "see dmesg for the reason, and mount the file system read-write";
    case -EMFILE:
    case -ENFILE:
        return "raise the limit of open files (ulimit -n, LimitNOFILE= of "
               "systemd)";
    case -ENOTDIR:
        return "a part of this path is a file: move the file, or set another "
               "--data-dir";
    case ERR_LOCKED:
        return "this member is already running: stop that process, or set the "
               "--id and --data-dir of another member";
    default:
        return nullptr;
    }
}

/* Add advice for a file system error. Set `stops` if the error stops the node,
 * so that we also tell the operator to start it again. */
static void explain_error(const struct options *o, int rc, bool stops,
                          struct errmsg *text)
{
    const char *restart = stops ? ", then start again" : "";

    if (rc == -EACCES || rc == -EPERM) {
        (void)errmsg_add_advice(text, rc,
                                "; give the user of this process, uid %u, read "
                                "and write access, for example with chown -R",
                                vfs_posix_user());
    } else if (is_of_device(rc) && o->given.members != nullptr) {
        (void)errmsg_add_advice(text, rc, "; check the disk (see dmesg)");
    } else if (is_of_device(rc)) {
        (void)errmsg_add_advice(text, rc,
                                "; if the disk has failed (see dmesg), run %s; "
                                "otherwise check its connection%s",
                                replace_command(o), restart);
    } else if (remedy(rc) != nullptr) {
        (void)errmsg_add_advice(text, rc, "; %s%s",
                                flag_names_in(remedy(rc)).text, restart);
    }
}

/* Instructions that are added at the end of a message. */
static const char *const endings[] = {
    [SITUATION_FOUNDER_MISSING] =
        ": start all members. For a new, empty cluster without waiting, run "
        "raftexample init --force, which needs a majority, or start again with "
        "empty directories and a shorter --cluster",
    [SITUATION_NO_PERMISSION] = INIT_ADVICE,
    [SITUATION_VOTER_WITHOUT_DATA] =
        ": check --data-dir and --wal-dir. If the data is lost, run "
        "raftexample member replace",
    [SITUATION_SECOND_CLUSTER] =
        ". If it had data, check --data-dir. If that is lost, run raftexample "
        "member replace",
    [SITUATION_SECOND_CLUSTER_VOTED] = ": run raftexample member replace",
    [SITUATION_FOUNDERS_DIFFER] =
        ": run raftexample member replace. If the cluster has no data yet, you "
        "can instead start all members with the same list and empty "
        "directories",
    [SITUATION_OTHER_OWNER] =
        ": correct --id, --data-dir or --wal-dir. If the data of this member "
        "is lost, run raftexample member replace or, if this is the only "
        "member, raftexample recover DATA-DIR",
    [SITUATION_HALF_RECOVERED] =
        ": start with --force-new-cluster or --members, whichever it used. "
        "If the old cluster runs, replace this member instead",
    [SITUATION_LOG_LOST] =
        ": check --wal-dir. If the log is lost, run raftexample member replace "
        "or, if this is the only member, raftexample recover DATA-DIR",
    [SITUATION_LOG_CUT_OFF] =
        ": put back what is missing. If it is lost, run raftexample member "
        "replace or, if this is the only member, raftexample recover DATA-DIR",
    [SITUATION_LOG_TOO_SHORT] =
        ". If files of the log were deleted, run raftexample member replace",
    [SITUATION_LOG_MOVED] =
        ". Do not stop this node before you have put the directory back, or "
        "saved the data with raftexample backup URL FILE",
    [SITUATION_DISK_HANGS] =
        ". Clients wait or get status 503. If this continues, look for disk "
        "errors in dmesg",
    [SITUATION_ENTRIES_LOST] =
        ": replace the disk, and run raftexample member replace",
    [SITUATION_SET_BACK] =
        ": start this node with its newest data. If that is lost, run "
        "raftexample member replace or, if a majority has lost data, "
        "raftexample recover with the newest data of any member",
    [SITUATION_ENTRIES_DIFFER] =
        ": keep this directory if another member was rolled back or emptied, "
        "because it may have the only copy. Otherwise run raftexample member "
        "replace",
    [SITUATION_COPY_ALONE] =
        ": start the voters; if they are lost for good, raftexample recover "
        "makes a new cluster from this data",
    [SITUATION_MEMBERS_NOT_ADDED] =
        ": correct --cluster, or add the others with raftexample member add",
    [SITUATION_URLS_UNKNOWN] =
        ": correct --cluster. If the members have moved, start each of them "
        "with --moved. To create a new cluster, set another --data-dir",
    [SITUATION_URL_DIFFERS] =
        ": correct --cluster. If the member has moved, start it with --moved",
    [SITUATION_JOINING_WITHOUT_LEADER] =
        ": check that the others run, and that this node was added. Start a "
        "new cluster without --join. If a majority of the members has lost its "
        "data for good, run raftexample recover",
    [SITUATION_JOINING_WITHOUT_VOTE] =
        ": check --data-dir. If a majority of the members has lost its data "
        "for good, run raftexample recover",
    [SITUATION_CHANGE_NEEDS_FORCE] =
        ", or force the change: --force, or X-Force: true with curl",
    [SITUATION_TWO_VOTERS] =
        ", or keep one as a non-voter: raftexample member demote URL ID",
    [SITUATION_LEVEL_3_REFUSED] = ": start it with --level 3",
    [SITUATION_NODE_OF_OTHER_CLUSTER] =
        ": remove the URL of this node from its --cluster",
    [SITUATION_NODE_OF_NEW_CLUSTER] =
        ": remove the URL of this node from its --cluster. If it is a member "
        "that has lost its data, run raftexample member replace",
    [SITUATION_NODE_OF_OLDER_CLUSTER] =
        ": remove the URL of this node from its --cluster. If this node has "
        "lost its data, run raftexample member replace",
    [SITUATION_URL_OF_OTHER_CLUSTER] =
        ": correct its URL in --cluster. If that cluster was made from a copy "
        "of this data, for example by raftexample recover, it has the newer "
        "data: stop this node",
    [SITUATION_URL_OF_NEW_CLUSTER] =
        ": correct its URL in --cluster. If it is a member that has lost its "
        "data, run raftexample member replace",
    [SITUATION_URL_OF_OLDER_CLUSTER] =
        ": correct its URL in --cluster. If this node has lost its data, run "
        "raftexample member replace",
    [SITUATION_PEER_IS_OLD] = ": upgrade it to the release of this node, and "
                              "start it with --level 3",
    [SITUATION_SELF_IS_OLD] = ": start this node with --level 3",
    [SITUATION_FOUNDING_LEVELS_DIFFER] =
        ". For a new cluster with Go nodes, start every "
        "member with --level 2. To join a running cluster, start this node "
        "with --join",
    [SITUATION_PEER_REFUSES_LEVEL_3] =
        ": upgrade it to the release of this node, or start every member with "
        "--level 2",
    [SITUATION_COPY_IS_RUNNING] =
        ": stop the node that runs on a copy of the directory. A new member "
        "needs its own --id and an empty directory",
    [SITUATION_NOT_A_PEER_PORT] =
        ": POST the right URL to /ID at the client port of a member, or "
        "correct --cluster and start all members with --moved",
    [SITUATION_SENDER_NOT_ADDED] =
        ": add it with raftexample member add, then start it with --join",
    [SITUATION_ID_DIFFERS] =
        ". --cluster must have the same list ID=URL,... on all nodes, and each "
        "node its own --id",
    [SITUATION_TLS_DIFFERS] =
        ". Start all members with --peer-cert and https URLs, or none",
};

/* If the process was started with etcd's flags, these texts replace the entries
 * in `endings`. Flag names are translated automatically
 * (src/base/flag_names.h), so we only need an entry if something else
 * differs. */
static const char *const etcd_endings[ARRAY_LEN(endings)] = {
    [SITUATION_VOTER_WITHOUT_DATA] =
        ": check --data-dir and --wal-dir. If the data is lost, run etcdctl "
        "member remove and member add",
    [SITUATION_SECOND_CLUSTER] =
        ". If it had data, check --data-dir. If that is lost, run etcdctl "
        "member remove and member add, and start with an empty --data-dir",
    [SITUATION_SECOND_CLUSTER_VOTED] =
        ": run etcdctl member remove and member add",
    [SITUATION_FOUNDERS_DIFFER] =
        ": run etcdctl member remove and member add. If the cluster has no "
        "data yet, you can instead start all members with the same list and "
        "empty directories",
    [SITUATION_OTHER_OWNER] =
        ": correct --name, --data-dir or --wal-dir. If the data of this member "
        "is lost, run etcdctl member remove and member add or, if this is the "
        "only member, raftexample recover DATA-DIR",
    [SITUATION_LOG_LOST] = ": check --wal-dir. If the log is lost, run etcdctl "
                           "member remove and member add or, if this is the "
                           "only member, raftexample recover DATA-DIR",
    [SITUATION_LOG_CUT_OFF] =
        ": put back what is missing. If it is lost, run etcdctl member remove "
        "and member add or, if this is the only member, raftexample recover "
        "DATA-DIR",
    [SITUATION_LOG_TOO_SHORT] = ". If files of the log were deleted, run "
                                "etcdctl member remove and member add",
    [SITUATION_ENTRIES_LOST] =
        ": replace the disk, and run etcdctl member remove and member add",
    [SITUATION_SET_BACK] =
        ": start this node with its newest data. If that is lost, run etcdctl "
        "member remove and member add or, if a majority has lost data, start "
        "the member with the newest data with --force-new-cluster",
    [SITUATION_ENTRIES_DIFFER] =
        ": keep this directory if another member was rolled back or emptied, "
        "because it may have the only copy. Otherwise run etcdctl member "
        "remove and member add",
    [SITUATION_MEMBERS_NOT_ADDED] =
        ": correct --initial-cluster, or add the others with etcdctl member "
        "add NAME --peer-urls=URL",
    [SITUATION_URLS_UNKNOWN] =
        ": correct --initial-cluster. If the members have moved, set their new "
        "URLs with etcdctl member update. To create a new cluster, set another "
        "--data-dir",
    [SITUATION_URL_DIFFERS] =
        ": correct --initial-cluster. If the member has moved, set its new URL "
        "with etcdctl member update",
    [SITUATION_NODE_OF_NEW_CLUSTER] =
        ": remove the URL of this node from its --initial-cluster. If it is a "
        "member that has lost its data, run etcdctl member remove and member "
        "add",
    [SITUATION_NODE_OF_OLDER_CLUSTER] =
        ": remove the URL of this node from its --initial-cluster. If this "
        "node has lost its data, run etcdctl member remove and member add",
    [SITUATION_URL_OF_NEW_CLUSTER] =
        ": correct its URL in --initial-cluster. If it is a member that has "
        "lost its data, run etcdctl member remove and member add",
    [SITUATION_URL_OF_OLDER_CLUSTER] =
        ": correct its URL in --initial-cluster. If this node has lost its "
        "data, run etcdctl member remove and member add",
    [SITUATION_NOT_A_PEER_PORT] =
        ": set the right URL with etcdctl member update",
    [SITUATION_SENDER_NOT_ADDED] =
        ": add it with etcdctl member add NAME --peer-urls=URL, then start it "
        "with --initial-cluster-state=existing",
    [SITUATION_ID_DIFFERS] =
        ". --initial-cluster must have the same list NAME=URL,... on all "
        "nodes, and each node its own --name",
};

static void append_ending(const struct options *o, enum situation s,
                          struct errmsg *em)
{
    if ((size_t)s >= ARRAY_LEN(endings) || endings[s] == nullptr) {
        return;
    }
    if (o->is_etcd && etcd_endings[s] != nullptr) {
        (void)errmsg_add_advice(em, 0, "%s", etcd_endings[s]);
    } else {
        (void)errmsg_add_advice(em, 0, "%s", flag_names_in(endings[s]).text);
    }
}

/* Add advice for a node whose --cluster lists several members, but whose data
 * belongs to a single-node cluster. */
static void explain_single_node(const struct options *o, int rc,
                                struct errmsg *em)
{
    const char *url = peer_list_url(o->cluster, o->n_cluster, o->id);
    char dirs[ARGUMENT_MAX];
    int n = snprintf(dirs, sizeof(dirs), "%s and %s", o->wal_dir, o->snap_dir);

    if ((size_t)n >= sizeof(dirs)) {
        (void)snprintf(dirs, sizeof(dirs),
                       "raftexample-%" PRIu64 " and raftexample-%" PRIu64
                       "-snap of this node",
                       o->id, o->id);
    }
    struct errmsg keep;

    if (o->is_etcd) {
        (void)errmsg_text(&keep, rc,
                          "only itself in --initial-cluster, and add the "
                          "others with etcdctl member add");
    } else {
        (void)errmsg_text(
            &keep, rc,
            "--cluster %" PRIu64
            "=%s (add --moved if this URL is new); the others "
            "then log how to join it",
            o->id,
            url != nullptr && strlen(url) < ARGUMENT_MAX / 2 ? url : "URL");
    }
    (void)errmsg_add_advice(
        em, rc,
        ". To keep the data, start this node with %s. Only if you do not need "
        "it, delete the directories %s, and start again",
        keep.text, dirs);
}

/* Add advice for a node with a damaged log. Without the log, we cannot tell
 * whether the cluster has other members. So we cover both cases, and begin with
 * the remedy that loses no data. */
static void explain_damaged_log(const struct options *o, int rc,
                                struct errmsg *em)
{
    AUTO_BUF dir = {};

    text_put_shell_word(&dir,
                        o->data_dir != nullptr ? o->data_dir : "DATA-DIR");
    (void)errmsg_add_advice(
        em, rc,
        ": run %s. If this is the only member, restore a backup "
        "or an archive, or see what can be saved: %stry raftexample recover %s",
        replace_command(o),
        o->given.wal_dir != nullptr ? "move the log into --data-dir, and " : "",
        dir.len < ARGUMENT_MAX ? buf_cstr(&dir) : "DATA-DIR");
}

/* Add advice for a founder that has found a member with data. */
static void explain_older_member(const struct options *o, int rc,
                                 struct errmsg *em)
{
    (void)errmsg_add_advice(
        em, rc,
        ". To add this node to that cluster, %sstop it, move "
        "raftexample-%" PRIu64 " and raftexample-%" PRIu64
        "-snap out of --data-dir, and start it with --join. If it has lost its "
        "data, run %s. For a new cluster, correct --cluster",
        o->is_etcd ? "run etcdctl member add, " : "", o->id, o->id,
        replace_command(o));
}

/* With --members, the cluster replaces members and updates their URLs by
 * itself, so most of our advice does not apply. Return true for the situations
 * that still need the operator. */
static bool needs_operator_with_members(enum situation s)
{
    switch (s) {
    case SITUATION_STORAGE_ERROR:
    case SITUATION_SNAPSHOT_ERROR:
    case SITUATION_DISK_HANGS:
    case SITUATION_LOG_MOVED:
    case SITUATION_CHANGE_NEEDS_FORCE:
    case SITUATION_TLS_DIFFERS:
    case SITUATION_TWO_VOTERS:
    case SITUATION_HALF_RECOVERED:
        return true;
    default:
        return false;
    }
}

/* Add advice to an error message. Called through struct advisor. */
static void complete_text(void *ctx, enum situation s, int rc,
                          struct errmsg *em)
{
    const struct options *o = ctx;
    uint64_t restored;

    if (o->given.members != nullptr && !needs_operator_with_members(s)) {
        return;
    }
    /* NOTE_RESTORED exists from a restore until the cluster has had its first
     * leader. */
    if ((s == SITUATION_NODE_OF_OTHER_CLUSTER ||
         s == SITUATION_URL_OF_OTHER_CLUSTER) &&
        note_read(vfs_posix(), o->snap_dir, NOTE_RESTORED, &restored,
                  nullptr) == 0 &&
        restored != 0) {
        (void)errmsg_add_advice(
            em, rc,
            ": this member was just restored, and that one is not from the "
            "same backup and list of members. "
            "Restore all members from one backup, with the same --cluster");
        return;
    }
    switch (s) {
    case SITUATION_STORAGE_ERROR:
        explain_error(o, rc, true, em);
        break;
    case SITUATION_SNAPSHOT_ERROR:
        explain_error(o, rc, false, em);
        break;
    case SITUATION_LOG_DAMAGED:
        explain_damaged_log(o, rc, em);
        break;
    case SITUATION_HALF_RESTORED:
        (void)errmsg_text(
            em, rc,
            "raftexample restore or recover was interrupted: repeat it. To "
            "start without its data, remove raftexample-%" PRIu64
            " and raftexample-%" PRIu64 "-snap from --data-dir",
            o->id, o->id);
        break;
    case SITUATION_OLDER_MEMBER:
        explain_older_member(o, rc, em);
        break;
    case SITUATION_SECOND_CLUSTER:
        /* The text covers two possible causes: --join is missing, or a member
         * has lost its data. */
        (void)errmsg_prefix(em, rc, "--join is missing");
        (void)errmsg_add_advice(
            em, rc,
            ". If the member is new, move "
            "raftexample-%" PRIu64 " and raftexample-%" PRIu64
            "-snap out of --data-dir, and start it with --join",
            o->id, o->id);
        break;
    case SITUATION_SECOND_CLUSTER_VOTED:
        /* We recommend a new id. If the node came back with the old id and an
         * empty directory, it could vote twice in the same term. */
        (void)errmsg_text(em, rc,
                          "--join is missing: this node created a new cluster "
                          "and voted in it, so its id must not be used again");
        break;
    case SITUATION_FOUNDERS_DIFFER:
        (void)errmsg_text(
            em, rc,
            "--cluster: this node and its leader were first started with "
            "different lists");
        break;
    case SITUATION_DATA_OF_ONE_MEMBER:
        explain_single_node(o, rc, em);
        break;
    default:
        break;
    }
    append_ending(o, s, em);
}

struct advisor server_advisor(const struct options *o)
{
    return (struct advisor){(void *)(uintptr_t)o, complete_text};
}
