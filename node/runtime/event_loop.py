"""The node's event loop: uvloop, with all host names resolved by `deskraft.name_resolution`.

libuv resolves at most two names at a time, and waits for them at exit. Replacing the loop's methods also covers the libraries that
take no resolver, such as the SMTP and NATS clients.
"""

import ssl
from collections.abc import Awaitable, Callable, Sequence
from typing import TYPE_CHECKING, Any

from deskraft.name_resolution import AddressInfo, Query, Resolver, ip_of, is_ip, listening_addresses

if TYPE_CHECKING:
    from asyncio import SelectorEventLoop as Loop
else:
    try:
        from uvloop import Loop
    except ImportError:
        from asyncio import SelectorEventLoop as Loop


class NodeLoop(Loop):
    """An event loop whose look-ups share no thread pool."""

    def __init__(self) -> None:
        super().__init__()
        self._resolver = Resolver()

    async def getaddrinfo(self, host: Any, port: Any, *, type: int = 0, **options: int) -> Any:  # noqa: A002 - asyncio's name
        """Look up the host, like `socket.getaddrinfo`."""
        if host is None or is_ip(host):
            return await super().getaddrinfo(host, port, type=type, **options)
        return await self._resolver.look_up(Query(host, port, type=type, **options))

    async def create_connection(
        self, protocol_factory: Any, host: Any = None, port: Any = None, **options: Any
    ) -> Any:
        """Resolve the host and connect. uvloop's own method does not call `getaddrinfo`."""
        connect = super().create_connection
        if host is None or is_ip(host):
            return await connect(protocol_factory, host, port, **options)
        if options.get("ssl") and options.get("server_hostname") is None:
            options["server_hostname"] = host
        ips = _ips_of(await self._resolver.look_up(Query(host, None)))
        return await connect_to_any(ips, lambda ip: connect(protocol_factory, ip, port, **options))

    async def create_server(
        self, protocol_factory: Any, host: Any = None, port: Any = None, **options: Any
    ) -> Any:
        """Resolve the host, and listen on its `listening_addresses`."""
        if host and not is_ip(host):
            host = _ips_of(listening_addresses(await self._resolver.look_up(Query(host, None))))
        return await super().create_server(protocol_factory, host, port, **options)


def _ips_of(infos: Sequence[AddressInfo]) -> list[str]:
    return list(dict.fromkeys(ip_of(address) for *_, address in infos))


async def connect_to_any[T](ips: Sequence[str], connect: Callable[[str], Awaitable[T]]) -> T:
    """Connect to the first of a host's addresses that can be reached. Raises the last address's error if none can."""
    for ip in ips[:-1]:
        try:
            return await connect(ip)
        except ssl.SSLError, ConnectionResetError, ConnectionAbortedError:
            raise  # The host was reached, and the TLS handshake failed.
        except OSError:
            continue
    return await connect(ips[-1])
