"""The question before a cancellation whose refund has expired, as after the renewal of a monthly plan.

Only holders of a plan or of desk hours are asked, and only in a terminal, so that scripts meet no prompt.
"""

from collections.abc import AsyncIterator

from deskraft.client.cli import context
from deskraft.client.cli.commands.imports import table_reading
from deskraft.client.errors import Refused
lazy from deskraft.client._async_client import Client
lazy from deskraft.client.models import Booking


async def confirm_booking(client: Client, booking_id: str) -> None:
    """Ask before one booking is cancelled."""
    units = await _units_to_ask_about(client)
    if units and await _loses_refund(client, booking_id, units):
        context.confirm("The passes that paid for it have expired, so you lose them. Cancel it anyway?")


async def confirm_days(client: Client, first: str, last: str) -> None:
    """Ask before the caller's bookings from one local date to another are cancelled."""
    upcoming = client.bookings(when="upcoming")
    await _confirm_several(
        client, (booking async for booking in upcoming if first <= str(booking.starts_at.date()) <= last)
    )


async def confirm_series(client: Client, series_id: str, from_booking_id: str | None) -> None:
    """Ask before a series is cancelled, whole or from one booking on."""
    await _confirm_several(client, _rest_of_series(client, series_id, from_booking_id))


async def _rest_of_series(client: Client, series_id: str, first_id: str | None) -> AsyncIterator[Booking]:
    bookings = (await client.series(series_id)).items
    first = next((booking for booking in bookings if booking.id == first_id), None)
    for booking in bookings:
        if first is None or booking.starts_at >= first.starts_at:
            yield booking


async def _confirm_several(client: Client, bookings: AsyncIterator[Booking]) -> None:
    units = await _units_to_ask_about(client)
    if not units:
        return
    losses = 0
    async for booking in bookings:
        if booking.paid and booking.paid.expires_at and await _loses_refund(client, booking.id, units):
            losses += 1
    if losses:
        context.confirm(
            f"The passes that paid for {losses} of the bookings have expired, so you lose them. Cancel anyway?"
        )


async def _units_to_ask_about(client: Client) -> set[str]:
    if not table_reading.is_interactive():
        return set()
    try:
        own_passes = await client.passes.mine(limit=1)
    except Refused:
        return set()  # The cancellation reports what is wrong.
    return {balance.unit for balance in own_passes.balances if balance.plan or balance.unit == "desk_hour"}


async def _loses_refund(client: Client, booking_id: str, units: set[str]) -> bool:
    try:
        preview = await client.passes.refund(booking_id)
    except Refused:
        return False
    return bool(preview.expired) and preview.unit in units
