"""The `deskraft note` command, which sets a booking's note, subject or answers."""

from functools import partial

import click

from deskraft.client.cli import completion, context, hints
from deskraft.client.cli.answers import Answers, answer_lines, answer_option


@click.command()
@click.argument("booking_id", metavar="BOOKING", type=completion.BOOKING)
@click.argument("text", required=False)
@click.option(
    "--subject", is_flag=True, help="Set the booking's title instead, which only you and attendees see."
)
@answer_option
@context.writing
def note(booking_id: str, text: str | None, subject: bool, answers: Answers) -> None:
    """Change the note on a booking, its subject or its answers.

    The booking's owner and the staff of the space see the note. Without TEXT or --answer it is removed.
    An empty answer, as in --answer Plate=, removes that answer.

    \b
    Examples:
      deskraft note 019ab0c2-7f3e-7d55-9c1e-0d1f2a3b4c5d "comes at noon"
      deskraft note 019ab0c2-7f3e-7d55-9c1e-0d1f2a3b4c5d --subject "Interview"
      deskraft note 019ab0c2-7f3e-7d55-9c1e-0d1f2a3b4c5d --answer "Plate=B 123"
      deskraft note 019ab0c2-7f3e-7d55-9c1e-0d1f2a3b4c5d
    """
    field = "subject" if subject else "note"
    texts: dict[str, str] = {}
    lines: list[str] = []
    if text is not None or subject or answers is None:
        texts[field] = text or ""
        lines.append(f"{field.capitalize()}: {text}" if text else f"The {field} is removed.")
    explain = partial(hints.advise, booking=booking_id)
    booking = context.run(lambda client: client.write_note(booking_id, answers=answers, **texts), explain)
    if answers is not None:
        lines += answer_lines(booking.answers) or ["The booking has no answers."]
    context.show(booking, *lines)
