"""Tests of series: booking all dates or only the free ones, a result per date, and cancelling the remaining dates."""

from deskraft.statemachine.booking.baskets.model import BasketResult
from deskraft.statemachine.booking.moves.model import MoveBooking
from deskraft.statemachine.booking.series.model import (
    GiveUpDays,
    MoveSeries,
    SeriesResult,
)
from deskraft.statemachine.booking.waitlist.model import JoinWaitlist
from deskraft.statemachine.limits import MAX_SERIES_BOOKINGS
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.snapshot.codec import table_checksums
from deskraft.statemachine.spaces.spaces.model import Limit, Policy, SpaceRules
from deskraft.statemachine.state import restore
from scripts.tools.model.builders import DAY_MS, FREE_CELL, HOUR, OPEN_CELL, World
from scripts.tools.model.checker import complaints
from scripts.tools.small_limits import limited
from tests.statemachine.support.bookings import WEEK, book_series, cancel_series, move_series


def take_week(world: World, week: int) -> None:
    grid = world.grid((OPEN_CELL + week * WEEK, 14))
    world.booked(f"bob-{week}", "A1", FREE_CELL + week * WEEK, grid=grid, user="bob")


def test_series_books_all_dates() -> None:
    world = World()
    outcome = book_series(world)
    assert outcome.ok
    assert isinstance(outcome.result, SeriesResult)
    assert [item.code for item in outcome.result.items] == ["ok"] * 4
    series = world.state.series.by_id["s1"]
    assert series.booking_ids == ("s1-0", "s1-1", "s1-2", "s1-3")
    assert series.revision == f"{outcome.index}.{outcome.position}"
    restored = restore(world.state.freeze().chunks())
    assert restored.series.by_id == world.state.series.by_id
    assert not complaints(restored)


# Cal.diy had this bug: a recurring event could be booked although its later dates had conflicts.
# https://github.com/calcom/cal.diy/issues/25287
def test_all_or_nothing_series_with_taken_date_books_nothing() -> None:
    world = World()
    take_week(world, 2)
    before = table_checksums(world.state)
    outcome = book_series(world)
    assert outcome.code == "seat-taken"
    assert isinstance(outcome.result, BasketResult)
    assert [item.code for item in outcome.result.items] == ["ok", "ok", "seat-taken", "ok"]
    after = table_checksums(world.state)
    assert [name for name in after if after[name] != before[name]] == ["outcomes"]


def test_partial_series_books_only_free_dates() -> None:
    world = World()
    take_week(world, 2)
    outcome = book_series(world, whole=False)
    assert outcome.ok
    assert isinstance(outcome.result, SeriesResult)
    assert [item.code for item in outcome.result.items] == ["ok", "ok", "seat-taken", "ok"]
    assert outcome.result.items[2].alternatives
    assert outcome.result.starts[2] == FREE_CELL + 2 * WEEK
    assert world.state.series.by_id["s1"].booking_ids == ("s1-0", "s1-1", "s1-3")
    assert not complaints(world.state)


def test_partial_series_without_free_date_is_refused() -> None:
    world = World()
    take_week(world, 0)
    take_week(world, 1)
    outcome = book_series(world, 2, whole=False)
    assert outcome.code == "seat-taken"
    assert not world.state.series.by_id


def test_cancel_series_cancels_dates_from_given_booking_on() -> None:
    world = World()
    book_series(world)
    world.cancel("s1-1")
    outcome = cancel_series(world, start="s1-2")
    assert outcome.ok
    assert isinstance(outcome.result, BasketResult)
    assert [item.booking.id for item in outcome.result.items if item.booking] == ["s1-2", "s1-3"]
    assert world.state.bookings.by_id["s1-0"].status == "confirmed"
    assert world.state.history_of(world.state.bookings.by_id["s1-3"])[-1].reason == "moving away"
    again = cancel_series(world, start="s1-2")
    assert again.ok
    assert isinstance(again.result, BasketResult)
    assert not again.result.items
    assert not complaints(world.state)


def test_cancel_series_keeps_dates_that_have_begun() -> None:
    world = World()
    book_series(world)
    world.now_ms += 8 * DAY_MS
    outcome = cancel_series(world)
    assert isinstance(outcome.result, BasketResult)
    assert [item.booking.id for item in outcome.result.items if item.booking] == ["s1-2", "s1-3"]


def test_only_owner_or_admin_can_cancel_series() -> None:
    world = World()
    book_series(world)
    assert cancel_series(world, user="bob").code == "series-not-found"
    assert cancel_series(world, "none").code == "series-not-found"
    assert cancel_series(world, start="none").code == "booking-not-found"
    assert cancel_series(world, user="root").ok


def test_empty_oversized_and_duplicate_series_are_refused() -> None:
    world = World()
    assert book_series(world, 0).code == "malformed"
    assert book_series(world, MAX_SERIES_BOOKINGS + 1).code == "malformed"
    assert book_series(world, 1).ok
    assert book_series(world, 1).code == "duplicate-id"


# --- Changing several bookings at once ------------------------------------------------------------------------


def test_series_move_skips_dates_whose_target_is_taken() -> None:
    world = World()
    assert book_series(world).ok
    assert world.book("other", "A2", FREE_CELL + WEEK, grid=world.grid((OPEN_CELL + WEEK, 14)), user="bob").ok
    outcome = move_series(world)
    assert isinstance(outcome.result, BasketResult)
    assert [each.code for each in outcome.result.items] == ["ok", "seat-taken", "ok", "ok"]
    assert outcome.result.items[1].alternatives
    seats = [world.state.bookings.by_id[each].seat_id for each in world.state.series.by_id["s1"].booking_ids]
    assert seats == ["A2", "A1", "A2", "A2"]
    assert move_series(world, "A1", hours=1).ok
    assert not complaints(world.state)
    assert move_series(world, "A1", hours=0).position == 0, "they are there already"


def test_series_move_is_refused_if_every_target_is_taken() -> None:
    world = World()
    assert book_series(world, 2).ok
    for week in range(2):
        grid = world.grid((OPEN_CELL + week * WEEK, 14))
        assert world.book(f"o{week}", "A2", FREE_CELL + week * WEEK, grid=grid, user="bob").ok
    before = table_checksums(world.state)["bookings"]
    assert move_series(world, weeks=2).code == "seat-taken"
    assert table_checksums(world.state)["bookings"] == before


def test_series_move_with_stale_revision_or_foreign_booking_is_refused() -> None:
    world = World()
    assert book_series(world).ok
    older = [MoveBooking("1.0", world.booking(f"s1-{week}", "A2")) for week in range(2)]
    assert world.do(MoveSeries("s1", tuple(older)), session="s-ann").code == "booking-changed"
    assert world.do(MoveSeries("s1", tuple(older)), session="s-bob").code == "series-not-found"
    assert world.do(MoveSeries("s1", ()), session="s-ann").code == "malformed"
    booking = world.booked("alone", "A3")
    alone = MoveBooking(booking.revision, world.booking("alone", "A2"))
    assert world.do(MoveSeries("s1", (alone,)), session="s-ann").code == "malformed", "it is not one of them"


def leave(world: World, first: int, last: int, space: str = "hq") -> Outcome:
    return world.do(GiveUpDays(((space, first, last),), "holiday"), session="s-ann")


def test_cancelling_date_range_cancels_all_bookings_that_start_in_it() -> None:
    """Series dates and single bookings are cancelled, and waitlist entries are removed so that the absent user is not promoted."""
    world = World()
    assert book_series(world).ok
    world.booked("alone", "A2", FREE_CELL + HOUR)
    world.booked("bobs", "A3", FREE_CELL, user="bob")
    want = world.booking("later", "A3")
    assert world.do(JoinWaitlist("w1", want), session="s-ann").ok
    outcome = leave(world, FREE_CELL, FREE_CELL + WEEK + 1)
    assert isinstance(outcome.result, BasketResult)
    assert [each.booking.id for each in outcome.result.items if each.booking] == ["s1-0", "alone", "s1-1"]
    assert not world.state.waitlist.by_id
    assert world.cancel("bobs", user="bob").ok
    left = [world.state.bookings.by_id[each] for each in world.state.user_bookings("ann")]
    assert [each.id for each in left if each.status == "confirmed"] == ["s1-2", "s1-3"]
    assert not complaints(world.state)
    outcome = leave(world, FREE_CELL, FREE_CELL + WEEK + 1)
    assert outcome.ok
    assert outcome.result == BasketResult(())


def test_cancelling_date_range_keeps_bookings_past_cancellation_cutoff() -> None:
    world = World()
    assert world.set_rules(SpaceRules("hq", policy=Policy(cancel_cutoff_minutes=180))).ok
    assert book_series(world, 2).ok
    outcome = leave(world, 0, FREE_CELL + WEEK + 1)
    assert isinstance(outcome.result, BasketResult)
    assert [each.code for each in outcome.result.items] == ["too-late-to-cancel", "ok"]


def test_cancelling_date_range_rejects_invalid_or_oversized_request() -> None:
    world = World()
    twice = (("hq", 1, 2), ("hq", 3, 4))
    for ranges, reason in ((twice, ""), ((("hq", 2, 2),), ""), ((("hq", 1, 2),), "x" * 201)):
        assert world.do(GiveUpDays(ranges, reason), session="s-ann").code == "malformed"
    with limited({"deskraft.statemachine.limits.MAX_GIVEN_UP": 1}):
        assert book_series(world, 2).ok
        outcome = leave(world, 0, FREE_CELL + WEEK + 1)
        assert (outcome.code, outcome.result) == ("too-many-affected", Limit(1))
