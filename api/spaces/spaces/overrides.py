"""Changes a group's or user's limits, and keeps one desk day from paying for several desks."""

from msgspec import UNSET
from msgspec.structs import replace

from deskraft.api.core.problems import body_error
from deskraft.api.spaces.spaces.schemas import OverrideBody, SpaceChangeBody
from deskraft.statemachine.spaces.spaces.model import GroupPolicy, Policy, SpaceRules
from deskraft.statemachine.spaces.spaces.overrides import (
    BITS,
    Override,
    merged,
    overrides_for,
    set_fields,
    stored_form,
)
from deskraft.statemachine.state import State
from deskraft.statemachine.versions import SINCE


def with_one_seat(state: State, body: SpaceChangeBody, before: SpaceRules, after: SpaceRules) -> SpaceRules:
    """Return a space's new rules, with one seat at a time for everyone whose desks begin to cost desk days.

    A group gets the limit as its own. A user's limits are no part of the space's rules, so they inherit it
    from the space.
    """
    if body.policy is not UNSET and body.policy.one_seat_at_a_time is not UNSET:
        return after
    if _lacks_one_seat(before.policy, after.policy, before, after):
        after = _limited(after)
    bodies = [] if body.group_policies is UNSET else body.group_policies
    decided = {each.group for each in bodies if _changes(each.policy).get("one_seat_at_a_time") is not None}
    entries = (
        entry if entry.group_id in decided else _group_with_one_seat(entry, before, after)
        for entry in after.group_policies
    )
    after = replace(after, group_policies=tuple(entries))
    limited = _limited(after)
    if after in (before, limited):
        return after
    for group_ids, own in _own_limits(state, after.space_id):
        old, new, cured = (
            merged(rules.policy, overrides_for(rules, group_ids, own)) for rules in (before, after, limited)
        )
        if cured.one_seat_at_a_time and _lacks_one_seat(old, new, before, after):
            return limited
    return after


def _limited(rules: SpaceRules) -> SpaceRules:
    return replace(rules, policy=replace(rules.policy, one_seat_at_a_time=True))


def _group_with_one_seat(entry: GroupPolicy, before: SpaceRules, after: SpaceRules) -> GroupPolicy:
    old = merged(before.policy, overrides_for(before, {entry.group_id}))
    if not _lacks_one_seat(old, merged(after.policy, [entry]), before, after):
        return entry
    return GroupPolicy(entry.group_id, *stored_form(set_fields(entry) | {"one_seat_at_a_time": True}))


def _own_limits(state: State, space_id: str) -> set[tuple[tuple[str, ...], Override]]:
    """Return the distinct pairs of a user's groups and own limits in a space."""
    return {
        (state.accounts.groups_of(limits.user_id), own)
        for limits in state.accounts.own_limits.values()
        for own in limits.policies
        if own.space_id == space_id
    }


def _lacks_one_seat(before: Policy, after: Policy, rules_before: SpaceRules, rules_after: SpaceRules) -> bool:
    """Return whether a change makes a desk cost a desk day while several desks are allowed at once.

    One desk day pays for all of a user's desks on its date.
    """
    if after.one_seat_at_a_time:
        return False
    begins_passes = after.passes_required and not before.passes_required
    return _charges_desk_days(after, rules_after) and (
        begins_passes or not _charges_desk_days(before, rules_before)
    )


def _charges_desk_days(policy: Policy, rules: SpaceRules) -> bool:
    is_charged = policy.passes_required or any(zone.passes_required for zone in rules.zones)
    return is_charged and not policy.desks_by_hour


def check_override(body: OverrideBody, pointer: str) -> None:
    """Raise `ApiError` if the body sets a limit that a group or user cannot have."""
    if body.one_seat_everywhere is True:
        raise body_error(f"{pointer}/one_seat_everywhere", "can only be set for the whole space")


def override_after(
    body: OverrideBody, stored: Override | None, base: Policy, rules: SpaceRules, version: int
) -> tuple[Policy, int]:
    """Return the `policy` and `inherited` of a group's or user's limits over `base` after a request.

    A cluster whose rules cannot inherit yet gets a copy of the inherited values.
    """
    changes = _changes(body)
    fields = (set_fields(stored) if stored else {}) | changes
    own_fields = {name: value for name, value in fields.items() if value is not None}
    before, after = [stored] if stored else [], [GroupPolicy("", *stored_form(own_fields))]
    bases = _possible_bases(base, rules)
    if version < SINCE["OwnPolicy.inherited"]:
        own_fields = {name: getattr(merged(base, after), name) for name in BITS}
        bases = [base]
    if changes.get("one_seat_at_a_time") is None and any(
        _lacks_one_seat(merged(policy, before), merged(policy, after), rules, rules) for policy in bases
    ):
        own_fields["one_seat_at_a_time"] = True
    return stored_form(own_fields)


def _possible_bases(base: Policy, rules: SpaceRules) -> list[Policy]:
    """Return the policies that limits can come to inherit from when a user joins or leaves a group.

    A user can leave all groups. Where desks cost hours, limits choose desk days only because other limits
    may require passes.
    """
    bases = [base, rules.policy]
    if rules.policy.desks_by_hour:
        bases.append(replace(rules.policy, passes_required=True))
    return bases


def _changes(body: OverrideBody) -> dict[str, int | None]:
    """Return the fields that a request names.

    None makes a field inherit, and so does the value that a read showed as inherited.
    """
    values = {name: value for name in BITS if (value := getattr(body, name)) is not UNSET}
    return {
        name: None if name in body.inherited and body.inherited[name] == value else value
        for name, value in values.items()
    }
