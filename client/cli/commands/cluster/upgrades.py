"""`deskraft cluster upgrade`: show or hold the cluster's version."""

import click

from deskraft.client.cli import context, render
from deskraft.client.cli.commands.cluster.members import explain
from deskraft.client.models import Cluster


@click.command()
@click.argument("_what", metavar="[status]", type=click.Choice(["status"]), required=False)
@click.option(
    "--hold/--release",
    "held",
    default=None,
    help="Hold the cluster at its current version, or allow upgrades again.",
)
@context.writing
def upgrade(_what: str | None, held: bool | None) -> None:
    """Show or hold the cluster's rules version.

    The version rises automatically when every node supports the next one; after that, older releases cannot start. Hold the
    version for as long as you may want to roll back.

    \b
    Examples:
      deskraft cluster upgrade status
      deskraft cluster upgrade --hold
    """
    if held is not None:
        hold = context.run(lambda client: client.hold_upgrades(held), explain)
        context.show(hold, f"Version {hold.version} is {'held' if hold.held else 'no longer held'}.")
        return
    cluster: Cluster = context.run(lambda client: client.cluster())
    members = [
        {"id": member.id, "program": member.program, "versions": member.versions}
        for member in cluster.members
    ]
    waits_for = cluster.next_version_waits_for
    result = {
        "version": cluster.version,
        "held": cluster.upgrades_held,
        "waits_for": waits_for,
        "members": members,
    }
    context.show(result, *render.versions(cluster))
