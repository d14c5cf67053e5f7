"""The read-only `AsyncClient` methods for spaces, availability, seat history, seating and occupancy."""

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
    PeopleReport,
    Person,
    Request,
    Requests,
    SeatHistory,
    Space,
    SpacePage,
    Suggestion,
    Suggestions,
    Week,
    Who,
    WhoIsIn,
)
from deskraft.wire.bookings import PeopleView

_REPORT = "/api/v1/admin/reports/occupancy"
_BOOKINGS = "/api/v1/admin/reports/bookings"
_BY_PERSON = "/api/v1/admin/reports/people"


class Browsing(BaseClient):
    """Read-only client methods. Only those about people, the front desk and reports need a log-in."""

    @property
    def _signs(self) -> bool:
        """Whether to send the access token with requests where authentication is optional but adds information."""
        return self._session is not None

    async def spaces(self) -> list[Space]:
        """Return all spaces. Seats in hidden zones are omitted unless the caller may book them."""
        return [space async for space in self._read_all("/api/v1/spaces", SpacePage, {}, signed=self._signs)]

    async def space(self, space_id: str) -> Space:
        """Return a space. Raises Refused with status 404 if the space is not found."""
        return await self._read(f"/api/v1/spaces/{quote(space_id, safe='')}", Space, signed=self._signs)

    async def availability(
        self,
        space_id: str,
        date: str,
        *,
        attributes: Sequence[str] = (),
        fields: Sequence[str] = (),
        zone: str | None = None,
        user_id: str | None = None,
    ) -> Availability:
        """Return the state of each seat's slots on a local date; the caller's own slots are "mine". `attributes` and `fields`,
        such as "standing" or "screen>=27", select the seats that have all of them. With `user_id`, staff and
        deputies get that user's slots, zones and limits.
        """
        path = f"/api/v1/spaces/{quote(space_id, safe='')}/availability"
        query = {"date": date, "zone": zone, "user_id": user_id, **_having(attributes, fields)}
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
        """Return the best free seats for a local time, or for a `part` of the day, such as "day".

        Seats near the user whose login is `near` come first, if that user's seat is visible to the caller; then come the
        caller's usual and favourite seats. `here` also allows the slot that has already started. The caller can book every
        suggestion: for themselves, for `user_id` or a `guest`, or as the new seat of `booking_id`. With `explain`, raises
        Refused if a booking rule forbids the time.
        """
        query = {
            "date": date, "time": clock, "part": part, "slots": slots, "space_id": space_id,
            "zone": zone, "near": near, "user_id": user_id, "booking_id": booking_id, **_having(attributes, fields),
        }  # fmt: skip
        query |= {name: "true" for name, on in (("here", here), ("guest", guest), ("explain", explain)) if on}
        return (await self._read("/api/v1/suggestions", Suggestions, query, signed=self._signs)).items

    async def seat_day(self, space_id: str, seat_id: str, date: str, as_of: int | None = None) -> SeatHistory:
        """Return the times at which a seat is taken on a local date, either now or as of the log index `as_of`.

        Raises Refused: "forgotten" with status 410, "not-applied-yet".
        """
        path = f"/api/v1/spaces/{quote(space_id, safe='')}/seats/{quote(seat_id, safe='')}/day"
        return await self._read(path, SeatHistory, {"date": date, "as_of": as_of}, signed=self._signs)

    async def picture(self, space_id: str, floor: str = "") -> bytes:
        """Return a floor plan's background image: PNG, JPEG or WebP. Raises Refused with status 404 if there is none."""
        call = Call("GET", f"/api/v1/spaces/{quote(space_id, safe='')}/picture", {"floor": floor})
        return (await self._decided(call, signed=False)).body

    async def check_in_rule(self, space_id: str) -> CheckInRule:
        """Return a space's check-in grace period. Raises Refused with status 404 if the space is not found."""
        return await self._read(f"/api/v1/spaces/{quote(space_id, safe='')}/checkin", CheckInRule)

    async def day(self, space_id: str, date: str) -> DeskDay:
        """Return a space's bookings on a local date, with their users; for its staff and administrators. Raises Refused: "forbidden"."""
        return await self._read(_day_path(space_id), DeskDay, {"date": date}, signed=True)

    async def day_csv(self, space_id: str, date: str) -> bytes:
        """Return a space's bookings on a local date (see `day`) as CSV (RFC 4180) in UTF-8."""
        return await self.fetch(_day_path(space_id), {"date": date, "format": "csv"})

    async def requests(self, space_id: str) -> list[Request]:
        """Return a space's bookings that await approval, by start time; for its staff and administrators. Raises Refused: "forbidden"."""
        path = f"/api/v1/spaces/{quote(space_id, safe='')}/requests"
        return (await self._read(path, Requests, signed=True)).items

    async def week(
        self,
        space_id: str | None = None,
        *,
        date: str | None = None,
        hours: str | None = None,
        user_id: str | None = None,
    ) -> Week:
        """Return the caller's next seven open days, from today or `date`: their bookings, their teammates and a desk to book.

        `hours` is such as "09:00-18:00". The space and the hours default to the caller's usual ones. A deputy passes `user_id`.
        """
        query = {"space_id": space_id, "date": date, "hours": hours, "user_id": user_id}
        return await self._read("/api/v1/me/week", Week, query, signed=True)

    async def who_is_in(self, space_id: str, date: str) -> list[Who]:
        """Return the seats that colleagues have booked in a space on a local date, as far as they are visible to the caller."""
        path = f"/api/v1/spaces/{quote(space_id, safe='')}/people"
        return (await self._read(path, WhoIsIn, {"date": date}, signed=True)).items

    async def person(self, login: str) -> Person:
        """Find a user by login, address or full name; for staff. Raises Refused: "user-not-found", "ambiguous-person", "forbidden"."""
        return await self._read(f"/api/v1/people/{quote(login, safe='')}", Person, signed=True)

    async def find_people(self, search: str) -> list[Person]:
        """Return up to ten users whose login or name matches; for staff and administrators. Raises Refused: "forbidden"."""
        return (await self._read("/api/v1/people", PeopleView, {"search": search}, signed=True)).items

    async def occupancy(
        self, space_id: str | None, first: str, last: str, by: str = "day", *, rooms: bool = False
    ) -> Occupancy:
        """Return the utilisation of desks, or of `rooms`, over an inclusive range of local dates; for administrators.

        `by` is "day", "hour", "seat", "zone", "group", "weekday-hour", or "space", which needs no `space_id`. Raises Refused:
        "report-too-large", "forbidden".
        """
        return await self._read(
            _REPORT, Occupancy, _report_query(space_id, first, last, by, rooms), signed=True
        )

    async def occupancy_csv(
        self, space_id: str | None, first: str, last: str, by: str = "day", *, rooms: bool = False
    ) -> bytes:
        """Return the utilisation report (see `occupancy`) as CSV (RFC 4180) in UTF-8."""
        return await self.fetch(_REPORT, _report_query(space_id, first, last, by, rooms) | {"format": "csv"})

    async def booking_report(
        self, space_id: str | None, first: str, last: str, by: str = "day", *, rooms: bool = False
    ) -> BookingReport:
        """Return booking counts, attendance and lead times over an inclusive range of local dates; for administrators.

        `by` is "day", "seat", "zone", "group", "space", or "lead" (how far ahead a booking was made). Only "seat" and "zone"
        need a `space_id`.
        """
        return await self._read(
            _BOOKINGS, BookingReport, _report_query(space_id, first, last, by, rooms), signed=True
        )

    async def booking_report_csv(
        self, space_id: str | None, first: str, last: str, by: str = "day", *, rooms: bool = False
    ) -> bytes:
        """Return the booking statistics (see `booking_report`) as CSV (RFC 4180) in UTF-8."""
        return await self.fetch(
            _BOOKINGS, _report_query(space_id, first, last, by, rooms) | {"format": "csv"}
        )

    async def people_report(self, space_id: str | None, first: str, last: str) -> PeopleReport:
        """Return each person's booked hours, charges and no-shows over an inclusive range of local dates; for administrators."""
        return await self._read(_BY_PERSON, PeopleReport, _period(space_id, first, last), signed=True)

    async def people_report_xlsx(self, space_id: str | None, first: str, last: str) -> bytes:
        """Return the report by person (see `people_report`) as an Excel workbook."""
        return await self.fetch(_BY_PERSON, _period(space_id, first, last) | {"format": "xlsx"})


def _having(attributes: Sequence[str], fields: Sequence[str]) -> dict[str, str | None]:
    return {"attributes": ",".join(attributes) or None, "fields": ",".join(fields) or None}


def _day_path(space_id: str) -> str:
    return f"/api/v1/spaces/{quote(space_id, safe='')}/day"


def _report_query(space_id: str | None, first: str, last: str, by: str, rooms: bool) -> dict[str, str]:
    return _period(space_id, first, last) | {"by": by} | ({"kind": "room"} if rooms else {})


def _period(space_id: str | None, first: str, last: str) -> dict[str, str]:
    query = {"from": first, "to": last}
    return query if space_id is None else {**query, "space_id": space_id}
