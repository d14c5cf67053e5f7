"""Runs the relay (`deskraft.demo_relay`), hides the demo's nodes behind it, and cuts their links."""

import socket
import subprocess
import sys
import time
from collections.abc import Iterable
from contextlib import suppress

import msgspec

from deskraft.demo.processes import LaunchError, log_progress
from deskraft.demo_relay import HOST, Address, Layout, Route
from deskraft.node.config.cluster_file import Config, NodeAddress, joined

# A node listens here at its usual port, so the demo needs no further ports. `::1` would not do, because
# nodes also dial the source address of a peer's link, and would thus bypass the relay.
PRIVATE_HOST = "127.0.0.2"
ANSWER_SECONDS = 15.0  # A relay that is silent for this long is replaced.
RETRY_SECONDS = 5.0  # The pause after a failed attempt to restart the relay.
RELAY_COMMAND = (sys.executable, "-P", "-m", "deskraft.demo_relay")


class RelayProcess:
    """One run of the relay. It has its own process and session, so that Ctrl-Z in the demo stalls no link."""

    def __init__(self) -> None:
        ours, theirs = socket.socketpair()
        with ours, theirs:
            self.process = subprocess.Popen(RELAY_COMMAND, stdin=theirs.fileno(), start_new_session=True)  # noqa: S603
            ours.settimeout(ANSWER_SECONDS)
            self._channel = ours.makefile("rwb")

    def send(self, layout: Layout) -> list[str]:
        """Have the relay apply a layout, and return its answer. Raises OSError."""
        self._channel.write(msgspec.json.encode(layout) + b"\n")
        self._channel.flush()
        if not (answer := self._channel.readline()):
            raise ConnectionError("it has ended")
        return msgspec.json.decode(answer, type=list[str])

    def close(self) -> None:
        """End the process, which keeps no state of its own."""
        self.process.kill()
        self.process.wait()
        with suppress(OSError):
            self._channel.close()


class Network:
    """The links between the demo's nodes. `obstacle` says why they do not pass the relay, or is empty."""

    def __init__(self, config: Config) -> None:
        self.layout = Layout()
        self.obstacle = _obstacle_in(config)
        self._relay: RelayProcess | None = None
        self._retry_at = 0.0
        if not self.obstacle:
            try:
                self._send()
            except LaunchError as error:
                self.obstacle = str(error)
                log_progress(f"{error}; the demo runs without it, so cut and lag will refuse")

    def hide(self, node_id: str, address: NodeAddress) -> list[str]:
        """Put the relay in front of a node that is about to start, and return the node's options for that."""
        if self.obstacle:
            return []
        if node_id not in self.layout.routes:
            self.layout.routes[node_id] = Route(address.raft_port, _private_address(address.raft_port))
            self._send_or_report()
        return ["--bind-raft", joined(*self.layout.routes[node_id].private)]

    def forget(self, node_id: str) -> None:
        """Free the Raft port of a node that has left the cluster."""
        self.layout.sides.pop(node_id, None)
        if self.layout.routes.pop(node_id, None):
            self._send_or_report()

    def bypassed(self) -> list[str]:
        """Return the demo's nodes whose links cannot be cut. Raise `LaunchError` if no link can be cut."""
        if self.obstacle:
            raise LaunchError(f"the demo cannot cut links, because {self.obstacle}")
        return self._send()

    def cut(self, node_ids: Iterable[str]) -> None:
        """Separate these nodes from all others. Earlier cuts between the others stay."""
        side = max(self.layout.sides.values(), default=0) + 1
        self.layout.sides |= dict.fromkeys(node_ids, side)
        self._send()

    def mend(self) -> None:
        """End all cuts."""
        if self.layout.sides:
            self.layout.sides.clear()
            self._send_or_report()

    def check(self) -> None:
        """Restart the relay if it has ended, and end the cuts if a node has come back without the relay."""
        if self.obstacle or time.monotonic() < self._retry_at:
            return
        is_running = self._relay is not None and self._relay.process.poll() is None
        if is_running and not self.layout.sides:
            return
        if (bypassed := self._send_or_report()) and self.layout.sides:
            self.mend()
            log_progress(f"the cut has ended, because the relay cannot cut the links of {bypassed[0]}")

    def close(self) -> None:
        """End the relay."""
        if self._relay is not None:
            self._relay.close()
            self._relay = None

    def _send_or_report(self) -> list[str]:
        try:
            return self._send()
        except LaunchError as error:
            log_progress(f"{error}; the nodes cannot reach each other until it does")
            self._retry_at = time.monotonic() + RETRY_SECONDS
            return []

    def _send(self) -> list[str]:
        """Send the layout to the relay, or else to a new one. Raise `LaunchError` if none starts."""
        if self._relay is not None:
            with suppress(OSError):
                return self._relay.send(self.layout)
            log_progress("the relay between the nodes has ended; restarting it")
            self.close()
        try:
            self._relay = RelayProcess()
            return self._relay.send(self.layout)
        except OSError as error:
            self.close()
            raise LaunchError(f"the relay between the nodes does not start ({error})") from None


def _obstacle_in(config: Config) -> str:
    if config.peer_tls is not None:
        return "peer_tls hides which node sends on a link"
    for node_id, address in config.nodes.items():
        if {(address.raft_host, address.raft_port), address.listens_raft} != {(HOST, address.raft_port)}:
            return f"{node_id} does not listen for the other nodes at a Raft address of {HOST}"
    return ""


def _private_address(port: int) -> Address:
    """Return the same port of `PRIVATE_HOST` if that works. macOS lacks it, and gets a spare port."""
    address = (PRIVATE_HOST, port)
    with suppress(OSError), socket.create_server(address), socket.create_connection(address, 1, (HOST, 0)):
        return address
    with socket.create_server((HOST, 0)) as spare:
        return HOST, spare.getsockname()[1]
