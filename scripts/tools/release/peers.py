"""Records peer traffic byte for byte, and replays it to a later release.

The recording has all traffic to and from one follower, including handshakes and MACs. In a replay, a follower of the later
release receives the same messages at the same times, and must reach the same state.
"""

from hashlib import blake2b

from msgspec import Struct

from deskraft.node.config.keyring import Keyring
from deskraft.node.raft import messages as m
from deskraft.node.raft.membership import AdmissionDecision, Introduction
from deskraft.node.transport.handshake import Dialler, Listener, Party
from scripts.tools.members.harness import Table, register

SECRET = Keyring(["what the members of a recorded conversation share"])
WELCOME = AdmissionDecision("", final=False, index=0)
FOLLOWER = "n2"


class Link(Struct, frozen=True):
    """One direction of a peer connection: all bytes sent, and the time of each message."""

    speaker: str
    listener: str
    stream: bytes
    moments: list[float]


class Conversation(Struct, frozen=True):
    """The recorded traffic to and from the follower, and the follower's final applied index and digest."""

    links: list[Link]
    index: int
    digest: bytes
    version: int = 1  # The rules version that the cluster ran.


def record() -> Conversation:
    """Record the follower's traffic during a bootstrap, a registration through each node, a read and a leadership transfer."""
    table = Table()
    introductions = {node_id: table.core(node_id).introduction() for node_id in table.ids}
    leader = table.bootstrapped("n1")
    for number, node_id in enumerate(table.ids):
        assert table.execute(node_id, 100 + number, register(f"user{number}")).ok
    table.core(FOLLOWER).read(1)
    assert table.run(2.0, lambda: 1 in table.nodes[FOLLOWER].reads)
    assert leader.transfer_leadership("n3")
    assert table.run(5.0, lambda: table.leads("n3"))
    assert table.execute("n1", 110, register("later")).ok
    assert table.run(2.0, table.agreed)
    follower = table.core(FOLLOWER)
    ways = [(a, b) for a in table.ids for b in table.ids if a != b and FOLLOWER in (a, b)]
    links = [_link(table, introductions, a, b) for a, b in ways]
    return Conversation(links, follower.applied_index, follower.state.digest, table.version)


def _link(table: Table, introductions: dict[str, Introduction], a: str, b: str) -> Link:
    """Encode the messages from node `a` to node `b` as the byte stream of a socket, including the handshake."""
    dialler = Dialler(_party(a, introductions[a]), b, _nonce(a, b))
    listener = Listener(_party(b, introductions[b]), _nonce(b, a))
    stream = dialler.opening()
    stream += dialler.received(listener.received(stream))
    moments = []
    for moment, speaker, receiver, message in table.log:
        if (speaker, receiver) == (a, b):
            stream += b"".join(dialler.frame(m.encode(message)))
            moments.append(moment)
    return Link(a, b, stream, moments)


def _party(node_id: str, introduction: Introduction) -> Party:
    return Party("desks", node_id, SECRET, lambda: introduction, lambda _: WELCOME)


def _nonce(a: str, b: str) -> bytes:
    return blake2b(f"{a} to {b}".encode(), digest_size=32).digest()


def heard(link: Link) -> list[m.Message]:
    """Decode the link's byte stream into messages with the current code. Raise LinkError or `msgspec.DecodeError` on failure."""
    nobody = Introduction(link.listener, "", "", 0, "")
    listener = Listener(_party(link.listener, nobody), _nonce(link.listener, link.speaker))
    assert listener.received(link.stream), "no answer to the hello"
    proof, *payloads = listener.frames()
    assert proof == b""
    return [m.decode(payload) for payload in payloads]


def replay(conversation: Conversation) -> tuple[int, bytes, list[m.Message]]:
    """Deliver the recorded messages to a follower that runs the current code. Return its applied index, digest and sent messages."""
    table = Table(version=conversation.version)
    for node_id, node in table.nodes.items():
        if node_id != FOLLOWER:
            node.pipeline = None  # Disable the other nodes, since their messages come from the recording.
    incoming = [
        (moment, link.speaker, message)
        for link in conversation.links
        if link.listener == FOLLOWER
        for moment, message in zip(link.moments, heard(link), strict=True)
    ]
    for moment, speaker, message in sorted(incoming, key=lambda each: each[0]):
        table.run(max(0.0, moment - table.now))
        table.deliver((speaker, FOLLOWER, message))
    follower = table.core(FOLLOWER)
    replies = [message for _, speaker, _, message in table.log if speaker == FOLLOWER]
    return follower.applied_index, follower.state.digest, replies
