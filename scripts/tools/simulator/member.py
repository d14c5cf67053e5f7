"""A simulated member: the production `node.pipeline` running on virtual time, a lossy disk and an unreliable network.

This module simulates the process (ticks, pauses, crashes), the WAL thread (which runs the chunks of the production
`node.storage.group_commit`, each with a delay) and the thread for other blocking disk calls. All logic is production code,
including background sequences. The process can crash between any two work items, inside any disk call, or while a disk call is
pending; a disk call may also hang forever.
"""

import random
from collections import deque
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from typing import Any

from deskraft.node.errors import FailStopError, OtherProgramError, StorageError
from deskraft.node.pipeline import OnJournal, OnThread, Pause, Pipeline, Sequence, Work
from deskraft.node.raft.admission import NoPlaceError
from deskraft.node.raft.core import Core
from deskraft.node.raft.effects import Changed, CommandResult, Fail, ReadReady
from deskraft.node.raft.log import RaftLog
from deskraft.node.raft.membership import ConfigurationAt
from deskraft.node.raft.messages import HealthReport
from deskraft.node.snapshot_transfer import SnapshotFetcher
from deskraft.node.storage.group_commit import GROUP_BYTES, Chunk, GroupCommit
from deskraft.node.storage.snapshot_files import SnapshotHead
from deskraft.node.storage.wal import SEGMENT_BYTES
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.state import State
from scripts.tools.members.virtual import ViolationError, VirtualMember, initial_configuration
from scripts.tools.simulator.disk import SimDisk, SimulatedCrashError
from scripts.tools.simulator.nemesis import rare_failpoints
lazy from scripts.tools.simulator.world import World

TICK_SECONDS = 0.06

RESTART_SECONDS = 0.2  # The delay before restarting a member that crashed at a failpoint.


class SimCore(Core):
    """A core whose log retention after a snapshot comes from the simulation settings. `terms` are the arguments of `Core`."""

    def __init__(self, node: SimNode, **terms: Any) -> None:
        super().__init__(**terms)
        self._node = node

    def trim(self, index: int) -> None:
        self.journal.trim_behind(index, self._node.trim_behind, self._node.world.settings.trim_behind_bytes)


class SimNode(VirtualMember):
    """A member whose I/O takes random time and may fail."""

    def __init__(self, world: World, node_id: str) -> None:
        super().__init__(node_id, SimDisk(world.rng, world.failpoints), world.clock)
        self.world = world
        self._timeline = world.timeline
        self.boots = 0
        self.paused_until = 0.0
        self.next_turn_takes = 0.0  # An injected duration for the next turn, in seconds.
        # The event loop is blocked until then; unlike in a pause, threads keep running.
        self.held_until = 0.0
        self._late = 0.0  # The duration of the current long turn, which delays its outgoing effects.
        self._turned_at = -TICK_SECONDS
        self.clock_set_at = 0.0  # When the member's clock skew was last reset to zero.
        self.slow_until = 0.0
        self.disk_seconds = 0.0  # Added to every disk call.
        self.low_at = float("-inf")  # The time of the member's last turn with low disk space.
        self.hangs = False  # All disk calls hang until the member restarts.
        self.loses_calls = False  # Only disk calls outside the WAL thread hang.
        self.stuck = False  # A disk call is overdue because of a simulated hang.
        self.stopped_because: str | None = None
        self.no_place = False  # The member stopped because it was removed or replaced.
        self.never_started = True
        self.had_identity = False  # False if the member crashed before it first wrote its identity.
        self.joined_by: ConfigurationAt | None = None  # the configuration fetched by a joining member
        self.changes: dict[int, Callable[[Changed], None]] = {}
        self._links_checked_at = -1
        self.trims_as_usual()

    @property
    def paused(self) -> bool:
        return self._timeline.now < self.paused_until

    def trims_as_usual(self) -> None:
        """Restore the configured number of log entries kept after a snapshot; it is small, so that lagging members need snapshots."""
        self.trim_behind = self.world.settings.trim_behind

    def lose_disk(self) -> None:
        """Erase the disk; the next boot creates a new identity."""
        self.disk.restore({})

    @property
    def alive(self) -> bool:
        return self.pipeline is not None

    @property
    def fetcher(self) -> SnapshotFetcher:
        assert self.pipeline is not None
        return self.pipeline.fetcher

    def boot(self) -> None:
        """Start the member's process, which may crash during startup."""
        # Assume that the operator repairs the disk before restarting the member.
        self.disk.full = self.disk.failing = self.hangs = self.loses_calls = self.stuck = False
        self.boots += 1
        self.never_started = self.no_place = False
        self.stopped_because = None
        try:
            self._start()
        except SimulatedCrashError, OSError:
            self._die()
        except OtherProgramError as error:
            self.stopped(str(error), error)

    def _start(self) -> None:
        configuration = self.joined_by or initial_configuration(self.world.initial_ids)
        self.read_identity(configuration, f"{self.node_id}.{self.boots}")
        self.had_identity = True
        self.program = self.world.upgrades.program_of(self)
        opened = self.open_storage(self.world.settings.segment_bytes)
        # (frame number, highest log index) of each unsynced frame.
        self._unsynced: deque[tuple[int, int]] = deque()
        group_bytes = GROUP_BYTES * self.world.settings.segment_bytes // SEGMENT_BYTES
        self._commits = GroupCommit(opened.log, self._synced, self._failed, self.world.clock, group_bytes)
        self._journal_busy = False
        self._chunk: Chunk | None = None  # The chunk that the WAL thread is writing.
        # Thread callbacks queued while the event loop was blocked.
        self._completions: deque[Callable[[], None]] = deque()
        self._under_way: list[Callable[[], object]] = []  # Disk calls in progress on any thread.
        self.results: dict[int, Callable[[Outcome | None, str], None]] = {}
        self.reads: dict[int, Callable[[State, int], None]] = {}
        self.pipeline = Pipeline(
            self,
            self.disk,
            opened,
            self.world.settings.snapshot_every,
            self.world.clock,
            self.world.settings.limits,
        )
        if self.world.settings.distance is not None:
            self.pipeline.core.set_reporter(self._report)
        self.world.upgrades.opened(self)
        self._mutate()
        self._later(self.world.rng.uniform(0, TICK_SECONDS), self._tick)
        self._links_checked_at = -1
        self.world.sinks.attend(self)

    def _report(self) -> HealthReport:
        """Return the part of a health report that consensus uses."""
        assert self.core is not None
        return HealthReport(hears=tuple(filter(self.core.reachable, self.core.others)), sync_seconds=None)

    def _mutate(self) -> None:
        if self.world.settings.mutate is not None:
            self.world.settings.mutate(self)

    # Process scheduling.

    def _later(self, delay: float, action: Callable[[], None], *, thread: bool = False) -> None:
        """Schedule `action` after `delay`, unless the process has crashed or restarted by then.

        A paused process runs the action when it resumes. With `thread=True`, a blocked event loop does not delay the action.
        """
        self._timeline.at(delay, partial(self._act, self.pipeline, action, thread))

    def _act(self, pipeline: Pipeline | None, action: Callable[[], None], thread: bool) -> None:
        if self.pipeline is not pipeline:
            return
        now = self._timeline.now
        if now < self.paused_until and not (thread and self.held_until == self.paused_until):
            self._later(self.paused_until - now, action, thread=thread)
        else:
            action()

    def _tick(self) -> None:
        """Run a timer turn, unless another turn ran recently; every turn checks all deadlines."""
        idle = self._timeline.now - self._turned_at
        if idle < TICK_SECONDS / 2:
            self._later(TICK_SECONDS - idle, self._tick)
            return
        self.turn()
        self._later(TICK_SECONDS, self._tick)

    def turn(self) -> None:
        if self.pipeline is not None and self._timeline.now >= self.paused_until:
            self._turned_at = self._timeline.now
            if self.next_turn_takes:
                self._long_turn(self.pipeline)
            else:
                self.pipeline.turn()

    def _long_turn(self, pipeline: Pipeline) -> None:
        """Run a turn that takes `next_turn_takes` seconds: threads keep running, and outgoing effects wait until the turn ends."""
        world = self.world
        self._late, self.next_turn_takes = self.next_turn_takes, 0.0
        with world.time_passes(self._late):
            pipeline.turn()
        if self.pipeline is pipeline:
            self.held_until = self.paused_until = max(self.paused_until, world.now + self._late)
            self.wake()
        self._late = 0.0

    def _on_loop(self, action: Callable[[], None]) -> None:
        """Run a thread's callback once the event loop is free, in FIFO order, even if a pause ends early with callbacks still queued."""
        if self._completions or self._timeline.now < self.paused_until:
            self._completions.append(action)
            self._later(0.0, self._run_completions)
        else:
            action()

    def _run_completions(self) -> None:
        while self._completions and self.pipeline is not None:
            self._completions.popleft()()

    def receive(self, peer_id: str, payload: bytes) -> None:
        if self.pipeline is not None:
            self.pipeline.receive(peer_id, payload)

    def bytes_arrived(self, peer_id: str, size_bytes: int, is_mid_message: bool) -> None:
        if self.pipeline is not None:
            self.pipeline.bytes_arrived(peer_id, size_bytes, is_mid_message)

    def crash(self, *, silent: bool = False) -> None:
        """Crash the process or the whole machine. With `silent`, the machine loses power and peers see no connection close.

        Disk calls in progress may reach the disk partly or fully, without being acknowledged.
        """
        if self.pipeline is None:
            return
        disk = self.disk
        inside_call = disk.full or disk.failing or (disk.crash_in is not None and disk.crash_in < 0)
        if not inside_call and self.world.rng.random() < 0.7:
            for call in self._under_way:
                disk.crash_in = self.world.rng.randrange(5)
                # A fetched snapshot may be corrupt.
                with suppress(SimulatedCrashError, OSError, StorageError):
                    call()
        self._die(silent=silent)

    def _die(self, *, silent: bool = False) -> None:
        self.pipeline = None
        self.next_turn_takes = 0.0
        struck = self.disk.struck
        self.disk.crash(True if silent else None)
        self.world.links_of_dead(self.node_id, silent)
        if struck:  # No fault has scheduled a restart, because a failpoint fires at an unpredictable time.
            self.world.note(f"{self.node_id} was struck at {struck}")
            self.world.faults.restart_later(self, RESTART_SECONDS)

    # The simulated WAL thread.

    def _work_journal(self) -> None:
        if self._journal_busy or (chunk := self._commits.take()) is None:
            return
        self._journal_busy = True
        self._chunk = chunk
        self._call(chunk, lambda report: report(), self._failed, self._journal_done)

    def _journal_done(self) -> None:
        self._journal_busy = False
        self._work_journal()

    def _synced(self, number: int) -> None:
        while self._unsynced and self._unsynced[0][0] <= number:
            self.durable_index = max(self.durable_index, self._unsynced.popleft()[1])
        assert self.pipeline is not None
        self.pipeline.synced(number)

    def _failed(self, error: BaseException) -> None:
        if self.pipeline is not None:  # Otherwise an earlier error has already stopped the member.
            self.pipeline.fail(error)

    def _call_seconds(self) -> float:
        slow = self._timeline.now < self.slow_until
        bounds = (0.05, 0.6) if slow else (0.0001, 0.003)
        return self.disk_seconds + self.world.rng.uniform(*bounds)

    def _call[T](
        self,
        call: Callable[[], T],
        succeeded: Callable[[T], None],
        broke: Callable[[Exception], None],
        ended: Callable[[], None] = lambda: None,
    ) -> None:
        """Run a disk call on a simulated thread after a random delay. The call may hang forever, and the process may crash meanwhile."""
        self._under_way.append(call)
        delay = self._call_seconds()

        def finish() -> None:
            if self.hangs or (self.loses_calls and call is not self._chunk):
                self.stuck = True
                return
            self._under_way.remove(call)
            try:
                result = call()
            except Exception as error:  # noqa: BLE001 - passed to the caller's error callback
                self._on_loop(partial(broke, error))
                return
            self._on_loop(partial(succeeded, result))
            if self.pipeline is not None:
                ended()

        self._later(delay, finish, thread=True)

    # Background sequences of the pipeline.

    def run(self, sequence: Sequence) -> None:
        self._later(0.0, lambda: self._go_on(sequence))

    def _go_on(self, sequence: Sequence, result: object = None, error: Exception | None = None) -> None:
        if self.pipeline is None:
            return
        work = self.pipeline.advance(sequence, result, error)
        if work is not None:
            self._begin(sequence, work)

    def _begin(self, sequence: Sequence, work: Work) -> None:
        def succeeded(result: object) -> None:
            self._go_on(sequence, result)

        def broke(error: Exception) -> None:
            self._go_on(sequence, error=error)

        match work:
            case OnJournal(task):
                self._commits.run(task, lambda error: self._go_on(sequence, error=error))
                self._work_journal()
            case OnThread(task):
                if task == self.log.try_to_prepare_spare:
                    rare_failpoints.before_spare(self.world, self)
                self._call(task, succeeded, broke)
            case Pause(seconds):
                self._later(seconds, lambda: self._go_on(sequence))

    # The implementation of `node.pipeline.Port`.

    def make_rng(self) -> random.Random:
        return random.Random(self.world.rng.getrandbits(64))

    def core_factory(self) -> Callable[..., Core]:
        return partial(SimCore, self)

    def make_core(self, journal: RaftLog, state: State, head: SnapshotHead | None) -> Core:
        core = super().make_core(journal, state, head)
        sizes = self.world.settings
        if not sizes.small_limits:  # `small_limits` sets even smaller sizes.
            core.guard.window_bytes, journal.message_bytes = sizes.window_bytes, sizes.message_bytes
        return core

    def submit(self, payload: bytes, max_index: int, preamble: bytes) -> int:
        self.submitted = self._commits.submit(payload, max_index, preamble)
        self._unsynced.append((self.submitted, max_index))
        if not self._journal_busy:
            # Start the WAL thread after this turn, so that it normally writes all of the turn's frames together.
            self._later(0.0, self._work_journal, thread=True)
        return self.submitted

    def send(self, peer_id: str, payload: bytes) -> None:
        if self._late:
            self._later(self._late, partial(self.world.send, self.node_id, peer_id, payload))
        else:
            self.world.send(self.node_id, peer_id, payload)

    def perform(self, effect: CommandResult | Fail | ReadReady | Changed) -> None:
        if self._late:
            self._later(self._late, partial(self._perform, effect))
        else:
            self._perform(effect)

    def _perform(self, effect: CommandResult | Fail | ReadReady | Changed) -> None:
        match effect:
            case CommandResult(request_id, outcome):
                if (callback := self.results.pop(request_id, None)) is not None:
                    callback(outcome, "")
            case Fail(request_id, failure):
                if (callback := self.results.pop(request_id, None)) is not None:
                    callback(None, failure)
            case Changed(request_id):
                if (answer := self.changes.pop(request_id, None)) is not None:
                    answer(effect)
            case ReadReady(token, read_index):
                assert self.core is not None
                if (read := self.reads.pop(token, None)) is not None:
                    read(self.core.state, read_index)

    def wake(self) -> None:
        self.world.at(0.0, self.turn)

    def turned(self, applied: bool) -> None:
        assert self.pipeline is not None
        core = self.pipeline.core
        if core.configuration_version != self._links_checked_at:
            self._links_checked_at = core.configuration_version
            self.world.network.members_changed(self.node_id)
        self.world.bad_memory.turned(core)
        if self.disk.reported_low:
            self.low_at = self._timeline.now
        self.world.check(self)
        if (waiting := len(self.pipeline._hold_back)) > self.world.settings.limits.held_turns + 1:
            raise ViolationError(f"{self.node_id} lets {waiting} turns pile up behind its disk")
        super().turned(applied)

    def installed(self) -> None:
        self.world.upgrades.opened(self)
        self._mutate()
        super().installed()
        self.world.installs += 1

    def note(self, message: str) -> None:
        self.world.note(f"{self.node_id} {message}")

    def alarm(self, message: str) -> None:
        if self.disk.spoiled and message.startswith("the fetched snapshot was refused"):
            self.disk.spoiled -= 1
        elif not (
            self._is_about_room(message)
            or self.world.archives.has_cause(message)
            or (self.world.bad_memory.has_struck and message.startswith("nodes disagree about the state"))
        ):
            raise ViolationError(f"{self.node_id} raises an alarm without cause: {message}")
        self.note(message)

    def _is_about_room(self, message: str) -> bool:
        """Return whether a recent report of low disk space explains the alarm."""
        if message.startswith("the disk has "):
            return self.disk.reported_low
        low = self.world.scarcity.lately_low()
        return low and message.startswith("fewer than a quorum of the nodes have enough free disk space")

    def stopped(self, message: str, cause: BaseException) -> None:
        match cause:
            case SimulatedCrashError() | OSError():
                self.crash()  # A disk error stops the member; `boot` repairs the disk.
            case OtherProgramError() if self.world.upgrades.outdated(self):
                self.world.note(f"{self.node_id} needs another program: {message}")
                self._die()
                self.world.faults.restart_later(self, RESTART_SECONDS)
            case FailStopError() if (
                self.world.bad_memory.is_spoiled(self.node_id) and "differs from" in message
            ):
                self.world.note(f"{self.node_id} is found out: {message}")
                self.world.bad_memory.replace(self)
            case FailStopError():
                self.stopped_because = message
                self.world.note(f"{self.node_id} fail-stop: {message}")
                if isinstance(cause, NoPlaceError):
                    self.world.checker.no_place(self)
                    self.no_place = True
                self._die()
            case _:
                raise cause
