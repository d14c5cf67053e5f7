"""`deskraft space zone`: the rules of one zone."""

import click

from deskraft.client.cli import completion, context
from deskraft.client.cli.commands.spaces.consent import explain, show_change
from deskraft.client.cli.commands.spaces.write_back import Json, revise_space, without_unset
from deskraft.client.models import ZoneRules
from deskraft.wire.names import Spellings

_RESTRICTIONS = ("groups", "approval_minutes", "passes_required")


@click.command()
@click.argument("space_id", metavar="SPACE", type=completion.SPACE)
@click.argument("name", metavar="ZONE")
@click.option(
    "--group",
    "groups",
    multiple=True,
    type=completion.GROUP,
    help="Reserve the zone for this group; can be repeated.",
)
@click.option("--no-groups", is_flag=True, help="End the reservation, and keep the other rules.")
@click.option(
    "--release-minutes",
    type=click.IntRange(0),
    help="How long before a booking's start the zone opens to all users; 0: never.",
)
@click.option(
    "--hidden/--visible", default=None, help="Hide the zone's seats from people who may not book there."
)
@click.option(
    "--approval-minutes",
    type=click.IntRange(0),
    help="Require staff to approve bookings in the zone within this time; 0: as in the space.",
)
@click.option("--passes-required/--no-passes", default=None, help="Bookings in the zone spend passes.")
@click.option("--everybody", is_flag=True, help="Remove all rules of the zone.")
@context.writing
def zone(
    space_id: str, name: str, groups: tuple[str, ...], no_groups: bool, everybody: bool, **options: int | None
) -> None:
    """Set who may book in a zone, and whether staff approve it.

    Omitted options are unchanged. Accepted bookings are kept, and those of people outside the groups are
    listed. The space's staff and administrators can always book in the zone.

    \b
    Examples:
      deskraft space zone hq attic --group founders --release-minutes 1440
      deskraft space zone hq rooms --approval-minutes 1440
      deskraft space zone hq attic --everybody
    """
    changes: Json = {option: value for option, value in options.items() if value is not None}
    if groups and no_groups:
        raise click.UsageError("give --group or --no-groups, not both")
    if groups or no_groups:
        changes["groups"] = list(groups)
    if everybody == bool(changes):
        raise click.UsageError(
            "give --group, --approval-minutes or --passes-required, or remove all rules with --everybody"
        )
    rule: Json = {}

    def change(space: Json) -> Json:
        nonlocal rule
        stored = space["zone_rules"]
        rules = {
            each["zone"]: each | {"groups": [group["id"] for group in each["groups"]]} for each in stored
        }
        zone_name = Spellings.of_zones(space["zones"], list(rules)).of(name)
        before = rules.pop(
            zone_name, {"zone": zone_name, "groups": [], "release_minutes": 0, "hidden": False}
        )
        rule = {"zone": zone_name} if everybody else before | changes
        if any(map(rule.get, _RESTRICTIONS)):
            rules[zone_name] = rule
        elif any(changes.values()):
            raise click.UsageError("--hidden and --release-minutes are for a reserved zone: give --group too")
        entries = [without_unset(each, "approval_minutes", "passes_required") for each in rules.values()]
        return {"zone_rules": entries}

    revised = context.run(lambda client: revise_space(client, space_id, change), explain)
    audience = f"for {', '.join(rule['groups'])}" if rule.get("groups") else "for all users"
    conditions = ", and staff approves bookings there" if rule.get("approval_minutes") else ""
    conditions += ", with a pass" if rule.get("passes_required") else ""
    show_change(revised, f"{rule['zone']} in {space_id} is {audience}{conditions}.")


def format_zone(rules: ZoneRules) -> str:
    """Format a zone's name and rules as one line."""
    audience = ", ".join(group.name for group in rules.groups) or "everybody"
    approved = f", approved by staff within {rules.approval_minutes} min" if rules.approval_minutes else ""
    approved += ", with a pass" if rules.passes_required else ""
    released = f", for all users {rules.release_minutes} min before" if rules.release_minutes else ""
    return f"{rules.zone}: for {audience}{released}{', hidden' if rules.hidden else ''}{approved}"
