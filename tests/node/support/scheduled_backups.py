"""Shared helpers for the tests of scheduled backups."""

from __future__ import annotations

from deskraft.node.archive.reader import ArchiveReader
from deskraft.node.backup.schedule import ScheduledBackups
from deskraft.node.config.keyring import Keyring
from deskraft.node.raft.membership import Configuration, ConfigurationAt
from deskraft.node.storage.backup import BackupHead
from deskraft.node.storage.backup_key import RecoveryKey
from deskraft.statemachine.state import FrozenState, State
from scripts.tools.model.builders import World

KEY = RecoveryKey.generate()
HOUR_MS = 3_600_000


class FakeHost:
    """A fake leader with only the interface that `ScheduledBackups` uses."""

    archive: ArchiveReader  # Never accessed, because the test state has no archived rows.

    def __init__(self) -> None:
        world = World()
        world.booked()
        self.state: State = world.state
        self.is_active_leader = True
        self.cluster_id = "a" * 32
        self.clock_ms = 1_790_000_000_000

    def now_ms(self) -> int:
        return self.clock_ms

    async def read_index(self, timeout_seconds: float) -> int:
        return self.state.index

    def backup(self) -> tuple[BackupHead, FrozenState]:
        placed = ConfigurationAt(0, Configuration(self.cluster_id, ()))
        head = BackupHead("test", "n1", self.clock_ms, self.state.index, 1, placed)
        return head, self.state.freeze()


def made(ground: FakeHost, *keys: RecoveryKey) -> ScheduledBackups:
    return ScheduledBackups(ground, Keyring(["s" * 40], [key.backup_key for key in keys]), "test")
