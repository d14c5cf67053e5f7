"""The commands about attendance: `deskraft checkin`, `no-show`, `free`, and `grace`, which sets the grace period."""

from functools import partial

import click

from deskraft.client.cli import completion, context, hints
from deskraft.client.models import CheckInRule
lazy from deskraft.client._async_client import Client


@click.command()
@click.argument("booking_id", metavar="BOOKING", type=completion.BOOKING)
@context.writing
def checkin(booking_id: str) -> None:
    """Check in when you arrive.

    If the space requires check-in and you are late, your booking is released.

    \b
    Example:
      deskraft checkin 019ab0c2-7f3e-7d55-9c1e-0d1f2a3b4c5d
    """
    explain = partial(hints.advise, booking=booking_id)
    booking = context.run(lambda client: client.check_in(booking_id), explain)
    context.show(booking, f"Checked in: {booking.seat_label} in {booking.space_id}")


@click.command(name="no-show")
@click.argument("booking_id", metavar="BOOKING")
@context.writing
def no_show(booking_id: str) -> None:
    """Release the seat of a person who has not come.

    For staff. The booking keeps its charge. `deskraft undo` restores it.

    \b
    Example:
      deskraft no-show 019ab0c2-7f3e-7d55-9c1e-0d1f2a3b4c5d
    """
    explain = partial(hints.advise, booking=booking_id)
    booking = context.run(lambda client: client.mark_no_show(booking_id), explain)
    result = "No-show" if booking.status == "released" else "Cancelled, because the seat was not usable"
    context.show(booking, f"{result}: {booking.seat_label} in {booking.space_id}")


@click.command()
@click.argument("booking_id", metavar="BOOKING")
@context.writing
def free(booking_id: str) -> None:
    """Free the seat of a person who has left.

    For staff. The slots that have begun are charged, and the rest is refunded.

    \b
    Example:
      deskraft free 019ab0c2-7f3e-7d55-9c1e-0d1f2a3b4c5d
    """
    explain = partial(hints.advise, booking=booking_id)
    booking = context.run(lambda client: client.free_seat(booking_id), explain)
    context.show(booking, f"Freed: {booking.seat_label} in {booking.space_id}")


@click.command()
@click.argument("space_id", metavar="SPACE", type=completion.SPACE)
@click.argument("minutes", type=click.IntRange(0, 1440), required=False)
@context.writing
def grace(space_id: str, minutes: int | None) -> None:
    """Show or set how long seats are kept without check-in.

    MINUTES count from the start of the booking; 0 means that no check-in is needed. Only administrators can set the period.

    \b
    Examples:
      deskraft grace hq
      deskraft grace hq 15
    """

    async def work(client: Client) -> CheckInRule:
        if minutes is None:
            return await client.check_in_rule(space_id)
        return await client.set_grace(space_id, minutes)

    rule = context.run(work, explain=hints.advise)
    subject = "Bookings" if minutes is None else "New bookings"
    context.show(
        rule,
        f"{subject} in {rule.space_id} are released {rule.grace_minutes} minutes after the start without check-in."
        if rule.grace_minutes
        else f"No check-in is needed in {rule.space_id}.",
    )
