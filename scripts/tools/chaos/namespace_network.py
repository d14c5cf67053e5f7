"""A packet-level network for chaos runs: each member has its own network namespace on a shared bridge, and nft drops packets.

Unlike the proxies, this loses real packets, including acknowledgements. TCP then retransmits with exponential backoff, so a
connection does not recover immediately when a partition heals. A wire here is the flow of packets from one address to another,
filtered at the receiver.

Everything is inside the private namespace that `live_apart` creates for this process. The machine's own network is neither
changed nor reachable, and nothing remains after this process exits, even if it is killed.
"""

import ctypes
import os
import subprocess
import threading
from collections.abc import Iterator
from contextlib import contextmanager

from deskraft.proxied_wire import Impairment
from scripts.tools import system_programs
from scripts.tools.chaos.proxy_network import API, Network, Wire
from scripts.tools.cluster.cluster import ProcessCluster

CLONE_NEWNET = 0x4000_0000  # From linux/sched.h.
NET = "10.71.0"
HERE = f"{NET}.254"  # The address of the clients and the webhook receiver.
TOOL_SECONDS = 20.0
# After `break_connections`, TCP packets from the source are answered with a reset for this long.
RESET_MS = 100
# Burst allowance of a throttled wire. It must be large, because a packet between namespaces can be 64 KB.
BURST_BYTES = 1 << 17
RULES = f"""
table inet chaos {{
    set silent {{ type ipv4_addr; }}
    set broken {{ type ipv4_addr; flags timeout; timeout {RESET_MS}ms; }}
    chain impairment {{ }}
    chain arriving {{
        type filter hook input priority 0;
        ip saddr @silent drop
        meta l4proto tcp ip saddr @broken reject with tcp reset
        jump impairment
    }}
}}
"""
TRY = "ip link set lo up && ip link add chaos type bridge && nft add table inet chaos"


def missing() -> str:
    """Try to create a network namespace with a bridge and nft. Return the reason for a failure, or an empty string."""
    if lacking := [name for name in ("ip", "nft", "nsenter", "unshare") if not system_programs.path_of(name)]:
        return f"there is no {lacking[0]} (on Debian and Ubuntu: apt install iproute2 nftables util-linux)"
    tried = subprocess.run(
        ["unshare", "--net", "sh", "-c", TRY],
        env=system_programs.environment(),
        capture_output=True,
        text=True,
        timeout=TOOL_SECONDS,
        check=False,
    )
    return f"no network name space can be made here ({tried.stderr.strip()})" if tried.returncode else ""


def live_apart() -> None:
    """Move this process and its future children into a private network namespace. Call this before starting any threads."""
    if ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWNET):
        raise OSError(ctypes.get_errno(), "no network name space can be made")
    _tool("ip", "link", "set", "lo", "up")


class NetworkNamespace:
    """One member's network namespace, attached to the bridge with its own IP address."""

    def __init__(self, member: str, address: str) -> None:
        self.address = address
        self._file = _new_space()
        # Command prefix that runs a program inside this namespace.
        self.enter = (
            "nsenter",
            f"--net=/proc/{os.getpid()}/fd/{self._file}",
        )
        self._impairment: dict[str, Impairment] = {}
        port = f"to-{member}"
        _tool("ip", "link", "add", port, "type", "veth", "peer", "name", "eth0", "netns", self.enter[1][6:])
        _tool("ip", "link", "set", port, "master", "chaos", "up")
        _tool(*self.enter, "ip", "address", "add", f"{address}/24", "dev", "eth0")
        for device in ("lo", "eth0"):
            _tool(*self.enter, "ip", "link", "set", device, "up")
        self.rule(RULES)

    def rule(self, text: str) -> None:
        """Apply nft commands atomically inside this namespace."""
        _tool(*self.enter, "nft", "-f", "-", text=text)

    def impair(self, source: str, impairment: Impairment) -> None:
        """Set the packet loss and rate limit for packets that arrive from `source`."""
        self._impairment[source] = impairment
        lines = ["flush chain inet chaos impairment"]
        for address, each in self._impairment.items():
            begin = f"add rule inet chaos impairment ip saddr {address}"
            if each.loss:
                lines.append(f"{begin} numgen random mod 1000 < {round(each.loss * 1000)} drop")
            if each.bytes_per_second:
                rate = f"{round(each.bytes_per_second)} bytes/second burst {BURST_BYTES} bytes"
                lines.append(f"{begin} limit rate over {rate} drop")
        self.rule("\n".join(lines))

    def close(self) -> None:
        """Release the namespace's handle. The kernel deletes the namespace when its last process exits."""
        os.close(self._file)


class PacketWire:
    """A `Wire` that filters the packets from one source address as they arrive in a member's namespace."""

    def __init__(
        self, sender: str, receiver: str, source: str, space: NetworkNamespace, address: str
    ) -> None:
        self.sender = sender
        self.receiver = receiver
        self.address = address
        self._source = source
        self._space = space
        self._impairment = Impairment()
        self._holds = 0

    @property
    def impairment(self) -> Impairment:
        """Return the wire's current packet loss and rate limit."""
        return self._impairment

    @impairment.setter
    def impairment(self, impairment: Impairment) -> None:
        assert not impairment.delay_seconds, "packets are not delayed: nft cannot"
        self._impairment = impairment
        self._space.impair(self._source, impairment)

    def hold(self) -> None:
        """Drop all packets on this wire until the matching `let_go`."""
        self._holds += 1
        if self._holds == 1:
            self._space.rule(f"add element inet chaos silent {{ {self._source} }}")

    def let_go(self) -> None:
        """Release one hold. After the last one, packets pass again, including TCP retransmissions."""
        self._holds -= 1
        if not self._holds:
            self._space.rule(f"delete element inet chaos silent {{ {self._source} }}")

    def break_connections(self) -> None:
        """Reset the sender's TCP connections. The receiving side notices only when it next sends."""
        self._space.rule(f"add element inet chaos broken {{ {self._source} }}")


class NetworkNamespaces:
    """The network namespaces of all members. Created by `spaces_for`."""

    def __init__(self, members: list[str]) -> None:
        self.of = {
            member: NetworkNamespace(member, f"{NET}.{number + 1}") for number, member in enumerate(members)
        }

    @property
    def hosts(self) -> list[str]:
        """Return the members' IP addresses, in member order."""
        return [space.address for space in self.of.values()]

    def network(self, cluster: ProcessCluster) -> Network:
        """Build the `Network` of packet wires between the members, and from the clients to each member."""
        wires: list[Wire] = []
        for receiver, space in self.of.items():
            node = cluster[receiver]
            wires += [
                PacketWire(sender, receiver, other.address, space, node.raft)
                for sender, other in self.of.items()
                if sender != receiver
            ]
            wires.append(PacketWire(API, receiver, HERE, space, node.api))
        return Network(wires)


@contextmanager
def spaces_for(members: list[str]) -> Iterator[NetworkNamespaces]:
    """Create a bridge in this process's namespace (see `live_apart`) and attach a new namespace for each member."""
    _tool("ip", "link", "add", "chaos", "type", "bridge")
    _tool("ip", "address", "add", f"{HERE}/24", "dev", "chaos")
    _tool("ip", "link", "set", "chaos", "up")
    made = NetworkNamespaces(members)
    try:
        yield made
    finally:
        for space in made.of.values():
            space.close()
        _tool("ip", "link", "delete", "chaos")


def _new_space() -> int:
    """Create a network namespace and return its file descriptor. The namespace exists while the descriptor is open or a process uses it."""
    found: list[int] = []

    def make() -> None:
        if ctypes.CDLL(None).unshare(CLONE_NEWNET) == 0:  # This unshares only the calling thread.
            found.append(os.open("/proc/thread-self/ns/net", os.O_RDONLY | os.O_CLOEXEC))

    thread = threading.Thread(target=make)
    thread.start()
    thread.join()
    assert found, "no network name space can be made"
    return found[0]


def _tool(*command: str, text: str = "") -> None:
    done = subprocess.run(
        command,
        env=system_programs.environment(),
        input=text,
        capture_output=True,
        text=True,
        timeout=TOOL_SECONDS,
        check=False,
    )
    if done.returncode:
        raise OSError(f"{' '.join(command)} {text}: {done.stderr.strip()}")
