"""The `deskraft who` command, which lists the colleagues who have booked a seat in a space on a date."""

import click

from deskraft.client.cli import completion, context, hints, render


@click.command()
@click.argument("space_id", metavar="SPACE", type=completion.SPACE)
@click.argument("date", metavar="DATE", type=completion.DATE)
@context.everywhere
def who(space_id: str, date: str) -> None:
    """Show which visible colleagues are in SPACE on DATE.

    \b
    Example:
      deskraft who hq tomorrow
    """
    colleagues = context.run(lambda client: client.who_is_in(space_id, date), explain=hints.advise)
    table = render.table("Who", "Seat", "When")
    for colleague in colleagues:
        table.add_row(
            render.person(colleague),
            colleague.seat_id,
            f"{colleague.starts_at:%H:%M}–{colleague.ends_at:%H:%M}",
        )
    context.show({"items": colleagues}, table if colleagues else "No colleagues are visible to you.")
