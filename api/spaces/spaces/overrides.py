"""Applies a request's changes to the limits of a group or user, and keeps one desk day from paying for several desks."""

from __future__ import annotations

from msgspec import UNSET

from deskraft.api.core.problems import ApiError
from deskraft.api.spaces.spaces.schemas import OverrideBody
from deskraft.statemachine.spaces.spaces.model import GroupPolicy, Policy, SpaceRules
from deskraft.statemachine.spaces.spaces.overrides import BITS, Override, merged, set_fields, stored_form
from deskraft.statemachine.versions import SINCE


def begins_desk_days(
    before: Policy, after: Policy, rules_before: SpaceRules, rules_after: SpaceRules
) -> bool:
    """Return whether a change makes a desk cost a desk day. One desk day pays for all of a user's desks on its date."""
    begins_passes = after.passes_required and not before.passes_required
    return _charges_desk_days(after, rules_after) and (
        begins_passes or not _charges_desk_days(before, rules_before)
    )


def _charges_desk_days(policy: Policy, rules: SpaceRules) -> bool:
    is_charged = policy.passes_required or any(zone.passes_required for zone in rules.zones)
    return is_charged and not policy.desks_by_hour


def override_after(
    body: OverrideBody, stored: Override | None, base: Policy, rules: SpaceRules, version: int, pointer: str
) -> tuple[Policy, int]:
    """Return the `policy` and `inherited` of a group's or user's limits over `base` after a request. Raises `ApiError`.

    A cluster whose rules cannot inherit yet gets a copy of the inherited values.
    """
    if body.one_seat_everywhere is True:
        detail = "can only be set for the whole space"
        raise ApiError("invalid-body", errors=[(f"{pointer}/one_seat_everywhere", detail)])
    changes = _changes(body)
    fields = (set_fields(stored) if stored else {}) | changes
    own_fields = {name: value for name, value in fields.items() if value is not None}
    before = merged(base, [stored] if stored else [])
    after = merged(base, [GroupPolicy("", *stored_form(own_fields))])
    if version < SINCE["OwnPolicy.inherited"]:
        own_fields = {name: getattr(after, name) for name in BITS}
    is_open = changes.get("one_seat_at_a_time") is None and not after.one_seat_at_a_time
    if is_open and begins_desk_days(before, after, rules, rules):
        own_fields["one_seat_at_a_time"] = True
    return stored_form(own_fields)


def _changes(body: OverrideBody) -> dict[str, int | None]:
    """Return the fields that a request names. None makes a field inherit, and so does the value that a read showed as inherited."""
    values = {name: value for name in BITS if (value := getattr(body, name)) is not UNSET}
    return {
        name: None if name in body.inherited and body.inherited[name] == value else value
        for name, value in values.items()
    }
