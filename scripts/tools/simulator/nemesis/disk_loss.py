"""Mass disk loss, the fault that ends some simulation runs.

At a random time, often during bootstrap, every process crashes and between one and all disks are lost. The machines then
restart at different times, amid further crashes and partitions. No operator replaces a member. The required outcome depends on
the surviving disks:

| surviving disks | required outcome |
|---|---|
| none | a new cluster is bootstrapped |
| a majority of the voters in every configuration on any disk | the cluster serves, with all acknowledged writes |
| fewer | members wait or stop; any leader that still emerges has all acknowledged writes |

An empty cluster must never be bootstrapped while data survives (`checker`). One case is undetectable and is excluded: all
members in cluster.yml have lost their disks, and only a member that joined later, which may be down, still has data. The
simulation then loses that member's disk as well.
"""

import random
from functools import partial

from deskraft.node.raft.core import Core
from deskraft.node.raft.membership import Configuration
from deskraft.node.storage import data_directory
from scripts.tools.members.virtual import ViolationError
from scripts.tools.simulator.disk import SimDisk
from scripts.tools.simulator.events import stream
from scripts.tools.simulator.nemesis.faults_network import cut_paths
from scripts.tools.simulator.nemesis.upgrades import NEW
lazy from scripts.tools.simulator.world import World

BOOTSTRAP_SHARE = 0.5
BOOTSTRAP_SECONDS = (0.0, 3.0)
STARTED_WITHIN_SECONDS = 2.0
HOSTILE_SECONDS = 6.0
CALM_SECONDS = 15.0
MOST_CRASHES = 4
MOST_CUTS = 3


class Loss:
    """The final phase of a run with `Settings.loses_disks`: crash all members, lose disks, and check the recovery."""

    def __init__(self, world: World) -> None:
        self._world = world
        self._rng = rng = stream(world.seed, "loss")
        early = rng.random() < BOOTSTRAP_SHARE
        self.at = rng.uniform(
            *BOOTSTRAP_SECONDS if early else (BOOTSTRAP_SECONDS[1], world.settings.fault_seconds)
        )

    def strike(self) -> None:
        """Lose the disks, run the recovery and check the outcome. Raise ViolationError if the check fails."""
        world = self._world
        world.end_faults()
        for node in world.nodes.values():
            node.crash()
        left = self._lose_disks()
        everything = not left
        if everything:
            world.checker.begin_anew()
            for node in world.nodes.values():
                node.stopped_because = None  # Members that the lost cluster had rejected may start again.
        serves = everything or self._has_majority(left)
        expected = "a birth" if everything else "service" if serves else "nothing"
        world.note(f"data are left on {sorted(left) or 'no disk'}: {expected} is expected")
        self._trouble()
        world.timeline.run_until(world.now + HOSTILE_SECONDS)
        world.network.heal()
        self._start_all()
        world.timeline.run_until(world.now + CALM_SECONDS)
        self._check(serves=serves)

    def _lose_disks(self) -> dict[str, data_directory.Opened]:
        """Wipe a random set of disks, and return the contents of the surviving disks with non-empty logs, by member id."""
        world, rng = self._world, self._rng
        victims = set(rng.sample(world.ids, 1 + rng.randrange(len(world.ids))))
        left = {id_: opened for id_, opened in self._contents().items() if id_ not in victims}
        joined = set(world.ids) - set(world.initial_ids)
        if not left:
            # Even with an empty log, a member that joined later knows the old disks, and refuses new ones.
            victims |= joined
        elif joined.issuperset(left):
            victims, left = set(world.ids), {}
        for node_id in sorted(victims):
            world.nodes[node_id].lose_disk()
        world.faults.stay_down.update(victims & joined)
        world.faults.kinds["lost_disks"] += len(victims)
        world.note(f"the disks of {sorted(victims)} are lost")
        return left

    def _contents(self) -> dict[str, data_directory.Opened]:
        found = {}
        for node_id, node in self._world.nodes.items():
            if node.had_identity and not data_directory.is_new(node.disk):
                disk = SimDisk(random.Random(0))  # The copy has no active faults or failpoints.
                disk.restore(node.disk.image())
                opened = data_directory.open_storage(
                    disk, node.identity, self._world.settings.segment_bytes, versions=NEW.versions
                )
                if opened.journal.last_index > 1:
                    found[node_id] = opened
        return found

    def _has_majority(self, left: dict[str, data_directory.Opened]) -> bool:
        """Return whether the cluster was bootstrapped and the surviving disks form a majority of every configuration that may apply."""
        committed = self._world.checker.configuration
        if committed is None or not committed.has_cluster_id:
            return False
        configurations = [committed, *(opened.journal.membership.configuration for opened in left.values())]
        return all(self._counted(each, left) >= each.majority for each in configurations)

    def _counted(self, configuration: Configuration, left: dict[str, data_directory.Opened]) -> int:
        """Count the configuration's voters whose disks survived, excluding members with corrupt memory."""
        nodes = self._world.nodes
        intact = [id_ for id_ in left if not self._world.bad_memory.is_spoiled(id_)]
        return sum(configuration.counts(id_, nodes[id_].identity.incarnation) for id_ in intact)

    # Recovery after the disk loss.

    def _trouble(self) -> None:
        """Schedule staggered restarts of all members, plus further crashes and partitions."""
        world, rng = self._world, self._rng
        for node_id in world.ids:
            world.at(rng.uniform(0.0, STARTED_WITHIN_SECONDS), partial(self._start, node_id))
        for _ in range(rng.randrange(MOST_CRASHES)):
            node = world.nodes[rng.choice(world.ids)]
            world.faults.crash(node, rng.uniform(0.1, 1.0), after=rng.uniform(0.5, HOSTILE_SECONDS - 1.0))
        for _ in range(rng.randrange(MOST_CUTS)):
            one = rng.choice(world.ids)
            pairs = [pair for pair in world.network.links if one in pair]
            seconds = rng.uniform(0.1, HOSTILE_SECONDS / 2)
            world.at(
                rng.uniform(0.0, HOSTILE_SECONDS / 2),
                partial(cut_paths, world, pairs, seconds, rng),
            )

    def _start(self, node_id: str) -> None:
        """Boot a stopped member, unless it joined later and lost its configuration together with its disk."""
        node = self._world.nodes[node_id]
        configured = node.node_id in self._world.initial_ids or not data_directory.is_new(node.disk)
        if not node.alive and node.stopped_because is None and configured:
            node.boot()

    def _start_all(self) -> None:
        for node_id in sorted(self._world.nodes):
            self._start(node_id)

    def _check(self, *, serves: bool) -> None:
        world = self._world
        leading: list[Core] = [
            node.core
            for node in world.nodes.values()
            if node.core is not None and node.core.own_term_applied()
        ]
        if serves and len(leading) != 1:
            stopped = {id_: node.stopped_because for id_, node in world.nodes.items() if node.stopped_because}
            raise ViolationError(
                f"enough disks are left, and {len(leading)} members lead; stopped: {stopped}"
            )
        if world.checker.began_anew:
            return
        for core in leading:
            world.checker.must_hold(world.operations, core.state, f"after the loss, on {core.node_id}")
