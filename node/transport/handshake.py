"""The sans-I/O protocol of a peer link: bytes in, bytes and frames out.

    dialler  -> listener   length u16 | hello: version, cluster, to whom, which key, nonce, introduction | MAC with the secret's hello key
    listener -> dialler    length u16 | answer: nonce, verdict | MAC over hello and answer
    dialler  -> listener   frames: length u32 | MAC (16) over counter and payload | payload; the first one is empty

The listener checks the introduction (`node.raft.membership`, `node.raft.program`). A refusal is authenticated as a welcome is, because a member
may stop for it: its MAC covers the nonce that the dialler has just made, so nobody can repeat or invent one. After a refusal the listener closes.

Frame keys come from both nonces, so nothing recorded earlier is of use: an attacker who replays a hello learns a verdict, cannot make the
empty frame, and before that one nothing longer is buffered and no peer is reported. An unauthenticated client gets no response. Frames are
authenticated here, and encrypted where the link is one of TLS (`node.transport.certificates`); else the peer network is trusted for
confidentiality, not for integrity.

Inside TLS all keys are bound to the certificates of both ends (`binding`), so nobody can stand between two members with certificates of their own
and pass this conversation on.

The consensus core relies on "in order and without gaps, or broken". The counter under each MAC is what holds that: a frame that was changed,
repeated, left out or overtaken does not match, and the link ends. Production (`node.transport.connection`) and the simulator
(`scripts/tools/simulator/network.py`) drive the same two objects.
"""

from __future__ import annotations

import hmac
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from hashlib import blake2b

import msgspec

from deskraft.node.config.keyring import Keyring
from deskraft.node.raft.membership import Introduction, Verdict
from deskraft.node.raft.messages import MAX_MESSAGE_BYTES

MAX_HELLO_BYTES = 1024  # two addresses may be 260 each, three random names 32 each
MAX_ANSWER_BYTES = 256  # beyond it: the dialler hangs up
_VERSION = 1
_LINK_MAC_BYTES = 32
_MAC_BYTES = 16
NONCE_BYTES = 32
_HELLO, _ACCEPT, _SESSION = b"peer hello", b"peer accept", b"peer session"
_HELLO_BEGINS = b"\x96"  # an array of six, in msgpack


class LinkError(Exception):
    """The peer or an intermediary violated the protocol. The link is closed."""


class UnauthenticatedPeerError(LinkError):
    """A hello that is not authentic, or not addressed to this member. It gets no reply."""


@dataclass(frozen=True)
class Party:
    """One member, as its links need it. `introduce` is asked at each dial, `check_admission` for each member that dials us."""

    cluster: str
    node_id: str
    secret: Keyring
    introduce: Callable[[], Introduction]
    check_admission: Callable[[Introduction], Verdict]


class Hello(msgspec.Struct, array_like=True, frozen=True, forbid_unknown_fields=True):
    """The first message on a link."""

    version: int
    cluster: str
    receiver: str
    kid: str
    nonce: bytes
    introduction: Introduction


class HelloReply(msgspec.Struct, array_like=True, frozen=True, forbid_unknown_fields=True):
    """The listener's only message."""

    nonce: bytes
    verdict: Verdict


_hello_decoder = msgspec.msgpack.Decoder(Hello)
_answer_decoder = msgspec.msgpack.Decoder(HelloReply)


def keyed_mac(key: bytes, *parts: bytes) -> bytes:
    """The MAC of a hello or an answer; also how a session's key is made from both."""
    return blake2b(b"".join(parts), key=key, digest_size=_LINK_MAC_BYTES).digest()


def _signed(raw: bytes, mac: bytes) -> bytes:
    return len(raw).to_bytes(2, "little") + raw + mac


def _unpacked(received: bytes | bytearray) -> tuple[bytes, bytes] | None:
    """(raw, MAC) of a hello or an answer, None until it is whole."""
    length = int.from_bytes(received[:2], "little")
    end = 2 + length + _LINK_MAC_BYTES
    if len(received) < end:
        return None
    return bytes(received[2 : 2 + length]), bytes(received[2 + length : end])


def _derived(party: Party, purpose: bytes, kid: str, binding: bytes) -> bytes:
    key = party.secret.derive(purpose, kid)
    return keyed_mac(key, binding) if binding else key


class _FrameKey:
    """Numbers and authenticates the frames of one direction."""

    def __init__(self, session_key: bytes, hello: bytes, answer: bytes) -> None:
        self._key = keyed_mac(session_key, hello, answer)
        self._counter = 0

    def mac(self, payload: bytes | memoryview) -> bytes:
        self._counter += 1
        digest = blake2b(self._counter.to_bytes(8, "little"), key=self._key, digest_size=_MAC_BYTES)
        digest.update(payload)
        return digest.digest()


class Dialler:
    """The sending end: `opening` goes out first, then what `received` returns, then frames. `binding`: see the module; b"" in clear."""

    def __init__(self, party: Party, peer_id: str, nonce: bytes, binding: bytes = b"") -> None:
        kid = party.secret.active_kid
        # Made now: the line may be gone from the secret when the answer comes.
        self._hello_key, self._accept_key, self._session_key = (
            _derived(party, purpose, kid, binding) for purpose in (_HELLO, _ACCEPT, _SESSION)
        )
        self._hello = msgspec.msgpack.encode(
            Hello(_VERSION, party.cluster, peer_id, kid, nonce, party.introduce())
        )
        self._received = b""
        self._key: _FrameKey | None = None
        self.verdict: Verdict | None = None  # what the listener said, once it is known to be the listener

    def opening(self) -> bytes:
        """The hello."""
        return _signed(self._hello, keyed_mac(self._hello_key, self._hello))

    def received(self, data: bytes) -> bytes:
        """Take bytes of the answer. After a welcome: what has to be sent before any frame. Raises LinkError."""
        if self.verdict is not None:
            raise LinkError("it sent data on an outbound-only link")
        self._received += data
        if int.from_bytes(self._received[:2], "little") > MAX_ANSWER_BYTES:
            raise LinkError("its handshake response is too long")
        parts = _unpacked(self._received)
        if parts is None:
            return b""
        raw, mac = parts
        expected = keyed_mac(self._accept_key, self._hello, raw)
        if not hmac.compare_digest(mac, expected) or len(self._received) > 2 + len(raw) + len(mac):
            raise LinkError("its handshake response is not authentic")
        try:
            self.verdict = _answer_decoder.decode(raw).verdict
        except ValueError as error:
            raise LinkError(f"its handshake response is not recognised: {error}") from error
        if self.verdict.code:
            return b""
        self._key = _FrameKey(self._session_key, self._hello, raw)
        return b"".join(self.frame(b""))

    def frame(self, payload: bytes) -> tuple[bytes, bytes, bytes]:
        """The parts of one frame, in order. Each frame that is made has to be sent, in the order in which they were made."""
        assert self._key is not None, "frames follow a welcome"
        return len(payload).to_bytes(4, "little"), self._key.mac(payload), payload


class Listener:
    """The receiving end. The peer is unauthenticated until its first frame is verified."""

    def __init__(self, party: Party, nonce: bytes, binding: bytes = b"") -> None:
        self._party = party
        self._nonce = nonce
        self._binding = binding
        self._buffer = bytearray()
        self._read_bytes = 0  # of the buffer
        self._key: _FrameKey | None = None
        self.introduction: Introduction | None = None  # of a member that holds the secret, or held it once
        self.verdict: Verdict | None = None
        self.proven = False  # it holds the secret *today*: a recorded hello cannot get here

    def received(self, data: bytes) -> bytes:
        """Take bytes; the answer to a hello that is whole now. `frames` has the rest. Raises UnauthenticatedPeerError."""
        self._buffer += data
        if self.verdict is not None:
            return b""
        if int.from_bytes(self._buffer[:2], "little") > MAX_HELLO_BYTES:
            raise UnauthenticatedPeerError("its hello is too long")
        if self._buffer[2:3] not in (b"", _HELLO_BEGINS):
            # At once: a member that tries TLS first falls back to plaintext as soon as it is refused.
            raise UnauthenticatedPeerError("it uses a different protocol")
        parts = _unpacked(self._buffer)
        if parts is None:
            return b""
        raw, mac = parts
        hello = self._verified(raw, mac)
        del self._buffer[: 2 + len(raw) + len(mac)]
        self.introduction = hello.introduction
        self.verdict = self._party.check_admission(hello.introduction)
        answer = msgspec.msgpack.encode(HelloReply(self._nonce, self.verdict))
        if not self.verdict.code:
            self._key = _FrameKey(self._derive(_SESSION, hello.kid), raw, answer)
        return _signed(answer, keyed_mac(self._derive(_ACCEPT, hello.kid), raw, answer))

    def _derive(self, purpose: bytes, kid: str) -> bytes:
        return _derived(self._party, purpose, kid, self._binding)

    def _verified(self, raw: bytes, mac: bytes) -> Hello:
        party = self._party
        try:
            hello = _hello_decoder.decode(raw)
        except ValueError as error:  # msgspec's own, or a text that is not UTF-8
            raise UnauthenticatedPeerError("its hello cannot be read") from error
        if hello.kid not in party.secret.kids:
            raise UnauthenticatedPeerError("its key is not in this node's secret file")
        if not hmac.compare_digest(mac, keyed_mac(self._derive(_HELLO, hello.kid), raw)):
            raise UnauthenticatedPeerError("its hello is not authentic")
        addressed = (hello.version, hello.cluster, hello.receiver) == (_VERSION, party.cluster, party.node_id)
        if not addressed or hello.introduction.member_id == party.node_id:
            raise UnauthenticatedPeerError("its hello is addressed to another node")
        return hello

    def frames(self) -> Iterator[bytes]:
        """The payloads that are whole, as they came; the first of all is empty and proves the sender. Raises LinkError."""
        while self._key is not None and (payload := self._next(self._key)) is not None:
            self.proven = True
            yield payload

    def _next(self, key: _FrameKey) -> bytes | None:
        buffer, start = self._buffer, self._read_bytes
        body = start + 4 + _MAC_BYTES
        if len(buffer) >= body:
            length = int.from_bytes(buffer[start : start + 4], "little")
            if length > (MAX_MESSAGE_BYTES if self.proven else 0):
                raise LinkError("it announced a frame over the limit")
            if len(buffer) >= body + length:
                payload = bytes(buffer[body : body + length])
                if not hmac.compare_digest(bytes(buffer[start + 4 : body]), key.mac(payload)):
                    raise LinkError("a frame is not authentic")
                self._read_bytes = body + length
                return payload
        del buffer[:start]
        self._read_bytes = 0
        return None
