"""`deskraft room …`: find and book meeting rooms, invite people, and decline."""

from collections.abc import Sequence
from datetime import UTC, datetime, timedelta
from typing import Any
lazy from email.utils import parseaddr

import click

from deskraft.client.cli import completion, context, hints, render, repeats, terminal
from deskraft.client.cli.answers import Answers, answer_option
from deskraft.client.cli.commands.booking import own_seat
from deskraft.client.cli.commands.booking.bookings import format_refusal
from deskraft.client.cli.commands.spaces.consent import explain, show_change
from deskraft.client.cli.commands.spaces.policy_options import format_policy, limit_options
from deskraft.client.cli.people import named
from deskraft.client.errors import Refused
from deskraft.client.models import (
    Alternative,
    Attendee,
    Booking,
    Invitee,
    Person,
    Planned,
    RoomOffer,
    Series,
    Wish,
)
from deskraft.wire.bookings import PeopleView
lazy from deskraft.client._async_client import Client
lazy from deskraft.client.cli.space_zones import zone_of

_ONLY_KNOWN = (
    "You can find only people who share their seat or a meeting with you. "
    "An administrator can change that: deskraft directory everyone"
)

_space = completion.space_option(help="Only in this space.")
_minutes = click.option(
    "--minutes",
    type=click.IntRange(1, 1440),
    default=60,
    show_default=True,
    help="The length of the meeting, rounded up to whole slots.",
)
_members = click.option(
    "--with", "logins", multiple=True, metavar="LOGIN", help="A user to invite; can be repeated."
)
_guests = click.option(
    "--guest", "guests", multiple=True, metavar="NAME", help='A guest: "Vera" or "Vera <vera@example.org>".'
)
_removed = click.option(
    "--remove",
    "removed",
    multiple=True,
    metavar="NAME",
    help="Remove this attendee: a name or address on the list, or a login.",
)
_language = context.language_option(help="Language of the emails to guests.")


@click.group()
@context.everywhere
def room() -> None:
    """Find and book meeting rooms, and invite people.

    Move and cancel a room booking like any other.

    \b
    Examples:
      deskraft room find tomorrow 14:00 --people 6
      deskraft room invitations
    """


@room.command()
@click.argument("date", type=completion.DATE, metavar="DATE")
@click.argument("time", type=completion.TIME, metavar="TIME")
@click.option("--people", type=click.IntRange(1), default=1, help="The number of people, including you.")
@_minutes
@_space
@context.everywhere
def find(date: str, time: str, people: int, minutes: int, space_id: str | None) -> None:
    """Show the free rooms, or else the nearest free times.

    \b
    Example:
      deskraft room find tomorrow 14:00 --people 6 --minutes 90
    """
    result = context.run(
        lambda client: client.rooms.offers(
            date, time, people=people, minutes=minutes, space_id=space_id, explain=True
        ),
        explain=_advise_times,
    )
    table = render.table("Room", "Space", "People", "When")
    for offer in result.items or result.alternatives:
        table.add_row(
            offer.label,
            offer.space_id,
            str(offer.capacity),
            render.span(offer.starts_at, offer.ends_at, None),
        )
    if result.items:
        context.show(result, table)
    elif result.alternatives:
        context.show(result, "No such room is free then. The nearest times:", table)
    else:
        context.show(result, "No such room is free then, or in the week after.")


def _advise_times(refused: Refused) -> None:
    if refused.alternatives:
        terminal.echo(_nearest_times(refused.alternatives), err=True)
    else:
        hints.advise(refused)


def _nearest_times(places: Sequence[Alternative | RoomOffer]) -> str:
    lines = [
        f"  {place.seat_id} in {place.space_id}: {render.span(place.starts_at, place.ends_at, None)}"
        for place in places
    ]
    return "\n".join(["The nearest times:", *lines])


@room.command()
@click.argument("date", type=completion.DATE, metavar="DATE")
@click.argument("time", type=completion.TIME, metavar="TIME")
@click.option(
    "--room",
    "seat_id",
    type=completion.SEAT,
    metavar="ROOM",
    help="The room to book. [default: the smallest that fits]",
)
@click.option(
    "--title",
    default="",
    metavar="TEXT",
    help="The meeting's title, visible to you and the people you invite.",
)
@_members
@_guests
@_minutes
@click.option(
    "--rule",
    help="Repeat the meeting, as in FREQ=WEEKLY;COUNT=10 (RFC 5545). Days that are taken are skipped.",
)
@_space
@_language
@answer_option
@context.writing
def book(
    date: str,
    time: str,
    seat_id: str | None,
    title: str,
    logins: tuple[str, ...],
    guests: tuple[str, ...],
    minutes: int,
    rule: str | None,
    space_id: str | None,
    language: str,
    answers: Answers,
) -> None:
    """Book a room and send the invitations.

    \b
    Example:
      deskraft room book tomorrow 14:00 --title Budget --with bob --guest "Vera <vera@example.org>"
    """

    async def work(client: Client) -> Booking | Planned:
        invitees = await _invitees(client, logins, guests)
        earlier = None if seat_id else await repeats.earlier_booking(client)
        room = (earlier.space_id, earlier.seat_id) if earlier else (space_id, seat_id)
        offer = await _offer(client, date, time, minutes, *room, 1 + len(invitees))
        if rule is not None:
            wish = Wish(offer.space_id, offer.seat_id, date=date, time=time, slots=offer.slots)
            return await client.rooms.book_series(
                wish, rule, whole=False, subject=title, attendees=invitees, language=language, answers=answers
            )
        place = offer.space_id, offer.seat_id, offer.starts_at, offer.slots
        try:
            return await client.rooms.book(
                *place, subject=title, attendees=invitees, language=language, answers=answers
            )
        except Refused as refused:
            wanted = own_seat.Wanted(offer.space_id, offer.seat_id, date, offer.starts_at, offer.ends_at)
            raise await own_seat.explained(client, refused, [wanted]) from None

    def advise(refused: Refused) -> None:
        if not own_seat.advise(refused):
            hints.advise(refused)

    result = context.run(work, explain=_advise_times if seat_id is None else advise)
    if isinstance(result, Booking):
        _show("Booked", result)
    else:
        _show_series(result)


async def _offer(
    client: Client, date: str, time: str, minutes: int, space_id: str | None, seat_id: str | None, people: int
) -> RoomOffer:
    """Return an offer for the smallest free room, or for the room `seat_id`.

    A named room's availability is not checked here, so that the booking request reports why the room is unavailable.
    """
    if seat_id is None:
        result = await client.rooms.offers(
            date, time, people=people, minutes=minutes, space_id=space_id, explain=True
        )
        if not result.items:
            nearest = f". {_nearest_times(result.alternatives)}" if result.alternatives else ""
            raise click.ClickException(f"no room for {people} is free then{nearest}")
        return result.items[0]
    spaces = [space for space in await client.spaces() if space_id in (None, space.id)]
    matches = [
        (space, seat) for space in spaces for seat in space.seats if seat.id == seat_id and seat.capacity
    ]
    if len(matches) != 1:
        raise click.UsageError(
            "several spaces have that room: choose one with --space"
            if matches
            else f"there is no room {seat_id}"
        )
    space, seat = matches[0]
    start = datetime.fromisoformat(f"{date}T{time}").replace(tzinfo=zone_of(space))
    if start.utcoffset() != start.replace(fold=1).utcoffset():
        raise click.UsageError(f"the clocks change then, so {time} is ambiguous or does not exist")
    slots = -(-minutes // space.slot_minutes)
    end = start.astimezone(UTC) + timedelta(minutes=slots * space.slot_minutes)
    return RoomOffer(space.id, seat.id, seat.label, seat.capacity or 0, start, end, slots)


@room.command()
@click.argument("booking_id", metavar="BOOKING", type=completion.BOOKING)
@_members
@_guests
@_removed
@_language
@context.writing
def invite(
    booking_id: str, logins: tuple[str, ...], guests: tuple[str, ...], removed: tuple[str, ...], language: str
) -> None:
    """Add attendees to a room booking, or remove some. Without options, show them.

    \b
    Example:
      deskraft room invite 019ab0c2-7f3e-7d55-9c1e-0d1f2a3b4c5d --with carol --remove Vera
    """

    async def work(client: Client) -> Booking:
        booking = await client.booking(booking_id)
        if not (logins or guests or removed):
            return booking
        remove = [await _listed_as(client, [booking], name) for name in removed]
        add = list(dict.fromkeys(await _invitees(client, logins, guests)))
        return await client.rooms.edit_attendees(booking_id, add=add, remove=remove, language=language)

    _show("Meeting in", context.run(work, explain=hints.advise))


@room.command()
@click.argument("series_id", metavar="SERIES")
@click.option("--title", metavar="TEXT", help="The new title.")
@_members
@_guests
@_removed
@click.option("--from", "from_id", metavar="BOOKING", type=completion.BOOKING, help="From this date on.")
@_language
@context.writing
def change(
    series_id: str,
    title: str | None,
    logins: tuple[str, ...],
    guests: tuple[str, ...],
    removed: tuple[str, ...],
    from_id: str | None,
    language: str,
) -> None:
    """Change the title or the attendees of a recurring meeting.

    Each remaining date keeps its own attendees, apart from those whom you add or remove.

    \b
    Example:
      deskraft room change 019ab0c2-7f3e-7d55-9c1e-0d1f2a3b4c5d --title Planning --with carol
    """
    if title is None and not (logins or guests or removed):
        raise click.UsageError("give --title, --with, --guest or --remove")

    async def work(client: Client) -> Series:
        dates = _remaining_dates(await client.series(series_id), from_id)
        remove = [await _listed_as(client, dates, name) for name in removed]
        add = list(dict.fromkeys(await _invitees(client, logins, guests)))
        return await client.rooms.change_series(
            series_id, subject=title, add=add, remove=remove, from_booking_id=from_id, language=language
        )

    series = context.run(work, explain=hints.advise)
    _show("Changed the series from", _remaining_dates(series, from_id)[0], series)


def _remaining_dates(series: Series, from_id: str | None) -> list[Booking]:
    """Return the series' confirmed or requested bookings, starting at `from_id` if that is given."""
    dates = sorted(series.items, key=lambda booking: booking.starts_at)
    ids = [booking.id for booking in dates]
    if from_id is not None and from_id not in ids:
        raise click.UsageError(f"the series has no booking {from_id}")
    later = dates[0 if from_id is None else ids.index(from_id) :]
    remaining = [booking for booking in later if booking.status in ("confirmed", "requested")]
    if not remaining:
        raise click.ClickException("the series has no remaining dates")
    return remaining


async def _listed_as(client: Client, bookings: Sequence[Booking], name: str) -> Invitee:
    """Return the one attendee of these bookings who has this name, address or login."""
    attendees = [attendee for booking in bookings for attendee in booking.attendees]
    matches = [attendee for attendee in attendees if name in (attendee.name, attendee.email)]
    person = None if matches else await named(client, await client.rooms.find_people(name), name)
    if person:
        matches = [attendee for attendee in attendees if attendee.user_id == person.id]
    if not matches:
        repeats.note_removal()
        repeats.note_unknown_name()
        error_type = click.UsageError if person else click.ClickException  # An unknown name is a refusal.
        raise error_type(f"{name} is not on the list")
    if len({attendee.user_id or (attendee.email or "").lower() for attendee in matches}) > 1:
        raise click.UsageError(f"{name} is on the list more than once")
    return _as_invitee(matches[0])


@room.command()
@context.everywhere
def invitations() -> None:
    """Show the upcoming meetings that you are invited to.

    \b
    Example:
      deskraft room invitations
    """

    async def work(client: Client) -> list[Booking]:
        page = await client.rooms.invitations()
        items = list(page.items)
        while page.next is not None:
            page = await client.rooms.invitations(cursor=page.next)
            items += page.items
        return sorted(items, key=lambda each: each.starts_at)

    items = context.run(work, explain=hints.advise)
    table = render.table("When", "Room", "Title", "Organiser", "Status", "Id")
    for booking in items:
        when, organiser = render.span(booking.starts_at, booking.ends_at, booking.timezone), booking.organiser
        table.add_row(
            when,
            booking.seat_label,
            booking.subject or "",
            organiser.login if organiser else "",
            booking.status,
            booking.id,
        )
    context.show({"items": items}, table if items else "No invitations.")


@room.command()
@click.argument("booking_id", metavar="BOOKING", type=completion.BOOKING)
@click.option("--series", is_flag=True, help="Decline all remaining dates of a recurring meeting.")
@context.removing
def decline(booking_id: str, series: bool) -> None:
    """Decline an invitation.

    \b
    Example:
      deskraft room decline 019ab0c2-7f3e-7d55-9c1e-0d1f2a3b4c5d
    """
    booking = context.run(
        lambda client: client.rooms.decline(booking_id, series=series), explain=hints.advise
    )
    context.show(booking, f"Declined {'all dates of ' if series else ''}the meeting in {booking.seat_label}.")


@room.command()
@click.argument("text")
@context.everywhere
def people(text: str) -> None:
    """Find users to invite, among those whom you can see.

    \b
    Example:
      deskraft room people ann
    """

    async def work(client: Client) -> PeopleView:
        return await client.send("GET", "/api/v1/invitees", None, PeopleView, query={"search": text})

    result = context.run(work, explain=hints.advise)
    table = render.table("Login", "Name")
    for person in result.items:
        table.add_row(person.login, person.display_name or "")
    reason = _ONLY_KNOWN if result.directory == "known" else "They may have left the directory."
    context.show(result, table if result.items else f"No user with that name is visible to you. {reason}")


@room.command()
@click.argument("space_id", metavar="SPACE", type=completion.SPACE)
@click.option(
    "--empty-minutes", type=click.IntRange(0, 1440), help="How long a room stays empty between two bookings."
)
@limit_options
@context.writing
def limits(space_id: str, empty_minutes: int | None, **given: Any) -> None:
    """Set or show the limits for the rooms of a space.

    For administrators. 0 turns a limit off. The limits for desks do not apply to rooms.

    \b
    Example:
      deskraft room limits hq --longest-minutes 120 --empty-minutes 15
    """
    policy = {name: value for name, value in given.items() if value is not None}
    if not policy and empty_minutes is None:
        space = context.run(lambda client: client.space(space_id), explain)
        description = "no limits" if space.room_policy is None else format_policy(space.room_policy)
        data = {"room_policy": space.room_policy, "room_gap_minutes": space.room_gap_minutes}
        context.show(data, f"{description}; empty for {space.room_gap_minutes} minutes between bookings")
        return
    change = context.run(
        lambda client: client.premises.revise(
            space_id, room_policy=policy or None, room_gap_minutes=empty_minutes
        ),
        explain,
    )
    show_change(change, f"Changed the limits for the rooms of {space_id}.")


async def _member(client: Client, login: str) -> Person:
    if person := await named(client, await client.rooms.find_people(login), login):
        return person
    raise click.ClickException(f"no user with the login {login} is visible to you; invite them with --guest")


async def _invitees(client: Client, logins: Sequence[str], guests: Sequence[str]) -> list[Invitee]:
    invitees = [Invitee(user_id=(await _member(client, login)).id) for login in logins]
    for text in guests:
        name, email = parseaddr(text) if "@" in text else (text, "")
        if "@" in text and "@" not in email:
            raise click.UsageError(f'{text!r} is not a guest such as "Vera <vera@example.org>"')
        invitees.append(Invitee(name=name or email, email=email or None))
    return invitees


def _as_invitee(attendee: Attendee) -> Invitee:
    return (
        Invitee(attendee.user_id) if attendee.user_id else Invitee(name=attendee.name, email=attendee.email)
    )


def _show(what: str, booking: Booking, series: Series | None = None) -> None:
    table = render.table("Attendee", "Email", "Status")
    for attendee in booking.attendees:
        table.add_row(
            attendee.name,
            attendee.email or "",
            "not emailed: tell them yourself" if attendee.email_withheld else attendee.status,
        )
    context.show(series or booking, _headline(what, booking), *([table] if booking.attendees else []))


def _show_series(planned: Planned) -> None:
    lines = []
    for item in planned.items:
        if item.booking is None:
            lines.append(f"Not {item.starts_at:%Y-%m-%d %H:%M}: {format_refusal(item)}")
            continue
        lines.append(_headline("Booked", item.booking))
        if withheld := [attendee.name for attendee in item.booking.attendees if attendee.email_withheld]:
            lines.append(f"  Not emailed, so tell them yourself: {', '.join(withheld)}")
    lines += [f"Not {day}: the clocks skip that time" for day in planned.passed_over]
    context.show(
        planned, *lines, f"Cancel the rest with: deskraft series cancel {planned.id}{context.server_option()}"
    )


def _headline(what: str, booking: Booking) -> str:
    when = render.span(booking.starts_at, booking.ends_at, booking.timezone)
    waits = " (waits for approval)" if booking.status == "requested" else ""
    return f"{what} {booking.seat_label} in {booking.space_id}: {when}{waits}  {booking.id}"
