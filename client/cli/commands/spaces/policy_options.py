"""Command-line options for booking limits, shared by the policies of a space, a group and a single user."""

from collections.abc import Callable, Iterable, Mapping
from typing import Any

import click

from deskraft.client.models import Override, Policy, PolicyWarning

_NUMBERS = {
    "horizon-days": "How far ahead people can book.",
    "notice-minutes": "How long before the start people have to book.",
    "longest-minutes": "Longest booking.",
    "live-bookings": "Upcoming bookings per person.",
    "daily-bookings": "Bookings per person and day.",
    "gap-minutes": "Break between bookings of one person.",
    "daily-minutes": "Minutes per person and day.",
    "weekly-minutes": "Minutes per person and week.",
    "monthly-minutes": "Minutes per person and month.",
    "cancel-cutoff-minutes": "How long before the start people can still cancel.",
    "approval-minutes": "Require approval by staff, who have this long to answer.",
}


def limit_options[Command: Callable[..., Any]](command: Command) -> Command:
    """Add an option for each booking limit to a command. An omitted option has the value None."""
    for name, explanation in reversed(_NUMBERS.items()):
        command = click.option(f"--{name}", type=click.IntRange(0), help=explanation)(command)
    command = click.option(
        "--desks-by-hour/--desks-by-day",
        default=None,
        help="Where passes are required, a desk costs desk hours, or a desk day.",
    )(command)
    command = click.option(
        "--passes-required/--no-passes",
        default=None,
        help="Bookings spend passes. For a group or person, --no-passes is a flat rate.",
    )(command)
    return click.option(
        "--one-seat-at-a-time/--many-seats-at-a-time",
        default=None,
        help="Forbid or allow overlapping bookings by one person.",
    )(command)


inherit_option = click.option(
    "--inherit",
    multiple=True,
    type=click.Choice([*_NUMBERS, "one-seat-at-a-time", "passes-required", "desks-by-hour"]),
    metavar="LIMIT",
    help="Inherit this limit again, such as weekly-minutes; can be repeated.",
)


def limit_changes(limits: Mapping[str, int | None], inherit: Iterable[str]) -> dict[str, int | None]:
    """Return the limits that the options name, with None for those to inherit."""
    changes = {name: value for name, value in limits.items() if value is not None}
    inherited = dict.fromkeys(name.replace("-", "_") for name in inherit)
    if both := sorted(changes.keys() & inherited.keys()):
        raise click.UsageError(f"either set or inherit {both[0].replace('_', '-')}")
    return {**changes, **inherited}


def format_override(limits: Override) -> str:
    """Format the limits that a group or user sets, also those that are turned off."""
    names = [name for name in Policy.__struct_fields__ if name != "one_seat_everywhere"]
    own = {name: getattr(limits, name) for name in names if name not in limits.inherited}
    texts = [_limit_text(name, value) for name, value in own.items() if value]
    if turned_off := [name.replace("_", " ") for name, value in own.items() if not value]:
        texts.append(f"off: {' / '.join(turned_off)}" if limits.inherited else "all other limits off")
    return ", ".join(texts) or "all limits inherited"


def _limit_text(name: str, value: int) -> str:
    return name.replace("_", " ") + ("" if value is True else f" {value}")


def format_warnings(warnings: Iterable[PolicyWarning]) -> str:
    """Format policy warnings, one per line."""
    return "\n".join(f"Warning: {warning.detail}" for warning in warnings)


def format_policy(policy: Policy) -> str:
    """Format the limits that a policy sets as a comma-separated list, or return "no limits"."""
    limits = {name: getattr(policy, name) for name in policy.__struct_fields__}
    message = ", ".join(_limit_text(name, value) for name, value in limits.items() if value)
    return message or "no limits"
