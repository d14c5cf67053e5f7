"""What a command that changes the cluster's nodes says after Ctrl-C: whether the change has happened, or may have."""

import sys
from collections.abc import Callable
from functools import wraps

import click

from deskraft.client.cli import context, terminal

_OUTCOME = "deskraft.outcome"
_UNCHANGED = "Nothing was changed."


def reported[**Arguments](command: Callable[Arguments, None]) -> Callable[Arguments, None]:
    """Make a command print its last `note` after Ctrl-C or a declined question, and exit with status 1."""

    @wraps(command)
    def run(*args: Arguments.args, **kwargs: Arguments.kwargs) -> None:
        try:
            command(*args, **kwargs)
        except KeyboardInterrupt, click.Abort:
            terminal.echo(f"\nAborted. {outcome()}", err=True)
            sys.exit(context.EXIT_REFUSED)

    return run


def note(sentence: str) -> None:
    """Record what is true if the command is interrupted from now on."""
    click.get_current_context().meta[_OUTCOME] = sentence


def outcome() -> str:
    """Return the last `note`."""
    return str(click.get_current_context().meta.get(_OUTCOME, _UNCHANGED))
