"""The `AsyncClient` methods for the caller's bookings, series, waitlist entries, check-in and calendar feeds."""

from collections.abc import AsyncIterator, Mapping, Sequence
from datetime import datetime
from typing import Any
from urllib.parse import quote

import msgspec

from deskraft.client._session import BaseClient
from deskraft.client.models import (
    Basket,
    Booking,
    BookingPage,
    Calendar,
    Calendars,
    CheckInRule,
    EarlierWrite,
    GivenUp,
    Moved,
    Planned,
    Series,
    SeriesAnswered,
    SeriesMoved,
    SeriesPage,
    SeriesPreview,
    Step,
    Steps,
    Waiting,
    Waitings,
    Wish,
)

Exceptions = Sequence[Mapping[str, Any]]


def _given(**fields: Any) -> dict[str, Any]:
    """Return a request body without the fields that are None or ()."""
    return {name: value for name, value in fields.items() if value not in (None, ())}


def answers_body(answers: Mapping[str, str] | None) -> dict[str, Any]:
    """Return the field `answers` of a request body, or no field for None."""
    return {} if answers is None else {"answers": dict(answers)}


def _series_path(series_id: str, action: str) -> str:
    return f"/api/v1/series/{quote(series_id, safe='')}/{action}"


class Bookings(BaseClient):
    """Client methods for bookings. They require a logged-in user."""

    async def book(
        self,
        space_id: str,
        seat_id: str,
        starts_at: datetime,
        slots: int = 1,
        *,
        user_id: str | None = None,
        guest: str | None = None,
        note: str = "",
        subject: str = "",
        here: bool = False,
        answers: Mapping[str, str] | None = None,
        key: str | None = None,
    ) -> Booking:
        """Book a seat for `slots` consecutive slots from `starts_at`. Raises Refused; "seat-taken" comes with `alternatives`.

        Staff and administrators can book for another user with `user_id`, or for a `guest` by name. `here` allows booking the
        slot that has already started, and checks the user in. Staff can read the `note`, but not your `subject`.

        `answers` answers the space's `questions` by their names. If given, even empty, it must answer every
        required question.
        """
        if starts_at.tzinfo is None:
            raise ValueError("starts_at needs a time zone; for a local time use book_local")
        body = {"space_id": space_id, "seat_id": seat_id, "starts_at": starts_at.isoformat(), "slots": slots}
        body |= _for_whom(user_id, guest, note, subject, here) | answers_body(answers)
        return await self._write("/api/v1/bookings", body, Booking, key=key, signed=True)

    async def book_local(
        self,
        seat: str,
        date: str,
        clock: str | None = None,
        *,
        space: str | None = None,
        slots: int = 1,
        end_time: str | None = None,
        part: str | None = None,
        user_id: str | None = None,
        guest: str | None = None,
        note: str = "",
        subject: str = "",
        here: bool = False,
        answers: Mapping[str, str] | None = None,
        key: str | None = None,
    ) -> Booking:
        """Book a seat at a date and time local to the space, such as "2026-12-01" and "10:00". Other arguments and errors are as in `book`.

        Instead of `slots`, give `end_time`, up to "24:00". Instead of `clock`, `part` can name one of the
        space's parts of the day, or "day" for the whole day. `space` may be omitted when only one space has
        that seat.
        """
        body = _given(seat=seat, date=date, space=space) | _local_time(clock, slots, end_time, part)
        body |= _for_whom(user_id, guest, note, subject, here) | answers_body(answers)
        return await self._write("/book", body, Booking, key=key, signed=True)

    async def book_any(
        self,
        date: str,
        clock: str | None = None,
        *,
        space: str | None = None,
        slots: int = 1,
        end_time: str | None = None,
        part: str | None = None,
        attributes: Sequence[str] = (),
        fields: Sequence[str] = (),
        zone: str | None = None,
        near: str | None = None,
        user_id: str | None = None,
        guest: str | None = None,
        note: str = "",
        subject: str = "",
        here: bool = False,
        answers: Mapping[str, str] | None = None,
        key: str | None = None,
    ) -> Booking:
        """Book the best free desk in one request. The filters are as in `suggestions`, and the other
        arguments as in `book_local`. `space` may be omitted if there is only one.

        Raises Refused: "seat-taken" if every matching desk is taken, and "unknown-seat" if none matches.
        """
        filters = _given(attributes=tuple(attributes), fields=tuple(fields), zone=zone, near=near)
        body = _given(any=filters, date=date, space=space) | _local_time(clock, slots, end_time, part)
        body |= _for_whom(user_id, guest, note, subject, here) | answers_body(answers)
        return await self._write("/book", body, Booking, key=key, signed=True)

    async def basket(self, wishes: Sequence[Wish], *, key: str | None = None) -> list[Booking]:
        """Book several seats or times atomically. Raises Refused, whose `problem.items` has the result for each item."""
        body = {"items": wishes}
        return (await self._write("/api/v1/bookings/basket", body, Basket, key=key, signed=True)).items

    async def move(
        self,
        booking_id: str,
        *,
        seat_id: str | None = None,
        starts_at: datetime | None = None,
        date: str | None = None,
        clock: str | None = None,
        slots: int | None = None,
        end_time: str | None = None,
        key: str | None = None,
    ) -> Booking:
        """Move a booking to another seat or time; omitted values are unchanged. If the move is refused, the booking is unchanged.

        A larger `slots`, or a later `end_time` such as "16:00", extends the booking, even after it has
        started.
        """
        body = _given(seat_id=seat_id, starts_at=starts_at, date=date, time=clock)
        body |= _given(slots=slots, end_time=end_time)
        return await self._write(f"{_booking_path(booking_id)}/move", body, Booking, key=key, signed=True)

    async def end(self, booking_id: str, *, key: str | None = None) -> Booking:
        """End a booking early, at the end of the current slot. Raises Refused: "booking-not-begun", "booking-completed"."""
        return await self._write(f"{_booking_path(booking_id)}/end", {}, Booking, key=key, signed=True)

    async def cancel(self, booking_id: str, *, reason: str = "", key: str | None = None) -> Booking:
        """Cancel a booking. Cancelling it again returns the same result."""
        body = {"reason": reason} if reason else {}
        return await self._write(f"{_booking_path(booking_id)}/cancel", body, Booking, key=key, signed=True)

    async def restore(self, booking_id: str, *, key: str | None = None) -> Booking:
        """Undo the cancellation of a booking, which keeps its id. Raises Refused: "seat-taken", "cancelled-by-staff", or a limit."""
        return await self._write(f"{_booking_path(booking_id)}/restore", {}, Booking, key=key, signed=True)

    async def write_note(
        self,
        booking_id: str,
        note: str | None = None,
        *,
        subject: str | None = None,
        answers: Mapping[str, str] | None = None,
        key: str | None = None,
    ) -> Booking:
        """Replace a booking's `note`, which staff can read, or its `subject`, which only the owner and attendees can read.
        `answers` changes only the answers that it names, and an empty text removes one.

        Raises Refused: "booking-not-found", "booking-cancelled"; "not-yet" while the cluster is being upgraded.
        """
        body = _given(note=note, subject=subject) | answers_body(answers)
        return await self._write(f"{_booking_path(booking_id)}/note", body, Booking, key=key, signed=True)

    async def approve(self, booking_id: str, *, if_match: str = "", key: str | None = None) -> Booking:
        """Approve a requested booking; for staff and administrators. `if_match` is the shown revision.

        Raises Refused: "not-requested", "forbidden", "revision-changed".
        """
        path = f"{_booking_path(booking_id)}/approve"
        return await self.send("POST", path, {}, Booking, if_match=if_match, key=key)

    async def decline(
        self, booking_id: str, *, reason: str = "", if_match: str = "", key: str | None = None
    ) -> Booking:
        """Decline a requested booking, which frees the seat; for staff. Raises Refused as `approve` does."""
        body = {"reason": reason} if reason else {}
        path = f"{_booking_path(booking_id)}/decline"
        return await self.send("POST", path, body, Booking, if_match=if_match, key=key)

    async def approve_series(self, series_id: str, *, key: str | None = None) -> list[Booking]:
        """Approve all requested bookings of a series, and return them; for staff. Raises Refused: "forbidden", "series-not-found"."""
        path = _series_path(series_id, "approve")
        return (await self._write(path, {}, SeriesAnswered, key=key, signed=True)).items

    async def decline_series(
        self, series_id: str, *, reason: str = "", key: str | None = None
    ) -> list[Booking]:
        """Decline all requested bookings of a series, and return them; for staff. Raises Refused as `approve_series` does."""
        path = _series_path(series_id, "decline")
        body = {"reason": reason} if reason else {}
        return (await self._write(path, body, SeriesAnswered, key=key, signed=True)).items

    async def plan(
        self,
        wish: Wish,
        rrule: str,
        *,
        whole: bool = True,
        user_id: str | None = None,
        exceptions: Exceptions = (),
        answers: Mapping[str, str] | None = None,
        key: str | None = None,
    ) -> Planned:
        """Book a series from a recurrence rule such as "FREQ=WEEKLY;COUNT=10". By default all dates are booked or none;
        `whole=False` books only the free dates.

        Deputies and staff can pass another person's `user_id`. Each of the `exceptions` gives one date another seat or start,
        as in {"date": "2026-12-08", "seat_id": "A2"}, or skips it.
        """
        body = _given(
            **msgspec.to_builtins(wish),
            rrule=rrule,
            mode="all" if whole else "free",
            user_id=user_id,
            exceptions=exceptions,
        )
        body |= answers_body(answers)
        return await self._write("/api/v1/series", body, Planned, key=key, signed=True)

    async def preview_series(
        self, wish: Wish, rrule: str, *, user_id: str | None = None, answers: Mapping[str, str] | None = None
    ) -> SeriesPreview:
        """Return the dates that `plan` would book, with alternatives to those that are taken."""
        body = _given(**msgspec.to_builtins(wish), rrule=rrule, user_id=user_id) | answers_body(answers)
        return await self._read_by_post("/api/v1/series/preview", body, SeriesPreview)

    async def extend_series(
        self,
        series_id: str,
        until: str,
        *,
        whole: bool = False,
        exceptions: Exceptions = (),
        key: str | None = None,
    ) -> Planned:
        """Add dates to a series up to the local date `until`: those that are free, or with `whole`, all or none."""
        body = _given(until=until, mode="all" if whole else "free", exceptions=exceptions)
        return await self._write(_series_path(series_id, "extend"), body, Planned, key=key, signed=True)

    async def preview_series_extension(self, series_id: str, until: str) -> SeriesPreview:
        """Return the dates that `extend_series` would add, with alternatives to those that are taken."""
        return await self._read_by_post(
            _series_path(series_id, "extend/preview"), {"until": until}, SeriesPreview
        )

    async def restore_series_date(
        self, series_id: str, booking_id: str, *, key: str | None = None
    ) -> Booking:
        """Undo the cancellation of one date of a series. Return the new booking that takes its place."""
        planned = await self._write(
            _series_path(series_id, "restore"), {"booking_id": booking_id}, Planned, key=key, signed=True
        )
        return next(item.booking for item in planned.items if item.booking is not None)

    async def series(self, series_id: str) -> Series:
        """Return a series with its bookings. Raises Refused with status 404 if the series is not found."""
        return await self._read(f"/api/v1/series/{quote(series_id, safe='')}", Series, signed=True)

    async def series_page(
        self,
        *,
        when: str | None = None,
        limit: int | None = None,
        cursor: str | None = None,
        user_id: str | None = None,
    ) -> SeriesPage:
        """Return one page of the caller's series, newest first; `when` is "upcoming" or "past"."""
        query = {"when": when, "limit": limit, "cursor": cursor, "user_id": user_id}
        return await self._read("/api/v1/series", SeriesPage, query, signed=True)

    async def cancel_series(
        self, series_id: str, *, from_booking_id: str | None = None, reason: str = "", key: str | None = None
    ) -> GivenUp:
        """Cancel a series' bookings that have not started, or only those from `from_booking_id` onwards."""
        params = {"from_booking_id": from_booking_id, "reason": reason}
        body = {name: value for name, value in params.items() if value}
        path = _series_path(series_id, "cancel")
        return await self._write(path, body, GivenUp, key=key, signed=True)

    async def move_series(
        self,
        series_id: str,
        *,
        from_booking_id: str | None = None,
        seat_id: str | None = None,
        clock: str | None = None,
        slots: int | None = None,
        date: str | None = None,
        exceptions: Exceptions = (),
        key: str | None = None,
    ) -> list[Moved]:
        """Move the future bookings of a series to another seat, time or day. `date` is the new day of the first date that moves.

        A booking that cannot be moved is unchanged, and its result has the reason in `code`. Raises Refused if no booking can be moved.
        """
        body = _given(
            from_booking_id=from_booking_id,
            seat_id=seat_id,
            time=clock,
            slots=slots,
            date=date,
            exceptions=exceptions,
        )
        return (
            await self._write(_series_path(series_id, "move"), body, SeriesMoved, key=key, signed=True)
        ).items

    async def preview_series_move(
        self,
        series_id: str,
        *,
        from_booking_id: str | None = None,
        seat_id: str | None = None,
        clock: str | None = None,
        slots: int | None = None,
        date: str | None = None,
    ) -> SeriesPreview:
        """Return where `move_series` would put each date, with alternatives to those that are taken."""
        body = _given(from_booking_id=from_booking_id, seat_id=seat_id, time=clock, slots=slots, date=date)
        return await self._read_by_post(_series_path(series_id, "move/preview"), body, SeriesPreview)

    async def cancel_days(
        self, first: str, last: str | None = None, *, reason: str = "", key: str | None = None
    ) -> GivenUp:
        """Cancel the caller's bookings and waitlist entries from the local date `first` to `last`, inclusive."""
        params = {"first": first, "last": last, "reason": reason}
        body = {name: value for name, value in params.items() if value}
        return await self._write("/api/v1/bookings/cancel-days", body, GivenUp, key=key, signed=True)

    async def wait_for(
        self,
        space_id: str,
        seat_id: str | None = None,
        *,
        starts_at: datetime | None = None,
        date: str | None = None,
        clock: str | None = None,
        slots: int = 1,
        attributes: Sequence[str] = (),
        fields: Sequence[str] = (),
        user_id: str | None = None,
        answers: Mapping[str, str] | None = None,
        key: str | None = None,
    ) -> Waiting:
        """Join the waitlist for a seat, from `starts_at` or a local `date` and `clock`. Without `seat_id`, wait for any desk that has
        all `attributes` and `fields`, such as "screen>=27". A free seat is booked at once.
        """
        body = _given(seat_id=seat_id, starts_at=starts_at, date=date, time=clock, user_id=user_id)
        body |= _given(space_id=space_id, slots=slots, attributes=tuple(attributes), fields=tuple(fields))
        body |= answers_body(answers)
        return await self._write("/api/v1/waitlist", body, Waiting, key=key, signed=True)

    async def waitings(self, *, user_id: str | None = None) -> list[Waiting]:
        """Return the user's waitlist entries. An entry that was promoted to a booking is included until the booking starts."""
        return (await self._read("/api/v1/waitlist", Waitings, {"user_id": user_id}, signed=True)).items

    async def waiting(self, waiting_id: str) -> Waiting:
        """Return a waitlist entry, even one that has ended. Raises Refused with status 404 if the entry is not found."""
        return await self._read(f"/api/v1/waitlist/{quote(waiting_id, safe='')}", Waiting, signed=True)

    async def leave_waitlist(self, waiting_id: str, *, key: str | None = None) -> None:
        """Leave the waitlist. Raises Refused with status 404 if there is no such entry."""
        path = f"/api/v1/waitlist/{quote(waiting_id, safe='')}/leave"
        await self.send_no_content("POST", path, None, key=key)

    async def check_in(self, booking_id: str, *, key: str | None = None) -> Booking:
        """Check in to a booking. The call is idempotent, and is allowed even if the space does not require check-in."""
        return await self._write(f"{_booking_path(booking_id)}/checkin", {}, Booking, key=key, signed=True)

    async def mark_no_show(self, booking_id: str, *, key: str | None = None) -> Booking:
        """Release a booking as a no-show, which keeps its charge; for staff. Raises Refused: "too-early-for-no-show"."""
        return await self._write(f"{_booking_path(booking_id)}/no-show", {}, Booking, key=key, signed=True)

    async def free_seat(self, booking_id: str, *, key: str | None = None) -> Booking:
        """Cancel a running booking and charge the slots that have begun; for staff. Raises Refused: "booking-not-begun"."""
        return await self._write(f"{_booking_path(booking_id)}/free", {}, Booking, key=key, signed=True)

    async def set_grace(self, space_id: str, minutes: int, *, key: str | None = None) -> CheckInRule:
        """Set a space's check-in grace period, where 0 means that no check-in is required; for administrators."""
        path = f"/api/v1/admin/spaces/{quote(space_id, safe='')}/checkin"
        return await self._write(path, {"grace_minutes": minutes}, CheckInRule, key=key, signed=True)

    async def steps(self, booking_id: str) -> list[Step]:
        """Return the history of changes to a booking, oldest first."""
        return (await self._read(f"{_booking_path(booking_id)}/history", Steps, signed=True)).items

    async def booking(self, booking_id: str) -> Booking:
        """Return a booking. Raises Refused with status 404 if it does not exist or the caller may not see it."""
        return await self._read(_booking_path(booking_id), Booking, signed=True)

    async def outcome(self, of_key: str) -> EarlierWrite:
        """Return the outcome of your write with this idempotency key. Raises Refused (404) if there is none."""
        return await self.send("GET", "/api/v1/outcome", None, EarlierWrite, query={"key": of_key})

    async def bookings_page(
        self,
        *,
        when: str | None = None,
        status: str | None = None,
        space_id: str | None = None,
        first: str | None = None,
        last: str | None = None,
        user_id: str | None = None,
        limit: int | None = None,
        cursor: str | None = None,
    ) -> BookingPage:
        """Return one page of the caller's bookings. `when` is "upcoming" or "past"; `first` and `last` limit the start date.
        `user_id` selects a user for whom the caller is a deputy.
        """
        filters = {
            "when": when,
            "status": status,
            "space_id": space_id,
            "from": first,
            "to": last,
            "user_id": user_id,
        }
        query = {**filters, "limit": limit, "cursor": cursor}
        return await self._read("/api/v1/bookings", BookingPage, query, signed=True)

    async def bookings(
        self, *, when: str | None = None, status: str | None = None, limit: int | None = None
    ) -> AsyncIterator[Booking]:
        """Iterate over the caller's bookings; `when` is "upcoming" or "past", and `limit` is the size of a page."""
        query = {"when": when, "status": status, "limit": limit}
        async for booking in self._read_all("/api/v1/bookings", BookingPage, query):
            yield booking

    async def agenda(
        self, *, user_id: str | None = None, space_id: str | None = None, limit: int | None = None
    ) -> AsyncIterator[Booking]:
        """Iterate over the confirmed and requested bookings that have not ended, earliest first.

        Invitations and fixed desks are omitted. Deputies and staff can pass another person's `user_id`.
        `limit` is the size of a page.
        """
        query = {"user_id": user_id, "space_id": space_id, "limit": limit}
        async for booking in self._read_all("/api/v1/agenda", BookingPage, query):
            yield booking

    async def history_page(self, *, limit: int | None = None, cursor: str | None = None) -> BookingPage:
        """Return one page of the caller's bookings, newest first."""
        return await self._read("/history", BookingPage, {"limit": limit, "cursor": cursor}, signed=True)

    async def history(self, *, limit: int | None = None) -> AsyncIterator[Booking]:
        """Iterate over all the caller's bookings, newest first; `limit` is the size of a page."""
        async for booking in self._read_all("/history", BookingPage, {"limit": limit}):
            yield booking

    async def open_calendar(
        self,
        space_id: str | None = None,
        seat_id: str | None = None,
        *,
        names: bool = False,
        key: str | None = None,
    ) -> Calendar:
        """Create a secret calendar feed of the caller's bookings, or of a space or seat. It replaces an earlier feed of the same
        bookings. `names`, for staff and administrators, shows who booked.

        Raises Refused: "forbidden", "unknown-space", "unknown-seat", "too-many-calendars".
        """
        body = {"space_id": space_id, "seat_id": seat_id, "names": names}
        return await self._write(_CALENDARS, body, Calendar, key=key, signed=True)

    async def calendars(self) -> list[Calendar]:
        """Return the caller's calendar feeds."""
        return (await self._read(_CALENDARS, Calendars, signed=True)).items

    async def close_calendar(self, calendar_id: str | None = None, *, key: str | None = None) -> None:
        """Revoke a calendar feed's URL, if the feed exists. Without an id, revoke the feed of the caller's own bookings."""
        if calendar_id is None:
            for feed in await self.calendars():
                if feed.space_id is None:
                    await self.close_calendar(feed.id, key=key)
            return
        await self.send_no_content("DELETE", f"{_CALENDARS}/{quote(calendar_id, safe='')}", None, key=key)

    async def booking_calendar(self, booking_id: str) -> bytes:
        """Return a booking as an iCalendar file (RFC 5545). Raises Refused with status 404 if the booking is not found."""
        return await self.fetch(f"{_booking_path(booking_id)}/calendar", {})


_CALENDARS = "/api/v1/me/calendars"


def _local_time(clock: str | None, slots: int, end_time: str | None, part: str | None) -> dict[str, Any]:
    if part is not None:
        return _given(part=part, end_time=end_time)
    if end_time is not None and slots == 1:
        return _given(time=clock, end_time=end_time)
    return _given(time=clock, slots=slots, end_time=end_time)


def _for_whom(user_id: str | None, guest: str | None, note: str, subject: str, here: bool) -> dict[str, Any]:
    named = None if guest is None else {"name": guest}
    return _given(user_id=user_id, guest=named, note=note or None, subject=subject or None, here=here or None)


def _booking_path(booking_id: str) -> str:
    return f"/api/v1/bookings/{quote(booking_id, safe='')}"
