"""Cluster membership: configurations, their log entries, and the rules for changing them.

A *configuration* names all members: voters, whose copies and votes count, and learners, who follow the log and serve but do not count.
cluster.yml defines the first one. From then on a configuration is an entry of the log, always the whole list, and the latest one **in the
log** is in force, committed or not (Ongaro's thesis, 4.1): on a leader from the moment it appends the entry, on a follower from the moment
it has it, and no longer once it is truncated. Snapshots carry the configuration as of their index. Each differs from the one before by at
most one voter, and the next is proposed when the last has been applied, so that majorities of consecutive configurations overlap.

An *incarnation* is a random name of one life of a member's disk. The first leader writes the incarnations of all that it meets into the log (the
*founding* configuration); from then on a member that comes back with another disk under the old name is not the one that made the promises: it is
refused (`check_admission`) until an operator replaces it (design invariant 7). A member whose incarnation is empty is *open*: the first disk that
comes to it is written down, and it counts only after that.

This module is pure: no clock, no sockets. `node.raft.membership_changes` proposes, `node.transport.mesh` greets, the journal remembers.
"""

from __future__ import annotations

from collections.abc import Mapping
from functools import cached_property
from typing import Literal

import msgspec
from msgspec import Struct

from deskraft.node.raft.program import Program

MAX_VOTERS = 7  # more would wait for more copies than any failure that they survive is worth
MAX_MEMBERS = 32
MAX_GIVEN_UP = 32  # disks of one member that are remembered as given up
# A batch is a msgpack array; 0xc1 is the one byte that never begins anything in msgpack. The first byte is PySyncObj's "regular entry".
ENTRY_PREFIX = b"\x00\xc1"

Role = Literal["leader", "follower", "candidate", "learner"]
ChangeKind = Literal["add", "promote", "remove", "replace", "transfer"]


class MemberEntry(Struct, frozen=True, array_like=True, forbid_unknown_fields=True):
    """One member: where it listens (`host:port`), whether it votes, and which disk is meant ("" = open).

    `given_up` names the disks that operators replaced, oldest first, with commas between them: each may be anywhere (on a link that is
    still being drained, in a machine that comes back), and must not come back as this member.
    """

    id: str
    raft: str
    api: str
    voter: bool
    incarnation: str = ""
    given_up: str = ""

    def welcomes(self, incarnation: str) -> bool:
        """Whether that incarnation is this member's, or may become it."""
        return self.incarnation in ("", incarnation) and incarnation not in self.given_up.split(",")

    def vacated(self) -> MemberEntry:
        """The member without its disk, open to any that has not been given up. Raises RefusedChangeError."""
        disks = [disk for disk in (*self.given_up.split(","), self.incarnation) if disk]
        if len(disks) > MAX_GIVEN_UP:
            raise RefusedChangeError(
                "change-refused",
                f"{MAX_GIVEN_UP} disks of {self.id} have been replaced, which is the limit: remove it, and add a member with a new id",
            )
        return msgspec.structs.replace(self, voter=False, incarnation="", given_up=",".join(disks))


class Configuration(Struct, frozen=True, array_like=True, forbid_unknown_fields=True, dict=True):
    """All members, ordered by id. `founding` is a random name given once, "" before the first leader has written it."""

    founding: str
    members: tuple[MemberEntry, ...]

    @cached_property
    def by_id(self) -> Mapping[str, MemberEntry]:
        """Members by their ids."""
        return {member.id: member for member in self.members}

    @cached_property
    def voters(self) -> tuple[str, ...]:
        """Ids of the voters."""
        return tuple(member.id for member in self.members if member.voter)

    @property
    def majority(self) -> int:
        """The size of a quorum."""
        return len(self.voters) // 2 + 1

    @property
    def has_cluster_id(self) -> bool:
        """Whether incarnations are known; before that everybody named in cluster.yml counts."""
        return self.founding != ""

    def counts(self, member_id: str, incarnation: str | None) -> bool:
        """Whether that disk's vote or copy counts under that name."""
        member = self.by_id.get(member_id)
        if member is None or not member.voter:
            return False
        return not self.has_cluster_id or (member.incarnation != "" and member.incarnation == incarnation)


class ConfigurationAt(Struct, frozen=True, array_like=True, forbid_unknown_fields=True):
    """A configuration and the index of its entry (0: from cluster.yml)."""

    index: int
    configuration: Configuration


def bootstrap_configuration(addresses: Mapping[str, tuple[str, str]]) -> Configuration:
    """The configuration of cluster.yml: {id: (raft, api)}, all of them voters."""
    return Configuration(
        "", tuple(MemberEntry(id_, *addresses[id_], voter=True) for id_ in sorted(addresses))
    )


def encode_entry(configuration: Configuration) -> bytes:
    """The payload of the log entry (without PySyncObj's first byte, which `node.raft.engine` puts before every payload)."""
    return ENTRY_PREFIX[1:] + msgspec.msgpack.encode(configuration)


def decode_entry(command: bytes) -> Configuration | None:
    """The configuration that a log entry carries, None for any other entry. Raises msgspec.DecodeError."""
    if command[:2] != ENTRY_PREFIX:
        return None
    return msgspec.msgpack.decode(command[2:], type=Configuration)


class RefusedChangeError(Exception):
    """The change cannot be made; `code` is stable, the text is for people."""

    def __init__(self, code: str, detail: str) -> None:
        super().__init__(detail)
        self.code = code
        self.detail = detail


class Change(Struct, frozen=True, array_like=True):
    """A membership change. `raft` and `api` are for `add` alone, `disk` for `replace`: the incarnation that is given up.

    Without it a request that is repeated, because its answer was lost, would give up the new disk that has come meanwhile.
    """

    kind: ChangeKind
    member_id: str
    raft: str = ""
    api: str = ""
    disk: str = ""


def changed(old: Configuration, change: Change) -> Configuration:
    """The configuration after the change; `old` itself when it is so already. Raises RefusedChangeError.

    Runtime conditions (reachability, catch-up, leadership) are checked by `node.raft.membership_changes`.
    """
    member = old.by_id.get(change.member_id)
    if change.kind == "add":
        return _with_added(old, change, member)
    if member is None:
        raise RefusedChangeError("unknown-member", f"the cluster has no member {change.member_id}")
    match change.kind:
        case "promote":
            return _with_promoted(old, member)
        case "remove":
            if old.voters == (member.id,):
                raise RefusedChangeError("would-lose-quorum", f"{member.id} is the last voter")
            return _with(old, member.id, None)
        case "replace":
            if (member.incarnation == "" and not member.voter) or change.disk not in ("", member.incarnation):
                return old  # it is given up already
            if old.voters == (member.id,):
                raise RefusedChangeError(
                    "would-lose-quorum", f"{member.id} is the last voter; no other member has the data"
                )
            return _with(old, member.id, member.vacated())
        case "transfer":
            return old


def _with_added(old: Configuration, change: Change, member: MemberEntry | None) -> Configuration:
    if member is not None:
        if (member.raft, member.api) == (change.raft, change.api):
            return old
        raise RefusedChangeError(
            "member-exists",
            f"{member.id} is a member already, at {member.raft} (peers) and {member.api} (API); remove it first",
        )
    if len(old.members) >= MAX_MEMBERS:
        raise RefusedChangeError(
            "too-many-members", f"the cluster has {MAX_MEMBERS} members, which is the limit"
        )
    taken = {address: other.id for other in old.members for address in (other.raft, other.api)}
    for address in (change.raft, change.api):
        if address in taken:
            raise RefusedChangeError("address-taken", f"{address} belongs to {taken[address]}")
    if change.raft == change.api:
        raise RefusedChangeError("address-taken", "peers and clients need different addresses")
    return _with(old, change.member_id, MemberEntry(change.member_id, change.raft, change.api, voter=False))


def _with_promoted(old: Configuration, member: MemberEntry) -> Configuration:
    if member.voter:
        return old
    if member.incarnation == "":
        raise RefusedChangeError("not-caught-up", f"{member.id} has never connected: start it first")
    if len(old.voters) >= MAX_VOTERS:
        raise RefusedChangeError(
            "too-many-voters", f"the cluster has {MAX_VOTERS} voters, which is the limit"
        )
    return _with(old, member.id, msgspec.structs.replace(member, voter=True))


def pinned(old: Configuration, met: Mapping[str, Introduction], cluster_id: str) -> Configuration:
    """`old` with the disks that have been met written into open members, and the founding name when it had none.

    The founding configuration has the addresses that the members give of themselves: each file may name the others as they
    are reached from its own machine.
    """

    def settled(member: MemberEntry) -> MemberEntry:
        introduction = met.get(member.id)
        if member.incarnation != "" or introduction is None or not member.welcomes(introduction.incarnation):
            return member
        raft = member.raft if old.has_cluster_id else introduction.raft or member.raft
        return msgspec.structs.replace(member, incarnation=introduction.incarnation, raft=raft)

    members = tuple(map(settled, old.members))
    if members == old.members and old.has_cluster_id:
        return old
    return Configuration(old.founding or cluster_id, members)


def _with(old: Configuration, member_id: str, member: MemberEntry | None) -> Configuration:
    members = [other for other in old.members if other.id != member_id]
    if member is not None:
        members.append(member)
    return Configuration(old.founding, tuple(sorted(members, key=lambda other: other.id)))


class Introduction(Struct, frozen=True, array_like=True):
    """A member's self-description in the handshake."""

    member_id: str
    incarnation: str
    founding: str  # of the newest configuration that it knows to be committed
    configuration_index: int  # of that configuration; for a joining member of the one it joined by
    raft: str  # where it listens: a listener that lags behind may not know it yet
    term: int = 0
    last_index: int = 1  # of its log; 1: it is empty
    program: Program = Program()


class Verdict(Struct, frozen=True, array_like=True):
    """`code` "" = welcome. `final` = by a committed configuration, and the leader says so. `index` is that of the configuration that says so;
    with `other-version` it is the cluster's version.
    """

    code: str
    final: bool
    index: int


def check_admission(latest: ConfigurationAt, applied: ConfigurationAt, introduction: Introduction) -> Verdict:
    """Decide whether a listener admits a peer. Refusal codes: `other-founding`, `not-a-member`, `other-disk`.

    `latest` is the newest configuration in the listener's log, `applied` the newest applied one. A peer in
    either is admitted: an uncommitted removal may still be undone, even by the removed member as leader.
    (Only `latest` decides whether its vote counts.) A peer with a newer configuration in its log is admitted
    too: after a start it does not know yet what is committed.
    """
    ours, theirs = applied.configuration, introduction
    if ours.has_cluster_id and theirs.founding not in ("", ours.founding):
        return Verdict("other-founding", final=False, index=applied.index)
    if _place_for(latest.configuration, introduction) == "":
        return Verdict("", final=False, index=latest.index)
    in_applied = _place_for(ours, introduction)
    if in_applied == "" or introduction.configuration_index > applied.index:
        # It may belong to a configuration that we have not heard of.
        return Verdict("", final=False, index=applied.index)
    return Verdict(in_applied, final=True, index=applied.index)


def _place_for(configuration: Configuration, introduction: Introduction) -> str:
    member = configuration.by_id.get(introduction.member_id)
    if member is None:
        return "not-a-member"
    return "" if member.welcomes(introduction.incarnation) else "other-disk"


def why_stopped(member_id: str, verdict: Verdict, *, had_data: bool) -> str:
    """The exit message of an excluded member."""
    if verdict.code == "not-a-member":
        if had_data:
            return (
                f"{member_id} was removed from the cluster (entry {verdict.index}). Delete its data "
                "directory, which contains all user data; or add the member again, and it resumes from that "
                "directory"
            )
        return (
            f"{member_id} is not a member of the cluster: add it first, with deskraft cluster add {member_id}"
        )
    return (
        f"the cluster has a different disk registered for {member_id} (entry {verdict.index}): this "
        "disk lacks the votes and entries of that one. If the old data directory still exists, start "
        f"with it. If it is lost, run deskraft cluster replace {member_id} and start this node again"
    )
