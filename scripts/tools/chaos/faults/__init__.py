"""Registry of the fault kinds, keyed by their `--faults` name, with each kind's requirements on the machine."""

from collections.abc import Awaitable, Callable, Iterable
from contextlib import AbstractContextManager
from dataclasses import dataclass
from pathlib import Path

from scripts.tools.chaos.faults import (
    absence,
    abuse,
    archive,
    clocks,
    damage,
    descriptors,
    disks,
    event_consumers,
    heavy,
    hosts,
    lost_disks,
    operators,
    processes,
    provider,
    wires,
)
from scripts.tools.chaos.faults.nemesis import ABUSES, HEAVY, InjectedFault, Nemesis
from scripts.tools.chaos.faults.testbed import (
    Testbed,
    missing_clocks,
    missing_disks,
    missing_files,
    missing_tracing,
    prepared_testbed,
)
from scripts.tools.servers.names import missing as missing_names

__all__ = [
    "FAULTS",
    "GROUPS",
    "ONE_MEMBER",
    "FaultKind",
    "InjectedFault",
    "Nemesis",
    "named",
    "testbed_for",
    "unsuited",
    "unsupported",
]


@dataclass(frozen=True)
class FaultKind:
    """A kind of fault: the coroutine that injects it, and its constraints."""

    inject: Callable[[Nemesis, float], Awaitable[None]]  # Injects the fault for the given number of seconds.
    event: str  # The sentence that announces the fault; "{}" stands for its members.
    one_member: bool = True  # Whether the fault affects at most one member at a time.
    beside: bool = True  # Whether the fault may start while another fault is active.
    exclusive: bool = False  # Whether no other fault may start while this fault is active.
    missing: Callable[[], str] = lambda: ""  # Returns why this machine cannot run the fault, or "" if it can.
    network: str = ""  # The network type that the fault requires, or "" for any.
    archive: bool = False  # Whether the fault needs bookings to be archived during the run.


FAULTS: dict[str, FaultKind] = {
    "kill": FaultKind(processes.kill, "{} is killed"),
    "kill-leader": FaultKind(processes.kill_leader, "{} is killed"),
    "kill-majority": FaultKind(processes.kill_majority, "{} are killed", one_member=False, beside=False),
    "kill-all": FaultKind(processes.kill_all, "all nodes are killed", one_member=False, beside=False),
    "pause": FaultKind(processes.pause, "{} is frozen"),
    "rolling": FaultKind(processes.rolling, "{} is stopped and restarted", beside=False),
    "transfer": FaultKind(processes.transfer, "{} is stopped and restarted", beside=False),
    "away": FaultKind(absence.away, "{} is killed, and misses a long backlog", beside=False),
    "dead-name": FaultKind(
        hosts.dead_name,
        "{} is killed, and look-ups of its name time out",
        beside=False,
        exclusive=True,
        missing=missing_names,
        network="proxies",
    ),
    "stalled-log": FaultKind(hosts.stalled_log, "nobody reads the log of {}", beside=False, exclusive=True),
    "isolate": FaultKind(wires.isolate, "{} is cut off from the other nodes"),
    "halves": FaultKind(wires.halves, "a partition separates {} from the majority"),
    "bridge": FaultKind(
        wires.bridge,
        "a partition divides {}; one node still reaches both sides",
        one_member=False,
        beside=False,
    ),
    "one-way": FaultKind(wires.one_way, "{} is cut off in one direction"),
    "delay": FaultKind(wires.delay, "the messages of {} are delayed", network="proxies"),
    "loss": FaultKind(wires.loss, "{} loses packets", network="namespaces"),
    "throttle": FaultKind(wires.throttle, "the links of {} are slow"),
    "reconnect": FaultKind(wires.break_connections, "the links of {} are reset repeatedly"),
    "drop-clients": FaultKind(wires.drop_clients, "the clients of {} lose their connections"),
    "streams": FaultKind(
        event_consumers.streams,
        "a crowd opens event streams on {}",
        missing=event_consumers.missing_descriptors,
    ),
    "receiver": FaultKind(event_consumers.receiver, "the webhook receiver is killed"),
    "provider": FaultKind(provider.misbehave, "the identity provider fails", beside=False, network="proxies"),
    "replace": FaultKind(operators.replace, "{} loses its disk, and is replaced", beside=False),
    "disks-lost": FaultKind(
        lost_disks.lose_majority,
        "all nodes are killed, and a majority restarts with empty disks",
        one_member=False,
        beside=False,
    ),
    "hand-over": FaultKind(operators.hand_over, "{} is told to transfer leadership"),
    "skew": FaultKind(clocks.skew, "the clock of {} is wrong", missing=missing_clocks),
    "disk-full": FaultKind(disks.full, "the disk of {} fills up", missing=missing_disks),
    "disks-full": FaultKind(
        disks.all_nearly_full,
        "all disks are nearly full",
        one_member=False,
        beside=False,
        missing=missing_disks,
    ),
    "disk-error": FaultKind(disks.error, "the disk of {} returns errors", missing=missing_tracing),
    "disk-slow": FaultKind(disks.slow, "the disk of {} is slow", missing=missing_tracing),
    "disk-hang": FaultKind(disks.hang, "the disk of {} hangs", beside=False, missing=missing_tracing),
    "torn-tail": FaultKind(damage.torn_tail, "{} is killed in the middle of a write"),
    "damaged-journal": FaultKind(
        damage.damaged_journal, "{} is killed, and its journal is damaged", beside=False
    ),
    "damaged-snapshot": FaultKind(
        damage.damaged_snapshot, "{} is killed, and its snapshot is damaged", beside=False
    ),
    "damaged-archive": FaultKind(
        archive.damaged_archive, "{} is killed, and its archive is damaged", beside=False, archive=True
    ),
    "damaged-index": FaultKind(
        archive.damaged_index, "{} is killed, and its archive's index is damaged", beside=False, archive=True
    ),
    "connections": FaultKind(
        descriptors.connections, "{} gets more connections than it can hold", missing=missing_files
    ),
    "no-descriptors": FaultKind(
        descriptors.no_descriptors, "{} can open no file or connection", missing=missing_files
    ),
    "log-in-burst": FaultKind(
        abuse.log_in_burst, "a stranger guesses passwords in bursts", beside=False, network="proxies"
    ),
    "hash-flood": FaultKind(
        abuse.hash_flood, "one address floods {} with passwords to hash", beside=False, network="proxies"
    ),
    "key-flood": FaultKind(
        abuse.key_flood, "a few accounts use up their idempotency keys", beside=False, network="proxies"
    ),
    "read-flood": FaultKind(
        abuse.read_flood, "one caller floods {} with expensive reads", beside=False, network="proxies"
    ),
    "read-crowd": FaultKind(
        abuse.read_crowd, "a crowd sends expensive reads to {}", beside=False, network="proxies"
    ),
    "slow-readers": FaultKind(
        abuse.slow_readers, "clients of {} never read their responses", beside=False, network="proxies"
    ),
    "heavy-member": FaultKind(heavy.member, "a member books and cancels long series", beside=False),
    "heavy-administrator": FaultKind(
        heavy.administrator, "an administrator closes and reopens a busy week", beside=False
    ),
}
GROUPS = {  # Group names that `--faults` expands to several faults.
    "partition": ("isolate", "halves", "bridge", "one-way"),
    "drop": ("drop-clients", "reconnect", "loss"),
    "restart": ("rolling", "transfer"),
    "clock": ("skew",),
    "disk": ("disk-full", "disks-full", "disk-error", "disk-slow", "disk-hang"),
    "damage": ("torn-tail", "damaged-journal", "damaged-snapshot"),
    "archive": ("damaged-archive", "damaged-index"),
    "descriptors": ("connections", "no-descriptors"),
    "abuse": ABUSES,
    "heavy": HEAVY,
}
ONE_MEMBER = frozenset(name for name, kind in FAULTS.items() if kind.one_member)


def named(words: str) -> tuple[str, ...]:
    """Expand a comma-separated list of fault and group names; an empty list selects all faults. Raises ValueError for an unknown name."""
    wanted = [word.strip() for word in words.split(",") if word.strip()]
    if unknown := [word for word in wanted if word not in FAULTS and word not in GROUPS]:
        raise ValueError(
            f"no such fault: {', '.join(unknown)}; there are {', '.join(FAULTS)}, and the groups {', '.join(GROUPS)}"
        )
    return tuple(dict.fromkeys(name for word in wanted for name in GROUPS.get(word, (word,)))) or tuple(
        FAULTS
    )


def unsuited(names: Iterable[str], network: str, *, settles: bool) -> dict[str, str]:
    """Return the reason for each of these faults that needs other options than the run has."""
    reasons = {}
    for name in names:
        kind = FAULTS[name]
        if kind.network not in ("", network):
            reasons[name] = f"it needs --network {kind.network}"
        elif kind.archive and not settles:
            reasons[name] = "it needs --settle-minutes"
    return reasons


def unsupported(names: Iterable[str]) -> dict[str, str]:
    """Return the reason for each of these faults that this machine cannot inject."""
    return {name: reason for name in names if (reason := FAULTS[name].missing())}


def testbed_for(
    folder: Path, members: list[str], kinds: Iterable[FaultKind]
) -> AbstractContextManager[Testbed]:
    """Return a context manager that sets up the fake clocks, small disks, descriptor limits and host names that these faults need."""
    needs = {kind.missing for kind in kinds}
    return prepared_testbed(
        folder,
        members,
        clocks=missing_clocks in needs,
        disks=missing_disks in needs,
        files=missing_files in needs,
        names=missing_names in needs,
    )
