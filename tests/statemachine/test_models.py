"""Property tests that compare the audit log, calendar feeds, mails and series with simple reference models.

After every entry, the state is compared with the model and with a copy restored from a snapshot.
"""

from collections import Counter

import pytest
from hypothesis import HealthCheck, example, given, settings
from hypothesis import strategies as st

from deskraft.statemachine.accounts.audit.model import NoteAct
from deskraft.statemachine.accounts.password_recovery.model import AddressReplaced
from deskraft.statemachine.accounts.users.model import EndSessionsOf, ResetPassword, SetBlocked, SetRole
from deskraft.statemachine.booking.baskets.model import BasketResult
from deskraft.statemachine.booking.bookings.model import CancelBooking
from deskraft.statemachine.booking.moves.model import MoveBooking
from deskraft.statemachine.booking.series.model import BookSeries, CancelSeries, SeriesResult
from deskraft.statemachine.delivery.calendars.model import CloseCalendar, OpenCalendar
from deskraft.statemachine.delivery.notifications.model import (
    BookingReminded,
    ConfirmAddress,
    NotificationsSet,
    SetNotifications,
)
from deskraft.statemachine.delivery.notifications.rules import addressee
from deskraft.statemachine.protocol import Command
from deskraft.statemachine.record import CELL_MS, CELLS_PER_DAY
from deskraft.statemachine.state import restore
from scripts.tools.model.builders import FREE_CELL, HOUR, HOUR_MS, OPEN_CELL, World
from scripts.tools.model.checker import complaints
from scripts.tools.small_limits import limited
from tests.search_length import examples

QUICK = settings(
    max_examples=examples(nightly=60), deadline=None, suppress_health_check=[HealthCheck.too_slow]
)
WEEK = 7 * CELLS_PER_DAY
WEEKS = 6
PEOPLE = st.sampled_from(["ann", "bob"])
WHO = st.sampled_from(["root", "root", "ann", "bob"])
KEPT_RECORDS = 5


def do(world: World, user: str, command: Command) -> str:
    """Apply the command, check the invariants and a snapshot round trip, and return the outcome code."""
    code = world.do(command, scope=user, session=f"s-{user}").code
    assert not complaints(world.state)
    assert restore(world.state.freeze().chunks()).checksum() == world.state.checksum()
    return code


_acts: st.SearchStrategy[Command] = st.one_of(
    st.builds(SetBlocked, PEOPLE | st.just("nobody"), st.booleans()),
    st.builds(lambda user: ResetPassword(user, "hash-new"), PEOPLE | st.just("nobody")),
    st.builds(EndSessionsOf, PEOPLE),
    st.builds(SetRole, PEOPLE, st.sampled_from(["user", "admin"])),
    st.builds(NoteAct, st.sampled_from(["backup", "transfer"]), st.just("n2"), st.just("")),
)


@pytest.mark.system
@QUICK
@given(st.lists(st.tuples(WHO, _acts), max_size=25))
def test_audit_has_exactly_one_record_per_admin_change(
    acts: list[tuple[str, Command]],
) -> None:
    """Each record has the change's log position and actor. At the limit, the actor with the most records loses the oldest one."""
    world, made, expected = World(), 0, list[tuple[int, int, int, str]]()
    with limited({"deskraft.statemachine.limits.MAX_AUDIT_RECORDS": KEPT_RECORDS}):
        for user, command in acts:
            outcome = world.do(command, scope=user, session=f"s-{user}")
            if outcome.ok and world.applied.events:
                if len(expected) == KEPT_RECORDS:
                    counts = Counter(record[3] for record in expected)
                    expected.remove(
                        next(each for each in expected if counts[each[3]] == max(counts.values()))
                    )
                made += 1
                expected.append((made, outcome.index, outcome.position, user))
            elif not outcome.ok:
                assert not world.applied.events
            seen = [(each.number, each.index, each.position, each.actor) for each in world.state.audit]
            assert seen == expected
            assert restore(world.state.freeze().chunks()).checksum() == world.state.checksum()


@pytest.mark.system
@QUICK
@given(
    st.lists(
        st.tuples(PEOPLE, st.integers(1, 6), st.sampled_from([None, ("", ""), ("hq", ""), ("hq", "A1")])),
        max_size=20,
    )
)
def test_user_has_one_calendar_feed_per_calendar_and_each_feed_has_one_owner(
    deeds: list[tuple[str, int, tuple[str, str] | None]],
) -> None:
    """Each step opens the numbered feed for a space and seat, or closes the feed if `place` is None."""
    world, model = World(), dict[int, tuple[str, tuple[str, str]]]()
    for user, number, place in deeds:
        if place is None:
            command: Command = CloseCalendar(f"feed-{number}")
            expected = "ok"
            if model.get(number, ("",))[0] == user:
                del model[number]
        else:
            command = OpenCalendar(f"feed-{number}", bytes([number]) * 32, *place)
            expected = "duplicate-id" if number in model else "ok"
            if expected == "ok":
                model = {key: held for key, held in model.items() if held != (user, place)}
                model[number] = (user, place)
        assert do(world, user, command) == expected
        by_hash = world.state.accounts.calendars_by_hash
        assert {
            key[0]: (feed.user_id, (feed.space_id, feed.seat_id)) for key, feed in by_hash.items()
        } == model
        of_users = {feed.id for feeds in world.state.accounts.calendars.values() for feed in feeds.values()}
        assert of_users == {f"feed-{held}" for held in model}


@pytest.mark.system
@QUICK
@given(
    taken=st.sets(st.integers(0, WEEKS - 1)),
    weeks=st.integers(1, WEEKS),
    whole=st.booleans(),
    cancelled=st.sets(st.integers(0, WEEKS - 1)),
    passed_weeks=st.integers(0, 4),  # At most four weeks, because sessions last a month.
    first=st.none() | st.integers(0, WEEKS - 1),
)
def test_series_booking_and_cancellation_match_model(
    taken: set[int], weeks: int, whole: bool, cancelled: set[int], passed_weeks: int, first: int | None
) -> None:
    """Bob holds some weeks. Ann books a series, cancels single dates, waits, and then cancels the rest from a chosen week on."""
    world = World()
    grids = [world.grid((OPEN_CELL + week * WEEK, 14)) for week in range(WEEKS)]
    for week in sorted(taken):
        world.booked(f"bob-{week}", "A1", FREE_CELL + week * WEEK, grid=grids[week], user="bob")
    items = tuple(
        world.booking(f"ann-{week}", "A1", FREE_CELL + week * WEEK, grid=grids[week]) for week in range(weeks)
    )
    free = [week for week in range(weeks) if week not in taken]
    outcome = world.do(BookSeries("s", "FREQ=WEEKLY", whole, items), scope="ann", session="s-ann")
    assert outcome.ok == (len(free) == weeks if whole else bool(free))
    assert isinstance(outcome.result, SeriesResult | BasketResult)
    assert [item.code for item in outcome.result.items] == [
        "seat-taken" if week in taken else "ok" for week in range(weeks)
    ]
    assert not complaints(world.state)
    if not outcome.ok:
        assert not world.state.series.by_id
        assert not [each for each in world.state.bookings.by_id.values() if each.user_id == "ann"]
        return
    assert world.state.series.by_id["s"].booking_ids == tuple(f"ann-{week}" for week in free)
    for week in sorted(cancelled & set(free)):
        assert do(world, "ann", CancelBooking(f"ann-{week}")) == "ok"
    world.now_ms += passed_weeks * WEEK * CELL_MS
    begun = {week for week in free if (FREE_CELL + week * WEEK) * CELL_MS <= world.now_ms}
    world.batch()  # The archive takes the bookings that are over.
    archived = {week for week in free if f"ann-{week}" not in world.state.bookings.by_id}
    assert archived <= begun | cancelled
    start = "" if first is None else f"ann-{first}"
    code = do(world, "ann", CancelSeries("s", start, "moving away"))
    if archived == set(free):
        assert code == "not-live"
        return
    if first is not None and first not in free:
        assert code == "booking-not-found"
        return
    assert code == "ok"
    left = {
        int(each.id.removeprefix("ann-"))
        for each in world.state.bookings.by_id.values()
        if each.user_id == "ann" and each.status == "confirmed"
    }
    kept = {week for week in free if week in begun or (first is not None and week < first)}
    assert left == kept - cancelled - archived


ADDRESSES = ("", "ann@a.example", "ann@b.example")
_mails = st.lists(
    st.one_of(
        st.tuples(st.just("want"), st.sampled_from(ADDRESSES), st.sampled_from([0, 30, 90])),
        st.tuples(st.just("confirm"), st.sampled_from(ADDRESSES[1:]), st.just(0)),
        st.tuples(st.just("book"), st.just(""), st.integers(0, 3)),
        st.tuples(st.just("move"), st.just(""), st.integers(0, 3)),
        st.tuples(st.just("cancel"), st.just(""), st.integers(0, 3)),
        st.tuples(st.just("wait"), st.just(""), st.sampled_from([10, 60, 120])),
    ),
    max_size=25,
)
_CONFIRMED = [("want", "ann@b.example", 0), ("confirm", "ann@b.example", 0)]


@pytest.mark.system
@QUICK
@given(_mails)
@example([*_CONFIRMED, ("want", "ann@a.example", 0), ("book", "", 0), ("confirm", "ann@a.example", 0)])
@example([*_CONFIRMED, ("want", "", 0), ("confirm", "ann@b.example", 0), ("book", "", 0)])
def test_mail_needs_confirmed_address_and_reminders_fire_once_on_time(
    deeds: list[tuple[str, str, int]],
) -> None:
    """An unconfirmed address gets only confirmation codes. A reminder is for an upcoming booking and fires once per start and lead time."""
    world, confirmed, replaced = World(), "", ""
    now_address, minutes, reminded = "", 0, set[tuple[str, int, int]]()
    for what, address, number in deeds:
        booking = world.state.bookings.by_id.get(f"b{number}")
        command: Command | None = None
        if what == "want":
            command = SetNotifications(address, "en", ("confirmed", "moved", "cancelled"), number)
        elif what == "confirm":
            command = ConfirmAddress(address)
        elif what == "book":
            command = world.booking(f"b{number}", f"A{number + 1}", FREE_CELL + number * HOUR)
        elif what == "move" and booking is not None:
            later = booking.start_cell + 2 * HOUR
            command = MoveBooking(booking.revision, world.booking(booking.id, booking.seat_id, later))
        elif what == "cancel":
            command = CancelBooking(f"b{number}")
        else:
            world.now_ms += number * HOUR_MS // 60
        code = do(world, "ann", command) if command is not None else str(world.batch())
        if code == "ok" and what == "want":
            now_address, minutes = address, number
        elif what == "confirm":
            # A confirmed address stays until the next one is confirmed.
            assert (code == "ok") == (address == (now_address or confirmed))
            if code == "ok" and address != confirmed:
                confirmed, replaced = address, confirmed
        state = world.state
        for position, event in world.applied.events:
            goes_to = addressee(state, (state.index, position), event)
            if goes_to is not None and isinstance(event, AddressReplaced):
                assert goes_to.address == replaced != ""
            elif goes_to is not None and not isinstance(event, NotificationsSet):
                assert now_address, "the user has switched emails off"
                assert goes_to.address == confirmed != ""
            if isinstance(event, BookingReminded):
                start = event.booking.start_cell
                assert minutes, "nobody asked for it"
                assert world.now_ms < start * CELL_MS <= world.now_ms + minutes * 60_000
                assert event.booking == state.bookings.by_id[event.booking.id]
                assert event.booking.status == "confirmed"
                assert (event.booking.id, start, minutes) not in reminded
                reminded.add((event.booking.id, start, minutes))
        for booking_id, reminder in state.notifications.reminders.items():
            kept = state.bookings.by_id[booking_id]
            assert kept.status == "confirmed"
            assert reminder.due_ms == kept.start_cell * CELL_MS - minutes * 60_000 > world.now_ms
