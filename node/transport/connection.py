"""The asyncio protocols for both ends of a peer link. The wire protocol is in `node.transport.handshake`."""

import asyncio
import logging
import secrets
from collections.abc import Callable
from hashlib import sha256
from typing import Protocol, cast

from deskraft.node.raft.membership import AdmissionDecision, Introduction
from deskraft.node.transport.handshake import (
    NONCE_BYTES,
    Dialler,
    LinkError,
    Listener,
    Party,
    UnauthenticatedPeerError,
)

log = logging.getLogger("deskraft.peers")

HANDSHAKE_SECONDS = 2.0  # Timeout of the TLS handshake, and of the peer handshake that follows it.
MAX_UNSENT_BYTES = 32 << 20  # A link with more unsent data than this is closed and redialled.


class _Seal:
    """A link's TLS details: the peer's certificate (DER), and the channel `binding` for the peer handshake. Both are b"" without TLS."""

    def __init__(self, transport: asyncio.BaseTransport, *, dialled: bool) -> None:
        self.certificate = self.binding = b""
        tls = transport.get_extra_info("ssl_object")
        if tls is not None:
            self.certificate = tls.getpeercert(binary_form=True)
            # `tls.context` is a `certificates.Context`.
            ends = [tls.context.shown, sha256(self.certificate).digest()]
            # The listener's fingerprint comes first on both ends.
            self.binding = b"".join(reversed(ends) if dialled else ends)


class LinkOwner(Protocol):
    """Owns the links and receives their callbacks."""

    @property
    def party(self) -> Party: ...
    @property
    def on_frame(self) -> Callable[[str, bytes], None]: ...
    @property
    def on_bytes(self) -> Callable[[str, int, bool], None]: ...

    def hears(self, peer_id: str) -> bool: ...
    def outbound(self, peer_id: str) -> DialledLink | None: ...
    def may_be(self, introduction: Introduction, certificate: bytes) -> bool: ...
    def dialled_up(self, peer_id: str, link: DialledLink, verdict: AdmissionDecision) -> None: ...
    def dialled_refused(self, peer_id: str, verdict: AdmissionDecision) -> None: ...
    def dialled_down(self, peer_id: str, link: DialledLink) -> None: ...
    def handshake_started(self, link: AcceptedLink) -> None: ...
    def handshake_refused(self, why: str) -> None: ...
    def note_refusal(self, introduction: Introduction, verdict: AdmissionDecision) -> None: ...
    def accepted_up(self, peer_id: str, link: AcceptedLink) -> None: ...
    def accepted_down(self, link: AcceptedLink) -> None: ...


class DialledLink(asyncio.Protocol):
    """The sending end of a link."""

    _end: Dialler  # Set in `connection_made`, once the TLS details are known.

    def __init__(self, owner: LinkOwner, peer_id: str) -> None:
        self._owner = owner
        self._peer_id = peer_id
        self._unsent: list[bytes] = []
        self.up = False  # True while frames can be sent.
        self.sealed = False  # True if the link uses TLS.
        self.transport: asyncio.Transport | None = None
        self.closed: asyncio.Future[None] = asyncio.get_running_loop().create_future()

    @property
    def verdict(self) -> AdmissionDecision | None:
        """The listener's admission decision; None until its authenticated response has arrived."""
        return self._end.verdict

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        # uvloop's transport has the same interface but is not a subclass.
        self.transport = cast(asyncio.Transport, transport)
        seal = _Seal(transport, dialled=True)
        self.sealed = seal.binding != b""
        nonce = secrets.token_bytes(NONCE_BYTES)
        hears_listener = self._owner.hears(self._peer_id)
        self._end = Dialler(self._owner.party, self._peer_id, nonce, seal.binding, hears_listener)
        self.transport.write(self._end.opening())

    def data_received(self, data: bytes) -> None:
        assert self.transport is not None
        if self.transport.is_closing():
            return
        try:
            reply = self._end.received(data)
        except LinkError as error:
            self.close(str(error))
            return
        verdict = self._end.verdict
        if verdict is None:
            return
        if self._owner.outbound(self._peer_id) is not None:
            # Another address was faster. The first frame is withheld, because it would make the listener close that link.
            self.transport.abort()
            return
        if verdict.code:
            self.transport.abort()
            self._owner.dialled_refused(self._peer_id, verdict)
            return
        self.transport.write(reply)
        self.up = True
        self._owner.dialled_up(self._peer_id, self, verdict)

    def send(self, payload: bytes) -> None:
        """Buffer one frame until the next `flush`."""
        self._unsent += self._end.frame(payload)

    def flush(self) -> None:
        """Write the buffered frames in one call. Close the link if its unsent data exceeds MAX_UNSENT_BYTES."""
        assert self.transport is not None
        unsent, self._unsent = self._unsent, []
        if self.transport.is_closing():
            return  # uvloop raises on a write to a closed transport. `connection_lost` will be called next.
        self.transport.write(b"".join(unsent))
        if self.transport.get_write_buffer_size() > MAX_UNSENT_BYTES:
            self.close("it is not reading the data sent to it")

    def close(self, why: str) -> None:
        """Abort the connection and log the reason."""
        log.warning("link to %s closed: %s", self._peer_id, why)
        self.abort()

    def abort(self) -> None:
        """Close the connection immediately, discarding unsent data."""
        if self.transport is not None:
            self.transport.abort()

    def abandon(self) -> None:
        """Close a link whose `create_connection` failed or was cancelled.

        The link may already be up. In that case uvloop closes the transport without calling `connection_lost`.
        """
        self.abort()
        self.connection_lost(None)

    def connection_lost(self, exc: Exception | None) -> None:
        if not self.closed.done():
            self.closed.set_result(None)
        if self.up:
            self.up = False
            self._owner.dialled_down(self._peer_id, self)


class AcceptedLink(asyncio.Protocol):
    """The receiving end of a link."""

    _end: Listener  # Set in `connection_made`, once the TLS details are known.

    def __init__(self, owner: LinkOwner) -> None:
        self._owner = owner
        self._certificate = b""
        self._has_received = False
        self.sealed = False  # True if the link uses TLS.
        self.peer_id: str | None = None  # Set once the peer is authenticated.
        self.transport: asyncio.Transport | None = None

    @property
    def introduction(self) -> Introduction:
        """The introduction of the admitted peer."""
        assert self._end.introduction is not None
        return self._end.introduction

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        # uvloop's transport has the same interface but is not a subclass.
        self.transport = cast(asyncio.Transport, transport)
        seal = _Seal(transport, dialled=False)
        self._certificate, self.sealed = seal.certificate, seal.binding != b""
        self._end = Listener(self._owner.party, secrets.token_bytes(NONCE_BYTES), seal.binding)
        self._owner.handshake_started(self)
        self._timer = asyncio.get_running_loop().call_later(HANDSHAKE_SECONDS, self.transport.abort)

    def data_received(self, data: bytes) -> None:
        assert self.transport is not None
        if self.transport.is_closing():
            return
        self._has_received = True
        try:
            if response := self._end.received(data):
                self._respond(response)
            self._read_frames()
            if self.peer_id is not None:
                self._owner.on_bytes(self.peer_id, len(data), self.arriving_bytes > 0)
        except UnauthenticatedPeerError as error:
            self._owner.handshake_refused(str(error))
            self.transport.abort()
        except LinkError as error:
            self.close(str(error))

    @property
    def arriving_bytes(self) -> int:
        """How much of an incomplete frame has arrived."""
        return self._end.arriving_bytes

    def take_progress(self) -> bool:
        """Return whether any byte has arrived since the last call."""
        has_received = self._has_received
        self._has_received = False
        return has_received

    def _respond(self, answer: bytes) -> None:
        assert self.transport is not None
        assert self._end.verdict is not None
        if self.sealed and not self._owner.may_be(self.introduction, self._certificate):
            # Send no response, so that the dialler can fall back to plaintext where that is allowed.
            self.transport.abort()
            return
        self.transport.write(answer)
        if self._end.verdict.code:
            self._owner.note_refusal(self.introduction, self._end.verdict)
            # `close` still flushes the response; the handshake timer bounds how long that may take.
            self.transport.close()

    def _read_frames(self) -> None:
        assert self.transport is not None
        for payload in self._end.frames():
            if self.peer_id is not None:
                self._owner.on_frame(self.peer_id, payload)
            else:
                self.peer_id = self.introduction.member_id
                self._timer.cancel()
                self._owner.accepted_up(self.peer_id, self)
            if self.transport.is_closing():
                return

    def close(self, why: str) -> None:
        """Abort the connection and log the reason."""
        assert self.transport is not None
        log.warning("link from %s closed: %s", self.peer_id or "an unidentified peer", why)
        self.transport.abort()

    def connection_lost(self, exc: Exception | None) -> None:
        self._timer.cancel()
        self._owner.accepted_down(self)
