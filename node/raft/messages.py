"""Peer messages: msgpack arrays with a type tag. Decoding validates every field.

The consensus messages mirror those of PySyncObj and carry what its own lack: acknowledgements name the term and the message they
answer. Nothing here is ever pickled.

Additions of later versions are listed in `statemachine.versions.SINCE`, as for the log. A new message type is sent only from that version
on: the sender checks the state.
"""

from __future__ import annotations

import msgspec
from msgspec import Struct

from deskraft.node.raft.membership import Change
from deskraft.statemachine import versions

MAX_MESSAGE_BYTES = 8 << 20  # a peer that announces a longer one is cut off


class _Message(Struct, frozen=True, array_like=True, gc=False):
    pass


class AppendEntries(_Message, frozen=True, tag=1):
    """Leader to follower. `sequence` numbers the leader's messages to that follower and comes back in the answer."""

    term: int
    sequence: int
    commit_index: int
    previous_index: int
    previous_term: int
    entries: list[tuple[bytes, int, int]]  # (command, index, term)


class AppendAnswer(_Message, frozen=True, tag=2):
    """Follower to leader: `success` = everything below `next_index` matches; `reset` = send again from there."""

    term: int
    sequence: int
    next_index: int
    reset: bool
    success: bool


class RequestVote(_Message, frozen=True, tag=3):
    """Candidate to voters."""

    term: int
    last_log_index: int
    last_log_term: int


class Vote(_Message, frozen=True, tag=4):
    """A granted vote; refusals are silent."""

    term: int


class PreVote(_Message, frozen=True, tag=5):
    """Would you vote for me in `term`? Changes no state (Ongaro's thesis, 9.6)."""

    term: int
    round: int
    last_log_index: int
    last_log_term: int


class PreVoteAnswer(_Message, frozen=True, tag=6):
    """Answer to `PreVote`; `term` is the voter's own."""

    term: int
    round: int
    granted: bool


class TimeoutNow(_Message, frozen=True, tag=7):
    """The leader hands over: start an election at once (Ongaro's thesis, 3.10)."""

    term: int


class TermNotice(_Message, frozen=True, tag=8):
    """You speak in an old term; this is mine."""

    term: int


class Heartbeat(_Message, frozen=True, tag=9):
    """From every member to every other: who leads, the wall clock, and what `node.raft.digest_check` compares, each as of its index."""

    term: int
    leading: bool
    wall_ms: int
    applied_index: int
    checkpoint_index: int
    checkpoint_digest: bytes
    wants_vote: bool = False  # a learner that is to become a voter as soon as it has caught up
    hashed_index: int = 0
    state_hash: bytes = b""
    founding: str = ""  # of the newest configuration that it knows to be committed
    disk_low: bool = False  # less than the reserve is left on its disk: see `node.storage.disk_space`
    disk_free_mib: int = 0  # what is left there


class ReadProbe(_Message, frozen=True, tag=10):
    """Do I still lead `term`? (read index, Ongaro's thesis, 6.4)."""

    term: int
    round: int


class ReadProof(_Message, frozen=True, tag=11):
    """I know of no later term than `term`."""

    term: int
    round: int


class ReadRequest(_Message, frozen=True, tag=12):
    """Follower to leader: which index must I have applied to answer reads that arrived by now?"""

    request: int
    term: int = 0  # the follower's, when it asks: as good as its `ReadProof`


class ReadAnswer(_Message, frozen=True, tag=13):
    """`index` -1: I cannot say (not leading, or not yet)."""

    request: int
    index: int


class Forward(_Message, frozen=True, tag=14):
    """Encoded envelopes for the leader to put into the log."""

    request_ids: list[int]
    envelopes: list[bytes]


class Refused(_Message, frozen=True, tag=15):
    """These requests were not put into the log by this member: it does not lead, its queue is full, or they would
    make the state grow while there is `no_room` for that.
    """

    request_ids: list[int]
    overloaded: bool
    no_room: bool = False


class ChangeRequest(_Message, frozen=True, tag=19):
    """Member to leader: an operator asks for another configuration, or another leader."""

    request: int
    change: Change


class ChangeAnswer(_Message, frozen=True, tag=20):
    """`code` "" = it is so, by the configuration of that index; `not-leader` = ask again; others as `node.raft.membership_changes` says."""

    request: int
    code: str
    detail: str
    index: int


class SnapshotOffer(_Message, frozen=True, tag=16):
    """Leader to a member that is too far behind for entries: I have this file for you."""

    term: int
    name: str
    index: int
    size_bytes: int


class SnapshotWant(_Message, frozen=True, tag=17):
    """Resume the offered file from `offset_bytes`; an offset at end of file means installed."""

    name: str
    offset_bytes: int


class SnapshotChunk(_Message, frozen=True, tag=18):
    """A chunk of the offered file."""

    name: str
    offset_bytes: int
    data: bytes


class ArchiveWant(_Message, frozen=True, tag=150):
    """To any member: send that part of a segment of the archive."""

    segment: int
    offset_bytes: int
    size_bytes: int


class ArchiveChunk(_Message, frozen=True, tag=151):
    """A part of a file of that size and CRC-32. Size 0: this member does not have it."""

    segment: int
    offset_bytes: int
    total_bytes: int
    crc: int
    data: bytes


Message = (
    AppendEntries
    | AppendAnswer
    | RequestVote
    | Vote
    | PreVote
    | PreVoteAnswer
    | TimeoutNow
    | TermNotice
    | Heartbeat
    | ReadProbe
    | ReadProof
    | ReadRequest
    | ReadAnswer
    | Forward
    | Refused
    | ChangeRequest
    | ChangeAnswer
    | SnapshotOffer
    | SnapshotWant
    | SnapshotChunk
    | ArchiveWant
    | ArchiveChunk
)

_decoder = msgspec.msgpack.Decoder(Message)


def encode(message: Message, version: int = versions.VERSION) -> bytes:
    """Bytes of a message, in a cluster that works by that version."""
    return versions.encode(message, version)


def decode(data: bytes | memoryview) -> Message:
    """Inverse of `encode`. Raises `msgspec.DecodeError` (or its `ValidationError`)."""
    message: Message = _decoder.decode(data)
    return message
