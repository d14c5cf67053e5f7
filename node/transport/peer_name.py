"""Looks up a peer's host name in the background, because a node may return at a new address.

A failed look-up erases nothing. The name server may have died with another host, and the C library reports that as an unknown
name if another source follows `dns` in nsswitch.conf.
"""

import asyncio
import logging
from collections.abc import Sequence

from deskraft.name_resolution import AddressInfo, Query, Resolver, ip_of, is_ip

LOOK_UP_EVERY_SECONDS = 1.0  # The interval between look-ups of a peer's name while its link is down.

log = logging.getLogger("deskraft.peers")


class PeerName:
    """A peer's host name, and the addresses that it last resolved to."""

    def __init__(self, peer_id: str, host: str) -> None:
        self._peer_id = peer_id
        self._host = host
        self._resolver = Resolver()
        self._look_up: asyncio.Future[Sequence[AddressInfo]] | None = None
        self._look_up_at = 0.0
        self._ips: list[str] = []
        self.is_failing = False  # True if the last look-up has failed.

    def ips(self) -> list[str]:
        """Return the addresses of the last successful look-up, if any, and start the next look-up if it is due."""
        if is_ip(self._host):
            return [self._host]
        now = asyncio.get_running_loop().time()
        if now >= self._look_up_at:
            self._look_up_at = now + LOOK_UP_EVERY_SECONDS
            self._start_look_up()
        return self._ips

    def _start_look_up(self) -> None:
        look_up = self._resolver.start(Query(self._host, None))
        if look_up is not self._look_up:
            self._look_up = look_up
            look_up.add_done_callback(self._record)

    def _record(self, look_up: asyncio.Future[Sequence[AddressInfo]]) -> None:
        error = look_up.exception()
        if error is None:
            self._ips = [ip_of(address) for *_, address in look_up.result()]
        elif not self.is_failing:
            log.warning("the name of %s (%s) does not resolve: %s", self._peer_id, self._host, error)
        self.is_failing = error is not None
