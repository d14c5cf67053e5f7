"""A simulated member that follows the scheduling of `node.asyncio_driver`, and for which applying entries takes time.

The member ticks less often when idle, exchanges the production keepalives, and delays small entries while its event loop is
saturated. Each entry blocks the loop in proportion to its `Applied.work`: the member's clock advances, and its later messages
are delayed.
"""

from collections.abc import Callable
from functools import partial
from typing import Any

from deskraft.node.asyncio_driver import FOLLOWER_TICK_SECONDS, IDLE_TICK_SECONDS, TICK_SECONDS
from deskraft.node.raft.core import Core
from deskraft.node.raft.effects import Changed, CommandResult, Fail, ReadReady
from deskraft.node.runtime.keepalive import Keepalive
from deskraft.node.runtime.linger import Linger
from deskraft.statemachine.state import Applied
from scripts.tools.simulator.member import SimCore, SimNode
lazy from scripts.tools.simulator.world import World

RESTS_SOON = {
    "deskraft.node.runtime.keepalive.REST_AFTER_SECONDS": 0.15
}  # Go idle early, so that faults also hit idle clusters.
# Unsimulated load alternately saturates the event loop and leaves it idle, for this long each.
SATURATED_SECONDS = 2.0


class _TimedCore(SimCore):
    """A core that calls `on_work` with the work units of each entry that it applies."""

    def __init__(self, node: SimNode, on_work: Callable[[int], None], **terms: Any) -> None:
        super().__init__(node, **terms)
        self._on_work = on_work

    def _apply(self, index: int, payload: bytes) -> Applied:
        applied = super()._apply(index, payload)
        self._on_work(applied.work)
        return applied


class DrivenNode(SimNode):
    """A simulated member with the production driver's tick scheduling, and a time cost for applying entries."""

    def __init__(self, world: World, node_id: str) -> None:
        super().__init__(world, node_id)
        self.keepalives_heard = 0
        self.longest_linger_seconds = 0.0
        self.applying_seconds = 0.0
        self._timer = 0  # The id of the pending tick; ticks with an older id are cancelled.

    def _start(self) -> None:
        self._is_idle = self._turn_waits = self._charges = False
        self._postponed_at = 0.0
        self._linger = Linger(self._runnable_seconds)
        super()._start()
        assert self.pipeline is not None
        self._keepalive = Keepalive(self.pipeline)

    def _runnable_seconds(self) -> float:
        periods, rest = divmod(self._timeline.now, 2 * SATURATED_SECONDS)
        return self.applying_seconds + periods * SATURATED_SECONDS + min(rest, SATURATED_SECONDS)

    # Tick scheduling.

    def _tick_in(self, seconds: float, *, idle: bool) -> None:
        self._timer += 1
        self._is_idle, timer = idle, self._timer
        self._later(seconds, lambda: self._tick() if timer == self._timer else None)

    def _tick(self) -> None:
        self._is_idle = False
        if self._keepalive.is_due(self._timeline.now):
            assert self.core is not None
            for peer_id in self.core.guard.engine.shown():
                self.send(peer_id, self._keepalive.payload)
        else:
            self.turn()
            if self.core is None:
                return
            if not self.core.is_idle():
                self._tick_soon(self.core)
                return
            self._keepalive.turned_idle(self._timeline.now)
        self._tick_in(IDLE_TICK_SECONDS, idle=True)

    def _tick_soon(self, core: Core) -> None:
        self._keepalive.turned_busy()
        core.set_pacing(self._linger.seconds(self._timeline.now) if core.guard.leading else 0.0)
        self.longest_linger_seconds = max(self.longest_linger_seconds, core.linger_seconds)
        self._tick_in(min(TICK_SECONDS, core.linger_seconds or TICK_SECONDS), idle=False)

    def _postpone_tick(self) -> None:
        if self._is_idle and self._timeline.now > self._postponed_at + IDLE_TICK_SECONDS / 2:
            self._postponed_at = self._timeline.now
            self._tick_in(FOLLOWER_TICK_SECONDS, idle=True)

    def turned(self, applied: bool) -> None:
        super().turned(applied)
        if self.core is None or not self._is_idle:
            return
        if not self.core.is_idle():
            self._tick_soon(self.core)
            return
        self._keepalive.turned_idle(self._timeline.now)
        if not self.core.guard.leading:
            self._postpone_tick()

    def receive(self, peer_id: str, payload: bytes) -> None:
        if self.pipeline is None:
            return
        if payload == self._keepalive.payload and self._keepalive.heard(peer_id, self._timeline.now):
            self.keepalives_heard += 1
            self._postpone_tick()
        else:
            self._charged(partial(super().receive, peer_id, payload))

    def turn(self) -> None:
        """Run a turn, or defer it until the blocked event loop is free, because idle ticks are too rare to replace a skipped turn."""
        if self.pipeline is None:
            return
        if not self.paused:
            self._turn_waits = False
            self._charged(super().turn)
        elif not self._turn_waits:
            self._turn_waits = True
            self._later(0.0, self.turn)

    # Simulated time spent applying entries.

    def _charged(self, step: Callable[[], None]) -> None:
        self._charges = not self.next_turn_takes  # A turn with an injected delay is not charged as well.
        try:
            step()
        finally:
            self._charges, self.world.spent_seconds = False, 0.0

    def core_factory(self) -> Callable[..., Core]:
        return partial(_TimedCore, self, self._charge)

    def _charge(self, work: int) -> None:
        """Block the member's event loop for the simulated time that `work` units take."""
        world = self.world
        if self._charges and (seconds := work * world.settings.seconds_per_work):
            self.applying_seconds += seconds
            world.spent_seconds += seconds
            self.held_until = self.paused_until = max(self.paused_until, world.now) + seconds

    def send(self, peer_id: str, payload: bytes) -> None:
        self._on_loop(partial(super().send, peer_id, payload))

    def perform(self, effect: CommandResult | Fail | ReadReady | Changed) -> None:
        self._on_loop(partial(super().perform, effect))
