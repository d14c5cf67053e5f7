"""`deskraft space picture`: the background of a floor plan."""

from pathlib import Path

import click

from deskraft.client.cli import completion, context, input_files
from deskraft.client.cli.commands.spaces.consent import explain
lazy from deskraft.client._async_client import Client


@click.command()
@click.argument("space_id", metavar="SPACE", type=completion.SPACE)
@click.argument(
    "file", metavar="[FILE]", required=False, type=click.Path(exists=True, dir_okay=False, path_type=Path)
)
@click.option("--floor", default="", metavar="NAME", help="The floor. [default: the main one]")
@click.option(
    "--units",
    type=click.IntRange(1),
    help="The image's width on the plan, in the unit of the seats' coordinates.",
)
@click.option(
    "--save",
    metavar="FILE",
    type=click.Path(dir_okay=False, path_type=Path),
    help="Save the current image to FILE.",
)
@click.option("--remove", is_flag=True, help="Remove the image.")
@context.writing
def picture(
    space_id: str, file: Path | None, floor: str, units: int | None, save: Path | None, remove: bool
) -> None:
    """Set the background image of a floor plan.

    FILE is a PNG, JPEG or WebP of at most 4 MiB; the web app can shrink larger images and also accepts SVG. The image's upper
    left corner is at position 0 0.

    \b
    Examples:
      deskraft space picture hq plan.png --units 16
      deskraft space picture hq attic.webp --floor Attic --units 12
      deskraft space picture hq --save plan.png
      deskraft space picture hq --remove
    """
    if (file is not None) + (save is not None) + remove != 1 or (file is None) != (units is None):
        raise click.UsageError("give a FILE with its --units, or --save, or --remove")

    content = b"" if file is None else input_files.read_plan(file)

    async def work(client: Client) -> bytes:
        if save is not None:
            return await client.picture(space_id, floor)
        if units is None:
            await client.premises.remove_picture(space_id, floor=floor)
        else:
            await client.premises.set_picture(space_id, content, units=units, floor=floor)
        return b""

    image = context.run(work, explain)
    message = "The floor plan has no image." if remove else "The floor plan image is set."
    if save is not None:
        with context.saving(save):
            save.write_bytes(image)
        message = f"Written: {save}"
    context.show({"space_id": space_id, "floor": floor}, message)
