"""Reads: spaces, availability, seat history, seating and occupancy. Calls of `AsyncClient`."""

from __future__ import annotations

from collections.abc import Sequence
from urllib.parse import quote

from deskraft.client._session import BaseClient
from deskraft.client._transport import Call
from deskraft.client.models import (
    Availability,
    BookingReport,
    CheckInRule,
    DeskDay,
    Occupancy,
    Person,
    Request,
    Requests,
    SeatHistory,
    Space,
    SpacePage,
    Suggestion,
    Suggestions,
    Who,
    WhoIsIn,
)
from deskraft.wire.bookings import PeopleView

_REPORT = "/api/v1/admin/reports/occupancy"
_BOOKINGS = "/api/v1/admin/reports/bookings"


class Browsing(BaseClient):
    """Read calls; no log-in is needed but for the front desk and reports."""

    @property
    def _signs(self) -> bool:
        """Whether to authenticate a request for which that is optional but adds information."""
        return self._session is not None

    async def spaces(self) -> list[Space]:
        """All spaces. Seats of hidden zones are left out unless the caller may book them."""
        spaces: list[Space] = []
        cursor: str | None = None
        while True:
            page = await self._read("/api/v1/spaces", SpacePage, {"cursor": cursor}, signed=self._signs)
            spaces += page.items
            if page.next is None:
                return spaces
            cursor = page.next

    async def space(self, space_id: str) -> Space:
        """One space. Raises Refused with status 404."""
        return await self._read(f"/api/v1/spaces/{quote(space_id, safe='')}", Space, signed=self._signs)

    async def availability(
        self,
        space_id: str,
        date: str,
        *,
        attributes: Sequence[str] = (),
        fields: Sequence[str] = (),
        zone: str | None = None,
    ) -> Availability:
        """The state of each seat's slots on a local date; the caller's own are "mine". `attributes` and `fields`, such as "standing" or
        "screen>=27", select the seats that have all of them.
        """
        path = f"/api/v1/spaces/{quote(space_id, safe='')}/availability"
        query = {"date": date, "zone": zone, **_having(attributes, fields)}
        return await self._read(path, Availability, query, signed=self._signs)

    async def suggestions(
        self,
        date: str,
        clock: str | None = None,
        *,
        part: str | None = None,
        slots: int | None = None,
        space_id: str | None = None,
        attributes: Sequence[str] = (),
        fields: Sequence[str] = (),
        zone: str | None = None,
        near: str | None = None,
        here: bool = False,
        user_id: str | None = None,
        guest: bool = False,
        booking_id: str | None = None,
        explain: bool = False,
    ) -> list[Suggestion]:
        """The best free seats for a local time, or for a `part` of the day, such as "day": first those `near` the user with that login,
        if their seat is visible to the caller, then the caller's usual and favourite seats. With `here`, the running slot counts too.

        All can be booked by the caller: for themselves, for `user_id` or a `guest`, or as the new place of `booking_id`. With `explain`,
        a rule that forbids the time raises Refused.
        """
        query = {
            "date": date, "time": clock, "part": part, "slots": slots, "space_id": space_id,
            "zone": zone, "near": near, "user_id": user_id, "booking_id": booking_id, **_having(attributes, fields),
        }  # fmt: skip
        query |= {name: "true" for name, on in (("here", here), ("guest", guest), ("explain", explain)) if on}
        return (await self._read("/api/v1/suggestions", Suggestions, query, signed=self._signs)).items

    async def seat_day(self, space_id: str, seat_id: str, date: str, as_of: int | None = None) -> SeatHistory:
        """When a seat is taken on one of its space's local days, now or as it was at a log index.

        Raises Refused: "forgotten" with status 410, "not-applied-yet".
        """
        path = f"/api/v1/spaces/{quote(space_id, safe='')}/seats/{quote(seat_id, safe='')}/day"
        return await self._read(path, SeatHistory, {"date": date, "as_of": as_of}, signed=self._signs)

    async def picture(self, space_id: str, floor: str = "") -> bytes:
        """The background image of a floor plan: PNG, JPEG or WebP. Raises Refused with status 404."""
        call = Call("GET", f"/api/v1/spaces/{quote(space_id, safe='')}/picture", {"floor": floor})
        return (await self._decided(call, signed=False)).body

    async def check_in_rule(self, space_id: str) -> CheckInRule:
        """The check-in grace period. Raises Refused with status 404."""
        return await self._read(f"/api/v1/spaces/{quote(space_id, safe='')}/checkin", CheckInRule)

    async def day(self, space_id: str, date: str) -> DeskDay:
        """The bookings of one local day of a space, with their users; for its staff and administrators. Raises Refused: "forbidden"."""
        return await self._read(_day_path(space_id), DeskDay, {"date": date}, signed=True)

    async def day_csv(self, space_id: str, date: str) -> bytes:
        """Like `day`, as CSV (RFC 4180) in UTF-8."""
        call = Call("GET", _day_path(space_id), {"date": date, "format": "csv"})
        return (await self._decided(call, signed=True)).body

    async def requests(self, space_id: str) -> list[Request]:
        """The bookings of a space that await approval, by start; for its staff and administrators. Raises Refused: "forbidden"."""
        path = f"/api/v1/spaces/{quote(space_id, safe='')}/requests"
        return (await self._read(path, Requests, signed=True)).items

    async def who_is_in(self, space_id: str, date: str) -> list[Who]:
        """The seats of visible colleagues on one local day of a space."""
        path = f"/api/v1/spaces/{quote(space_id, safe='')}/people"
        return (await self._read(path, WhoIsIn, {"date": date}, signed=True)).items

    async def person(self, login: str) -> Person:
        """Find a user by login; for staff and administrators. Raises Refused: "user-not-found", "forbidden"."""
        return await self._read(f"/api/v1/people/{quote(login, safe='')}", Person, signed=True)

    async def find_people(self, search: str) -> list[Person]:
        """Up to ten members whose login or name matches; for staff and administrators. Raises Refused: "forbidden"."""
        return (await self._read("/api/v1/people", PeopleView, {"search": search}, signed=True)).items

    async def occupancy(
        self, space_id: str | None, first: str, last: str, by: str = "day", *, rooms: bool = False
    ) -> Occupancy:
        """Utilisation of desks, or of `rooms`, over an inclusive range of local days; for administrators.

        `by` is "day", "hour", "seat", "zone", "group", "weekday-hour", or "space", which needs no `space_id`.
        Raises Refused: "report-too-large", "forbidden".
        """
        return await self._read(
            _REPORT, Occupancy, _report_query(space_id, first, last, by, rooms), signed=True
        )

    async def occupancy_csv(
        self, space_id: str | None, first: str, last: str, by: str = "day", *, rooms: bool = False
    ) -> bytes:
        """Like `occupancy`, as CSV (RFC 4180) in UTF-8."""
        query = {**_report_query(space_id, first, last, by, rooms), "format": "csv"}
        return (await self._decided(Call("GET", _REPORT, query), signed=True)).body

    async def booking_report(
        self, space_id: str | None, first: str, last: str, by: str = "day", *, rooms: bool = False
    ) -> BookingReport:
        """Bookings, attendance and lead times over an inclusive range of local days; for administrators.

        `by` is "day", "seat", "zone", "group", "space", or "lead" (how far ahead it was booked). Only seats and zones need a `space_id`.
        """
        return await self._read(
            _BOOKINGS, BookingReport, _report_query(space_id, first, last, by, rooms), signed=True
        )

    async def booking_report_csv(
        self, space_id: str | None, first: str, last: str, by: str = "day", *, rooms: bool = False
    ) -> bytes:
        """Like `booking_report`, as CSV (RFC 4180) in UTF-8."""
        query = {**_report_query(space_id, first, last, by, rooms), "format": "csv"}
        return (await self._decided(Call("GET", _BOOKINGS, query), signed=True)).body


def _having(attributes: Sequence[str], fields: Sequence[str]) -> dict[str, str | None]:
    return {"attributes": ",".join(attributes) or None, "fields": ",".join(fields) or None}


def _day_path(space_id: str) -> str:
    return f"/api/v1/spaces/{quote(space_id, safe='')}/day"


def _report_query(space_id: str | None, first: str, last: str, by: str, rooms: bool) -> dict[str, str]:
    query = {"from": first, "to": last, "by": by} | ({"kind": "room"} if rooms else {})
    return query if space_id is None else {**query, "space_id": space_id}
