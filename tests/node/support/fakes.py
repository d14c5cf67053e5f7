"""Stand-ins for the member and the clock around the outbox runner, the backup schedule and the garbage collector."""

import gc
from typing import Any

from deskraft.node.archive.reader import ArchiveReader
from deskraft.node.backup.schedule import ScheduledBackups
from deskraft.node.config.keyring import Keyring
from deskraft.node.raft.membership import Configuration, ConfigurationAt
from deskraft.node.storage.backup import BackupHead
from deskraft.node.storage.backup_key import RecoveryKey
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.protocol import Command
from deskraft.statemachine.state import FrozenState, State
from scripts.tools.model.builders import World

KEY = RecoveryKey.generate()
HOUR_MS = 3_600_000
OBJECTS_PER_SECOND = 5_000_000  # The collector's traversal speed on a slow machine: 100,000 objects in 20 ms.


class FakeOutboxHost:
    """A fake member that executes commands directly on a single state."""

    def __init__(self, world: World) -> None:
        self.world = world
        self.state = world.state
        self.is_active_leader = True

    def now_ms(self) -> int:
        return self.world.now_ms

    async def execute(self, command: Command, **_: object) -> Outcome:
        return self.world.do(command, scope="outbox:")

    async def read_index(self, timeout_seconds: float) -> int:
        return self.state.index


class FakeBackupHost:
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


def backup_schedule(ground: FakeBackupHost, *keys: RecoveryKey) -> ScheduledBackups:
    return ScheduledBackups(ground, Keyring(["s" * 40], [key.backup_key for key in keys]), "test")


class Walked:
    """A fake CPU clock that advances with the number of objects traversed by garbage collections.

    `most` is the largest number of objects traversed by a single collection.
    """

    def __init__(self) -> None:
        self.most = self._total = 0
        self._walking = False

    def __call__(self) -> float:
        return self._total / OBJECTS_PER_SECOND

    def on_collection(self, phase: str, info: dict[str, Any]) -> None:
        if phase == "start":
            self._count = sum(len(gc.get_objects(each)) for each in range(info["generation"] + 1))
        else:
            self._total += self._count
            self.most = max(self.most, self._count)
