"""Resolves host names so that a name that gets no answer delays no other name, and no exit.

The system's `getaddrinfo` blocks for ten seconds or more if a name server is silent, and cannot be cancelled. asyncio and uvloop
call it in small shared pools, which abandoned look-ups fill. Here each call has a daemon thread of its own.
"""

import asyncio
import errno
import socket
from collections.abc import Sequence
from dataclasses import dataclass
from functools import partial
from ipaddress import ip_address
from typing import Any, NamedTuple

from aiohttp.abc import AbstractResolver, ResolveResult

from deskraft.daemon_threads import on_daemon_thread

# A new caller repeats a look-up that has been unanswered for this long, because the name may have returned meanwhile.
REPEAT_SECONDS = 1.0
MAX_THREADS_PER_NAME = (
    32  # An unanswered look-up is not repeated beyond this. Further callers wait for its result.
)

AddressInfo = tuple[socket.AddressFamily, socket.SocketKind, int, str, Any]


class Query(NamedTuple):
    """The arguments of `socket.getaddrinfo`."""

    host: str | None
    port: int | None
    family: int = socket.AF_UNSPEC
    type: int = socket.SOCK_STREAM
    proto: int = 0
    flags: int = 0


@dataclass
class _LookUp:
    result: asyncio.Future[Sequence[AddressInfo]]
    threads: int = 0
    repeat_at: float = 0.0


class Resolver(AbstractResolver):
    """Resolves names on one event loop, also for aiohttp. Concurrent callers share the look-up of a name. Nothing is cached."""

    def __init__(self) -> None:
        self._unanswered: dict[Query, _LookUp] = {}

    def start(self, query: Query) -> asyncio.Future[Sequence[AddressInfo]]:
        """Start or join a look-up. The caller must not cancel the returned future, because other callers share it."""
        loop = asyncio.get_running_loop()
        look_up = self._unanswered.setdefault(query, _LookUp(loop.create_future()))
        if loop.time() >= look_up.repeat_at and look_up.threads < MAX_THREADS_PER_NAME:
            call = on_daemon_thread(lambda: socket.getaddrinfo(*query))
            call.add_done_callback(partial(self._finish, query, look_up))
            look_up.threads += 1
            look_up.repeat_at = loop.time() + REPEAT_SECONDS
        return look_up.result

    def _finish(self, query: Query, look_up: _LookUp, call: asyncio.Future[Any]) -> None:
        error = call.exception()
        if look_up.result.done():
            return
        del self._unanswered[query]
        if error is None:
            look_up.result.set_result(call.result())
        else:
            look_up.result.set_exception(error)
            look_up.result.exception()  # Otherwise asyncio logs the error if all callers have given up.

    async def look_up(self, query: Query) -> Sequence[AddressInfo]:
        """Return the result of `socket.getaddrinfo`. Raises OSError, or UnicodeError for an invalid name."""
        result = self.start(query)
        await asyncio.wait([result])  # Cancelling `wait` leaves the shared future alone.
        return result.result()

    async def resolve(
        self, host: str, port: int = 0, family: socket.AddressFamily = socket.AF_INET
    ) -> list[ResolveResult]:
        """Return the host's addresses in aiohttp's format."""
        # With AI_ADDRCONFIG, Windows finds no localhost while it has no network.
        flags = 0 if host == "localhost" else socket.AI_ADDRCONFIG
        numeric = socket.AI_NUMERICHOST | socket.AI_NUMERICSERV
        return [
            ResolveResult(
                hostname=host, host=ip_of(address), port=port, family=ip_family, proto=proto, flags=numeric
            )
            for ip_family, _, proto, _, address in await self.look_up(Query(host, port, family, flags=flags))
        ]

    async def close(self) -> None:
        """Do nothing: the threads end by themselves."""


def listening_addresses(infos: Sequence[AddressInfo]) -> Sequence[AddressInfo]:
    """Return a host's addresses without the IPv6 addresses that this machine lacks.

    `localhost` resolves to ::1 even if IPv6 is switched off.
    If no address would remain, all are returned, so that the caller reports the system's error.
    """
    return [info for info in infos if not _is_missing_ipv6(info[4])] or infos


def _is_missing_ipv6(socket_address: tuple[Any, ...]) -> bool:
    ip, _, *scope = socket_address
    if ":" not in ip:
        return False
    try:
        with socket.socket(socket.AF_INET6) as probe:
            probe.bind((ip, 0, *scope))
    except OSError as error:
        return error.errno in (errno.EADDRNOTAVAIL, errno.EAFNOSUPPORT)
    return False


def ip_of(socket_address: tuple[Any, ...]) -> str:
    """Return the IP address of a socket address, with the interface if it is a link-local IPv6 address."""
    match socket_address:
        case (address, _, _, interface) if interface:
            return f"{address}%{interface}"
    return str(socket_address[0])


def is_ip(host: str) -> bool:
    """Return whether the host is an IP address, which needs no look-up."""
    try:
        ip_address(host)
    except ValueError:
        return False
    return True
