/* A "fact" is an accident or an outcome that the simulation counts. This file
 * lists all facts, each with the text that the final summary prints for it. */

#ifndef TESTS_SIM_SEATS_FACTS_H
#define TESTS_SIM_SEATS_FACTS_H

#define FACTS(X)                                                               \
    X(WRITE, "a write is confirmed")                                           \
    X(READ, "a read is checked")                                               \
    X(SNAPSHOT, "a snapshot is received")                                      \
    X(CLUSTER, "a cluster begins")                                             \
    X(OLD, "the cluster is old")                                               \
    X(LATE_TICK, "a tick comes late")                                          \
    X(SEAT, "a directory is created for a new id")                             \
    X(ASIDE, "old files leave their place")                                    \
    X(STOP, "a process stops in order")                                        \
    X(KILL, "a process is killed")                                             \
    X(POWER, "the power fails")                                                \
    X(POWER_IN_CALL, "the power fails at a chosen call of the disk")           \
    X(EXIT, "a process exits with status 1")                                   \
    X(CALL_LOST, "the answer to a POST is lost")                               \
    X(CALL_DOUBLED, "a POST arrives twice")                                    \
    X(WIPE, "a disk is wiped")                                                 \
    X(HIDE, "a volume is not mounted")                                         \
    X(RETURN, "a volume returns")                                              \
    X(FLIP, "a bit of a log changes")                                          \
    X(BAD_SECTOR, "a file cannot be read any more")                            \
    X(SNAPSHOT_DAMAGE, "the snapshot of a running node is damaged")            \
    X(HALF, "one of the two directories is lost")                              \
    X(SET_BACK, "a disk is set back to an old image")                          \
    X(FULL, "a disk is full")                                                  \
    X(DISK_ERROR, "a call of a disk fails")                                    \
    X(CUT, "a machine is cut off")                                             \
    X(SLEEP, "a machine is suspended")                                         \
    X(WIPE_LEADER, "wipe: of the leader")                                      \
    X(WIPE_FOUNDER, "wipe: of the founder")                                    \
    X(WIPE_VOTE, "wipe: with a vote in flight")                                \
    X(WIPE_ACK, "wipe: with an acknowledgement in flight")                     \
    X(HOLDER, "holder: no leader until the other holder is back")              \
    X(CRASH_ASKER, "crashes: of the asker")                                    \
    X(CRASH_LEADER, "crashes: of the leader")                                  \
    X(CRASH_MOVING, "crashes: while old files are moved")                      \
    X(CRASH_ID_SPENT, "crashes: an id is spent")                               \
    X(STALE_CUT, "stale: a leader that is cut off grants nothing")             \
    X(STALE_WOKEN, "stale: a leader that wakes up grants nothing")             \
    X(STALE_MIDWAY, "stale: the leader is cut off between its two entries")    \
    X(VOLUME_BEFORE, "volume: returns before its replacement")                 \
    X(VOLUME_DURING, "volume: returns during its replacement")                 \
    X(VOLUME_AFTER, "volume: returns after its replacement")                   \
    X(VOLUME_ALL, "volume: all three return, and elect nobody")                \
    X(CLONE_SAME_NAME, "clone: with the name of the original")                 \
    X(CLONE_OWN_NAME, "clone: with a name of its own")                         \
    X(CLONE_NAME_MOVES, "clone: the name of a member leads to a new process")  \
    X(CLONE_RESTART, "clone: the original restarts, and keeps its seat")       \
    X(CLONE_WINS, "clone: the original restarts, and waits for it to stop")    \
    X(IMAGE_LEADER, "image: the leader remembers")                             \
    X(IMAGE_FOLLOWER, "image: only a follower remembers")                      \
    X(IMAGE_LIMIT, "image: nobody remembers, and writes are lost")             \
    X(IMAGE_RESTARTED, "image: that follower has restarted")                   \
    X(IMAGE_DISPUTED, "image: their last holder waits with its files")         \
    X(OUTGROWN, "outgrown: a disk from before growing waits for the others")   \
    X(BLACKOUT_ONE, "blackout: one disk is rolled back")                       \
    X(BLACKOUT_MANY, "blackout: several disks are rolled back")                \
    X(BLACKOUT_HIDDEN, "blackout: the rollback is known only second-hand")     \
    X(BLACKOUT_LATE, "blackout: a machine boots much later")                   \
    X(BLACKOUT_RECOVERED, "blackout: a known loss needs a person")             \
    X(SLEEPER, "sleeper: votes again")                                         \
    X(DAMAGE_2_OF_5, "damage: two of five heal")                               \
    X(DAMAGE_2_OF_3, "damage: two of three wait")                              \
    X(DAMAGE_1_OF_2, "damage: one of two waits")                               \
    X(DAMAGE_1_OF_1, "damage: one of one waits")                               \
    X(DAMAGE_REPAIRED, "damage: a person repairs the log")                     \
    X(DISK_WORN, "disk: stops at the third damage")                            \
    X(DISK_SMALL, "disk: returns with room for one copy")                      \
    X(FOUND_1, "founding: one member")                                         \
    X(FOUND_2, "founding: two members")                                        \
    X(FOUND_3, "founding: three members")                                      \
    X(FOUND_5, "founding: five members")                                       \
    X(FOUND_CRASHES, "founding: with crashes")                                 \
    X(FOUND_LATE, "founding: a member is late")                                \
    X(FOUND_HOUR, "founding: a member is an hour late")                        \
    X(FOUND_LISTS, "founding: waits while lists differ")                       \
    X(FOUND_TWO_URLS, "founding: waits while a process has two URLs")          \
    X(EMPTY_IN_TURN, "empty: members look empty one after the other")          \
    X(EMPTY_SILENT, "empty: the member with the data is silent")               \
    X(EMPTY_DAMAGED, "empty: the member with the data is damaged")             \
    X(EMPTY_FORMED, "empty: the founder is wiped, and a cluster forms")        \
    X(EMPTY_AGAIN,                                                             \
      "empty: the founder is wiped, and the founding is repeated")             \
    X(SIZE_GROWN, "size: the cluster has grown")                               \
    X(SIZE_SHRUNK, "size: the cluster has shrunk")                             \
    X(SIZE_ROLLED_BACK, "size: a change is rolled back halfway")               \
    X(SIZE_WIPE, "size: a wipe during a change")                               \
    X(SIZE_NEW_LEADER, "size: a new leader during a change")                   \
    X(LISTS_SELF, "lists: each member lists only itself")                      \
    X(LISTS_CALLED, "lists: an empty list of one is called, and returns")      \
    X(LISTS_LIMIT, "lists: an empty list of one founds, and is stopped")       \
    X(REPLACE_DONE, "replace: a new machine votes in place of a dead one")     \
    X(REPLACE_RETURN, "replace: the dead machine returns as a guest")          \
    X(LISTS_GUEST_DATA, "lists: a removed machine with data is a guest")       \
    X(LISTS_GUEST_EMPTY, "lists: a removed machine without data is a guest")   \
    X(ROLL_DISKS, "rolling: with disks")                                       \
    X(ROLL_EMPTY, "rolling: without disks")                                    \
    X(ROLL_ORDERED, "rolling: by /readyz?ordered, after a full stop")          \
    X(ROLL_FROM_CLUSTER, "rolling: from --cluster")                            \
    X(ROLL_BACK, "rolling: back to --cluster")                                 \
    X(INIT_ACCIDENTS, "init: founds a cluster despite accidents")              \
    X(INIT_ABORTED, "init: founds nothing after it has ended")                 \
    X(INIT_NO_VOLUMES, "init: is needed while all volumes are missing")        \
    X(INIT_BESIDE_DATA, "init: changes nothing beside data")                   \
    X(RECOVER_DONE, "recover: makes a new cluster")                            \
    X(RECOVER_HEALTHY, "recover: refused while a majority has data")           \
    X(RECOVER_SILENT, "recover: refused while a member is silent")             \
    X(RECOVER_SHORTER, "recover: refused on the shorter log")                  \
    X(RECOVER_TWO, "recover: on two survivors at once")                        \
    X(RECOVER_CRASH, "recover: with a crash in it")                            \
    X(RECOVER_RETURN, "recover: a survivor returns later")                     \
    X(ARCHIVE_RESTORED, "archive: the good one is restored")                   \
    X(ARCHIVE_CRASH, "archive: the power fails during a restore")              \
    X(ARCHIVE_NOT_ASKED, "archive: waits beside one, without restore")         \
    X(ARCHIVE_DAMAGED, "archive: waits beside a damaged one")                  \
    X(ARCHIVE_AMBIGUOUS, "archive: waits beside an ambiguous one")             \
    X(ARCHIVE_FOREIGN, "archive: a foreign one is not restored")               \
    X(ARCHIVE_WAIT, "archive: --if-empty wait begins nothing")                 \
    X(COPY, "copy: the replacement of a copy is a copy")                       \
    X(MOVED, "move: all members continue at new URLs")                         \
    X(CHOSEN, "a person chooses one of two histories")                         \
    X(TWINS, "twins: a person unites clones of a lone node")                   \
    X(TWINS_STRAY, "twins: a clone does not stop the grown cluster")           \
    X(OLD_VOLUMES, "old_volumes: a majority from before a recovery waits")     \
    X(OUTDATED, "outdated: copies do not move while the originals pause")      \
    X(SWAPPED, "swapped: recover is refused beside newer files")               \
    X(LIFE, "life: the cluster heals after several large events")              \
    X(STORM, "storm: the cluster heals after random accidents")                \
    X(CHAOS_HEALED, "chaos: the cluster heals by itself")                      \
    X(CHAOS_RECOVERED, "chaos: the cluster asks for recover")                  \
    X(CHAOS_LOST, "chaos: no usable data is left")                             \
    X(SLOW_REPORT, "a report is stale when it arrives")                        \
    X(ONE_WAY, "a link works in one direction")                                \
    X(PACKAGE, "the package's lone node leaves its data")                      \
    X(RESTORE, "a backup is restored")                                         \
    X(RESTORE_PLAIN, "a backup without epochs is restored")                    \
    X(OVERLAP, "two histories serve while apart, or just after")               \
    X(ANNOUNCED, "a recovery announces a loss")                                \
    X(GIVEN_UP, "an announced write is given up")                              \
    X(ROW_1, "row 1: one side is empty")                                       \
    X(ROW_2, "row 2: a person has chosen one side")                            \
    X(ROW_3, "row 3: only one side is deliberate")                             \
    X(ROW_4, "row 4: one side is stronger")                                    \
    X(ROW_5, "row 5: both sides lose")                                         \
    X(ADVICE_RECOVER, "advice: recover")                                       \
    X(ADVICE_CHOOSE, "advice: recover --choose")                               \
    X(ADVICE_FORCE, "advice: recover --choose --force")                        \
    X(ADVICE_STOP, "advice: stop the serving history first")                   \
    X(ADVICE_EMPTY, "advice: restart with an empty directory")                 \
    X(ADVICE_DELETE, "advice: delete unusable files")                          \
    X(ADVICE_LIST, "advice: give a restored node the list")                    \
    X(ADVICE_REFERRAL, "advice: follow that of a node which knows more")       \
    X(ADVICE_SECOND, "advice: the operator takes the second way")              \
    X(STRANGERS, "strangers: both clusters serve their own keys")              \
    X(TRIAL_EXPIRY, "trial: a key expires in it")                              \
    X(TRIAL_WRITTEN, "trial: it gets writes")                                  \
    X(LONE_TRIAL, "lone_trial: empty nodes wait until it lists them")          \
    X(WAITING, "waiting: a trial waits whatever the others lose")              \
    X(THIRD, "third: two restores remember a history that is gone")            \
    X(BEFORE_GROWTH, "resized: an image from before growing returns")          \
    X(BEFORE_SHRINKING, "resized: an image from before shrinking returns")     \
    X(PACKAGE_GROWN, "package: the cluster grows")                             \
    X(BACK_TWO, "set_back: two serve, and the third waits")                    \
    X(BACK_STAGGERED, "set_back: the newest of three states continues")        \
    X(BACK_STANDBY, "set_back: the standby's writes are kept")                 \
    X(IMAGES, "images: of different moments become one cluster")               \
    X(CLONES, "clones: they become one cluster")                               \
    X(RETURNS_RESTORED, "returns: old volumes stop for a restore")             \
    X(RETURNS_RECOVERED, "returns: old volumes stop for a recovery")           \
    X(RETURNS_FOUNDED, "returns: an empty cluster stops for an old volume")    \
    X(TAKEOVER, "takeover: the main site stops for the standby")               \
    X(TAKEOVER_UNLISTED, "takeover: the main site does not list it")           \
    X(NO_EPOCHS, "no_epochs: a mixed cluster heals")                           \
    X(TANGLE_HEALED, "tangle: the cluster heals by itself")                    \
    X(TANGLE_ADVISED, "tangle: the advice leads to a cluster")

enum fact {
#define X(name, text) FACT_##name,
    FACTS(X)
#undef X
    N_FACTS
};

#endif /* TESTS_SIM_SEATS_FACTS_H */
