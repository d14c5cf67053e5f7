"""The IP addresses at which a peer is dialled.

Every dial looks the name up, because a node may return at a new address. But the name server may have died with another host, so
a dial does not depend on it. An outdated address is harmless, because the handshake authenticates the peer.
"""

from __future__ import annotations

import asyncio
import logging
import socket
from collections.abc import Sequence

from deskraft.name_resolution import AddressInfo, Query, Resolver, ip_of, is_ip

LOOK_UP_SECONDS = (
    0.25  # How long a dial waits for the look-up of a peer's name. A later answer serves the next dial.
)

log = logging.getLogger("deskraft.peers")


class PeerName:
    """A peer's host name, and the addresses that it last resolved to."""

    def __init__(self, peer_id: str, host: str) -> None:
        self._peer_id = peer_id
        self._host = host
        self._resolver = Resolver()
        self._look_up: asyncio.Future[Sequence[AddressInfo]] | None = None
        self._ips: list[str] = []
        self._is_failure_logged = False

    async def ips(self) -> list[str]:
        """Return the newest known addresses within LOOK_UP_SECONDS. The list may be empty."""
        if is_ip(self._host):
            return [self._host]
        look_up = self._resolver.start(Query(self._host, None))
        if look_up is not self._look_up:
            self._look_up = look_up
            look_up.add_done_callback(self._record)
        await asyncio.wait([look_up], timeout=LOOK_UP_SECONDS)
        return self._ips

    def _record(self, look_up: asyncio.Future[Sequence[AddressInfo]]) -> None:
        error = look_up.exception()
        if error is None:
            self._ips = [ip_of(address) for *_, address in look_up.result()]
            self._is_failure_logged = False
            return
        if isinstance(error, socket.gaierror) and error.errno != socket.EAI_AGAIN:
            self._ips = []  # The name server has answered that the name has no address.
        if not self._is_failure_logged:
            self._is_failure_logged = True
            log.warning("the name of %s (%s) does not resolve: %s", self._peer_id, self._host, error)
