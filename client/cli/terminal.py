"""Terminal output that never lets user-supplied text act as control sequences.

Names, labels and reasons come from others. Printed as they are, an escape sequence in one could colour, move or hide what stands around
it, and a bidirectional override could make one name look like another (Unicode Technical Report 36, 2.5). Both are shown instead of obeyed.
"""

from __future__ import annotations

import os
import re
import sys
from collections.abc import Iterable

import click
from rich.console import Console, ConsoleOptions, RenderableType
from rich.segment import Segment

PIPE_COLUMNS = 200  # a pipe has no width; 80 columns would truncate tables

_INVISIBLE = re.compile(r"[\x00-\x08\x0b-\x1f\x7f-\x9f\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069]")


def printable(text: str) -> str:
    """The text with control characters and bidirectional overrides as escapes; lines and tabs stay. JSON stays equal JSON."""
    return _INVISIBLE.sub(lambda found: f"\\u{ord(found[0]):04x}", text)


def echo(text: str = "", *, err: bool = False) -> None:
    """Print a line that may hold what people have typed."""
    click.echo(printable(text), err=err)


def tolerate_encoding() -> None:
    """Let a terminal that cannot show a character show its escape, instead of ending the command in a traceback."""
    for stream in (sys.stdout, sys.stderr):
        reconfigure = getattr(stream, "reconfigure", None)  # a test's stream has none
        if reconfigure is not None:
            reconfigure(errors="backslashreplace")


class _Console(Console):
    """Texts are no markup: a name such as `[/x]` is printed as it is."""

    def render(self, renderable: RenderableType, options: ConsoleOptions | None = None) -> Iterable[Segment]:
        for segment in super().render(renderable, options):
            yield segment if segment.control else segment._replace(text=printable(segment.text))


def console() -> Console:
    """A console on the current standard output; not cached, since tests and pipes replace the stream."""
    plain = bool(os.environ.get("NO_COLOR"))
    made = _Console(highlight=False, emoji=False, markup=False)
    columns = None if made.is_terminal or "COLUMNS" in os.environ else PIPE_COLUMNS
    return _Console(
        highlight=False, emoji=False, markup=False, width=columns, color_system=None if plain else "auto"
    )
