"""`deskraft space now`: the seats that are free at this moment."""

import click

from deskraft.client.cli import completion, context, render
from deskraft.client.cli.commands.spaces.consent import explain
from deskraft.client.models import NextBooking


@click.command()
@click.argument("space_id", metavar="SPACE", type=completion.SPACE)
@context.everywhere
def now(space_id: str) -> None:
    """Show which seats of SPACE are free right now, and until when. No log-in needed.

    \b
    Example:
      deskraft space now hq
    """
    status = context.run(lambda client: client.now(space_id), explain)
    table = render.table("Seat", "Now", "Until", "Then taken")
    for seat in status.seats:
        until = f"{seat.until:%Y-%m-%d %H:%M}" if seat.until else ""
        table.add_row(seat.label, seat.state, until, _describe(seat.next))
    context.show(status, table)


def _describe(booking: NextBooking | None) -> str:
    return "" if booking is None else f"{booking.starts_at:%Y-%m-%d %H:%M}–{booking.ends_at:%H:%M}"
