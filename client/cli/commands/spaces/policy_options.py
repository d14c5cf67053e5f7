"""Command-line options for booking limits, shared by the policies of a space, a group and a single user."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import Any, TypeVar

import click

from deskraft.client.models import Policy, PolicyWarning

Command = TypeVar("Command", bound=Callable[..., Any])

# An empty policy: the starting point for a user or group that has no limits of its own yet.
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
    """Add an option for each booking limit to a command. An omitted option has the value None."""
    for name, explanation in reversed(_NUMBERS.items()):
        command = click.option(f"--{name}", type=click.IntRange(0), help=explanation)(command)
    command = click.option(
        "--desks-by-hour/--desks-by-day",
        default=None,
        help="Where passes are required, a desk costs desk hours, or a desk day.",
    )(command)
    command = click.option("--passes-required/--no-passes", default=None, help="Bookings spend passes.")(
        command
    )
    return click.option(
        "--one-seat-at-a-time/--many-seats-at-a-time",
        default=None,
        help="Forbid or allow overlapping bookings by one person.",
    )(command)


def format_warnings(warnings: Iterable[PolicyWarning]) -> str:
    """Format policy warnings, one per line."""
    return "\n".join(f"Warning: {warning.detail}" for warning in warnings)


def format_policy(policy: Policy) -> str:
    """Format the limits that a policy sets as a comma-separated list, or return "no limits"."""
    limits = {name: getattr(policy, name) for name in policy.__struct_fields__}
    message = ", ".join(
        name.replace("_", " ") + ("" if value is True else f" {value}")
        for name, value in limits.items()
        if value
    )
    return message or "no limits"
