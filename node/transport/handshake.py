"""The sans-I/O protocol of a peer link: bytes in, bytes and frames out.

    dialler  -> listener   length u16 | hello: version, cluster, receiver, key id, nonce, introduction | MAC with the hello key
    listener -> dialler    length u16 | response: nonce, verdict | MAC over hello and response
    dialler  -> listener   frames: length u32 | MAC (16) over counter and payload | payload; the first frame is empty

The listener checks the introduction (`node.raft.membership`, `node.raft.program`). A refusal is authenticated like an
admission, because it may make a member stop. Its MAC covers the dialler's fresh nonce, so a refusal cannot be replayed or
forged. After a refusal the listener closes the connection.

Frame keys are derived from both nonces, so recorded traffic is useless. An attacker who replays a hello learns the verdict but
cannot produce the empty first frame. Until that frame arrives, no longer frame is buffered and the peer is not reported as
connected. An unauthenticated client gets no response. This protocol authenticates frames; they are encrypted only if the link
uses TLS (`node.transport.certificates`). Without TLS, the peer network is trusted for confidentiality, but not for integrity.

With TLS, all keys are bound to the certificates of both ends (`binding`), so a man in the middle with other certificates cannot
relay the connection.

The consensus core requires that a link either delivers frames in order and without gaps, or breaks. The counter in each MAC
enforces this: a modified, repeated, omitted or reordered frame fails verification, and the link is closed. Production
(`node.transport.connection`) and the simulator (`scripts/tools/simulator/network.py`) use the same `Dialler` and `Listener`.
"""

import hmac
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from hashlib import blake2b

import msgspec

from deskraft.node.config.keyring import Keyring
from deskraft.node.raft.membership import AdmissionDecision, Introduction
from deskraft.node.raft.messages import MAX_MESSAGE_BYTES

# Size limit of the first handshake message; enough for two addresses of 260 bytes and three random ids of 32 bytes.
MAX_HELLO_BYTES = 1024
MAX_ANSWER_BYTES = 256  # The dialler closes the connection if the handshake response is longer.
_VERSION = 1
_LINK_MAC_BYTES = 32
_MAC_BYTES = 16
NONCE_BYTES = 32
_HELLO, _ACCEPT, _SESSION = b"peer hello", b"peer accept", b"peer session"
_HELLO_BEGINS = b"\x96"  # The msgpack header of a six-element array.


class LinkError(Exception):
    """The peer or an intermediary violated the protocol. The link is closed."""


class UnauthenticatedPeerError(LinkError):
    """The hello message is not authentic, or is not addressed to this member. No response is sent."""


@dataclass(frozen=True)
class Party:
    """The local member's identity, secret and callbacks for the handshake.

    `introduce` is called for each outbound connection, and `check_admission` for each inbound connection.
    """

    cluster: str
    node_id: str
    secret: Keyring
    introduce: Callable[[], Introduction]
    check_admission: Callable[[Introduction], AdmissionDecision]


class Hello(msgspec.Struct, array_like=True, frozen=True, forbid_unknown_fields=True):
    """The first message on a link."""

    version: int
    cluster: str
    receiver: str
    kid: str
    nonce: bytes
    introduction: Introduction


class HelloReply(msgspec.Struct, array_like=True, frozen=True, forbid_unknown_fields=True):
    """The listener's response to `Hello`, and the only message that the listener sends."""

    nonce: bytes
    verdict: AdmissionDecision


_hello_decoder = msgspec.msgpack.Decoder(Hello)
_answer_decoder = msgspec.msgpack.Decoder(HelloReply)


def keyed_mac(key: bytes, *parts: bytes) -> bytes:
    """Return the keyed BLAKE2b hash of the parts. Used for handshake MACs and for deriving keys."""
    return blake2b(b"".join(parts), key=key, digest_size=_LINK_MAC_BYTES).digest()


def _signed(raw: bytes, mac: bytes) -> bytes:
    return len(raw).to_bytes(2, "little") + raw + mac


def _unpacked(received: bytes | bytearray) -> tuple[bytes, bytes] | None:
    """Split a handshake message into (body, MAC). Return None if the message is still incomplete."""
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
    """The sending end of a link. Send the result of `opening` first, then the result of `received`, and then frames.

    `binding` ties the keys to the TLS certificates of both ends; it is b"" without TLS. `hears_listener` completes the
    party's introduction.
    """

    def __init__(
        self,
        party: Party,
        peer_id: str,
        nonce: bytes,
        binding: bytes = b"",
        hears_listener: bool | None = None,
    ) -> None:
        kid = party.secret.active_kid
        # Derive the keys now, because the secret may be rotated before the response arrives.
        self._hello_key, self._accept_key, self._session_key = (
            _derived(party, purpose, kid, binding) for purpose in (_HELLO, _ACCEPT, _SESSION)
        )
        introduction = msgspec.structs.replace(party.introduce(), hears_listener=hears_listener)
        self._hello = msgspec.msgpack.encode(
            Hello(_VERSION, party.cluster, peer_id, kid, nonce, introduction)
        )
        self._received = b""
        self._key: _FrameKey | None = None
        # The listener's admission decision; None until it is authenticated.
        self.verdict: AdmissionDecision | None = None

    def opening(self) -> bytes:
        """Return the encoded hello message with its MAC."""
        return _signed(self._hello, keyed_mac(self._hello_key, self._hello))

    def received(self, data: bytes) -> bytes:
        """Process bytes of the listener's response. Once admitted, return the empty first frame to send, otherwise b"".

        Raises LinkError.
        """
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
        """Return a frame as (length, MAC, payload). Every frame must be sent, in the order of these calls."""
        assert self._key is not None, "frames follow a welcome"
        return len(payload).to_bytes(4, "little"), self._key.mac(payload), payload


class Listener:
    """The receiving end. The peer is unauthenticated until its first frame is verified."""

    def __init__(self, party: Party, nonce: bytes, binding: bytes = b"") -> None:
        self._party = party
        self._nonce = nonce
        self._binding = binding
        self._buffer = bytearray()
        self._read_bytes = 0  # Bytes of the buffer that have been consumed.
        self._key: _FrameKey | None = None
        self.introduction: Introduction | None = None  # From an authentic hello, which may still be a replay.
        self.verdict: AdmissionDecision | None = None
        self.proven = False  # True once a valid frame has shown that the hello was not a replay.

    def received(self, data: bytes) -> bytes:
        """Buffer received bytes. Return the response if they complete the hello, otherwise b"". Read later data with `frames`.

        Raises UnauthenticatedPeerError.
        """
        self._buffer += data
        if self.verdict is not None:
            return b""
        if int.from_bytes(self._buffer[:2], "little") > MAX_HELLO_BYTES:
            raise UnauthenticatedPeerError("its hello is too long")
        if self._buffer[2:3] not in (b"", _HELLO_BEGINS):
            # Reject immediately, so that a member that tried TLS first can fall back to plaintext without waiting.
            raise UnauthenticatedPeerError("it uses a different protocol")
        parts = _unpacked(self._buffer)
        if parts is None:
            return b""
        raw, mac = parts
        hello = self._verified(raw, mac)
        del self._buffer[: 2 + len(raw) + len(mac)]
        self.introduction = hello.introduction
        self.verdict = self._party.check_admission(hello.introduction)
        response = msgspec.msgpack.encode(HelloReply(self._nonce, self.verdict))
        if not self.verdict.code:
            self._key = _FrameKey(self._derive(_SESSION, hello.kid), raw, response)
        return _signed(response, keyed_mac(self._derive(_ACCEPT, hello.kid), raw, response))

    def _derive(self, purpose: bytes, kid: str) -> bytes:
        return _derived(self._party, purpose, kid, self._binding)

    def _verified(self, raw: bytes, mac: bytes) -> Hello:
        party = self._party
        try:
            hello = _hello_decoder.decode(raw)
        except ValueError as error:  # msgspec's errors and UnicodeDecodeError are both ValueErrors.
            raise UnauthenticatedPeerError("its hello cannot be read") from error
        if hello.kid not in party.secret.kids:
            raise UnauthenticatedPeerError("its key is not in this node's secret file")
        if not hmac.compare_digest(mac, keyed_mac(self._derive(_HELLO, hello.kid), raw)):
            raise UnauthenticatedPeerError("its hello is not authentic")
        addressed = (hello.version, hello.cluster, hello.receiver) == (_VERSION, party.cluster, party.node_id)
        if not addressed or hello.introduction.member_id == party.node_id:
            raise UnauthenticatedPeerError("its hello is addressed to another node")
        return hello

    @property
    def arriving_bytes(self) -> int:
        """How much of an incomplete frame has arrived."""
        return len(self._buffer) - self._read_bytes

    def frames(self) -> Iterator[bytes]:
        """Yield the payloads of the complete frames in order. The first frame is empty and authenticates the sender. Raises LinkError."""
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
