"""Rolling upgrades during faults: in some runs, members are upgraded one at a time, and occasionally rolled back.

The new release supports one more version than the old release. The checks are that only the old release ever stops for an
unsupported version, that the cluster reaches the new version once all members are upgraded, and that the real code of the last
release (`last_release`) matches the simulated old release.

So that there is always a new feature to test, one existing feature is treated as new (`NEWS`), and an administrator uses it constantly.
"""

from collections.abc import Iterator
from contextlib import contextmanager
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
lazy from scripts.tools.simulator.member import SimNode
lazy from scripts.tools.simulator.world import World

# OLD supports the versions of the last release. NEW supports one more, which is the working tree's unreleased version if it has one.
OLD = Program("old", MIN_VERSION, ("",) * (max(RELEASED, default=VERSION) - MIN_VERSION + 1))
NEW = Program("new", MIN_VERSION, (*OLD.rules, ""))
TREE = Program("tree", MIN_VERSION, ("",) * len(VERSIONS))  # The release used in runs without upgrades.
# The simulator treats `SetStaff` and its field `staff_of` as new. New fields must come last in their record, so it also treats
# `AccountStatus.listing` as new, and `NewPerson.listing`, from which an import sets that field, with the fields after it.
NEWS = (
    "SetStaff",
    "AccountStatus.staff_of",
    "AccountStatus.listing",
    "NewPerson.listing",
    "NewPerson.address_from",
    "NewPerson.leaving",
)
BACK_SHARE = 0.4  # The probability that an already upgraded member is rolled back when picked.
ALL_BY = 0.8  # All members are upgraded by this fraction of the fault phase.
POLL_SECONDS = 0.3  # How often the leader checks whether the cluster version can be raised.
DOWN_SECONDS = (0.1, 2.0)
REQUEST_SECONDS = 0.5


class Upgrades:
    """Tracks which release each member runs, and performs upgrades and rollbacks."""

    def __init__(self, world: World) -> None:
        self._world = world
        self._rng = stream(world.seed, "upgrades")
        self._newer: set[str] = set()
        self._all_newer = False
        self.stopped = 0
        self._last_release = LastRelease(world) if world.settings.upgrades else None

    def program_of(self, node: SimNode) -> Program:
        """Return the release installed on the member."""
        if not self._world.settings.upgrades:
            return TREE
        return NEW if self._all_newer or node.node_id in self._newer else OLD

    def start(self) -> None:
        """Schedule the upgrades, if this run has them, and start polling for a due version raise."""
        settings = self._world.settings
        if settings.upgrades:
            self._world.at(self._pause(), self._install)
            self._world.at(ALL_BY * settings.fault_seconds, self._install_everywhere)
            self._world.at(BOOTSTRAP_AT, lambda: self._request(0))
        if settings.upgrades or VERSION > 1:
            self._tick()

    @contextmanager
    def news(self) -> Iterator[None]:
        """Within this context, treat `NEWS` as introduced by the newest version, both in the members and in the last release's code."""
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
        """Send the next request: first set up a clerk's account with a row that can hold the new field, then repeat the new command."""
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
        """Make the leader propose a version raise when one is due, as `node.member` does in production."""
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
        """Remove members that were added but never started, because they block the version raise."""
        life = self._world.life
        if (configuration := life.configuration()) is not None:
            for node_id in sorted(configuration.by_id.keys() - self._world.nodes.keys()):
                life.request(Change("remove", node_id), self._rng, lambda _: None, POLL_SECONDS)

    def check(self, node: SimNode) -> None:
        """Compare a member's digest with the last release's, in runs with upgrades. Called after every member step."""
        if self._last_release is not None:
            self._last_release.check(node)

    def opened(self, node: SimNode) -> None:
        """Check that the last release can open the disk of a member on the old release, after it boots or installs a snapshot."""
        if self._last_release is not None and node.program is OLD:
            self._last_release.open_disk(node)

    def outdated(self, node: SimNode) -> bool:
        """Return whether a member that stopped on an unsupported version was running the old release; if so, upgrade it."""
        if self.program_of(node) is NEW:
            return False
        self.stopped += 1
        self._newer.add(node.node_id)
        return True

    def complaint(self) -> str:
        """Return an error message if the members have not all reached the new version at the end of the run, otherwise ""."""
        if not self._world.settings.upgrades:
            return ""
        found = {node.core.state.version for node in self._world.nodes.values() if node.core is not None}
        wanted = NEW.versions[-1]
        return (
            "" if found == {wanted} else f"the members work by versions {sorted(found)} and not by {wanted}"
        )
