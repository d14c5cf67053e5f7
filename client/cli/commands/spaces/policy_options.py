"""Command-line options for booking limits, shared by the policies of a space, a group and a single user."""

from collections.abc import Callable, Iterable, Mapping
from typing import Any

import click

from deskraft.client.cli import context
from deskraft.client.models import Override, Policy, PolicyWarning
from deskraft.wire.policies import LIMIT_TRAITS, Switch

_OF_ANY_POLICY = [name for name, traits in LIMIT_TRAITS.items() if not traits.is_for_space_only]


def _option(name: str) -> Callable[[Any], Any]:
    traits = LIMIT_TRAITS[name]
    flag = f"--{name.replace('_', '-')}"
    if isinstance(traits.control, Switch):
        return click.option(f"{flag}/--{traits.control.off}", default=None, help=traits.help)
    return click.option(flag, type=click.IntRange(0), help=traits.help)


# Adds an option for each limit that every policy can set. An omitted option has the value None.
limit_options = context.stacked(*map(_option, _OF_ANY_POLICY))
space_limit_options = context.stacked(*map(_option, LIMIT_TRAITS))


inherit_option = click.option(
    "--inherit",
    multiple=True,
    type=click.Choice([name.replace("_", "-") for name in _OF_ANY_POLICY]),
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
    names = [name for name in Policy.__struct_fields__ if name in _OF_ANY_POLICY]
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
