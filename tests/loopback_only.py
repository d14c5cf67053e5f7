"""A pytest plugin that keeps the test process on this machine, even if one of the product's address checks is broken.

An audit hook (PEP 578) runs before each call of the `socket` module. It refuses a connection or datagram to an address outside
loopback, and fails the test even if the product handles the error. It also answers name lookups with "unknown name", so that no
query reaches a name server.

The hook does not see other processes or uvloop's sockets. Tests therefore give a running node only loopback addresses.
"""

import errno
import ipaddress
import socket
import sys
from collections.abc import Iterator
from typing import Any

import pytest

SEND_EVENTS = {"socket.connect", "socket.sendto", "socket.sendmsg"}
LOOKUP_EVENTS = {"socket.getaddrinfo", "socket.gethostbyname"}

refused_hosts: list[str] = []


def pytest_configure() -> None:
    sys.addaudithook(_audit)


@pytest.fixture(autouse=True)
def _fail_after_refused_connection() -> Iterator[None]:
    yield
    hosts = refused_hosts.copy()
    refused_hosts.clear()
    if hosts:
        pytest.fail(f"the test tried to reach {', '.join(hosts)}; use a server on loopback")


def is_loopback(host: str) -> bool:
    """Return whether the name or address is on the loopback interface."""
    address = _parse_address(host)
    if address is None:
        return host == "localhost"
    return address.is_loopback


def _parse_address(host: str) -> ipaddress.IPv4Address | ipaddress.IPv6Address | None:
    try:
        address = ipaddress.ip_address(host)
    except ValueError:
        return None
    return getattr(address, "ipv4_mapped", None) or address


def _audit(event: str, arguments: tuple[Any, ...]) -> None:
    if event in SEND_EVENTS:
        _check_destination(*arguments)
    elif event in LOOKUP_EVENTS:
        _check_lookup(arguments[0])
    elif event == "socket.gethostbyaddr" and not is_loopback(arguments[0]):
        raise socket.herror(f"tests do not look up {arguments[0]}")


def _check_destination(sender: socket.socket, destination: Any) -> None:
    if destination is None or sender.family not in (socket.AF_INET, socket.AF_INET6):
        return
    host = destination[0]
    if not is_loopback(host):
        refused_hosts.append(host)
        raise OSError(errno.ENETUNREACH, f"tests may not reach {host}")


def _check_lookup(host: str | bytes | None) -> None:
    if isinstance(host, bytes):
        host = host.decode()
    if host and _parse_address(host) is None and not is_loopback(host):
        raise socket.gaierror(socket.EAI_NONAME, f"tests do not look up {host}")
