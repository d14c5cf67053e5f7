"""`deskraft who`: which colleagues are in."""

from __future__ import annotations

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
      deskraft who hq 2026-12-01
    """
    found = context.run(lambda client: client.who_is_in(space_id, date), explain=hints.advise)
    table = render.table("Who", "Seat", "When")
    for each in found:
        table.add_row(render.person(each), each.seat_id, f"{each.starts_at:%H:%M}–{each.ends_at:%H:%M}")
    context.show({"items": found}, table if found else "No colleagues are visible to you.")
