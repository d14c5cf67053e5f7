"""The scenario vocabulary: names of message kinds, and text formatting for log entries, configurations and member tables."""

from collections.abc import Callable, Mapping, Sequence

from deskraft.node.raft import messages as m
from deskraft.node.raft.core import Core
from deskraft.node.raft.log import NO_OP, Entry
from deskraft.node.raft.membership import Configuration, decode_entry
from deskraft.statemachine.protocol import decode_batch, decode_envelope
from scripts.tools.members.stepped_cluster import Packet
from scripts.tools.scenarios.member import Member
from scripts.tools.scenarios.world import World


def _plain(kind: type) -> Callable[[m.Message], bool]:
    return lambda message: isinstance(message, kind)


KINDS: dict[str, Callable[[m.Message], bool]] = {
    "pre-vote requests": _plain(m.PreVote),
    "pre-vote answers": _plain(m.PreVoteAnswer),
    "vote requests": _plain(m.RequestVote),
    "votes": _plain(m.Vote),
    "appends": _plain(m.AppendEntries),
    "entries": lambda message: isinstance(message, m.AppendEntries) and bool(message.entries),
    "acknowledgements": lambda message: isinstance(message, m.AppendAnswer) and message.success,
    "rejections": lambda message: isinstance(message, m.AppendAnswer) and not message.success,
    "hand-overs": _plain(m.TimeoutNow),
    "term notices": _plain(m.TermNotice),
    "heartbeats": _plain(m.Heartbeat),
    "probes": _plain(m.ReadProbe),
    "proofs": _plain(m.ReadProof),
    "read requests": _plain(m.ReadRequest),
    "read answers": _plain(m.ReadAnswer),
    "forwarded commands": _plain(m.Forward),
    "refusals": _plain(m.Refused),
    "snapshot offers": _plain(m.SnapshotOffer),
    "snapshot requests": _plain(m.SnapshotWant),
    "snapshot pieces": _plain(m.SnapshotChunk),
    "messages": lambda _message: True,
}
KEY = "key of "  # The prefix of idempotency keys; the request's name follows it.


def matches(kind: str, sender: str | None, receiver: str | None) -> Callable[[Packet], bool]:
    """Return a predicate that selects packets by kind, sender and receiver. None matches any member."""
    belongs = KINDS[kind]
    return lambda packet: (
        sender in (None, packet.sender) and receiver in (None, packet.receiver) and belongs(packet.message)
    )


def entry(item: Entry) -> str:
    """Format a log entry as `index:term`, followed by its content in parentheses unless it is a no-op."""
    command, index, term = item
    return f"{index}:{term}{_content(command)}"


def _content(command: bytes) -> str:
    if command == NO_OP:
        return ""
    if (configuration := decode_entry(command)) is not None:
        return f"({members(configuration)})"
    keys = [decode_envelope(envelope).key for envelope in decode_batch(command[1:]).envelopes]
    names = [key.removeprefix(KEY).split()[0] for key in keys]
    return f"({'+'.join(dict.fromkeys(names))})"


def members(configuration: Configuration) -> str:
    """Format a configuration: voters first, then learners prefixed with `+`. A `?` marks a member with no recorded incarnation."""
    members = sorted(configuration.members, key=lambda member: not member.voter)
    return " ".join(
        f"{'' if member.voter else '+'}{member.id}{'' if member.incarnation or not configuration.has_cluster_id else '?'}"
        for member in members
    )


def log(core: Core) -> str:
    """Format a member's log. A leading `…` stands for entries that were compacted into a snapshot."""
    entries = core.journal.entries
    text = " ".join(entry(item) for item in entries)
    return text if core.journal.first_index == 1 else f"… {text}"


def message(item: m.Message) -> str:
    """Format a message as one line of the scenario trace."""
    match item:
        case m.PreVote():
            return f"pre-vote request: would you elect me in term {item.term}? My log ends with {item.last_log_index}:{item.last_log_term}"
        case m.PreVoteAnswer():
            return f"pre-vote answer: {'yes' if item.granted else 'no'} (term {item.term})"
        case m.RequestVote():
            return (
                f"vote request for term {item.term}; log ends with {item.last_log_index}:{item.last_log_term}"
            )
        case m.Vote():
            return f"vote in term {item.term}"
        case m.AppendEntries():
            what = " ".join(entry(one) for one in item.entries) or "nothing new"
            return f"append of term {item.term} after {item.previous_index}:{item.previous_term}: {what}; committed {item.commit_index}"
        case m.AppendAnswer():
            if item.success:
                return f"acknowledgement of term {item.term}: I have everything below {item.next_index}"
            return f"rejection of term {item.term}: go on from {item.next_index}"
        case m.Heartbeat():
            return f"heartbeat of term {item.term}"
        case m.Forward():
            return f"forwarded commands: {' '.join(decode_envelope(data).key.removeprefix(KEY) for data in item.envelopes)}"
        case m.SnapshotChunk():
            return f"snapshot piece: {len(item.data)} bytes from {item.offset_bytes}"
        case m.SnapshotWant():
            return f"snapshot request: from byte {item.offset_bytes}"
    name = next(name for name, belongs in KINDS.items() if belongs(item))
    fields = ", ".join(f"{field} {getattr(item, field)}" for field in item.__struct_fields__)
    return f"{name.removesuffix('s')}: {fields}"


def _living(cell: Callable[[Member, Core], object]) -> Callable[[Member], str]:
    return lambda member: "-" if member.core is None else str(cell(member, member.core))


def _role(member: Member) -> str:
    if member.core is None:
        return "stopped" if member.failed else "down"
    return "frozen" if member.frozen else member.core.role


COLUMNS: Mapping[str, Callable[[Member], str]] = {
    "member": lambda member: member.node_id,
    "role": _role,
    "term": _living(lambda _, core: core.guard.term),
    "vote": _living(lambda _, core: core.journal.vote or "nobody"),
    "leader": _living(lambda _, core: core.leader_id or "unknown"),
    "log": _living(lambda _, core: log(core)),
    "on disk": _living(lambda member, _: member.durable_index),
    "commit": _living(lambda _, core: core.guard.commit_index),
    "applied": _living(lambda _, core: core.applied_index),
    "installs": _living(lambda member, _: member.installs),
}


def rows(world: World, columns: Sequence[str], node_ids: Sequence[str]) -> list[list[str]]:
    """Return a header row, followed by one row with the current column values for each member."""
    return [
        list(columns),
        *([COLUMNS[column](world.nodes[node_id]) for column in columns] for node_id in node_ids),
    ]


def layout(table: Sequence[Sequence[str]]) -> list[str]:
    """Format a table as aligned lines of text."""
    widths = [max(len(row[place]) for row in table) for place in range(len(table[0]))]
    return [
        "  " + " | ".join(cell.ljust(width) for cell, width in zip(row, widths, strict=True)).rstrip()
        for row in table
    ]
