"""Execution of a fault plan: the effect of each kind of fault on the simulated cluster.

| kind | effect |
|---|---|
| crash, crash_majority, crash_all | members crash, may lose unsynced data, and restart |
| crash_in_call | a member crashes inside the n-th write, sync, rename or removal from now |
| crash_at | a member crashes or gets a disk error at a named call site (`failpoints`) |
| cut, isolate, halves, bridge, one_way | temporary partitions; `bridge` leaves one member connected to two separated halves |
| power_loss | a machine stops without closing its connections, which stay half-open on its peers |
| pause, pause_several | processes are suspended, and later resume |
| held_up | one turn blocks the event loop for a long time, while threads keep running |
| freeze, slow_link | a member's messages arrive late, either all at once or at a low bandwidth |
| torn_frame, reconnect | a connection closes mid-frame; the sender reconnects while its old messages still arrive |
| garbled | a frame is corrupted, duplicated, dropped or reordered; the receiver must detect this and disconnect |
| slow_disk, hung_disk, full_disk, failing_sync, bit_rot, lost_file, misread, wipe | disk faults |
| snapshot, install | a member writes a snapshot; a lagging member fetches one during further snapshots or a crash |
| spoiled_fetch, interrupted_fetch, colliding_snapshots | a snapshot fetch is corrupted, cut off, or races a local snapshot |
| stuck_bit | a row of one member's state is corrupted in memory, and again after each restart |
| transfer | the leader is asked to transfer leadership |
| skew, clock_jumps | one member's wall clock is offset, or jumps repeatedly |

The kinds in `LIFE_KINDS` change the membership. Network and disk faults have their own modules; this module implements the
process and clock faults and dispatches the rest.
"""

import random
from collections import Counter
from collections.abc import Callable
from dataclasses import replace
from functools import partial

from scripts.tools.simulator.events import stream
from scripts.tools.simulator.nemesis.failpoints import points
from scripts.tools.simulator.nemesis.faults_disk import DISK_FAULTS
from scripts.tools.simulator.nemesis.faults_network import NETWORK_FAULTS
from scripts.tools.simulator.nemesis.membership import LIFE_KINDS
from scripts.tools.simulator.nemesis.plan import BOOTSTRAP_SITES, LEADER, SOURCE, Fault
lazy from scripts.tools.simulator.member import SimNode
lazy from scripts.tools.simulator.world import World

type Strike = Callable[[World, Fault, SimNode, random.Random], None]

# `node.raft.cluster_clock` discards the samples of a skewed clock within this time.
CLOCK_SETTLES_SECONDS = 3.5
MAX_SKEW_MS = 3_600_000
CALLS_AHEAD = 12  # `crash_in_call` fires within this many system calls.
BOOTSTRAP_SHARE = 0.2
LONG_TURN_SECONDS = (0.05, 3.0)  # The range of event loop stalls, as from garbage collection or swapping.
PASSES_AHEAD = 3  # `crash_at` fires within this many passes of its call site.


class Injector:
    """Executes the fault plan, and counts the injected faults by kind."""

    def __init__(self, world: World) -> None:
        self._world = world
        self.kinds: Counter[str] = Counter()
        # Members that cannot restart: they joined later and lost their disks (see `loss`).
        self.stay_down: set[str] = set()

    def before_bootstrap(self) -> None:
        """Arm the failpoints that a member reaches only on its first boot, such as writing its identity, before the plan starts."""
        world, only = self._world, self._world.settings.only
        rng = stream(world.seed, "birth")
        planned = [fault for fault in world.plan if only is None or fault.number in only]
        own = [fault.point for fault in planned if fault.point.startswith(BOOTSTRAP_SITES)]
        for point in own:
            world.failpoints.arm(point, 1 + rng.randrange(len(world.ids)))
        if not own and "crash_at" in world.settings.faults and rng.random() < BOOTSTRAP_SHARE:
            passed = [
                point for point in points() if point.startswith("data_directory.") and "identity" in point
            ]
            world.failpoints.arm(rng.choice(passed), 1 + rng.randrange(len(world.ids)))

    def start(self, plan: list[Fault]) -> None:
        """Schedule all faults of the plan, or only those listed in `Settings.only`."""
        only = self._world.settings.only
        for fault in plan:
            if only is None or fault.number in only:
                begin = self._arm if fault.trigger else self._execute
                self._world.at(fault.at - self._world.now, partial(begin, fault))

    def _arm(self, fault: Fault) -> None:
        world = self._world

        def fire(source: SimNode) -> None:
            victim = source.node_id if fault.victim == SOURCE else fault.victim
            due = replace(fault, at=world.now + fault.delay, victim=victim)
            world.at(fault.delay, partial(self._execute, due))

        world.triggers.wait_for(fault.trigger, fault.skips, fire)

    def _execute(self, fault: Fault) -> None:
        if self._world.calm:
            return
        victim = self._victim(fault)
        self.kinds[fault.kind] += 1
        self._world.note(f"fault {fault}" + (f" = {victim.node_id}" if fault.victim == LEADER else ""))
        if self._world.recorder is not None:
            self._world.recorder.fault(fault, victim.node_id)
        _STRIKES[fault.kind](self._world, fault, victim, random.Random(fault.seed))

    def _victim(self, fault: Fault) -> SimNode:
        nodes = self._world.nodes
        if fault.victim != LEADER:
            return nodes[fault.victim]
        leaders = [
            (node.core.guard.term, node)
            for node in nodes.values()
            if node.core is not None and node.core.guard.leading
        ]
        if leaders:
            return max(leaders, key=lambda pair: pair[0])[1]
        return nodes[self._world.ids[fault.seed % len(self._world.ids)]]

    def all_of(self, fault: Fault, victim: SimNode) -> list[SimNode]:
        """Return the victim and the fault's group. If the victim, chosen as leader, is already in the group, add another member."""
        chosen = list(dict.fromkeys((victim.node_id, *fault.group, *self._world.ids)))
        return [self._world.nodes[node_id] for node_id in chosen[: 1 + len(fault.group)]]

    def crash(self, node: SimNode, duration: float, after: float = 0.0) -> None:
        """Crash a node after `after` seconds, and restart it with a repaired disk `duration` seconds later."""

        def crash() -> None:
            node.crash()
            self.restart_later(node, duration)

        if after:
            self._world.at(after, crash)
        else:
            crash()

    def restart_later(self, node: SimNode, duration: float) -> None:
        """Restart a crashed node after `duration` seconds, unless it has already restarted, has fail-stopped or must stay down."""
        boots = node.boots

        def restart() -> None:
            is_due = node.boots == boots and node.node_id not in self.stay_down
            if is_due and not node.alive and node.stopped_because is None:
                node.boot()

        self._world.at(duration, restart)


def _crash(world: World, fault: Fault, victim: SimNode, _rng: random.Random) -> None:
    world.faults.crash(victim, fault.duration)


def _crash_majority(world: World, fault: Fault, victim: SimNode, rng: random.Random) -> None:
    for node in world.faults.all_of(fault, victim):
        world.faults.crash(node, rng.uniform(0.1, 0.1 + fault.duration))


def _crash_all(world: World, _fault: Fault, _victim: SimNode, rng: random.Random) -> None:
    for node in list(world.nodes.values()):
        world.faults.crash(node, rng.uniform(0.1, 2.0))


def _crash_in_call(world: World, fault: Fault, victim: SimNode, rng: random.Random) -> None:
    if victim.alive:
        victim.disk.crash_in = rng.randrange(CALLS_AHEAD)
        world.faults.crash(victim, 0.2, after=fault.duration)


def _crash_at(world: World, fault: Fault, _victim: SimNode, rng: random.Random) -> None:
    """Arm the fault's failpoint, or a random one. It fires on whichever member reaches it, which may take a long time."""
    if not fault.point:
        point = world.failpoints.choose(rng)
        world.note(f"armed: {point}")
        world.failpoints.arm(point, 1 + rng.randrange(PASSES_AHEAD))
    elif not world.failpoints.waits_at(fault.point) and not fault.point.startswith(BOOTSTRAP_SITES):
        world.failpoints.arm(fault.point)


def _pause(world: World, fault: Fault, victim: SimNode, _rng: random.Random) -> None:
    for node in world.faults.all_of(fault, victim):
        node.paused_until = max(node.paused_until, world.now + fault.duration)


def _power_loss(world: World, fault: Fault, victim: SimNode, _rng: random.Random) -> None:
    """Cut the victim's power without closing its connections, which stay half-open on its peers."""
    victim.crash(silent=True)
    world.faults.restart_later(victim, fault.duration)


def _held_up(world: World, fault: Fault, victim: SimNode, rng: random.Random) -> None:
    """Stall several of the victim's event loop turns, while its threads keep running."""

    def hold() -> None:
        if not world.calm:
            shortest, longest = LONG_TURN_SECONDS
            # Log-uniform distribution.
            victim.next_turn_takes = shortest * (longest / shortest) ** rng.random()

    for _ in range(1 + int(fault.amount * 6)):
        world.at(rng.uniform(0.0, fault.duration), hold)


def _transfer(_world: World, _fault: Fault, victim: SimNode, _rng: random.Random) -> None:
    if victim.core is not None:
        victim.core.transfer_leadership()


def _stuck_bit(world: World, _fault: Fault, victim: SimNode, rng: random.Random) -> None:
    world.bad_memory.strike(victim, rng)


def _when_clocks_agree(world: World, action: Callable[[], None]) -> None:
    """Reset all clock skews, wait for the cluster clock to settle, then run `action`, so that only one clock is wrong at a time.

    With one or two voters, a single wrong clock is not a minority. Such runs skip the log time check, but keep all other checks.
    """
    nodes = world.nodes
    if world.settings.few_voters:
        world.checker.log_time_promised = False
    began = world.now
    for node in nodes.values():
        if node.skew_ms:
            node.skew_ms, node.clock_set_at = 0, began

    def go() -> None:
        if not world.calm and all(
            node.skew_ms == 0 and node.clock_set_at <= began for node in nodes.values()
        ):
            action()

    world.at(CLOCK_SETTLES_SECONDS, go)


def _skew(world: World, _fault: Fault, victim: SimNode, rng: random.Random) -> None:
    skew_ms = rng.randrange(-MAX_SKEW_MS, MAX_SKEW_MS)

    def set_wrong() -> None:
        victim.skew_ms = skew_ms

    _when_clocks_agree(world, set_wrong)


def _clock_jumps(world: World, fault: Fault, victim: SimNode, rng: random.Random) -> None:
    """Make the victim's clock jump back and forth, by milliseconds up to an hour, and leave it skewed."""
    count = 2 + int(fault.amount * 8)
    jumps = [int(rng.choice((-1, 1)) * MAX_SKEW_MS ** rng.random()) for _ in range(count)]
    delays = [rng.uniform(0, fault.duration) for _ in jumps]

    def jump(skew_ms: int) -> None:
        if not world.calm and victim.skew_ms != 0:
            # A skew of zero means that another fault has reset this clock in order to skew a different member's.
            victim.skew_ms = skew_ms

    def begin() -> None:
        victim.skew_ms = 1
        for delay, skew_ms in zip(delays, jumps, strict=True):
            world.at(delay, partial(jump, skew_ms))

    _when_clocks_agree(world, begin)


def _change_members(world: World, fault: Fault, victim: SimNode, rng: random.Random) -> None:
    world.life.strike(fault, victim, rng)


_STRIKES: dict[str, Strike] = {
    **NETWORK_FAULTS,
    **DISK_FAULTS,
    "crash": _crash,
    "crash_majority": _crash_majority,
    "crash_all": _crash_all,
    "crash_in_call": _crash_in_call,
    "crash_at": _crash_at,
    "power_loss": _power_loss,
    "held_up": _held_up,
    "pause": _pause,
    "pause_several": _pause,
    "transfer": _transfer,
    "stuck_bit": _stuck_bit,
    "skew": _skew,
    "clock_jumps": _clock_jumps,
    **dict.fromkeys(LIFE_KINDS, _change_members),
}
