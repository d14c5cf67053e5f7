"""The asyncio protocols for both ends of a peer link. The wire protocol is in `node.transport.handshake`."""

from __future__ import annotations

import asyncio
import logging
import secrets
from collections.abc import Callable
from hashlib import sha256
from typing import Protocol, cast

from deskraft.node.raft.membership import Introduction, Verdict
from deskraft.node.transport.handshake import (
    NONCE_BYTES,
    Dialler,
    LinkError,
    Listener,
    Party,
    UnauthenticatedPeerError,
)

log = logging.getLogger("deskraft.peers")

HANDSHAKE_SECONDS = 2.0  # for that of TLS, and for our own
MAX_UNSENT_BYTES = 32 << 20  # beyond it: the link is closed and redialled


class _Seal:
    """A link's TLS details: the certificate of the other end (DER), and the `binding` of our own handshake. Both are b"" in clear."""

    def __init__(self, transport: asyncio.BaseTransport, *, dialled: bool) -> None:
        self.certificate = self.binding = b""
        tls = transport.get_extra_info("ssl_object")
        if tls is not None:
            self.certificate = tls.getpeercert(binary_form=True)
            ends = [tls.context.shown, sha256(self.certificate).digest()]  # a `certificates.Context`
            self.binding = b"".join(reversed(ends) if dialled else ends)  # the listener's first


class LinkOwner(Protocol):
    """Owns the links and receives their callbacks."""

    @property
    def party(self) -> Party: ...
    @property
    def on_frame(self) -> Callable[[str, bytes], None]: ...

    def may_be(self, introduction: Introduction, certificate: bytes) -> bool: ...
    def dialled_up(self, peer_id: str, link: DialledLink, verdict: Verdict) -> None: ...
    def dialled_refused(self, peer_id: str, verdict: Verdict) -> None: ...
    def dialled_down(self, peer_id: str, link: DialledLink) -> None: ...
    def handshake_started(self, link: AcceptedLink) -> None: ...
    def handshake_refused(self) -> None: ...
    def note_refusal(self, introduction: Introduction, verdict: Verdict) -> None: ...
    def accepted_up(self, peer_id: str, link: AcceptedLink) -> None: ...
    def accepted_down(self, link: AcceptedLink) -> None: ...


class DialledLink(asyncio.Protocol):
    """The sending end of a link."""

    _end: Dialler  # from the beginning of the connection, which may be one of TLS

    def __init__(self, owner: LinkOwner, peer_id: str) -> None:
        self._owner = owner
        self._peer_id = peer_id
        self._unsent: list[bytes] = []
        self.up = False  # whether frames can be sent
        self.sealed = False  # by TLS
        self.transport: asyncio.Transport | None = None
        self.closed: asyncio.Future[None] = asyncio.get_running_loop().create_future()

    @property
    def verdict(self) -> Verdict | None:
        """The listener's verdict, once authenticated."""
        return self._end.verdict

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self.transport = cast(asyncio.Transport, transport)  # uvloop's is one in all but name
        seal = _Seal(transport, dialled=True)
        self.sealed = seal.binding != b""
        self._end = Dialler(self._owner.party, self._peer_id, secrets.token_bytes(NONCE_BYTES), seal.binding)
        self.transport.write(self._end.opening())

    def data_received(self, data: bytes) -> None:
        assert self.transport is not None
        if self.transport.is_closing():
            return
        try:
            reply = self._end.received(data)
        except LinkError as error:
            self._abort(str(error))
            return
        verdict = self._end.verdict
        if verdict is None:
            return
        if verdict.code:
            self.transport.abort()
            self._owner.dialled_refused(self._peer_id, verdict)
            return
        self.transport.write(reply)
        self.up = True
        self._owner.dialled_up(self._peer_id, self, verdict)

    def send(self, payload: bytes) -> None:
        """Add one frame to what `flush` writes."""
        self._unsent += self._end.frame(payload)

    def flush(self) -> None:
        """Write the frames at once; an overflowing link is broken instead of holding ever more."""
        assert self.transport is not None
        unsent, self._unsent = self._unsent, []
        if self.transport.is_closing():
            return  # `connection_lost` follows; uvloop raises at a write to a closed transport
        self.transport.write(b"".join(unsent))
        if self.transport.get_write_buffer_size() > MAX_UNSENT_BYTES:
            self._abort("it is not reading the data sent to it")

    def _abort(self, why: str) -> None:
        log.warning("link to %s closed: %s", self._peer_id, why)
        self.abort()

    def abort(self) -> None:
        """Close at once."""
        if self.transport is not None:
            self.transport.abort()

    def abandon(self) -> None:
        """Close a link whose `create_connection` failed or was cancelled.

        It may be up already. uvloop then closes the transport without calling `connection_lost`.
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

    _end: Listener  # as above

    def __init__(self, owner: LinkOwner) -> None:
        self._owner = owner
        self._certificate = b""
        self.sealed = False  # by TLS
        self.peer_id: str | None = None  # once it has proven who it is
        self.transport: asyncio.Transport | None = None

    @property
    def introduction(self) -> Introduction:
        """The introduction of the admitted peer."""
        assert self._end.introduction is not None
        return self._end.introduction

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self.transport = cast(asyncio.Transport, transport)  # uvloop's is one in all but name
        seal = _Seal(transport, dialled=False)
        self._certificate, self.sealed = seal.certificate, seal.binding != b""
        self._end = Listener(self._owner.party, secrets.token_bytes(NONCE_BYTES), seal.binding)
        self._owner.handshake_started(self)
        self._timer = asyncio.get_running_loop().call_later(HANDSHAKE_SECONDS, self.transport.abort)

    def data_received(self, data: bytes) -> None:
        assert self.transport is not None
        if self.transport.is_closing():
            return
        try:
            if answer := self._end.received(data):
                self._respond(answer)
            self._read_frames()
        except UnauthenticatedPeerError:
            self._owner.handshake_refused()
            self.transport.abort()
        except LinkError as error:
            self.close(str(error))

    def _respond(self, answer: bytes) -> None:
        assert self.transport is not None
        assert self._end.verdict is not None
        if self.sealed and not self._owner.may_be(self.introduction, self._certificate):
            self.transport.abort()  # without an answer: it may fall back to plaintext, where that is allowed
            return
        self.transport.write(answer)
        if self._end.verdict.code:
            self._owner.note_refusal(self.introduction, self._end.verdict)
            self.transport.close()  # the answer still goes out; the timer bounds how long that may take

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
        """Break the link and say why in the log."""
        assert self.transport is not None
        log.warning("link from %s closed: %s", self.peer_id or "an unidentified peer", why)
        self.transport.abort()

    def connection_lost(self, exc: Exception | None) -> None:
        self._timer.cancel()
        self._owner.accepted_down(self)
