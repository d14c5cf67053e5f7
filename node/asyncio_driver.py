"""Runs the sans-I/O pipeline in a process: event loop, journal thread, peer links, tasks, clocks, logging.

What happens when, and what waits for what, is decided in `node.pipeline`; this module is its `Port` on asyncio and real disks. Effects
that have passed the gate go to the links (messages) or to the owner (`node.member`).

Fail-stop: a disk error, a contradiction in the log, or a digest that differs from the majority's ends the driver. `failed` then
completes with one line that says why; no effect leaves after that.
"""

from __future__ import annotations

import asyncio
import logging
import random
import secrets
import sys
import time
from collections.abc import Callable, Coroutine
from importlib.metadata import PackageNotFoundError, version
from pathlib import Path
from typing import ParamSpec, Protocol

from deskraft.node.archive.reader import ArchiveReader
from deskraft.node.config.cluster_file import Config
from deskraft.node.config.keyring import Keyring
from deskraft.node.errors import FailStopError, StorageError
from deskraft.node.measured_core import MeasuredCore, Measurements
from deskraft.node.observed_events import ObservedEvents
from deskraft.node.pipeline import OnJournal, OnThread, Pause, Pipeline, Sequence, Work
from deskraft.node.raft.admission import NoPlaceError
from deskraft.node.raft.core import Core
from deskraft.node.raft.effects import Changed, CommandResult, Fail, ReadReady
from deskraft.node.raft.log import RaftLog
from deskraft.node.raft.membership import Configuration, Introduction, Verdict
from deskraft.node.raft.messages import Message
from deskraft.node.raft.program import OTHER_RULES, Program
from deskraft.node.runtime.garbage_collector import settle
from deskraft.node.runtime.heap import trim_heap
from deskraft.node.runtime.keepalive import Keepalive
from deskraft.node.runtime.linger import Linger
from deskraft.node.runtime.timers import until_next
from deskraft.node.storage.loading import Loaded, Progress, load, on_daemon_thread
from deskraft.node.storage.snapshot_files import SnapshotHead
from deskraft.node.storage.writer_thread import JournalWriter
from deskraft.node.transport.certificates import Certificate
from deskraft.node.transport.mesh import Mesh, parse_address
from deskraft.statemachine.cluster.flags import PEER_TLS
from deskraft.statemachine.rules_fingerprint import fingerprints
from deskraft.statemachine.state import State
from deskraft.statemachine.versions import MIN_VERSION, VERSIONS

log = logging.getLogger("deskraft.member")

TICK_SECONDS = 0.01
# Also the time between the heartbeats of an idle leader: a quarter of the shortest election timeout.
IDLE_TICK_SECONDS = 0.1
# An idle follower is woken by each of these heartbeats, and ticks only when one is missing.
FOLLOWER_TICK_SECONDS = 0.125
REDIAL_AFTER_SECONDS = 3.0
WARN_MISSING_SECONDS = 3.0
CLOSE_SECONDS = 1.5  # for writes in progress at shutdown; none was acknowledged
SWITCH_INTERVAL_SECONDS = 0.0005  # the journal thread must not wait 5 ms for the interpreter after each sync


P = ParamSpec("P")


def _release() -> str:
    try:
        return version("deskraft")
    except PackageNotFoundError:  # run from a checkout that is not installed
        return "unknown"


# Peer message and membership types. They are part of the rules, because a different format has a different meaning.
WIRE_TYPES = {
    "message": Message,
    "configuration": Configuration,
    "introduction": Introduction,
    "verdict": Verdict,
}
PROGRAM = Program(_release(), MIN_VERSION, fingerprints(VERSIONS, **WIRE_TYPES))


class Owner(Protocol):
    """The driver's owner: receives the effects that concern this node's own clients."""

    def perform(self, effect: CommandResult | Fail | ReadReady | Changed) -> None:
        """An effect whose journal frames are durable."""
        ...

    def turned(self, applied: bool) -> None:
        """A turn has ended; `applied` when the state moved."""
        ...

    def ended(self) -> None:
        """No further effects follow."""
        ...


class Driver:
    """See the module: a `node.pipeline.Port`. Made by `open`, ended by `close`."""

    def __init__(
        self,
        owner: Owner,
        config: Config,
        node_id: str,
        secret: Keyring,
        loaded: Loaded,
        program: Program = PROGRAM,
        certificate: Certificate | None = None,
    ) -> None:
        self._owner = owner
        self._is_turn_queued = False
        self._config = config
        self._program = program
        self.node_id = node_id
        self._disk, self._identity, opened, warning = loaded
        self._loop = asyncio.get_running_loop()
        self.failed: asyncio.Future[str] = self._loop.create_future()
        self.removed = False  # by an operator: why it has stopped, and a normal end
        self.random = random.Random(secrets.randbits(64))  # noqa: S311 - ids and timers must differ, not be secret
        self._tasks: set[asyncio.Task[None]] = set()
        self._calls: set[asyncio.Future[object]] = set()  # to the disk, on threads
        self._leader_seen: tuple[str | None, int] = (None, 0)
        self.leader_changes = 0
        self._idle_timer: asyncio.TimerHandle | None = None
        self._postponed_at = 0.0  # that timer
        self._unreachable_since: dict[str, float] = {}
        self._warn_missing_at: float | None = time.monotonic() + WARN_MISSING_SECONDS
        if warning:
            log.warning("%s", warning)
        self.measurements = Measurements()
        self.pipeline = Pipeline(self, self._disk, opened, config.snapshot_every_entries, time.monotonic)
        self._keepalive = Keepalive(self.pipeline)
        self._linger = Linger()
        self.archive = ArchiveReader(self._disk, self._disk.path, self.pipeline.archive.report)
        self.sightings = ObservedEvents(node_id, lambda: self.core.now_ms())
        self.writer = JournalWriter(opened.log, self.pipeline.synced, self.pipeline.fail)
        self.writer.timed = self.measurements.sync.observe
        self._mesh = Mesh(
            cluster=config.cluster,
            node_id=node_id,
            listen=config.nodes[node_id].listens_raft,
            secret=secret,
            introduce=lambda: self.core.introduction(),
            check=lambda introduction: self.core.check_admission(introduction),
            on_frame=self._on_frame,
            on_up=self._on_link_up,
            on_down=self._on_link_down,
            on_accepted=self._on_accepted,
            on_silent=self._on_peer_silent,
            on_greeted=self._on_greeted,
            certificate=certificate,
        )
        self.other_rules: set[str] = set()  # members that refuse this one, because their programs differ
        self._links_checked_at = -1
        self._flags_seen: list[str] = []
        self._tend_links()
        if opened.log.torn_bytes:
            log.warning("erased %d bytes of an unfinished write at the journal's end", opened.log.torn_bytes)

    @property
    def core(self) -> Core:
        """The present core; an installed snapshot replaces it."""
        return self.pipeline.core

    @classmethod
    async def open(
        cls,
        owner: Owner,
        config: Config,
        node_id: str,
        data_dir: Path,
        secret: Keyring,
        progress: Progress,
        program: Program = PROGRAM,
        certificate: Certificate | None = None,
    ) -> Driver:
        """Read the member's data, listen and dial. Raises StorageError, or OSError when the peer port is taken."""
        sys.setswitchinterval(SWITCH_INTERVAL_SECONDS)
        loaded = await on_daemon_thread(
            lambda: load(config, node_id, data_dir, progress, program.versions), Loaded.close
        )
        settle()
        trim_heap()  # the whole journal was in memory
        try:
            driver = cls(owner, config, node_id, secret, loaded, program, certificate)
        except (StorageError, OSError):
            loaded.close()
            raise
        try:
            await driver._mesh.start()
        except (OSError, asyncio.CancelledError):
            await driver.close()
            raise
        log.info(
            "%s opened: entry %d of term %d, applied %d",
            node_id,
            driver.core.journal.last_index,
            driver.core.guard.term,
            driver.core.applied_index,
        )
        return driver

    def start(self) -> None:
        """Begin to take turns."""
        self._tick()

    def _tick(self) -> None:
        if self.failed.done():
            return
        self._idle_timer = None
        if self._keepalive.is_due(time.monotonic()):
            for peer_id in self.core.guard.engine.shown():
                self._mesh.send(peer_id, self._keepalive.payload)
            self._mesh.flush()
        else:
            self.pipeline.turn()
            if not self.core.is_idle():
                self._tick_soon()
                return
            self._keepalive.turned_idle(time.monotonic())
        self._idle_timer = self._loop.call_later(until_next(IDLE_TICK_SECONDS), self._tick)

    def _tick_soon(self) -> None:
        self._keepalive.turned_busy()
        self._idle_timer = None
        core = self.core
        core.set_pacing(self._linger.seconds(time.monotonic()) if core.guard.leading else 0.0)
        self._loop.call_later(min(TICK_SECONDS, core.linger_seconds or TICK_SECONDS), self._tick)

    def _postpone_tick(self, now: float) -> None:
        if self._idle_timer is not None and now > self._postponed_at + IDLE_TICK_SECONDS / 2:
            self._idle_timer.cancel()
            self._postponed_at = now
            self._idle_timer = self._loop.call_later(FOLLOWER_TICK_SECONDS, self._tick)

    # Implementation of `node.pipeline.Port`.

    def make_core(self, journal: RaftLog, state: State, head: SnapshotHead | None) -> Core:
        """See `Port`; called at the start and after each installation."""
        return MeasuredCore(
            self.measurements,
            node_id=self.node_id,
            incarnation=self._identity.incarnation,
            known_index=self._identity.known_index,
            wants_vote=self._config.wants_vote,
            program=self._program,
            journal=journal,
            state=state,
            applied_index=head.last_index if head else 1,
            restored=(head.previous, head.last) if head else None,
            monotonic=time.monotonic,
            wall_ms=lambda: time.time_ns() // 1_000_000,
            rng=self.random,
        )

    def submit(self, payload: bytes, max_index: int, preamble: bytes) -> int:
        """See `Port`."""
        return self.writer.submit(payload, max_index, preamble)

    def send(self, peer_id: str, payload: bytes) -> None:
        """See `Port`."""
        self._mesh.send(peer_id, payload)

    def flush(self) -> None:
        """See `Port`."""
        self._mesh.flush()

    def perform(self, effect: CommandResult | Fail | ReadReady | Changed) -> None:
        """See `Port`."""
        self._owner.perform(effect)

    def run(self, sequence: Sequence) -> None:
        """See `Port`."""
        self.spawn(self._carry_out(sequence))

    async def _carry_out(self, sequence: Sequence) -> None:
        snapshot_index = self.pipeline.snapshot_index
        work = self.pipeline.advance(sequence)
        while work is not None:
            try:
                result = await self._do(work)
            except Exception as error:  # noqa: BLE001 - the sequence knows which ones it expects; `advance` takes the rest
                work = self.pipeline.advance(sequence, error=error)
            else:
                work = self.pipeline.advance(sequence, result)
        if self.pipeline.snapshot_index != snapshot_index:
            trim_heap()  # the log was cut

    async def _do(self, work: Work) -> object:
        match work:
            case OnJournal(task):
                await self.writer.run(task)
            case OnThread(task):
                call = self._loop.run_in_executor(None, task)
                self._calls.add(call)
                call.add_done_callback(self._calls.discard)
                return await asyncio.shield(call)  # a thread cannot be cancelled: `close` waits for it
            case Pause(seconds):
                await asyncio.sleep(seconds)
        return None

    def wake(self) -> None:
        """See `Port`. At most one turn is queued: a busy core asks again after every tick, and turns that pile up starve the sockets."""
        if not self._is_turn_queued:
            self._is_turn_queued = True
            self._loop.call_soon(self._take_queued_turn)

    def _take_queued_turn(self) -> None:
        self._is_turn_queued = False
        self.pipeline.turn()

    def turned(self, applied: bool) -> None:
        """See `Port`; also checks for leader changes and dead links."""
        self._tend_links()
        core = self.core
        if self._idle_timer is not None:
            self._reschedule(self._idle_timer, core)
        leader = (core.leader_id, core.guard.term)
        self.sightings.leader(*leader)
        if leader[0] is not None and leader != self._leader_seen:
            self._leader_seen = leader
            self.leader_changes += 1
            log.info("term %d: %s leads", leader[1], leader[0])
        self._check_peers(core)
        self._warn_of_missing_peers(core)
        self._owner.turned(applied)

    def _reschedule(self, idle_timer: asyncio.TimerHandle, core: Core) -> None:
        """After a turn between two idle ticks: the next one is needed sooner, or later."""
        if not core.is_idle():
            idle_timer.cancel()
            self._tick_soon()
            return
        self._keepalive.turned_idle(now := time.monotonic())
        if not core.guard.leading:
            self._postpone_tick(now)

    def _warn_of_missing_peers(self, core: Core) -> None:
        """Once, some time after the start: a cluster is not born without all of its nodes."""
        if self._warn_missing_at is not None and time.monotonic() > self._warn_missing_at:
            self._warn_missing_at = None
            if waits := core.bootstrap_check.why_waiting():
                log.warning("%s", waits)

    def _check_peers(self, core: Core) -> None:
        now = time.monotonic()
        for peer_id in core.others:
            reachable = core.reachable(peer_id)
            self.sightings.peer(peer_id, reachable, core.guard.term)
            if reachable or peer_id not in core.linked:
                self._unreachable_since.pop(peer_id, None)
            elif now - self._unreachable_since.setdefault(peer_id, now) > REDIAL_AFTER_SECONDS:
                del self._unreachable_since[peer_id]
                self._mesh.redial(peer_id)
                self._mesh.drop(peer_id, "it has been idle for too long")

    def installed(self) -> None:
        """See `Port`."""
        settle()
        self._owner.turned(True)

    def drop_link(self, peer_id: str, why: str) -> None:
        """See `Port`."""
        self._mesh.drop(peer_id, why)

    def note(self, message: str) -> None:
        """See `Port`."""
        log.info("%s", message)

    def alarm(self, message: str) -> None:
        """See `Port`."""
        log.error("%s", message)

    def stopped(self, message: str, cause: BaseException) -> None:
        """See `Port`."""
        self.removed = isinstance(cause, NoPlaceError) and cause.removed
        if not isinstance(cause, (FailStopError, OSError)):
            log.error("this is a bug", exc_info=cause)
        log.critical("%s stops: %s", self.node_id, message)
        self._end(message)

    def _end(self, message: str) -> None:
        self.failed.set_result(message)
        self._owner.ended()

    def use(self, certificate: Certificate) -> list[str]:
        """See `Mesh.use`."""
        return self._mesh.use(certificate)

    def log_should_require_tls(self) -> bool:
        """See `Mesh.log_should_require`."""
        return self._mesh.log_should_require()

    # Link callbacks.

    def _tend_links(self) -> None:
        """Dial whom the configuration names, and let nobody in whom it forbids."""
        core = self.core
        if core.state.cluster_flags != self._flags_seen:
            self._flags_seen = core.state.cluster_flags
            self._mesh.follow_log(required=PEER_TLS in self._flags_seen)
        version = core.configuration_version
        if version != self._links_checked_at:
            self._links_checked_at = version
            addresses = {
                peer_id: self._config.reaches(peer_id) or parse_address(raft)
                for peer_id, raft in self.core.addresses().items()
            }
            self._mesh.set_peers(
                {peer_id: address for peer_id, address in addresses.items() if address is not None},
                core.addresses(),
            )
            self._mesh.rejudge()

    def _on_frame(self, peer_id: str, payload: bytes) -> None:
        if payload == self._keepalive.payload and self._keepalive.heard(peer_id, now := time.monotonic()):
            self._postpone_tick(now)
        else:
            self.pipeline.receive(peer_id, payload)

    def _on_accepted(self, peer_id: str, introduction: Introduction) -> None:
        self._feed_core(self.core.introduced, peer_id, introduction)

    def _on_greeted(self, peer_id: str, verdict: Verdict) -> None:
        (self.other_rules.add if verdict.code == OTHER_RULES else self.other_rules.discard)(peer_id)
        self._feed_core(self.core.greeted, peer_id, verdict)

    def _on_link_up(self, peer_id: str) -> None:
        self._feed_core(self.core.link_up, peer_id)

    def _on_link_down(self, peer_id: str) -> None:
        self._feed_core(self.core.link_down, peer_id)

    def _on_peer_silent(self, peer_id: str) -> None:
        self._feed_core(self.core.peer_silent, peer_id)

    def _feed_core(self, step: Callable[P, None], *args: P.args, **kwargs: P.kwargs) -> None:
        """An input of the core, and a turn soon."""
        self.pipeline.fail_stop(step, *args, **kwargs)
        self.pipeline.wake()

    def spawn(self, coroutine: Coroutine[object, object, None]) -> asyncio.Task[None]:
        """Run a task for as long as the driver lives; its exception ends the driver."""
        task = self._loop.create_task(coroutine)
        self._tasks.add(task)
        task.add_done_callback(self._task_done)
        return task

    def _task_done(self, task: asyncio.Task[None]) -> None:
        self._tasks.discard(task)
        if not task.cancelled() and (error := task.exception()) is not None:
            self.pipeline.fail(error)

    async def close(self) -> None:
        """End at once, within CLOSE_SECONDS; what is durable stays so. A write that never returns is left to the end of the process."""
        if not self.failed.done():
            self.pipeline.stop()
            self._end("stopped")
        for task in list(self._tasks):
            task.cancel()
        await asyncio.gather(*self._tasks, return_exceptions=True)
        await self._mesh.close()
        if (closing := self.archive.close()) is not None:
            self._calls.add(asyncio.wrap_future(closing))
        hanging = (await asyncio.wait(self._calls, timeout=CLOSE_SECONDS))[1] if self._calls else None
        if not await asyncio.to_thread(self.writer.close, CLOSE_SECONDS) or hanging:
            # A descriptor that is closed under a write may be another file's when the rest of it is written, and whoever holds the directory
            # next must be the only one who writes there.
            log.error("the disk is not responding: its files stay open until this process exits")
            return
        self.pipeline.log.close()
        self._disk.close()
