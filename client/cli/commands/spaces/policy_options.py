"""The limits of a policy as options: of a space, of a group there, and of one person."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import Any, TypeVar

import click

from deskraft.client.models import Policy, PolicyWarning

Command = TypeVar("Command", bound=Callable[..., Any])

# What others have instead of limits of their own.
NO_LIMITS = Policy(
    horizon_days=None,
    longest_minutes=None,
    live_bookings=None,
    daily_bookings=None,
    one_seat_at_a_time=False,
    cancel_cutoff_minutes=None,
)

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


def limit_options(command: Command) -> Command:
    """Gives a command an option for each limit, which is None when it is not given."""
    for name, explanation in reversed(_NUMBERS.items()):
        command = click.option(f"--{name}", type=click.IntRange(0), help=explanation)(command)
    command = click.option(
        "--passes-required/--no-passes", default=None, help="Bookings spend desk days or room hours."
    )(command)
    return click.option(
        "--one-seat-at-a-time/--many-seats-at-a-time",
        default=None,
        help="Forbid or allow overlapping bookings by one person.",
    )(command)


def format_warnings(warnings: Iterable[PolicyWarning]) -> str:
    """One line for each warning."""
    return "\n".join(f"Warning: {warning.detail}" for warning in warnings)


def format_policy(policy: Policy) -> str:
    """The limits that there are."""
    limits = {name: getattr(policy, name) for name in policy.__struct_fields__}
    message = ", ".join(
        name.replace("_", " ") + ("" if value is True else f" {value}")
        for name, value in limits.items()
        if value
    )
    return message or "no limits"
