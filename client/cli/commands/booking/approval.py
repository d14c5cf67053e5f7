"""Bookings that need approval: `deskraft space requests | approve | decline`."""

from collections import Counter

import click

from deskraft.client.cli import completion, context, render
from deskraft.client.cli.answers import answer_lines
from deskraft.client.cli.commands.spaces.consent import explain
from deskraft.client.cli.commands.spaces.outages import confirm_approval, format_outage
from deskraft.client.models import Booking
lazy from deskraft.client._async_client import Client


@click.command()
@click.argument("space_id", metavar="SPACE", type=completion.SPACE)
@context.everywhere
def requests(space_id: str) -> None:
    """Show the bookings in SPACE that wait for approval.

    For its staff and administrators.

    \b
    Example:
      deskraft space requests hq
    """
    pending = context.run(lambda client: client.requests(space_id), explain)
    table = render.table("Seat", "When", "Who", "Note", "Lapses", "Booking", whole="Booking")
    for booking in pending:
        when = render.span(booking.starts_at, booking.ends_at, None)
        requester = render.person(booking.user) if booking.user else "–"
        held = booking.approved_place
        change = (
            f"instead of {held.seat_id}, {render.span(held.starts_at, held.ends_at, None)}" if held else ""
        )
        outage = format_outage(booking.outage) if booking.outage else ""
        table.add_row(
            booking.seat_id,
            when,
            requester,
            "; ".join(filter(None, (change, outage, booking.note, *answer_lines(booking.answers)))),
            f"{booking.lapses_at:%Y-%m-%d %H:%M}",
            booking.id,
        )
    counts = Counter(booking.series_id for booking in pending if booking.series_id)
    series_hints = [
        f"{count} of them are one series: deskraft series approve {series_id}"
        for series_id, count in counts.items()
        if count > 1
    ]
    context.show(
        {"items": pending}, table if pending else f"Nothing waits for approval in {space_id}.", *series_hints
    )


@click.command()
@click.argument("booking_id", metavar="BOOKING")
@context.writing
def approve(booking_id: str) -> None:
    """Approve BOOKING.

    \b
    Example:
      deskraft space approve 019ab0c2-7f3e-7d55-9c1e-0d1f2a3b4c5d
    """

    async def work(client: Client) -> Booking:
        await confirm_approval(client, booking_id=booking_id)
        return await client.approve(booking_id)

    booking = context.run(work, explain)
    context.show(booking, f"Approved {booking.seat_label} in {booking.space_id}: {booking.id}")


@click.command()
@click.argument("booking_id", metavar="BOOKING")
@click.option("--reason", default="", help="The reason, shown to the booking's owner.")
@context.writing
def decline(booking_id: str, reason: str) -> None:
    """Decline BOOKING, so that others can have the seat.

    \b
    Example:
      deskraft space decline 019ab0c2-7f3e-7d55-9c1e-0d1f2a3b4c5d --reason "a workshop"
    """
    booking = context.run(lambda client: client.decline(booking_id, reason=reason), explain)
    context.show(booking, f"Declined {booking.seat_label} in {booking.space_id}: {booking.id}")
