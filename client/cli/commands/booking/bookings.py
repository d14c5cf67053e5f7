"""`deskraft book`, `cancel`, `history` and `steps`, and the helpers that other booking commands share."""

from datetime import timedelta
from typing import Any
lazy import asyncio

import click
import msgspec
lazy from rich.console import RenderableType

from deskraft.client.cli import completion, context, hints, render, terminal, typed_arguments
from deskraft.client.cli.answers import Answers, answer_option, as_options
from deskraft.client.cli.commands.booking import any_desk, lost_refunds, own_seat
from deskraft.client.cli.pass_amounts import shortfall_text
from deskraft.client.cli.people import named
from deskraft.client.errors import NoNodeAnswers, Refused
from deskraft.client.models import (
    Alternative,
    Booking,
    Moved,
    Occurrence,
    Placed,
    PreviewedDate,
    Space,
    Step,
    Waiting,
    Wish,
)
lazy from deskraft.client._async_client import Client
lazy from deskraft.operating_system import shell_word


def wish_of(
    spaces: dict[str, Space], space_id: str | None, seat: str, date: str, time: str, slots: int
) -> Wish:
    """Build a booking request for `space_id` or, if that is None, for the only space that has the seat."""
    space_ids = [
        space.id for space in spaces.values() if any(candidate.id == seat for candidate in space.seats)
    ]
    chosen_space_id = space_id or (space_ids[0] if len(space_ids) == 1 else None)
    if chosen_space_id is None:
        message = (
            f"several spaces have the seat {seat}: choose one with --space"
            if space_ids
            else f"no space has a seat {seat}"
        )
        raise click.UsageError(message)
    return Wish(chosen_space_id, seat, date=date, time=time, slots=slots)


def print_each(refused: Refused, asked: list[str], spaces: dict[str, Space]) -> None:
    """Print the result for each item of a refused request, with its free alternatives."""
    for name, item in zip(asked, refused.problem.items, strict=False):
        terminal.echo(f"  {name}: {'free' if item.code == 'ok' else format_refusal(item)}", err=True)
        for place in item.alternatives:
            when = render.span_in(place, spaces)
            terminal.echo(f"    free instead: {place.seat_id}  {when}", err=True)
    if refused.problem.items and refused.problem.contact:
        terminal.echo(f"Front desk: {refused.problem.contact}", err=True)


def format_refusal(item: Placed | Occurrence | Moved | PreviewedDate) -> str:
    if item.unit and item.limit:
        return f"{item.code} ({shortfall_text(item.limit, item.left or 0, item.unit, item.renews_on, item.shortage)})"
    parts = [
        f"{name} {value}" for name, value in (("limit", item.limit), ("left", item.left)) if value is not None
    ]
    for name, at in (("try again from", item.until), ("allowed for starts from", item.next_start)):
        if at is not None:
            parts.append(f"{name} {at:%Y-%m-%d %H:%M %Z}")
    return f"{item.code} ({', '.join(parts)})" if parts else item.code


def describe_booking(what: str, booking: Booking, spaces: dict[str, Space]) -> str:
    return f"{_headline(what, booking, spaces)}  {booking.id}"


def _headline(what: str, booking: Booking, spaces: dict[str, Space]) -> str:
    name = spaces[booking.space_id].name if booking.space_id in spaces else booking.space_id
    return f"{what} {booking.seat_label} in {name}: {render.span_in(booking, spaces)}"


@click.command()
@click.argument("booking_id", metavar="BOOKING", type=completion.BOOKING)
@context.everywhere
def steps(booking_id: str) -> None:
    """Show what happened to BOOKING, when and why.

    \b
    Example:
      deskraft steps 019ab0c2-7f3e-7d55-9c1e-0d1f2a3b4c5d
    """

    async def work(client: Client) -> tuple[list[Step], dict[str, Space]]:
        items = await client.steps(booking_id)
        return items, {} if context.wants_json() else {space.id: space for space in await client.spaces()}

    items, spaces = context.run(work, explain=hints.advise)
    table = render.table("At", "What", "Seat", "When", "Why")
    for step in items:
        when = render.span_in(step, spaces)
        at = f"{step.at:%Y-%m-%d %H:%M}"
        table.add_row(at, step.kind, step.seat_id, when, step.reason or "")
    context.show({"items": items}, table)


for_person = click.option(
    "--for",
    "login",
    metavar="LOGIN",
    help="Act for this person. For staff, administrators and the person's deputies.",
)

ANY = completion.ANY_SEAT
MAX_HISTORY_ITEMS = 10_000
PAGE_ITEMS = 100
FOLLOW_UP_SECONDS = 2.0  # The timeout of each read after the command's main request has finished.


async def _spaces(client: Client) -> dict[str, Space]:
    return {space.id: space for space in await client.spaces()}


@click.command()
@click.argument("seat", type=completion.SEAT_AS_TYPED)
@click.argument("date", type=completion.DATE, metavar="DATE")
@click.argument("time", type=completion.TIME_OR_RANGE, metavar="TIME", required=False)
@completion.space_option(help="The space, if several spaces have that seat.")
@context.slots_option
@click.option("--part", metavar="NAME", help="Instead of TIME: 'day', or the name of a part of the day.")
@completion.having_option(help="With 'any': only seats that have this, such as monitor or 'screen>=27'.")
@click.option(
    "--near", metavar="LOGIN", help="With 'any': close to this person, if they let you see where they sit."
)
@click.option(
    "--for",
    "login",
    metavar="LOGIN",
    help="Book for this person. For staff, administrators and the person's deputies.",
)
@click.option(
    "--guest", metavar="NAME", help="Book for a guest without an account. For staff and administrators."
)
@click.option(
    "--note",
    metavar="TEXT",
    default="",
    help="A note that the booking's owner, their deputies and staff can see.",
)
@click.option(
    "--subject", metavar="TEXT", default="", help="The title of the booking. Only you and attendees see it."
)
@click.option(
    "--here", is_flag=True, help="You are at the seat: TIME can be the slot that has already started."
)
@answer_option
@context.writing
def book(
    seat: str,
    date: str,
    time: str | None,
    space_id: str | None,
    slots: int,
    part: str | None,
    having: tuple[str, ...],
    near: str | None,
    login: str | None,
    guest: str | None,
    note: str,
    subject: str,
    here: bool,
    answers: Answers,
) -> None:
    """Book SEAT, or "any", on DATE at TIME.

    DATE can be YYYY-MM-DD, DD.MM.YYYY, today, tomorrow or a weekday; TIME can be 9, 9:30 or 9:00-17:00. Both
    are local to the space. If the seat is taken, free alternatives are shown with the commands that book
    them. "any" picks the best free desk: the person's usual desk first, then their favourites, and never one
    that is reserved for others.

    \b
    Examples:
      deskraft book A1 tomorrow 10:00
      deskraft book a1 tomorrow 9-17
      deskraft book A1 tomorrow 10:00 --space hq --slots 2
      deskraft book A1 tomorrow --part day
      deskraft book any tomorrow 10:00 --space hq --with monitor --with 'screen>=27'
      deskraft book any tomorrow 10:00 --near bob
      deskraft book A1 tomorrow 10:00 --for annie
      deskraft book A1 tomorrow 10:00 --guest "Vera Orlova" --note "pays in cash"
      deskraft book A1 tomorrow 10:00 --here
      deskraft book A1 tomorrow 10:00 --answer "Plate=B 123"
    """
    if login is not None and guest is not None:
        raise click.UsageError("--for cannot be combined with --guest")
    if (time is None) == (part is None):
        raise click.UsageError("give a TIME, or --part day")
    if (having or near) and seat != ANY:
        raise click.UsageError(f"--{'with' if having else 'near'} requires 'any' instead of a seat")
    attributes, fields = completion.parted(having)
    spaces: dict[str, Space] = {}
    waits: list[Waiting] = []
    options = {"--for": login, "--guest": guest, "--note": note, "--subject": subject}
    extra_options = "".join(f" {name} {shell_word(value)}" for name, value in options.items() if value)

    async def work(client: Client) -> Booking:
        user_id = None if login is None else await user_id_of(client, login)
        request: dict[str, Any] = {
            "slots": slots,
            "part": part,
            "user_id": user_id,
            "guest": guest,
            "note": note,
            "subject": subject,
            "here": here,
            "answers": answers,
        }
        try:
            if seat == ANY:
                request |= {"attributes": attributes, "fields": fields, "near": near}
                booking = await any_desk.book(client, date, time, space_id, request)
            else:
                booking = await client.book_local(seat, date, time, space=space_id, **request)
        except Refused as refused:
            spaces.update(await _spaces_if_any(client))
            if guest is not None or not own_seat.may_explain(refused):
                raise
            searched = [space for space in spaces.values() if space_id in (None, space.id)]
            wanted = list(own_seat.wanted_in(searched, seat, date, time, slots, part))
            raise await own_seat.explained(client, refused, wanted, user_id, login) from None
        if not context.wants_json():
            spaces.update(await _spaces_if_any(client))
            waits.extend(entry for entry in await _waits_during(client, booking) if entry.paused)
        return booking

    booking = context.run(
        work,
        explain=lambda refused: _explain(
            refused, spaces, space_id, seat, date, time or "", slots, extra_options, having, answers
        ),
    )
    context.show(
        booking,
        _headline(render.booked(booking), booking, spaces),
        *check_in_hint(booking),
        *(_pause_line(entry, spaces) for entry in waits),
        f"Cancel it with: deskraft cancel {booking.id}{context.server_option()}",
    )


def _pause_line(entry: Waiting, spaces: dict[str, Space]) -> str:
    return (
        f"The wait for {entry.seat_id or 'any desk'} in {entry.space_id}, {render.span_in(entry, spaces)}, "
        "is paused while another seat is booked for that time. "
        f"Leave it with: deskraft waitlist leave {entry.id}{context.server_option()}"
    )


def check_in_hint(booking: Booking) -> list[str]:
    """Return a line that states the booking's check-in deadline, or no lines if it has none."""
    if booking.check_in_by is None:
        return []
    command = f"deskraft checkin {booking.id}{context.server_option()}"
    return [f"Check in by {booking.check_in_by:%Y-%m-%d %H:%M}, or the booking is released: {command}"]


async def user_id_of(client: Client, login: str) -> str:
    """Resolve the login of a user to book for. Staff can look up any user; other callers only users who made them a deputy."""
    try:
        return (await client.person(login)).id
    except Refused as refused:
        if refused.code != "forbidden":
            raise
        if person := await named(client, (await client.people.deputies()).represents, login):
            return person.id
        raise


async def _spaces_if_any(client: Client) -> dict[str, Space]:
    """Fetch the spaces, so that times can be shown in their time zones. Return {} on failure, so the booking's result is still shown."""
    try:
        async with asyncio.timeout(FOLLOW_UP_SECONDS):
            return await _spaces(client)
    except Refused, NoNodeAnswers, TimeoutError:
        return {}


def _explain(
    refused: Refused,
    spaces: dict[str, Space],
    chosen: str | None,
    seat: str,
    date: str,
    time: str,
    slots: int,
    whom: str,
    having: tuple[str, ...],
    answers: Answers,
) -> None:
    """Suggest commands to book the free alternatives and, for a taken seat, to join the waitlist."""
    space_ids = [
        space.id for space in spaces.values() if any(candidate.id == seat for candidate in space.seats)
    ]
    space_id = refused.alternatives[0].space_id if refused.alternatives else chosen or "".join(space_ids[:1])
    space_option = f" --space {space_id}" if space_id else ""

    def command(place: Alternative) -> str:
        line = f"deskraft book {place.seat_id} {place.starts_at:%Y-%m-%d %H:%M} --space {place.space_id}"
        length = slots
        if not time and (space := spaces.get(place.space_id)):  # A part of the day was asked for.
            length = (place.ends_at - place.starts_at) // timedelta(minutes=space.slot_minutes)
        return line + hints.slots_option(length) + whom + as_options(answers)

    is_own = own_seat.advise(refused)
    if refused.alternatives:
        terminal.echo("Free instead:", err=True)
        hints.offer(refused.alternatives, spaces, command)
    else:
        hints.advise(refused, date=date, space=space_option)
    if refused.code == "seat-taken" and not (whom or is_own) and time:
        line = f"deskraft waitlist join {seat} {date} {time}{space_option}{as_options(answers)}"
        line += "".join(f" --with {shell_word(feature)}" for feature in having)
        terminal.echo(f"Or wait for it: {line}{hints.slots_option(slots)}{context.server_option()}", err=True)


@click.command()
@click.argument("booking_id", metavar="BOOKING|SEAT", type=completion.BOOKING_OR_SEAT)
@click.argument("date", type=completion.DATE, metavar="[DATE]", required=False)
@click.argument("time", type=completion.TIME, metavar="[TIME]", required=False)
@click.option("--reason", default="", help="The reason, shown in the booking's history.")
@context.removing
def cancel(booking_id: str, date: str | None, time: str | None, reason: str) -> None:
    """Cancel a booking. The seat is free again at once.

    Give the seat, with the date if you have booked it more than once. Or give the booking's id, or its last four or more characters.

    \b
    Examples:
      deskraft cancel A1
      deskraft cancel A1 tomorrow
      deskraft cancel 3b4c5d
      deskraft cancel 019ab0c2-7f3e-7d55-9c1e-0d1f2a3b4c5d
    """

    waits: list[str] = []

    async def work(client: Client) -> Booking:
        if date is None:
            resolved_id = await typed_arguments.booking_id_or_seat(client, booking_id)
        else:
            resolved_id = (await typed_arguments.booking_at(client, booking_id, date, time)).id
        await lost_refunds.confirm_booking(client, resolved_id)
        cancelled = await client.cancel(resolved_id, reason=reason)
        if not context.wants_json():
            waits.extend(map(_wait_line, await _waits_during(client, cancelled)))
        return cancelled

    booking = context.run(work, explain=lambda refused: hints.advise(refused, booking=booking_id))
    when = render.span(booking.starts_at, booking.ends_at, booking.timezone)
    time_lines = [] if booking.id == booking_id else [when]
    context.show(
        booking, f"Cancelled {booking.seat_label} in {booking.space_id}: {booking.id}", *time_lines, *waits
    )


async def _waits_during(client: Client, booking: Booking) -> list[Waiting]:
    """Return the owner's waitlist entries that go on, or were served, during the booking."""
    try:
        async with asyncio.timeout(FOLLOW_UP_SECONDS):
            entries = await client.waitings(user_id=booking.user_id) if booking.user_id else []
    except NoNodeAnswers, Refused, TimeoutError:
        return []  # The command's write has succeeded.
    return [
        entry
        for entry in entries
        if entry.status != "outdated"
        and entry.starts_at < booking.ends_at
        and booking.starts_at < entry.ends_at
    ]


def _wait_line(entry: Waiting) -> str:
    server = context.server_option()
    if entry.booking_id:
        return f"The waitlist has booked a seat for that time. Cancel it with: deskraft cancel {entry.booking_id}{server}"
    return f"The wait for that time goes on. Leave it with: deskraft waitlist leave {entry.id}{server}"


@click.command()
@click.option(
    "--when",
    type=click.Choice(["upcoming", "past"]),
    help="Only upcoming or only past bookings. [default: both]",
)
@context.status_option
@context.limit_option(type=click.IntRange(1, MAX_HISTORY_ITEMS))
@click.option("--all", "everything", is_flag=True, help="Show all bookings, without a limit.")
@click.option("--of", "login", metavar="LOGIN", help="Show the bookings of a user you can book for.")
@context.everywhere
def history(when: str | None, status: str | None, limit: int, everything: bool, login: str | None) -> None:
    """Show your bookings, newest first.

    \b
    Examples:
      deskraft history
      deskraft history --when upcoming --json
      deskraft history --all
    """
    query = {name: value for name, value in (("when", when), ("status", status)) if value is not None}
    path = "/api/v1/bookings" if query or login else "/history"

    async def work(client: Client) -> tuple[list[dict[str, Any]], str | None, dict[str, Space]]:
        if login is not None:
            query["user_id"] = await user_id_of(client, login)
        items: list[dict[str, Any]] = []  # The bookings stay in the API's format, for JSON output.
        cursor: str | None = None
        while everything or len(items) < limit:
            size = PAGE_ITEMS if everything else min(PAGE_ITEMS, limit - len(items))
            params = query | {"limit": str(size)} | ({"cursor": cursor} if cursor else {})
            page = await client.send("GET", path, None, dict[str, Any], query=params)
            items += page["items"]
            cursor = page["next"]
            if cursor is None:
                break
        return items, cursor, {} if context.wants_json() else await _spaces(client)

    items, cursor, spaces = context.run(work, explain=hints.advise)

    def table() -> RenderableType:
        return render.bookings_table(msgspec.convert(items, list[Booking]), spaces)

    empty_message = f"No bookings. See the free seats with: deskraft seats{context.server_option()}"
    more = f"There are more than these {len(items)}: --limit N, or --all" if items and cursor else ""
    context.show({"items": items, "next": cursor}, table if items else empty_message, hint=more)
