"""The `deskraft space kiosk …` commands, with which staff manage the public screens that show free seats."""

import click

from deskraft.client.cli import completion, context, render
from deskraft.client.cli.commands.spaces.consent import explain
from deskraft.client.models import Kiosk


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
    kiosks = context.run(lambda client: client.kiosks(space_id), explain)
    table = render.table("Name", "Shows", "", "Screen", "Address", whole="Screen")
    for screen in kiosks:
        initials = "with initials" if screen.initials else ""
        table.add_row(screen.name, screen.seat_id or "all seats", initials, screen.id, _address(screen))
    context.show({"items": kiosks}, table if kiosks else f"{space_id} has no screens.")


def _address(found: Kiosk) -> str:
    return found.link.link if found.link else "can no longer be shown; add another screen"


@kiosk.command()
@click.argument("space_id", metavar="SPACE", type=completion.SPACE)
@click.argument("name")
@click.option("--seat", "seat_id", metavar="ID", help="Show only this seat.")
@click.option("--initials", is_flag=True, help="Show the occupants' initials. For administrators.")
@context.writing
def add(space_id: str, name: str, seat_id: str | None, initials: bool) -> None:
    """Add a screen for SPACE and print its address.

    Open the address on the screen. Anyone who has the address can see what the screen shows, and do nothing else.

    \b
    Examples:
      deskraft space kiosk add hq Lobby
      deskraft space kiosk add hq "Phone booth" --seat B1
    """
    screen = context.run(lambda client: client.add_kiosk(space_id, name, seat_id, initials=initials), explain)
    context.show(screen, _address(screen))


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
