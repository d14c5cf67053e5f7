"""Memory corruption: one member has a wrong row, and its snapshots carry that row to other members.

Only a member that has the row may stop because its state differs; the operator then replaces its disk. If copies leave the
members tied, the operator follows the runbook once the other faults have ended: a correct member takes over as leader, and the
others are replaced one at a time.
"""

import random

from msgspec import structs

from deskraft.node.raft.core import Core
from deskraft.node.raft.membership import MAX_VOTERS, Change
lazy from scripts.tools.simulator.member import SimNode
lazy from scripts.tools.simulator.world import World

REPLACED_SECONDS = 8.0  # Time allowed for a replacement: up to 3.5 s for the operator, then catch-up.
DETECTED_SECONDS = 8.0  # Time allowed after a replacement for the next comparison and a leadership transfer.
LOOK_SECONDS = 1.0  # Interval at which the operator looks for an alarm.


class BadMemory:
    """Corrupts a row, tracks the members that have it, and plays the operator who replaces them."""

    def __init__(self, world: World) -> None:
        self._world = world
        self._rng = random.Random(0)
        self._victim_id = ""  # The member whose memory corrupts the row again whenever it runs.
        self._strikes = 0  # Also the wrong value, so that two faults never corrupt the row alike.
        self._replaced_at = float("-inf")
        self.spoiled: set[str] = set()  # The victim, and the members that had a wrong row in their last turn.
        self.copies = 0  # How often a member has installed a wrong row.
        self.replaced_in_ties = 0

    @property
    def has_struck(self) -> bool:
        """Whether any member's memory was ever corrupted. From then on, members may raise the alarm that they disagree."""
        return self._strikes > 0

    def is_spoiled(self, node_id: str) -> bool:
        """Return whether the member has a wrong row, from its own memory or from a snapshot."""
        return node_id in self.spoiled

    def strike(self, victim: SimNode, rng: random.Random) -> None:
        """Corrupt one row of the victim's state from now on, if the cluster can afford to replace the victim."""
        life = self._world.life
        configuration = life.configuration()
        if configuration is None or not life.may_lose_a_disk(configuration):
            return
        if victim.alive and victim.node_id in configuration.voters:
            self._victim_id, self._rng = victim.node_id, rng
            self._strikes += 1
            self.spoiled.add(victim.node_id)

    def turned(self, core: Core) -> None:
        """Corrupt the victim's row, or note whether another member has a copy of it.

        No command's outcome depends on the field, so only the comparison of all rows can detect it.
        """
        users = core.state.accounts.users
        if not self.has_struck or (admin := users.get("admin")) is None:
            return
        if core.node_id == self._victim_id:
            users[admin.id] = structs.replace(admin, created_at_ms=self._strikes)
        elif admin.created_at_ms > self._strikes:
            self.spoiled.discard(core.node_id)
        elif core.node_id not in self.spoiled:
            self.spoiled.add(core.node_id)
            self.copies += 1

    def replace(self, node: SimNode) -> None:
        """Give a spoiled member new memory and an empty disk."""
        self.spoiled.remove(node.node_id)
        if node.node_id == self._victim_id:
            self._victim_id = ""
        self._replaced_at = self._world.now
        self._world.life.replace_disk(node, self._rng)

    def needs_time(self, detected_by: float) -> bool:
        """Return whether the run must go on: a replacement is under way, or a wrong row may still be detected in time."""
        replaced_by = self._replaced_at + REPLACED_SECONDS
        if self.spoiled:
            return self._world.now < max(detected_by, replaced_by + DETECTED_SECONDS)
        return self._world.now < replaced_by

    def attend(self) -> None:
        """Resolve ties from now on. Call this when the other faults have ended."""
        if self.has_struck:
            self._resolve_tie()
            self._world.at(LOOK_SECONDS, self.attend)

    def _resolve_tie(self) -> None:
        """Take the runbook's next step, if the members are tied although every voter runs."""
        world = self._world
        if world.now < max(self._replaced_at, world.settings.fault_seconds) + REPLACED_SECONDS:
            return
        cores = {node_id: node.core for node_id, node in world.nodes.items() if node.core is not None}
        correct = [core for id_, core in cores.items() if id_ not in self.spoiled]
        wrong_ids = sorted(self.spoiled & cores.keys())
        has_copy = any(core.consistency.sources for core in cores.values())
        if not (wrong_ids and has_copy and any(core.alarm for core in correct)):
            return
        if any(core.guard.leading for core in correct):
            world.note(f"operator: {wrong_ids[0]} is replaced to resolve a tie")
            self.replaced_in_ties += 1
            self.replace(world.nodes[wrong_ids[0]])
            return
        world.life.request(_step_towards_leading(correct), self._rng, lambda _: None, LOOK_SECONDS)


def _step_towards_leading(correct: list[Core]) -> Change:
    """Return the next change that lets one of the correct members lead. None of them leads yet."""
    voter_ids = [core.node_id for core in correct if core.counts(core.node_id)]
    if voter_ids:
        return Change("transfer", voter_ids[0])
    learner = correct[0]
    wrong_voter_ids = sorted(learner.journal.membership.configuration.voters)
    if len(wrong_voter_ids) >= MAX_VOTERS:
        return Change("remove", wrong_voter_ids[0])
    return Change("promote", learner.node_id)
