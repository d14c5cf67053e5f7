"""The command line's client, which remembers a cluster's nodes from one command to the next."""

import contextlib
from collections.abc import Sequence

from deskraft.client._async_client import Client
from deskraft.client.cli.credentials import Login, Logins, LoginsError
from deskraft.client.errors import DeskraftError
from deskraft.client.models import Cluster

REFRESH_SECONDS = 1.0  # The most that updating the list of nodes adds to a command.


class RememberingClient(Client):
    """A client that can use and update the list of nodes in the session file."""

    def fall_back_on(self, login: Login) -> None:
        """Try the nodes of a stored log-in after the given servers. See `NodeSelection` for what they must prove."""
        self._servers.remember(login.cluster, login.nodes)

    def stand_in(self, given: Sequence[str]) -> str | None:
        """Return the server that has responded instead of the given ones, or None if one of those has responded."""
        if any(url in self._caller.served_at for url in given):
            return None
        return self._last_server()

    async def refresh_nodes(self, logins: Logins, given: list[str]) -> None:
        """Ask for the current nodes, and store them. A failure is ignored, because the command itself is done."""
        with contextlib.suppress(DeskraftError, LoginsError):
            server = self._last_server()
            if server is None or logins.entry(given) is None:
                return
            cluster = self._learned(await self._caller.visit(server, REFRESH_SECONDS))
            if cluster.leader_id is not None:  # The list of a node without a leader may be old.
                logins.keep_nodes(given, cluster.cluster, usable_nodes(self, cluster), is_log_in=False)

    def _last_server(self) -> str | None:
        served_at = self._caller.served_at
        return max(served_at, key=served_at.__getitem__, default=None)


def usable_nodes(client: Client, cluster: Cluster) -> dict[str, str]:
    """Return the nodes' URLs by id, without those that the client has rejected, such as a remote node's loopback address."""
    return {node_id: url for node_id, url in client.member_urls(cluster).items() if url in client.servers}
