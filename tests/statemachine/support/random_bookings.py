"""A Hypothesis strategy for booking commands of every kind, on four days that span two weeks and two months."""

from hypothesis import strategies as st
from msgspec.structs import replace

from deskraft.statemachine.booking.baskets.model import BookTogether
from deskraft.statemachine.booking.bookings.model import CancelBooking
from deskraft.statemachine.booking.moves.model import MoveBooking
from deskraft.statemachine.booking.series.model import BookSeries, CancelSeries
from deskraft.statemachine.booking.waitlist.model import JoinWaitlist
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.record import CELLS_PER_DAY
from scripts.tools.model.builders import FREE_CELL, HOUR, HOUR_MS, World

# 23:00 UTC. Bookings from this time cross midnight UTC but stay within one local day.
EVENING = FREE_CELL + 13 * HOUR
WINDOWS = tuple((EVENING - 4 * HOUR + CELLS_PER_DAY * day, 14) for day in range(4))
# The first two of the four days in `WINDOWS` are in one week, and the other two in the next.
WEEKS = (
    (0, WINDOWS[2][0]),
    (WINDOWS[2][0], WINDOWS[2][0] + 7 * CELLS_PER_DAY),
)
MONTHS = ((0, WINDOWS[3][0]), (WINDOWS[3][0], WINDOWS[3][0] + 31 * CELLS_PER_DAY))
ACTS = st.tuples(
    st.sampled_from(["book", "basket", "series", "free", "move", "join", "cancel", "rest", "time"]),
    st.sampled_from(["ann", "bob", "root"]),
    st.sampled_from(["A1", "A2"]),
    st.integers(0, 3),  # The day offset.
    st.integers(0, 2),  # The hour offset.
    st.integers(1, 2),  # The length in slots.
    st.integers(1, 4),  # The number of items, which also selects the booking to move or cancel.
)


def evening_booking(world: World, booking_id: str, seat: str, start: int, slots: int = 1):  # type: ignore[no-untyped-def]  # Returns a `BookSeat`.
    week, month = ([each for each in periods if each[0] <= start][-1] for periods in (WEEKS, MONTHS))
    return world.booking(
        booking_id, seat, start, slots, grid=replace(world.grid(*WINDOWS), week=week, month=month)
    )


def carry_out(
    world: World, number: int, kind: str, user: str, seat: str, day: int, hour: int, slots: int, many: int
) -> Outcome | None:
    start = EVENING + CELLS_PER_DAY * day + HOUR * hour
    by_days = tuple(
        evening_booking(world, f"b{number}.{each}", seat, start + CELLS_PER_DAY * each, slots)
        for each in range(min(many, 4 - day))
    )
    by_seats = tuple(
        evening_booking(world, f"b{number}.{each}", f"A{each + 1}", start, slots) for each in range(many)
    )
    live = [
        each
        for each in world.state.bookings.by_id.values()
        if each.status == "confirmed" and each.user_id == user
    ]
    terms = {"scope": user, "session": f"s-{user}"}
    if kind == "book":
        return world.do(by_days[0], **terms)
    if kind == "basket":
        return world.do(BookTogether(by_seats), **terms)
    if kind in ("series", "free"):
        return world.do(BookSeries(f"s{number}", "", kind == "series", by_days), **terms)
    if kind == "join":
        return world.do(JoinWaitlist(f"w{number}", by_days[0]), **terms)
    if kind == "move" and live:
        target = live[many % len(live)]
        return world.do(
            MoveBooking(target.revision, evening_booking(world, target.id, seat, start, slots)), **terms
        )
    if kind == "cancel" and live:
        return world.do(CancelBooking(live[many % len(live)].id), **terms)
    if kind == "rest" and world.state.series.by_user.get(user):
        return world.do(CancelSeries(world.state.series.by_user[user][0].id, "", ""), **terms)
    if kind == "time":
        world.now_ms += HOUR_MS
        world.batch()
    return None
