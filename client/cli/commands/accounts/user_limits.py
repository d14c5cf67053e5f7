"""The `deskraft user limit` and `deskraft user bar` commands, which restrict one user's bookings."""

from collections.abc import Callable
from datetime import datetime
lazy from urllib.parse import quote

import click
import msgspec
from msgspec.structs import asdict

from deskraft.client.cli import completion, context, hints
from deskraft.client.cli.commands.spaces.policy_options import (
    format_warnings,
    inherit_option,
    limit_changes,
    limit_options,
)
from deskraft.client.cli.commands.spaces.write_back import Json, with_limits
from deskraft.client.cli.people import find_user_id
from deskraft.client.models import PolicyWarning
lazy from deskraft.client._async_client import Client
lazy from deskraft.client.accounts import Barred, OwnLimits


@click.command()
@click.argument("who", type=completion.USER)
@click.argument("space_id", metavar="SPACE", type=completion.SPACE)
@click.option("--as-others", is_flag=True, help="Remove WHO's own limits in this space.")
@limit_options
@inherit_option
@context.writing
def limit(
    who: str, space_id: str, as_others: bool, inherit: tuple[str, ...], **limits: int | bool | None
) -> None:
    """Set individual booking limits for WHO in SPACE.

    The other limits still come from WHO's groups and from the space. 0 turns a limit off.

    \b
    Examples:
      deskraft user limit annie hq --weekly-minutes 2400
      deskraft user limit annie hq --inherit weekly-minutes
      deskraft user limit annie hq --as-others
    """
    changes = limit_changes(limits, inherit)
    if bool(changes) == as_others:
        raise click.UsageError("name a limit, such as --weekly-minutes 2400, or --as-others")

    def change(before: Json) -> Json:
        return {"policies": with_limits(before["policies"], "space_id", space_id, changes)}

    message = "the default limits" if as_others else "individual limits"
    _limit(who, change, f"{who} has {message} in {space_id}.")


@click.command()
@click.argument("who", type=completion.USER)
@click.option(
    "--from", "begins", metavar="TIME", help="The start, as YYYY-MM-DDTHH:MM with an offset such as +03:00."
)
@click.option("--until", "ends", metavar="TIME", help="The end, in the same form.")
@click.option("--lift", is_flag=True, help="Lift the ban.")
@context.writing
def bar(who: str, begins: str | None, ends: str | None, lift: bool) -> None:
    """Temporarily ban WHO from booking.

    The ban applies in all spaces. The user's existing bookings are kept.

    \b
    Examples:
      deskraft user bar annie --from "$(date -Iminutes)" --until "$(date -Iminutes -d '2 weeks')"
      deskraft user bar annie --lift
    """
    if lift == bool(begins and ends) or (lift and (begins or ends)):
        raise click.UsageError("give --from and --until, or --lift")
    barred = None if lift else Barred(_instant(begins), _instant(ends))
    message = "can have a seat at any time" if lift else f"has no seat from {begins} until {ends}"
    _limit(who, lambda _: {"barred": msgspec.to_builtins(barred)}, f"{who} {message}.")


def _limit(who: str, change: Callable[[Json], Json], message: str) -> None:
    async def work(client: Client) -> tuple[OwnLimits, list[PolicyWarning]]:
        user_id = await find_user_id(client, who)
        path = f"/api/v1/admin/users/{quote(user_id, safe='')}"
        stored = (await client.send("GET", path, None, Json)).get("limits", {"policies": []})
        warnings: list[PolicyWarning] = []
        await client.send_for_warnings("POST", f"{path}/limits", change(stored), warnings.append)
        return (await client.people.user(user_id)).limits, warnings

    limits, warnings = context.run(work, explain=hints.advise)
    result = asdict(limits) | {"warnings": warnings} if warnings else limits
    context.show(result, message, hint=format_warnings(warnings))


def _instant(text: str | None) -> datetime:
    try:
        instant = datetime.fromisoformat(text or "")
    except ValueError:
        instant = datetime.min
    if instant.tzinfo is None:
        raise click.UsageError(f"{text} is not a time with an offset, such as 2026-12-01T09:00+03:00")
    return instant
