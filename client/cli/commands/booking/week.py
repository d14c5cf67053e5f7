"""The `deskraft week` command, which shows the caller's coming days."""

import click

from deskraft.client.cli import completion, context, hints, render
from deskraft.client.cli.pass_amounts import amount_text
lazy from deskraft.client.models import WeekDay


@click.command()
@click.argument("space_id", metavar="[SPACE]", type=completion.SPACE, required=False)
@click.option("--from", "date", metavar="DATE", type=completion.DATE, help="The first day; by default today.")
@click.option("--hours", metavar="HH:MM-HH:MM", help="Offer desks for these hours, not for your usual ones.")
@context.everywhere
def week(space_id: str | None, date: str | None, hours: str | None) -> None:
    """Show your coming days, and who of your team is in.

    A day without a desk names one that you can book. SPACE is by default the space where you book most often.

    \b
    Examples:
      deskraft week
      deskraft week hq --from monday --hours 09:00-13:00
    """
    answer = context.run(lambda client: client.week(space_id, date=date, hours=hours), explain=hints.advise)
    table = render.table("Day", "You", f"Free in {answer.space_id}", "Your team")
    for day in answer.days:
        team = ", ".join(person.display_name or person.login for person in day.team)
        table.add_row(day.date, "\n".join(_own(day, answer.space_id)), _offer(day), team)
    context.show(answer, table if answer.days else "The space is closed for the next month.")


def _own(day: WeekDay, space_id: str) -> list[str]:
    lines = []
    if day.fixed_desk is not None:
        kind = "fixed desk, unavailable" if day.fixed_desk.unavailable else "fixed desk"
        lines.append(f"{day.fixed_desk.seat_label} ({kind})")
    for booking in day.bookings:
        parts = [f"{booking.seat_label} {booking.starts_at:%H:%M}–{booking.ends_at:%H:%M}"]
        if booking.subject:
            parts.append(booking.subject)
        if booking.space_id != space_id:
            parts.append(f"in {booking.space_id}")
        if booking.status == "requested":
            parts.append("awaits approval")
        if booking.check_in_by:
            parts.append(f"check in by {booking.check_in_by:%H:%M}")
        if booking.cancel_by:
            parts.append(f"cancel by {booking.cancel_by:%Y-%m-%d %H:%M}")
        lines.append(", ".join(parts))
    if day.waiting:
        lines.append("on the waitlist")
    return lines


def _offer(day: WeekDay) -> str:
    if day.refusal is not None:
        return f"none: {day.refusal.code.replace('seat-taken', 'all are taken').replace('-', ' ')}"
    if day.offer is None or day.time is None:
        return ""
    text = f"{day.offer.seat_id} {day.time.starts_at:%H:%M}–{day.time.ends_at:%H:%M}"
    if (cost := day.offer.cost) is not None and cost.unit and cost.amount:
        text += (
            f", day passes: {cost.amount}"
            if cost.unit == "day"
            else f", {amount_text(cost.amount, cost.unit)}"
        )
    if day.offer.cancel_by:
        text += f", cancel by {day.offer.cancel_by:%Y-%m-%d %H:%M}"
    return f"{text}, needs approval" if day.offer.needs_approval else text
