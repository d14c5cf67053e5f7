"""The option `--answer NAME=TEXT`, which answers a space's own questions on a booking."""

import re
from collections.abc import Mapping

import click

lazy from deskraft.operating_system import shell_word

Answers = dict[str, str] | None

_SEPARATOR = re.compile(r"(?<!\\)=")  # A question's name writes its own equals sign as `\=`.


def _parse(_context: click.Context, _option: click.Parameter, values: tuple[str, ...]) -> Answers:
    """Return None if the option is absent, so that no required question binds the request."""
    answers: dict[str, str] = {}
    for value in values:
        written_name, *text = _SEPARATOR.split(value, maxsplit=1)
        name = written_name.replace("\\=", "=").strip()
        if not (name and text):
            raise click.BadParameter(f"{value!r} is not NAME=TEXT, such as 'Plate=B 123'")
        if name in answers:
            raise click.BadParameter(f"{name!r} is answered twice")
        answers[name] = text[0]
    return answers or None


answer_option = click.option(
    "--answer",
    "answers",
    metavar="NAME=TEXT",
    multiple=True,
    callback=_parse,
    help="Answer one of the space's questions; can be repeated. They are in: deskraft space question SPACE",
)


def as_options(answers: Answers) -> str:
    """Return the options that give these answers in a suggested command, each after a space."""
    words = (name.replace("=", "\\=") + f"={text}" for name, text in (answers or {}).items())
    return "".join(f" --answer {shell_word(word)}" for word in words)


def answer_lines(answers: Mapping[str, str]) -> list[str]:
    return [f"{name}: {text}" for name, text in answers.items()]
