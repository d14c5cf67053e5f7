"""Defective state machines, each of which violates one invariant."""

import msgspec

from deskraft.statemachine.booking.bookings.alternatives import Finder
from deskraft.statemachine.booking.bookings.model import Alternative, BookSeat
from deskraft.statemachine.outcomes import Outcome, Remembered
from deskraft.statemachine.protocol import Envelope
from deskraft.statemachine.record import CELLS_PER_DAY
from deskraft.statemachine.state import Applied, FrozenState, State, restore
from deskraft.statemachine.store.idempotency import IdempotencyStore
from deskraft.statemachine.store.occupancy import Occupancy, SeatDays, day_masks
from deskraft.statemachine.store.tables import ApplyContext
from scripts.tools.model.builders import World


class LocalClock(State):
    """A defective state machine that applies rules using a local clock; each instance has a different clock offset."""

    made = 0

    def __init__(self) -> None:
        super().__init__()
        type(self).made += 1
        self.ahead_ms = 300_000 * (type(self).made % 7)

    def _decide(self, envelope: Envelope, entry: ApplyContext) -> Outcome:
        return super()._decide(envelope, _later(entry, self.ahead_ms))


def _later(entry: ApplyContext, by_ms: int) -> ApplyContext:
    entry.now_ms += by_ms
    return entry


class OddOutcome(State):
    """A defective state machine in which every second instance returns the outcome `past` instead of `closed`."""

    made = 0

    def __init__(self) -> None:
        super().__init__()
        type(self).made += 1
        self.odd = type(self).made % 2 == 0

    def _decide(self, envelope: Envelope, entry: ApplyContext) -> Outcome:
        outcome = super()._decide(envelope, entry)
        return Outcome("past", outcome.index, 0) if self.odd and outcome.code == "closed" else outcome


class ClockRunsBack(State):
    """A defective state machine that accepts a batch's timestamp even if it is earlier than the previous batch's."""

    def apply(self, index: int, payload: bytes) -> Applied:
        self.now_ms = 0
        return super().apply(index, payload)


class _BlindOccupancy(Occupancy):
    def claim(self, days: SeatDays, start_cell: int, end_cell: int) -> bool:
        for day, mask in day_masks(start_cell, end_cell):
            days[day] = days.get(day, 0) | mask
        self.changes += 1
        return True


class _ForgetfulOccupancy(Occupancy):
    def claim(self, days: SeatDays, start_cell: int, end_cell: int) -> bool:
        return super().claim(
            days, start_cell, min(end_cell, (start_cell // CELLS_PER_DAY + 1) * CELLS_PER_DAY)
        )


class NoOverlapCheck(State):
    """A defective state machine that books a seat without checking whether it is taken."""

    def __init__(self) -> None:
        super().__init__()
        self.occupancy = _BlindOccupancy(self.meter)
        self.alternatives = Finder(self.occupancy)


class LostMidnight(State):
    """A defective state machine that does not reserve the part of a booking after UTC midnight."""

    def __init__(self) -> None:
        super().__init__()
        self.occupancy = _ForgetfulOccupancy(self.meter)
        self.alternatives = Finder(self.occupancy)


class _GreedyOccupancy(Occupancy):
    def release(self, days: SeatDays, start_cell: int, end_cell: int) -> None:
        pass


class KeepsCells(State):
    """A defective state machine in which a cancelled booking keeps its seat occupied."""

    def __init__(self) -> None:
        super().__init__()
        self.occupancy = _GreedyOccupancy(self.meter)
        self.alternatives = Finder(self.occupancy)


class ClaimsFirst(State):
    """A defective state machine that marks the seat as occupied even when it rejects the booking."""

    def _decide(self, envelope: Envelope, entry: ApplyContext) -> Outcome:
        outcome = super()._decide(envelope, entry)
        command = envelope.command
        if isinstance(command, BookSeat) and outcome.code in ("past", "closed", "off-grid"):
            days = self.occupancy.seat(command.space_id, command.seat_id)
            assert days is not None
            self.occupancy.claim(days, command.start_cell, command.start_cell + command.grid.slot_cells)
        return outcome


class EndsSessionFirst(State):
    """A defective state machine that deletes a session while rejecting a request for an unknown booking."""

    def _decide(self, envelope: Envelope, entry: ApplyContext) -> Outcome:
        before = dict(self.accounts.sessions)
        outcome = super()._decide(envelope, entry)
        if outcome.code == "booking-not-found" and before:
            self.accounts.drop_session(before[next(reversed(before))])
        return outcome


class NoLookup(State):
    """A defective state machine that never matches an idempotency key, so a retried command is applied again."""

    def _decide(self, envelope: Envelope, entry: ApplyContext) -> Outcome:
        key = f"{envelope.key} {self.index} {envelope.request_id} {len(self.idempotency.outcomes)}"
        return super()._decide(msgspec.structs.replace(envelope, key=key), entry)


class _Forgetful(IdempotencyStore):
    def remember(self, name: str, remembered: Remembered) -> None:
        pass


class NoMemory(State):
    """A defective state machine that stores no outcomes for idempotency keys."""

    def __init__(self) -> None:
        super().__init__()
        self.idempotency = _Forgetful(self.meter)


class NeverExpires(State):
    """A defective state machine in which idempotency keys and sessions never expire."""

    def expire(self) -> None:
        pass


class ExpiresByWallClock(State):
    """A defective state machine that expires idempotency keys and sessions by a clock 30 minutes ahead of log time."""

    def expire(self) -> None:
        self.now_ms += 1_800_000
        super().expire()
        self.now_ms -= 1_800_000


class LosesOutcomesAtSnapshot(State):
    """A defective state machine whose snapshots omit the outcomes stored for idempotency keys."""

    def freeze(self) -> FrozenState:
        copy = restore(super().freeze().chunks())
        copy.idempotency = IdempotencyStore(copy.meter)
        return copy.freeze()


class _HopefulFinder(Finder):
    def find(self, command: BookSeat, now_ms: int) -> tuple[Alternative, ...]:
        end_cell = command.start_cell + command.slots * command.grid.slot_cells
        order, _ = self._occupancy._order[command.space_id]
        return tuple(
            Alternative(command.space_id, seat_id, command.start_cell, end_cell)
            for seat_id, _ in order
            if seat_id != command.seat_id
        )


class HopefulOffers(State):
    """A defective state machine that suggests alternative seats without checking that they are free."""

    def __init__(self) -> None:
        super().__init__()
        self.alternatives = _HopefulFinder(self.occupancy)


class SetIteration(State):
    """A defective state machine that orders alternative seats by iterating over a set of strings, which differs between processes."""

    def _decide(self, envelope: Envelope, entry: ApplyContext) -> Outcome:
        outcome = super()._decide(envelope, entry)
        if len(outcome.alternatives) < 2:
            return outcome
        by_name = {f"{offer.seat_id} {offer.start_cell}": offer for offer in outcome.alternatives}
        shuffled = tuple(by_name[name] for name in set(by_name))
        return msgspec.structs.replace(outcome, alternatives=shuffled)


def digest_of_a_crowd(broken: bool) -> str:
    """Return the state digest after 20 competing requests for one seat."""
    world = World(SetIteration() if broken else State())
    for number in range(20):
        world.book(f"b{number}", "A1", user="ann" if number % 2 else "bob")
    return world.state.digest.hex()
