"""In some worlds members are given a newer program, one after the other and among the faults; now and then one gets the older program back.

The newer program can run one version more. Checked is that only the older one ever stops for that, and that in the end, when everybody has the
newer one, the cluster works by its version; and, by the code of the last release itself (`last_release`), that it could have been the older one.

So that there is always something new, a part of what both can do passes for new (`NEWS`): an administrator asks for it all the time.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from typing import TYPE_CHECKING
from unittest.mock import patch

from deskraft.node import upgrades
from deskraft.node.raft.membership import Change
from deskraft.node.raft.program import Program
from deskraft.statemachine.accounts.registration.model import RegisterUser
from deskraft.statemachine.accounts.sessions.model import OpenSession
from deskraft.statemachine.accounts.users.model import ResetPassword, SetStaff
from deskraft.statemachine.cluster.upgrades.model import RaiseVersion
from deskraft.statemachine.protocol import KEEP_NODE_KEY_MS, Command, Envelope, encode_envelope
from deskraft.statemachine.released import RELEASED
from deskraft.statemachine.versions import MIN_VERSION, SINCE, VERSION, VERSIONS, since_changed
from scripts.tools.simulator.events import stream
from scripts.tools.simulator.nemesis.last_release import LastRelease
from scripts.tools.simulator.workloads.clients import BOOTSTRAP_AT, Operation

if TYPE_CHECKING:
    from scripts.tools.simulator.member import SimNode
    from scripts.tools.simulator.world import World

# What the last release can run, and one version more: the tree's own, when it has one that is not released.
OLD = Program("old", MIN_VERSION, ("",) * (max(RELEASED, default=VERSION) - MIN_VERSION + 1))
NEW = Program("new", MIN_VERSION, (*OLD.rules, ""))
TREE = Program("tree", MIN_VERSION, ("",) * len(VERSIONS))  # in worlds without upgrades
NEWS = ("SetStaff", "AccountStatus.staff_of")  # a command, and the field that it sets
BACK_SHARE = 0.4  # of the restarts of a member that has the newer program
ALL_BY = 0.8  # of the time with faults
POLL_SECONDS = 0.3  # as a leader does for an upgrade that is due
DOWN_SECONDS = (0.1, 2.0)
REQUEST_SECONDS = 0.5


class Upgrades:
    """Who runs what."""

    def __init__(self, world: World) -> None:
        self._world = world
        self._rng = stream(world.seed, "upgrades")
        self._newer: set[str] = set()
        self._all_newer = False
        self.stopped = 0
        self._last_release = LastRelease(world) if world.settings.upgrades else None

    def program_of(self, node: SimNode) -> Program:
        """What a machine has installed."""
        if not self._world.settings.upgrades:
            return TREE
        return NEW if self._all_newer or node.node_id in self._newer else OLD

    def start(self) -> None:
        """Let it happen, in the worlds that have it."""
        settings = self._world.settings
        if settings.upgrades:
            self._world.at(self._pause(), self._install)
            self._world.at(ALL_BY * settings.fault_seconds, self._install_everywhere)
            self._world.at(BOOTSTRAP_AT, lambda: self._request(0))
        if settings.upgrades or VERSION > 1:
            self._tick()

    @contextmanager
    def news(self) -> Iterator[None]:
        """Until the block is left, `NEWS` came with the newer program's version, for members and for the last release."""
        news = dict.fromkeys(NEWS, NEW.versions[-1])
        if self._last_release is None:
            yield
            return
        try:
            with patch.dict(SINCE, news), patch.dict(self._last_release.since, news):
                since_changed()
                yield
        finally:
            since_changed()

    def _request(self, number: int) -> None:
        """A clerk is given an account, whose row has room for what is new; then comes what is new, again and again."""
        if self._world.calm:
            return
        first: tuple[Command, ...] = (
            OpenSession("s-root", "admin", "hash", "", 10**10),
            RegisterUser("clerk", "clerk", "clerk", "hash"),
            ResetPassword("clerk", "another hash"),
        )
        news = SetStaff("clerk", ("hq",) if number % 2 else ())
        command = first[number] if number < len(first) else news
        operation = Operation(f"upgrade{number}", "staff", command, self._world.now)
        scope, session_id = ("x", "") if number < 2 else ("admin", "s-root")
        self._world.clients.begin(
            operation,
            scope,
            session_id,
            lambda: self._world.at(REQUEST_SECONDS, lambda: self._request(number + 1)),
        )

    def _pause(self) -> float:
        return self._rng.uniform(
            0.0, 2 * ALL_BY * self._world.settings.fault_seconds / (3 * self._world.settings.members)
        )

    def _install(self) -> None:
        if self._all_newer:
            return
        node_id = self._rng.choice(sorted(self._world.nodes))
        if node_id in self._newer and self._rng.random() < BACK_SHARE:
            self._newer.discard(node_id)
        else:
            self._newer.add(node_id)
        self._restart(self._world.nodes[node_id])
        self._world.at(self._pause(), self._install)

    def _install_everywhere(self) -> None:
        late = [node for node in self._world.nodes.values() if self.program_of(node) is OLD]
        self._all_newer = True
        for node in late:
            self._restart(node)

    def _restart(self, node: SimNode) -> None:
        self._world.note(f"{node.node_id} is given the {self.program_of(node).name} program")
        if node.alive:
            self._world.faults.crash(node, self._rng.uniform(*DOWN_SECONDS))

    def _tick(self) -> None:
        """What `node.member` does in a leader."""
        for node in self._world.nodes.values():
            core = node.core
            if core is None or node.paused or core.draining or not core.own_term_applied():
                continue
            if (version := upgrades.due(core)) is not None:
                request_id = self._rng.getrandbits(62)
                terms = ("upgrade:", f"node:{request_id}", b"", KEEP_NODE_KEY_MS, core.now_ms() + 5_000, "")
                envelope = Envelope(request_id, *terms, RaiseVersion(version))
                core.execute(request_id, encode_envelope(envelope, core.state.version), 1.0)
        if self._world.calm and self._world.settings.upgrades:
            self._remove_absent()
        self._world.at(POLL_SECONDS, self._tick)

    def _remove_absent(self) -> None:
        """A member that was added and never got a machine holds the version back, until its operator removes it."""
        life = self._world.life
        if (configuration := life.configuration()) is not None:
            for node_id in sorted(configuration.by_id.keys() - self._world.nodes.keys()):
                life.request(Change("remove", node_id), self._rng, lambda _: None, POLL_SECONDS)

    def check(self, node: SimNode) -> None:
        """After each step of a member."""
        if self._last_release is not None:
            self._last_release.check(node)

    def opened(self, node: SimNode) -> None:
        """A member has read its disk, or a snapshot that it has fetched."""
        if self._last_release is not None and node.program is OLD:
            self._last_release.open_disk(node)

    def outdated(self, node: SimNode) -> bool:
        """Whether a member may have stopped because its program cannot follow; its operator installs the newer one."""
        if self.program_of(node) is NEW:
            return False
        self.stopped += 1
        self._newer.add(node.node_id)
        return True

    def complaint(self) -> str:
        """What is wrong in the end; "" when nothing is."""
        if not self._world.settings.upgrades:
            return ""
        found = {node.core.state.version for node in self._world.nodes.values() if node.core is not None}
        wanted = NEW.versions[-1]
        return (
            "" if found == {wanted} else f"the members work by versions {sorted(found)} and not by {wanted}"
        )
