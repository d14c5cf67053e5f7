"""`deskraft space seat …`: seat administration."""

from collections.abc import Sequence
from datetime import datetime, time, timedelta
from typing import Any
lazy from zoneinfo import ZoneInfo

import click

from deskraft.client.admin.admin_spaces import FieldValue, Premises, SpaceChange
from deskraft.client.cli import completion, context, repeats
from deskraft.client.cli.commands.spaces.consent import carry_out, changing, explain, show_change
from deskraft.client.cli.commands.spaces.outages import seat_id_in
from deskraft.client.models import Outage, Seat
from deskraft.wire import typed
lazy from deskraft.client._async_client import Client
lazy from deskraft.client.cli.space_zones import zone_of


@click.group()
@context.everywhere
def seat() -> None:
    """Add, change, retire and delete the seats of a space.

    SEAT is an id, or a name in any alphabet.

    \b
    Examples:
      deskraft space seat add hq N1 --label "Nook" --zone attic --attribute quiet --at 3 4
      deskraft space seat retire hq N1
    """


async def _fields(premises: Premises, space_id: str, given: Sequence[str]) -> dict[str, FieldValue] | None:
    """Parse --field options into custom field values: NAME is true, NAME=VALUE sets a value, and NAME= removes the value."""
    if not given:
        return None
    kinds = {field.id: field.kind for field in (await premises.space(space_id)).space.seat_fields}
    values: dict[str, FieldValue] = {}
    for text in given:
        name, sign, value = text.partition("=")
        is_number = kinds.get(name) == "number" and value.removeprefix("-").isdecimal()
        values[name] = True if not sign else int(value) if is_number else value or None
    return values


_PAIR = (click.IntRange(0), click.IntRange(0))
_describing = context.stacked(
    click.option("--label", help="The name that people see."),
    click.option("--zone", help="The zone of the space that the seat is in."),
    click.option(
        "--attribute",
        "attributes",
        type=completion.ATTRIBUTE,
        multiple=True,
        help="An attribute of the seat; can be repeated.",
    ),
    click.option(
        "--field",
        "fields",
        multiple=True,
        metavar="NAME[=VALUE]",
        help="A custom field of the space; 'NAME=' removes its value.",
    ),
    click.option("--at", "place", type=(int, int), metavar="X Y", help="The seat's position on the plan."),
    click.option("--floor", metavar="NAME", help="The seat's floor; '' for the main floor."),
    click.option(
        "--turn",
        type=click.IntRange(0, 359),
        metavar="DEGREES",
        help="The seat's clockwise rotation on the plan.",
    ),
    click.option(
        "--size",
        type=_PAIR,
        metavar="W H",
        help="The seat's size, in hundredths of the plan's unit; 0 0: the default size.",
    ),
    click.option(
        "--offset",
        type=_PAIR,
        metavar="X Y",
        help="An offset from the seat's position, in hundredths of the plan's unit.",
    ),
    click.option(
        "--kind", type=click.Choice(("desk", "room")), help="The kind of seat. A room needs --capacity."
    ),
    click.option("--capacity", type=click.IntRange(1), metavar="PEOPLE", help="The capacity of a room."),
)


@seat.command()
@click.argument("space_id", metavar="SPACE", type=completion.SPACE)
@click.argument("seat_id", metavar="SEAT", type=completion.SEAT_AS_TYPED)
@_describing
@context.writing
def add(space_id: str, seat_id: str, zone: str | None, fields: tuple[str, ...], **details: Any) -> None:
    """Add a seat.

    \b
    Example:
      deskraft space seat add hq N1 --label "Nook" --zone attic --attribute quiet --at 3 4
    """

    async def work(client: Client) -> SpaceChange:
        values = await _fields(client.premises, space_id, fields)
        return await client.premises.add_seat(space_id, seat_id, zone=zone or "", fields=values, **details)

    change = context.run(work, explain)
    show_change(change, f"Added {seat_id} to {space_id}.")


@seat.command(name="set")
@click.argument("space_id", metavar="SPACE", type=completion.SPACE)
@click.argument("seat_id", metavar="SEAT", type=completion.SEAT)
@_describing
@changing
def set_seat(space_id: str, seat_id: str, fields: tuple[str, ...], **details: Any) -> None:
    """Change a seat's details, such as its label or position.

    New attributes replace the old ones; custom fields that you do not name are unchanged.

    \b
    Examples:
      deskraft space seat set hq A1 --at 0 0 --attribute window --attribute monitor
      deskraft space seat set hq A1 --field standing --field screen=27
    """
    terms = {name: details.pop(name) for name in ("if_affected", "reason", "dry_run")}
    details["attributes"] = details["attributes"] or None

    async def change(premises: Premises, how: dict[str, Any]) -> SpaceChange:
        values = await _fields(premises, space_id, fields)
        return await premises.revise_seat(space_id, seat_id, fields=values, **details, **how)

    carry_out(change, terms, f"Changed {seat_id}.")


@seat.command(name="retire")
@click.argument("space_id", metavar="SPACE", type=completion.SPACE)
@click.argument("seat_id", metavar="SEAT", type=completion.SEAT)
@changing
def retire_seat(space_id: str, seat_id: str, **terms: Any) -> None:
    """Retire a seat: it can no longer be booked.

    `restore` brings it back.

    \b
    Example:
      deskraft space seat retire hq A1 --if-affected cancel --reason "the desk is broken"
    """
    repeats.note_removal()
    carry_out(
        lambda premises, how: premises.revise_seat(space_id, seat_id, retired=True, **how),
        terms,
        f"Retired {seat_id}.",
    )


@seat.command(name="restore")
@click.argument("space_id", metavar="SPACE", type=completion.SPACE)
@click.argument("seat_id", metavar="SEAT", type=completion.SEAT)
@click.option("--label", help="A new name, if another seat has taken the old one.")
@context.writing
def restore_seat(space_id: str, seat_id: str, label: str | None) -> None:
    """Bring a retired seat back.

    \b
    Example:
      deskraft space seat restore hq A1
    """
    change = context.run(
        lambda client: client.premises.revise_seat(space_id, seat_id, label=label, retired=False), explain
    )
    show_change(change, f"{seat_id} can be booked again.")


@seat.command()
@click.argument("space_id", metavar="SPACE", type=completion.SPACE)
@click.argument("seat_id", metavar="SEAT", type=completion.SEAT)
@click.option(
    "--from",
    "begins",
    required=True,
    metavar='"YYYY-MM-DD HH:MM"',
    help="The start of the outage, in the space's local time.",
)
@click.option(
    "--until",
    "ends",
    required=True,
    metavar='"YYYY-MM-DD HH:MM"',
    help="The end of the outage, in the space's local time.",
)
@changing
def out(space_id: str, seat_id: str, begins: str, ends: str, **terms: Any) -> None:
    """Take a seat out of service for a time.

    \b
    Example:
      deskraft space seat out hq A1 --from "tomorrow 09:00" --until "tomorrow 12:00" --reason "a new chair"
    """

    async def change(premises: Premises, how: dict[str, Any]) -> SpaceChange:
        managed = await premises.space(space_id)
        space = managed.space
        seats = {each.id: each for each in (*space.seats, *managed.retired_seats)}
        known_id = seat_id if seat_id in seats else seat_id_in(space, seat_id)
        outages = seats[known_id].outages if known_id else []
        new_outage = Outage(
            _instant(begins, zone_of(space)), _instant(ends, zone_of(space)), terms["reason"] or None
        )
        return await premises.revise_seat(
            space_id, seat_id, outages=[*outages, new_outage], if_match=space.revision, **how
        )

    carry_out(change, terms, f"{seat_id} is out of service at that time.")


@seat.command()
@click.argument("space_id", metavar="SPACE", type=completion.SPACE)
@click.argument("seat_id", metavar="SEAT", type=completion.SEAT)
@context.writing
def back(space_id: str, seat_id: str) -> None:
    """Cancel a seat's current and future outages.

    \b
    Example:
      deskraft space seat back hq A1
    """
    change = context.run(lambda client: client.premises.revise_seat(space_id, seat_id, outages=[]), explain)
    show_change(change, f"{seat_id} is in service.")


def _instant(text: str, zone: ZoneInfo) -> datetime:
    day_text, _, clock_text = text.strip().partition(" ")
    day, minutes = typed.parse_day(day_text, datetime.now(zone).date()), typed.parse_clock(clock_text)
    if day is None or minutes is None:
        raise click.UsageError(f'{text!r} is not a local time such as "2026-12-01 09:00"')
    return datetime.combine(day, time(), zone) + timedelta(minutes=minutes)


def format_outages(one: Seat) -> str:
    """Format a seat's outages in the space's local time, or return "" if it has none."""
    times = [
        f"{outage.starts_at:%Y-%m-%d %H:%M} to {outage.ends_at:%Y-%m-%d %H:%M}" for outage in one.outages
    ]
    return f"out of service {', '.join(times)}" if times else ""
