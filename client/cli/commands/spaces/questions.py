"""`deskraft space question`: an owner's own questions on each booking."""

from typing import Any

import click

from deskraft.client.cli import completion, context, repeats
from deskraft.client.cli.commands.spaces.consent import explain, show_change
from deskraft.client.cli.commands.spaces.write_back import Json, revise_list, without_unset
from deskraft.client.models import Question
from deskraft.wire.spaces import ASKED_FOR


@click.command()
@click.argument("space_id", metavar="SPACE", type=completion.SPACE)
@click.argument("name", metavar="[NAME]", required=False)
@click.option("--hint", metavar="TEXT", help="A line that explains the question.")
@click.option(
    "--option",
    "options",
    metavar="TEXT",
    multiple=True,
    help="A possible answer. One makes a tick box, and several make a list.",
)
@click.option("--text", "takes_text", is_flag=True, help="Remove the options, so that any text fits.")
@click.option("--required/--optional", default=None, help="Whether the page insists on an answer.")
@click.option("--asked-for", type=click.Choice(ASKED_FOR), help="The bookings that get the question.")
@click.option("--rename", metavar="NAME", help="A new name. Stored answers keep the old one.")
@click.option("--remove", is_flag=True, help="Remove the question. Stored answers stay.")
@context.writing
def question(
    space_id: str,
    name: str | None,
    hint: str | None,
    options: tuple[str, ...],
    takes_text: bool,
    required: bool | None,
    asked_for: str | None,
    rename: str | None,
    remove: bool,
) -> None:
    """Add, change or list the questions on each booking.

    A new question is optional, takes any text, and is asked for desks and rooms. Omitted options of an
    existing question are unchanged. Without NAME, anyone can list the questions.

    \b
    Examples:
      deskraft space question hq Plate --hint "If you come by car" --asked-for desks
      deskraft space question hq "Cost centre" --option Sales --option "R&D" --required
      deskraft space question hq Plate --remove
      deskraft space question hq
    """
    if options and takes_text:
        raise click.UsageError("--text cannot be combined with --option")
    changes: dict[str, Any] = {"name": rename, "hint": hint, "required": required, "asked_for": asked_for}
    changes = without_unset(changes | {"options": options if options or takes_text else None})
    if remove and changes:
        raise click.UsageError("--remove cannot be combined with a change")
    if name is None:
        if remove or changes:
            raise click.UsageError("give the question's NAME")
        questions = context.run(lambda client: client.space(space_id), explain).questions
        lines = [format_question(listed) for listed in questions]
        context.show({"items": questions}, *(lines or [f"{space_id} asks no questions."]))
        return
    if remove:
        repeats.note_removal()
    key = name.strip().casefold()

    def change(stored: list[Json]) -> list[Json]:
        by_key = {entry["name"].casefold(): entry for entry in stored}
        if key not in by_key and (remove or rename is not None):
            repeats.note_unknown_name()
            names = ", ".join(entry["name"] for entry in stored) or "none"
            raise click.ClickException(f"{space_id} has no question {name}; its questions are: {names}")
        if remove:
            by_key.pop(key, None)
        else:
            by_key[key] = by_key.get(key, {"name": name}) | changes
        return list(by_key.values())

    revised = context.run(lambda client: revise_list(client, space_id, "questions", change), explain)
    show_change(revised, f"{space_id} {'no longer asks' if remove else 'asks'}: {rename or name}")


def format_question(shown: Question) -> str:
    """Describe a question in one line, with the answers that fit."""
    kinds = {0: "any text", 1: f"a tick box: {''.join(shown.options)}"}
    facts = [
        kinds.get(len(shown.options), f"one of: {', '.join(shown.options)}"),
        "required" if shown.required else "optional",
        f"for {shown.asked_for.replace('-', ' ')}",
    ]
    return f"{shown.name} ({'; '.join(facts)}) {shown.hint}".rstrip()
