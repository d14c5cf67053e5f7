"""The `deskraft move`, `end` and `undo` commands, which change a booking's seat, time or length, or bring it back."""

import click

from deskraft.client.cli import completion, context, hints, terminal, typed_arguments
from deskraft.client.cli.commands.booking.bookings import check_in_hint, describe_booking
from deskraft.client.errors import Refused
from deskraft.client.models import Alternative, Booking, Space
lazy from deskraft.client._async_client import Client


@click.command()
@click.argument("booking_id", metavar="BOOKING", type=completion.BOOKING)
@click.option("--seat", type=completion.SEAT, help="Another seat in the same space.")
@completion.date_option("--date", help="With --time: the new start, local to the space.")
@click.option(
    "--time",
    metavar="HH:MM",
    type=completion.TIME_OR_RANGE,
    help="With --date: the new time, or a range such as 9-17.",
)
@click.option("--slots", type=click.IntRange(min=1), help="How many slots in a row.")
@context.writing
def move(booking_id: str, seat: str | None, date: str | None, time: str | None, slots: int | None) -> None:
    """Move BOOKING to another seat or time. If the move fails, the booking is unchanged.

    A larger --slots extends the booking, even after it has started.

    \b
    Examples:
      deskraft move 019ab0c2-7f3e-7d55-9c1e-0d1f2a3b4c5d --seat A2
      deskraft move 019ab0c2-7f3e-7d55-9c1e-0d1f2a3b4c5d --date tomorrow --time 12:00
      deskraft move 019ab0c2-7f3e-7d55-9c1e-0d1f2a3b4c5d --slots 6
    """
    if (date is None) != (time is None):
        raise click.UsageError("--date and --time must be used together")
    if seat is None and date is None and slots is None:
        raise click.UsageError("nothing to change: give --seat, --date and --time, or --slots")
    spaces: dict[str, Space] = {}

    async def work(client: Client) -> Booking:
        spaces.update({space.id: space for space in await client.spaces()})
        return await client.move(booking_id, seat_id=seat, date=date, clock=time, slots=slots)

    def command(place: Alternative) -> str:
        begin = place.starts_at
        line = (
            f"deskraft move {booking_id} --seat {place.seat_id} --date {begin:%Y-%m-%d} --time {begin:%H:%M}"
        )
        return line + (hints.slots_option(slots) if slots else "")

    def explain(refused: Refused) -> None:
        if refused.alternatives:
            terminal.echo("Your booking is unchanged. Free instead:", err=True)
            hints.offer(refused.alternatives, spaces, command)
        else:
            hints.advise(refused, booking=booking_id, **({"date": date} if date else {}))

    booking = context.run(work, explain=explain)
    opening = "Waiting for approval:" if booking.status == "requested" else "Moved to"
    context.show(
        booking,
        describe_booking(opening, booking, spaces),
        *check_in_hint(booking),
    )


@click.command()
@click.argument("booking_id", metavar="BOOKING", type=completion.BOOKING)
@context.writing
def end(booking_id: str) -> None:
    """Leave early, and free the rest of BOOKING for others.

    The booking ends when the current slot does. The time up to then counts as used.

    \b
    Example:
      deskraft end 019ab0c2-7f3e-7d55-9c1e-0d1f2a3b4c5d
    """
    spaces: dict[str, Space] = {}

    async def work(client: Client) -> Booking:
        spaces.update({space.id: space for space in await client.spaces()})
        return await client.end(booking_id)

    booking = context.run(work, explain=lambda refused: hints.advise(refused, booking=booking_id))
    context.show(booking, describe_booking("Ends with the running slot:", booking, spaces))


@click.command()
@click.argument("booking_id", metavar="BOOKING")
@context.writing
def undo(booking_id: str) -> None:
    """Undo the cancellation of BOOKING, if its seat is still free.

    Give the booking's id, or its last four or more characters.

    \b
    Example:
      deskraft undo 3b4c5d
    """
    spaces: dict[str, Space] = {}

    async def work(client: Client) -> Booking:
        spaces.update({space.id: space for space in await client.spaces()})
        return await client.restore(await typed_arguments.booking_id_of(client, booking_id))

    booking = context.run(work)
    opening = "Restored, and awaits approval:" if booking.status == "requested" else "Restored"
    context.show(booking, describe_booking(opening, booking, spaces), *check_in_hint(booking))
