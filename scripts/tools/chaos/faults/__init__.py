"""Registry of the fault kinds, keyed by their `--faults` name, with each kind's requirements on the machine."""

from __future__ import annotations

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
from scripts.tools.chaos.faults.fault_context import ABUSES, HEAVY, Field, Struck
from scripts.tools.chaos.faults.stage import (
    Stage,
    missing_clocks,
    missing_disks,
    missing_files,
    missing_tracing,
    staged,
)
from scripts.tools.servers.names import missing as missing_names

__all__ = [
    "FAULTS",
    "GROUPS",
    "ONE_MEMBER",
    "Field",
    "Kind",
    "Struck",
    "named",
    "stage_for",
    "unsuited",
    "unsupported",
]


@dataclass(frozen=True)
class Kind:
    """A kind of fault: the coroutine that injects it, and its constraints."""

    strike: Callable[[Field, float], Awaitable[None]]  # Injects the fault for the given number of seconds.
    event: str  # The sentence that announces the fault; "{}" stands for its members.
    one_member: bool = True  # Whether the fault affects at most one member at a time.
    beside: bool = True  # Whether the fault may start while another fault is active.
    exclusive: bool = False  # Whether no other fault may start while this fault is active.
    missing: Callable[[], str] = lambda: ""  # Returns why this machine cannot run the fault, or "" if it can.
    network: str = ""  # The network type that the fault requires, or "" for any.
    archive: bool = False  # Whether the fault needs bookings to be archived during the run.


FAULTS: dict[str, Kind] = {
    "kill": Kind(processes.kill, "{} is killed"),
    "kill-leader": Kind(processes.kill_leader, "{} is killed"),
    "kill-majority": Kind(processes.kill_majority, "{} are killed", one_member=False, beside=False),
    "kill-all": Kind(processes.kill_all, "all nodes are killed", one_member=False, beside=False),
    "pause": Kind(processes.pause, "{} is frozen"),
    "rolling": Kind(processes.rolling, "{} is stopped and restarted", beside=False),
    "transfer": Kind(processes.transfer, "{} is stopped and restarted", beside=False),
    "away": Kind(absence.away, "{} is killed, and misses a long backlog", beside=False),
    "dead-name": Kind(
        hosts.dead_name,
        "{} is killed, and look-ups of its name time out",
        beside=False,
        exclusive=True,
        missing=missing_names,
        network="proxies",
    ),
    "stalled-log": Kind(hosts.stalled_log, "nobody reads the log of {}", beside=False, exclusive=True),
    "isolate": Kind(wires.isolate, "{} is cut off from the other nodes"),
    "halves": Kind(wires.halves, "a partition separates {} from the majority"),
    "bridge": Kind(
        wires.bridge,
        "a partition divides {}; one node still reaches both sides",
        one_member=False,
        beside=False,
    ),
    "one-way": Kind(wires.one_way, "{} is cut off in one direction"),
    "delay": Kind(wires.delay, "the messages of {} are delayed", network="proxies"),
    "loss": Kind(wires.loss, "{} loses packets", network="namespaces"),
    "throttle": Kind(wires.throttle, "the links of {} are slow"),
    "reconnect": Kind(wires.break_connections, "the links of {} are reset repeatedly"),
    "drop-clients": Kind(wires.drop_clients, "the clients of {} lose their connections"),
    "streams": Kind(
        event_consumers.streams,
        "a crowd opens event streams on {}",
        missing=event_consumers.missing_descriptors,
    ),
    "receiver": Kind(event_consumers.receiver, "the webhook receiver is killed"),
    "provider": Kind(provider.misbehave, "the identity provider fails", beside=False, network="proxies"),
    "replace": Kind(operators.replace, "{} loses its disk, and is replaced", beside=False),
    "disks-lost": Kind(
        lost_disks.lose_majority,
        "all nodes are killed, and a majority restarts with empty disks",
        one_member=False,
        beside=False,
    ),
    "hand-over": Kind(operators.hand_over, "{} is told to transfer leadership"),
    "skew": Kind(clocks.skew, "the clock of {} is wrong", missing=missing_clocks),
    "disk-full": Kind(disks.full, "the disk of {} fills up", missing=missing_disks),
    "disks-full": Kind(
        disks.all_nearly_full,
        "all disks are nearly full",
        one_member=False,
        beside=False,
        missing=missing_disks,
    ),
    "disk-error": Kind(disks.error, "the disk of {} returns errors", missing=missing_tracing),
    "disk-slow": Kind(disks.slow, "the disk of {} is slow", missing=missing_tracing),
    "disk-hang": Kind(disks.hang, "the disk of {} hangs", beside=False, missing=missing_tracing),
    "torn-tail": Kind(damage.torn_tail, "{} is killed in the middle of a write"),
    "damaged-journal": Kind(damage.damaged_journal, "{} is killed, and its journal is damaged", beside=False),
    "damaged-snapshot": Kind(
        damage.damaged_snapshot, "{} is killed, and its snapshot is damaged", beside=False
    ),
    "damaged-archive": Kind(
        archive.damaged_archive, "{} is killed, and its archive is damaged", beside=False, archive=True
    ),
    "damaged-index": Kind(
        archive.damaged_index, "{} is killed, and its archive's index is damaged", beside=False, archive=True
    ),
    "connections": Kind(
        descriptors.connections, "{} gets more connections than it can hold", missing=missing_files
    ),
    "no-descriptors": Kind(
        descriptors.no_descriptors, "{} can open no file or connection", missing=missing_files
    ),
    "log-in-burst": Kind(
        abuse.log_in_burst, "a stranger guesses passwords in bursts", beside=False, network="proxies"
    ),
    "hash-flood": Kind(
        abuse.hash_flood, "one address floods {} with passwords to hash", beside=False, network="proxies"
    ),
    "key-flood": Kind(
        abuse.key_flood, "a few accounts use up their idempotency keys", beside=False, network="proxies"
    ),
    "read-flood": Kind(
        abuse.read_flood, "one caller floods {} with expensive reads", beside=False, network="proxies"
    ),
    "read-crowd": Kind(
        abuse.read_crowd, "a crowd sends expensive reads to {}", beside=False, network="proxies"
    ),
    "slow-readers": Kind(
        abuse.slow_readers, "clients of {} never read their responses", beside=False, network="proxies"
    ),
    "heavy-member": Kind(heavy.member, "a member books and cancels long series", beside=False),
    "heavy-administrator": Kind(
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


def stage_for(folder: Path, members: list[str], kinds: Iterable[Kind]) -> AbstractContextManager[Stage]:
    """Return a context manager that sets up the fake clocks, small disks, descriptor limits and host names that these faults need."""
    needs = {kind.missing for kind in kinds}
    return staged(
        folder,
        members,
        clocks=missing_clocks in needs,
        disks=missing_disks in needs,
        files=missing_files in needs,
        names=missing_names in needs,
    )
