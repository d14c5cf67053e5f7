"""`deskraft mail-text …`: custom mail templates."""

import click

from deskraft.client.cli import completion, context, hints, render
lazy from deskraft.client._async_client import Client
lazy from deskraft.client.models import MailPreview

KINDS = (
    "confirmed",
    "requested",
    "approved",
    "declined",
    "moved",
    "cancelled",
    "released",
    "affected",
    "promoted",
    "reminder",
)

_SPACE = completion.space_option(help="Only for bookings in this space. [default: all spaces]")


_text = context.stacked(
    click.argument("language", type=click.Choice(["en", "ru"])),
    click.argument("kind", type=click.Choice(KINDS)),
    _SPACE,
    click.option("--subject", help="The subject of the email; '' for the default."),
    click.option("--opening", help="The first sentences of the email; '' for the default."),
)


@click.group(name="mail-text")
@context.everywhere
def mail_text() -> None:
    """Customise the emails about bookings.

    For administrators. The placeholders {seat}, {space}, {when} and {reason} are filled in, and {usual} inserts the default text.

    \b
    Examples:
      deskraft mail-text list
      deskraft mail-text set en confirmed --opening "{usual} The door code is 4711."
    """


@mail_text.command("list")
@_SPACE
@context.everywhere
def list_texts(space_id: str | None) -> None:
    """List each email's subject and opening text.

    \b
    Example:
      deskraft mail-text list --space hq
    """
    templates = context.run(lambda client: client.mail_texts(space_id), hints.advise)
    table = render.table("Language", "Email", "Subject", "Opening", "")
    for template in templates:
        custom_mark = "own" if template.subject or template.opening else ""
        subject = template.subject or template.inherited_subject or template.usual_subject
        opening = template.opening or template.inherited_opening or template.usual_opening
        table.add_row(template.language, template.kind, subject, opening, custom_mark)
    context.show({"items": templates}, table)


@mail_text.command("set")
@_text
@context.writing
def set_text(
    language: str, kind: str, space_id: str | None, subject: str | None, opening: str | None
) -> None:
    """Set the text of an email, or restore the default.

    An omitted option is unchanged. Without both, the default text returns.

    \b
    Examples:
      deskraft mail-text set en confirmed --opening "{usual} The door code is 4711."
      deskraft mail-text set en confirmed
    """

    async def work(client: Client) -> bool:
        texts = await _edited(client, language, kind, space_id, subject, opening)
        await client.set_mail_text(language, kind, subject=texts[0], opening=texts[1], space_id=space_id)
        return any(texts)

    is_custom = context.run(work, hints.advise)
    context.show(
        {"language": language, "kind": kind}, "Saved." if is_custom else "Restored the default text."
    )


async def _edited(
    client: Client, language: str, kind: str, space_id: str | None, subject: str | None, opening: str | None
) -> tuple[str, str]:
    """Return the subject and the opening. If only one is given, the other is the stored one."""
    if (subject is None) == (opening is None):
        return subject or "", opening or ""
    templates = await client.mail_texts(space_id)
    stored = next(
        template for template in templates if (template.language, template.kind) == (language, kind)
    )
    return stored.subject if subject is None else subject, stored.opening if opening is None else opening


@mail_text.command()
@_text
@context.everywhere
def preview(language: str, kind: str, space_id: str | None, subject: str | None, opening: str | None) -> None:
    """Preview an email with this text, without saving it.

    \b
    Example:
      deskraft mail-text preview en reminder --opening "See you soon at {space}!"
    """

    async def work(client: Client) -> MailPreview:
        texts = await _edited(client, language, kind, space_id, subject, opening)
        return await client.preview_mail_text(
            language, kind, subject=texts[0], opening=texts[1], space_id=space_id
        )

    mail = context.run(work, hints.advise)
    context.show(mail, mail.subject, "", mail.text)
