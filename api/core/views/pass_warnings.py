"""Warnings about rules under which users book without passes, pay in another unit, or hold several desks for one pass.

A group's or user's limits replace the space's policy, including `passes_required`. Flat rates are set up this way, but it is
also easy to do by accident. So the response to every change of these rules lists the users and groups that it exempts.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from itertools import chain, islice

from deskraft.api.core.views.people import person_view
from deskraft.statemachine.accounts.users.model import User
from deskraft.statemachine.booking import policies
from deskraft.statemachine.spaces.spaces.model import Policy, SpaceRules
from deskraft.statemachine.state import State
from deskraft.wire.groups import GroupNameView
from deskraft.wire.spaces import PolicyWarningView

MAX_WARNINGS = 200  # Pass warnings per response.

Warnings = list[PolicyWarningView]

_SEVERAL_SEATS = (
    "can hold several desks at once in {}, all for one desk day. To prevent that, set one_seat_at_a_time."
)
_BY_DAY = "lack the desks_by_hour of {}, so a desk that needs a pass costs a desk day. To charge desk hours, set desks_by_hour there too."


def space_warnings(state: State, rules: SpaceRules, before: SpaceRules | None = None) -> Warnings:
    """Return the pass warnings for a space under `rules`, including pass requirements that were dropped since `before`."""
    warnings = chain(
        _dropped_requirements(state, before or rules, rules),
        _general_warnings(rules),
        _group_warnings(state, rules),
        *([_own_warnings(state, rules, state.accounts.own_limits)] if _charges_anyone(rules) else []),
    )
    return list(islice(dict.fromkeys(warnings), MAX_WARNINGS))


def paying_users(state: State, user_ids: Iterable[str]) -> list[tuple[str, str]]:
    """Return the pairs (user id, space id) for which the user's policy in that space requires passes."""
    members = [user_id for user_id in user_ids if _member(state, user_id)]
    charging = [space_id for space_id, rules in state.spaces.rules.items() if _charges_anyone(rules)]
    return [
        (user_id, space_id)
        for user_id in members
        for space_id in dict.fromkeys([*charging, *_own_policies(state, user_id)])
        if _pays(state, user_id, space_id)
    ]


def exempted_users(state: State, paid_before: Iterable[tuple[str, str]]) -> Warnings:
    """Return a warning for each pair in `paid_before`, an earlier result of `paying_users`, that no longer needs passes."""
    warnings = (
        _exemption(space_id, user=user)
        for user_id, space_id in paid_before
        if (user := _member(state, user_id)) and not _pays(state, user_id, space_id)
    )
    return list(islice(warnings, MAX_WARNINGS))


def regrouping_warnings(state: State, user: User, groups: tuple[str, ...]) -> Warnings:
    """Return what `exempted_users` would report once the user is in exactly these groups. The user need not exist yet."""
    return [
        _exemption(space_id, user=user)
        for space_id, rules in state.spaces.rules.items()
        if rules.group_policies
        and user.role != "admin"
        and _pays(state, user.id, space_id)
        and not _pays(state, user.id, space_id, groups)
    ]


def user_warnings(state: State, user_id: str) -> Warnings:
    """Return the pass warnings for the user's own limits in all spaces."""
    return [
        warning
        for space_id in _own_policies(state, user_id)
        for warning in _own_warnings(
            state, state.spaces.rules.get(space_id) or SpaceRules(space_id), [user_id]
        )
    ]


def _dropped_requirements(state: State, before: SpaceRules, rules: SpaceRules) -> Iterator[PolicyWarningView]:
    if rules.policy.passes_required:
        return
    space_id = rules.space_id
    if before.policy.passes_required:
        detail = f"The policy of {space_id} no longer requires passes, so members book without them."
        yield PolicyWarningView("books-without-passes", detail, space_id)
    for zone in sorted(_paid_zones(before) - _paid_zones(rules)):
        detail = (
            f"The zone {zone} of {space_id} no longer requires passes, so members book there without them."
        )
        yield PolicyWarningView("books-without-passes", detail, space_id, zone=zone)
    still_paying = {entry.group_id for entry in rules.group_policies if entry.policy.passes_required}
    for entry in before.group_policies:
        if entry.policy.passes_required and entry.group_id not in still_paying:
            yield _exemption(space_id, group=_group_name(state, entry.group_id))


def _general_warnings(rules: SpaceRules) -> Iterator[PolicyWarningView]:
    if _allows_several_seats(rules, rules.policy):
        detail = f"A member {_SEVERAL_SEATS.format(rules.space_id)}"
        yield PolicyWarningView("several-seats-per-pass", detail, rules.space_id)


def _group_warnings(state: State, rules: SpaceRules) -> Iterator[PolicyWarningView]:
    for position, entry in enumerate(rules.group_policies):
        group = _group_name(state, entry.group_id)
        if not entry.policy.passes_required and (
            rules.policy.passes_required or _overrides_paying_group(state, rules, position)
        ):
            yield _exemption(rules.space_id, group=group)
        if rules.policy.desks_by_hour and not entry.policy.desks_by_hour:
            detail = f"The limits of the group {group.id} {_BY_DAY.format(rules.space_id)}"
            yield PolicyWarningView("desks-by-day", detail, rules.space_id, group=group)
        if _allows_several_seats(rules, entry.policy):
            detail = f"A member of the group {group.id} {_SEVERAL_SEATS.format(rules.space_id)}"
            yield PolicyWarningView("several-seats-per-pass", detail, rules.space_id, group=group)


def _overrides_paying_group(state: State, rules: SpaceRules, position: int) -> bool:
    """Return whether the group at `position` shares a member with a later group that requires passes.

    The policy of a user's first listed group applies.
    """
    members = state.accounts.members
    paying = [later for later in rules.group_policies[position + 1 :] if later.policy.passes_required]
    own_members = set(members.get(rules.group_policies[position].group_id, ())) if paying else set()
    return any(not own_members.isdisjoint(members.get(later.group_id, ())) for later in paying)


def _own_warnings(state: State, rules: SpaceRules, user_ids: Iterable[str]) -> Iterator[PolicyWarningView]:
    for user_id in user_ids:
        policy = _own_policies(state, user_id).get(rules.space_id)
        if policy is None or (user := _member(state, user_id)) is None:
            continue
        group_ids = state.accounts.groups_of(user_id)
        replaced = next(
            (entry.policy for entry in rules.group_policies if entry.group_id in group_ids), rules.policy
        )
        if not policy.passes_required and (replaced.passes_required or rules.policy.passes_required):
            yield _exemption(rules.space_id, user=user)
        if rules.policy.desks_by_hour and not policy.desks_by_hour:
            detail = f"The limits of {user.login} {_BY_DAY.format(rules.space_id)}"
            yield PolicyWarningView("desks-by-day", detail, rules.space_id, user=person_view(user))
        if _allows_several_seats(rules, policy):
            detail = f"{user.login} {_SEVERAL_SEATS.format(rules.space_id)}"
            yield PolicyWarningView("several-seats-per-pass", detail, rules.space_id, user=person_view(user))


def _exemption(
    space_id: str, *, group: GroupNameView | None = None, user: User | None = None
) -> PolicyWarningView:
    subject = user.login if user else f"The group {group and group.id}"
    detail = (
        f"{subject} books without passes in {space_id}, rooms too, except in zones that require them. "
        "To charge them, set passes_required in the limits that apply to them."
    )
    person = person_view(user) if user else None
    return PolicyWarningView("books-without-passes", detail, space_id, group=group, user=person)


def _allows_several_seats(rules: SpaceRules, policy: Policy) -> bool:
    if policy.one_seat_at_a_time or policy.desks_by_hour:
        return False
    return policy.passes_required or bool(_paid_zones(rules))


def _charges_anyone(rules: SpaceRules) -> bool:
    return (
        rules.policy.passes_required
        or bool(_paid_zones(rules))
        or any(entry.policy.passes_required for entry in rules.group_policies)
    )


def _paid_zones(rules: SpaceRules) -> set[str]:
    return {entry.zone for entry in rules.zones if entry.passes_required}


def _pays(state: State, user_id: str, space_id: str, groups: tuple[str, ...] | None = None) -> bool:
    policy = policies.policy_for(state, user_id, space_id, groups=groups)
    return policy is not None and policy.passes_required


def _own_policies(state: State, user_id: str) -> Mapping[str, Policy]:
    limits = state.accounts.own_limits.get(user_id)
    return {} if limits is None else {entry.space_id: entry.policy for entry in limits.policies}


def _member(state: State, user_id: str) -> User | None:
    """Return the user, or None if the user is unknown, erased or an administrator. Administrators never need passes."""
    user = state.accounts.users.get(user_id)
    return user if user is not None and user.login_key and user.role != "admin" else None


def _group_name(state: State, group_id: str) -> GroupNameView:
    group = state.accounts.groups.get(group_id)
    return GroupNameView(group_id, group_id if group is None else group.name)
