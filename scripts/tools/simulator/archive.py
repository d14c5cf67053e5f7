"""The simulation of the booking archive, in runs where bookings are archived within seconds and segments hold only a few rows.

Such runs write, fetch and redact the archive constantly. Simulated time never reaches the end of a booking, so only cancelled
bookings are archived. Clients and checkers read both the live state and the archive, using a member's own files and pending
rows; the SQLite index is not simulated. Faults crash members at the archive's failpoints, and delete or corrupt its files.
"""

import random
from collections import ChainMap
from collections.abc import Iterator, Mapping
from itertools import count

from msgspec.structs import replace

from deskraft.node.archive import segments
from deskraft.statemachine.accounts.registration.model import RegisterUser
from deskraft.statemachine.accounts.sessions.model import OpenSession
from deskraft.statemachine.accounts.users.model import EraseAccount
from deskraft.statemachine.archive.results import archived_result
from deskraft.statemachine.archive.rows import ArchiveView, Row, booking_of
from deskraft.statemachine.booking.bookings.model import Booking, BookSeat, CancelBooking, DayGrid
from deskraft.statemachine.booking.front_desk.model import BookFor
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.protocol import Command
from deskraft.statemachine.record import CELLS_PER_DAY
from deskraft.statemachine.state import State
from scripts.tools.members.virtual import ViolationError
from scripts.tools.simulator.events import stream
from scripts.tools.simulator.member import SimNode
from scripts.tools.simulator.nemesis.failpoints import archive_points
from scripts.tools.simulator.nemesis.rare_failpoints import leave_segment_behind
from scripts.tools.simulator.workloads.clients import BOOTSTRAP_AT, FIRST_DAY, Operation
lazy from scripts.tools.simulator.world import World

ARCHIVES_SOON = {
    "deskraft.statemachine.limits.ARCHIVE_AFTER_MS": 1_400,
    "deskraft.statemachine.limits.ARCHIVE_STEP": 1,
    "deskraft.statemachine.limits.ARCHIVE_SEGMENT_ROWS": 5,
    "deskraft.node.archive.segments.BLOCK_ROWS": 2,
    "deskraft.node.archive.transfer.MIN_ARCHIVE_CHUNK_BYTES": 100,
    "deskraft.node.archive.transfer.MAX_ARCHIVE_CHUNK_BYTES": 400,
    "deskraft.node.archive.keeper.PATROL_SECONDS": 0.5,
    "deskraft.node.archive.keeper.MAX_RETRY_SECONDS": 1.0,
}
REPAIR_SECONDS = 2.0  # The time allowed to repair a segment after its alarm, once faults have stopped.
STRIKE_SECONDS = 6.0  # The mean interval between archive faults.


class Archives:
    """Injects faults into the members' archives, and reads and verifies the archives."""

    def __init__(self, world: World) -> None:
        self._world = world
        self._rng: random.Random = stream(world.seed, "archive")
        self._harmed: set[int] = set()  # Damaged segment numbers; each is damaged on only one member.
        self._warned_at: dict[str, float] = {}  # The time of the latest alarm, by description of the damage.
        self._read: dict[tuple[object, ...], dict[str, Booking]] = {}

    def start(self) -> None:
        """Schedule the archive faults and workload, if this run has both archiving and faults enabled."""
        world = self._world
        if world.settings.archives and world.settings.faults:
            world.at(self._rng.expovariate(1 / STRIKE_SECONDS), self._strike)
            world.at(BOOTSTRAP_AT + 1, lambda: self._visit(self._leavers()))

    def _leavers(self) -> Iterator[tuple[Command, str, float]]:
        """Yield (command, user, pause afterwards) for users who register, book a day that no client reads, cancel and erase themselves."""
        for number in count():
            user, cell = f"leaver{number}", FIRST_DAY + 30 * CELLS_PER_DAY
            yield RegisterUser(user, user, user, "hash"), "", 0.0
            yield OpenSession(f"s-{user}", user, "hash", "", 10**10), "", 0.0
            grid = DayGrid(self._world.clients.revision() or "", 12, ((cell, 1),))
            yield BookFor("", "", "a note", BookSeat(user, "hq", "A0", cell, 1, grid)), user, 0.0
            yield CancelBooking(user), user, self._rng.uniform(1.0, 8.0)
            yield EraseAccount("hash"), user, 2.0

    def _visit(self, steps: Iterator[tuple[Command, str, float]]) -> None:
        world = self._world
        if not world.calm:
            command, user, pause = next(steps)
            operation = Operation(
                f"leave{len(world.operations)}", "leave", command, world.now, again=("not-born",)
            )
            world.clients.begin(
                operation,
                user or "x",
                user and f"s-{user}",
                lambda: world.at(pause, lambda: self._visit(steps)),
            )

    def _strike(self) -> None:
        world, rng = self._world, self._rng
        if world.calm:
            return
        world.at(rng.expovariate(1 / STRIKE_SECONDS), self._strike)
        if rng.random() < 0.6:
            point = rng.choice(archive_points())
            leave_segment_behind(world, point)
            world.failpoints.arm(point)
            return
        # Damage only full segments that every member has, and only in runs where another copy is sure to survive.
        full = min(
            0 if node.pipeline is None else len(node.pipeline.archive._files.segments) - 1
            for node in world.nodes.values()
            if not node.no_place
        )
        if full <= 0 or world.settings.few_voters or world.settings.loses_disks:
            return
        segment, victim = (
            rng.randrange(full),
            rng.choice([node for node in world.nodes.values() if node.alive]),
        )
        if segment not in self._harmed:
            self._harmed.add(segment)
            world.note(f"{victim.node_id}: {victim.disk.harm(segments.name_of(segment), rng)}")

    def has_cause(self, alarm: str) -> bool:
        """Record the alarm's time, and return whether an injected fault explains the alarm."""
        self._warned_at[alarm.partition(": it is fetched")[0]] = self._world.now
        unreadable = alarm.startswith("archive-") and " cannot be read " in alarm
        return unreadable or alarm.startswith(tuple(map(segments.name_of, self._harmed)))

    def bookings(self, state: State) -> Mapping[str, Booking]:
        """Return all live and archived bookings of the member with this state. Raise ViolationError if any is lost or duplicated."""
        if not state.archive.mark.rows:
            return state.bookings.by_id
        node = next(
            node for node in self._world.nodes.values() if node.core is not None and node.core.state is state
        )
        view = state.archive.view()
        archived: dict[str, Booking] = {}
        for segment in view.segments:
            archived |= self._segment(node, view, segment)
        if len(archived) != state.archive.mark.bookings or not archived.keys().isdisjoint(
            state.bookings.by_id
        ):
            raise ViolationError(f"{node.node_id} shows a booking twice")
        return ChainMap(state.bookings.by_id, archived)

    def _segment(self, node: SimNode, view: ArchiveView, segment: int) -> dict[str, Booking]:
        """Return a segment's bookings by id. If a fault damaged the file, report that to the member and read another member's copy."""
        for source in (node, *self._world.nodes.values()):
            data = (
                source.disk.peek(segments.name_of(segment)) if view.stored > view.span(segment).start else b""
            )
            key = (
                data,
                view.hashes[segment + 1],
                *view.pending_in(view.span(segment)),
                view.redaction.serial,
            )
            try:
                if key not in self._read:
                    rows = segments.proved(view, segment, _rows(view, segment, data))
                    self._read[key] = {each.id: each for each in map(booking_of, rows) if each}
                return self._read[key]
            except segments.DamagedSegmentError as error:
                if segment not in self._harmed:
                    raise ViolationError(f"{node.node_id} has lost archived rows: {error}") from None
                if source is node and node.pipeline is not None:
                    node.pipeline.archive.report(error)
        raise ViolationError(f"nobody has {segments.name_of(segment)}")

    def resolved(self, state: State, command: Command, outcome: Outcome) -> Outcome:
        """Translate the `not-live` outcome of cancelling an archived booking into the result that the API would return."""
        if outcome.code != "not-live" or not isinstance(command, CancelBooking):
            return outcome
        booking = self.bookings(state).get(command.booking_id)
        if booking is None:
            return replace(outcome, code="booking-not-found")
        code = archived_result(command, booking, state.now_ms, is_staff=False)
        return replace(outcome, code=code, result=booking if code == "ok" else None)

    def check(self, node: SimNode) -> None:
        """Check at the end of a run that all rows exist, reported damage is repaired, and no file still contains a purged user."""
        assert node.pipeline is not None
        state = node.pipeline.core.state
        if any(
            self._warned_at.get(why, 0.0) < self._world.now - REPAIR_SECONDS
            for why in node.pipeline.archive.damaged.values()
        ):
            raise ViolationError(
                f"{node.node_id} has not repaired its archive: {node.pipeline.archive.damaged}"
            )
        self.bookings(state)
        view, through_ms = state.archive.view(), node.pipeline.erasure_tracker.through_ms
        forgotten = {
            each for each in state.archive.erased if state.accounts.users[each].created_at_ms <= through_ms
        }
        for segment in set(view.segments) - node.pipeline.archive.damaged.keys():
            if any(
                row.owner in forgotten
                for row in _rows(view, segment, node.disk.peek(segments.name_of(segment)))
            ):
                raise ViolationError(f"the archive of {node.node_id} remembers who was erased")


def _rows(view: ArchiveView, segment: int, data: bytes) -> list[Row]:
    return segments.unpack(view, segment, data) if data else []
