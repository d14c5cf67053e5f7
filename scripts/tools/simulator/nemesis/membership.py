"""Membership changes during faults: add, promote, remove, replace.

A simulated operator sends each request to random nodes and retries, as `node.admin_requests` does; two operators may request
different changes at once. An added member starts with an empty disk, and a replaced member first loses its disk. Operators may
abandon any change except the replacement of a lost disk, because a three-voter cluster cannot survive a second lost disk
(`may_lose_a_disk`).

The `checker` module verifies that a member stops as removed only if a committed configuration removes it, and that exactly the
members of the final configuration are running at the end.
"""

import random
from collections.abc import Callable
from functools import partial

from deskraft.node.raft.membership import Change, Configuration
from scripts.tools.simulator.member import SimNode
from scripts.tools.simulator.nemesis.outage import FAULTS_END_SECONDS
from scripts.tools.simulator.nemesis.plan import Fault
lazy from deskraft.node.raft.effects import Changed
lazy from scripts.tools.simulator.world import World

LIFE_KINDS = ("add_learner", "promote", "remove_follower", "remove_leader", "replace", "two_operators")
MAX_MACHINES = 9
MIN_VOTERS = 3  # Operators normally keep at least this many voters.
ATTEMPT_SECONDS = 0.5
PATIENCE_SECONDS = 6.0
BOLD_SHARE = 0.3  # The probability of attempting a removal below MIN_VOTERS, in runs with `few_voters`.
STAYS_LEARNER_SHARE = 0.3
# The probability that a member with a lost disk restarts before the operator has replaced it.
STARTED_TOO_EARLY_SHARE = 0.3

Done = Callable[[str], None]


class Life:
    """The simulated operators, who change the membership and track lost disks."""

    def __init__(self, world: World) -> None:
        self._world = world
        self._lost: set[str] = set()  # Members that await replacement.
        self._leaving = 0  # The number of voter removals in progress.
        # The index of the committed configuration when a voter's removal last timed out with an unknown outcome.
        self._maybe_left = 0
        self._request = 0
        self.changes: dict[str, int] = {}  # Counts of finished changes, by kind and result code.

    # Sending membership requests.

    def request(
        self, change: Change, rng: random.Random, done: Done, patience: float = PATIENCE_SECONDS
    ) -> None:
        """Send a membership change to random nodes until a response is final or `patience` seconds pass; then call `done` with the code."""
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

    # The current membership.

    def configuration(self) -> Configuration | None:
        """Return the latest configuration committed on any member, or None before bootstrap. A single member's view may be stale."""
        configuration = self._world.checker.configuration
        return configuration if configuration is not None and configuration.has_cluster_id else None

    # Membership faults.

    def strike(self, fault: Fault, victim: SimNode, rng: random.Random) -> None:
        """Start the membership change that `fault.kind` names. Do nothing before the cluster is bootstrapped."""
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
        # A member that was just added may have no simulated node yet.
        node = self._world.nodes.get(node_id)
        return node is not None and node.core is not None and node.core.guard.leading

    def _add(self, configuration: Configuration, rng: random.Random) -> None:
        world = self._world
        if len(world.nodes) >= MAX_MACHINES:
            return
        # Never reuse an id: a removed member may still have a disk with that id.
        node_id = f"n{len(world.nodes) + 1}"
        wants_vote = rng.random() >= STAYS_LEARNER_SHARE
        change = Change("add", node_id, f"{node_id}:7000", f"{node_id}:8000")
        delay = rng.uniform(0.0, 1.0)
        self.request(change, rng, self._asked("add", lambda: self._start_new(node_id, wants_vote, delay)))

    def _start_new(self, node_id: str, wants_vote: bool, delay: float) -> None:
        world = self._world
        if node_id in world.nodes:
            return  # Another operator has already added and created this member, which may hold data by now.
        world.add_member(node_id)
        world.ids.append(node_id)
        node = world.nodes[node_id]
        node.wants_vote = wants_vote
        world.at(delay, lambda: self._join(node))

    def _join(self, node: SimNode) -> None:
        """Boot a joining member with a configuration from a running member that lists it; retry until such a member exists."""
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
        # Initial members read their configuration from cluster.yml.
        if node.node_id not in world.initial_ids:
            node.joined_by = max(tellers, key=lambda placed: placed.index)
        node.stopped_because = None
        node.boot()

    def belongs(self, node_id: str) -> bool:
        """Return whether the latest committed configuration lists the member. Always true before bootstrap."""
        configuration = self.configuration()
        return configuration is None or node_id in configuration.by_id

    def _promote(self, configuration: Configuration, rng: random.Random) -> None:
        learners = [member.id for member in configuration.members if not member.voter]
        if learners:
            self.request(Change("promote", rng.choice(learners)), rng, self._asked("promote"))

    def _remove(self, configuration: Configuration, node_id: str, rng: random.Random) -> None:
        member = configuration.by_id.get(node_id)
        if member is None or self._is_degraded():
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
                # The removal may already be in a member's log, where it takes effect even if uncommitted.
                self._maybe_left = self._world.checker.membership_at
            on_answer(code)

        self.request(Change("remove", node_id), rng, done)

    def _is_degraded(self) -> bool:
        return bool(self._lost or self._world.bad_memory.spoiled)

    def may_lose_a_disk(self, configuration: Configuration) -> bool:
        """Return whether the cluster can afford to lose a voter's disk.

        It cannot while a removal is pending or has an unknown outcome, because a configuration takes effect as soon as it is in
        a log (Ongaro's thesis, 4.1). A founder whose disk was never registered counts as a failure already,
        because only a majority of the others can register it. So does one that has never stored an entry,
        because an empty disk does not vote (`node.raft.bootstrap`).
        """
        certain = not self._leaving and self._maybe_left < self._world.checker.membership_at
        registered = [member.id for member in configuration.members if member.voter and member.incarnation]
        voting = sum(self._world.nodes[node_id].durable_index > 1 for node_id in registered)
        return certain and not self._is_degraded() and voting > configuration.majority

    def _replace(self, configuration: Configuration, victim: SimNode, rng: random.Random) -> None:
        node_id = victim.node_id
        if node_id not in configuration.by_id or not self.may_lose_a_disk(configuration):
            return
        if not victim.had_identity:
            return  # The member crashed before writing its identity, so it has no incarnation to replace.
        self.replace_disk(victim, rng)

    def replace_disk(self, victim: SimNode, rng: random.Random) -> None:
        """Wipe the victim's disk and request its replacement. The victim may restart with the empty disk before that request."""
        self._lost.add(victim.node_id)
        disk = victim.identity.incarnation
        victim.crash()
        victim.lose_disk()
        if rng.random() < STARTED_TOO_EARLY_SHARE:
            self._world.faults.restart_later(victim, rng.uniform(0.0, 0.5))
        self._world.at(rng.uniform(0.1, 3.0), lambda: self._request_replacement(victim, disk, rng))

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
        """Start all members of the configuration after the faults end, except those whose lost disks are still being replaced.

        Also shut down any removed member with an empty log: it may have no address of a current member, and so never learn of its removal.
        """
        for node_id, node in sorted(self._world.nodes.items()):
            if node.alive:
                self._stop_if_empty_and_removed(node)
            elif not self.belongs(node_id):  # A fault's restart may still be due.
                self._world.at(FAULTS_END_SECONDS, partial(self._stop_if_empty_and_removed, node))
            if not node.alive and node_id not in self._lost and self.belongs(node_id):
                if node.stopped_because is not None or node.never_started:
                    self._join(node)
                else:
                    node.boot()

    def _stop_if_empty_and_removed(self, node: SimNode) -> None:
        if node.core is not None and node.core.journal.last_index == 1 and not self.belongs(node.node_id):
            self._world.note(f"operator: {node.node_id} is switched off: it has nothing, and is no member")
            node.crash()
