"""Runs the `product` workload directly on one state machine, without a cluster, at thousands of entries per second.

This tests only the rules, with several commands per entry; `world` tests the cluster. A *twin* state machine is repeatedly
restored from its own snapshot and must return the same results, just as a restarted member must match a member that kept
running.
"""

from collections.abc import Callable
from types import SimpleNamespace
from typing import cast

from deskraft.statemachine.protocol import Envelope, attributed, encode_batch, encode_envelope
from deskraft.statemachine.state import State, restore
from deskraft.statemachine.versions import VERSION
from scripts.tools.members.virtual import EPOCH_MS
from scripts.tools.simulator.events import Timeline, stream
from scripts.tools.simulator.settings import Settings
from scripts.tools.simulator.workloads.clients import BOOTSTRAP_AT, Operation, preparations
from scripts.tools.simulator.workloads.product import Product
lazy from scripts.tools.simulator.world import World

ENTRY_SECONDS = 0.05  # The interval between log entries; requests within it share an entry.
ACT_SECONDS = 0.01
RESTORED_SHARE = 0.1  # The probability of restoring the twin from its snapshot before an entry.
DAY_MS = 86_400_000

Waiting = tuple[bytes, Operation, Callable[[], None]]


class Alone:
    """A single-state-machine stand-in for `World`, for use by `Product`. Log time runs `hurry` times faster than the users' clock."""

    def __init__(
        self,
        seed: int,
        hurry: float = 1.0,
        *,
        front_desk: bool = False,
        quotas: bool = False,
        passes: bool = False,
        meetings: bool = False,
        programs: bool = False,
        fixed_desks: bool = False,
        second_factors: bool = False,
        version_4: bool = False,
        staff_lists: bool = False,
        undo: bool = False,
        desk_hours: bool = False,
        own_month: bool = False,
        no_shows: bool = False,
        any_desks: bool = False,
        answers: bool = False,
        restored_share: float = RESTORED_SHARE,
    ) -> None:
        self.seed = seed
        self.settings = Settings(
            version_4=version_4,
            staff_lists=staff_lists,
            undo=undo,
            desk_hours=desk_hours,
            own_month=own_month,
            no_shows=no_shows,
            any_desks=any_desks,
            answers=answers,
        )
        self.calm = False
        self.state, self.twin = State(), State()
        self.state.version = self.twin.version = VERSION  # Enable the newest features too.
        self.parted = ""
        self.entries = 0
        self._hurry = hurry
        self._restored_share = restored_share
        self._timeline = Timeline()
        self.at = self._timeline.at
        self._rng = stream(seed, "alone")
        self._waiting: list[Waiting] = []
        self.operations: list[Operation] = []
        self.clients = self  # This object also stands in for `Clients`.
        self.product = Product(
            cast("World", self),
            ACT_SECONDS,
            front_desk=front_desk,
            quotas=quotas,
            passes=passes,
            meetings=meetings,
            programs=programs,
            fixed_desks=fixed_desks,
            second_factors=second_factors,
        )

    @property
    def now(self) -> float:
        """Return the seconds elapsed on the simulated users' clock."""
        return self._timeline.now

    @property
    def nodes(self) -> dict[str, SimpleNamespace]:
        """Return a stand-in for `World.nodes` with a single member that holds the state."""
        return {"n1": SimpleNamespace(core=SimpleNamespace(state=self.state))}

    def begin(
        self, operation: Operation, scope: str, session_id: str, then: Callable[[], None] = lambda: None
    ) -> None:
        """Queue an operation for the next log entry; `then` is called once it is applied."""
        envelope = Envelope(
            len(self._waiting), scope, operation.key, b"f", DAY_MS, 1 << 50, session_id, operation.command
        )
        self.operations.append(operation)
        self._waiting.append((encode_envelope(attributed(envelope, operation.origin)), operation, then))

    def run(self, seconds: float) -> None:
        """Run the workload for `seconds`, then for five more seconds without new actions, so that pending work finishes."""
        bootstrap_command = next(preparations(self.settings, 0.0))
        self.begin(bootstrap_command, "x", "")
        self.product.start()
        self.at(BOOTSTRAP_AT, self._apply)
        self._timeline.run_until(seconds)
        self.calm = True
        self._timeline.run_until(seconds + 5.0)

    def _apply(self) -> None:
        self.at(ENTRY_SECONDS, self._apply)
        now_ms = EPOCH_MS + int(self.now * 1000 * self._hurry)
        due_ms = self.state.due_ms
        if not self._waiting and (due_ms is None or due_ms > now_ms):
            return
        asked, self._waiting = self._waiting, []
        self.entries += 1
        if self._rng.random() < self._restored_share:
            self.twin = restore(self.twin.freeze().chunks())
        payload = encode_batch(now_ms, [envelope for envelope, _, _ in asked])
        applied = self.state.apply(1 + self.entries, payload)
        if applied != self.twin.apply(1 + self.entries, payload) and not self.parted:
            self.parted = f"a restored state answered otherwise at entry {1 + self.entries}"
        for (_, operation, then), result in zip(asked, applied.results, strict=True):
            operation.outcome = result[3]
            then()
