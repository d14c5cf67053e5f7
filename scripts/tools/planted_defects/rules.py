"""State machines with one rule broken: what the invariants of the rules forbid, one class each."""

from __future__ import annotations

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


class LocalClock(State):
    """Checks by the clock of the machine it runs on: every member that is made has another one."""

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
    """Members whose code differs in one answer: every second one that is made."""

    made = 0

    def __init__(self) -> None:
        super().__init__()
        type(self).made += 1
        self.odd = type(self).made % 2 == 0

    def _decide(self, envelope: Envelope, entry: ApplyContext) -> Outcome:
        outcome = super()._decide(envelope, entry)
        return Outcome("past", outcome.index, 0) if self.odd and outcome.code == "closed" else outcome


class ClockRunsBack(State):
    """Takes the stamp of a batch as it is, even when it lies before the one before."""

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
    """Never sees that a seat is taken."""

    def __init__(self) -> None:
        super().__init__()
        self.occupancy = _BlindOccupancy(self.meter)
        self.alternatives = Finder(self.occupancy)


class LostMidnight(State):
    """Loses the cells of a booking beyond midnight."""

    def __init__(self) -> None:
        super().__init__()
        self.occupancy = _ForgetfulOccupancy(self.meter)
        self.alternatives = Finder(self.occupancy)


class _GreedyOccupancy(Occupancy):
    def release(self, days: SeatDays, start_cell: int, end_cell: int) -> None:
        pass


class KeepsCells(State):
    """A cancelled booking goes on holding its seat."""

    def __init__(self) -> None:
        super().__init__()
        self.occupancy = _GreedyOccupancy(self.meter)
        self.alternatives = Finder(self.occupancy)


class ClaimsFirst(State):
    """Takes the cells and looks at the rest of the rules afterwards."""

    def _decide(self, envelope: Envelope, entry: ApplyContext) -> Outcome:
        outcome = super()._decide(envelope, entry)
        command = envelope.command
        if isinstance(command, BookSeat) and outcome.code in ("past", "closed", "off-grid"):
            days = self.occupancy.seat(command.space_id, command.seat_id)
            assert days is not None
            self.occupancy.claim(days, command.start_cell, command.start_cell + command.grid.slot_cells)
        return outcome


class EndsSessionFirst(State):
    """Ends a session, and only then finds that there is nothing to cancel."""

    def _decide(self, envelope: Envelope, entry: ApplyContext) -> Outcome:
        before = dict(self.accounts.sessions)
        outcome = super()._decide(envelope, entry)
        if outcome.code == "booking-not-found" and before:
            self.accounts.drop_session(before[next(reversed(before))])
        return outcome


class NoLookup(State):
    """A key that comes back finds nothing: the command is carried out again."""

    def _decide(self, envelope: Envelope, entry: ApplyContext) -> Outcome:
        key = f"{envelope.key} {self.index} {envelope.request_id} {len(self.idempotency.outcomes)}"
        return super()._decide(msgspec.structs.replace(envelope, key=key), entry)


class _Forgetful(IdempotencyStore):
    def remember(self, name: str, remembered: Remembered) -> None:
        pass


class NoMemory(State):
    """Outcomes are not kept."""

    def __init__(self) -> None:
        super().__init__()
        self.idempotency = _Forgetful(self.meter)


class NeverExpires(State):
    """Keys and sessions live for ever."""

    def expire(self) -> None:
        pass


class ExpiresByWallClock(State):
    """Keys and sessions end by a clock of the machine, which is half an hour ahead of the log."""

    def expire(self) -> None:
        self.now_ms += 1_800_000
        super().expire()
        self.now_ms -= 1_800_000


class LosesOutcomesAtSnapshot(State):
    """A snapshot holds no outcomes."""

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
    """Offers the other seats without looking whether they are free."""

    def __init__(self) -> None:
        super().__init__()
        self.alternatives = _HopefulFinder(self.occupancy)


class SetIteration(State):
    """Offers alternatives in the order of a set of text, which is another one in every process."""

    def _decide(self, envelope: Envelope, entry: ApplyContext) -> Outcome:
        outcome = super()._decide(envelope, entry)
        if len(outcome.alternatives) < 2:
            return outcome
        by_name = {f"{offer.seat_id} {offer.start_cell}": offer for offer in outcome.alternatives}
        shuffled = tuple(by_name[name] for name in set(by_name))
        return msgspec.structs.replace(outcome, alternatives=shuffled)
