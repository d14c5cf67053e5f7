"""Validates zones' rules, and moves them to a new name in the log entry that renames the seats."""

from itertools import pairwise
from operator import attrgetter

from msgspec.structs import replace

from deskraft.statemachine.limits import MAX_CELL, MAX_GROUPS, MAX_TEXT_CHARS, MAX_ZONES
from deskraft.statemachine.spaces.spaces.model import SpaceRules, ZoneRenaming, ZoneRules
from deskraft.statemachine.store.tables import Tables


def are_zones_valid(zones: tuple[ZoneRules, ...]) -> bool:
    """Return whether the rules are well formed, sorted by name and within the limits."""
    return (
        len(zones) <= MAX_ZONES
        and all(map(_is_zone_valid, zones))
        and all(earlier.zone < later.zone for earlier, later in pairwise(zones))
    )


def _is_zone_valid(zone: ZoneRules) -> bool:
    return (
        0 < len(zone.zone) <= MAX_TEXT_CHARS
        and bool(zone.groups or zone.approval_minutes or zone.passes_required)
        and len(zone.groups) <= MAX_GROUPS
        and list(zone.groups) == sorted(set(zone.groups))
        and 0 <= zone.release_minutes <= MAX_CELL
        and 0 <= zone.approval_minutes <= MAX_CELL
    )


def is_renaming_valid(tables: Tables, rules: SpaceRules, renaming: ZoneRenaming | None) -> bool:
    """Return whether the renaming leaves valid rules, which name only existing groups."""
    if renaming is None:
        return True
    if len(renaming.inherited) > MAX_ZONES or len(renaming.emptied) > MAX_ZONES:
        return False
    zones = renamed(rules, renaming).zones
    tables.meter.charge(sum(2 + len(zone.groups) // 4 for zone in zones))
    return are_zones_valid(zones) and all(
        tables.accounts.groups.keys() >= set(zone.groups) for zone in renaming.inherited
    )


def renamed(rules: SpaceRules, renaming: ZoneRenaming | None) -> SpaceRules:
    """Return a space's rules after the renaming."""
    if renaming is None:
        return rules
    emptied = set(renaming.emptied)
    staying = (zone for zone in rules.zones if zone.zone not in emptied)
    return replace(rules, zones=tuple(sorted((*staying, *renaming.inherited), key=attrgetter("zone"))))
