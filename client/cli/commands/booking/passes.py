"""The `deskraft passes …` commands for prepaid days and hours. `deskraft import passes` is defined with the other imports."""

import codecs
import re
from collections.abc import Iterable
from datetime import datetime
from pathlib import Path
from typing import Any, get_args

import click
lazy from rich.table import Table

from deskraft.client.cli import completion, context, hints, render
from deskraft.client.cli.commands.booking import plan_changes
from deskraft.client.cli.commands.booking.bookings import user_id_of
from deskraft.client.cli.commands.spaces.policy_options import format_warnings
from deskraft.client.cli.pass_amounts import UNIT_NAMES, amount_text, reason_text
from deskraft.wire.passes import (
    TYPED_AMOUNT,
    AppliesTo,
    BalanceView,
    CostView,
    LedgerLineView,
    LotView,
    MonthlyLimitView,
    PaysFor,
    PlanChangeView,
)
lazy from deskraft.client._async_client import Client
lazy from deskraft.client.cli.space_zones import zone_of
lazy from deskraft.client.private_files import write_private

_PAGE = 200
_user = click.option("--user", "login", metavar="LOGIN", type=completion.USER, help="A person's passes.")
_group = click.option("--group", "group_id", type=completion.GROUP, help="A group's passes.")


@click.group()
@context.everywhere
def passes() -> None:
    """See, grant and correct desk days, desk hours and room hours.

    These passes are credits that bookings spend in spaces and zones that require them.

    \b
    Examples:
      deskraft passes show
      deskraft passes grant 10 --user ann --valid-until "$(date -I -d '3 months')"
      deskraft passes grant 40 --user ann --unit desk_hour --repeat monthly --pays-for own-month
      deskraft passes ledger --output ledger.xlsx
    """


@passes.command()
@context.everywhere
def show() -> None:
    """Show your balances and their latest changes.

    \b
    Example:
      deskraft passes show
    """
    own_passes = context.run(lambda client: client.passes.mine(), hints.advise)
    limits = [_limit_text(limit) for limit in own_passes.monthly_limits]
    if own_passes.balances:
        context.show(own_passes, *limits, _balances(own_passes.balances), _ledger(own_passes.ledger))
    else:
        context.show(own_passes, *(limits or ["You have no passes."]))


@passes.command()
@click.argument("space_id", metavar="SPACE", type=completion.SPACE)
@click.argument("seat", type=completion.SEAT)
@click.argument("date", type=completion.DATE)
@click.argument("time", type=completion.TIME_OR_RANGE)
@click.option("--slots", type=click.IntRange(min=1), default=1, help="How many slots in a row.")
@context.everywhere
def cost(space_id: str, seat: str, date: str, time: str, slots: int) -> None:
    """Show what a booking would cost you.

    \b
    Example:
      deskraft passes cost hq A1 tomorrow 10:00 --slots 2
    """
    try:
        start = datetime.fromisoformat(f"{date}T{time}")
    except ValueError:
        raise click.UsageError("give a date such as 2026-12-01 and a time such as 10:00") from None

    async def work(client: Client) -> CostView:
        zone = zone_of(await client.space(space_id))
        return await client.passes.cost(space_id, seat, start.replace(tzinfo=zone), slots)

    price = context.run(work, hints.advise)
    text = "It needs no pass."
    if price.unit is not None:
        left = f"{price.balance:g}" if price.left is None else f"{price.left:g} for that date"
        text = f"It costs {amount_text(price.amount, price.unit)}. You have {left}."
    if reason := reason_text(price.shortage):
        text += f" {reason.capitalize()}."
    elif price.renews_on:
        text += f" Your plan renews on {price.renews_on}."
    context.show(price, text)


@passes.command()
@click.argument("booking_id", metavar="BOOKING", type=completion.BOOKING)
@context.everywhere
def refund(booking_id: str) -> None:
    """Show what cancelling or ending BOOKING would refund.

    \b
    Example:
      deskraft passes refund 3b4c5d
    """
    preview = context.run(lambda client: client.passes.refund(booking_id), hints.advise)
    lines = ["It has paid nothing."]
    if preview.unit is not None:
        lines = [f"It has paid {amount_text(preview.paid, preview.unit)}."]
        for action, amount in (("Cancelling", preview.if_cancelled), ("Ending", preview.if_ended)):
            if amount is not None:
                lines.append(f"{action} it now refunds {amount_text(amount, preview.unit)}.")
        if preview.not_covered:
            lines.append("The plan no longer covers its date in full, so the rest will be invoiced.")
        if preview.expired:
            lines.append(f"Expired since, and so not refunded: {amount_text(preview.expired, preview.unit)}.")
    context.show(preview, *lines, hint="It is too late to cancel it." if preview.if_cancelled is None else "")


def _parse_amount(_context: click.Context, _parameter: click.Parameter, text: str) -> float:
    if not re.fullmatch(f"[-+]?(?:{TYPED_AMOUNT})", text):
        raise click.BadParameter(f"{text!r} is unclear: write whole days such as 1000, or hours such as 1.5")
    return float(text.replace(",", "."))


def _adjustment(name: str, explanation: str) -> None:
    @click.argument("amount", callback=_parse_amount)
    @_user
    @_group
    @click.option(
        "--unit",
        type=click.Choice(list(UNIT_NAMES)),
        help="What the passes pay for. Default: day, or the only unit that the holder can spend instead.",
    )
    @click.option(
        "--expires",
        type=click.DateTime(["%Y-%m-%d"]),
        metavar="DATE",
        help="The last day on which the passes can be spent.",
    )
    @click.option(
        "--valid-until",
        type=click.DateTime(["%Y-%m-%d"]),
        metavar="DATE",
        help="The last date that the passes can pay for.",
    )
    @click.option(
        "--reason",
        required=name == "correct",
        help="The reason for the ledger. The holder of the passes sees it.",
    )
    @context.writing
    def adjust(
        amount: float,
        login: str | None,
        group_id: str | None,
        unit: Any,
        expires: datetime | None,
        valid_until: datetime | None,
        reason: str | None,
        **own_options: Any,
    ) -> None:
        for option in "renews_on", "starts_on":
            if own_options.get(option):
                own_options[option] = own_options[option].date()
            else:
                own_options.pop(option, None)
        if (login is None) == (group_id is None):
            raise click.UsageError("give --user or --group")

        async def work(client: Client) -> LedgerLineView:
            send = client.passes.grant if name == "grant" else client.passes.correct
            holder = await _holder(client, login, group_id)
            if own_options.get("repeat") and "starts_on" not in own_options and amount > 0:
                await plan_changes.confirm(client, unit, amount, holder)
            return await send(
                amount,
                unit,
                expires_on=expires.date() if expires else "",
                valid_until=valid_until.date() if valid_until else "",
                reason=reason or "",
                **holder,
                **own_options,
            )

        line = context.run(work, hints.advise)
        context.show(line, _change_text(login or group_id, line), hint=format_warnings(line.warnings))

    if name == "correct":
        part_help = "Change only the pack with the given dates, or only the plan's current month."
        click.option("--applies-to", type=click.Choice(get_args(AppliesTo)), help=part_help)(adjust)
    else:
        start_help = "The first date of an own-month plan, and its billing day. Nothing is granted before it."
        click.option("--starts-on", type=click.DateTime(["%Y-%m-%d"]), metavar="DATE", help=start_help)(
            adjust
        )
        renewal_help = "The plan's first renewal, at most a month ahead. It sets the day of the month."
        click.option("--renews-on", type=click.DateTime(["%Y-%m-%d"]), metavar="DATE", help=renewal_help)(
            adjust
        )
        kind_help = (
            "With own-month, each month pays for its own dates. Default: as the replaced plan, or any-date."
        )
        click.option("--pays-for", type=click.Choice(get_args(PaysFor)), help=kind_help)(adjust)
        repeat_help = "Grant them again each month. What is unused expires at the renewal."
        click.option("--repeat", type=click.Choice(["monthly"]), help=repeat_help)(adjust)

    adjust.__doc__ = explanation
    # Ignore unknown options so that a negative amount such as -1 parses as an argument.
    passes.command(name, context_settings={"ignore_unknown_options": True})(adjust)


_adjustment(
    "grant",
    "Grant passes to a person or a group, as staff.\n\n\b\nExamples:\n"
    "  deskraft passes grant 10 --user ann --unit desk_hour\n"
    "  deskraft passes grant 40 --user ann --unit desk_hour --repeat monthly --pays-for own-month\n"
    "  deskraft passes grant 7.5 --group founders --unit room_hour",
)
_adjustment(
    "correct",
    'Add to a balance or take from it, as staff.\n\n\b\nExample:\n  deskraft passes correct -1 --user ann --reason "came on Monday"',
)


@passes.command("stop-plan")
@_user
@_group
@click.option("--unit", type=click.Choice(list(UNIT_NAMES)), required=True, help="The unit of the plan.")
@click.option("--dry-run", is_flag=True, help="Only list the later bookings that the plan has paid for.")
@context.removing
def stop_plan(login: str | None, group_id: str | None, unit: Any, dry_run: bool) -> None:
    """Stop a monthly plan, as staff. The current month's passes stay.

    \b
    Example:
      deskraft passes stop-plan --user ann --unit desk_hour
    """
    if (login is None) == (group_id is None):
        raise click.UsageError("give --user or --group")

    async def work(client: Client) -> LedgerLineView:
        holder = await _holder(client, login, group_id)
        await plan_changes.confirm(client, unit, 0, holder)
        return await client.passes.stop_plan(unit, **holder)

    async def read_preview(client: Client) -> PlanChangeView:
        return await client.passes.preview_plan_change(unit, **await _holder(client, login, group_id))

    if dry_run:
        preview = context.run(read_preview, hints.advise)
        context.show(preview, *plan_changes.describe(preview, unit))
        return
    line = context.run(work, hints.advise)
    context.show(line, _change_text(login or group_id, line), hint=format_warnings(line.warnings))


def _change_text(holder: str | None, line: LedgerLineView) -> str:
    balance = amount_text(line.balance, line.unit)
    if line.kind == "plan-stopped":
        return f"The plan is stopped. {holder} keeps {balance}."
    if line.kind == "plan-changed" and line.valid_from:
        return f"{holder} gets {line.monthly_amount:g} a month from {line.valid_from}, and can already book those dates."
    if line.kind == "plan-changed":
        return (
            f"{holder} still has {balance}, and gets {line.monthly_amount:g} a month from the next renewal."
        )
    text = f"{holder} now has {balance} ({line.amount:+g})."
    return f"{text} The plan renews each month." if line.monthly_amount else text


def _listing(name: str, what: Any, explanation: str) -> None:
    @_user
    @_group
    @click.option(
        "--output",
        type=click.Path(dir_okay=False, path_type=Path),
        help="Save the whole list as CSV or .xlsx.",
    )
    @context.everywhere
    def listing(login: str | None, group_id: str | None, output: Path | None) -> None:
        async def work(client: Client) -> Any:
            holder = await _holder(client, login, group_id)
            if output is None:
                return await getattr(client.passes, what)(limit=_PAGE, **holder)
            if output.suffix.lower() == ".xlsx":
                return await client.passes.export(what, file_format="xlsx", **holder)
            return codecs.BOM_UTF8 + await client.passes.export(what, **holder)

        result = context.run(work, hints.advise)
        if output is None:
            more = ["There is more: save all of it with --output FILE."] if result.next else []
            table = _ledger(result.items) if what == "ledger" else _balances(result.items)
            context.show(result, table if result.items else "There are no passes.", *more)
            return
        with context.saving(output):
            write_private(output, result)
        context.show({"file": str(output)}, f"Saved {output}.")

    listing.__doc__ = f"{explanation}\n\n\b\nExample:\n  deskraft passes {name} --user ann"
    passes.command(name)(listing)


_listing("list", "balances", "List balances, as staff.")
_listing("ledger", "ledger", "Show or save the ledger, as staff.")


async def _holder(client: Client, login: str | None, group_id: str | None) -> dict[str, Any]:
    return {"user_id": await user_id_of(client, login) if login else "", "group_id": group_id or ""}


def _whose(item: BalanceView | LedgerLineView) -> str:
    names = [item.group.name if item.group else "", render.person(item.user) if item.user else ""]
    return ": ".join(filter(None, names))


def _ending(lot: LotView) -> str:
    expiry = f" after {lot.expires_on}" if lot.expires_on else ""
    validity = f" for dates until {lot.valid_until}" if lot.valid_until else ""
    return f"{lot.amount:g}{expiry}{validity}"


def _plan_text(balance: BalanceView) -> str:
    plan = balance.plan
    if plan is None:
        return ""
    when = f"starts on {plan.starts_on}" if plan.starts_on else f"renews on {plan.renews_on}"
    if plan.ends:
        when = "ends with the membership"
    elif plan.paused:
        when = "paused while blocked"
    kind = "own-month plan" if plan.pays_for == "own-month" else "plan"
    return f"{kind} of {plan.amount:g} {when}"


def _limit_text(limit: MonthlyLimitView) -> str:
    hours = f"{limit.left_minutes / 60:g} of {limit.limit_minutes / 60:g} {limit.seat_kind} hours"
    return f"{limit.space_id}: {hours} are left this month. The limit renews on {limit.renews_on}."


def _balances(balances: Iterable[BalanceView]) -> Table:
    table = render.table("Holder", "Balance", "Expires")
    for balance in balances:
        expiring = ", ".join(_ending(lot) for lot in balance.lots if lot.expires_on or lot.valid_until)
        drawn = f"{balance.drawn_ahead:g} booked in later months" if balance.drawn_ahead else ""
        not_covered = f"{balance.not_covered:g} not covered, to be invoiced" if balance.not_covered else ""
        unpaid = f"{balance.unpaid:g} booked and not paid yet" if balance.unpaid else ""
        expiring = "; ".join(filter(None, (expiring, _plan_text(balance), drawn, not_covered, unpaid)))
        table.add_row(_whose(balance), amount_text(balance.balance, balance.unit), expiring)
    return table


def _ledger(lines: Iterable[LedgerLineView]) -> Table:
    table = render.table("When", "Whose", "What", "Change", "Left", "For")
    for line in lines:
        purpose = line.reason or " ".join(
            filter(None, (line.space_id, line.date, line.cause and f"({line.cause})"))
        )
        left = amount_text(line.balance, line.unit)
        table.add_row(render.utc(line.at), _whose(line), line.kind, f"{line.amount:+g}", left, purpose)
    return table
