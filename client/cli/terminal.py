"""Terminal output that never lets user-supplied text act as control sequences.

Names, labels and reasons come from other users. If printed raw, an escape sequence could recolour, move or hide the surrounding
text, and a bidirectional override could make one name look like another (Unicode Technical Report 36, 2.5). Both are printed as
visible escapes.
"""

import codecs
import os
import re
import sys
from collections.abc import Iterable
lazy import json

import click
lazy from rich.console import Console, ConsoleOptions, RenderableType
lazy from rich.segment import Segment

PIPE_COLUMNS = 200  # The width used for a pipe, where the default of 80 columns would truncate tables.

_INVISIBLE = re.compile(r"[\x00-\x08\x0b-\x1f\x7f-\x9f\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069]")
_NOT_ASCII = re.compile(r"[^\x00-\x7f]")


def printable(text: str) -> str:
    """Escape control characters and bidirectional overrides, except newlines and tabs. JSON text still decodes to the same value."""
    return _INVISIBLE.sub(lambda found: f"\\u{ord(found[0]):04x}", text)


def echo(text: str = "", *, err: bool = False) -> None:
    """Print a line that may contain user-supplied text, with control characters escaped."""
    click.echo(printable(text), err=err)


def echo_json(text: str) -> None:
    """Print a JSON document, in ASCII unless standard output is UTF-8.

    A pipe on Windows has a code page. JSON parsers read neither its letters nor the escapes of `tolerate_encoding`.
    """
    if codecs.lookup(sys.stdout.encoding or "utf-8").name != "utf-8":
        text = _NOT_ASCII.sub(lambda character: json.dumps(character[0]).strip('"'), text)
    echo(text)


def tolerate_encoding() -> None:
    """Make stdout and stderr print an escape for a character that they cannot encode, instead of raising an error."""
    for stream in (sys.stdout, sys.stderr):
        # Streams substituted by tests have no `reconfigure`.
        reconfigure = getattr(stream, "reconfigure", None)
        if reconfigure is not None:
            reconfigure(errors="backslashreplace")


def console() -> Console:
    """Create a console for the current standard output. It is not cached, because tests and pipes replace the stream."""

    class EscapingConsole(Console):
        """Escapes control characters in all rendered text. Markup is disabled below, so `[/x]` prints literally."""

        def render(
            self, renderable: RenderableType, options: ConsoleOptions | None = None
        ) -> Iterable[Segment]:
            for segment in super().render(renderable, options):
                yield segment if segment.control else segment._replace(text=printable(segment.text))

    plain = bool(os.environ.get("NO_COLOR"))
    probe = EscapingConsole(highlight=False, emoji=False, markup=False)
    columns = None if probe.is_terminal or "COLUMNS" in os.environ else PIPE_COLUMNS
    return EscapingConsole(
        highlight=False, emoji=False, markup=False, width=columns, color_system=None if plain else "auto"
    )
