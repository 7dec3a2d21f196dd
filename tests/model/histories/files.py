"""What a node has on its disk, and what it tells the others about it.

A URL is one letter, so that "abc" is a list of three machines. All values are immutable, which
lets a search keep them in sets. We model only committed entries, and only count them.
"""

from enum import IntEnum
from typing import NamedTuple

Url = str

STANDBY = "s"  # the node on this machine runs with --copy, and gets no vote


class Kind(IntEnum):
    """What has begun an epoch."""

    LEADER = 0
    RECOVERY = 1
    RESTORE = 2


class Mark(NamedTuple):
    """How far another node had come when a recovery saw it."""

    epoch: str
    n_writes: int


class Parent(NamedTuple):
    """The state from which a recovery or restore was made."""

    cluster: str
    point: str


class Epoch(NamedTuple):
    """One item of a lineage (proto/lineage.h)."""

    id: str
    kind: Kind
    n_entries: int = 1
    n_writes: int = 0
    marks: frozenset[Mark] = frozenset()
    parent: Parent | None = None


class Member(NamedTuple):
    id: str
    url: Url
    votes: bool


class Files(NamedTuple):
    """A data directory."""

    cluster: str
    member: str
    home: Url  # the URL under which the files were written
    epochs: tuple[Epoch, ...]  # oldest first, and never empty
    roster: frozenset[Member]
    point: str  # names the last change, as a revision and its checksum do
    # The writes of clients that the files really contain. A real node cannot know this, so only
    # the judge may read it.
    truth: frozenset[str]

    @property
    def n_entries(self) -> int:
        return sum(epoch.n_entries for epoch in self.epochs)

    @property
    def n_writes(self) -> int:
        return sum(epoch.n_writes for epoch in self.epochs)

    @property
    def voters(self) -> set[str]:
        return {member.id for member in self.roster if member.votes}

    def is_quorum(self, member_ids: set[str]) -> bool:
        voters = self.voters
        return 2 * len(voters & member_ids) > len(voters)

    def with_epoch(self, epoch: Epoch) -> Files:
        return self._replace(epochs=self.epochs + (epoch,))

    def with_entry(self, is_write: bool = False) -> Files:
        last = self.epochs[-1]
        last = last._replace(n_entries=last.n_entries + 1, n_writes=last.n_writes + is_write)
        return self._replace(epochs=self.epochs[:-1] + (last,))

    def with_roster(self, roster: set[Member]) -> Files:
        return self.with_entry()._replace(roster=frozenset(roster))


class Report(NamedTuple):
    """What a node with files says when it is asked. It may be old by the time it is used."""

    url: Url
    listed: str  # its --members
    files: Files
    leads: bool = False
    # On how many machines it finds its history. This is 0 unless most voters are among them.
    n_present: int = 0

    @property
    def is_seated(self) -> bool:
        """Return whether the files belong to the machine that has them."""
        return self.files.home == self.url
