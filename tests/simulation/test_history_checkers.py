"""Tests that the client history checkers detect defects on their own, with all checkers of node internals disabled."""

from collections.abc import Callable

import pytest

from deskraft.node.raft.core import Core
from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.booking.bookings.store import BookingStore
from deskraft.statemachine.store.idempotency import IdempotencyStore
from deskraft.statemachine.store.occupancy import Occupancy, SeatDays
from scripts.tools.members.virtual import ViolationError
from scripts.tools.simulator.checker import Checker
from scripts.tools.simulator.workloads.readers import Readers
from scripts.tools.simulator.world import Settings, World

SEEDS = 10
BLIND = ("check", "answered", "read", "must_hold", "end")
FAULTS = ("crash", "crash", "isolate", "halves", "pause", "freeze", "transfer")


def blind_all_but_the_history(patch: pytest.MonkeyPatch) -> None:
    """Disable the checkers that inspect node internals and the checker of the event feed."""
    for method in BLIND:
        patch.setattr(Checker, method, lambda *_: None)
    patch.setattr(Readers, "check", lambda *_: None)


Plant = Callable[[pytest.MonkeyPatch], None]


def _serve_stale_reads(patch: pytest.MonkeyPatch) -> None:
    """Plant a defect: a node serves linearizable reads from its local state, without a read index."""

    def read(self: Core, token: int) -> None:
        self.reads.done.append((token, self.applied_index))

    patch.setattr(Core, "read", read)


def _lose_bookings(patch: pytest.MonkeyPatch) -> None:
    """Plant a defect: about one booking in fifty is acknowledged but not stored. All nodes do the same, so their digests match."""
    keep = BookingStore.add

    def purge(self: BookingStore, booking: Booking) -> None:
        if int(booking.id.strip("b").partition(".")[0]) % 50:
            keep(self, booking)

    patch.setattr(BookingStore, "add", purge)


def _free_seats(patch: pytest.MonkeyPatch) -> None:
    """Plant a defect: the time of some bookings is not marked as taken, so a second booking can take the same seat and time."""
    claim = Occupancy.claim

    def careless(self: Occupancy, days: SeatDays, start_cell: int, end_cell: int) -> bool:
        before = dict(days)
        if not claim(self, days, start_cell, end_cell):
            return False
        if start_cell % 7 == 0:
            days.clear()
            days.update(before)
        return True

    patch.setattr(Occupancy, "claim", careless)


def _execute_keys_again(patch: pytest.MonkeyPatch) -> None:
    """Plant a defect: outcomes are not stored, so a retry with the same idempotency key is executed again."""
    patch.setattr(IdempotencyStore, "remember", lambda *_: None)


PLANTED: dict[str, Plant] = {
    "a stale read is served": _serve_stale_reads,
    "an acknowledged booking is lost": _lose_bookings,
    "a seat is booked twice": _free_seats,
    "a key is executed twice": _execute_keys_again,
}
KNOWN_SEEDS = {"an acknowledged booking is lost": 3}  # Where a search begins, if not with seed 0.


@pytest.mark.parametrize("name", PLANTED)
def test_history_checker_alone_detects_planted_defect(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """At least one of the seeds must expose the defect, and the linearizability check must report it."""
    blind_all_but_the_history(monkeypatch)
    PLANTED[name](monkeypatch)
    for seed in sorted(range(SEEDS), key=lambda seed: seed != KNOWN_SEEDS.get(name)):
        world = World(
            seed, Settings(faults=FAULTS, fault_seconds=15.0, calm_seconds=5.0, fault_every_seconds=0.7)
        )
        try:
            world.run()
        except ViolationError as violation:
            print(f"{name}: seed {seed}: {violation}")
            if any("no order explains" in text for _, text in world.trace.lines):
                return
    pytest.fail(f"{SEEDS} seeds did not show that {name}")


def test_history_checker_passes_run_without_defect(monkeypatch: pytest.MonkeyPatch) -> None:
    """Control case: the settings of the planted-defect test, but no defect."""
    blind_all_but_the_history(monkeypatch)
    world = World(1, Settings(faults=FAULTS, fault_seconds=15.0, calm_seconds=5.0, fault_every_seconds=0.7))
    world.run()
    assert len(world.witness.history) > 300
    assert world.witness.steps > 300
