"""Shows staff a seat's outage before they approve a booking of the seat or assign it."""

import sys
from collections.abc import Sequence
from contextlib import suppress
from datetime import date, timedelta

import click

from deskraft.client.cli import render, terminal
from deskraft.client.errors import Refused
from deskraft.client.models import Booking, Outage, Space
from deskraft.wire.names import NameIndex
from deskraft.wire.spaces import WEEKDAYS
lazy from deskraft.client._async_client import Client
lazy from deskraft.client.assignments import Assignment


def seat_id_in(space: Space, typed: str) -> str | None:
    """Return the id of the seat that the server would take `typed` for, or None."""
    return NameIndex((seat.id, seat.label) for seat in space.seats).find(typed)


def format_outage(outage: Outage) -> str:
    """Format an outage's time and reason."""
    when = render.span(outage.starts_at, outage.ends_at, None)
    return f"out of service {when}" + (f" ({outage.reason})" if outage.reason else "")


async def confirm_approval(client: Client, *, booking_id: str = "", series_id: str = "") -> None:
    """Show the outages during a requested booking or series. The approval itself reports any refusal."""
    with suppress(Refused):
        bookings = (await client.series(series_id)).items if series_id else [await client.booking(booking_id)]
        broken = [
            booking for booking in bookings if booking.status == "requested" and booking.seat_unavailable
        ]
        if broken:
            space = await client.space(broken[0].space_id)
            _confirm(
                [
                    (seat.label, outage)
                    for seat in space.seats
                    for outage in seat.outages
                    if any(booking.seat_id == seat.id and _overlap(booking, outage) for booking in broken)
                ]
            )


def _overlap(booking: Booking, outage: Outage) -> bool:
    return booking.starts_at < outage.ends_at and outage.starts_at < booking.ends_at


async def confirm_assignment(
    client: Client, space_id: str, typed_seat: str, first: str, last: str | None, weekdays: Sequence[str]
) -> None:
    """Show the outages on the dates of a new fixed desk, and the leaver's desk that it shortens.

    The assignment itself reports any refusal.
    """

    def is_on_its_dates(outage: Outage) -> bool:
        low = max(outage.starts_at.date().isoformat(), first)
        high = min((outage.ends_at - timedelta(minutes=1)).date().isoformat(), last or date.max.isoformat())
        week = (date.fromisoformat(low) + timedelta(days) for days in range(len(WEEKDAYS)))
        return any(
            day.isoformat() <= high and WEEKDAYS[day.weekday()] in (weekdays or WEEKDAYS) for day in week
        )

    def is_succeeded(desk: Assignment) -> bool:
        shares_a_weekday = not set(desk.weekdays).isdisjoint(weekdays or WEEKDAYS)
        return shares_a_weekday and (desk.holders_last_day or first) < first <= (desk.until or first)

    with suppress(Refused, ValueError):
        space = await client.space(space_id)
        seat_id = seat_id_in(space, typed_seat)
        seats = (seat for seat in space.seats if seat.id == seat_id)
        outages = [
            (seat.label, outage) for seat in seats for outage in seat.outages if is_on_its_dates(outage)
        ]
        leavers = [
            f"This shortens the fixed desk of {desk.user.login}, whose last day is {desk.holders_last_day}."
            for desk in await client.assignments.of_space(space_id)
            if desk.seat_id == seat_id and desk.user and is_succeeded(desk)
        ]
        _confirm(outages, leavers)


def _confirm(outages: list[tuple[str, Outage]], remarks: Sequence[str] = ()) -> None:
    """Print the outages and remarks. A terminal is asked whether to go on; a script goes on."""
    lines = [*(f"{label} is {format_outage(outage)}." for label, outage in outages), *remarks]
    for line in lines:
        terminal.echo(line, err=True)
    if lines and sys.stdin.isatty():
        click.confirm("Go on? The member will be told.", abort=True, err=True)
