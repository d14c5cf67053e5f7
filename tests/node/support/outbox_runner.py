"""Shared helpers for the tests of outbox runner."""

from __future__ import annotations

from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.protocol import Command
from scripts.tools.model.builders import World


class FakeGround:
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
