"""Meeting rooms, available as `Client.rooms` on both clients.

    offer = (await client.rooms.search("2026-12-01", "14:00", people=6))[0]
    guest = Invitee(name="Vera Orlova", email="vera@example.org")
    await client.rooms.book(offer.space_id, offer.seat_id, offer.starts_at, offer.slots, subject="Budget", attendees=[guest])

A room booking is moved and cancelled like any other booking.
"""

from collections.abc import Mapping, Sequence
from datetime import datetime
from typing import Any
from urllib.parse import quote

import msgspec

from deskraft.client._blocking import Blocking, Section, call
from deskraft.client.bookings import answers_body
from deskraft.client.models import (
    Booking,
    BookingPage,
    Invitee,
    Person,
    Planned,
    RoomOffer,
    RoomOffers,
    Series,
    Wish,
)
from deskraft.wire.bookings import PeopleView

_BOOKINGS = "/api/v1/bookings"


class Rooms(Section):
    """The asynchronous API for meeting rooms. `language` selects the language of emails to guests: "en" or "ru"."""

    async def search(
        self,
        date: str,
        clock: str,
        *,
        people: int = 1,
        minutes: int = 60,
        space_id: str | None = None,
        explain: bool = False,
    ) -> list[RoomOffer]:
        """Return the rooms that are free at a local time, smallest first. With `explain`, raises Refused if a booking rule
        excludes every room.
        """
        result = await self.offers(
            date, clock, people=people, minutes=minutes, space_id=space_id, explain=explain
        )
        return result.items

    async def offers(
        self,
        date: str,
        clock: str,
        *,
        people: int = 1,
        minutes: int = 60,
        space_id: str | None = None,
        explain: bool = False,
    ) -> RoomOffers:
        """Search for free rooms at a local time, with the same arguments as `search`. If no room is free, `alternatives` on the
        result, or on the Refused error, lists the nearest free times.
        """
        query = {"date": date, "time": clock, "people": str(people), "minutes": str(minutes)}
        query |= {} if space_id is None else {"space_id": space_id}
        query |= {"explain": "true"} if explain else {}
        return await self._client.send("GET", "/api/v1/rooms", None, RoomOffers, query=query)

    async def book(
        self,
        space_id: str,
        seat_id: str,
        starts_at: datetime,
        slots: int = 1,
        *,
        subject: str = "",
        attendees: Sequence[Invitee] = (),
        language: str = "en",
        answers: Mapping[str, str] | None = None,
        key: str | None = None,
    ) -> Booking:
        """Book a room and invite people. Raises Refused as `Client.book` does, or "over-capacity", "not-a-room", "user-not-found"."""
        if starts_at.tzinfo is None:
            raise ValueError("starts_at needs a time zone")
        body: dict[str, Any] = {
            "space_id": space_id,
            "seat_id": seat_id,
            "starts_at": starts_at,
            "slots": slots,
        }
        body |= {"subject": subject, "attendees": list(attendees), "language": language}
        body |= answers_body(answers)
        return await self._client.send("POST", _BOOKINGS, body, Booking, key=key)

    async def book_series(
        self,
        wish: Wish,
        rrule: str,
        *,
        whole: bool = True,
        subject: str = "",
        attendees: Sequence[Invitee] = (),
        language: str = "en",
        answers: Mapping[str, str] | None = None,
        key: str | None = None,
    ) -> Planned:
        """Book a recurring meeting, as `Client.plan` does, and invite people to every occurrence. Raises Refused as `book` does."""
        body = {**msgspec.to_builtins(wish), "rrule": rrule, "mode": "all" if whole else "free"}
        body |= {"subject": subject, "attendees": list(attendees), "language": language}
        body |= answers_body(answers)
        return await self._client.send("POST", "/api/v1/series", body, Planned, key=key)

    async def set_attendees(
        self, booking_id: str, attendees: Sequence[Invitee], *, language: str = "en", key: str | None = None
    ) -> Booking:
        """Replace a meeting's attendees; those who remain keep their status, such as "declined". Raises Refused:
        "over-capacity", "user-not-found".
        """
        body = {"attendees": list(attendees), "language": language}
        return await self._client.send("PUT", _attendees_path(booking_id), body, Booking, key=key)

    async def edit_attendees(
        self,
        booking_id: str,
        *,
        add: Sequence[Invitee] = (),
        remove: Sequence[Invitee] = (),
        subject: str | None = None,
        language: str = "en",
        key: str | None = None,
    ) -> Booking:
        """Add and remove attendees of a meeting; everybody else stays. A `subject` becomes its title.

        Raises Refused as `set_attendees` does.
        """
        title = {} if subject is None else {"subject": subject}
        body = {"add_attendees": list(add), "remove_attendees": list(remove), "language": language, **title}
        return await self._client.send("PATCH", _attendees_path(booking_id), body, Booking, key=key)

    async def change_series(
        self,
        series_id: str,
        *,
        subject: str | None = None,
        attendees: Sequence[Invitee] | None = None,
        add: Sequence[Invitee] = (),
        remove: Sequence[Invitee] = (),
        from_booking_id: str | None = None,
        language: str = "en",
        answers: Mapping[str, str] | None = None,
        key: str | None = None,
    ) -> Series:
        """Set the title or the attendees on all remaining dates of a recurring meeting; None leaves that value unchanged.
        `add` and `remove` change each date's own list, and `attendees` replaces every list. `answers` is as
        in `Client.write_note`, and works for a series of desks too. Raises Refused as `set_attendees` does.
        """
        fields = {
            "subject": subject,
            "attendees": None if attendees is None else list(attendees),
            "add_attendees": list(add) or None,
            "remove_attendees": list(remove) or None,
            "from_booking_id": from_booking_id,
            "language": language,
        }
        body = {name: value for name, value in fields.items() if value is not None} | answers_body(answers)
        path = f"/api/v1/series/{quote(series_id, safe='')}"
        return await self._client.send("PATCH", path, body, Series, key=key)

    async def decline(self, booking_id: str, *, series: bool = False, key: str | None = None) -> Booking:
        """Decline an invitation; with `series`, decline all remaining dates of the recurring meeting. Raises Refused: "booking-not-found"."""
        path, body = f"{_attendees_path(booking_id)}/decline", {"series": True} if series else {}
        return await self._client.send("POST", path, body, Booking, key=key)

    async def invitations(self, *, cursor: str | None = None) -> BookingPage:
        """Return one page of the upcoming meetings that the caller is invited to."""
        query = {"role": "attendee", "when": "upcoming"} | ({"cursor": cursor} if cursor else {})
        return await self._client.send("GET", _BOOKINGS, None, BookingPage, query=query)

    async def find_people(self, text: str) -> list[Person]:
        """Find users to invite, among those whom the caller may see."""
        return (
            await self._client.send("GET", "/api/v1/invitees", None, PeopleView, query={"search": text})
        ).items


class BlockingRooms(Blocking):
    """The blocking version of `Rooms`."""

    search = call(Rooms.search)
    offers = call(Rooms.offers)
    book = call(Rooms.book)
    book_series = call(Rooms.book_series)
    set_attendees = call(Rooms.set_attendees)
    edit_attendees = call(Rooms.edit_attendees)
    change_series = call(Rooms.change_series)
    decline = call(Rooms.decline)
    invitations = call(Rooms.invitations)
    find_people = call(Rooms.find_people)


def _attendees_path(booking_id: str) -> str:
    return f"{_BOOKINGS}/{quote(booking_id, safe='')}/attendees"
