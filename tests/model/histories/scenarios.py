"""Accidents with a known right outcome. play.py explains the scripts.

The machines a to g are production, s is its standby, and x, y and z belong to somebody else.
"""

from typing import NamedTuple


class Scenario(NamedTuple):
    name: str
    script: list[str]
    serving: str  # the groups that serve in the end, before a person acts


THREE = ["start abc abc", "write a"]
WITH_STANDBY = ["start abcs abcs", "write a", "backup a", "write a"]
RESTORED_BESIDE = THREE + ["backup a, cut a, restore a", "write a, write b", "mend"]
WAITING_TRIAL = THREE + ["backup a, cut c, restore c", "write c", "mend"]
RECOVERED_FROM_OLD_DATA = THREE + ["stop a", "write b", "image bc, wipe bc, start a", "recover a"]

SCENARIOS = [
    # The package leaves the data of a lone node on each machine.
    Scenario(
        "a new machine has the package's data",
        THREE + ["install e, start e abcde", "start d abcde", "start abc abcde"],
        "abcde",
    ),
    Scenario(
        "a written node grows to three with the package's data",
        ["start a a", "write a", "install bc, start bc abc", "start a abc"],
        "abc",
    ),
    Scenario(
        "an unwritten node grows to three with the package's data",
        ["start a a", "install bc, start bc abc", "write a", "start a abc"],
        "abc",
    ),
    Scenario(
        "the package's node gets a write beside a minority", THREE + ["stop b, cut c, install c", "write c", "mend"], ""
    ),
    Scenario("three machines are cloned from one image", ["install a, clone_lone a bc, start abc abc"], "abc"),
    Scenario(
        "three machines are cloned from a node with data",
        ["start a a", "write a", "clone_lone a bc, start abc abc"],
        "",
    ),
    Scenario(
        "two clones both get writes",
        ["install ab, cut b, start ab abc, start c abc, stop c", "write a, write b", "mend"],
        "",
    ),
    # Disks are set back, or mixed up.
    Scenario(
        "two are set back while the third is cut off",
        THREE + ["image ab", "write a", "cut c", "set_back ab", "write a", "mend"],
        "ab",
    ),
    Scenario(
        "two are set back while the third is down",
        THREE + ["image ab", "write a", "stop c", "set_back ab", "write a", "start c"],
        "ab",
    ),
    Scenario(
        "a plain recover on the third gives up nothing",
        THREE + ["image ab", "write a", "cut c", "set_back ab", "write a", "mend", "recover c"],
        "ab",
    ),
    Scenario(
        "all are set back to images of different ages",
        THREE + ["image a", "write a", "image b", "write a", "image c", "set_back abc"],
        "abc",
    ),
    Scenario("two are set back beside the third", THREE + ["image ab", "write a", "set_back ab"], "abc"),
    Scenario(
        "all voters are set back beside an idle standby",
        WITH_STANDBY + ["image abc", "start abc", "set_back abc"],
        "abcs",
    ),
    Scenario(
        "the standby lags behind a fork",
        WITH_STANDBY + ["image ab, stop s", "write a", "stop c, set_back ab", "write a", "start cs"],
        "abs",
    ),
    Scenario(
        "a machine is set back to before the cluster has grown",
        ["start a a", "write a", "image a", "start abc abc", "write b", "set_back a, start a a"],
        "abc",
    ),
    Scenario(
        "a plain recover notices swapped volumes", THREE + ["stop a", "write b", "swap b c, start a", "recover a"], ""
    ),
    Scenario("an old volume returns after an empty founding", THREE + ["image c, wipe abc", "set_back c"], ""),
    Scenario(
        "two old volumes return among five machines",
        THREE + ["image bc, wipe abc, start abcde abcde", "write a", "cut bc, set_back bc", "write b", "mend"],
        "ade",
    ),
    # Recoveries and restores.
    Scenario(
        "old volumes return after a recovery", THREE + ["image bc, wipe bc", "recover a", "write a", "set_back bc"], ""
    ),
    Scenario(
        "... and the recovered node then goes down",
        THREE + ["image bc, wipe bc", "recover a", "write a", "set_back bc", "stop a, start bc"],
        "",
    ),
    Scenario(
        "a person chooses the restore over an old majority",
        THREE + ["backup a", "write a", "image bc, wipe bc, restore a", "write a", "set_back bc", "recover a --choose"],
        "abc",
    ),
    Scenario(
        "a choice is refused while the other history serves", RESTORED_BESIDE + ["recover a --choose --force"], "bc"
    ),
    Scenario(
        "a choice holds, but does not give up later writes",
        RESTORED_BESIDE + ["write b, stop bc, recover a --choose --force", "start bc"],
        "a",
    ),
    Scenario(
        "... even against a restored majority",
        THREE
        + [
            "backup a",
            "write a",
            "stop c, wipe b, restore a",
            "write a",
            "start c",
            "write a, stop ab, recover c --choose --force",
            "start ab",
        ],
        "c",
    ),
    Scenario(
        "an old node returns after a restore",
        THREE + ["backup a", "write a", "stop c, wipe b, restore a", "write a", "start c"],
        "ab",
    ),
    Scenario(
        "an old node returns after a restore from an older archive",
        THREE + ["archive a", "write a", "stop c, wipe b, restore a", "write a", "start c"],
        "ab",
    ),
    Scenario(
        "an old node returns after a restore from a complete archive",
        THREE + ["archive a", "stop c, wipe b, restore a", "write a", "start c"],
        "abc",
    ),
    Scenario(
        "three machines are restored, and each gets a write",
        THREE
        + [
            "backup a, stop bc, restore a",
            "write a",
            "stop a, restore b, start b",
            "write b",
            "stop b, restore c, start c",
            "write c",
            "start ab",
        ],
        "",
    ),
    Scenario(
        "a restore in which only a lease has ended rejoins",
        THREE + ["backup a", "cut c, restore c", "expire c", "mend"],
        "abc",
    ),
    Scenario("a restore gets a write beside an idle majority", WAITING_TRIAL, "ab"),
    Scenario("... and one of the majority loses its disk", WAITING_TRIAL + ["wipe b"], ""),
    Scenario("... and both volumes are missing", WAITING_TRIAL + ["wipe ab"], ""),
    Scenario("... and the majority restarts", WAITING_TRIAL + ["stop ab", "start a", "start b"], "ab"),
    Scenario(
        "a restore gets a write beside an idle minority",
        THREE + ["backup a, stop b, cut c, restore c", "write c", "mend"],
        "",
    ),
    Scenario(
        "a majority returns before a recovered cluster has had a write",
        RECOVERED_FROM_OLD_DATA + ["set_back bc"],
        "abc",
    ),
    Scenario(
        "one node returns before a recovered cluster has had a write", RECOVERED_FROM_OLD_DATA + ["set_back c"], "ab"
    ),
    Scenario(
        "the main site returns after the standby has taken over",
        WITH_STANDBY + ["cut s", "write a", "take_over s, start s s", "write s", "mend"],
        "s",
    ),
    Scenario(
        "... and the main site does not list it",
        WITH_STANDBY + ["start abc abc", "stop abc", "take_over s", "write s", "start abc"],
        "abcs",
    ),
    # Trials and strangers.
    Scenario(
        "a lease ends in a trial on the standby's machine",
        WITH_STANDBY + ["devote s trial, cut s, restore s, start s s", "expire s", "mend"],
        "abcs",
    ),
    Scenario(
        "a trial gets a write beside an idle cluster",
        WITH_STANDBY + ["backup a, devote s trial, cut s, restore s, start s s", "write s", "mend"],
        "abc",
    ),
    Scenario(
        "a trial gets a write beside a minority",
        WITH_STANDBY + ["backup a, stop bc, devote s trial, cut s, restore s, start s s", "write s", "mend"],
        "",
    ),
    Scenario(
        "staging gets the address of a dead member",
        THREE
        + [
            "backup a, devote cxyz staging, stop c, restore x, start xyz xyz",
            "write x",
            "write a",
            "wipe c, start c xyzc",
        ],
        "ab cxyz",
    ),
    Scenario(
        "an empty node lists a machine of staging",
        THREE + ["stop ab, wipe b, devote cyz staging, wipe c, start cyz cyz", "write c", "start ab", "recover a"],
        "ab cyz",
    ),
    # A report is stale. These scripts also name the steps of the nodes.
    Scenario(
        "the leader loses its data just before a restore joins it",
        ["start a a", "write a", "backup a, restore c, start c ac, ask_all c, install a, elect a, join c, start a ac"],
        "",
    ),
    Scenario(
        "staging replaces the leader just before an empty node joins it",
        [
            "start a a",
            "write a",
            "start c ac, ask_all c, devote a staging, install a, start a axy, ask_all a, elect a, join c",
        ],
        "a",
    ),
    # Ordinary changes, which must raise no alarm.
    Scenario("a dead machine is replaced", THREE + ["stop c", "start d abd", "start a abd", "start b abd"], "abd"),
    Scenario("a voter is wiped while the lists differ", THREE + ["start a ab", "wipe c"], "abc"),
    Scenario(
        "a node is wiped while seven shrink to three",
        ["start abcdefg abcdefg", "write a", "wipe c, start c abc"],
        "abcdefg",
    ),
    Scenario("the whole cluster moves", THREE + ["retire abc, clone a d, clone b e, clone c f, start def def"], "def"),
    Scenario(
        "outdated copies do not move",
        THREE + ["devote def copy, clone a d, clone b e, clone c f", "write a", "start def def", "stop abc"],
        "",
    ),
]

# Accidents on three machines, after which we try every order of steps.
RACES = {
    "two are set back beside the third": THREE + ["image ab", "write a", "set_back ab"],
    "two that were set back meet the third": THREE + ["image ab", "write a", "cut c, set_back ab", "mend"],
    "an old volume returns after an empty founding": THREE + ["image c, wipe abc", "set_back c"],
    "old volumes return after a recovery": RECOVERED_FROM_OLD_DATA + ["write a", "set_back bc"],
    "a restore meets an idle majority": THREE + ["backup a, cut c, restore c", "mend"],
    "the loser of a choice returns": RESTORED_BESIDE + ["stop bc, recover a --choose --force, start bc"],
    "a disk is lost beside a waiting trial": WAITING_TRIAL + ["wipe b"],
    "two machines are cloned from one image": ["install a, clone_lone a b, start ab abc"],
}
