"""The simulated network: one-way byte streams, with the production `node.transport.handshake` at both ends.

As in production, each member dials every other member, and only the dialler sends. As with TCP, the two ends detect a broken
connection at different times:

- The sender uses the connection until it detects the break (`Link.outgoing`); data sent after the receiver has gone is lost.
- The receiver reads until the connection is drained, reset, or replaced by a newer one from the same sender (`Link.incoming`).
  Messages that the sender considers lost and resends can therefore arrive twice. One connection never duplicates or reorders
  messages, and an older connection delivers nothing after a newer one.

All messages pass through the production handshake, framing and MACs, and bytes may arrive split at any offset. The receiver
must detect frames that are corrupted, duplicated, dropped or reordered on an open connection (`garble`); accepting such a frame
is a violation. Links can be cut (in-flight data waits until the cut heals or the connection breaks), frozen, throttled, or
closed in the middle of a frame.

A link with a `bandwidth` carries each frame in packets, and its receiver is told of every read. TCP's congestion window is not
modelled.
"""

from collections import deque
from functools import partial

from deskraft.node.config.keyring import Keyring
from deskraft.node.raft.membership import Introduction
from deskraft.node.transport.connection import MAX_UNSENT_BYTES as PRODUCTION_UNSENT_BYTES
from deskraft.node.transport.handshake import NONCE_BYTES, Dialler, LinkError, Listener, Party
from scripts.tools.members.virtual import ViolationError
from scripts.tools.simulator.events import stream
lazy from scripts.tools.simulator.world import World

RECONNECT_SECONDS = (0.001, 0.15)
USUAL_DELAY_SECONDS = (0.0002, 0.004)
LONG_DELAY_SECONDS = (0.01, 0.1)
LONG_DELAY_SHARE = 0.03
# The probability that sending into a partition makes the sender close the connection.
NOTICED_IN_CUT_SHARE = 0.02
# `node.transport.link_watch` redials after this much silence.
HALF_OPEN_SECONDS = (
    4.5,
    5.0,
)
LINGER_SHARE = 0.5  # The probability that a broken connection still delivers its in-flight data.
WHOLE_FRAMES = 4
PACKET_BYTES = 1448  # The payload of a TCP segment on Ethernet.
RETRANSMIT_SECONDS = 0.2  # Linux resends a lost packet after a round trip and at least this long.
# Much smaller than the limit in `node.transport.connection`, so that sending a whole backlog at once overflows it.
# A link with a bandwidth has the production limit, because it carries long messages.
MAX_UNSENT_BYTES = 128 << 10
# The ways in which a frame can be damaged on an open connection.
GARBLINGS = ("changed", "repeated", "lost", "overtaken")
_SECRET = Keyring(["the secret of all simulated members " * 2])


class Connection:
    """A connection's in-flight bytes, oldest first, and the protocol state of both ends. A None in `queue` is a mid-frame close."""

    __slots__ = ("dialler", "garbled", "half_open", "late", "listener", "queue", "sent", "unread_bytes")

    def __init__(self, dialler: Dialler, listener: Listener) -> None:
        self.dialler = dialler
        self.listener = listener
        self.half_open = False  # One end lost power without closing the connection.
        self.garbled = False
        self.late = b""  # A frame held back so that it arrives after the next frame.
        self.queue: deque[bytes | None] = deque()
        self.sent: deque[bytes] = deque()  # The payloads that the receiver must read next, in order.
        self.unread_bytes = 0


class Link:
    """The one-way route between two members: the connection that each end currently uses, and the route's active faults."""

    __slots__ = (
        "bandwidth",
        "busy_until",
        "bytes_per_second",
        "cut_until",
        "delay_seconds",
        "frozen_until",
        "garble",
        "incoming",
        "introduction",
        "last_arrival",
        "loss",
        "outgoing",
        "slow_until",
        "tear",
    )

    def __init__(self) -> None:
        self.outgoing: Connection | None = None
        self.incoming: Connection | None = None
        self.introduction = Introduction("", "", "", 0, "")  # The sender's handshake introduction.
        self.cut_until = 0.0
        self.delay_seconds = 0.0  # The distance, which is added to the random delay.
        self.bandwidth = 0.0  # Bytes per second, for the whole run. With 0, every frame is one packet.
        self.busy_until = 0.0  # When the last packet will have left the sender.
        self.loss = 0.0  # The fraction of packets that arrive only when resent, and hold up the later ones.
        self.frozen_until = 0.0
        self.slow_until = 0.0
        self.bytes_per_second = 0.0
        self.tear = False
        self.garble = ""  # One of GARBLINGS, to apply to the next frame.
        self.last_arrival = 0.0

    def packets(self, frame: bytes) -> list[bytes]:
        """Split a frame into the packets that carry it."""
        if not self.bandwidth or len(frame) <= PACKET_BYTES:
            return [frame]
        return [frame[start : start + PACKET_BYTES] for start in range(0, len(frame), PACKET_BYTES)]

    def transmit(self, packet: bytes, now: float) -> float:
        """Queue a packet behind the earlier ones, and return when it will have left the sender."""
        if not self.bandwidth:
            return now
        self.busy_until = max(self.busy_until, now) + len(packet) / self.bandwidth
        return self.busy_until


class Network:
    """The simulated links between all members."""

    def __init__(self, world: World) -> None:
        self._world = world
        self._rng = stream(world.seed, "network")
        self._delays = world.settings.delays
        self.links: dict[tuple[str, str], Link] = {}
        self.messages = 0

    def add_member(self, node_id: str) -> None:
        """Create links in both directions between a new member and all other members."""
        for other in sorted({a for a, _ in self.links} | set(self._world.nodes)):
            if other != node_id:
                self.links.setdefault((node_id, other), Link())
                self.links.setdefault((other, node_id), Link())

    def heal(self) -> None:
        """End all network faults."""
        for (a, b), link in self.links.items():
            link.cut_until = link.frozen_until = link.slow_until = self._world.now
            link.tear, link.garble = False, ""
            if link.last_arrival > self._world.now + LONG_DELAY_SECONDS[1]:
                # Otherwise a throttled link's backlog would still be arriving during the fault-free phase.
                self.break_link(a, b)

    def connect_later(self, a: str, b: str) -> None:
        """Schedule `a` to dial `b` after a short delay, retrying until it connects."""
        self._world.at(self._rng.uniform(*RECONNECT_SECONDS), lambda: self._connect(a, b))

    def _connect(self, a: str, b: str) -> None:
        world, link = self._world, self.links[a, b]
        dialler, listener = world.nodes[a], world.nodes[b]
        if link.outgoing is not None or dialler.core is None or not self._dials(a, b):
            return
        if listener.core is None or world.now < max(
            link.cut_until, dialler.paused_until, listener.paused_until
        ):
            self.connect_later(a, b)
            return
        connection = Connection(
            Dialler(self._party(a), b, self._rng.randbytes(NONCE_BYTES)),
            Listener(self._party(b), self._rng.randbytes(NONCE_BYTES)),
        )
        first = connection.dialler.received(connection.listener.received(connection.dialler.opening()))
        verdict = connection.dialler.verdict
        assert verdict is not None, "both ends hold the secret"
        dialler.core.greeted(b, verdict)
        if verdict.code:
            self.connect_later(a, b)
            return
        connection.listener.received(first)
        assert list(connection.listener.frames()) == [b""]
        assert connection.listener.introduction is not None
        link.introduction = connection.listener.introduction
        link.outgoing = link.incoming = connection  # The new connection silently replaces any older one.
        link.last_arrival = link.busy_until = world.now
        link.tear, link.garble = False, ""
        listener.core.introduced(a, link.introduction)
        dialler.core.link_up(b)
        # The listener dials back, even if its configuration does not list the dialler yet.
        self.connect_later(b, a)

    def _party(self, node_id: str) -> Party:
        core = self._world.nodes[node_id].core
        assert core is not None
        return Party("desks", node_id, _SECRET, core.introduction, core.check_admission)

    def _dials(self, a: str, b: str) -> bool:
        core = self._world.nodes[a].core
        return core is not None and (b in core.addresses() or self.links[b, a].incoming is not None)

    def members_changed(self, node_id: str) -> None:
        """Apply a member's new configuration: dial the members that it lists, and close the connections that it forbids."""
        core = self._world.nodes[node_id].core
        assert core is not None
        for a, b in sorted(self.links):
            link = self.links[a, b]
            if b == node_id and link.incoming is not None and core.check_admission(link.introduction).code:
                link.incoming = None
                core.peer_silent(a)
                self.break_link(a, b)
            if a == node_id and link.outgoing is None:
                self.connect_later(a, b)

    def break_link(self, a: str, b: str, *, drained: bool = False) -> None:
        """Close the sender's end of a connection. The receiver's end closes at once or, with `drained`, after the in-flight data arrives."""
        link = self.links[a, b]
        if link.outgoing is None:
            return
        link.outgoing = None
        if (core := self._world.nodes[a].core) is not None:
            core.link_down(b)
            self.connect_later(a, b)
        if link.incoming is not None and not (drained and link.incoming.queue):
            self._receiver_loses(a, b)

    def _receiver_loses(self, a: str, b: str) -> None:
        link = self.links[a, b]
        link.incoming = None
        if (core := self._world.nodes[b].core) is not None:
            core.peer_silent(a)

    def break_at_random(self, a: str, b: str) -> None:
        """Break a connection, and randomly either drop or still deliver its in-flight data."""
        self.break_link(a, b, drained=self._rng.random() < LINGER_SHARE)

    def links_of_dead(self, node_id: str) -> None:
        """Close the connections of a crashed process. Messages from it may still arrive; messages to it are lost."""
        for a, b in list(self.links):
            if a == node_id:
                self.break_at_random(a, b)
            elif b == node_id:
                self.links[a, b].incoming = None
                self.break_link(a, b)

    def links_of_unpowered(self, node_id: str) -> None:
        """Leave the connections of a machine that lost power half-open on its peers.

        They close when the restarted machine resets them, or after a timeout (`HALF_OPEN_SECONDS`).
        """
        for (a, b), link in self.links.items():
            if a == node_id:
                link.outgoing = None
                if link.incoming is not None:
                    self._half_open(a, b, link.incoming)
            elif b == node_id:
                link.incoming = None
                if link.outgoing is not None:
                    self._half_open(a, b, link.outgoing)

    def _half_open(self, a: str, b: str, connection: Connection) -> None:
        connection.half_open = True
        self._world.at(self._rng.uniform(*HALF_OPEN_SECONDS), lambda: self._missed(a, b, connection))

    def _missed(self, a: str, b: str, connection: Connection) -> None:
        link = self.links[a, b]
        if link.outgoing is connection:
            self.break_link(a, b)
        elif link.incoming is connection:
            self._receiver_loses(a, b)

    def send(self, a: str, b: str, payload: bytes) -> None:
        """Schedule a message for delivery from `a` to `b`, or drop it if the connection is broken."""
        link = self.links[a, b]
        connection = link.outgoing
        if connection is None:
            return
        world, rng = self._world, self._rng
        now = world.timeline.now
        self.messages += 1
        world.trace.absorb(payload)
        if world.recorder is not None:
            world.recorder.sent(a, b, payload)
        if now < link.cut_until and rng.random() < NOTICED_IN_CUT_SHARE:
            self.break_at_random(a, b)
            return
        if link.incoming is not connection:
            # The receiver's end is closed, but the sender has not detected that yet.
            if connection.half_open and world.nodes[b].alive and now >= link.cut_until:
                # The receiver's machine has restarted, and resets the connection.
                world.at(rng.uniform(*USUAL_DELAY_SECONDS), lambda: self._missed(a, b, connection))
            return
        if link.tear:
            self._tear(a, b, connection)
            return
        delay = rng.uniform(
            *(USUAL_DELAY_SECONDS if rng.random() >= LONG_DELAY_SHARE else LONG_DELAY_SECONDS)
        )
        if connection.unread_bytes > (PRODUCTION_UNSENT_BYTES if link.bandwidth else MAX_UNSENT_BYTES):
            self.break_link(a, b, drained=True)
            return
        frame = b"".join(connection.dialler.frame(payload))
        connection.sent.append(payload)
        connection.unread_bytes += len(payload)
        packets = link.packets(self._garbled(link, connection, frame) if link.garble else frame)
        for number, packet in enumerate(packets, 1):
            arrival = link.transmit(packet, now) + link.delay_seconds + delay * self._delays
            if link.loss and rng.random() < link.loss:
                # The following packets reveal a loss within a round trip. Only the last one waits for the timer.
                timer_seconds = RETRANSMIT_SECONDS if number == len(packets) else 0.0
                arrival += link.delay_seconds + self.links[b, a].delay_seconds + timer_seconds
            arrival = max(arrival, link.last_arrival, link.frozen_until)
            if now < link.slow_until:
                arrival += len(payload) / len(packets) / link.bytes_per_second
            link.last_arrival = arrival
            connection.queue.append(packet)
            world.at(arrival - now, partial(self._deliver, a, b, connection))

    def _garbled(self, link: Link, connection: Connection, frame: bytes) -> bytes:
        """Return the damaged bytes to deliver instead of the frame.

        The length prefix is never corrupted: a larger length would look like silence, which `node.transport.link_watch` detects.
        """
        connection.garbled = True
        garble, link.garble = link.garble, ""
        match garble:
            case "changed":
                at = self._rng.randrange(4, len(frame))
                return frame[:at] + bytes([frame[at] ^ 1 << self._rng.randrange(8)]) + frame[at + 1 :]
            case "repeated":
                return frame + frame
            case "overtaken" if not connection.late:
                connection.late, link.garble = frame, garble
                return b""
            case "overtaken":
                return frame + connection.late
        return b""

    def _tear(self, a: str, b: str, connection: Connection) -> None:
        """Close the connection in the middle of a frame. The receiver detects the close first, and the sender after a delay."""
        link = self.links[a, b]
        link.tear = False
        connection.queue.append(None)
        self._world.at(max(0.0, link.last_arrival - self._world.now), lambda: self._deliver(a, b, connection))

        self._notice_later(a, b, connection)

    def _notice_later(self, a: str, b: str, connection: Connection) -> None:
        """Make the sender detect, after a random delay, that the receiver has closed the connection."""

        def notice() -> None:
            if self.links[a, b].outgoing is connection:
                self.break_link(a, b)

        self._world.at(self._rng.uniform(0.0, 0.5), notice)

    def _deliver(self, a: str, b: str, connection: Connection) -> None:
        """Deliver the connection's next packet, or postpone it while the link is cut or frozen or the receiver is paused."""
        world, link = self._world, self.links[a, b]
        if link.incoming is not connection:
            return
        node = world.nodes[b]
        until = max(link.cut_until, link.frozen_until, node.paused_until)
        if world.timeline.now < until:
            link.last_arrival = max(link.last_arrival, until)
            world.at(until - world.now, lambda: self._deliver(a, b, connection))
            return
        data = connection.queue.popleft()
        if data is None:
            self._receiver_loses(a, b)
            return
        if not self._read(a, b, connection, data):
            return
        lingers = link.outgoing is not connection and link.incoming is connection
        if lingers and not connection.queue and not connection.half_open:
            self._receiver_loses(a, b)  # The sender has closed, and all in-flight data has been read.

    def _read(self, a: str, b: str, connection: Connection, data: bytes) -> bool:
        """Pass the bytes to the receiver, in two chunks once in WHOLE_FRAMES calls. Return whether the connection is still open."""
        node, link = self._world.nodes[b], self.links[a, b]
        cut = self._rng.randrange(len(data) + 1)
        chunks = (data,) if cut % WHOLE_FRAMES else (data[:cut], data[cut:])
        try:
            for chunk in chunks:
                connection.listener.received(chunk)
                for payload in connection.listener.frames():
                    if not connection.sent or payload != connection.sent.popleft():
                        raise ViolationError(f"{b} reads on a living link what {a} did not send next")
                    connection.unread_bytes -= len(payload)
                    node.receive(a, payload)
                    if link.incoming is not connection:
                        return False
            if link.bandwidth:
                node.bytes_arrived(a, len(data), connection.listener.arriving_bytes > 0)
        except LinkError as error:
            if not connection.garbled:
                raise ViolationError(f"{b} breaks a sound link from {a}: {error}") from error
            self._receiver_loses(a, b)
            self._notice_later(a, b, connection)
            return False
        return True
