"""`deskraft organisation`: the name and logo that emails and pages show."""

from pathlib import Path

import click

from deskraft.client.cli import context, hints, input_files
lazy from deskraft.client._async_client import Client
lazy from deskraft.wire.cluster import SettingsView


@click.command()
@click.argument("name", required=False)
@click.option(
    "--logo",
    metavar="FILE",
    type=click.Path(exists=True, dir_okay=False, path_type=Path),
    help="A PNG or JPEG of at most 192 KiB.",
)
@click.option("--no-logo", is_flag=True, help="Remove the logo.")
@click.option(
    "--logo-has-name/--logo-lacks-name",
    default=None,
    help="Whether the logo is shown in place of the name. By default, a wide logo is.",
)
@context.writing
def organisation(name: str | None, logo: Path | None, no_logo: bool, logo_has_name: bool | None) -> None:
    """Show or set the name and logo in emails and on the page.

    Without a name of its own, the organisation has the name of its first space.

    \b
    Example:
      deskraft organisation "Kanal Hub"
    """
    content = None if logo is None else input_files.read_logo(logo)
    if logo is not None and (no_logo or not content):
        raise click.UsageError("give --logo with an image, or --no-logo")
    changes_logo = no_logo or logo is not None or logo_has_name is not None

    async def work(client: Client) -> SettingsView:
        if name is None and not changes_logo:
            return await client.settings()
        return await client.set_organisation(
            name, logo=b"" if no_logo else content, logo_has_name=logo_has_name
        )

    settings = context.run(work, explain=hints.advise)
    shown = "with" if settings.logo_path else "without"
    context.show(settings, f"Emails and pages show {settings.shown_name}, {shown} a logo.")
