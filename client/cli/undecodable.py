"""Refuses arguments, variables and typed text that are not UTF-8.

Python keeps such bytes as lone surrogates. Most encoders raise an error for them, but a URL would silently
lose them. A file's name may have any bytes.
"""

import os
import re
from collections.abc import Iterator
from contextlib import contextmanager

import click

from deskraft.client.cli import context

_SURROGATE = re.compile(r"[\ud800-\udfff]")
_REMEDY = (
    "Type it again, in a terminal that is set to UTF-8. If you erased a letter in it, first run: stty iutf8"
)


def refuse_arguments(command: click.Command | None, args: list[str]) -> None:
    """Exit if an argument of the command, or of its subcommand, is neither UTF-8 nor a file's name."""
    if command is None or not _SURROGATE.search("".join(args)):
        return
    ctx = click.Context(command, resilient_parsing=True, **command.context_settings)
    values, rest, _ = command.make_parser(ctx).parse_args(list(args))
    for parameter in command.params:
        value = values.get(parameter.name or "")
        texts = map(str, value if isinstance(value, list | tuple) else [value])
        is_bad = any(_SURROGATE.search(text) and not os.path.exists(text) for text in texts)
        if is_bad and not isinstance(parameter.type, click.Path):
            context.fail(f"the value of {parameter.get_error_hint(ctx)} is not UTF-8. {_REMEDY}")
    if rest and isinstance(command, click.Group):
        refuse_arguments(command.get_command(ctx, rest[0]), rest[1:])


@contextmanager
def refusing_input() -> Iterator[None]:
    """Turn the block's failure to decode or encode text that is not UTF-8 into a one-line error."""
    variables = dict(os.environ)  # A node removes its password from the environment.
    try:
        yield
    except UnicodeDecodeError as error:
        context.fail(f"the input is not {error.encoding.upper()}. {_REMEDY}")
    except UnicodeEncodeError as error:
        if not _SURROGATE.search(error.object):
            raise
        for name, value in variables.items():
            if _SURROGATE.search(value) and value in error.object:
                context.fail(f"the variable {name} is not UTF-8. Set it again, in that encoding")
        context.fail(f"the input is not UTF-8. {_REMEDY}")
