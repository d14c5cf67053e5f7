"""Warnings about changes that lift a requirement of passes as a side effect."""

from collections.abc import Iterator
from itertools import islice

from deskraft.api.core.views.people import person_view
from deskraft.statemachine.accounts.users.model import User
from deskraft.statemachine.booking import policies
from deskraft.statemachine.spaces.spaces.model import SpaceRules
from deskraft.statemachine.spaces.spaces.overrides import passes_choice
from deskraft.statemachine.state import State
from deskraft.wire.groups import GroupNameView
from deskraft.wire.spaces import PolicyWarningView

MAX_WARNINGS = 200  # Pass warnings per response.

Warnings = list[PolicyWarningView]


def space_warnings(state: State, rules: SpaceRules, before: SpaceRules) -> Warnings:
    """Return warnings for the requirements of passes that a space has dropped since `before`."""
    return list(islice(_dropped_requirements(state, before, rules), MAX_WARNINGS))


def regrouping_warnings(state: State, user: User, groups: tuple[str, ...]) -> Warnings:
    """Return a warning for each space in which exactly these groups would free the user from passes.

    The user need not exist yet.
    """
    return [
        _exemption(space_id, user=user)
        for space_id, rules in state.spaces.rules.items()
        if rules.group_policies
        and user.role != "admin"
        and _pays(state, user.id, space_id)
        and not _pays(state, user.id, space_id, groups)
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
    still_paying = {entry.group_id for entry in rules.group_policies if passes_choice(entry)}
    for entry in before.group_policies:
        if passes_choice(entry) and entry.group_id not in still_paying:
            yield _exemption(space_id, group=_group_name(state, entry.group_id))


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


def _paid_zones(rules: SpaceRules) -> set[str]:
    return {entry.zone for entry in rules.zones if entry.passes_required}


def _pays(state: State, user_id: str, space_id: str, groups: tuple[str, ...] | None = None) -> bool:
    policy = policies.policy_for(state, user_id, space_id, groups=groups)
    return policy is not None and policy.passes_required


def _group_name(state: State, group_id: str) -> GroupNameView:
    group = state.accounts.groups.get(group_id)
    return GroupNameView(group_id, group_id if group is None else group.name)
