"""Membership changes during faults: add, promote, remove, replace.

An operator asks through whatever node answers, again and again, as `node.admin_requests` does; two may ask for different things at once. A
member that is added gets a machine with an empty disk; a replaced one loses its disk first. An operator who has lost a disk never gives up
replacing it, because two lost disks of three would be one too many (`_may_lose_a_disk`); everything else he may leave undone.

What is checked is the checker's (`checker`): no member stops without a configuration that says so, and in the end every member of the
last configuration is there, and nobody else.
"""

from __future__ import annotations

import random
from collections.abc import Callable
from typing import TYPE_CHECKING

from deskraft.node.raft.membership import Change, Configuration
from scripts.tools.simulator.member import SimNode
from scripts.tools.simulator.nemesis.plan import Fault

if TYPE_CHECKING:
    from deskraft.node.raft.effects import Changed
    from scripts.tools.simulator.world import World

LIFE_KINDS = ("add_learner", "promote", "remove_follower", "remove_leader", "replace", "two_operators")
MAX_MACHINES = 9
MIN_VOTERS = 3  # a sensible operator does not go below
ATTEMPT_SECONDS = 0.5
PATIENCE_SECONDS = 6.0
REPLACED_SECONDS = 8.0  # the operator takes up to 3.5, then the new disk catches up
BOLD_SHARE = 0.3  # of the removals that leave fewer than that, in worlds that allow it
STAYS_LEARNER_SHARE = 0.3
# Of the machines with a lost disk, those that are started before they are replaced.
STARTED_TOO_EARLY_SHARE = 0.3

Done = Callable[[str], None]


class Life:
    """What operators have in hand."""

    def __init__(self, world: World) -> None:
        self._world = world
        self._lost: set[str] = set()  # members whose disk is lost and who are not replaced yet
        # of those, members whose memory is bad and who have not stopped yet
        self._spoiled: dict[str, random.Random] = {}
        self.may_disagree = False  # some member has reported another hash: who hears of no third one finds no majority, also after its end
        self._leaving = 0  # voters whose removal is being asked for
        # The committed configuration as of which the end of a voter's removal is unknown.
        self._maybe_left = 0
        self._request = 0
        self._found_at = float("-inf")
        self.changes: dict[str, int] = {}  # ends by kind and code

    # Asking.

    def request(
        self, change: Change, rng: random.Random, done: Done, patience: float = PATIENCE_SECONDS
    ) -> None:
        """Ask through random nodes until there is an answer that is not "ask again", or patience is over."""
        end = self._world.now + patience

        def attempt() -> None:
            if self._world.now > end:
                done("gave-up")
                return
            living = [
                node
                for _, node in sorted(self._world.nodes.items())
                if node.core is not None and not node.paused
            ]
            if not living:
                self._world.at(0.1, attempt)
                return
            node = rng.choice(living)
            assert node.core is not None
            self._request += 1
            request = self._request
            answered: list[str] = []

            def respond(effect: Changed | None) -> None:
                if answered:
                    return
                code = "silence" if effect is None else effect.code
                answered.append(code)
                if code in ("silence", "not-leader", "change-pending"):
                    self._world.at(rng.uniform(0.02, 0.2), attempt)
                else:
                    done(code)

            node.changes[request] = respond
            node.core.change(request, change)
            self._world.at(0.0, node.turn)
            self._world.at(ATTEMPT_SECONDS, lambda: respond(None))

        attempt()

    def _asked(self, kind: str, then: Callable[[], None] | None = None) -> Done:
        def done(code: str) -> None:
            name = f"{kind} {code or 'done'}"
            self.changes[name] = self.changes.get(name, 0) + 1
            self._world.note(f"operator: {name}")
            if code == "" and then is not None:
                then()

        return done

    # Knowing.

    def configuration(self) -> Configuration | None:
        """The newest committed configuration (operators talk to each other; what one member believes may be old)."""
        configuration = self._world.checker.configuration
        return configuration if configuration is not None and configuration.has_cluster_id else None

    # The kinds of faults.

    def strike(self, fault: Fault, victim: SimNode, rng: random.Random) -> None:
        """One event of a cluster's life."""
        configuration = self.configuration()
        if configuration is None:
            return
        match fault.kind:
            case "add_learner":
                self._add(configuration, rng)
            case "promote":
                self._promote(configuration, rng)
            case "remove_follower":
                followers = [id_ for id_ in configuration.by_id if not self._leads(id_)]
                if followers:
                    self._remove(configuration, rng.choice(followers), rng)
            case "remove_leader":
                self._remove(configuration, victim.node_id, rng)
            case "replace":
                self._replace(configuration, victim, rng)
            case "two_operators":
                self._add(configuration, rng)
                self._remove(configuration, rng.choice(sorted(configuration.by_id)), rng)

    def _leads(self, node_id: str) -> bool:
        # none yet: it was added this moment, and its machine is still to come
        node = self._world.nodes.get(node_id)
        return node is not None and node.core is not None and node.core.guard.leading

    def _add(self, configuration: Configuration, rng: random.Random) -> None:
        world = self._world
        if len(world.nodes) >= MAX_MACHINES:
            return
        node_id = f"n{len(world.nodes) + 1}"  # a new name each time: an old machine may still hold a disk of the old one
        wants_vote = rng.random() >= STAYS_LEARNER_SHARE
        change = Change("add", node_id, f"{node_id}:7000", f"{node_id}:8000")
        delay = rng.uniform(0.0, 1.0)
        self.request(change, rng, self._asked("add", lambda: self._start_new(node_id, wants_vote, delay)))

    def _start_new(self, node_id: str, wants_vote: bool, delay: float) -> None:
        world = self._world
        if node_id in world.nodes:
            return  # another operator added the same one, and it may hold something by now
        world.add_member(node_id)
        world.ids.append(node_id)
        node = world.nodes[node_id]
        node.wants_vote = wants_vote
        world.at(delay, lambda: self._join(node))

    def _join(self, node: SimNode) -> None:
        """Start a machine that is to join: a member that knows it provides the configuration."""
        world = self._world
        if node.alive:
            return
        tellers = [
            other.core.applied_membership
            for _, other in sorted(world.nodes.items())
            if other.core is not None and node.node_id in other.core.applied_membership.configuration.by_id
        ]
        if not tellers:
            if self.belongs(node.node_id):
                world.at(0.2, lambda: self._join(node))
            return
        if node.node_id not in world.initial_ids:  # those have cluster.yml
            node.joined_by = max(tellers, key=lambda placed: placed.index)
        node.stopped_because = None
        node.boot()

    def belongs(self, node_id: str) -> bool:
        """Whether the newest configuration names it."""
        configuration = self.configuration()
        return configuration is None or node_id in configuration.by_id

    def _promote(self, configuration: Configuration, rng: random.Random) -> None:
        learners = [member.id for member in configuration.members if not member.voter]
        if learners:
            self.request(Change("promote", rng.choice(learners)), rng, self._asked("promote"))

    def _remove(self, configuration: Configuration, node_id: str, rng: random.Random) -> None:
        member = configuration.by_id.get(node_id)
        if member is None or self._lost:
            return
        leaving = self._leaving if member.voter else 0
        few = member.voter and len(configuration.voters) - leaving <= MIN_VOTERS
        if few and not (self._world.settings.few_voters and rng.random() < BOLD_SHARE):
            return
        self._leaving += member.voter
        on_answer = self._asked("remove")

        def done(code: str) -> None:
            self._leaving -= member.voter
            if code == "gave-up" and member.voter:
                # it may stand in somebody's log, and count there already
                self._maybe_left = self._world.checker.membership_at
            on_answer(code)

        self.request(Change("remove", node_id), rng, done)

    def _may_lose_a_disk(self, configuration: Configuration) -> bool:
        """Only with one voter to spare: whose removal is under way, or may be, is none (Ongaro's thesis, 4.1: the newest entry of a log counts)."""
        certain = not self._leaving and self._maybe_left < self._world.checker.membership_at
        return certain and not self._lost and len(configuration.voters) >= MIN_VOTERS

    def _replace(self, configuration: Configuration, victim: SimNode, rng: random.Random) -> None:
        """The disk is lost; the machine may be started with an empty one before the operator has said so."""
        node_id = victim.node_id
        if node_id not in configuration.by_id or not self._may_lose_a_disk(configuration):
            return
        if not victim.had_identity:
            return  # it was added and died before it was anybody: there is no disk to name
        self._lost.add(node_id)
        self._lose_disk(victim, rng)

    def _lose_disk(self, victim: SimNode, rng: random.Random) -> None:
        disk = victim.identity.incarnation
        victim.crash()
        victim.lose_disk()
        if rng.random() < STARTED_TOO_EARLY_SHARE:
            self._world.faults.restart_later(victim, rng.uniform(0.0, 0.5))
        self._world.at(rng.uniform(0.1, 3.0), lambda: self._request_replacement(victim, disk, rng))

    def spoil_memory(self, victim: SimNode, rng: random.Random) -> None:
        """A bit of a member's memory is stuck from now on, so that one row of its state is wrong whenever it runs: it has to be found out, and
        costs its disk then.
        """
        configuration = self.configuration()
        if (
            configuration is not None
            and victim.alive
            and victim.node_id in configuration.voters
            and self._may_lose_a_disk(configuration)
        ):
            self._lost.add(victim.node_id)
            self._spoiled[victim.node_id] = rng
            self.may_disagree = True

    def is_spoiled(self, node_id: str) -> bool:
        """Whether a member has such memory."""
        return node_id in self._spoiled

    def found_out(self, victim: SimNode) -> None:
        """A member with a wrong state has stopped because of it: it is given another machine."""
        self._found_at = self._world.now
        self._lose_disk(victim, self._spoiled.pop(victim.node_id))

    def has_bad_memory(self) -> bool:
        """Whether a member with a wrong state is still to be found, or was found too recently to have been replaced."""
        return bool(self._spoiled) or self._world.now < self._found_at + REPLACED_SECONDS

    def _request_replacement(self, node: SimNode, disk: str, rng: random.Random) -> None:
        def done(code: str) -> None:
            self._asked("replace")(code)
            if code in ("", "unknown-member"):
                self._lost.discard(node.node_id)
                self._world.at(rng.uniform(0.0, 0.5), lambda: self._join(node))
            else:
                self._world.at(0.3, lambda: self._request_replacement(node, disk, rng))

        self.request(Change("replace", node.node_id, disk=disk), rng, done)

    def finish(self) -> None:
        """The faults are over: whoever belongs to the cluster is started (lost disks are still being replaced). A machine whose disk was lost and
        that was removed before it met anybody may know none of those who are left: nobody can notify it, so its operator ends it.
        """
        for node_id, node in sorted(self._world.nodes.items()):
            core = node.core
            if core is not None and core.journal.last_index == 1 and not self.belongs(node_id):
                self._world.note(f"operator: {node_id} is switched off: it has nothing, and is no member")
                node.crash()
            if not node.alive and node_id not in self._lost - self._spoiled.keys() and self.belongs(node_id):
                if node.stopped_because is not None or node.never_started:
                    self._join(node)
                else:
                    node.boot()
