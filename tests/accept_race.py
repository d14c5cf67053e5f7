"""A pytest plugin that closes a connection if its asyncio server has closed since accepting it.

asyncio creates a connection's transport one iteration of the event loop after the accept. If the server closes in between, it
leaks the transport and the socket (https://github.com/python/cpython/issues/109564). Their warnings would then fail whichever
later test collects the garbage. Browsers and node processes connect at any time, so a test cannot avoid that moment.
"""

import asyncio
import socket
from asyncio.selector_events import BaseSelectorEventLoop
from typing import Any

_create_transport = BaseSelectorEventLoop._accept_connection2


def pytest_configure() -> None:
    BaseSelectorEventLoop._accept_connection2 = _create_transport_unless_closed


async def _create_transport_unless_closed(
    loop: BaseSelectorEventLoop,
    make_protocol: Any,
    connection: socket.socket,
    extra: Any,
    ssl_context: Any,
    server: asyncio.Server,
    *args: Any,
    **kwargs: Any,
) -> None:
    if server.is_serving():
        await _create_transport(loop, make_protocol, connection, extra, ssl_context, server, *args, **kwargs)
    else:
        connection.close()
