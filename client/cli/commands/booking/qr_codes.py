"""`deskraft space qr`: a printable sheet with the QR codes of seats."""

from pathlib import Path
lazy from html import escape

import click

from deskraft.client.cli import completion, context
from deskraft.client.cli.commands.spaces.consent import explain
from deskraft.client.models import QrCode
lazy from deskraft.client._async_client import Client

MARGIN = 4  # The white quiet zone around a QR code, in modules. Cameras need it to find the code.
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
@click.option("--seat", "seats", metavar="ID", multiple=True, help="Only this seat; can be repeated.")
@click.option(
    "--out", required=True, type=click.Path(dir_okay=False, path_type=Path), help="The HTML file to write."
)
@context.everywhere
def qr(space_id: str, seats: tuple[str, ...], out: Path) -> None:
    """Write a sheet with QR codes for the seats of SPACE. Print it from a browser.

    After logging in, a person who scans a code can check in, book the seat if it is free, or pick another time. The codes link
    to `public_url` in cluster.yml or, if that is not set, to the node that this command contacts.

    \b
    Examples:
      deskraft space qr hq --out codes.html
      deskraft space qr hq --seat A1 --seat A2 --out codes.html
    """

    async def work(client: Client) -> tuple[str, list[tuple[str, QrCode]]]:
        space = await client.space(space_id)
        labels = {seat.id: seat.label for seat in space.seats}
        seat_ids = seats or tuple(labels)
        return space.name, [
            (labels.get(seat_id, seat_id), await client.qr_code(space_id, seat_id)) for seat_id in seat_ids
        ]

    name, codes = context.run(work, explain)
    with context.saving(out):
        out.write_text(_sheet(name, codes), encoding="utf-8")
    base_url = codes[0][1].link.partition("/#")[0] if codes else ""
    context.show(
        {"file": str(out), "items": [code for _, code in codes]},
        f"Wrote {len(codes)} codes to {out}. They lead to {base_url}",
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
