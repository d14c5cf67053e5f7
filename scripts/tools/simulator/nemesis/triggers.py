"""The events that triggered faults wait for. Random times rarely hit the moments just after such an event."""

from collections.abc import Callable

lazy from deskraft.node.raft.core import Core
lazy from scripts.tools.simulator.member import SimNode
lazy from scripts.tools.simulator.world import World

PERMISSION = "permission to bootstrap"
ELECTION = "election"
# By the name of an event: a number that rises on a member when the event happens there.
EVENTS: dict[str, Callable[[Core], int]] = {
    PERMISSION: lambda core: core.journal.may_promise,
    ELECTION: lambda core: core.guard.term if core.guard.leading else 0,
    "appended configuration": lambda core: core.journal.membership.index,
    "applied configuration": lambda core: core.applied_membership.index,
}


class Triggers:
    """Watches the members for EVENTS, and calls the actions that wait for them."""

    def __init__(self, world: World) -> None:
        self._world = world
        self._highest: dict[tuple[str, str], int] = {}  # By member id and event.
        self._waiting: dict[str, list[tuple[int, Callable[[SimNode], None]]]] = {}

    def wait_for(self, event: str, skips: int, action: Callable[[SimNode], None]) -> None:
        """Let the event pass `skips` times, and then call `action` within the turn of the member that has it."""
        self._waiting.setdefault(event, []).append((skips, action))

    def observe(self, node: SimNode) -> None:
        """Look for events after a step of a member."""
        if not self._world.settings.triggered_faults or node.core is None:
            return
        for event, number_of in EVENTS.items():
            number = number_of(node.core)
            if number <= self._highest.get((node.node_id, event), 0):
                continue
            self._highest[node.node_id, event] = number
            for skips, action in self._waiting.pop(event, ()):
                if skips:
                    self.wait_for(event, skips - 1, action)
                else:
                    action(node)
