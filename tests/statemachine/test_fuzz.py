"""Fuzz tests that no command crashes the state machine. See `scripts.tools.model.fuzzer`."""

import random
from typing import get_args

import pytest

from deskraft.statemachine.archive.rows import booking_of, decode_personal
from deskraft.statemachine.booking.bookings.store import BookingStore
from deskraft.statemachine.cluster.upgrades.model import RaiseVersion
from deskraft.statemachine.protocol import Command, encode_batch
from deskraft.statemachine.state import Applied, State, restore
from scripts.tools.model.builders import DAY_MS
from scripts.tools.model.fuzzer import Fuzzer
from scripts.tools.model.snapshot_roundtrip import differences
from scripts.tools.seeds import seed_of_run
from scripts.tools.small_limits import limited
from tests.statemachine.outcomes import recorded


@pytest.fixture(scope="module")
def fuzzer() -> Fuzzer:
    return Fuzzer(recorded())


def fuzz(fuzzer: Fuzzer, first: int, count: int) -> None:
    for seed in range(first, first + count):
        try:
            fuzzer.run(seed)
        except Exception as error:
            error.add_note(f"again: Fuzzer(recorded()).run({seed})")
            raise


def test_fuzzer_corpus_contains_every_command_type(fuzzer: Fuzzer) -> None:
    missing = set(get_args(Command)) - fuzzer.by_kind.keys() - {RaiseVersion}
    assert not missing, "add their tests: python -m tests.statemachine.outcomes --record FILE"


@pytest.mark.system
@pytest.mark.parametrize(
    "count", [250, pytest.param(8_000, marks=[pytest.mark.nightly, pytest.mark.timeout(900)])]
)
def test_no_command_raises_or_corrupts_snapshot(fuzzer: Fuzzer, count: int) -> None:
    fuzz(fuzzer, seed_of_run() * count, count)


@pytest.mark.slow
def test_fuzzer_detects_stale_index(fuzzer: Fuzzer, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(BookingStore, "_leave_seat", lambda *_: None)
    with pytest.raises(AssertionError, match="other tables"):
        fuzz(fuzzer, 0, 500)


class Shadowed(State):
    """A state that occasionally compares itself with a copy restored from a snapshot that was read while further entries were applied."""

    __slots__ = ("_frozen", "_rng", "_since", "seen")  # These attributes are test helpers, not state tables.

    def __init__(self, seed: int) -> None:
        super().__init__()
        self._rng = random.Random(seed)
        self._since: list[tuple[int, bytes]] = []
        self.seen: set[str] = set()

    def apply(self, index: int, payload: bytes) -> Applied:
        if not self._since:
            self._frozen = self.freeze()
        self._since.append((index, payload))
        applied = super().apply(index, payload)
        self.seen.update(self.bookings.by_id)
        if self.archive.mark.rows and self._rng.random() < 0.1:
            self.compare()
        return applied

    def compare(self) -> None:
        if self._since:
            other = restore(self._frozen.chunks())
            for entry in self._since:
                other.apply(*entry)
            self._since = []
            assert (other.digest, other.checksum()) == (self.digest, self.checksum())


def settle_and_count(state: Shadowed) -> None:
    """Advance a year, then check that no booking is lost and that each user's booking positions have no gap."""
    for _ in range(12):
        state.apply(state.index + 1, encode_batch(state.now_ms + 31 * DAY_MS, []))
    state.compare()
    assert differences(state) == []
    rows = [(row, booking) for row in state.archive.view().pending if (booking := booking_of(row))]
    assert state.seen == {booking.id for _, booking in rows} | state.bookings.by_id.keys()
    for user_id, known in state.booking_positions.counts.items():
        positions = [decode_personal(row.personal).position for row, _ in rows if row.owner == user_id]
        for at, each in enumerate(state.user_bookings(user_id), known.count):
            positions.append(state.booking_positions.pinned.get(each, at))
        assert sorted(positions) == list(range(len(positions)))


@pytest.mark.system
@pytest.mark.parametrize("count", [50, pytest.param(1_000, marks=pytest.mark.nightly)])
@pytest.mark.parametrize(("after_ms", "step"), [(0, 1), (60_000, 128)])
def test_bookings_can_be_archived_between_any_two_entries(
    fuzzer: Fuzzer, count: int, after_ms: int, step: int
) -> None:
    archived = 0
    with limited(
        {
            "deskraft.statemachine.limits.ARCHIVE_AFTER_MS": after_ms,
            "deskraft.statemachine.limits.ARCHIVE_STEP": step,
            "deskraft.statemachine.limits.MAX_DUE_PER_ENTRY": step,
            "deskraft.statemachine.accounts.users.erasure.ERASE_STEP": step,
            "deskraft.statemachine.store.paged_list.PAGE_ITEMS": 2,
        }
    ):
        first = seed_of_run() * count + after_ms
        for seed in range(first, first + count):
            try:
                fuzzer.run(seed, state := Shadowed(seed))
                settle_and_count(state)
            except Exception as error:
                error.add_note(f"seed {seed}")
                raise
            archived += state.archive.mark.rows
    assert archived > count / 2
