"""Tests of public CloudEvents: every event type has a public form, omits secrets and is visible only to authorised users."""

import json
from typing import Any, get_args

import pytest
from msgspec.structs import replace

from deskraft.node.delivery.cloudevents import (
    _PUBLIC_EVENTS,
    Seen,
    cloud_event,
    instant,
    place_from,
    place_text,
    seen_by,
    to_public_event,
)
from deskraft.statemachine.accounts.registration.model import UserRegistered
from deskraft.statemachine.accounts.users.model import ERASED
from deskraft.statemachine.booking.approval.held_places import place_of
from deskraft.statemachine.booking.approval.model import BookingApproved
from deskraft.statemachine.booking.assignments.model import AssignmentChanged
from deskraft.statemachine.booking.bookings.model import Booking, BookingCancelled, SeatBooked
from deskraft.statemachine.booking.moves.model import BookingMoved
from deskraft.statemachine.booking.waitlist.model import WaitingEnded
from deskraft.statemachine.protocol import Event
from scripts.tools.members.every_event import EVERY_EVENT

BOOKING = Booking("b1", "hq", "A1", "ann", 6_000_000, 6_000_012, "confirmed", 5, 0, "7.2")


def test_every_internal_event_type_converts_to_public_cloudevent() -> None:
    assert set(_PUBLIC_EVENTS) == set(get_args(Event))
    assert {type(event) for event in EVERY_EVENT} == set(get_args(Event))


@pytest.mark.parametrize("event", EVERY_EVENT, ids=lambda event: type(event).__name__)
def test_event_conforms_to_cloudevents_and_omits_secrets(event: Event) -> None:
    """The required attributes of CloudEvents 1.0, section 3.1, are there and not empty; `time` is RFC 3339."""
    public_event = to_public_event(event)
    for seen in (public_event, public_event.public):
        if seen is None:
            continue
        body = json.loads(json.dumps(cloud_event("demo", (7, 2), public_event, seen)))
        assert (body["specversion"], body["id"], body["source"]) == ("1.0", "7.2", "/deskraft/demo")
        assert body["type"].startswith("deskraft.")
        assert body["type"].removeprefix("deskraft.").replace(".", "").replace("-", "").isalpha()
        assert body["subject"]
        assert body["time"] == "2027-01-15T08:00:00.005Z"
        text = json.dumps(body)
        for secret in ("a-session", "Ann Example"):
            assert secret not in text
        if isinstance(seen, Seen):
            for name in ("ann", "root", "b1", "w1"):
                assert f'"{name}"' not in text, "of other people"
                assert f"/{name}" not in text


def test_only_owner_and_admin_see_full_event() -> None:
    public_event = to_public_event(SeatBooked(BOOKING, 5))
    assert seen_by(public_event, "root", administrator=True) is public_event
    assert seen_by(public_event, "ann") is public_event
    for stranger in ("bob", ""):
        seen = seen_by(public_event, stranger)
        assert seen is public_event.public
        assert seen is not None
        assert seen.type == "deskraft.seat.state"
        assert seen.subject == "spaces/hq/seats/A1"
        assert seen.data == {"places": [
            {"space_id": "hq", "seat_id": "A1", "starts_at": "2027-01-15T08:00:00.000Z",
             "ends_at": "2027-01-15T09:00:00.000Z", "state": "taken"},
        ]}  # fmt: skip
    registered = to_public_event(UserRegistered("ann", "Ann", "user", 5))
    assert seen_by(registered, "bob") is None
    assert seen_by(registered, "") is None


def test_move_event_frees_old_seat_and_takes_new_seat() -> None:
    before = Booking("b1", "loft", "B1", "ann", 6_000_000, 6_000_012, "confirmed", 5, 0, "6.0")
    public_event = to_public_event(BookingMoved(BOOKING, before, "ann", 5))
    assert public_event.spaces == ("loft", "hq")
    assert public_event.public is not None
    assert [(each["seat_id"], each["state"]) for each in public_event.public.data["places"]] == [
        ("B1", "free"),
        ("A1", "taken"),
    ]


def test_event_of_erased_user_has_no_owner() -> None:
    booking = Booking("b1", "hq", "A1", ERASED, 6_000_000, 6_000_012, "cancelled", 5, 6, "7.2")
    public_event = to_public_event(BookingCancelled(booking, ERASED, 6))
    assert public_event.users == ()
    assert seen_by(public_event, ERASED) is public_event.public


@pytest.mark.parametrize(("holder", "shown"), [("ann", "ann"), (ERASED, None)])
def test_desk_assignment_event_names_the_user_unless_account_was_erased(
    holder: str, shown: str | None
) -> None:
    event = next(event for event in EVERY_EVENT if isinstance(event, AssignmentChanged))
    event = replace(event, assignment=replace(event.assignment, user_id=holder))
    assert to_public_event(event).data["user_id"] == shown


def test_reason_for_ending_waitlist_entry_determines_event_type() -> None:
    (ended,) = [event for event in EVERY_EVENT if isinstance(event, WaitingEnded)]
    assert to_public_event(ended).type == f"deskraft.waitlist.{ended.reason}"


@pytest.mark.parametrize(
    ("text", "place"),
    [("7.2", (7, 2)), ("7", None), ("0", (0, 0)), ("", None), ("7.", None), ("-1.0", None), ("7.x", None),
     ("7.2.3", None), ("٧.٢", None), ("9" * 17, None), (" 7", None)],
)  # fmt: skip
def test_feed_position_parses_and_round_trips_as_text(text: str, place: Any) -> None:
    assert place_from(text) == place
    if place is not None:
        assert place_from(place_text(place)) == place


def test_far_future_timestamp_is_clamped_to_year_9999() -> None:
    assert instant(0) == "1970-01-01T00:00:00.000Z"
    assert instant(2**60).startswith("9999-12-31T23:59:59")


def test_move_event_shows_old_seat_as_taken_while_move_awaits_staff_approval() -> None:
    approved = place_of(BOOKING)
    asked = replace(BOOKING, seat_id="B9", status="requested")

    def states(event: BookingMoved | BookingApproved) -> dict[str, str]:
        return {each["seat_id"]: each["state"] for each in to_public_event(event).public.data["places"]}

    assert states(BookingMoved(asked, BOOKING, "ann", 5, approved=approved)) == {
        BOOKING.seat_id: "taken",
        "B9": "taken",
    }
    assert states(BookingApproved(asked, "root", 5, (approved,))) == {BOOKING.seat_id: "free"}
    lapsed = BookingMoved(BOOKING, asked, "", 5, "declined", freed=(approved,))
    assert states(lapsed) == {BOOKING.seat_id: "taken", "B9": "free"}
    assert (to_public_event(lapsed).data["cause"], to_public_event(lapsed).data["by_user_id"]) == (
        "declined",
        None,
    )
