"""The `deskraft note` command, which sets a booking's note or subject."""

from functools import partial

import click

from deskraft.client.cli import completion, context, hints


@click.command()
@click.argument("booking_id", metavar="BOOKING", type=completion.BOOKING)
@click.argument("text", default="")
@click.option(
    "--subject", is_flag=True, help="Set the booking's title instead, which only you and attendees see."
)
@context.writing
def note(booking_id: str, text: str, subject: bool) -> None:
    """Change the note on a booking, or its subject.

    The booking's owner and the staff of the space see the note. Without TEXT it is removed.

    \b
    Examples:
      deskraft note 019ab0c2-7f3e-7d55-9c1e-0d1f2a3b4c5d "comes at noon"
      deskraft note 019ab0c2-7f3e-7d55-9c1e-0d1f2a3b4c5d --subject "Interview"
      deskraft note 019ab0c2-7f3e-7d55-9c1e-0d1f2a3b4c5d
    """
    field = "subject" if subject else "note"
    explain = partial(hints.advise, booking=booking_id)
    booking = context.run(lambda client: client.write_note(booking_id, **{field: text}), explain)
    context.show(booking, f"{field.capitalize()}: {text}" if text else f"The {field} is removed.")
