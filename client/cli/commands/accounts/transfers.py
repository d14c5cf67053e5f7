"""`deskraft user transfer`: handing one account's bookings and entitlements over to another account."""

import click

from deskraft.client.cli import completion, context, hints
from deskraft.client.cli.pass_amounts import amount_text
from deskraft.client.cli.people import find_user_id
lazy from deskraft.client._async_client import Client
lazy from deskraft.wire.accounts import HoldingsView, KeptView


def _counts(holdings: HoldingsView | KeptView, **first: int) -> str:
    counts = {
        **{name.replace("_", " "): count for name, count in first.items()},
        "fixed desks": holdings.fixed_desks,
        "day passes": holdings.day_passes,
        "room hours": holdings.room_hours,
        "desk hours": holdings.desk_hours,
        "monthly plans": holdings.monthly_plans,
        "groups": len(holdings.groups),
    }
    return ", ".join(f"{name}: {count:g}" for name, count in counts.items() if count)


def _describe(holdings: HoldingsView) -> str:
    return _counts(holdings, bookings=holdings.bookings, series=holdings.series) or "nothing"


def _preview(who: str, holdings: HoldingsView) -> str:
    lines = [f"To hand over from {who} to {holdings.to}: {_describe(holdings)}."]
    if kept := _counts(holdings.kept, desk_bookings=holdings.kept.desk_bookings):
        lines.append(f"Stays with {who}: {kept}.")
    lines += [
        f"{holdings.to} already has {clash.label} in {clash.space_id} on {clash.date}, and will hold both desks."
        for clash in holdings.clashes
    ]
    for cost in holdings.costs:
        shares = {
            f"{holdings.to} pays with passes": cost.receiver,
            f"{holdings.to} has too few passes, so {who} or their group still pays": cost.giver,
            f"{holdings.to} will be invoiced, as not covered": cost.not_covered,
        }
        lines += [f"{text}: {amount_text(amount, cost.unit)}." for text, amount in shares.items() if amount]
    return "\n".join(lines)


@click.command()
@click.argument("who", type=completion.USER)
@click.argument("to", type=completion.USER)
@click.option("--meetings-only", is_flag=True, help="Hand over only room bookings, as for a leaver.")
@click.option("--dry-run", is_flag=True, help="Show what would be handed over, and change nothing.")
@click.option("--yes", is_flag=True, help="Do not ask for confirmation.")
@context.writing
def transfer(who: str, to: str, meetings_only: bool, dry_run: bool, yes: bool) -> None:
    """Hand what WHO holds over to TO.

    That covers coming bookings, fixed desks, passes and groups.

    \b
    Examples:
      deskraft user transfer ada2 ada
      deskraft user transfer bob "Ada Lovelace" --meetings-only
    """

    async def preview(client: Client) -> tuple[str, HoldingsView]:
        user_id = await find_user_id(client, who)
        return user_id, await client.people.transfer(user_id, to, meetings_only=meetings_only, dry_run=True)

    user_id, holdings = context.run(preview, explain=hints.advise)
    summary = _preview(who, holdings)
    if not dry_run:
        if not yes:
            click.confirm(f"{summary} Continue?", abort=True, err=True)
        holdings = context.run(
            lambda client: client.people.transfer(user_id, to, meetings_only=meetings_only),
            explain=hints.advise,
        )
        summary = f"Handed over to {holdings.to}. Left to hand over: {_describe(holdings)}."
    hint = (
        "Bookings that stay, because they have begun, await approval, have lost their seat "
        f"or lie after the receiver's last day: {holdings.staying}."
    )
    context.show(holdings, summary, hint=hint if holdings.staying else "")
