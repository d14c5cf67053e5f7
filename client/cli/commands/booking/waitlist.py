"""`deskraft waitlist …`: waiting for a seat that is taken."""

import click

from deskraft.client.cli import completion, context, hints, render
from deskraft.client.cli.answers import Answers, answer_option
from deskraft.client.cli.commands.booking.bookings import for_person, user_id_of, wish_of
from deskraft.client.models import Space, Waiting
lazy from deskraft.client._async_client import Client


@click.group()
@context.everywhere
def waitlist() -> None:
    """Wait for a seat that is taken.

    When the seat becomes free, it is booked for the first person on the waitlist.

    \b
    Examples:
      deskraft waitlist join A1 tomorrow 10:00
      deskraft waitlist show
    """


@waitlist.command("join")
@click.argument("seat", type=completion.SEAT)
@click.argument("date", type=completion.DATE, metavar="DATE")
@click.argument("time", type=completion.TIME_OR_RANGE, metavar="TIME")
@completion.space_option(help="The space. Required for 'any', and if several spaces have that seat.")
@context.slots_option
@completion.having_option(help="With 'any': only seats that have this, such as monitor or 'screen>=27'.")
@for_person
@answer_option
@context.writing
def waitlist_join(
    seat: str,
    date: str,
    time: str,
    space_id: str | None,
    slots: int,
    having: tuple[str, ...],
    login: str | None,
    answers: Answers,
) -> None:
    """Wait for SEAT (or "any") on DATE at TIME.

    The date and time are local to the space.

    \b
    Examples:
      deskraft waitlist join A1 tomorrow 10:00
      deskraft waitlist join any tomorrow 10:00 --space hq
      deskraft waitlist join any tomorrow 10:00 --space hq --with monitor
    """
    if having and seat != "any":
        raise click.UsageError("--with requires 'any' instead of a seat")
    attributes, fields = completion.parted(having)

    async def work(client: Client) -> Waiting:
        spaces = {space.id: space for space in await client.spaces()}
        user_id = None if login is None else await user_id_of(client, login)
        if seat == "any":
            chosen_space_id = space_id or (next(iter(spaces)) if len(spaces) == 1 else None)
            if chosen_space_id is None:
                raise click.UsageError("choose the space with --space")
            return await client.wait_for(
                chosen_space_id,
                date=date,
                clock=time,
                slots=slots,
                attributes=attributes,
                fields=fields,
                user_id=user_id,
                answers=answers,
            )
        wish = wish_of(spaces, space_id, seat, date, time, slots)
        return await client.wait_for(
            wish.space_id, seat, date=date, clock=time, slots=slots, user_id=user_id, answers=answers
        )

    waiting = context.run(work, explain=lambda refused: hints.advise(refused, date=date))
    leave = f"deskraft waitlist leave {waiting.id}{context.server_option()}"
    context.show(
        waiting,
        f"It was free: booked as {waiting.booking_id}"
        if waiting.booking_id
        else f"{'You are' if login is None else login + ' is'} number {waiting.position} on the waitlist. Leave it with: {leave}",
        *_other_seat_lines(waiting),
    )


@waitlist.command("show")
@click.argument("waiting_id", metavar="[WAITING]", required=False, type=completion.WAITING)
@for_person
@context.everywhere
def waitlist_show(waiting_id: str | None, login: str | None) -> None:
    """Show your waitlist entries and their status.

    WAITING is the id of an entry: only that entry is shown, even if it has ended.

    \b
    Examples (both names mean the same):
      deskraft waitlist show
      deskraft waitlist list
    """

    async def work(client: Client) -> tuple[list[Waiting], dict[str, Space]]:
        user_id = None if login is None else await user_id_of(client, login)
        items = (
            await client.waitings(user_id=user_id)
            if waiting_id is None
            else [await client.waiting(waiting_id)]
        )
        return items, {} if context.wants_json() else {space.id: space for space in await client.spaces()}

    items, spaces = context.run(work, explain=hints.advise)
    table = render.table("When", "Space", "Seat", "State", "Waiting", whole="Waiting")
    for item in items:
        when = render.span_in(item, spaces)
        state = {"waiting": f"number {item.position}", "promoted": f"booked as {item.booking_id}"}.get(
            item.status, item.status
        )
        if item.paused:
            state += ", but paused: another seat is booked"
        if item.lacks_passes:
            state += ", but skipped: too few passes"
        table.add_row(when, item.space_id, item.seat_id or _any(item), state, item.id)
    empty_message = f"{'You are' if login is None else login + ' is'} on no waitlist. Join one with: deskraft waitlist join --help"
    context.show({"items": items}, table if items else empty_message)


def _other_seat_lines(entry: Waiting) -> list[str]:
    if entry.paused:
        return ["The wait is paused while the other seat for this time is booked."]
    if entry.second_seat:
        return ["Another seat is booked for this time. If this one frees up, both are kept and charged."]
    return []


def _any(item: Waiting) -> str:
    features = ", ".join((*item.attributes, *item.fields))
    return f"any with {features}" if features else "any"


# `list` is an alias of `show`, for consistency with the other command groups.
waitlist.add_command(waitlist_show, "list")


@waitlist.command("leave")
@click.argument("waiting_id", metavar="WAITING", type=completion.WAITING)
@context.writing
def waitlist_leave(waiting_id: str) -> None:
    """Leave the waitlist. A booking that the waitlist already made for you is kept.

    \b
    Example:
      deskraft waitlist leave 019ab0c2-7f3e-7d55-9c1e-0d1f2a3b4c5d
    """
    context.run(lambda client: client.leave_waitlist(waiting_id), explain=hints.advise)
    context.show({"left": waiting_id}, "You have left the waitlist.")
