"""A node's addresses as an operator types them, in `init --host`, `cluster add` and `cluster move`."""

import re
from collections.abc import Sequence
from itertools import count
lazy import ipaddress

import click

from deskraft.client.cli import context
from deskraft.client.models import Member

RAFT_PORT, API_PORT = 7001, 8001
_HOST_WITH_PORTS = re.compile(r"(\[.+\]|[^:]+):([0-9]{1,9})(?::([0-9]{1,9}))?")


def split_host(text: str) -> tuple[str, str | None, str | None]:
    """Split `HOST[:API_PORT[:RAFT_PORT]]`. Exit with status 2 if it has another form."""
    match = _HOST_WITH_PORTS.fullmatch(text)
    if match is None and (text.count(":") == 1 or "/" in text):
        context.fail(f"--host {text}: HOST, HOST:API_PORT or HOST:API_PORT:RAFT_PORT expected")
    host, api_port, raft_port = match.groups() if match else (text, None, None)
    return host.strip("[]"), api_port, raft_port


# Adds `--host`, `--raft` and `--api` to a command.
with_address_options = context.stacked(
    click.option(
        "--host",
        metavar="HOST[:API_PORT[:RAFT_PORT]]",
        help=f"The node's host, as in deskraft init. [default ports: {API_PORT} and {RAFT_PORT}]",
    ),
    click.option(
        "--raft", metavar="HOST[:PORT]", help="The address for the other nodes, if it is not that of --host."
    ),
    click.option(
        "--api", metavar="HOST[:PORT]", help="The address for clients, if it is not that of --host."
    ),
)


class TypedAddresses:
    """The values of the options of `with_address_options`. Raises `click.UsageError` if an address is missing."""

    def __init__(self, host: str | None, raft: str | None, api: str | None) -> None:
        if host:
            name, api_port, raft_port = split_host(host)
            raft = raft or (_joined(name, raft_port) if raft_port else name)
            api = api or _joined(name, api_port or API_PORT)
        if raft is None or api is None:
            raise click.UsageError("give --host, or both --raft and --api")
        self._raft = raft
        self.lacks_raft_port = _is_bare(raft)
        self.api = _joined(api, API_PORT) if _is_bare(api) else api

    def raft(self, node_id: str, members: Sequence[Member]) -> str:
        """Return the Raft address. Its default port is the node's present one on that host, or else the first that no node has."""
        if not self.lacks_raft_port:
            return self._raft
        for member in members:
            if member.id == node_id and split_host(member.raft)[0] == self._raft.strip("[]"):
                return member.raft
        taken = {member.raft for member in members}
        candidates = (_joined(self._raft, port) for port in count(RAFT_PORT))
        return next(address for address in candidates if address not in taken)


def _is_bare(address: str) -> bool:
    """Return whether the address is a host without a port."""
    try:
        ipaddress.ip_address(address.strip("[]"))
    except ValueError:
        return ":" not in address
    return True


def _joined(host: str, port: int | str) -> str:
    return f"[{host.strip('[]')}]:{port}" if ":" in host else f"{host}:{port}"
