"""At the door: `deskraft space now | qr | kiosk …`. The last is for the staff of the space."""

from __future__ import annotations

from html import escape
from pathlib import Path
from typing import TYPE_CHECKING

import click

from deskraft.client.cli import completion, context, render
from deskraft.client.cli.commands.admin.space_consent import explain
from deskraft.client.models import Kiosk, NextBooking, QrCode

if TYPE_CHECKING:
    from deskraft.client._async_client import Client

MARGIN = 4  # squares of white around a code, without which cameras do not find it
_SHEET = """<!doctype html>
<html lang="en">
<meta charset="utf-8">
<title>{title}</title>
<style>
body {{ font-family: system-ui, sans-serif; display: grid; grid-template-columns: repeat(3, 1fr); gap: 8mm; }}
figure {{ margin: 0; padding: 4mm; border: 1px dashed #999; text-align: center; break-inside: avoid; }}
strong {{ font-size: 1.5rem; }}
svg {{ display: block; width: 100%; shape-rendering: crispedges; }}
</style>
{codes}
</html>
"""


@click.command()
@click.argument("space_id", metavar="SPACE", type=completion.SPACE)
@context.everywhere
def now(space_id: str) -> None:
    """Show which seats of SPACE are free right now, and until when. No log-in needed.

    \b
    Example:
      deskraft space now hq
    """
    found = context.run(lambda client: client.now(space_id), explain)
    table = render.table("Seat", "Now", "Until", "Then taken")
    for each in found.seats:
        until = f"{each.until:%Y-%m-%d %H:%M}" if each.until else ""
        table.add_row(each.label, each.state, until, _describe(each.next))
    context.show(found, table)


def _describe(booking: NextBooking | None) -> str:
    return "" if booking is None else f"{booking.starts_at:%Y-%m-%d %H:%M}–{booking.ends_at:%H:%M}"


@click.command()
@click.argument("space_id", metavar="SPACE", type=completion.SPACE)
@click.option("--seat", "seats", metavar="ID", multiple=True, help="Only this seat; can be repeated.")
@click.option(
    "--out", required=True, type=click.Path(dir_okay=False, path_type=Path), help="The HTML file to write."
)
@context.everywhere
def qr(space_id: str, seats: tuple[str, ...], out: Path) -> None:
    """Write a sheet with QR codes for the seats of SPACE. Print it from a browser.

    People who scan a code can check in, take the seat if it is free, or pick another time. They have to log in first.
    Codes lead to `public_url` in cluster.yml or, without it, to the node that you ask.

    \b
    Examples:
      deskraft space qr hq --out codes.html
      deskraft space qr hq --seat A1 --seat A2 --out codes.html
    """

    async def work(client: Client) -> tuple[str, list[tuple[str, QrCode]]]:
        space = await client.space(space_id)
        labels = {seat.id: seat.label for seat in space.seats}
        wanted = seats or tuple(labels)
        return space.name, [(labels.get(each, each), await client.qr_code(space_id, each)) for each in wanted]

    name, codes = context.run(work, explain)
    out.write_text(_sheet(name, codes), encoding="utf-8")
    leads = codes[0][1].link.partition("/#")[0] if codes else ""
    context.show(
        {"file": str(out), "items": [code for _, code in codes]},
        f"Wrote {len(codes)} codes to {out}. They lead to {leads}",
    )


def _sheet(name: str, codes: list[tuple[str, QrCode]]) -> str:
    figures = []
    for label, code in codes:
        side = code.size + 2 * MARGIN
        drawing = f'<svg viewBox="{-MARGIN} {-MARGIN} {side} {side}"><path d="{escape(code.path)}"/></svg>'
        figures.append(
            f"<figure><strong>{escape(label)}</strong>{drawing}<figcaption>{escape(name)}</figcaption></figure>"
        )
    return _SHEET.format(title=escape(name), codes="\n".join(figures))


@click.group()
@context.everywhere
def kiosk() -> None:
    """Manage the screens at the door that show which seats are free.

    For staff and administrators.

    \b
    Examples:
      deskraft space kiosk add hq Lobby
      deskraft space kiosk list hq
    """


@kiosk.command(name="list")
@click.argument("space_id", metavar="SPACE", type=completion.SPACE)
@context.everywhere
def list_kiosks(space_id: str) -> None:
    """List the screens of SPACE and their addresses.

    \b
    Example:
      deskraft space kiosk list hq
    """
    found = context.run(lambda client: client.kiosks(space_id), explain)
    table = render.table("Name", "Shows", "", "Screen", "Address", whole="Screen")
    for each in found:
        table.add_row(each.name, each.seat_id or "all seats", _initials(each), each.id, _address(each))
    context.show({"items": found}, table if found else f"{space_id} has no screens.")


def _initials(found: Kiosk) -> str:
    return "with initials" if found.initials else ""


def _address(found: Kiosk) -> str:
    return found.link.link if found.link else "cannot be shown any more; add another screen"


@kiosk.command()
@click.argument("space_id", metavar="SPACE", type=completion.SPACE)
@click.argument("name")
@click.option("--seat", "seat_id", metavar="ID", help="Show only this seat.")
@click.option("--initials", is_flag=True, help="Show the initials of who sits there. For administrators.")
@context.writing
def add(space_id: str, name: str, seat_id: str | None, initials: bool) -> None:
    """Add a screen for SPACE and print its address.

    Open the address on the screen. Anyone who has the address can see what the screen shows, and do nothing else.

    \b
    Examples:
      deskraft space kiosk add hq Lobby
      deskraft space kiosk add hq "Phone booth" --seat B1
    """
    made = context.run(lambda client: client.add_kiosk(space_id, name, seat_id, initials=initials), explain)
    context.show(made, _address(made))


@kiosk.command()
@click.argument("space_id", metavar="SPACE", type=completion.SPACE)
@click.argument("kiosk_id", metavar="SCREEN")
@context.writing
def remove(space_id: str, kiosk_id: str) -> None:
    """Remove a screen of SPACE. Its address stops working at once.

    \b
    Example:
      deskraft space kiosk remove hq 01a2053b-b66b-7810-b4ce-cd20e2e8eddc
    """
    context.run(lambda client: client.remove_kiosk(space_id, kiosk_id), explain)
    context.show({"removed": kiosk_id}, "The screen is removed.")
