"""Peer messages: msgpack arrays with a type tag. Decoding validates every field.

The consensus messages mirror those of PySyncObj, and add what the library's messages lack: an acknowledgement
includes its term and the sequence number of the message that it acknowledges. Nothing is ever pickled.

Fields and types added in later cluster versions are listed in `statemachine.versions.SINCE`, as for the log.
The sender must check the state's version before it sends a new message type.
"""

import msgspec
from msgspec import Struct

from deskraft.node.raft.membership import Change
from deskraft.statemachine import versions

MAX_MESSAGE_BYTES = 8 << 20  # The connection of a peer that announces a longer message is closed.


class _Message(Struct, frozen=True, array_like=True, gc=False):
    pass


class AppendEntries(_Message, frozen=True, tag=1):
    """Leader to follower: replicate entries.

    `sequence` numbers the messages to each follower, and is echoed in the response.
    """

    term: int
    sequence: int
    commit_index: int
    previous_index: int
    previous_term: int
    entries: list[tuple[bytes, int, int]]  # (command, index, term)


class AppendAnswer(_Message, frozen=True, tag=2):
    """The response to `AppendEntries`.

    `success`: all entries below `next_index` match. `reset`: resend from `next_index`.
    """

    term: int
    sequence: int
    next_index: int
    reset: bool
    success: bool


class RequestVote(_Message, frozen=True, tag=3):
    """A candidate's request for a vote."""

    term: int
    last_log_index: int
    last_log_term: int


class Vote(_Message, frozen=True, tag=4):
    """A granted vote. A voter that refuses sends no message."""

    term: int


class PreVote(_Message, frozen=True, tag=5):
    """Asks whether the receiver would vote for the sender in `term` (Ongaro's thesis, 9.6).

    It changes neither term nor vote.
    """

    term: int
    round: int
    last_log_index: int
    last_log_term: int


class PreVoteAnswer(_Message, frozen=True, tag=6):
    """The response to `PreVote`. `term` is the voter's current term."""

    term: int
    round: int
    granted: bool


class TimeoutNow(_Message, frozen=True, tag=7):
    """Leadership transfer: the leader instructs a follower to campaign at once (Ongaro's thesis, 3.10)."""

    term: int


class TermNotice(_Message, frozen=True, tag=8):
    """The reply to a message with a stale term. `term` is the replying member's current term."""

    term: int


class HealthReport(Struct, frozen=True, array_like=True, gc=False):
    """What a node is able to do, for `node.health`. Consensus uses only `hears`, for the leader's quorum."""

    hears: tuple[str, ...]  # The peers whose messages arrive.
    sync_seconds: float | None  # The usual duration of the recent journal syncs, if there were any.
    serves: bool = True  # False if requests have been failing for seconds although there is a leader.
    has_time_zones: bool = True  # False if the time zone database lacks the zone of a space.
    may_grow: bool = True  # See `Core.may_grow`. Only the leader's value has an effect on bookings.
    heartbeat_ages_ms: dict[str, int] = {}  # By peer; see `node.raft.heartbeat_ages`.


class Heartbeat(_Message, frozen=True, tag=9):
    """A periodic status message between all members: term, leadership, wall clock, disk space, and digests.

    `node.raft.digest_check` compares `checkpoint_digest` at `checkpoint_index`, and `state_hash` at
    `hashed_index`.
    """

    term: int
    leading: bool
    wall_ms: int
    applied_index: int
    checkpoint_index: int
    checkpoint_digest: bytes
    wants_vote: bool = False  # True if the sender, as a learner, should be promoted once it has caught up.
    hashed_index: int = 0
    state_hash: bytes = b""
    founding: str = ""  # The cluster id in the sender's newest committed configuration.
    # True if the sender's free disk space is below its reserve; see `node.storage.disk_space`.
    disk_low: bool = False
    disk_free_mib: int = 0  # The sender's free disk space.
    sources: tuple[str, ...] = ()  # The members of whose state the sender's is an unconfirmed copy.
    report: HealthReport | None = None


class ReadProbe(_Message, frozen=True, tag=10):
    """The leader's request to confirm that it still leads in `term` (read index, Ongaro's thesis, 6.4)."""

    term: int
    round: int


class ReadProof(_Message, frozen=True, tag=11):
    """The response to `ReadProbe`: the voter has seen no term later than `term`."""

    term: int
    round: int


class ReadRequest(_Message, frozen=True, tag=12):
    """Follower to leader: request the read index for all reads that have arrived so far."""

    request: int
    term: int = 0  # The follower's current term, which lets the request also count as a `ReadProof`.


class ReadAnswer(_Message, frozen=True, tag=13):
    """The response to `ReadRequest`.

    `index` is -1 if the sender does not lead, or has not yet applied an entry of its term.
    """

    request: int
    index: int


class Forward(_Message, frozen=True, tag=14):
    """Follower to leader: encoded command envelopes to append to the log."""

    request_ids: list[int]
    envelopes: list[bytes]


class Refused(_Message, frozen=True, tag=15):
    """The response to `Forward` for commands that were not appended to the log.

    The sender is not the leader, its queue is full (`overloaded`), or the commands would grow the state while
    the disks are nearly full (`no_room`).
    """

    request_ids: list[int]
    overloaded: bool
    no_room: bool = False


class ChangeRequest(_Message, frozen=True, tag=19):
    """Member to leader: an operator's request for a membership change or a leadership transfer."""

    request: int
    change: Change


class ChangeAnswer(_Message, frozen=True, tag=20):
    """The response to `ChangeRequest`.

    An empty `code` means success, and `index` is then the index of the resulting configuration. `not-leader`
    means that the request should be retried. `node.raft.membership_changes` defines the other codes.
    """

    request: int
    code: str
    detail: str
    index: int


class SnapshotOffer(_Message, frozen=True, tag=16):
    """The leader's offer of a snapshot file to a member that is too far behind to catch up from the log."""

    term: int
    name: str
    index: int
    size_bytes: int
    sources: tuple[str, ...] = ()  # The members of whose state the snapshot is an unconfirmed copy.


class SnapshotWant(_Message, frozen=True, tag=17):
    """Requests the offered snapshot file from `offset_bytes` on.

    An offset at the end of the file confirms the installation.
    """

    name: str
    offset_bytes: int


class SnapshotChunk(_Message, frozen=True, tag=18):
    """A chunk of the offered snapshot file."""

    name: str
    offset_bytes: int
    data: bytes


class ArchiveWant(_Message, frozen=True, tag=150):
    """Requests a byte range of an archive segment from any member."""

    segment: int
    offset_bytes: int
    size_bytes: int


class ArchiveChunk(_Message, frozen=True, tag=151):
    """A part of an archive segment.

    `total_bytes` and `crc` (CRC-32) describe the whole file; size 0 means the sender lacks it.
    """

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
    """Encode a message in the format of the given cluster version.

    `sources` and `report` are sent at every version, so that they also protect a cluster whose upgrade is
    held. Earlier releases ignore additional fields at the end of a message. A heartbeat without a report ends
    before that field.
    """
    if isinstance(message, Heartbeat | SnapshotOffer) and message.sources:
        version = versions.VERSION
    if isinstance(message, Heartbeat):
        version = versions.VERSION if message.report else min(version, versions.SINCE["Heartbeat.report"] - 1)
    return versions.encode(message, version)


def decode(data: bytes | memoryview) -> Message:
    """Decode a peer message. Raises `msgspec.DecodeError` (or its subclass `ValidationError`)."""
    message: Message = _decoder.decode(data)
    return message
