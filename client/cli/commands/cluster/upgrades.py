"""`deskraft cluster upgrade`: show or hold the cluster's version."""

from __future__ import annotations

import click

from deskraft.client.cli import context, render
from deskraft.client.cli.commands.cluster.members import explain
from deskraft.client.models import Cluster


@click.command()
@click.argument("_what", metavar="[status]", type=click.Choice(["status"]), required=False)
@click.option(
    "--hold/--release", "held", default=None, help="Keep the version as it is, or let it rise again."
)
@context.writing
def upgrade(_what: str | None, held: bool | None) -> None:
    """Show or hold the cluster's rules version.

    The version rises automatically when every member supports the next one; after that, older releases cannot
    start. Hold it for as long as you may want to roll back.

    \b
    Examples:
      deskraft cluster upgrade status
      deskraft cluster upgrade --hold
    """
    if held is not None:
        done = context.run(lambda client: client.hold_upgrades(held), explain)
        context.show(done, f"Version {done.version} is {'held' if done.held else 'no longer held'}.")
        return
    seen: Cluster = context.run(lambda client: client.cluster())
    members = [{"id": one.id, "program": one.program, "versions": one.versions} for one in seen.members]
    waits_for = seen.next_version_waits_for
    answer = {"version": seen.version, "held": seen.upgrades_held, "waits_for": waits_for, "members": members}
    context.show(answer, *render.versions(seen))
